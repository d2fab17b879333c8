%% Finds the quorum queue that survives the fewest failures.
%%
%% A queue lacks members for a moment while it is declared or deleted. Taken at its word, it would raise an alarm about the whole broker.
-module(rabbit_entente_weakest).

-export([find/0, spare/1, is_unsettled/2]).

%% Unsettled queues are asked again so often, after so many milliseconds.
-define(TRIES, 12).
-define(PAUSE, 250).
%% More are not declared or deleted at once: a node lacks its members.
-define(MOST_UNSETTLED, 100).

%% As rabbit_entente_members:all/0 for that one queue, without the positions in its log.
-spec find() -> {ok, [rabbit_entente_members:queue()], #{node() => non_neg_integer()}} | not_served.
find() ->
    case rabbit_entente_members:ask(roles, [], rabbit_entente_catalog:quorum()) of
        {ok, Queues, Connections} ->
            Ranked = [{spare(Queue), Name, Queue} || #{name := Name} = Queue <- settled(Queues, maps:keys(Connections), ?TRIES)],
            {ok, [element(3, lists:min(Ranked)) || Ranked =/= []], Connections};
        not_served -> rabbit_entente_members:all()
    end.

%% Members with a vote beyond a majority.
-spec spare(rabbit_entente_members:queue()) -> non_neg_integer().
spare(#{leader := undefined}) -> 0;
spare(#{members := Members}) -> beyond_majority([Node || {Node, #{votes := true}} <- Members], Members).

%% Returns whether a queue survives fewer failures than the nodes that run would allow.
-spec is_unsettled(rabbit_entente_members:queue(), [node()]) -> boolean().
is_unsettled(#{members := Members} = Queue, Running) ->
    spare(Queue) < beyond_majority([Node || {Node, _} <- Members, lists:member(Node, Running)], Members).

beyond_majority(Some, Members) -> max(0, length(Some) - length(Members) div 2 - 1).

settled(Queues, _Running, 0) -> Queues;
settled(Queues, Running, Tries) ->
    case lists:partition(fun(Queue) -> is_unsettled(Queue, Running) end, Queues) of
        {[_ | _] = Unsettled, Settled} when length(Unsettled) =< ?MOST_UNSETTLED ->
            timer:sleep(?PAUSE),
            Left = [rabbit_entente_catalog:entry(Found) || #{name := Name} <- Unsettled, {ok, Found} <- [rabbit_amqqueue:lookup(Name)]],
            case rabbit_entente_members:ask(roles, [[Process || {_, Process, _} <- Left]], Left) of
                {ok, Now, _} -> settled(Now, Running, Tries - 1) ++ Settled;
                not_served -> Queues
            end;
        _ -> Queues
    end.
