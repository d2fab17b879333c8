#!/usr/bin/env bash
# plugin.sh: the plugin as `cargo install --git` builds it works without a checkout.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

git clone --quiet "$ROOT" clone
cargo install --quiet --locked --git "file://$WORK/clone" --root installed kubectl-entente
rm -rf clone
nodes_pull logged-in
follow README.md "Install it on your cluster"
wait_ready queue orders default 120
PATH=$WORK/installed/bin:$PATH
cd /
kubectl entente send orders --body hello
kubectl entente messages orders | grep hello
kubectl entente status
ok "the installed plugin sends a message and shows it"
