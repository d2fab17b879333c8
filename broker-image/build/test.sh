#!/usr/bin/env bash
# test.sh [smoke] [sql] [clients] [disks] [damage] [loss] [planned] [removal] [config] [formation] [versions] [users]
#
# Tests the broker image with three nodes on this machine, without a cluster or a container runtime. Needs root,
# buildah, curl, jq, iproute2 and util-linux. Builds the image first, if it is not the current one.
#
#   smoke      formation, plugins, the SQL exchange, quorum queues, restarts in every order
#   sql        the SQL exchange: filters that change while messages flow, odd messages, alternate exchanges, ROUNDS × 200 rebinds, at least 600
#   clients    what Clients reach by the ways of their libraries, and what not
#   disks      nodes that lose their disk, and a node 0 that must not make a second cluster
#   damage     a node whose files are damaged, and when it goes on without them
#   loss       nodes whose data is gone for good, and a person that says so
#   planned    how queues' members stand, leaders that are moved, nodes that leave
#   removal    nodes that leave for good
#   config     a configuration that RabbitMQ refuses
#   formation  ROUNDS (default 10) formations from blank, with random delays and a node killed while it joins
#   versions   which releases of RabbitMQ the build accepts
#   users      nodes under any user id
#
# With arguments the parts run one after another. Without one all run, in lanes beside each other, each with three nodes of its own:
# BESIDE (default 3) lanes at a time, which take 2 GiB of memory.
#
# KEEP=1 leaves logs of a failed run in place. BROKER_ARCHIVE=FILE tests that image, and builds none.
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
CACHE=${ENTENTE_CACHE:-$HOME/.cache/entente}
IMAGES=${ENTENTE_IMAGES:-$CACHE/images}
ROUNDS=${ROUNDS:-10}
BESIDE=${BESIDE:-3}
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$HERE/lib.sh"
# shellcheck source-path=SCRIPTDIR source=nodes.sh
. "$HERE/nodes.sh"
# shellcheck source-path=SCRIPTDIR source=checks.sh
. "$HERE/checks.sh"
# shellcheck source-path=SCRIPTDIR source=sql.sh
. "$HERE/sql.sh"
# shellcheck source-path=SCRIPTDIR source=clients.sh
. "$HERE/clients.sh"
# shellcheck source-path=SCRIPTDIR source=planned.sh
. "$HERE/planned.sh"
# shellcheck source-path=SCRIPTDIR source=removal.sh
. "$HERE/removal.sh"
# shellcheck source-path=SCRIPTDIR source=loss.sh
. "$HERE/loss.sh"
# shellcheck source-path=SCRIPTDIR source=config.sh
. "$HERE/config.sh"
# shellcheck source-path=SCRIPTDIR source=versions.sh
. "$HERE/versions.sh"
# shellcheck source-path=SCRIPTDIR source=users.sh
. "$HERE/users.sh"
# shellcheck source-path=SCRIPTDIR source=lanes.sh
. "$HERE/lanes.sh"

PARTS=(smoke sql clients disks damage loss planned removal config formation versions users)
# The longest first. The second part of a lane goes on with the nodes of the first.
LANES=("disks damage" "formation loss" "smoke versions planned users" "sql clients removal config")

passed=0 failed=0
declare -a UNSHARE=()

# Prints a line about the part that runs.
note() { echo "      ${part:+$part: }$*"; }

# check TEXT COMMAND…
check() {
  local text="${part:+$part: }$1"
  shift
  if "$@" >"$WORK/out" 2>&1; then
    passed=$((passed + 1))
    echo "ok    $text"
  else
    failed=$((failed + 1))
    # In one write, since other lanes print, too.
    printf '%s\n' "$(echo "FAIL  $text"; tail -n 5 "$WORK/out" | sed 's/^/      /')"
  fi
}

now_ms() { echo $(($(date +%s%N) / 1000000)); }

# until_true SECONDS COMMAND…: SECONDS are for a machine that does nothing else. One that is busy gets four times as many.
until_true() {
  local end=$((SECONDS + 4 * $1)) pause=1
  shift
  until "$@"; do
    [ $SECONDS -lt $end ] || return 1
    # Asked less often, the longer it takes: nodes that start need the processors.
    sleep "0.$pause"
    if [ $pause -lt 9 ]; then pause=$((pause + 1)); fi
  done
}

finish() {
  local rc=$?
  # Cleaning up is not interrupted.
  trap '' INT TERM
  lanes_end "${LANES[@]}"
  if [ "$rc" -ne 0 ] && [ "$failed" = 0 ]; then
    failed=1
    echo "FAIL  ${part:+$part: }stopped early, with status $rc"
  fi
  if [ "$failed" -gt 0 ] && [ -n "${KEEP:-}" ]; then cp -r "$WORK" "${TMPDIR:-/tmp}/entente-broker-test.failed"; fi
  nodes_teardown
  if [ -n "${COUNTS:-}" ]; then echo "$passed $failed" >"$COUNTS"; else echo "$passed passed, $failed failed"; fi
  if [ "$failed" -gt 0 ]; then exit 1; fi
}

[ "$(id -u)" = 0 ] || die "the test makes network and mount name spaces: run it as root"
for command in buildah curl jq ip nsenter unshare setpriv setsid; do
  command -v "$command" >/dev/null || die "$command is missing (Debian: apt-get install buildah curl jq iproute2 util-linux)"
done
for part; do case " ${PARTS[*]} " in *" $part "*) ;; *) die "$part is not a part: ${PARTS[*]}" ;; esac; done
part=

# A lane gets the image from the run that started it.
if [ -z "${ROOTFS_DIR:-}" ]; then
  BUILDER=buildah
  choose_builder
  if [ -z "${BROKER_ARCHIVE:-}" ]; then BUILDER=buildah "$HERE/images.sh" broker; fi
  nodes_sweep
fi
trap finish EXIT
trap 'exit 130' INT TERM
work_setup
if [ -z "${ROOTFS_DIR:-}" ]; then image_mount; fi
if [ $# -eq 0 ]; then
  lanes_run "$BESIDE" "${LANES[@]}"
else
  nodes_setup 3
  for part; do
    begin=$SECONDS
    "part_$part"
    note "$((SECONDS - begin)) s"
  done
fi
