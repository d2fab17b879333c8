#!/usr/bin/env bash
# test.sh [PLUGIN]: whether the page of `kubectl entente console` does what it should: types, lints, and its use in a real browser.
# What it needs comes from npm, in the versions of the lock file; it is kept in the cache. PICTURES=1 takes the pictures of docs/console.md
# instead.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
HERE=$ROOT/e2e/console
PAGE=$ROOT/operator/kubectl-entente/console
plugin=${1:-${CARGO_TARGET_DIR:-$ROOT/target}/release/kubectl-entente}
need nodejs node
need npm npm
need chromium chromium
if [ $# = 0 ]; then cargo build "${CARGO_FLAGS[@]}" --quiet --bin kubectl-entente; fi

home=$CACHE/console/$({ cat "$HERE"/package{,-lock}.json; node --version; } | sha256sum | cut -c1-16)
if [ ! -e "$home/complete" ]; then
  say "what tests the console"
  rm -rf "$home"
  mkdir -p "$home"
  cp "$HERE"/package{,-lock}.json "$home/"
  npm ci --prefix "$home" --ignore-scripts --no-audit --no-fund --loglevel=error >&2 ||
    die "npm cannot install e2e/console/package-lock.json; is its registry reached? 'npm ping' tells"
  touch "$home/complete"
fi

# Packages are found from a file upwards, so everything is looked at beside them.
work=$(mktemp -d "$home/run.XXXXXX")
trap 'rm -rf "$work"' EXIT
cp -r "$HERE" "$work/test"
cp -r "$PAGE" "$work/page"

if [ -n "${PICTURES:-}" ]; then
  mkdir -p "$ROOT/docs/pictures"
  node "$work/test/pictures.js" "$plugin" "$(command -v chromium)" "$ROOT/docs/pictures"
  exit
fi

passed=0 failed=0
# check NAME COMMAND…: counts what the command says.
check() {
  local name=$1 answer
  shift
  if answer=$("$@" 2>&1); then
    passed=$((passed + 1))
    echo "ok    $name"
  else
    failed=$((failed + 1))
    echo "FAIL  $name"
    echo "      ${answer//$'\n'/$'\n      '}"
  fi
}
check "types" "$home/node_modules/.bin/tsc" --project "$work/test"
mv "$work/test/eslint.config.js" "$work/"
check "lints" env --chdir="$work" "$home/node_modules/.bin/eslint" .
check "format" env --chdir="$work" "$home/node_modules/.bin/prettier" --config "$work/test/prettier.config.js" --check page/'*.js' test/'*.js'
check "preact is that of the package" cmp "$PAGE/vendor/preact.mjs" "$home/node_modules/preact/dist/preact.mjs"

log=$work/browser.log
node "$work/test/test.js" "$plugin" "$(command -v chromium)" | tee "$log" | grep -v '^[0-9]* passed, ' || true
read -r ok bad < <(awk '/^[0-9]+ passed, [0-9]+ failed$/ { print $1, $3; found = 1 } END { if (!found) print 0, 1 }' "$log")
echo
echo "$((passed + ok)) passed, $((failed + bad)) failed"
[ "$((failed + bad))" = 0 ]
