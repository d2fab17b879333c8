%% The depth, the traffic and the oldest message of each queue that this node leads. Reading them asks no queue.
%%
%% The event `queue.woken' announces the first message in a quorum queue without consumers: somebody may have to be started for it.
-module(rabbit_entente_depths).

-export([init/0, update/1, forget/1, local/1, all/1]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(TIMEOUT, 5_000).

%% Virtual host, name; messages ready and unacknowledged, consumers; messages that arrived and were settled since this node leads the queue; when the
%% oldest ready message was received, in milliseconds since 1970. The last three are null for a classic queue.
-type depth() :: [binary() | non_neg_integer() | null].

-spec init() -> ok.
init() ->
    ?MODULE = ets:new(?MODULE, [named_table, public]),
    ok.

%% Asks a quorum queue, by the name of its process. It is asleep if it has neither consumers nor ready messages.
-spec update(atom()) -> asleep | awake.
update(Process) ->
    Member = {Process, node()},
    {ok, {_, #{} = Sample}, _} = ra:local_query(Member, {rabbit_entente_traffic, sample, []}, ?TIMEOUT),
    #{queue := #resource{virtual_host = Host, name = Name}, ready := Ready, unacknowledged := Unacknowledged, consumers := Consumers} = Sample,
    {Before, [_, _, WereReady, _, _, Arrived, Settled, Received]} = case ets:lookup(?MODULE, Process) of
                                                                        [{_, Known, Last}] -> {Last, Known};
                                                                        [] -> {Sample#{oldest := none}, [Host, Name, 0, 0, 0, 0, 0, null]}
                                                                    end,
    {MoreArrived, MoreSettled} = rabbit_entente_traffic:between(Before, Sample),
    Depth = [Host, Name, Ready, Unacknowledged, Consumers, Arrived + MoreArrived, Settled + MoreSettled, received(Member, Sample, Before, Received)],
    true = ets:insert(?MODULE, {Process, Depth, Sample}),
    [rabbit_event:notify(queue_woken, [{name, Name}, {vhost, Host}]) || WereReady =:= 0, Ready > 0, Consumers =:= 0],
    case Ready + Consumers of
        0 -> asleep;
        _ -> awake
    end.

received(_Member, #{oldest := none}, _Before, _Known) -> null;
received(_Member, #{oldest := Same}, #{oldest := Same}, Known) when Known =/= null -> Known;
received(Member, #{oldest := Index}, _Before, _Known) -> rabbit_entente_peek:received(Member, Index).

-spec forget(atom()) -> true.
forget(Process) -> ets:delete(?MODULE, Process).

%% Returns the queues of these virtual hosts that any node leads. Those of a node that does not answer are missing.
-spec all([rabbit_types:vhost(), ...]) -> [depth()].
all(Hosts) -> [Depth || {ok, Depths} <- erpc:multicall([node() | nodes()], ?MODULE, local, [Hosts], ?TIMEOUT), Depth <- Depths].

%% Returns the queues that this node leads, of these virtual hosts, or of all if none is named.
-spec local([rabbit_types:vhost()]) -> [depth()].
local(Hosts) ->
    Wanted = maps:from_keys(Hosts, []),
    Quorum = [Depth || {Process, Depth} <- ets:select(?MODULE, [{{'$1', '$2', '_'}, [], [{{'$1', '$2'}}]}]),
                       ets:lookup_element(ra_state, Process, 2, none) =:= leader],
    [Depth || [Host | _] = Depth <- Quorum ++ classic(), Hosts =:= [] orelse is_map_key(Host, Wanted)].

%% RabbitMQ's own list by type walks the whole metadata store.
classic() ->
    [[Host, Name, Ready, Unacknowledged, case Consumers of null -> 0; _ -> Consumers end, null, null, null]
     || Queue <- ets:match_object(rabbit_khepri_queue, amqqueue:pattern_match_on_type(rabbit_classic_queue)),
        Pid <- [amqqueue:get_pid(Queue)], is_pid(Pid), node(Pid) =:= node(),
        #resource{virtual_host = Host, name = Name} = Resource <- [amqqueue:get_name(Queue)],
        [Ready, Unacknowledged, _, Consumers] <- [rabbit_entente_hosts:counts(Resource)], Ready =/= null].
