# shellcheck shell=bash
# shellcheck disable=SC2034  # read by the scripts that source this
# Sourced by the scripts beside it: programs of Debian without their services, and servers that are found again by a file.

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../.." && pwd)
CACHE=${ENTENTE_CACHE:-$HOME/.cache/entente}
# shellcheck source-path=SCRIPTDIR source=../../broker-image/build/lib.sh
. "$ROOT/broker-image/build/lib.sh"

usage() { sed -n '2s/^# /usage: /p' "$0" >&2; exit 2; }

# unpack PACKAGE: into CACHE/debian/PACKAGE. Installed, it would start a service of the system.
unpack() {
  local package=$1 folder download=(apt-get -qq -o APT::Sandbox::User=root download "$1")
  if [ -d "$CACHE/debian/$package" ]; then return; fi
  mkdir -p "$CACHE/debian"
  folder=$(mktemp -d "$CACHE/debian/part.XXXXXX")
  (cd "$folder" && { "${download[@]}" 2>/dev/null || { apt-get -qq update && "${download[@]}"; }; }) || die "apt-get cannot download $package: see above"
  dpkg-deb -x "$folder"/*.deb "$folder/files"
  mv -T "$folder/files" "$CACHE/debian/$package"
  rm -r "$folder"
}

# started_at PID: tells a process from a later one with the same number. Nothing for one that has ended.
started_at() { awk '$3 != "Z" {print $22}' "/proc/$1/stat" 2>/dev/null; }

# server_start FILE COMMAND…: writes FILE.pid and FILE.log.
server_start() {
  local file=$1
  shift
  setsid "$@" >"$file.log" 2>&1 </dev/null &
  echo "$! $(started_at $!)" >"$file.pid"
}

server_pid() { cut -d' ' -f1 "$1.pid"; }

server_runs() {
  local pid since
  [ -s "$1.pid" ] && read -r pid since <"$1.pid" && [ -n "$since" ] && [ "$(started_at "$pid")" = "$since" ]
}

# server_wait FILE COMMAND…: until the command succeeds.
server_wait() {
  local file=$1 end=$((SECONDS + 90))
  shift
  until "$@" >/dev/null 2>&1; do
    if ! server_runs "$file" || [ $SECONDS -ge $end ]; then
      tail -n 10 "$file.log" >&2
      server_stop "$file"
      die "${file##*/} does not start: see above"
    fi
    sleep 0.2
  done
}

server_stop() {
  local end=$((SECONDS + 30))
  if server_runs "$1"; then kill "$(server_pid "$1")" || true; fi
  while server_runs "$1"; do
    if [ $SECONDS -ge $end ]; then kill -KILL "$(server_pid "$1")" || true; fi
    sleep 0.1
  done
  rm -f "$1.pid"
}
