# shellcheck shell=bash
# The part of test.sh about user ids that the image does not know, such as OpenShift gives.
# shellcheck disable=SC2154  # variables of test.sh

runs_as() { [ "$(node_exec "$1" stat -c %u:%g /proc/1)" = "$2" ]; }

part_users() {
  local n NODE_USERS=(1000650000:0 12345:54321 999:999)
  reset_all
  start_all
  timed "nodes of three users form one cluster" 90
  make_kept
  for n in 0 1; do
    check "node $n runs as ${NODE_USERS[n]}" runs_as "$n" "${NODE_USERS[n]}"
    check "and its tools reach it" node_exec "$n" rabbitmq-diagnostics --quiet check_running
  done
  kill_all
}
