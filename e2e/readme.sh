#!/usr/bin/env bash
# readme.sh [all]: runs the README's installation as it stands there, in place of what the test cluster has. With `all` then its other commands,
# but for `make test`: they take minutes, and remove the cluster.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
use_cluster

# commands HEADING: the code in this section of the README.
commands() { awk -v heading="## $1" '/^## / { here = $0 == heading } /^```/ { code = !code; next } here && code' README.md; }

installation=$(commands "Install it on your cluster")
remove_installation
# The nodes have the images already, under the names of a registry that does not exist.
for node in $NODES; do
  socket=${node^^}_CONTAINERD
  for image in operator broker; do
    ctr --address "${!socket}" --namespace k8s.io images tag --force "localhost/entente-$image:dev" "registry.example/entente-$image:0.1.0" >/dev/null
    # Without this label the kubelet's side of containerd learns of the name.
    ctr --address "${!socket}" --namespace k8s.io images label "registry.example/entente-$image:0.1.0" io.cri-containerd.image= >/dev/null
  done
done
bash -eu <<<"$installation"
wait_ready queue orders default 300
if [ "${1:-}" = all ]; then bash -euc "$(commands "Try it" | grep -v '^make test ')"; fi
