# shellcheck shell=bash
# shellcheck disable=SC2034  # read by the scripts that source this
# Sourced by the scripts beside it: where things are, and what several of them need.

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
CACHE=${ENTENTE_CACHE:-$HOME/.cache/entente}
IMAGES=${ENTENTE_IMAGES:-$CACHE/images}
ENV_FILE=/var/lib/entente-e2e/env
SYSTEM=entente-system
# Another selection of packages would have other features, and compile the dependencies again. The plugin is in no image, and takes minutes to
# optimise: tests go without.
CARGO_FLAGS=(--release --workspace --locked --config profile.release.package.kubectl-entente.opt-level=0)
export CARGO_TERM_COLOR=${CARGO_TERM_COLOR:-auto}
cd "$ROOT" || exit 1

say() { echo "==> $*"; }
note() { echo "    $*"; }
die() { echo "error: $*" >&2; exit 1; }

# e2e_program: compiles the program of the end-to-end tests, and prints where it is.
e2e_program() {
  cargo test "${CARGO_FLAGS[@]}" --test cluster --no-run --message-format=json-render-diagnostics |
    jq -r 'select(.reason == "compiler-artifact" and .target.name == "cluster").executable'
}

# begin_ahead: starts what mostly waits for the network, while Kubernetes is compiled. Whoever needs it later waits for it, or does it again.
begin_ahead() {
  mkdir -p "$ROOT/target"
  { cargo fetch --locked && env -u ENTENTE_IMAGES broker-image/build/images.sh broker && e2e/clients/install.sh matrix; } </dev/null >"$ROOT/target/ahead.log" 2>&1 &
}

# Points kubectl and helm at the test cluster.
use_cluster() {
  [ -r "$ENV_FILE" ] || die "no cluster is running: make cluster-up"
  # shellcheck source=/dev/null
  . "$ENV_FILE"
}

# need PACKAGE COMMAND: installs a Debian package if its command is missing.
need() {
  command -v "$2" >/dev/null && return
  note "installing $1"
  # Parts of a run that go on beside each other may both install something.
  local apt=(apt-get -qq -o DPkg::Lock::Timeout=600)
  "${apt[@]}" install -y "$1" >/dev/null 2>&1 || { "${apt[@]}" update && "${apt[@]}" install -y "$1" >/dev/null; } || die "$2 is missing, and apt-get cannot install $1"
}

# need_prometheus PROGRAM: promtool, which tests alert rules, or prometheus itself. Debian's package would start a server, so only the program is
# taken out of it. Without promtool the tests of the chart leave the alerts out, and say so.
need_prometheus() {
  local folder
  if command -v "$1" >/dev/null || [ -x "$CACHE/bin/$1" ]; then return; fi
  note "downloading $1"
  folder=$(mktemp -d)
  if (cd "$folder" && { apt-get -qq download prometheus || { apt-get -qq update && apt-get -qq download prometheus; }; }) >/dev/null 2>&1; then
    dpkg -x "$folder"/prometheus_*.deb "$folder/all"
    install -D "$folder/all/usr/bin/$1" "$CACHE/bin/$1"
  else
    note "apt-get cannot download the package prometheus"
  fi
  rm -rf "$folder"
}

# ready KIND NAME NAMESPACE: Ready=True of what is declared now, not of an earlier generation.
ready() {
  kubectl -n "$3" get "$1" "$2" -o json 2>/dev/null |
    jq -e '. as $o | any(.status.conditions[]?; .type == "Ready" and .status == "True") and $o.status.observedGeneration == $o.metadata.generation' >/dev/null
}

# wait_ready KIND NAME NAMESPACE SECONDS: waits, and says what is missing whenever that changes.
wait_ready() {
  local kind=$1 name=$2 namespace=$3 limit=$4 begin=$SECONDS now last=
  until ready "$kind" "$name" "$namespace"; do
    now=$(kubectl -n "$namespace" get "$kind" "$name" -o json 2>/dev/null |
      jq -r '[.status.conditions[]? | select(.type == "Ready")][0] // empty | "\(.status) \(.reason): \(.message)"' 2>/dev/null) || now="not there yet"
    if [ "$now" != "$last" ]; then note "$((SECONDS - begin)) s  $kind/$name  ${now:-without a status yet}"; last=$now; fi
    if [ $((SECONDS - begin)) -ge "$limit" ]; then
      kubectl -n "$namespace" describe "$kind" "$name" >&2 || true
      kubectl -n "$namespace" get pods -o wide >&2 || true
      kubectl -n "$SYSTEM" logs -l app.kubernetes.io/component=operator --tail=30 --prefix >&2 || true
      echo "error: $kind/$name is not Ready after $limit s" >&2
      return 1
    fi
    sleep 0.5
  done
  note "$((SECONDS - begin)) s  $kind/$name is Ready"
}

# completed JOB NAMESPACE: waits for a Job, and shows the last line of each container.
completed() {
  if ! kubectl -n "$2" wait --for=condition=Complete "job/$1" --timeout=300s >/dev/null; then
    kubectl -n "$2" describe "job/$1" >&2
    kubectl -n "$2" logs "job/$1" --all-containers --prefix --tail=30 >&2 || true
    die "the Job $1 did not complete"
  fi
  kubectl -n "$2" logs "job/$1" --all-containers --tail=1 | sed "s|^|    $1: |"
}

# patch_all KIND PATCH: one that goes at this very moment is fine.
patch_all() {
  kubectl get "$1.entente.dev" -A -o json | jq -r '.items[] | "\(.metadata.namespace) \(.metadata.name)"' | while read -r namespace name; do
    kubectl -n "$namespace" patch "$1.entente.dev" "$name" --type=merge -p "$2" >/dev/null || true
  done
}

# Every kind of ours, in an order in which they can be deleted.
KINDS=(clients subscriptions servicecontracts topics queues brokers)

# What an earlier test or benchmark left in the test cluster. Brokers last: the operator that finishes the deletion of the others is still there.
remove_installation() {
  local kind there=()
  # An older version may lack some.
  for kind in "${KINDS[@]}"; do
    if kubectl get crd "$kind.entente.dev" >/dev/null 2>&1; then there+=("$kind"); fi
  done
  [ "${#there[@]}" -gt 0 ] || { helm -n "$SYSTEM" uninstall entente --ignore-not-found >/dev/null 2>&1 || true; return 0; }
  for kind in "${there[@]}"; do
    case $kind in clients|servicecontracts|brokers) ;; *) patch_all "$kind" '{"spec":{"deletionPolicy":"Delete"}}' ;; esac
    kubectl delete "$kind.entente.dev" --all -A --wait=false >/dev/null
  done
  for kind in "${there[@]}"; do
    kubectl wait --for=delete "$kind.entente.dev" --all -A --timeout=30s >/dev/null 2>&1 && continue
    note "an operator that still works is missing: finalizers of $kind are taken off by hand"
    patch_all "$kind" '{"metadata":{"finalizers":null}}'
  done
  helm -n "$SYSTEM" uninstall entente --ignore-not-found --wait >/dev/null 2>&1 || true
  kubectl get namespaces -l entente.dev/e2e -o name | xargs -r kubectl delete --timeout=60s >/dev/null
  kubectl delete namespace "$SYSTEM" shop orders billing payments kitchen ledger parcels tracking --ignore-not-found --timeout=120s >/dev/null
  kubectl delete crd "${KINDS[@]/%/.entente.dev}" --ignore-not-found --timeout=30s >/dev/null
}
