# shellcheck shell=bash
# Sourced by the scripts beside it: runs a program as a service of the cluster has it, with the Secret of its Client.

# object LABEL KIND NAME NAMESPACE SPEC: prints an object of ours.
object() {
  printf -- '---\napiVersion: entente.dev/v1alpha1\nkind: %s\nmetadata: {name: %s, namespace: %s, labels: {%s: "true"}}\nspec: %s\n' "$2" "$3" "$4" "$1" "$5"
}

# namespace LABEL NAME
namespace() {
  printf -- '---\napiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {%s: "true", entente.dev/e2e: "true"}}\n' "$2" "$1"
}

# remove_with_broker LABEL BROKER: deletes the namespaces with this label, and their Broker of one node.
remove_with_broker() {
  kubectl delete namespaces -l "$1" --ignore-not-found >/dev/null
  kubectl -n "$SYSTEM" delete brokers.entente.dev "$2" --ignore-not-found >/dev/null
  kubectl -n "$SYSTEM" delete persistentvolumeclaims "data-$2-broker-0" --ignore-not-found >/dev/null
}

# mounted NAMESPACE SECRET FOLDER: writes a file for each key.
mounted() {
  local key value
  mkdir -p "$3"
  kubectl -n "$1" get secret "$2" -o json | jq -r '.data | to_entries[] | "\(.key) \(.value)"' |
    while read -r key value; do base64 -d <<<"$value" >"$3/$key"; done
}

# as_service FOLDER COMMAND…: runs it with the folder at /bindings/broker, the names of the cluster, and the variables of docs/connect.md.
as_service() {
  local host address
  host=$(cat "$1/host")
  address=$(kubectl -n "$SYSTEM" get service "${host%%.*}" -o jsonpath='{.spec.clusterIP}')
  { cat /etc/hosts; echo "$address $host"; } >"$1.hosts"
  mkdir -p /bindings/broker
  # shellcheck disable=SC2016  # expanded by the inner shell
  env SSL_CERT_FILE=/bindings/broker/ca.crt NODE_EXTRA_CA_CERTS=/bindings/broker/ca.crt \
    SPRING_CONFIG_IMPORT=file:/bindings/broker/spring.properties \
    unshare --mount sh -c 'mount --bind "$0" /bindings/broker && mount --bind "$0.hosts" /etc/hosts && exec "$@"' "$@"
}
