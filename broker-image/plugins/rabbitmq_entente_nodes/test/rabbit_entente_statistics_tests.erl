-module(rabbit_entente_statistics_tests).

-include("../../check.hrl").

interval_test_() ->
    [?_assertEqual(Interval, rabbit_entente_statistics:interval(Configured, Queues))
     || {Configured, Queues, Interval} <- [{5_000, 0, 5_000}, {5_000, 500, 5_000}, {5_000, 2_000, 20_000}, {5_000, 10_000, 30_000},
                                           {60_000, 10_000, 60_000}]].

only_a_known_state_is_changed_test_() ->
    Changed = fun(State) -> rabbit_entente_statistics:with_interval(State, queue_metrics, 9) end,
    [?_assertEqual({state, queue_metrics, 9, rest}, Changed({state, queue_metrics, 5, rest}))
     | [?_assertEqual(State, Changed(State)) || State <- [{state, 5, queue_metrics}, {state, queue_metrics, []}, {state}, #{}]]].
