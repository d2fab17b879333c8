-module(rabbit_entente_activity_tests).

-include("../../check.hrl").

-import(rabbit_entente_activity, [resting/3]).

resting_test_() ->
    [{"nothing happened", ?_assertEqual(#{a => {one, 7, 0}}, resting(#{a => one}, #{a => {one, 7, 0}}, []))},
     {"one is new, one was started again, one is led elsewhere",
      ?_assertEqual(#{a => {two, none, none}, b => {three, none, none}}, resting(#{a => two, b => three}, #{a => {one, 7, 0}, c => {four, 1, 0}}, []))},
     {"one that is being sampled gets no second process", ?_assertEqual(#{}, resting(#{a => one}, #{}, [a]))}].
