%% Has this node publish its events once anybody listens to them.
%%
%% RabbitMQ 4.3 publishes none as long as `amq.rabbitmq.event' has no binding, and tells of the first one only the node on which it is made: what
%% happened on the others was never heard. So each node looks itself.
-module(rabbit_entente_events).
-behaviour(gen_server).

-export([start_link/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-define(EVERY, 1_000).

start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

init([]) ->
    self() ! look,
    {ok, {[], false}}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

handle_info(look, Before) ->
    %% It fails while the node starts or stops.
    {_, IsBound} = State = try look(Before) catch _:_ -> {[], false} end,
    %% What RabbitMQ's handler of events is told by the node's own first binding, too. Told again it changes nothing.
    [Handler ! {event_exchange, added_first_binding} || IsBound, Handler <- [whereis(rabbit_event)], is_pid(Handler)],
    erlang:send_after(?EVERY, self(), look),
    {noreply, State};
handle_info(_Message, State) -> {noreply, State}.

%% To find the bindings of one exchange RabbitMQ goes through all. They are read twice for each revision of the metadata store, since a node counts a
%% change a moment before its tables show it.
look({Revisions, IsBound}) ->
    #{last_applied := Revision} = ra:key_metrics({rabbit_khepri:get_ra_cluster_name(), node()}),
    case Revisions of
        [Revision, Revision] -> {Revisions, IsBound};
        _ -> {lists:sublist([Revision | Revisions], 2), rabbit_binding:list_for_source(rabbit_misc:r(<<"/">>, exchange, <<"amq.rabbitmq.event">>)) =/= []}
    end.
