# shellcheck shell=bash
# Sourced by demo.sh: what in a cluster is the demo's. It labels its namespaces, and touches nothing in others.

LABEL=entente.dev/demo
EXAMPLES=(shop orders billing payments kitchen ledger parcels tracking)

own_namespaces() { kubectl get namespaces -l "$LABEL" -o jsonpath='{.items[*].metadata.name}'; }
installed_kinds() { kubectl get crds -o name | sed -n 's|.*/\(.*\.entente\.dev\)$|\1|p' | paste -sd, -; }

# Ends the script if the cluster has an Entente that is not the demo's alone.
refuse_other_entente() {
  local own installed others
  own=$(own_namespaces)
  installed=$(installed_kinds)
  [ -n "$installed" ] || return 0
  if [[ " $own " != *" $SYSTEM "* ]]; then
    if [ "$CLUSTER" = packages ]; then note "make cluster-down removes the test cluster, with all that is in it"; fi
    die "Entente is installed here already, and not by the demo. Nothing was changed"
  fi
  others=$(kubectl get "$installed" -A -o json | jq -r --arg own "$own" '[.items[].metadata.namespace] - ($own / " ") | unique | join(", ")')
  [ -z "$others" ] || die "the demo's Entente also serves the namespaces $others: delete its resources there first. Nothing was changed"
}

refuse_taken_namespaces() {
  local taken
  taken=$(kubectl get namespaces "$SYSTEM" "${EXAMPLES[@]}" --ignore-not-found -o json |
    jq -r --arg key "$LABEL" '[.items[].metadata | select(.labels[$key] | not).name] | join(", ")')
  [ -z "$taken" ] || die "the demo needs namespaces that exist already: $taken. Nothing was changed"
}

create_namespaces() {
  local name
  for name in "$SYSTEM" "${EXAMPLES[@]}"; do
    # The annotation tells the examples' `kubectl apply` that the label is not theirs to remove. Without --raw, kubectl would fill it in.
    jq -n --arg name "$name" --arg key "$LABEL" '{apiVersion: "v1", kind: "Namespace",
      metadata: {name: $name, labels: {($key): "true"}, annotations: {"kubectl.kubernetes.io/last-applied-configuration": "{}"}}}' |
      kubectl create --raw /api/v1/namespaces -f - >/dev/null
  done
}

# The label on the operator's namespace is the proof, so that namespace goes last.
remove_demo() {
  local own
  own=$(own_namespaces)
  [ -n "$own" ] || return 0
  note "removing the demo: $own"
  kubectl delete namespaces -l "$LABEL,kubernetes.io/metadata.name!=$SYSTEM" --timeout=5m >/dev/null
  [[ " $own " == *" $SYSTEM "* ]] || return 0
  helm -n "$SYSTEM" uninstall entente --ignore-not-found >/dev/null
  kubectl delete crds "${KINDS[@]/%/.entente.dev}" --ignore-not-found --timeout=2m >/dev/null
  kubectl delete namespace "$SYSTEM" --timeout=5m >/dev/null
}
