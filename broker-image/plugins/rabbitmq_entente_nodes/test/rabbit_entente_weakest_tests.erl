-module(rabbit_entente_weakest_tests).

-include("../../check.hrl").

spare_test_() ->
    Spare = fun(Leader, Votes) -> rabbit_entente_weakest:spare(#{leader => Leader, members => [{a, #{votes => Vote}} || Vote <- Votes]}) end,
    [?_assertEqual(1, Spare(a, [true, true, true])),
     ?_assertEqual(0, Spare(a, [true, true, false])),
     ?_assertEqual(0, Spare(a, [true, false, false])),
     ?_assertEqual(0, Spare(undefined, [true, true, true]))].

only_what_the_running_nodes_can_still_complete_is_waited_for_test_() ->
    IsUnsettled = fun(Leader, Votes, Running) ->
                          rabbit_entente_weakest:is_unsettled(#{leader => Leader, members => [{Node, #{votes => Vote}} || {Node, Vote} <- Votes]}, Running)
                  end,
    [?_assertEqual(false, IsUnsettled(a, [{a, true}, {b, true}, {c, true}], [a, b, c])),
     ?_assertEqual(true, IsUnsettled(undefined, [{a, true}, {b, false}, {c, false}], [a, b, c])),
     {"its node is down", ?_assertEqual(false, IsUnsettled(a, [{a, true}, {b, true}, {c, false}], [a, b]))},
     {"it has one member", ?_assertEqual(false, IsUnsettled(a, [{a, true}], [a, b, c]))}].
