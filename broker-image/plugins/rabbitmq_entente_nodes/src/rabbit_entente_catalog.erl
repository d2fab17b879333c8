%% The name, process and nodes of each queue, for what is read again and again.
%%
%% RabbitMQ's own lists copy whole records with their arguments and policies, and its list by type walks the metadata store.
-module(rabbit_entente_catalog).

-export([all/0, quorum/0, entry/1]).

-export_type([entry/0]).

-type entry() :: {rabbit_types:r(queue), Process :: atom() | pid() | none, [node()]}.

%% Quorum queues, classic queues and streams.
-spec all() -> [entry()].
all() -> select([rabbit_quorum_queue, rabbit_classic_queue, rabbit_stream_queue]).

-spec quorum() -> [entry()].
quorum() -> select([rabbit_quorum_queue]).

select(Types) ->
    Pattern = fun(Type) -> amqqueue:set_type_state(amqqueue:set_pid(amqqueue:set_name(amqqueue:pattern_match_on_type(Type), '$1'), '$2'), '$3') end,
    [entry(Type, Name, Process, State)
     || {Type, Name, Process, State} <- ets:select(rabbit_khepri_queue, [{Pattern(One), [], [{{One, '$1', '$2', '$3'}}]} || One <- Types])].

-spec entry(amqqueue:amqqueue()) -> entry().
entry(Q) -> entry(amqqueue:get_type(Q), amqqueue:get_name(Q), amqqueue:get_pid(Q), amqqueue:get_type_state(Q)).

entry(rabbit_quorum_queue, Name, {Process, _}, #{nodes := #{} = Nodes}) -> {Name, Process, maps:keys(Nodes)};
entry(rabbit_quorum_queue, Name, {Process, _}, #{nodes := Nodes}) -> {Name, Process, Nodes};
entry(rabbit_stream_queue, Name, Writer, #{nodes := Nodes}) -> {Name, Writer, Nodes};
entry(rabbit_classic_queue, Name, Process, _) when is_pid(Process) -> {Name, Process, [node(Process)]};
entry(rabbit_classic_queue, Name, _, _) -> {Name, none, []}.
