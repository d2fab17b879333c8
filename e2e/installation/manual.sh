#!/usr/bin/env bash
# manual.sh: every command of the pages on installation and upgrade, and those that the chart prints, as they stand.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
INSTALL=docs/install.md UPGRADE=docs/upgrade.md

nodes_pull anonymously
follow $INSTALL "Publish the images and the chart"
mkdir other
for name in operator broker apps; do ln -s "$IMAGES/apps.tar" "other/$name.tar"; done
refused "other content" env ENTENTE_IMAGES="$WORK/other" make publish REGISTRY=registry.example/team
ok "a published version is not overwritten"
kubectl run stranger --image registry.example/team/entente-apps:0.1.0 >/dev/null
eventually 60 holds '.status.containerStatuses[0].state.waiting.message | test("401|no basic auth|authorization failed")' pod stranger
kubectl delete pod stranger --wait=false >/dev/null
ok "a pod without the Secret cannot pull"
follow $INSTALL "From a private registry"

kubectl apply -f examples/quickstart/02-queue.yaml -f target/publish/examples/quickstart/04-consumer.yaml >/dev/null
eventually 60 holds 'any(.status.conditions[]; .reason == "Forbidden")' -n shop client worker
kubectl -n shop get client worker -o json | grep -F "$(section $INSTALL "Allow Clients in a namespace")" >/dev/null
kubectl -n shop create rolebinding team --clusterrole admin --user team >/dev/null
kubectl config view --flatten -o json | jq '.users[].user.as = "team"' >team.kubeconfig
KUBECONFIG=team.kubeconfig follow $INSTALL "Allow Clients in a namespace"
wait_ready client worker shop 30
refused no kubectl auth can-i get secrets -n default --as "system:serviceaccount:$SYSTEM:entente-operator"
ok "an admin of the namespace alone runs the command that the Client names"
quickstart
follow $INSTALL "Give people access"
follow $INSTALL "Uninstall"
kubectl delete namespace "$SYSTEM" shop >/dev/null

nodes_pull logged-in
section $INSTALL "Install the chart" yaml >values.yaml
follow $INSTALL "Install the chart"
follow $UPGRADE "Upgrade Entente and RabbitMQ"
rolled_out :0.2.0
follow $UPGRADE "Feature flags"
holds '.spec.featureFlags == "Hold"' -n "$SYSTEM" broker main
follow $UPGRADE "Roll back"
holds '.spec.featureFlags == null' -n "$SYSTEM" broker main
follow $UPGRADE "Manage the CRDs yourself"
helm -n "$SYSTEM" get notes entente | sed -n 's/^   //p' >notes.sh
CHART=$CHART bash -eu notes.sh >/dev/null
refused NotFound kubectl get crd brokers.entente.dev
ok "the commands that the chart prints, up to its removal"
kubectl delete namespace "$SYSTEM" >/dev/null

follow $INSTALL "Without internet access"
kubectl apply -f examples/quickstart/01-namespace.yaml -f examples/quickstart/02-queue.yaml >/dev/null
wait_ready queue orders shop 120
kubectl -n shop delete queue invoices >/dev/null
helm -n "$SYSTEM" uninstall entente --wait --cascade foreground >/dev/null
kubectl -n shop delete queue orders --wait=false >/dev/null
follow $INSTALL "If the operator is gone"
refused NotFound kubectl -n shop get queue orders
remove_installation

follow $INSTALL "With GitOps"
wait_ready broker main "$SYSTEM" 180
helm template entente rendered/entente --namespace "$SYSTEM" --set crds.apply=false | kubectl diff --server-side -f -
ok "the next sync finds no difference"
followed_all $INSTALL
followed_all $UPGRADE
