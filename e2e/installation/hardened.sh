#!/usr/bin/env bash
# hardened.sh: a cluster with Pod Security `restricted`, assigned user ids, enforced NetworkPolicies, a private registry and no default StorageClass.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
HERE=$ROOT/e2e/installation

change_broker() { kubectl -n "$SYSTEM" patch broker main --type merge -p "{\"spec\": $1}" >/dev/null; }
nodes() { kubectl -n "$SYSTEM" get pods -l entente.dev/broker=main -o jsonpath='{.items[*].metadata.uid}'; }
in_node() { kubectl -n "$SYSTEM" exec main-broker-0 -- "$@"; }

# open_ports NAMESPACE ADDRESS PORT…: those that the namespace's pod `probe` can connect to.
open_ports() {
  local port
  for port in "${@:3}"; do
    if kubectl -n "$1" exec probe -- nc -w 2 "$2" "$port" -e true >/dev/null 2>&1; then echo "$port"; fi
  done | xargs
}

flags_are() { holds "any(.status.conditions[]; .reason == \"$1\" and (.message | contains(\"track_qq_members_uids\")))" -n "$SYSTEM" broker main; }
flag_is_on() { [ "$(in_node rabbitmqctl eval 'rabbit_feature_flags:is_enabled(track_qq_members_uids).')" = "$1" ]; }

"$ROOT/e2e/cluster/network-policies.sh"
kubectl apply -f "$HERE/assigned-users.yaml" -f "$HERE/new-feature-flag.yaml" >/dev/null
kubectl annotate storageclass local-path storageclass.kubernetes.io/is-default-class- >/dev/null
nodes_pull anonymously
make publish REGISTRY=registry.example/team >/dev/null

refused "Secret my-registry.*namespace billing.*Prometheus operator.*default StorageClass: set .*storageClassName to local-path" \
  helm install entente "$CHART" -n "$SYSTEM" --create-namespace --set 'imagePullSecrets[0].name=my-registry,clients.namespaces={billing},alerts.enabled=true'
refused "the StorageClass fast" helm install entente "$CHART" -n "$SYSTEM" --create-namespace --set defaultBroker.spec.storage.storageClassName=fast
refused NotFound kubectl get namespace "$SYSTEM"
ok "the installation stops, and names all that is missing"

for namespace in "$SYSTEM" shop monitoring; do kubectl create namespace "$namespace" --save-config; done >/dev/null
for namespace in "$SYSTEM" shop; do
  kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
  kubectl -n "$namespace" create secret docker-registry my-registry --docker-server=registry.example --docker-username=USER --docker-password=PASSWORD
done >/dev/null
kubectl -n "$SYSTEM" create serviceaccount rabbitmq >/dev/null
eventually 20 kubectl -n shop patch serviceaccount default -p '{"imagePullSecrets": [{"name": "my-registry"}]}'
for namespace in default monitoring; do eventually 20 kubectl -n "$namespace" run probe --image localhost/busybox:1 --command -- sleep 3600; done
helm install entente "$CHART" -n "$SYSTEM" --values "$HERE/hardened.yaml" --wait --timeout 3m >/dev/null
[ "$(in_node id -u) $(in_node id -G)" = "1000680000 0 5555 1000680000" ]
holds '.items | length == 3 and all(.spec | .nodeName != "node0" and .serviceAccountName == "rabbitmq")' -n "$SYSTEM" pods -l cost-centre=4711
holds '.metadata.labels["cost-centre"] == "4711"' -n "$SYSTEM" service main
ok "the nodes run as the assigned user, with the company's additions"
before=$(nodes)
change_broker "{\"externalAccess\": {\"type\": \"NodePort\"}, \"tls\": {\"additionalNames\": [\"MQ.example\", \"$NODE1_IP\"]}}"
quickstart

node=$(kubectl -n "$SYSTEM" get pod main-broker-0 -o jsonpath='{.status.podIP}')
operator=$(kubectl -n "$SYSTEM" get pods -l app.kubernetes.io/component=operator -o jsonpath='{.items[0].status.podIP}')
diff <(open_ports default "$node" 4369 5671 15671 15680 15691 25672) - <<<"5671 15680"
diff <(open_ports monitoring "$node" 4369 5671 15671 15680 15691 25672) - <<<"5671 15680 15691"
diff <(open_ports default "$operator" 8080 8443) - <<<8443
ok "a tenant reaches the ports of clients alone, and Prometheus the metrics too"

[ -x target/release/entente-apps ] || (cd "$ROOT" && cargo build "${CARGO_FLAGS[@]}" --bin entente-apps)
mkdir binding
for key in username password ca.crt; do kubectl -n shop get secret producer-binding -o json | jq -j ".data[\"$key\"] | @base64d" >"binding/$key"; done
port=$(kubectl -n "$SYSTEM" get service main-external -o jsonpath='{.spec.ports[*].nodePort}')
eventually 180 openssl s_client -connect "$NODE1_IP:$port" -CAfile binding/ca.crt -verify_hostname mq.example -verify_return_error </dev/null
eventually 120 env "ENTENTE_AMQP_URI=amqps://$NODE1_IP:$port" ENTENTE_USERNAME_FILE=binding/username ENTENTE_PASSWORD_FILE=binding/password \
  target/release/entente-apps produce --vhost shop --queue invoices --ca-file binding/ca.crt --count 10 --timeout 10s
change_broker '{"externalAccess": null}'
kubectl -n "$SYSTEM" wait service main-external --for=delete --timeout=1m >/dev/null
ok "a client outside the cluster verifies the certificate and sends; the Service goes with its field"

flags_are FeatureFlagsScheduled
holds '.items != []' -n "$SYSTEM" events --field-selector reason=FeatureFlagsScheduled
change_broker '{"featureFlags": "Hold"}'
eventually 30 flags_are FeatureFlagsHeld
flag_is_on false
change_broker '{"featureFlags": "EnableAtOnce"}'
eventually 60 holds 'all(.status.conditions[]; .type != "FeatureFlagsEnabled")' -n "$SYSTEM" broker main
flag_is_on true
[ "$(nodes)" = "$before" ]
ok "a new feature flag is announced, held and enabled, and none of this restarted a node"
