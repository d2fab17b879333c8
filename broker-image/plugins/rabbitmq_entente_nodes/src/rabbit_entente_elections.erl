%% Has quorum queues elect a leader that have none, and do not look for one.
%%
%% The first election of a queue is called by whoever declares it. If that connection ends in between, RabbitMQ leaves members that wait for a leader
%% for ever: nobody can send to the queue, receive from it, or delete it.
-module(rabbit_entente_elections).
-behaviour(gen_server).

-export([start_link/0, waiting/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% An election that is under way is over long before the next look.
-define(EVERY, 5_000).

start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

init([]) ->
    erlang:send_after(?EVERY, self(), look),
    {ok, []}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

%% The state is who had no leader at the last look.
handle_info(look, Before) ->
    try rabbit_entente_election_timeout:adapt() catch _:_ -> ok end,
    Now = try leaderless() catch _:_ -> [] end,
    lists:foreach(fun elect/1, waiting(Before, Now)),
    erlang:send_after(?EVERY, self(), look),
    {noreply, Now};
handle_info(_Message, State) -> {noreply, State}.

%% Members of queues on this node that have never followed anybody, by the tables in which Ra keeps who is what.
leaderless() ->
    Followers = ets:select(ra_state, [{{'$1', follower, voter}, [], ['$1']}]),
    [Name || Name <- Followers, ra_leaderboard:lookup_leader(Name) =:= undefined, has_empty_log(Name),
             ra_directory:uid_of(quorum_queues, Name) =/= undefined].

%% A member that had a leader once looks for the next one by itself. Thousands do so after a node was lost, and further elections only delay them.
has_empty_log(Name) -> is_pid(whereis(Name)) andalso maps:get(last_index, ra:key_metrics({Name, node()}), none) =:= 0.

%% Those that have waited since the last look.
-spec waiting([atom()], [atom()]) -> [atom()].
waiting(Before, Now) -> Now -- (Now -- Before).

elect(Name) ->
    logger:notice("~ts has no leader: an election is called", [Name]),
    %% The member may end, or be too slow to answer.
    spawn(ra, trigger_election, [{Name, node()}]).
