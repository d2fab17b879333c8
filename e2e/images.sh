#!/usr/bin/env bash
# images.sh: compiles and builds the images of broker, operator and example apps. What did not change is not built again.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

if [ -n "${ENTENTE_IMAGES:-}" ]; then
  note "the images in $ENTENTE_IMAGES are used as they are"
  exit
fi
# Docker compiles in a container: a program of this machine may not fit the C library of its base image.
if [ "${BUILDER:-}" != buildah ] && docker info >/dev/null 2>&1; then exec broker-image/build/images.sh; fi

# It mostly waits for the network and for the disk: both go on beside the compiler.
log=$(mktemp)
trap 'rm -f "$log"' EXIT
broker-image/build/images.sh broker >"$log" 2>&1 &
broker=$!
build=(cargo build "${CARGO_FLAGS[@]}" --bin entente-operator --bin entente-apps)
if [ -e target/release ]; then
  "${build[@]}"
else
  # On a new machine it takes minutes, and it is known how much there is to do.
  note "downloading crates"
  cargo fetch --locked --quiet
  crates=$(cargo tree --locked -p entente-operator -p entente-apps -e normal,build --prefix none | sed 's/ (\*)$//' | sort -u | grep -c .)
  # Cargo names a crate as it begins, and the largest come last.
  "${build[@]}" 2>&1 | e2e/progress.sh "$crates" "crates begun" '^ *Compiling ' 25
fi
wait "$broker" || { cat "$log" >&2; exit 1; }
cat "$log"
BIN_DIR=$ROOT/target/release broker-image/build/images.sh operator apps
