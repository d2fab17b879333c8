%% Has RabbitMQ collect the statistics of queues for its management UI less often, the more queues there are.
%%
%% Its collectors go through all queues every 5 s, whether anything happens or not. With thousands of queues that is most of what a node at rest does.
%% RabbitMQ reads their interval once, when the node starts. Neither the operator nor Prometheus depends on them.
-module(rabbit_entente_statistics).

-export([adapt/1, interval/2, with_interval/3]).

-define(TABLES, [queue_metrics, queue_coarse_metrics]).
%% In milliseconds: the longest interval, and what each queue adds.
-define(LONGEST, 30_000).
-define(EACH, 10).
-define(TIMEOUT, 1_000).

%% Takes effect after the next collection. A collector that is busy or switched off is skipped.
-spec adapt(non_neg_integer()) -> ok.
adapt(Queues) -> lists:foreach(fun(Table) -> try adapt(Table, Queues) catch _:_ -> ok end end, ?TABLES).

adapt(Table, Queues) ->
    {ok, Policies} = application:get_env(rabbitmq_management_agent, sample_retention_policies),
    Interval = interval(1_000 * lists:min([Seconds || {_, Seconds} <- proplists:get_value(basic, Policies)]), Queues),
    sys:replace_state(rabbit_mgmt_metrics_collector:name(Table), fun(State) -> with_interval(State, Table, Interval) end, ?TIMEOUT).

%% Never shorter than the interval that RabbitMQ is configured with.
-spec interval(pos_integer(), non_neg_integer()) -> pos_integer().
interval(Configured, Queues) -> max(Configured, min(?LONGEST, ?EACH * Queues)).

%% A state of another shape, as a later RabbitMQ may have, stays as it is.
-spec with_interval(term(), atom(), pos_integer()) -> term().
with_interval(State, Table, Interval) when element(1, State) =:= state, element(2, State) =:= Table, is_integer(element(3, State)) ->
    setelement(3, State, Interval);
with_interval(State, _Table, _Interval) -> State.
