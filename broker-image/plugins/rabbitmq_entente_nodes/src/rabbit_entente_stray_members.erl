%% Deletes the members of a quorum queue that does not exist.
%%
%% After a declaration that failed, RabbitMQ removes the name of the queue even where it could not stop its members. They elect a leader later, and each
%% further declaration of that name fails because of them.
-module(rabbit_entente_stray_members).

-export([leaders/1, delete/1]).

%% Returns the leaders on this node that belong to none of these queues.
-spec leaders([rabbit_entente_catalog:entry()]) -> [atom()].
leaders(Queues) ->
    Leaders = ets:select(ra_state, [{{'$1', leader, '_'}, [], ['$1']}]),
    [Process || Process <- Leaders -- [Known || {_, Known, _} <- Queues], ra_directory:uid_of(quorum_queues, Process) =/= undefined].

%% Takes the name first, which fails if the queue exists after all. No declaration can then meet members that are half deleted. Members that hold
%% messages stay.
-spec delete(atom()) -> term().
delete(Process) ->
    Leader = {Process, node()},
    maybe
        true ?= rabbit:is_serving(),
        {ok, #{machine := #{num_messages := 0, config := #{resource := {resource, Host, queue, _} = Name}}}, _} ?= ra:member_overview(Leader),
        true ?= rabbit_vhost:exists(Host),
        {ok, Members, Leader} ?= ra:members(Leader),
        Uids = #{Node => erpc:call(Node, ra_directory, uid_of, [quorum_queues, Process], 5_000) || {_, Node} <- Members},
        New = amqqueue:new(Name, Leader, true, false, none, [], Host, #{user => <<"entente">>}, rabbit_quorum_queue),
        {created, Queue} ?= rabbit_amqqueue:internal_declare(amqqueue:set_type_state(New, #{nodes => Uids}), false),
        logger:warning("the members of ~ts are deleted: they are left from a declaration that has failed", [rabbit_misc:rs(Name)]),
        rabbit_amqqueue:delete(Queue, false, false, <<"entente">>)
    end.
