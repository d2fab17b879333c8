# shellcheck shell=bash
# The part of test.sh about what Clients do in the way of their libraries: send to queues by name.
# shellcheck disable=SC2154  # variables of test.sh

# shop_put PATH BODY: makes something in the virtual host `shop`.
shop_put() { api 0 PUT "${1%%/*}/shop/${1#*/}" "$2"; }

# client_user NAME WRITE READ [CONFIGURE]: a user with rights as the operator gives them.
client_user() {
  api 0 PUT "users/$1" '{"password": "test", "tags": ""}' &&
    api 0 PUT "permissions/shop/$1" "$(jq -n --arg write "$2" --arg read "$3" --arg configure "${4:-^\$}" '$ARGS.named')"
}

# topics_of USER: MQTT topics that a user may publish and subscribe to, as RabbitMQ has them.
topics_of() { api 0 PUT "topic-permissions/shop/$1" '{"exchange": "amq.topic", "write": "^sensors\\..*", "read": "^sensors\\..*"}'; }
mqtt_user() { client_user "$1" '^(amq\.topic)\z' '^(amq\.topic)\z' && topics_of "$1"; }

# client_queue NAME: a queue behind an exchange, as the operator makes them.
client_queue() {
  shop_put "queues/$1" '{"durable": true, "arguments": {"x-queue-type": "quorum", "x-dead-letter-exchange": "entente.dead-letters", "x-dead-letter-routing-key": "'"$1"'"}}' &&
    shop_put "exchanges/queue.$1" '{"type": "x-sql", "durable": true}' &&
    api 0 POST "bindings/shop/e/queue.$1/q/$1" "{\"routing_key\": \"$1\"}"
}

WEB_WRITES='^(amq\.topic|queue\.orders|queue\.tapped|queue\.parted|queue\.later)\z'

shop() {
  local queue
  api 0 PUT vhosts/shop '{}' || return 1
  for queue in orders secret tapped audit; do client_queue "$queue" || return 1; done
  api 0 POST bindings/shop/e/queue.tapped/q/audit '{}' || return 1
  shop_put queues/orders.dead '{"durable": true, "arguments": {"x-queue-type": "quorum"}}' &&
    shop_put exchanges/part.parted '{"type": "x-consistent-hash", "durable": true, "arguments": {"hash-header": "customer"}}' &&
    shop_put exchanges/queue.parted '{"type": "x-sql", "durable": true}' &&
    shop_put exchanges/queue.0b5b3e1c-7f0a-3d51-9a43-00000000000a '{"type": "x-sql", "durable": true}' &&
    api 0 POST bindings/shop/e/queue.parted/e/part.parted '{}' || return 1
  for queue in part.parted.0 part.parted.1; do
    shop_put "queues/$queue" '{"durable": true, "arguments": {"x-queue-type": "quorum"}}' &&
      api 0 POST "bindings/shop/e/part.parted/q/$queue" '{"routing_key": "1"}' || return 1
  done
  client_user shop.web.1 "$WEB_WRITES" '^(amq\.topic|orders(\.dead)?|tapped)\z' &&
    client_user shop.sender.1 '^(queue\.orders)\z' '^$' && client_user shop.worker.1 '^$' '^(orders(\.dead)?)\z' &&
    mqtt_user shop.web.2 && mqtt_user shop.other.1 && topics_of shop.web.1 &&
    client_user shop.maker.1 '^(queue\.orders|made.*)\z' '^made.*\z' '^made.*\z'
}

# client_tests PROGRAM HOST…: runs it inside node 0, and counts each of its lines.
client_tests() {
  local program=$1 line
  shift
  node_exec 0 sh -c "cat >/tmp/$program" <"$HERE/$program"
  node_exec 0 ERL_LIBS=/opt/rabbitmq/plugins escript "/tmp/$program" "$@" >"$WORK/clients" 2>&1 || echo "FAIL the program ended early" >>"$WORK/clients"
  while read -r line; do check "${line#* }" [ "${line%% *}" = ok ]; done <"$WORK/clients"
}

# shop_holds QUEUE COUNT
shop_holds() { [ "$(api 0 POST entente/messages "{\"vhost\": \"shop\", \"queues\": [\"$1\"]}" | jq ".messages[\"$1\"]")" = "$2" ]; }
shop_publish() { api 0 POST exchanges/shop/amq.default/publish "{\"properties\": {}, \"routing_key\": \"$1\", \"payload\": \"x\", \"payload_encoding\": \"string\"}" | jq -e .routed; }
shop_type() { [ "$(api 0 GET "queues/shop/$1?disable_stats=true" | jq -r .type)" = "$2" ]; }
# shop_names queues|bindings: those that Entente keeps, without replies.
shop_names() {
  api 0 GET "$1/shop?disable_stats=true" |
    jq -r '.[] | select(.source != "" and (.arguments["x-entente-replies"] | not)) | [.name, .source, .destination, .arguments] | tostring' | sort
}
features() { api 0 GET entente/features | jq -e '.features == ["declare", "mqtt-sessions", "reply-queues", "send-by-name"] and (.nodes | length) == 3'; }

# enable_mqtt NODE: as the operator does by a file, while the node runs.
enable_mqtt() {
  node_exec "$1" sh -c 'sed "s/\]\./,rabbitmq_mqtt]./" /etc/rabbitmq/enabled_plugins >/tmp/enabled_plugins'
  eval_on "$1" 'application:set_env(rabbit, enabled_plugins_file, "/tmp/enabled_plugins"), {ok, _, []} = rabbit_plugins:ensure("/tmp/enabled_plugins").'
}

part_clients() {
  local n
  cluster
  check "queues and users as the operator makes them" shop
  check "every node says what Clients may do" features
  shop_names queues >"$WORK/queues"
  shop_names bindings >"$WORK/bindings"
  client_tests clients.escript "$(node_host 0)"
  check "a tap has a copy of what was sent to its queue by name" until_true 5 shop_holds audit 1
  check "an administrator sends to any queue" shop_publish tapped
  check "and past its taps" shop_holds audit 1
  check "no declaration has changed a queue" diff "$WORK/queues" <(shop_names queues)
  check "or a binding" diff "$WORK/bindings" <(shop_names bindings)
  for n in 0 1 2; do check "MQTT on node $n" enable_mqtt "$n"; done
  client_tests mqtt.escript "$(node_host 0)" "$(node_host 2)"
  check "a lasting session is replicated" shop_type mqtt-subscription-lastingqos1 quorum
}
