#!/usr/bin/env bash
# node-image.sh TAG
#
# Builds a node image for kind in Docker, of Debian's packages and the programs of the test cluster.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
CLUSTER_DIR=$ROOT/e2e/cluster
# shellcheck source-path=SCRIPTDIR source=../../cluster/versions.env
. "$CLUSTER_DIR/versions.env"

[ $# = 1 ] || usage
programs=$CACHE/bin/kubernetes
[ -x "$programs/kubeadm" ] || die "$programs/kubeadm is missing: 'make cluster-up' fetches it"
version=$("$programs/kubeadm" version -o short)
need debootstrap debootstrap
"$CLUSTER_DIR/lib/rootfs.sh" bookworm "$CACHE/rootfs/bookworm-kind.tar" systemd,containerd,runc,containernetworking-plugins,iptables,iproute2,conntrack

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
cd "$context"
cp -R "$HERE/kind/." .
cp "$CACHE/rootfs/bookworm-kind.tar" debian.tar
install -D -t control-plane "$programs"/kube-{apiserver,controller-manager,scheduler,proxy} "$CACHE"/bin/{etcd,coredns}
install -D -t node/usr/local/bin "$programs"/{kubeadm,kubelet,kubectl}
install -D -m 644 -t node/kind/images "$CACHE"/images/{pause,busybox,local-path-provisioner}.tar
echo "$version" >node/kind/version
sed -e "s|@LOCAL_PATH_VERSION@|$LOCAL_PATH_VERSION|" -e '/nodeSelector/d' \
  -e 's|@NODE_PATHS@|{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": ["/var/volumes"]}|' \
  "$CLUSTER_DIR/manifests/local-path.yaml" >node/kind/manifests/default-storage.yaml

mapfile -t names < <("$programs/kubeadm" config images list --kubernetes-version "$version")
docker build -q -f Containerfile --target control-plane "${names[@]/#/--tag=}" . >/dev/null
docker save -o node/kind/images/control-plane.tar "${names[@]}"
docker build -q -f Containerfile --target node -t "$1" . >/dev/null
