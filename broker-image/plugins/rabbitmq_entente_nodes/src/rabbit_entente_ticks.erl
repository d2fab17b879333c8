%% Has quorum queues tick less often, the more of them there are.
%%
%% A queue publishes its metrics at each tick, whether anything happens or not: with a tick a second, 2,000 queues at rest keep 1.4 processors busy.
%% Active queues get further ticks from rabbit_entente_activity.
-module(rabbit_entente_ticks).
-behaviour(gen_server).

-export([start_link/0, adapt/0, interval/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% Queues take their interval when they start: those that are there already with the node, so that it must be known before.
-rabbit_boot_step({?MODULE,
                   [{description, "ticks of quorum queues"},
                    {mfa, {?MODULE, adapt, []}},
                    {requires, core_initialized},
                    {enables, recovery}]}).

-define(ADAPT_EVERY, 5_000).
%% In milliseconds: RabbitMQ's own interval, the longest that a Broker may declare, and what each queue adds. A queue keeps its interval until its node
%% restarts: 4,000 that came one after another tick 200 times a second together.
-define(SHORTEST, 5_000).
-define(LONGEST, 60_000).
-define(EACH, 20).

start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

init([]) ->
    erlang:send_after(?ADAPT_EVERY, self(), adapt),
    {ok, undefined}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

handle_info(adapt, State) ->
    adapt(),
    erlang:send_after(?ADAPT_EVERY, self(), adapt),
    {noreply, State};
handle_info(_Message, State) -> {noreply, State}.

%% Sets what queues take from now on, unless somebody has declared an interval.
adapt() ->
    case application:get_env(rabbitmq_entente_nodes, adaptive_ticks, true) of
        true ->
            Queues = rabbit_amqqueue:count(),
            application:set_env(rabbit, quorum_tick_interval, interval(Queues)),
            rabbit_entente_statistics:adapt(Queues);
        false -> ok
    end.

-spec interval(non_neg_integer()) -> pos_integer().
interval(Queues) -> min(?LONGEST, max(?SHORTEST, ?EACH * Queues)).
