#!/usr/bin/env bash
# engine.sh start DIR | stop DIR | run DIR COMMAND…
#
# A Docker Engine of its own, for tests. Needs Debian 12 and root. Its socket and its images are in DIR, and stay there.
# run: in the engine's network, where published ports are, and with a `docker` that talks to it.
#
# Its bridges and its iptables are in a network name space, from which slirp4netns leads out: this machine's are not touched.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

[ $# -ge 2 ] || usage
[ "$(id -u)" = 0 ] || die "Docker Engine needs root"
DIR=$(realpath -m "$2")
CGROUP=entente-docker-$(sha256sum <<<"$DIR" | cut -c1-8)
# Debian's client has BuildKit in it; a newer one would need a plugin.
export PATH=$CACHE/debian/docker.io/usr/bin:$CACHE/debian/docker.io/usr/sbin:$PATH DOCKER_HOST=unix://$DIR/docker.sock DOCKER_BUILDKIT=1
unset DOCKER_CONTEXT

in_network() { nsenter --target "$(server_pid "$DIR/dockerd")" --net "$@"; }
has_route() { [ -n "$(in_network ip route show default)" ]; }

start() {
  local package
  if server_runs "$DIR/dockerd"; then die "an engine runs in $DIR already: engine.sh stop $DIR"; fi
  for package in jq runc iptables slirp4netns; do need "$package" "$package"; done
  need ip iproute2
  for package in docker.io containerd; do unpack "$package"; done
  mkdir -p "$DIR"
  cat >"$DIR/daemon.json" <<END
{"data-root": "$DIR/data", "hosts": ["$DOCKER_HOST"], "deprecated-key-path": "$DIR/key.json", "group": "root",
 "runtimes": {"reduced": {"path": "$HERE/runc.sh"}}, "default-runtime": "reduced",
 "cgroup-parent": "/$CGROUP", "exec-opts": ["native.cgroupdriver=cgroupfs"], "dns": ["10.0.2.3"], "shutdown-timeout": 2}
END
  # With a /run of its own it finds no containerd of the system. With process ids of its own, nothing of it outlives it.
  # shellcheck disable=SC2016  # of the inner shell
  PATH=$CACHE/debian/containerd/usr/bin:$PATH server_start "$DIR/dockerd" unshare --net --pid --fork --kill-child --mount-proc --propagation slave \
    bash -c 'mount -t tmpfs tmpfs /run && ip link set lo up || exit; dockerd --config-file "$0" & trap "kill $!; wait" TERM; wait' "$DIR/daemon.json"
  trap stop EXIT
  server_wait "$DIR/dockerd" docker version
  server_start "$DIR/slirp4netns" slirp4netns --configure --disable-host-loopback "$(server_pid "$DIR/dockerd")" tap0
  server_wait "$DIR/slirp4netns" has_route
  trap - EXIT
}

stop() {
  # unshare hands no signal on.
  if server_runs "$DIR/dockerd"; then kill "$(pgrep -P "$(server_pid "$DIR/dockerd")")" || true; fi
  server_stop "$DIR/dockerd"
  server_stop "$DIR/slirp4netns"
  find "/sys/fs/cgroup/$CGROUP" /sys/fs/cgroup/*/"$CGROUP" -depth -type d -delete 2>/dev/null || true
}

case $1 in
  start | stop) "$1" ;;
  run)
    [ $# -ge 3 ] || usage
    server_runs "$DIR/dockerd" || die "no engine runs in $DIR: engine.sh start $DIR"
    in_network "${@:3}"
    ;;
  *) usage ;;
esac
