# shellcheck shell=bash
# Planned work: how members stand, leaders that are moved, and a node that leaves.

leads() { api 0 GET "queues/plan?disable_stats=true" | jq --arg node "$(node_name "$1")" '[.[] | select(.leader == $node)] | length'; }
leads_all() { [ "$(leads "$1")" = 6 ]; }
leads_none() { [ "$(leads "$1")" = 0 ]; }
members_in_sync() { api "$1" GET entente/members | jq -e '(.queues | length) == 6 and all(.queues[]; .leader != null and (.members | length) == 3 and all(.members[]; .votes))' >/dev/null; }

# move_to N: makes node N the leader of every queue.
move_to() {
  local moves
  moves=$(jq -n --arg to "$(node_name "$1")" '{moves: [range(6) | {vhost: "plan", queue: "q\(.)", to: $to}]}')
  api 2 POST entente/leaders "$moves" | jq -e '.moved == 6 and .failed == []' >/dev/null
}

answers() { [ "$(hub curl -s -o /dev/null -w '%{http_code}' -u "$2" -X "$3" -H 'content-type: application/json' --data "$5" "http://$(node_ip 0):15672/api/$4")" = "$1" ]; }
says_handed_over() { grep -q '^entente: handed over 6 queues, 0 not' "$WORK/log1"; }
waited_in_vain() { cat "$WORK"/log? | grep 'it was waited for long enough'; }
not_drained() { [ "$(eval_on 0 "rabbit_maintenance:is_being_drained_local_read('$(node_name 1)').")" = false ]; }

# Erlang's time after which a silent node is gone. RabbitMQ takes over that of a node that it calls.
ticktime() { [ "$(eval_on "$1" 'net_kernel:get_net_ticktime().')" = "$2" ]; }
configure_ticktime() { eval_on "$1" "application:set_env(kernel, net_ticktime, $2)." >/dev/null; }
call_from() { eval_on "$1" "rabbit_misc:rpc_call('$(node_name "$2")', erlang, node, [], 5000), net_kernel:get_net_ticktime()."; }
takes_over() { [ "$(call_from "$1" "$2")" = "$3" ]; }

# Nothing of these queues is published before a minute is over, unless it is asked for.
tick_seldom() { eval_on "$1" 'application:set_env(rabbitmq_entente_nodes, adaptive_ticks, false), application:set_env(rabbit, quorum_tick_interval, 60000).' >/dev/null; }
# collects_every QUEUES MILLISECONDS: whether this RabbitMQ's collectors take the interval for so many queues.
collects_every() {
  [ "$(eval_on 0 "rabbit_entente_statistics:adapt($1), [element(3, sys:get_state(rabbit_mgmt_metrics_collector:name(T))) || T <- [queue_metrics, queue_coarse_metrics]] =:= [$2, $2].")" = true ]
}
# is_routed VHOST QUEUE: publishes a message, and prints whether the queue has taken it.
is_routed() {
  api 0 POST "exchanges/$1/amq.default/publish" "$(jq -n --arg key "$2" '{properties: {}, routing_key: $key, payload: "m", payload_encoding: "string"}')" | jq .routed
}
publish_to_q0() { [ "$(is_routed plan q0)" = true ]; }
stands() { api "$1" GET entente/queues | jq -e ".queues.plan | $2" >/dev/null; }
routed() { [ "$(is_routed plan q1)" = "$1" ]; }
empty_q1() { api 0 DELETE queues/plan/q1/contents; }
close_q1() { api 0 PUT policies/plan/entente.closed.q1 '{"pattern": "^q1$", "apply-to": "quorum_queues", "definition": {"max-length": 0, "overflow": "reject-publish"}}'; }
told_whole() {
  api 0 POST entente/virtual-hosts '{"names": ["plan", "nowhere"]}' |
    jq -e '.nodes as $n | [.virtual_hosts[] | .name == "plan" and (.queues | length == 6 and all(.type == "quorum" and (.members | length == 3) and $n[.state[0]] != null and (.state[1] | length == 3)))] == [true]' >/dev/null
}
told_all() { api 1 GET entente/virtual-hosts | jq -e '.virtual_hosts | any(.name == "plan" and .tags == ["ours"]) and any(.name == "/")' >/dev/null; }
changes() { api "$1" POST entente/changes "{\"digests\": $2}"; }
# Notes digest and revision by node 0, and succeeds if node 1 has nothing to add.
is_unchanged() {
  changes 0 '{"plan": null}' >"$WORK/known" && jq -e '(.queues.plan | length == 6) and .revision != null' "$WORK/known" &&
    since_known ".queues == {} and .revision == $(jq .revision "$WORK/known")"
}
since_known() { changes 1 "$(jq -c .digests "$WORK/known")" | jq -e "$1"; }
tells_weakest() { api 2 GET 'entente/members?only=weakest' | jq -e '.queues | length == 1 and .[0].leader != null and (.[0].members | map(.votes) == [true, true, true])'; }
# Declares and deletes queues, and asks for the weakest one meanwhile.
is_safe_while_queues_come_and_go() {
  local n pid status=0
  api 0 PUT vhosts/passing '{}'
  for n in 0 1 2 3 4 5 6 7; do
    api 0 PUT "queues/passing/q$n" '{"durable": true, "arguments": {"x-queue-type": "quorum"}}'
    api 0 DELETE "queues/passing/q$n"
  done &
  pid=$!
  while kill -0 "$pid" 2>/dev/null; do tells_weakest || status=1; done
  wait "$pid" && api 0 DELETE vhosts/passing && return "$status"
}

# half_declared NAME FUNCTION: leaves what a declaration leaves whose election and clean-up timed out. Node 0 has an empty member and node 2 has none;
# Ra's FUNCTION is applied to that of node 1.
half_declared() {
  eval_on 0 "Name = rabbit_misc:r(<<\"failed\">>, queue, <<\"$1\">>), Nodes = lists:sort(rabbit_nodes:list_running()), [First, Second, _] = Nodes,
    New = amqqueue:new(Name, {failed_$1, First}, true, false, none, [], <<\"failed\">>, #{user => <<\"test\">>}, rabbit_quorum_queue),
    Uids = maps:from_list([{Node, ra:new_uid(<<\"failed\">>)} || Node <- Nodes]),
    {created, _} = rabbit_amqqueue:internal_declare(amqqueue:set_type_state(New, #{nodes => Uids}), false),
    Start = fun(Node) ->
      Uid = maps:get(Node, Uids),
      ok = ra:start_server(quorum_queues, #{id => {failed_$1, Node}, uid => Uid, cluster_name => failed_$1, log_init_args => #{uid => Uid},
        initial_members => [{failed_$1, Member} || Member <- Nodes], machine => {module, rabbit_fifo, #{name => failed_$1, queue_resource => Name}}})
    end,
    Start(Second), ok = ra:$2(quorum_queues, {failed_$1, Second}), Start(First), ra:trigger_election({failed_$1, First})."
}
of_failed() { api 0 GET entente/members | jq -e "[.queues[] | select(.vhost == \"failed\")] | $1" >/dev/null; }
look_for_failed() { eval_on 0 'rabbit_entente_failed_declarations ! look.' >/dev/null && of_failed "$1"; }
declare_failed() { answers 201 "$ADMIN" PUT "queues/failed/$1" '{"durable": true, "arguments": {"x-queue-type": "quorum"}}'; }
# Removes the name of a queue, and leaves its members.
forget_failed() { eval_on 0 "rabbit_db_queue:delete(rabbit_misc:r(<<\"failed\">>, queue, <<\"$1\">>), normal)."; }
look_everywhere() { eval_on 0 'rpc:abcast([node() | nodes()], rabbit_entente_failed_declarations, look).'; }
look_and_declare() { look_everywhere && declare_failed "$1"; }
has_member() { [ "$(eval_on 0 "is_pid(whereis($1)).")" = true ]; }
publish_to_failed() { [ "$(is_routed failed "$1")" = true ]; }
strays() { declare_failed empty && declare_failed full && publish_to_failed full && forget_failed full && forget_failed empty; }
# A queue at node 0 whose messages expire at once, on a node whose workers for dead letters have ended.
expire_without_workers() {
  declare_failed dead && answers 201 "$ADMIN" PUT queues/failed/expiring '{"durable": true, "arguments": {"x-queue-type": "quorum", "x-message-ttl": 1,
    "x-queue-leader-locator": "client-local", "x-overflow": "reject-publish", "x-dead-letter-strategy": "at-least-once",
    "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}}' &&
    eval_on 0 'leader = ets:lookup_element(ra_state, failed_expiring, 2), ok = supervisor:terminate_child(rabbit_sup, rabbit_fifo_dlx_sup).' &&
    publish_to_failed expiring
}
has_dead_letter() { api 0 POST entente/messages '{"vhost": "failed", "queues": ["dead"]}' | jq -e '[.. | numbers] == [1]'; }
stop_member() { eval_on "$1" "ok = ra:stop_server(quorum_queues, {$2, node()})."; }

put_policy() { api 0 PUT "policies/limits/$1" "{\"pattern\": \"$2\", \"apply-to\": \"all\", \"definition\": {\"max-length\": $3}}"; }
has_limit() { api 1 GET "queues/limits/$1?disable_stats=true" | jq -e ".effective_policy_definition[\"max-length\"] == $2"; }
has_policy() { api 1 GET "exchanges/limits/$1" | jq -e ".policy == $2"; }
# matches_all NAME TIMES: how often RabbitMQ matches all policies with all queues while this policy is set and deleted.
matches_all() {
  [ "$(eval_on 0 "Update = {rabbit_db_policy, update, 3}, code:ensure_loaded(rabbit_db_policy), erlang:trace_pattern(Update, true, [call_count]),
    ok = rabbit_policy:set(<<\"limits\">>, <<\"$1\">>, <<\"^$1\">>, [{<<\"max-length\">>, 1}], 9, <<\"all\">>, <<\"test\">>),
    ok = rabbit_policy:delete(<<\"limits\">>, <<\"$1\">>, <<\"test\">>),
    {call_count, Count} = erlang:trace_info(Update, call_count), erlang:trace_pattern(Update, false, [call_count]), Count.")" = "$2" ]
}

policies_apply() {
  api 0 PUT vhosts/limits '{}' >/dev/null
  put_policy own '^early$' 1 >/dev/null
  api 2 PUT queues/limits/early '{"durable": true}' >/dev/null
  api 2 PUT queues/limits/late '{"durable": true}' >/dev/null
  check "a policy applies to a queue that another node declares after it" until_true 5 has_limit early 1
  check "a policy that concerns nothing is not matched with all" until_true 5 matches_all nothing 0
  check "one that concerns a queue is" until_true 5 matches_all late 2
  put_policy own '^late$' 2 >/dev/null
  check "a policy applies to a queue that was there before" until_true 5 has_limit late 2
  put_policy own '^nothing$' 3 >/dev/null
  check "it leaves a queue that it no longer matches" until_true 5 has_limit late null
  put_policy own '^amq.direct$' 4 >/dev/null
  check "a policy applies to an exchange" until_true 5 has_policy amq.direct '"own"'
  api 0 DELETE policies/limits/own >/dev/null
  check "and leaves it when it is deleted" until_true 5 has_policy amq.direct null
  check "a policy with a wrong value is refused" answers 400 "$ADMIN" PUT policies/limits/own '{"pattern": "x", "definition": {"max-length": "long"}}'
  api 0 DELETE vhosts/limits >/dev/null
}

part_planned() {
  local n
  cluster
  api 0 PUT vhosts/plan '{"tags": "ours"}' >/dev/null
  for n in 0 1 2; do tick_seldom "$n"; done
  for n in 0 1 2 3 4 5; do api 0 PUT "queues/plan/q$n" '{"durable": true, "arguments": {"x-queue-type": "quorum"}}' >/dev/null; done
  for n in 0 1 2; do check "node $n tells how members stand" until_true 20 members_in_sync "$n"; done
  check "virtual hosts are listed with their tags" until_true 5 told_all
  check "statistics of many queues are collected less often" until_true 5 collects_every 2000 20000
  check "and those of few as before" until_true 5 collects_every 6 5000
  check "a virtual host is told whole" until_true 5 told_whole
  check "an empty queue says so" until_true 5 stands 1 '.q0[2:5] == [0, 0, 0]'
  check "the weakest queue is told alone" until_true 5 tells_weakest
  check "queues that come and go are not weak" is_safe_while_queues_come_and_go
  api 0 PUT vhosts/failed '{}' >/dev/null
  check "a declaration leaves one member" half_declared alone force_delete_server
  check "another leaves one that runs and one that is stopped" half_declared stopped stop_server
  check "the first queue is deleted, and the second elects a leader" until_true 20 look_for_failed 'map([.name, .leader != null]) == [["stopped", true]]'
  check "a member of a queue with a leader is stopped" stop_member 0 failed_stopped
  check "it is started again" until_true 20 look_for_failed '[.[].members[] | select(.votes)] | length == 2'
  check "two queues lose their names, and keep their members" strays
  check "the empty one can be declared again" until_true 30 look_and_declare empty
  check "the members with a message stay" has_member failed_full
  eval_on 0 '[ra:force_delete_server(quorum_queues, {failed_full, Node}) || Node <- rabbit_nodes:list_running()].' >/dev/null
  check "a message expires after the workers for dead letters have ended" expire_without_workers
  check "it arrives in the dead-letter queue" until_true 20 has_dead_letter
  api 0 DELETE vhosts/failed >/dev/null
  policies_apply
  check "what is unchanged is left out, by any node" until_true 5 is_unchanged
  check "a message is sent" publish_to_q0
  check "its count is a change" until_true 5 since_known '.queues.plan.q0[1][2] == 1'
  check "its queue tells soon, though it seldom ticks" until_true 5 stands 2 '.q0[2:5] == [1, 0, 1]'
  check "a queue takes messages" routed true
  empty_q1 >/dev/null && close_q1 >/dev/null
  check "one that is to be deleted takes none, though it is empty" until_true 5 refused routed true
  check "and holds none" until_true 5 stands 0 '.q1[4] == 0'
  check "a policy makes a new revision" until_true 5 since_known ".revision > $(jq .revision "$WORK/known")"
  check "leaders are moved" move_to 1
  check "they lead there" until_true 5 leads_all 1
  api 0 PUT users/watcher '{"password": "w", "tags": "monitoring"}' >/dev/null
  check "only an administrator is told" answers 401 watcher:w GET entente/members ''
  check "only an administrator moves" answers 401 watcher:w POST entente/leaders '{"moves": []}'
  check "a node that is not there is refused" answers 400 "$ADMIN" POST entente/leaders \
    '{"moves": [{"vhost": "plan", "queue": "q0", "to": "rabbit@nowhere"}]}'
  check "names that are none are refused" answers 400 "$ADMIN" POST entente/virtual-hosts '{"names": [1]}'
  check "digests that are none are refused" answers 400 "$ADMIN" POST entente/changes '{"digests": [1]}'
  check "a body without moves is refused" answers 400 "$ADMIN" POST entente/leaders '{}'
  check "closing without a node is refused" answers 400 "$ADMIN" POST entente/connections '{"most": 1}'
  check "closing connections" answers 200 "$ADMIN" POST entente/connections "{\"node\": \"$(node_name 1)\", \"most\": 5}"
  check "Erlang's time for silent nodes is its own" ticktime 1 60
  configure_ticktime 0 20
  check "a configured one is set" until_true 10 ticktime 0 20
  check "RabbitMQ takes over that of the node it calls" takes_over 0 1 60
  check "the configured one comes back" until_true 10 ticktime 0 20
  local begin
  begin=$(now_ms)
  node_term 1
  node_wait 1 || true
  note "a node that leads 6 queues stopped within $(($(now_ms) - begin)) ms"
  check "a node that stops hands its queues over" says_handed_over
  check "it leads nothing any more" until_true 5 leads_none 1
  node_start 1
  check "it comes back with its members" until_true 60 members_in_sync 1
  check "and is not taken for one under maintenance" until_true 10 not_drained
  for n in 0 1 2; do node_term "$n"; done
  begin=$(now_ms)
  for n in 0 1 2; do node_wait "$n" || true; done
  note "all three stopped within $(($(now_ms) - begin)) ms"
  check "nobody waits for others that go too" refused waited_in_vain
}
