-module(rabbit_entente_periodic_tests).

-include("../../check.hrl").

in_both_test_() ->
    [{"what is found for the first time may pass by itself", ?_assertEqual([], rabbit_entente_periodic:in_both([], [q]))},
     ?_assertEqual([q], rabbit_entente_periodic:in_both([p, q], [q, r]))].
