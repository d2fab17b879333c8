%% Counts the messages that arrive in a quorum queue and that its consumers settle, whatever their protocol.
%%
%% RabbitMQ 4.3 has no such counters for AMQP 1.0. But the queue numbers the messages of each sender and of each consumer, so two samples show what
%% happened between them, and a message costs nothing. What a consumer settles between the last sample and its own end is missed.
-module(rabbit_entente_traffic).

-export([sample/1, between/2]).

%% Fields of records that are private to rabbit_fifo. The tests of this module use a real state.
-define(CONFIG, 2).
-define(RESOURCE, 3).
-define(ENQUEUERS, 7).
-define(NEXT_SEQNO, 2).
-define(CONSUMERS, 10).
-define(WAITING_CONSUMERS, 15).
-define(NEXT_MSG_ID, 4).
-define(CHECKED_OUT, 5).

-type sample() :: #{queue := rabbit_types:r(queue), ready := non_neg_integer(), unacknowledged := non_neg_integer(), consumers := non_neg_integer(),
                    oldest := ra:index() | none, sent := #{pid() => non_neg_integer()}, settled := #{term() => non_neg_integer()}}.

%% Called inside the queue's process. The time it takes does not depend on the number of messages.
-spec sample(rabbit_fifo:state()) -> sample().
sample(State) ->
    Consumers = maps:to_list(element(?CONSUMERS, State)) ++ element(?WAITING_CONSUMERS, State),
    #{queue => element(?RESOURCE, element(?CONFIG, State)),
      ready => rabbit_fifo:query_messages_ready(State),
      unacknowledged => rabbit_fifo:query_messages_checked_out(State),
      consumers => rabbit_fifo:query_consumer_count(State),
      oldest => rabbit_entente_peek:oldest(State),
      sent => #{Pid => element(?NEXT_SEQNO, Sender) - 1 || Pid := Sender <- element(?ENQUEUERS, State)},
      settled => #{Key => element(?NEXT_MSG_ID, Consumer) - map_size(element(?CHECKED_OUT, Consumer)) || {Key, Consumer} <- Consumers}}.

%% Returns how many messages arrived and were settled. A message that a consumer gives back counts as settled, and arrives again.
-spec between(sample(), sample()) -> {non_neg_integer(), non_neg_integer()}.
between(Before, After) ->
    Settled = growth(settled, Before, After),
    %% A sender that has come and gone is in neither sample, but its messages are.
    {max(growth(sent, Before, After), depth(After) - depth(Before) + Settled), Settled}.

growth(What, Before, After) -> lists:sum([max(0, Count - maps:get(Key, map_get(What, Before), 0)) || Key := Count <- map_get(What, After)]).

depth(#{ready := Ready, unacknowledged := Unacknowledged}) -> Ready + Unacknowledged.
