#!/usr/bin/env bash
# runc.sh ARGUMENT…: runc, asked for no more capabilities than this machine has.
#
# Docker 20.10 asks for all that it knows for a privileged container, which then does not start on a machine that lacks one.
set -euo pipefail

# reduce FILE
reduce() {
  local reduced
  reduced=$(jq --arg held "$(setpriv --dump | sed -n 's/^Capability bounding set: //p')" '
    ($held | ascii_upcase | split(",") | map("CAP_" + .)) as $held
    | ((.process // .).capabilities | objects | .[]) |= . - (. - $held)' "$1")
  echo "$reduced" >"$1"
}

previous=
for argument; do
  case $previous in
    --bundle) reduce "$argument/config.json" ;;
    --process) reduce "$argument" ;;
  esac
  previous=$argument
done
exec runc "$@"
