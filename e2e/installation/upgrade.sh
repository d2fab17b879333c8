#!/usr/bin/env bash
# upgrade.sh: from the chart and the images of the first release to those of today, while messages flow.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
RELEASE=c0f11c0
# Four minutes at the example's rate.
MESSAGES=48000

released=$("$ROOT/e2e/installation/build-release.sh" $RELEASE)
nodes_pull logged-in
make publish REGISTRY=registry.example/team >/dev/null
for name in operator broker; do skopeo copy -q "docker-archive:$released/images/$name.tar" "docker://registry.example/team/entente-$name:$RELEASE"; done
kubectl create namespace ledger --save-config >/dev/null
helm install entente "$released/charts/entente" -n "$SYSTEM" --create-namespace --set 'clients.namespaces={ledger}' \
  --set "operator.image.repository=registry.example/team/entente-operator,operator.image.tag=$RELEASE,brokerImage=registry.example/team/entente-broker:$RELEASE" >/dev/null
rolled_out ":$RELEASE"
sed "s/\"6000\"/\"$MESSAGES\"/" target/publish/examples/failover/*.yaml | kubectl apply -f - >/dev/null
has_received() { kubectl -n ledger logs job/consumer | grep 'received[":=]*[1-9]'; }
eventually 120 has_received
password=$(kubectl -n ledger get secret ledger-binding -o jsonpath='{.data.password}')
ok "messages flow through $RELEASE"

helm upgrade entente "$CHART" -n "$SYSTEM" --set 'clients.namespaces={ledger}' >/dev/null
rolled_out :0.1.0
holds '.status.active == 1' -n ledger job producer
ok "the operator and all nodes were replaced under load"
completed producer ledger
completed consumer ledger
kubectl -n ledger logs job/consumer --tail=1 | jq -e ".unique == $MESSAGES and .missing == 0" >/dev/null
holds ".data.password == \"$password\"" -n ledger secret ledger-binding
ok "I1: no accepted message is lost, and the password is the same"
