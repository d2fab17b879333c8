#!/usr/bin/env bash
# test.sh: a real KEDA scales the workers of examples/autoscaling by Entente's external scaler. It is run by with-keda.sh.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
use_cluster

# replicas_become N SECONDS
replicas_become() {
  kubectl -n kitchen wait deployment cooks --for=jsonpath="{.spec.replicas}=$1" --timeout="$2s" >/dev/null ||
    die "the Deployment cooks does not get $1 replicas: $(kubectl -n kitchen describe scaledobjects,hpa)"
  note "$SECONDS s  $1 replicas"
}

trap 'kubectl delete namespace kitchen --ignore-not-found --timeout=90s >/dev/null' EXIT
kubectl apply -f examples/autoscaling >/dev/null
kubectl -n kitchen patch queues.entente.dev meals --type=merge -p '{"spec": {"scaling": null}}' >/dev/null
wait_ready client cook kitchen 60
kubectl apply -f examples/autoscaling/keda >/dev/null
kubectl -n kitchen wait scaledobject cooks --for=condition=Ready --timeout=60s >/dev/null
replicas_become 0 60
kubectl apply -f examples/autoscaling/jobs >/dev/null
replicas_become 5 90
replicas_become 0 180
echo "1 passed, 0 failed"
