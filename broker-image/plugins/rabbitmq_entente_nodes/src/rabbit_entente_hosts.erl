%% What is in many virtual hosts, in one answer.
%%
%% RabbitMQ's own pages take eight requests for each virtual host, and ask the members of one queue after another. Here the tables of this node are read,
%% and each node is asked once how the queues stand that have something there.
-module(rabbit_entente_hosts).

-export([list/0, read/1, queues/0, queues/1, local/0, local/1, state/3, counts/1]).

-export_type([state/0]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(TIMEOUT, 5_000).
%% For more virtual hosts a table is read whole, and not searched for each of them.
-define(FEW, 4).

%% The leader and who runs, as places in the list of nodes, and the counts: ready, delivered, all, consumers. Null is not known.
-type state() :: [non_neg_integer() | null | [non_neg_integer() | null]].
%% What a node says of its member of a queue.
-type told() :: follows | {leads, [non_neg_integer() | null]}.
-type queue() :: rabbit_entente_catalog:entry().

%% Every virtual host with its tags.
-spec list() -> [map()].
list() -> [#{name => vhost:get_name(Host), tags => vhost:get_tags(Host)} || Host <- rabbit_vhost:all()].

%% Virtual hosts with all that they hold; those that are not there are left out.
-spec read([rabbit_types:vhost()]) -> {ok, [node()], [map()]} | not_served.
read(Names) ->
    Hosts = [{Name, Host} || Name <- Names, Host <- [rabbit_vhost:lookup(Name)], element(1, Host) =/= error],
    Found = [Name || {Name, _} <- Hosts],
    Queues = of_hosts(Found, fun rabbit_db_queue:get_all/0, fun rabbit_db_queue:get_all/1, fun amqqueue:get_vhost/1),
    Exchanges = of_hosts(Found, fun exchanges/0, fun rabbit_exchange:list/1, fun(#exchange{name = Name}) -> Name#resource.virtual_host end),
    Bindings = of_hosts(Found, fun rabbit_db_binding:get_all/0, fun rabbit_db_binding:get_all/1,
                        fun(#binding{source = Source}) -> Source#resource.virtual_host end),
    Policies = of_hosts(Found, fun rabbit_policy:list/0, fun rabbit_policy:list/1, fun(Policy) -> proplists:get_value(vhost, Policy) end),
    All = [rabbit_entente_catalog:entry(Q) || Name <- Found, Q <- maps:get(Name, Queues, []), type(Q) =/= other],
    case states(All) of
        {ok, Nodes, States, _} ->
            {ok, Nodes,
             [#{name => Name,
                tags => vhost:get_tags(Host),
                limits => case vhost:get_limits(Host) of Limits when is_list(Limits) -> maps:from_list(Limits); _ -> #{} end,
                queues => [queue(Q, Nodes, States) || Q <- maps:get(Name, Queues, []), type(Q) =/= other],
                exchanges => [exchange(X) || X <- maps:get(Name, Exchanges, []), is_declared(X)],
                bindings => [binding(B) || B <- maps:get(Name, Bindings, [])],
                policies => [maps:from_list(lists:keydelete(vhost, 1, with_map(Policy))) || Policy <- maps:get(Name, Policies, [])]}
              || {Name, Host} <- Hosts]};
        not_served -> not_served
    end.

%% How all queues stand, by virtual host and name.
-spec queues() -> {ok, [node()], #{rabbit_types:vhost() => #{binary() => state()}}} | not_served.
queues() ->
    case states(rabbit_entente_catalog:all()) of
        {ok, Nodes, States, _} ->
            Hosts = maps:groups_from_list(fun({#resource{virtual_host = Host}, _}) -> Host end, fun({#resource{name = Name}, State}) -> {Name, State} end,
                                          maps:to_list(States)),
            {ok, Nodes, #{Host => maps:from_list(Of) || Host := Of <- Hosts}};
        not_served -> not_served
    end.

%% The members and the state of each queue of these virtual hosts, and what each node has reported for that.
-spec queues([rabbit_types:vhost()]) -> {ok, [node()], #{rabbit_types:vhost() => map()}, #{node() => map() | unknown}} | not_served.
queues([]) -> {ok, [], #{}, #{}};
queues(Names) ->
    Wanted = maps:from_keys(Names, []),
    HostOf = fun({#resource{virtual_host = Host}, _, _}) -> Host end,
    Queues = [Queue || Queue <- rabbit_entente_catalog:all(), is_map_key(HostOf(Queue), Wanted)],
    maybe
        {ok, Nodes, States, Told} ?= states(Queues),
        Row = fun({#resource{name = Name} = Resource, _, Members}) -> {Name, [[place(Member, Nodes) || Member <- Members], maps:get(Resource, States)]} end,
        {ok, Nodes, #{Host => maps:from_list(Rows) || Host := Rows <- maps:merge(Wanted, maps:groups_from_list(HostOf, Row, Queues))}, Told}
    end.

%% RabbitMQ's own list walks the whole metadata store.
exchanges() -> ets:tab2list(rabbit_khepri_exchange).

of_hosts(Names, All, One, HostOf) ->
    maps:groups_from_list(HostOf, case length(Names) =< ?FEW of
                                      true -> lists:append([One(Name) || Name <- Names]);
                                      false -> All()
                                  end).

%% `not_served': a node runs that does not have this module yet.
states(Asked) ->
    Nodes = lists:sort(rabbit_nodes:list_members()),
    Running = rabbit_nodes:list_running(),
    Answers = lists:zip(Running, erpc:multicall(Running, ?MODULE, local, [Asked], ?TIMEOUT)),
    case [Node || {Node, {error, {exception, undef, _}}} <- Answers] of
        [] ->
            Told = #{Node => case Answer of {ok, Of} -> Of; _ -> unknown end || {Node, Answer} <- Answers},
            {ok, Nodes, #{Name => state(Queue, Nodes, Told) || {Name, _, _} = Queue <- Asked}, Told};
        _ -> not_served
    end.

%% What this node knows of the queues that have something here.
-spec local() -> [{rabbit_types:r(queue), told()}].
local() -> reports(rabbit_entente_catalog:all()).

%% The same of these queues.
-spec local([queue()]) -> #{rabbit_types:r(queue) => told()}.
local(Queues) -> maps:from_list(reports(Queues)).

reports(Queues) -> [{Name, Told} || {Name, Process, Nodes} <- Queues, lists:member(node(), Nodes), Told <- told(Name, Process)].

told(Name, Process) when is_atom(Process), Process =/= none ->
    case whereis(Process) of
        undefined -> [];
        _ ->
            case ets:lookup_element(ra_state, Process, 2, none) of
                leader -> [{leads, counts(Name)}];
                _ -> [follows]
            end
    end;
told(Name, Process) when node(Process) =:= node() ->
    case is_process_alive(Process) of
        true -> [{leads, counts(Name)}];
        false -> []
    end;
%% A copy of a stream: its coordinator starts it again where it ended.
told(_, _) -> [follows].

%% As they were published last. A queue that has published nothing yet has none, and that is not zero.
-spec counts(rabbit_types:r(queue)) -> [non_neg_integer() | null].
counts(Name) ->
    case ets:lookup(queue_coarse_metrics, Name) of
        [{_, Ready, Delivered, All, _}] ->
            Consumers = proplists:get_value(consumers, ets:lookup_element(queue_metrics, Name, 2, []), null),
            [Ready, Delivered, All, Consumers];
        [] -> [null, null, null, null]
    end.

%% Of a node that runs and did not answer nothing is known, and so nothing of whoever has a member there.
-spec state(queue(), [node()], #{node() => #{rabbit_types:r(queue) => told()} | unknown}) -> state().
state({Name, _, Members}, Nodes, Told) ->
    Said = [{Node, case maps:get(Node, Told, #{}) of unknown -> unknown; Of -> maps:get(Name, Of, gone) end} || Node <- Members],
    Online = case lists:keymember(unknown, 2, Said) of
                 true -> null;
                 false -> [place(Node, Nodes) || {Node, What} <- Said, What =/= gone]
             end,
    case [{Node, Counts} || {Node, {leads, Counts}} <- Said] of
        [{Leader, Counts}] -> [place(Leader, Nodes), Online | Counts];
        %% None, or two in the moment after an election.
        _ -> [null, Online, null, null, null, null]
    end.

place(Node, Nodes) -> place(Node, Nodes, 0).

place(Node, [Node | _], Place) -> Place;
place(Node, [_ | Others], Place) -> place(Node, Others, Place + 1);
place(_, [], _) -> null.

type(Q) ->
    case amqqueue:get_type(Q) of
        rabbit_quorum_queue -> quorum;
        rabbit_classic_queue -> classic;
        rabbit_stream_queue -> stream;
        _ -> other
    end.

queue(Q, Nodes, States) ->
    #resource{name = Name} = Resource = amqqueue:get_name(Q),
    {_, _, Members} = rabbit_entente_catalog:entry(Q),
    #{name => Name, type => type(Q), durable => amqqueue:is_durable(Q), arguments => rabbit_misc:amqp_table(amqqueue:get_arguments(Q)),
      members => [place(Member, Nodes) || Member <- Members], state => maps:get(Resource, States)}.

is_declared(#exchange{name = #resource{name = Name}}) ->
    case Name of
        <<>> -> false;
        <<"amq.", _/binary>> -> false;
        _ -> true
    end.

exchange(#exchange{name = #resource{name = Name}, type = Type, arguments = Arguments}) ->
    #{name => Name, type => Type, arguments => rabbit_misc:amqp_table(Arguments)}.

binding(#binding{source = Source, key = Key, destination = Destination, args = Arguments}) ->
    #{source => Source#resource.name, destination => Destination#resource.name, destination_type => Destination#resource.kind, routing_key => Key,
      arguments => rabbit_misc:amqp_table(Arguments)}.

with_map(Policy) -> lists:keyreplace(definition, 1, Policy, {definition, maps:from_list(proplists:get_value(definition, Policy))}).
