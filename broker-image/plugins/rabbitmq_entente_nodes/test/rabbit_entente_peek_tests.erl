%% Against the state of RabbitMQ's own quorum queues: this plugin reads fields of it that RabbitMQ keeps to itself.
-module(rabbit_entente_peek_tests).

-include("../../check.hrl").

-export([queue/1, message/1, next/3]).

-define(CONSUMER, {<<"c">>, self()}).

order_test_() ->
    %% Urgent messages overtake others.
    Queue = lists:foldl(fun enqueue/2, queue(#{}), [{Index, Index rem 3 * 3} || Index <- lists:seq(1, 20)]),
    Returned = next(22, rabbit_fifo:make_return(?CONSUMER, [0]), taken(21, Queue)),
    [{"as they are delivered", ?_assertEqual(as_rabbit_tells(20, Queue), places(rabbit_entente_peek:walk(100, Queue)))},
     {"one that came back is the first", ?_assertEqual(as_rabbit_tells(20, Returned), places(rabbit_entente_peek:walk(100, Returned)))},
     {"no more than asked for", ?_assertEqual(as_rabbit_tells(7, Queue), places(rabbit_entente_peek:walk(7, Queue)))},
     {"nothing", ?_assertEqual([], rabbit_entente_peek:walk(7, queue(#{})))}].

delayed_test_() ->
    Queue = lists:foldl(fun enqueue/2, queue(#{delayed_retry => {all, 5_000, 5_000}}), [{1, 4}, {2, 4}]),
    Waiting = next(4, rabbit_fifo:make_return(?CONSUMER, [0]), taken(3, Queue)),
    ?_assertMatch([{ready, 2, _}, {Due, 1, _}] when Due >= 5_000, rabbit_entente_peek:walk(100, Waiting)).

cut_test_() ->
    Value = fun(Content) -> encoded([{'v1_0.amqp_value', Content}]) end,
    Long = encoded([{'v1_0.application_properties', [{{utf8, <<"country">>}, {utf8, <<"NL">>}}]}, {'v1_0.data', binary:copy(<<"x">>, 1000)}]),
    Cut = amqp10_framing:decode_bin(rabbit_entente_peek:cut(Long, 10)),
    [{"a short one stays", ?_assertEqual(Long, rabbit_entente_peek:cut(Long, 2000))},
     ?_assertMatch([{'v1_0.application_properties', [{{utf8, <<"country">>}, {utf8, <<"NL">>}}]}, {'v1_0.data', <<"xxxxxxxxxx">>}], Cut),
     ?_assertEqual(Value({binary, <<"abc">>}), rabbit_entente_peek:cut(Value({utf8, <<"abcdef">>}), 3)),
     ?_assertEqual(Value(null), rabbit_entente_peek:cut(Value({list, [{utf8, <<"abcdef">>}]}), 3))].

queue(More) -> rabbit_fifo:init(More#{name => q, queue_resource => rabbit_misc:r(<<"/">>, queue, <<"q">>)}).

enqueue({Index, Priority}, Queue) -> next(Index, rabbit_fifo:make_enqueue(undefined, undefined, message(Priority)), Queue).

message(Priority) -> mc:prepare(store, mc:init(mc_amqp, encoded([{'v1_0.data', <<"x">>}]), #{x => <<>>, rk => [<<"q">>], p => Priority})).

taken(Index, Queue) -> next(Index, rabbit_fifo:make_checkout(?CONSUMER, {dequeue, unsettled}, #{}), Queue).

next(Index, Command, Queue) -> element(1, rabbit_fifo:apply(meta(Index), Command, Queue)).

meta(Index) -> #{index => Index, term => 1, system_time => 1_000, machine_version => rabbit_fifo:version(), from => {self(), make_ref()}}.

places(Entries) -> [{Index, Header} || {ready, Index, Header} <- Entries].

as_rabbit_tells(Count, Queue) ->
    [begin {ok, [Index | Header]} = rabbit_fifo:query_peek(Place, Queue), {Index, Header} end || Place <- lists:seq(1, Count)].

encoded(Sections) -> iolist_to_binary([amqp10_framing:encode_bin(Section) || Section <- Sections]).
