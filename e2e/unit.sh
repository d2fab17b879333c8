#!/usr/bin/env bash
# unit.sh [ARGUMENT…]: the unit tests of every crate; arguments are those of `cargo test`.
# The project's own crates are left unoptimised: their tests run for two minutes in place of half a one, and compile in three in place of ten.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
own=()
while read -r crate; do own+=(--config "profile.release.package.$crate.opt-level=0"); done < <(
  cargo metadata --no-deps --format-version 1 | jq -r '.packages[].name')
exec cargo test "${CARGO_FLAGS[@]}" "${own[@]}" --no-fail-fast "$@"
