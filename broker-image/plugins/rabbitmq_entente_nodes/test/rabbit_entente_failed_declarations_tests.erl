-module(rabbit_entente_failed_declarations_tests).

-include("../../check.hrl").

has_failed(Members) -> rabbit_entente_failed_declarations:has_failed([case M of down -> {error, noconnection}; _ -> {ok, M} end || M <- Members]).

i1_only_a_queue_without_data_and_without_a_majority_has_failed_test_() ->
    [?_assertEqual(true, has_failed([absent, empty, absent])),
     {"they can elect a leader", ?_assertEqual(false, has_failed([empty, empty, absent]))},
     {"the last copy", ?_assertEqual(false, has_failed([may_have_data, empty, absent]))},
     {"files that were not read", ?_assertEqual(false, has_failed([stopped, empty, absent]))},
     {"a node does not answer", ?_assertEqual(false, has_failed([down, empty, absent]))},
     {"one member", ?_assertEqual(false, has_failed([empty]))}].
