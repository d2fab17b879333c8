%% Has quorum queues tick less often, the more of them there are.
%%
%% A queue publishes its metrics at each tick, whether anything happens or not: with a tick a second, 2,000 queues at rest keep 1.4 processors busy.
%% Active queues get further ticks from rabbit_entente_activity.
-module(rabbit_entente_ticks).

-export([adapt/1, interval/1]).

%% In milliseconds: RabbitMQ's own interval, the longest that a Broker may declare, and what each queue adds. A queue keeps its interval until its node
%% restarts: 4,000 that came one after another tick 200 times a second together.
-define(SHORTEST, 5_000).
-define(LONGEST, 60_000).
-define(EACH, 20).

%% Sets what queues take from now on.
-spec adapt(non_neg_integer()) -> ok.
adapt(Queues) -> application:set_env(rabbit, quorum_tick_interval, interval(Queues)).

-spec interval(non_neg_integer()) -> pos_integer().
interval(Queues) -> min(?LONGEST, max(?SHORTEST, ?EACH * Queues)).
