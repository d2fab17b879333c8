%% Adapts RabbitMQ's intervals to the number of queues: ticks, statistics and the time-out of elections.
-module(rabbit_entente_pace).

-export([start_link/0, look/1]).

%% Queues take their intervals when they start: those that are there already with the node, so that they must be known before.
-rabbit_boot_step({?MODULE,
                   [{description, "intervals of quorum queues"},
                    {mfa, {?MODULE, look, [[]]}},
                    {requires, core_initialized},
                    {enables, recovery}]}).

-define(EVERY, 5_000).

start_link() -> rabbit_entente_periodic:start_link(?MODULE, ?EVERY).

%% Ticks and statistics stay as they are if somebody has declared an interval for ticks.
look(_) ->
    Queues = rabbit_amqqueue:count(),
    rabbit_entente_election_timeout:adapt(Queues),
    case application:get_env(rabbitmq_entente_nodes, adaptive_ticks, true) of
        true ->
            rabbit_entente_ticks:adapt(Queues),
            rabbit_entente_statistics:adapt(Queues);
        false -> ok
    end.
