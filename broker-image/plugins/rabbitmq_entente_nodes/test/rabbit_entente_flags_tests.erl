-module(rabbit_entente_flags_tests).

-include("../../check.hrl").

is_one_release_test_() ->
    IsOne = fun rabbit_entente_flags:is_one_release/1,
    [?_assert(IsOne([{ok, "4.4.1"}, {ok, "4.4.1"}])),
     {"one is still to be upgraded", ?_assertNot(IsOne([{ok, "4.3.6"}, {ok, "4.4.1"}]))},
     {"one did not answer", ?_assertNot(IsOne([{ok, "4.4.1"}, {error, {erpc, noconnection}}]))}].
