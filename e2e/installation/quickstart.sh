#!/usr/bin/env bash
# quickstart.sh: the README's installation and the quickstart page as they stand, in place of what the test cluster has.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
INSTALL="Install it on your cluster"

note "Kubernetes $(kubectl get --raw /version | jq -r .gitVersion)"
remove_installation
nodes_pull logged-in
follow README.md "$INSTALL"
wait_ready queue orders default 300
# Both pages install with the same commands.
diff <(section README.md "$INSTALL" | head -n 2) <(section docs/quickstart.md "1. Install Entente")
echo "docs/quickstart.md 1. Install Entente" >>.followed
quickstart
follow docs/quickstart.md "3. Connect a service of your own"
eventually 60 holds '.status.backlog.ready == 100' -n shop queue orders
refused "installed here already" make demo
refused "installed here already" make demo-down
holds '.status.backlog.ready == 100' -n shop queue orders
ok "the demo leaves this installation alone"
follow docs/quickstart.md "Clean up"
followed_all docs/quickstart.md
