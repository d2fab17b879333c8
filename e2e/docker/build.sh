#!/usr/bin/env bash
# build.sh FOLDER [broker] [operator] [apps]
#
# Builds the images from source, from a clean clone of HEAD, with a new Docker Engine. Leaves broker.tar, operator.tar and apps.tar in FOLDER.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

[ $# -gt 0 ] || usage
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
git clone -q "$ROOT" "$work/clone"
# With an empty cache, whose lock holds up no other build.
"$HERE/with-docker.sh" "$HERE/with-bases.sh" env -u BIN_DIR BUILDER=docker ENTENTE_CACHE="$work/cache" ENTENTE_IMAGES="$(realpath -m "$1")" \
  "$work/clone/broker-image/build/images.sh" "${@:2}"
