-module(rabbit_entente_changes_tests).

-include("../../check.hrl").

digests_test_() ->
    Of = fun(Reports) -> rabbit_entente_changes:digests([{Node, {resource, <<"shop">>, queue, Name}, Report} || {Node, Name, Report} <- Reports]) end,
    Leads = fun(Ready) -> {leads, [Ready, 0, Ready, 0]} end,
    Before = [{a, <<"p">>, Leads(1)}, {a, <<"q">>, Leads(0)}, {b, <<"q">>, follows}],
    Changed = [[{a, <<"p">>, Leads(0)}, {a, <<"q">>, Leads(1)}, {b, <<"q">>, follows}],
               [{a, <<"p">>, Leads(1)}, {b, <<"q">>, Leads(0)}, {a, <<"q">>, follows}],
               lists:droplast(Before)],
    [?_assertEqual(Of(Before), Of(lists:reverse(Before))) | [?_assertEqual(false, Of(Before) =:= Of(After)) || After <- Changed]].
