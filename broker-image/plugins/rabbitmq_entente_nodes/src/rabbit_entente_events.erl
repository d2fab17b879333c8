%% Has this node publish its events once anybody listens to them.
%%
%% RabbitMQ 4.3 publishes none as long as `amq.rabbitmq.event' has no binding, and tells of the first one only the node on which it is made: what
%% happened on the others was never heard. So each node looks itself.
-module(rabbit_entente_events).

-export([start_link/0, look/1]).

-define(EVERY, 1_000).

start_link() -> rabbit_entente_periodic:start_link(?MODULE, ?EVERY).

look([]) -> look({[], false});
look(Before) ->
    {_, IsBound} = Now = bindings(Before),
    %% What RabbitMQ's handler of events is told by the node's own first binding, too. Told again it changes nothing.
    [Handler ! {event_exchange, added_first_binding} || IsBound, Handler <- [whereis(rabbit_event)], is_pid(Handler)],
    Now.

%% To find the bindings of one exchange RabbitMQ goes through all. They are read twice for each revision of the metadata store, since a node counts a
%% change a moment before its tables show it.
bindings({Revisions, IsBound}) ->
    Revision = rabbit_entente_changes:revision(),
    case Revisions of
        [Revision, Revision] when Revision =/= null -> {Revisions, IsBound};
        _ -> {lists:sublist([Revision | Revisions], 2), rabbit_binding:list_for_source(rabbit_misc:r(<<"/">>, exchange, <<"amq.rabbitmq.event">>)) =/= []}
    end.
