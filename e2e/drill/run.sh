#!/usr/bin/env bash
# run.sh [FAULT…]: injects the faults of faults.sh one after another. For each it prints the alert of a real Prometheus, and waits until somebody has
# fixed the cause, with `kubectl entente` and docs/monitoring.md. It ends with a table.
# The chart's rules run 60 times as fast: a minute in them lasts a second.
#
#   DRILL_SECONDS  the time for one repair (default: 600)
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=faults.sh
. "$ROOT/e2e/drill/faults.sh"
use_cluster
need_prometheus prometheus
PATH=$ROOT/target/release:$PATH
PROMETHEUS=127.0.0.1:19090
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill 2>/dev/null; restore; rm -rf "$work"' EXIT

# Prints the alerts that fire, a line each. Prometheus learns of the operator's pods on the way.
alerts() {
  kubectl -n "$SYSTEM" get pods -l app.kubernetes.io/component=operator -o json |
    jq '[{targets: [.items[].status.podIP // empty | "\(.):8080"]}]' >"$work/next" && mv "$work/next" "$work/targets.json"
  curl -sf --noproxy '*' "$PROMETHEUS/api/v1/alerts" |
    jq -r '.data.alerts[] | select(.state == "firing") | "\(.labels.alertname): \(.annotations.summary). \(.annotations.description)"'
}
fires() { alerts | grep "^$1:"; }
is_quiet() { local firing && firing=$(alerts) && [ -z "$firing" ]; }

# within SECONDS COMMAND…
within() {
  local end=$((SECONDS + $1))
  until "${@:2}"; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 1
  done
}

sed -E 's/(for: [0-9]+)m/\1s/; s/\[([0-9]+)m\]/[\1s]/g; s/(for: [0-9]+)h/\1m/' charts/entente/alerts/entente.yaml >"$work/rules.yaml"
cat >"$work/prometheus.yaml" <<END
global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [rules.yaml]
scrape_configs: [{job_name: entente, file_sd_configs: [{files: [targets.json]}]}]
END
prometheus --config.file "$work/prometheus.yaml" --storage.tsdb.path "$work/data" --web.listen-address "$PROMETHEUS" >"$work/log" 2>&1 &

table=() number=0
while read -r -u 3 fault alert reason; do
  if [ -z "$fault" ] || { [ $# != 0 ] && [[ " $* " != *" $fault "* ]]; }; then continue; fi
  within 180 is_quiet || die "the cluster is not healthy: $(alerts)"
  NAMESPACE=shop-$((++number))
  kubectl create namespace "$NAMESPACE" >/dev/null
  kubectl label namespace "$NAMESPACE" "$LABEL=true" >/dev/null
  "$fault" >/dev/null
  begin=$SECONDS came=never named=no fixed=no
  if page=$(within 180 fires "$alert"); then
    came="$((SECONDS - begin)) s"
    if [[ $(kubectl entente status -A || true) == *"$reason"* ]]; then named=yes; fi
    say "alert $number: $page"
    begin=$SECONDS
    if within "${DRILL_SECONDS:-600}" "${fault}_is_fixed"; then fixed="after $((SECONDS - begin)) s"; fi
  fi
  note "alert $number fixed: $fixed"
  table+=("$fault|$alert|$came|$named|$fixed")
  restore
done 3<<<"$FAULTS"
say "the drill is over"
printf '%s\n' "fault|alert|came after|status names it|fixed" "${table[@]}" | column -t -s '|'
