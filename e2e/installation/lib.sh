# shellcheck shell=bash
# Sourced by the scripts beside it, which run under with-registry.sh. Each is one story, and ends at the first step that fails.
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
use_cluster
# shellcheck disable=SC2034  # read by the scripts that source this
CHART=oci://registry.example/team/charts/entente
passed=0

# The folder looks like a checkout to the commands of the documents, and takes the files that they write.
cd "${WORK:?run this under with-registry.sh}" || exit 1
ln -s "$ROOT"/{charts,examples,target} .
# shellcheck disable=SC2016  # for make
printf 'publish demo demo-down:\n\t@$(MAKE) --no-print-directory -C %q $@\n' "$ROOT" >Makefile

report() {
  if [ "$1" = 0 ]; then
    [ "$passed" = 0 ] || echo "$passed passed, 0 failed"
    return 0
  fi
  echo "FAIL $2"
  kubectl get pods -A -o wide || true
  kubectl get entente -A -o wide || true
  kubectl get events -A --field-selector type=Warning --sort-by .lastTimestamp | tail -n 15 || true
  echo "$passed passed, 1 failed"
}
trap 'report $? "$BASH_COMMAND"' EXIT

ok() { passed=$((passed + 1)); echo "ok    $SECONDS s  $*"; }

# eventually SECONDS COMMAND…
eventually() {
  local end=$((SECONDS + $1)) output
  until output=$("${@:2}" 2>&1); do
    [ $SECONDS -lt $end ] || die "not within $1 s: ${*:2}: $output"
    sleep 0.5
  done
}

# refused PATTERN COMMAND…: the command must fail, and say so.
refused() {
  local output
  if output=$("${@:2}" 2>&1); then die "not refused: ${*:2}"; fi
  [[ $output =~ $1 ]] || die "refused without '$1': $output"
}

# holds FILTER ARGUMENT…: a filter of jq must be true of what `kubectl get` returns.
holds() { kubectl get "${@:2}" -o json | jq -e "$1" >/dev/null; }

# nodes_pull logged-in|anonymously: how the nodes come to the registry. They forget the names that they have pulled.
nodes_pull() {
  local folder
  folder=$(dirname "$ENV_FILE")/registries/registry.example
  mkdir -p "$folder"
  {
    printf 'server = "https://%s"\nca = "%s"\n' "$NODE0_IP" "$DOCKER_CONFIG/ca.crt"
    printf '[host."https://%s"]\nca = "%s"\n' "$NODE0_IP" "$DOCKER_CONFIG/ca.crt"
    if [ "$1" = logged-in ]; then printf '[host."https://%s".header]\nAuthorization = "Basic %s"\n' "$NODE0_IP" "$(printf USER:PASSWORD | base64)"; fi
  } >"$folder/hosts.toml"
  forget_images '^registry.example/'
}

# forget_images PATTERN: removes the images with such a name from the nodes, under all their names.
forget_images() {
  local node socket
  for node in $NODES; do
    socket=${node^^}_CONTAINERD
    ctr -a "${!socket}" -n k8s.io images ls | awk -v pattern="$1" '{ digest[$1] = $3 } $1 ~ pattern { goes[$3] } END { for (name in digest) if (digest[name] in goes) print name }' |
      xargs -r ctr -a "${!socket}" -n k8s.io images rm --sync >/dev/null
  done
}

# code PAGE LANGUAGE: the lines of the page's code blocks in this language, each after its heading and a tab. Commands have no language.
code() {
  awk -v fence='```'"$2" '$1 ~ /^```/ { inside = !inside; wanted = $1 == fence; next }
    !inside && sub(/^#+ /, "") { heading = $0 } inside && wanted { print heading "\t" $0 }' "$ROOT/$1"
}

# section PAGE HEADING [LANGUAGE]
section() { code "$1" "${3:-}" | awk -F'\t' -v heading="$2" '$1 == heading { print $2; found = 1 } END { exit !found }' || die "$1 has no code under '$2'"; }

# follow PAGE HEADING: runs the commands of a section as they stand.
follow() {
  section "$1" "$2" >.commands
  timeout 20m bash -euo pipefail .commands >.output 2>&1 </dev/null || { cat .output; die "$1, $2: a command failed"; }
  echo "$1 $2" >>.followed
  ok "$1: $2"
}

# followed_all PAGE
followed_all() {
  local left
  left=$(code "$1" "" | cut -f1 | sed "s|^|$1 |" | sort -u | grep -vxFf .followed || true)
  [ -z "$left" ] || die "no test runs the commands of: $left"
}

# Runs the example quickstart, and checks that all its messages were sent, and that none is left or dead.
quickstart() {
  follow docs/quickstart.md "2. Send messages to a worker that scales"
  grep -q '"accepted":1000' .output
  eventually 60 holds '[.status.backlog[] | numbers] | add == 0' -n shop queue invoices
}

# rolled_out IMAGE: waits until all nodes of the default Broker run an image whose name ends so, and planned work is over.
rolled_out() {
  eventually 600 holds "[.items[] | select(.spec.containers[0].image | endswith(\"$1\")).status.containerStatuses[0].ready] == [true, true, true]" \
    -n "$SYSTEM" pods -l entente.dev/broker=main
  eventually 300 holds '.status | .work == null and any(.conditions[]; .type == "Ready" and .status == "True")' -n "$SYSTEM" broker main
}
