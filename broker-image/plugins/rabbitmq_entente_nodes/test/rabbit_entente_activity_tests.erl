-module(rabbit_entente_activity_tests).

-include("../../check.hrl").

-import(rabbit_entente_activity, [resting/3]).

resting_test_() ->
    [{"nothing happened", ?_assertEqual(#{a => {one, 7, 0}}, resting(#{a => one}, #{a => {one, 7, 0}}, []))},
     {"one is new, one was started again, one is led elsewhere",
      ?_assertEqual(#{a => {two, none, none}, b => {three, none, none}}, resting(#{a => two, b => three}, #{a => {one, 7, 0}, c => {four, 1, 0}}, []))},
     {"one that is being sampled gets no second process", ?_assertEqual(#{}, resting(#{a => one}, #{}, [a]))}].

pause_test_() ->
    [{"one round that was interrupted delays no first message", ?_assertEqual(40, rabbit_entente_activity:pause(40, 150, 5_000))},
     ?_assertEqual(200, rabbit_entente_activity:pause(40, 1_000, 1_200)),
     ?_assertEqual(400, rabbit_entente_activity:pause(40, 9_000, 9_000))].
