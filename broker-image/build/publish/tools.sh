# shellcheck shell=bash
# The tools that publish.sh runs.

# shellcheck source=../../../e2e/pinned.sh
. "$ROOT/e2e/pinned.sh"

tools() {
  local program
  need jq jq
  need skopeo skopeo
  for program in helm oras syft; do pinned "$program"; done
}
