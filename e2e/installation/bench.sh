#!/usr/bin/env bash
# bench.sh: from `helm install` to the first message that the quickstart's worker receives, in turns with the time in which three bare nodes form.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
RESULT=$ROOT/target/bench/install.json

# record CASE BEGIN END
record() { jq -nc --arg case "$1" "{case: \$case, seconds: (($3 - $2) * 10 | round / 10)}" | tee -a turns.json; }

first_message() { kubectl -n shop logs -l app.kubernetes.io/name=worker --tail=-1 --timestamps --ignore-errors | grep 'received the first message' | sort | sed -n '1s/ .*//p'; }

entente() {
  local begin=$EPOCHREALTIME
  helm install entente "$CHART" -n "$SYSTEM" --create-namespace --wait >/dev/null 2>&1
  record "$1, until helm returns" "$begin" "$EPOCHREALTIME"
  kubectl apply -f target/publish/examples/quickstart >/dev/null
  kubectl -n shop wait job/producer --for=condition=Complete --timeout=3m >/dev/null
  eventually 60 first_message
  record "$1" "$begin" "$(date -d "$(first_message)" +%s.%N)"
  remove_installation
}

bare() {
  local begin=$EPOCHREALTIME
  kubectl create namespace bare >/dev/null
  kubectl -n bare apply -f "$ROOT/e2e/installation/bare-nodes.yaml" >/dev/null
  kubectl -n bare wait statefulset bare --for=jsonpath='{.status.readyReplicas}'=3 --timeout=5m >/dev/null
  record bare "$begin" "$EPOCHREALTIME"
  [ "$(kubectl -n bare exec bare-0 -- rabbitmqctl eval 'length(rabbit_nodes:list_running()).')" = 3 ] || die "the bare nodes are not one cluster"
  kubectl delete namespace bare >/dev/null
}

volumes_deleted() { eventually 120 holds '.items == []' persistentvolumes; }

remove_installation
nodes_pull logged-in
make publish REGISTRY=registry.example/team >/dev/null
for _ in $(seq "${TURNS:-3}"); do
  volumes_deleted
  forget_images '/entente-(operator|broker|apps)'
  entente "images pulled"
  volumes_deleted
  bare
  volumes_deleted
  entente "images at hand"
done
mkdir -p "$(dirname "$RESULT")"
jq -s 'group_by(.case) | map({case: .[0].case} + (map(.seconds) | sort | {median: .[length / 2 | floor], min: first, max: last}))
  | (.[] | select(.case == "bare").median) as $bare | map(.ratio = (.median / $bare * 100 | round / 100))' turns.json >"$RESULT"
jq -r '.[] | "\(.case): \(.median) s (\(.min) to \(.max)), \(.ratio) times bare"' "$RESULT"
