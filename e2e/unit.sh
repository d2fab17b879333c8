#!/usr/bin/env bash
# unit.sh [ARGUMENT…]: the unit tests of every crate; arguments are those of `cargo test`.
# The project's own crates are left unoptimised: their tests run for two minutes in place of half a one, and compile in three in place of ten.
#
#   LIBRARIES=optimised  only the tests are left unoptimised. Quicker where the images were just built: it uses their libraries.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
own=()
if [ "${LIBRARIES:-}" = optimised ]; then
  export RUSTC_WRAPPER=$ROOT/e2e/unoptimised-tests.sh
else
  while read -r crate; do
    own+=(--config "profile.release.package.$crate.opt-level=0" --config "profile.release.package.$crate.codegen-units=16")
  done < <(cargo metadata --no-deps --format-version 1 | jq -r '.packages[].name')
fi
exec cargo test "${CARGO_FLAGS[@]}" "${own[@]}" --no-fail-fast "$@"
