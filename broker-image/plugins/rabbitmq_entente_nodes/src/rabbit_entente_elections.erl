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
    Now = try leaderless() catch _:_ -> [] end,
    lists:foreach(fun elect/1, waiting(Before, Now)),
    erlang:send_after(?EVERY, self(), look),
    {noreply, Now};
handle_info(_Message, State) -> {noreply, State}.

%% Members of queues on this node that follow nobody, by the tables in which Ra keeps who is what.
leaderless() ->
    Followers = ets:select(ra_state, [{{'$1', follower, voter}, [], ['$1']}]),
    [Name || Name <- Followers, is_pid(whereis(Name)), ra_leaderboard:lookup_leader(Name) =:= undefined,
             ra_directory:uid_of(quorum_queues, Name) =/= undefined].

%% Those that have waited since the last look.
-spec waiting([atom()], [atom()]) -> [atom()].
waiting(Before, Now) -> [Name || Name <- Now, lists:member(Name, Before)].

elect(Name) ->
    logger:notice("~ts has no leader: an election is called", [Name]),
    %% The member may end, or be too slow to answer.
    spawn(ra, trigger_election, [{Name, node()}]).
