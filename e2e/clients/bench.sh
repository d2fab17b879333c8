#!/usr/bin/env bash
# bench.sh: what the broker's checks cost a Client that sends to a Queue by its name; target/bench/clients.json.
# An administrator's user, whose messages are not checked, sends to the same Queue in turns.
# The Broker has one node: with more, the node that a connection happens to reach changes its rate by a third.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=service.sh
. "$ROOT/e2e/clients/service.sh"
use_cluster
LABEL=entente.dev/bench-clients
NAME=bench-clients
BROKER=bench-clients

programs=$(e2e/clients/install.sh matrix)
bindings=$(mktemp -d)
trap 'rm -rf "$bindings"; remove_with_broker "$LABEL" "$BROKER"' EXIT
# On one node and in no hurry to write: with less to do for a message, the checks are a larger part of it.
{
  reference="brokerRef: {name: $BROKER, namespace: $SYSTEM}"
  object "$LABEL" Broker "$BROKER" "$SYSTEM" "{replicas: 1, storage: {size: 2Gi}, allowedNamespaces: {from: All}}"
  namespace "$LABEL" "$NAME"
  object "$LABEL" Queue orders "$NAME" "{$reference, type: Classic, deletionPolicy: Delete}"
  object "$LABEL" Client service "$NAME" "{$reference, access: [{name: orders, queueRef: {name: orders}, verbs: [Send, Receive]}]}"
} | kubectl apply -f - >/dev/null
wait_ready client.entente.dev service "$NAME" 180
mounted "$NAME" service-binding "$bindings/client"

mkdir "$bindings/client/admin"
cp "$bindings"/client/{host,port,hostname} "$bindings/client/admin/"
for key in username password; do
  kubectl -n "$SYSTEM" get secret "$BROKER-admin" -o jsonpath="{.data.$key}" | base64 -d >"$bindings/client/admin/$key"
done
printf 'amqps://%s:%s@%s:%s/%s' "$(cat "$bindings/client/admin/username")" "$(cat "$bindings/client/admin/password")" \
  "$(cat "$bindings/client/host")" "$(cat "$bindings/client/port")" "$NAME" >"$bindings/client/admin/amqp-uri"

mkdir -p target/bench
as_service "$bindings/client" "$programs/go_programs/bench" /bindings/broker /bindings/broker/admin >target/bench/clients.json
jq -r '.[] | "\(.case)\t\(.metric)\t\(.value * 100 | round / 100)\t\(.bar)"' target/bench/clients.json | column -t -s $'\t'
