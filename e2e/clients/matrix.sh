#!/usr/bin/env bash
# matrix.sh [LIBRARY…]: runs each client library as its tutorial says, with nothing but the Secret of a Client, and prints what works.
# Each has a namespace of its own with the Queues orders, questions and private. Its Client has no access to the last one. All are on a Broker of
# their own, which speaks MQTT.
#
#   MATRIX_JOBS  how many programs run at once (default: 6)
#   KEEP=1       leaves the Broker and the namespaces for the next run
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=service.sh
. "$ROOT/e2e/clients/service.sh"
use_cluster
HERE=$ROOT/e2e/clients
LOGS=$ROOT/target/test/clients
JOBS=${MATRIX_JOBS:-6}
LABEL=entente.dev/matrix
BROKER=clients
# The last one is no part of a program: whether the Client's status says what was refused.
CELLS=(connect declare send receive reply retry refused status)
# A program that hangs is a failure, too.
LIMIT=120

# library PROTOCOL COMMAND…; the directories are those of install.sh.
declare -A PROTOCOLS COMMANDS
LIBRARIES=()
library() {
  LIBRARIES+=("$1")
  PROTOCOLS[$1]=$2
  COMMANDS[$1]=${*:3}
}
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "java_programs/classes:java_programs/libraries/*")
library pika "0-9-1" python/bin/python "$HERE/python/pika_tutorial.py"
library aio-pika "0-9-1" python/bin/python "$HERE/python/aio_pika_tutorial.py"
library celery "0-9-1" python/bin/python "$HERE/python/celery_tutorial.py"
library proton "1.0" python/bin/python "$HERE/python/proton_tutorial.py"
library rabbitmq-amqp-python "1.0" python/bin/python "$HERE/python/rabbitmq_amqp_tutorial.py"
library amqplib "0-9-1" node "$HERE/javascript/amqplib_tutorial.js"
library mqtt-js "MQTT" node "$HERE/javascript/mqtt_tutorial.js"
library rhea "1.0" node "$HERE/javascript/rhea_tutorial.js"
library amqp091-go "0-9-1" go_programs/amqp091
library go-amqp "1.0" go_programs/goamqp
library spring-amqp "0-9-1" "${java[@]}" tutorials.SpringTutorial
library rabbitmq-java "0-9-1" "${java[@]}" tutorials.RabbitmqClientTutorial
library rabbitmq-amqp-java "1.0" "${java[@]}" tutorials.RabbitmqAmqpTutorial
library qpid-jms "1.0" "${java[@]}" tutorials.QpidJmsTutorial
library bunny "0-9-1" ruby "$HERE/ruby/bunny_tutorial.rb"
library php-amqplib "0-9-1" php "$HERE/php/php_amqplib_tutorial.php"

if [ "$#" != 0 ]; then LIBRARIES=("$@"); fi
for library in "${LIBRARIES[@]}"; do
  [ -n "${COMMANDS[$library]:-}" ] || die "there is no program for $library; there are: ${!COMMANDS[*]}"
done

# What a platform team declares for the service that uses this library.
objects() {
  local queue verbs="verbs: [Send, Receive]" broker="brokerRef: {name: $BROKER, namespace: $SYSTEM}"
  namespace "$LABEL" "matrix-$1"
  for queue in orders questions private; do object "$LABEL" Queue "$queue" "matrix-$1" "{$broker, deletionPolicy: Delete}"; done
  object "$LABEL" Client service "matrix-$1" "{$broker, mqtt: {publish: [meters/+], subscribe: ['meters/#']},
    access: [{name: orders, queueRef: {name: orders}, $verbs}, {name: questions, queueRef: {name: questions}, $verbs}]}"
}

clean() {
  # shellcheck disable=SC2046
  kill $(jobs -p) 2>/dev/null || true
  rm -rf "$bindings"
  [ -z "${KEEP:-}" ] || return 0
  remove_with_broker "$LABEL" "$BROKER"
}

run() {
  local begin=$SECONDS status=0
  mounted "matrix-$1" service-binding "$bindings/$1"
  # shellcheck disable=SC2086  # a command is several words
  (cd "$programs" && export NODE_PATH=javascript/node_modules PYTHONWARNINGS=ignore &&
    as_service "$bindings/$1" timeout "$LIMIT" ${COMMANDS[$1]}) >"$LOGS/$1.log" 2>&1 </dev/null || status=$?
  echo "ended with $status after $((SECONDS - begin)) s" >>"$LOGS/$1.log"
  kubectl -n "matrix-$1" wait clients.entente.dev service --for=condition=AccessRefused --timeout=20s >/dev/null &&
    echo "cell status: ok" >>"$LOGS/$1.log"
}

# row LIBRARY: prints its cells, and notes which are missing.
row() {
  local cell how
  printf '%-22s%-10s' "$1" "${PROTOCOLS[$1]}"
  for cell in "${CELLS[@]}"; do
    how=$(sed -n "s/.*cell $cell: //p" "$LOGS/$1.log" | head -n 1)
    if [ -n "$how" ]; then passed=$((passed + 1)); else failed=$((failed + 1)) how=FAILED broken[$1]=1; fi
    printf '%-18s' "$how"
  done
  echo
}

rm -rf "$LOGS"
mkdir -p "$LOGS"
bindings=$(mktemp -d)
trap clean EXIT
{
  object "$LABEL" Broker "$BROKER" "$SYSTEM" "{replicas: 1, storage: {size: 1Gi}, channels: {mqtt: true}, allowedNamespaces: {from: All}}"
  for library in "${LIBRARIES[@]}"; do objects "$library"; done
} | kubectl apply -f - >/dev/null &
programs=$("$HERE/install.sh" matrix)
note "$SECONDS s  installed"
wait $!
kubectl wait clients.entente.dev -A -l "$LABEL" --for=condition=Ready --timeout=300s >/dev/null
note "$SECONDS s  ${#LIBRARIES[@]} Clients are Ready"

for library in "${LIBRARIES[@]}"; do
  while [ "$(jobs -rp | wc -l)" -ge "$JOBS" ]; do wait -n || true; done
  run "$library" &
done
wait
note "$SECONDS s  all programs have ended"

declare -A broken
passed=0 failed=0
printf '\n%-22s%-10s' library protocol
printf '%-18s' "${CELLS[@]}"
echo
for library in "${LIBRARIES[@]}"; do row "$library"; done
for library in "${!broken[@]}"; do
  printf '\nFAIL %s\n' "$library"
  tail -n 15 "$LOGS/$library.log" | cut -c1-300
done
printf '\n%s passed, %s failed\n' "$passed" "$failed"
[ "$failed" = 0 ]
