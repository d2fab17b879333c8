#!/usr/bin/env bash
# with-docker.sh COMMAND…
#
# Runs a command with a new Docker Engine (engine.sh), and removes that afterwards.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

[ $# -gt 0 ] || usage
dir=$(mktemp -d /var/tmp/entente-docker.XXXXXX)
trap 'trap "" INT TERM; "$HERE/engine.sh" stop "$dir"; rm -rf --one-file-system "$dir"' EXIT
trap 'exit 130' INT TERM
"$HERE/engine.sh" start "$dir"
"$HERE/engine.sh" run "$dir" "$@"
