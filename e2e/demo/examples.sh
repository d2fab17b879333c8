#!/usr/bin/env bash
# examples.sh FOLDER: runs the examples in FOLDER/examples, on the cluster of the kubeconfig.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$1"

say "4/10 quickstart: 1,000 messages over AMQP 1.0, between two services with a Client each"
kubectl apply -f examples/quickstart | sed 's/^/    /'
wait_ready queue invoices shop 60
completed producer shop

say "5/10 orders and billing: a Topic, Subscriptions with filters, Clients, in two namespaces"
kubectl apply -f examples/orders-and-billing | sed 's/^/    /'
for object in topic/orders queue/audit client/order-service; do wait_ready "${object%/*}" "${object#*/}" orders 60; done
for object in subscription/invoices subscription/reports client/invoice-service; do wait_ready "${object%/*}" "${object#*/}" billing 60; done
say "6/10 orders and billing: 450 orders of five kinds, of which the filter lets 200 pass"
kubectl apply -f examples/orders-and-billing/jobs | sed 's/^/    /'
completed orders-producer orders
completed invoice-consumer billing

say "7/10 dead letters: a consumer rejects 100 of 300 payments; they are sent again, and taken"
kubectl apply -f examples/dead-letters | sed 's/^/    /'
wait_ready queue payments payments 60
wait_ready client payment-service payments 60
for job in 02-producer 03-broken-consumer 04-redrive 05-consumer; do
  kubectl apply -f "examples/dead-letters/jobs/$job.yaml" >/dev/null
  completed "payments-${job#*-}" payments
done

# replicas_become N SECONDS: shows each number of replicas of the cooks, until it is N.
replicas_become() {
  local last='' now deadline=$((SECONDS + $2))
  while [ "$last" != "$1" ]; do
    [ "$SECONDS" -lt "$deadline" ] || die "the Deployment cooks has $last replicas and not $1: $(kubectl -n kitchen get queue meals -o jsonpath='{.status.scaling.lastDecision.message}')"
    now=$(kubectl -n kitchen get deployment cooks -o jsonpath='{.spec.replicas}')
    if [ "$now" != "$last" ]; then note "$(date +%T) cooks: $now replicas"; fi
    last=$now
    sleep 0.2
  done
}

say "8/10 autoscaling: nobody at rest, five consumers for 400 messages, nobody again"
kubectl apply -f examples/autoscaling | sed 's/^/    /'
wait_ready queue meals kitchen 60
wait_ready client cook kitchen 60
replicas_become 0 60
kubectl apply -f examples/autoscaling/jobs >/dev/null
replicas_become 5 60
kubectl -n kitchen get queue meals -o jsonpath='{.status.scaling.lastDecision.message}{"\n"}' | sed 's/^/    /'
replicas_become 0 120

steps=examples/contract-evolution/steps
# step FILE [OPTION…]: applies a step, and shows what kubectl says. SUNSET_AT is the one thing that cannot be written beforehand.
step() {
  sed "s/SUNSET_AT/${sunset:-}/" "$steps/$1" | kubectl apply -f - "${@:2}" 2>&1 | sed 's/^/    /'
}
# refused FILE [OPTION…]: the same for one that must not be taken. kubectl repeats the whole patch before it says why.
refused() {
  local said
  if said=$(step "$@"); then die "$1 was taken"; fi
  grep -q 'admission webhook' <<<"$said" || die "$1: $said"
  sed -n '/admission webhook/,$p' <<<"$said" | sed 's/^.*admission webhook/    admission webhook/'
}
# v1_becomes FIELD VALUE
v1_becomes() {
  kubectl -n parcels wait servicecontract parcels --for=jsonpath="{.status.versions[0].$1}=$2" --timeout=90s >/dev/null ||
    die "v1 is not $1=$2: $(kubectl -n parcels get servicecontract parcels -o jsonpath='{.status.versions[0]}')"
  note "$(date +%T) v1: $1=$2"
}

say "9/10 failover: the node that leads is killed while messages flow; what clients saw, and whether one is lost"
kubectl apply -f examples/failover | sed 's/^/    /'
wait_ready queue entries ledger 60
kubectl -n ledger wait jobs --all --for=jsonpath='{.status.ready}'=1 --timeout=180s >/dev/null
leader=$(kubectl -n "$SYSTEM" exec main-broker-0 -- rabbitmqctl --quiet --vhost ledger list_queues name leader |
  sed -n 's/^entries[[:space:]].*@\([^.]*\).*/\1/p')
sleep 3
[ "$(kubectl -n ledger get job producer -o jsonpath='{.status.active}')" = 1 ] || die "the producer ended before a node could be killed"
# shellcheck disable=SC2016  # for the shell in the pod
kubectl -n "$SYSTEM" exec "$leader" -- sh -c 'kill -KILL "$(cat /var/lib/rabbitmq/mnesia/*.pid)"' || [ $? = 137 ]
kubectl -n "$SYSTEM" wait pod "$leader" --for=jsonpath='{.status.containerStatuses[0].lastState.terminated.exitCode}'=137 --timeout=60s >/dev/null
note "killed $leader"
completed producer ledger
completed consumer ledger
wait_ready broker main "$SYSTEM" 180

say "10/10 contract evolution: v2 is compatible with v1; v1 is deprecated, left, and retired, while a consumer runs"
kubectl apply -f examples/contract-evolution | sed 's/^/    /'
for object in servicecontract/parcels client/parcel-service; do wait_ready "${object%/*}" "${object#*/}" parcels 60; done
for object in subscription/deliveries client/tracking-service; do wait_ready "${object%/*}" "${object#*/}" tracking 60; done
step 04-live.yaml
completed parcels-v1 parcels
note "a v2 that readers of v1 cannot read:"
refused 05-incompatible.yaml
note "and one that they can:"
step 06-v2.yaml
for object in servicecontract/parcels client/parcel-service; do wait_ready "${object%/*}" "${object#*/}" parcels 60; done
step 07-live-v2.yaml
completed parcels-v2 parcels
sunset=$(jq -nr 'now + 12 | floor | todate')
note "v1 ends at $sunset:"
step 08-deprecate.yaml
kubectl -n tracking wait subscription deliveries --for=condition=ContractDeprecated --timeout=10s >/dev/null
kubectl -n tracking get subscription deliveries -o json | jq -r '.status.conditions[] | select(.type == "ContractDeprecated") | "    its subscriber is told: \(.message)"'
note "who comes now is warned:"
step 09-newcomer.yaml --dry-run=server
step 10-move.yaml
v1_becomes state Sunset
note "who comes now is refused:"
refused 09-newcomer.yaml --dry-run=server
v1_becomes retirable true
step 11-retire.yaml
v1_becomes state Retired
step 12-live-again.yaml
completed parcels-v2-only parcels
completed tracking tracking
