#!/usr/bin/env bash
# other-kubernetes.sh oldest|newest: gets another version of Kubernetes, once, and prints what up.sh takes as HYPERKUBE.
#
# oldest is the oldest that the chart admits. Of the newest only the control plane is compiled: its kubelet needs a newer containerd than Debian 12 has.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
for part in settings log programs; do
  # shellcheck source=/dev/null
  . "$here/lib/$part.sh"
done
NEWEST=v1.37.2
NEWEST_SUM=h1:A2VDEiObzkYqFTKhSsn0ZEb0RlLEXpHWj93gi2HqEwE=

oldest() { unpack_packages "$CLUSTER_DIR/programs/oldest-packages" "$folder"; }

newest() {
  local source
  note "compiling the control plane of Kubernetes $NEWEST (once, about ten minutes on two cores)"
  source=$(module_source "k8s.io/kubernetes@$NEWEST" "$NEWEST_SUM")
  # Its go.mod expects the other modules of Kubernetes in a folder that the module does not have.
  sed -E "s|=> \./staging/src/(.*)|=> \1 v0.${NEWEST#v1.}|" "$source/go.mod" >"$folder/go.mod"
  cat "$source/go.sum" >"$folder/go.sum"
  KUBERNETES_VERSION=$NEWEST go_flags
  env "${GO_ENV[@]}" GOWORK=off go -C "$source" build "${GO_FLAGS[@]}" -mod=mod -modfile "$folder/go.mod" -o "$folder/bin/" \
    ./cmd/kube-{apiserver,controller-manager,scheduler}
}

case ${1:-} in
  oldest) folder=$CACHE/kubernetes/$(head -c 16 "$CLUSTER_DIR/programs/oldest-packages") ;;
  newest) folder=$CACHE/kubernetes/$NEWEST ;;
  *) echo "usage: other-kubernetes.sh oldest|newest" >&2; exit 2 ;;
esac
if [ ! -x "$folder/hyperkube" ]; then
  mkdir -p "$folder"
  "$1" >&2
  cat >"$folder/hyperkube" <<'END'
#!/bin/sh
here=$(dirname "$0")
program=$here/bin/$1
[ -x "$program" ] || exec "$here/../../bin/hyperkube" "$@"
shift
exec "$program" "$@"
END
  chmod 755 "$folder/hyperkube"
fi
echo "$folder/hyperkube"
