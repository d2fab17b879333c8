%% Gives the elections of quorum queues more time, the more queues there are.
%%
%% If a node falls silent for a moment, all queues that it leads elect at once, and each vote is written to disk. With thousands of queues the votes take
%% longer than a second. A candidate that gives up after that time only adds new requests, and hundreds of queues stay without a leader for minutes.
-module(rabbit_entente_election_timeout).

-export([adapt/0, timeout/2]).

%% Members take their time-out when they start: those that are there already with the node, so that it must be known before.
-rabbit_boot_step({?MODULE,
                   [{description, "time-out of elections"},
                    {mfa, {?MODULE, adapt, []}},
                    {requires, core_initialized},
                    {enables, recovery}]}).

%% In milliseconds: RabbitMQ's own default, and what each queue adds.
-define(LONGEST, 5_000).
-define(EACH, 1).

%% Ra takes the time-out from the interval of its failure detector. The detector has read that at its start, and keeps it.
-spec adapt() -> ok.
adapt() ->
    Configured = persistent_term:get(?MODULE, application:get_env(aten, poll_interval, ?LONGEST)),
    persistent_term:put(?MODULE, Configured),
    application:set_env(aten, poll_interval, timeout(Configured, rabbit_amqqueue:count())).

-spec timeout(pos_integer(), non_neg_integer()) -> pos_integer().
timeout(Configured, Queues) -> max(Configured, min(?LONGEST, ?EACH * Queues)).
