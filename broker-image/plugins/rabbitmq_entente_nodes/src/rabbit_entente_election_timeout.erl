%% Gives the elections of quorum queues more time, the more queues there are.
%%
%% If a node falls silent for a moment, all queues that it leads elect at once, and each vote is written to disk. With thousands of queues the votes take
%% longer than a second. A candidate that gives up after that time only adds new requests, and hundreds of queues stay without a leader for minutes.
-module(rabbit_entente_election_timeout).

-export([adapt/1, timeout/2]).

%% In milliseconds: RabbitMQ's own default, and what each queue adds.
-define(LONGEST, 5_000).
-define(EACH, 1).

%% Ra takes the time-out from the interval of its failure detector. The detector has read that at its start, and keeps it.
-spec adapt(non_neg_integer()) -> ok.
adapt(Queues) ->
    Configured = persistent_term:get(?MODULE, application:get_env(aten, poll_interval, ?LONGEST)),
    persistent_term:put(?MODULE, Configured),
    application:set_env(aten, poll_interval, timeout(Configured, Queues)).

-spec timeout(pos_integer(), non_neg_integer()) -> pos_integer().
timeout(Configured, Queues) -> max(Configured, min(?LONGEST, ?EACH * Queues)).
