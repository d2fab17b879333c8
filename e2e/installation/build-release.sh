#!/usr/bin/env bash
# build-release.sh COMMIT: builds the images of a released version with its own scripts, once. Prints the folder with its source and `images`.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
folder=$CACHE/released/$1

if [ ! -s "$folder/images/operator.tar" ]; then
  say "building $1 (once, about ten minutes on two cores)"
  mkdir -p "$folder/target"
  # Most dependencies are those of today.
  if [ -d target/release ]; then cp -a target/release "$folder/target/"; fi
  git archive "$1" | tar xm -C "$folder"
  cd "$folder"
  cargo build "${CARGO_FLAGS[@]}" --bin entente-operator
  ENTENTE_CACHE=$folder BUILDER=buildah broker-image/build/images.sh broker operator
  rm -rf target
fi >&2
echo "$folder"
