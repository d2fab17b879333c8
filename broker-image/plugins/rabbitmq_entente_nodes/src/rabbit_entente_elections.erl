%% Has quorum queues elect a leader that have none, and do not look for one.
%%
%% The first election of a queue is called by whoever declares it. If that connection ends in between, RabbitMQ leaves members that wait for a leader
%% for ever: nobody can send to the queue, receive from it, or delete it.
-module(rabbit_entente_elections).

-export([start_link/0, look/1]).

%% An election that is under way is over long before the next look.
-define(EVERY, 5_000).

start_link() -> rabbit_entente_periodic:start_link(?MODULE, ?EVERY).

%% Returns who has no leader.
look(Before) ->
    Now = leaderless(),
    lists:foreach(fun elect/1, rabbit_entente_periodic:in_both(Before, Now)),
    Now.

%% Members of queues on this node that have never followed anybody, by the tables in which Ra keeps who is what.
leaderless() ->
    Followers = ets:select(ra_state, [{{'$1', follower, voter}, [], ['$1']}]),
    [Name || Name <- Followers, ra_leaderboard:lookup_leader(Name) =:= undefined, has_empty_log(Name),
             ra_directory:uid_of(quorum_queues, Name) =/= undefined].

%% A member that had a leader once looks for the next one by itself. Thousands do so after a node was lost, and further elections only delay them.
has_empty_log(Name) -> is_pid(whereis(Name)) andalso maps:get(last_index, ra:key_metrics({Name, node()}), none) =:= 0.

elect(Name) ->
    logger:notice("~ts has no leader: an election is called", [Name]),
    %% The member may end, or be too slow to answer.
    spawn(ra, trigger_election, [{Name, node()}]).
