-module(rabbit_entente_ticks_tests).

-include("../../check.hrl").

interval_test_() ->
    [?_assertEqual(5_000, rabbit_entente_ticks:interval(0)),
     ?_assertEqual(5_000, rabbit_entente_ticks:interval(250)),
     ?_assertEqual(20_000, rabbit_entente_ticks:interval(1_000)),
     ?_assertEqual(60_000, rabbit_entente_ticks:interval(10_000))].
