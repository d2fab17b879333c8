#!/usr/bin/env bash
# network-policies.sh [build]: has the running cluster enforce NetworkPolicies until it is removed, with the firewall of kube-router on every node.
#
# It needs only iptables and ipset of the kernel. This release has known flaws: it runs without a port, routing or proxy, and is for tests alone.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
for part in settings log process deps build programs node; do
  # shellcheck source=/dev/null
  . "$here/lib/$part.sh"
done
MODULE=github.com/cloudnativelabs/kube-router/v2@v2.1.0
SUM=h1:xWsptKtmZ44L+NjwFKoFAFlVdxCz8fka9A/eYJe95Ok=

build() {
  local source
  source=$(module_source "$MODULE" "$SUM") || return 1
  go_flags
  env "${GO_ENV[@]}" go -C "$source" build "${GO_FLAGS[@]}" -o "$1" ./cmd/kube-router
}

cached "$BIN/kube-router" "$SUM" build
if [ "${1:-}" = build ]; then exit; fi
[ "$(running_cluster)" = packages ] || die "no cluster is running: up.sh starts one"
command -v ipset >/dev/null || install_packages ipset
for ((n = 0; n < NODE_COUNT; n++)); do
  alive "firewall$n" || spawn_on "$n" firewall "$BIN/kube-router" --kubeconfig "$STATE/admin.kubeconfig" --hostname-override "node$n" \
    --run-firewall --run-router=false --run-service-proxy=false --enable-cni=false --health-port 0 --service-cluster-ip-range "$SERVICE_CIDR"
done
