%% The macros that the tests use, named as in eunit. The images that they are compiled in have none of Erlang's own headers.
-compile({parse_transform, eunit_autoexport}).

%% In a fun, so that neither Got nor the variables of the pattern are bound after it.
-define(CHECK(Expression, Pattern, Matches, Expected),
        (fun(Got__) ->
             case Got__ of Pattern -> Matches; _ -> not Matches end
                 orelse error({check_failed, [{line, ?LINE}, {expected, Expected}, {got, Got__}]}),
             ok
         end)(Expression)).

-define(assertMatch(Pattern, Expression), ?CHECK(Expression, Pattern, true, ??Pattern)).
-define(assertNotMatch(Pattern, Expression), ?CHECK(Expression, Pattern, false, {other_than, ??Pattern})).
-define(assertEqual(Expected, Expression), (fun(Value__) -> ?CHECK(Expression, Value__, true, Value__) end)(Expected)).
-define(assertNotEqual(Unexpected, Expression), (fun(Value__) -> ?CHECK(Expression, Value__, false, {other_than, Value__}) end)(Unexpected)).
-define(assert(Expression), ?assertEqual(true, Expression)).
-define(assertNot(Expression), ?assertEqual(false, Expression)).
-define(assertError(Pattern, Expression),
        ?assertMatch({raised, Pattern}, (fun() -> try {returned, Expression} catch error:Reason__ -> {raised, Reason__} end end)())).

-define(_test(Expression), {?LINE, fun() -> (Expression) end}).
-define(_assert(Expression), ?_test(?assert(Expression))).
-define(_assertNot(Expression), ?_test(?assertNot(Expression))).
-define(_assertEqual(Expected, Expression), ?_test(?assertEqual(Expected, Expression))).
-define(_assertNotEqual(Unexpected, Expression), ?_test(?assertNotEqual(Unexpected, Expression))).
-define(_assertMatch(Pattern, Expression), ?_test(?assertMatch(Pattern, Expression))).
