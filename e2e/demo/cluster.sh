# shellcheck shell=bash
# Sourced by demo.sh: which cluster the demo runs on, and how the images get there.

KIND_NAME=entente-demo

require() {
  local program missing=''
  for program; do command -v "$program" >/dev/null || missing="$missing $program"; done
  [ -z "$missing" ] || die "the demo with CLUSTER=$CLUSTER needs:$missing"
}

is_test_cluster() { [ "${KUBECONFIG:-}" = "$(dirname "$ENV_FILE")/admin.kubeconfig" ]; }

default_cluster() {
  if is_test_cluster; then echo packages
  elif [ -n "${CONTEXT:-}" ] || kubectl config current-context >/dev/null 2>&1; then echo current
  elif docker info >/dev/null 2>&1; then echo kind
  else echo packages
  fi
}

# use_current WHAT: names the cluster and asks. It works with a copy of the context, as the user may switch to another meanwhile.
use_current() {
  local answer context
  require kubectl helm jq
  context=${CONTEXT:-$(kubectl config current-context)}
  kubectl config view --minify --flatten --context "$context" >"$WORK/kubeconfig"
  chmod 600 "$WORK/kubeconfig"
  export KUBECONFIG=$WORK/kubeconfig
  note "context $context, at $(kubectl config view -o jsonpath='{.clusters[0].cluster.server}')"
  note "$1"
  if [ -z "${CONTEXT:-}" ]; then
    [ -t 0 ] || die "there is no terminal to ask: CONTEXT=$context agrees, and CLUSTER=kind uses a new cluster"
    read -rp "    Go on with this cluster? [y/N] " answer
    case $answer in [yY] | [yY][eE][sS]) ;; *) die "nothing was changed. CLUSTER=kind uses a new cluster" ;; esac
  fi
  CONTEXT=$context
}

has_kind_cluster() { kind get clusters 2>/dev/null | grep -x "$KIND_NAME" >/dev/null; }

use_kind() {
  require docker kind kubectl helm jq
  mkdir -p "$CACHE"
  export KUBECONFIG=$CACHE/demo.kubeconfig
  CONTEXT=kind-$KIND_NAME
  if has_kind_cluster; then kind export kubeconfig --name "$KIND_NAME"; fi
}

# Builds the images and brings them to the cluster. Sets CHART, and PUBLISHED: the folder with the examples that name these images.
# shellcheck disable=SC2034  # read by demo.sh
provide_images() {
  local name
  CHART=charts/entente PUBLISHED=$ROOT
  if [ -n "${REGISTRY:-}" ]; then
    make publish
    PUBLISHED=$ROOT/target/publish
    CHART=$(ls "$PUBLISHED"/entente-*.tgz)
  elif [ "$CLUSTER" = packages ]; then
    e2e/images.sh
    e2e/cluster/load-image.sh "$IMAGES"/{broker,operator,apps}.tar | sed 's/^/    /'
  elif [[ $CONTEXT == kind-* ]]; then
    require kind
    e2e/images.sh
    for name in broker operator apps; do kind load image-archive "$IMAGES/$name.tar" --name "${CONTEXT#kind-}"; done
  else
    die "this cluster has to pull the images: name a registry that you can push to, as in make demo REGISTRY=registry.example/team"
  fi
}
