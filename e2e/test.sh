#!/usr/bin/env bash
# test.sh [all|check|lint]: runs the parts, goes on after a failure, and ends with the sum of all counts. Logs: target/test.
# all (default): everything, on a fresh cluster. check: what needs no cluster. lint: no tests either.
set -euo pipefail
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source=estimate.sh
. "$ROOT/e2e/estimate.sh"
# shellcheck source=pinned.sh
. "$ROOT/e2e/pinned.sh"

what=${1:-all}
# beside is for `all` alone: see below.
case $what in all|check|lint|beside) ;; *) echo "usage: test.sh [all|check|lint]" >&2; exit 2 ;; esac
LOGS=$ROOT/target/test
if [ "$what" != beside ]; then rm -rf "$LOGS"; fi
mkdir -p "$LOGS"
passed=0 failed=0 summary=() failures=()

# measured NAME COMMAND…: runs a part, and notes what its output counts and how long it took. One that counts nothing counts as one. A part
# that fails without naming a failed test crashed: that is a failure too.
measured() {
  local name=$1 begin=$SECONDS status=0 ok bad file=$LOGS/${1// /-}
  shift
  "$@" </dev/null 2>&1 | tee "$file.log" || status=$?
  read -r ok bad < <(awk '
    /test result: / { for (i = 1; i < NF; i++) { if ($(i + 1) == "passed;") ok += $i; if ($(i + 1) == "failed;") bad += $i } }
    /^[0-9]+ passed, [0-9]+ failed$/ { ok += $1; bad += $3 }
    END { print ok + 0, bad + 0 }' "$file.log")
  if [ "$status" = 0 ] && [ $((ok + bad)) = 0 ]; then ok=1; fi
  if [ "$status" != 0 ] && [ "$bad" = 0 ]; then bad=1; fi
  echo "$ok $bad $((SECONDS - begin)) $name" >"$file.result"
}

# counted NAME: adds a part that has ended to the sum. Fails if the part did.
counted() {
  local file=$LOGS/${1// /-} ok bad took
  [ -r "$file.result" ] || echo "0 1 0 $1 did not end" >"$file.result"
  read -r ok bad took _ <"$file.result"
  passed=$((passed + ok)) failed=$((failed + bad))
  summary+=("$(printf '%-28s %5d passed %3d failed %5d s' "$1" "$ok" "$bad" "$took")")
  note "$1: $ok passed, $bad failed, $took s"
  [ "$bad" = 0 ] || mapfile -t -O "${#failures[@]}" failures < <(failed_tests "$file.log")
  [ "$bad" = 0 ]
}

# part NAME COMMAND…: runs a part with its output shown.
part() {
  say "$1$(estimate "$1")"
  measured "$@"
  counted "$1"
}

# failed_tests LOG: each failed test with the error that it ended with, as far as the log tells.
failed_tests() {
  awk '
    /^test [^ ]+ \.\.\. / { test = $2; error = "" }
    /^---- .* ----$/ { test = $2; error = "" }
    /Error: / { error = substr($0, index($0, "Error: ")); if (!told[test]++) print test ": " error }
    /(^|\.\.\. )FAILED$/ { print test }
    /^FAIL |^error/ { print }' "$1" | cut -c1-400 | head -n 30
}

finish() {
  echo
  printf '%s\n' "${summary[@]}"
  echo
  # The last lines are the ones that a CI always shows.
  if [ "${#failures[@]}" != 0 ]; then printf 'failed: %s\n' "${failures[@]}"; echo; fi
  echo "$passed passed, $failed failed"
  [ "$failed" = 0 ]
}

# Scripts of the image have no ending: there they are commands.
shell_scripts() {
  git ls-files -z --cached --others --exclude-standard -- '*.sh' .ci/run broker-image/image/{entrypoint,install,compile,rabbitmq-home} |
    xargs -0 shellcheck -x -P SCRIPTDIR -P e2e/cluster -P broker-image/image
}
crd_drift() { cargo build "${CARGO_FLAGS[@]}" --quiet --bin crdgen && target/release/crdgen --check crds/yaml docs/reference && diff -r crds/yaml charts/entente/crds; }

# Advisories need a database from the network; licences, duplicates and sources need what is here already.
licences() {
  command -v cargo-deny >/dev/null || pinned cargo-deny
  cargo fetch --locked --quiet && cargo-deny --offline check bans licenses sources
}

# The end-to-end tests are no part of all targets: `cargo test` would run them.
clippy() {
  local targets
  for targets in --all-targets "--test=cluster"; do cargo clippy "${CARGO_FLAGS[@]}" --all-features "$targets" -- -D warnings || return 1; done
}

# The test has no dependencies: compiled alone it takes a second.
import_circles() { CARGO_MANIFEST_DIR=$ROOT/operator rustc --edition 2024 --test -o "$LOGS/imports" operator/tests/imports.rs && "$LOGS/imports"; }

# lints RUN: RUN is part or measured.
lints() {
  "$1" "format" cargo fmt --all --check || true
  "$1" "shellcheck" shell_scripts || true
  "$1" "clippy" clippy || true
  "$1" "drift of the CRDs" crd_drift || true
  "$1" "licences and sources" licences || true
  "$1" "imports" import_circles || true
}

unit_tests() {
  "$1" "unit tests" e2e/unit.sh || true
}

if [ "$(id -u)" = 0 ]; then
  need shellcheck shellcheck
  need jq jq
  need_prometheus promtool
fi

# What needs processors and no cluster runs beside the tests on the cluster, which mostly wait. It gets the time that nobody else wants, so
# that it disturbs nothing there: as a session of its own, since Linux shares processors out among sessions first.
BESIDE=("format" "shellcheck" "clippy" "drift of the CRDs" "licences and sources" "imports" "unit tests" "documents of contracts" "client programs" "console")
if [ "$what" = beside ]; then
  { echo 19 >/proc/self/autogroup; } 2>/dev/null || true
  chrt --idle --pid 0 $$
  # By this the tests know that the time is free for them, see e2e/src/idle_cpu.rs.
  renice -n 19 -p $$ >/dev/null
  lints measured
  LIBRARIES=optimised unit_tests measured
  measured "documents of contracts" e2e/documents/check.sh
  measured "client programs" e2e/clients/lint.sh
  measured "console" e2e/console/test.sh
  exit
fi

if [ "$what" != all ]; then
  lints part
  if [ "$what" = check ]; then
    unit_tests part
    part "chart tests" charts/entente/tests/render.sh || true
  fi
  finish
  exit
fi

begin_ahead
part "cluster" e2e/cluster/up.sh --fresh || finish
part "images" e2e/images.sh || finish
use_cluster
# Compiled before the rest begins, which holds cargo's lock.
part "end-to-end tests compiled" e2e_program || finish
ENTENTE_E2E_PROGRAM=$(tail -n 1 "$LOGS/end-to-end-tests-compiled.log")
export ENTENTE_E2E_PROGRAM
setsid e2e/test.sh beside </dev/null >/dev/null 2>&1 &
beside=$!
trap 'kill -- "-$beside" 2>/dev/null || true' EXIT
if part "installation" e2e/install.sh e2e/values.yaml; then
  # With the CRDs there, the API server judges the chart's Broker and the examples too.
  part "chart tests" charts/entente/tests/render.sh || true
  part "end to end" e2e/run.sh || true
  part "client libraries" e2e/clients/matrix.sh || true
  part "upgrade and uninstallation" e2e/upgrade.sh || true
  part "README and quickstart" e2e/installation/with-registry.sh e2e/installation/quickstart.sh || true
fi
part "broker image" env "BROKER_ARCHIVE=$IMAGES/broker.tar" "ROUNDS=${ROUNDS:-1}" broker-image/build/test.sh || true
say "lints and unit tests, which ran beside the others"
wait "$beside" || true
for name in "${BESIDE[@]}"; do counted "$name" || true; done
# Kept beyond the clone: whoever finds a run slow can see which part has grown.
printf '%s\n' "$(date -u +%FT%TZ) $(git rev-parse --short HEAD 2>/dev/null) $SECONDS s" "${summary[@]}" '' >>"$CACHE/test-times.log"
finish
