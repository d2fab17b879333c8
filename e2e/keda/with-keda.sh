#!/usr/bin/env bash
# with-keda.sh COMMAND…: runs a command while a real KEDA serves the test cluster, and removes KEDA afterwards. Logs: target/keda.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
use_cluster
keda=$(e2e/keda/build.sh)
LOGS=$ROOT/target/keda
work=$(mktemp -d)
mkdir -p "$LOGS"
sed "s/NODE0_IP/$NODE0_IP/" e2e/keda/objects.yaml >"$work/objects.yaml"

# The CRDs go first: KEDA has to take its finalizers off.
remove() {
  kubectl delete -f "$keda/crds" --ignore-not-found --timeout=60s >/dev/null || true
  kubectl delete -f "$work/objects.yaml" --ignore-not-found --timeout=60s >/dev/null || true
  jobs -p | xargs -r kill 2>/dev/null || true
  rm -rf "$work"
}
trap remove EXIT

# start PROGRAM ARGUMENT…: runs a program of KEDA that knows the names of Entente's Services.
start() {
  # shellcheck disable=SC2016  # expanded by the inner shell
  env -i PATH="$PATH" KUBECONFIG="$work/kubeconfig" WATCH_NAMESPACE= POD_NAMESPACE=keda KEDA_CLUSTER_OBJECT_NAMESPACE=keda \
    unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$work/hosts" "$keda/$1" --cert-dir "$work" "${@:2}" >"$LOGS/$1.log" 2>&1 &
}

say "KEDA"
kubectl apply --server-side -f "$keda/crds" -f "$work/objects.yaml" >/dev/null
kubectl wait -f "$keda/crds" --for=condition=Established >/dev/null
kubectl -n keda create token keda --duration=12h >"$work/token"
kubectl config view --raw -o json | jq --arg file "$work/token" '.users[0].user = {tokenFile: $file}' >"$work/kubeconfig"
{
  cat /etc/hosts
  kubectl -n "$SYSTEM" get services -o json |
    jq -r '.items[] | select(.spec.clusterIP != "None") | "\(.metadata.name).\(.metadata.namespace).svc" as $name | "\(.spec.clusterIP) \($name) \($name).cluster.local"'
} >"$work/hosts"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 1 -subj /CN=keda -addext subjectAltName=IP:127.0.0.1 \
  -keyout "$work/tls.key" -out "$work/tls.crt" 2>/dev/null
cp "$work/tls.crt" "$work/ca.crt"
# As docs/autoscaling.md tells users.
kubectl -n "$SYSTEM" get secret entente-operator-keda -o jsonpath='{.data.ca\.crt}' | base64 -d >"$work/entente.crt"
kubectl -n keda create secret generic entente-authority --from-file="ca.crt=$work/entente.crt" >/dev/null
sed '/^---$/,$d' examples/autoscaling/keda/cooks.yaml | kubectl apply -f - >/dev/null

start operator --metrics-bind-address 0 --health-probe-bind-address 0 --metrics-service-bind-address 127.0.0.1:19666
start adapter --bind-address "$NODE0_IP" --secure-port 16443 --port 18080 --metrics-service-address 127.0.0.1:19666 \
  --{lister,authentication,authorization}-kubeconfig="$work/kubeconfig"
kubectl wait apiservice v1beta1.external.metrics.k8s.io --for=condition=Available --timeout=60s >/dev/null ||
  die "KEDA does not start: $(tail -n 5 "$LOGS"/*.log)"
"$@"
