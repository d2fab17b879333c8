#!/usr/bin/env bash
# demo.sh [down]: from nothing to messages that flow. What it made stays, to look around, until the next run or `down` removes it.
#
#   CLUSTER   current (that of the kubeconfig), kind or packages. Default: the first that is there
#   CONTEXT   the context of the kubeconfig to use without asking
#   REGISTRY  where to publish the images for a cluster that has to pull them
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source=demo/cluster.sh
. "$ROOT/e2e/demo/cluster.sh"
# shellcheck source=demo/ownership.sh
. "$ROOT/e2e/demo/ownership.sh"
# Helm must use the same cluster as kubectl.
unset "${!HELM_KUBE@}"
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
CLUSTER=${CLUSTER:-$(default_cluster)}
case $CLUSTER in current | kind | packages) ;; *) die "CLUSTER=$CLUSTER: choose current, kind or packages" ;; esac

if [ "${1:-}" = down ]; then
  case $CLUSTER in
    current) use_current "This removes the demo's namespaces and its Entente, with all messages." ;;
    kind) use_kind; has_kind_cluster || exit 0 ;;
    packages) use_cluster ;;
  esac
  refuse_other_entente
  if [ "$CLUSTER" = kind ]; then kind delete cluster --name "$KIND_NAME"; else remove_demo; fi
  exit
fi

say "1/10 cluster"
case $CLUSTER in
  current)
    use_current "This installs Entente, with CRDs, ClusterRoles and three volumes of 10 GiB, and creates the namespaces $SYSTEM ${EXAMPLES[*]}."
    access="kubectl config use-context $CONTEXT"
    ;;
  kind)
    use_kind
    has_kind_cluster || kind create cluster --name "$KIND_NAME" ${KIND_NODE_IMAGE:+--image "$KIND_NODE_IMAGE"} --wait 3m
    access="export KUBECONFIG=$KUBECONFIG"
    ;;
  packages)
    e2e/cluster/up.sh
    use_cluster
    access=". $ENV_FILE"
    ;;
esac
refuse_other_entente
refuse_taken_namespaces
say "2/10 images"
provide_images
say "3/10 chart, and the Broker of three nodes that it brings"
# Again, as the build may have taken minutes.
refuse_other_entente
remove_demo
create_namespaces
helm install entente "$CHART" --namespace "$SYSTEM" >/dev/null
wait_ready broker main "$SYSTEM" 600
e2e/demo/examples.sh "$PUBLISHED"

echo
kubectl get entente -A
cat <<END

It took $SECONDS s. Look around:
  $access
  kubectl get entente -A -o wide
  kubectl -n shop describe queue invoices
  kubectl -n $SYSTEM logs -l app.kubernetes.io/component=operator --prefix --tail=20
  kubectl -n shop patch queue orders --type=merge -p '{"spec":{"maxLength":5000}}'
Remove it: make demo-down CLUSTER=$CLUSTER
END
