-module(rabbit_entente_election_timeout_tests).

-include("../../check.hrl").

timeout_test_() ->
    [?_assertEqual(Timeout, rabbit_entente_election_timeout:timeout(Configured, Queues))
     || {Configured, Queues, Timeout} <- [{1_000, 0, 1_000}, {1_000, 1_000, 1_000}, {1_000, 3_000, 3_000}, {1_000, 10_000, 5_000}, {8_000, 10_000, 8_000}]].
