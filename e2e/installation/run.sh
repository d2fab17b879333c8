#!/usr/bin/env bash
# run.sh [PART…]: the tests of the installation, each on a new test cluster. Default: all. Logs: target/test-install.
#
#   quickstart, manual, hardened, upgrade, demo, plugin   see the script of that name
#   oldest, newest                                        quickstart on these versions of Kubernetes
#   kind                                                  make demo where there is no cluster, but Docker and kind
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
LOGS=$ROOT/target/test-install

part() {
  local script=$1
  case $1 in
    hardened) export APISERVER_FLAGS="--feature-gates=MutatingAdmissionPolicy=true --runtime-config=admissionregistration.k8s.io/v1beta1=true" ;;
    oldest | newest)
      HYPERKUBE=$(e2e/cluster/other-kubernetes.sh "$1") || return 1
      export HYPERKUBE
      script=quickstart
      ;;
    kind)
      e2e/cluster/up.sh >/dev/null && e2e/cluster/down.sh && ENTENTE_IMAGES=$IMAGES e2e/docker/with-kind.sh env -u CLUSTER make demo demo-down
      return
      ;;
    quickstart | manual | upgrade | demo | plugin) ;;
    *) die "there is no part $1: see $0" ;;
  esac
  e2e/cluster/up.sh --fresh >/dev/null && e2e/installation/with-registry.sh "e2e/installation/$script.sh"
}

if [ $# = 0 ]; then set -- quickstart manual hardened upgrade demo plugin oldest newest kind; fi
mkdir -p "$LOGS"
failed=()
for name; do
  say "$name ($((SECONDS / 60)) min gone)"
  part "$name" </dev/null 2>&1 | tee "$LOGS/$name.log" || failed+=("$name")
done
# After a failure the last cluster stays, to look at.
[ ${#failed[@]} = 0 ] || die "failed: ${failed[*]}"
e2e/cluster/down.sh
