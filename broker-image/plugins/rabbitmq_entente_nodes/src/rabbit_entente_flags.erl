%% Turns the feature flags on that an upgrade has brought, as its last step.
%%
%% RabbitMQ leaves new ones off, since nodes of the release before do not know them, and a later release refuses to start without them. Once they
%% are on there is no way back. So it is done when all members have run the same release for an hour.
-module(rabbit_entente_flags).
-behaviour(gen_server).

-export([start_link/0, due/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-define(EVERY, 60_000).
-define(TIMEOUT, 5_000).
%% Seconds.
-define(AFTER, 3_600).

start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

init([]) ->
    erlang:send_after(?EVERY, self(), look),
    {ok, undefined}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

handle_info(look, State) ->
    %% A member that does not answer is asked again the next time.
    try look() catch _:_ -> ok end,
    erlang:send_after(?EVERY, self(), look),
    {noreply, State};
handle_info(_Message, State) -> {noreply, State}.

look() ->
    Members = rabbit_nodes:list_members(),
    After = application:get_env(rabbitmq_entente_nodes, flags_after, ?AFTER),
    case maps:keys(rabbit_feature_flags:list(disabled, stable)) of
        [_ | _] = Off when node() =:= hd(Members) ->
            due([release(Member) || Member <- Members], length(Members), After) andalso turn_on(Off);
        _ -> ok
    end.

release(Member) ->
    {Up, _} = erpc:call(Member, erlang, statistics, [wall_clock], ?TIMEOUT),
    {erpc:call(Member, rabbit_misc, version, [], ?TIMEOUT), Up div 1_000}.

%% Whether every member has run the same release for so many seconds.
-spec due([{Version :: string(), Up :: non_neg_integer()}], Members :: pos_integer(), After :: non_neg_integer()) -> boolean().
due(Releases, Members, After) ->
    length(Releases) =:= Members
        andalso length(lists:usort([Version || {Version, _} <- Releases])) =:= 1
        andalso lists:all(fun({_, Up}) -> Up >= After end, Releases).

turn_on(Off) ->
    Outcome = rabbit_feature_flags:enable_all(),
    logger:notice("feature flags that this release has brought are turned on: ~0p (~0p)", [Off, Outcome]).
