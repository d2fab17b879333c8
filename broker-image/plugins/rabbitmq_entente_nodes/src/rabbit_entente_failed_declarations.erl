%% Repairs quorum queues whose declaration has failed half-way: starts members that were stopped, or deletes the queue, so that it can be declared again.
%%
%% If a new queue elects no leader in time, RabbitMQ deletes its members. On overloaded nodes that can time out, too. The name then stays, with too few
%% members for an election, for ever. Such a queue has never accepted a message: even a leader's first entry is in no log. Or the other members elect a
%% leader after all, and the queue lacks the one that was stopped.
-module(rabbit_entente_failed_declarations).

-export([start_link/0, look/1, member/1, has_failed/1]).

%% A declaration that is under way is over before the next look.
-define(EVERY, 30_000).
-define(TIMEOUT, 5_000).

%% `empty': it runs, and its log has no entry. `absent': nothing of it is on the node. `stopped': its files are there.
-type member() :: empty | absent | stopped | may_have_data.

start_link() -> rabbit_entente_periodic:start_link(?MODULE, ?EVERY).

%% Returns the members that are stopped, belong to no queue, or have neither a leader nor an entry.
look(Before) ->
    Queues = rabbit_entente_catalog:quorum(),
    Stray = rabbit_entente_stray_members:leaders(Queues),
    Now = unformed() ++ stopped(Queues) ++ Stray,
    Waiting = rabbit_entente_periodic:in_both(Before, Now),
    %% One after another: a second deletion that overlaps the first could hit the queue that was declared again.
    [try repair(Queue) catch _:_ -> ok end || {_, Process, _} = Queue <- Queues, lists:member(Process, Waiting)],
    [try rabbit_entente_stray_members:delete(Process) catch _:_ -> ok end || Process <- Stray, lists:member(Process, Waiting)],
    Now.

unformed() ->
    Leaderless = ets:select(ra_state, [{{'$1', State, '_'}, [], ['$1']} || State <- [pre_vote, candidate]]),
    [Process || Process <- Leaderless, member(Process) =:= empty].

stopped(Queues) ->
    [Process || {_, Process, Nodes} <- Queues, whereis(Process) =:= undefined, lists:member(node(), Nodes), member(Process) =:= stopped].

repair({Name, Process, Nodes}) ->
    Answers = erpc:multicall(Nodes, ?MODULE, member, [Process], ?TIMEOUT),
    [ra:restart_server(quorum_queues, {Process, Node}) || {Node, {ok, stopped}} <- lists:zip(Nodes, Answers)],
    [delete(Name) || has_failed(Answers)].

%% Returns what this node has of a queue, by the name of its process. Fails on a node that starts, stops or is drained.
-spec member(atom()) -> member().
member(Process) ->
    true = rabbit:is_serving(),
    case {ra_directory:uid_of(quorum_queues, Process), ra:key_metrics({Process, node()})} of
        {undefined, #{state := noproc}} -> absent;
        {_, #{state := State, last_index := 0}} when State =:= follower; State =:= pre_vote; State =:= candidate -> empty;
        {Uid, #{state := noproc}} ->
            case file:read_file_info(ra_env:server_data_dir(quorum_queues, Uid)) of
                {error, enoent} -> absent;
                _ -> stopped
            end;
        _ -> may_have_data
    end.

%% Returns whether one empty member of several is all that is left. Every node must have answered: one that is down may have the messages.
-spec has_failed([{ok, member()} | {atom(), term()}]) -> boolean().
has_failed([_]) -> false;
has_failed(Answers) -> [Answer || Answer <- Answers, Answer =/= {ok, absent}] =:= [{ok, empty}].

delete(Name) ->
    maybe
        {ok, Queue} ?= rabbit_amqqueue:lookup(Name),
        logger:warning("~ts is deleted: its declaration has failed, and it never had a leader", [rabbit_misc:rs(Name)]),
        rabbit_amqqueue:delete(Queue, false, false, <<"entente">>)
    end.
