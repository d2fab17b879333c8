%% Against the state of RabbitMQ's own quorum queues: this plugin reads fields of it that RabbitMQ keeps to itself.
-module(rabbit_entente_traffic_tests).

-include("../../check.hrl").

-import(rabbit_entente_peek_tests, [queue/1, message/1, next/3]).
-import(rabbit_entente_traffic, [sample/1]).

traffic_test_() ->
    Consumer = {<<"c">>, self()},
    Empty = queue(#{}),
    %% The last message is urgent.
    Sent = lists:foldl(fun(N, Queue) -> next(N, rabbit_fifo:make_enqueue(self(), N, message(4 + N div 5)), Queue) end, Empty, lists:seq(1, 5)),
    Held = next(6, rabbit_fifo:make_checkout(Consumer, {auto, {simple_prefetch, 2}}, #{}), Sent),
    Accepted = next(7, rabbit_fifo:make_settle(Consumer, [0, 1]), Held),
    [?_assertMatch(#{queue := {resource, <<"/">>, queue, <<"q">>}, ready := 0, oldest := none}, sample(Empty)),
     {"the oldest is not the next", ?_assertMatch(#{ready := 5, oldest := 1}, sample(Sent))},
     ?_assertMatch(#{ready := 3, unacknowledged := 2, consumers := 1, oldest := 2}, sample(Held)),
     {"delivered is not settled", ?_assertEqual({5, 0}, between(Empty, Held))},
     ?_assertEqual({0, 2}, between(Held, Accepted)),
     ?_assertEqual({5, 2}, between(Empty, Accepted)),
     {"given back", ?_assertEqual({1, 1}, between(Held, next(7, rabbit_fifo:make_return(Consumer, [0]), Held)))},
     {"the sender is gone", ?_assertEqual({5, 0}, between(Empty, next(6, {down, self(), normal}, Sent)))},
     {"purged is not settled", ?_assertEqual({5, 0}, between(Empty, next(6, rabbit_fifo:make_purge(), Sent)))}].

between(Before, After) -> rabbit_entente_traffic:between(sample(Before), sample(After)).
