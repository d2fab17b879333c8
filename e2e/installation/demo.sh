#!/usr/bin/env bash
# demo.sh: the README's `make demo` on a cluster that it knows only by a kubeconfig, and what it leaves alone there.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

cp "$KUBECONFIG" kubeconfig
export KUBECONFIG=$WORK/kubeconfig
unset CLUSTER
nodes_pull logged-in
inventory() { kubectl get namespaces,crds,clusterroles,clusterrolebindings,validatingwebhookconfigurations -o name; }
inventory >before

refused "at https://.*no terminal to ask" make demo </dev/null
refused "Go on with this cluster.*nothing was changed" script -qec "make demo" /dev/null <<<n
refused "name a registry" script -qec "make demo" /dev/null <<<y
CONTEXT=$(kubectl config current-context)
export CONTEXT REGISTRY=registry.example/team
kubectl create namespace billing >/dev/null
refused "exist already: billing" make demo
make demo-down >/dev/null
kubectl delete namespace billing >/dev/null
inventory | diff before -
ok "it names the cluster, asks, and leaves a namespace of others alone"

bash -euc "$(section README.md "Try it" | grep '^make demo ')"
ok "all examples run"
kubectl apply -f - >/dev/null <<<'{"apiVersion": "entente.dev/v1alpha1", "kind": "Queue", "metadata": {"name": "mine"}, "spec": {}}'
refused "also serves the namespaces default" make demo-down
kubectl delete queue mine >/dev/null
bash -euc "$(section README.md "Try it" | grep '^make demo-down ')"
inventory | diff before -
ok "it is removed whole, but not while others use it"
