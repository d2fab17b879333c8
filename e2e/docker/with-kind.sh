#!/usr/bin/env bash
# with-kind.sh COMMAND…
#
# Runs a command in which `docker` and `kind create cluster --image "$KIND_NODE_IMAGE"` work, for one node, without a registry. kubectl and
# helm are there, and KUBECONFIG names a new file. The engine is removed afterwards, with its clusters.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

KIND_VERSION=v0.30.0

[ $# -gt 0 ] || usage
folder=$CACHE/tools/kind-$KIND_VERSION
[ -x "$folder/kind" ] || GOBIN=$folder go install "sigs.k8s.io/kind@$KIND_VERSION"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
export PATH=$folder:$CACHE/bin:$PATH KIND_NODE_IMAGE=localhost/entente-kind-node:dev KUBECONFIG=$work/kubeconfig
echo "building $KIND_NODE_IMAGE"
# shellcheck disable=SC2016  # of the inner shell
"$HERE/with-docker.sh" sh -c '"$0" "$KIND_NODE_IMAGE" && exec "$@"' "$HERE/kind/node-image.sh" "$@"
