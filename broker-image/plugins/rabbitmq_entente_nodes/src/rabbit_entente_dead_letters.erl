%% Starts RabbitMQ's workers for dead letters again after their supervisor has given up.
%%
%% The worker of a queue whose name is gone crashes over and over, until the supervisor of all workers on the node ends. RabbitMQ does not start that
%% again. The queues that the node leads then keep their dead letters for ever, and others crash when they are elected here.
-module(rabbit_entente_dead_letters).

-export([start_link/0, look/1]).

-define(EVERY, 1_000).
-define(SUPERVISOR, rabbit_fifo_dlx_sup).

start_link() -> rabbit_entente_periodic:start_link(?MODULE, ?EVERY).

%% Returns the queues whose worker is still to be started.
look(Before) -> [Queue || Queue <- restart_supervisor(Before), try start_worker(Queue) catch _:_ -> later end =:= later].

restart_supervisor(Before) ->
    case whereis(?SUPERVISOR) =:= undefined andalso rabbit:is_running() of
        true ->
            Queues = rabbit_entente_catalog:quorum(),
            {ok, _} = supervisor:restart_child(rabbit_sup, ?SUPERVISOR),
            logger:warning("the workers for dead letters had ended on this node: they are started again"),
            Queues;
        false -> Before
    end.

%% A member that is elected later starts its worker by itself. If there are two, the queue ends the earlier one.
start_worker({Name, Process, _}) ->
    maybe
        leader ?= ets:lookup_element(ra_state, Process, 2, none),
        true ?= is_pid(whereis(Process)) andalso rabbit_amqqueue:exists(Name),
        {ok, #{machine := #{config := #{dead_letter_handler := Handler}}}, _} = ra:member_overview({Process, node()}),
        at_least_once ?= Handler,
        {ok, _} = supervisor:start_child(?SUPERVISOR, [Name])
    end.
