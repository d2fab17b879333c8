%% The port on which people look into queues. It is open to all namespaces, as that of AMQP is: whoever may receive from a queue may look into it.
%%
%% GET  /queues/VIRTUAL-HOST/QUEUE/messages?most=100&bytes=1024   a line of JSON for each message, and a last line {"end": true}
%% DELETE /queues/VIRTUAL-HOST/QUEUE/messages                     deletes them all, as a receiver may: {"purged": 3}
%% POST /queues/VIRTUAL-HOST/QUEUE/retry                          has messages that wait for a retry delivered now: {"retried": 3}
%% POST /queues/VIRTUAL-HOST with a list of names                 depth and traffic of these queues, see rabbit_entente_depths
-module(rabbit_entente_look).

-behaviour(cowboy_handler).

-export([start/0, stop/0]).
-export([init/2]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(PORT, 15680).
%% So many people at a time.
-define(CONNECTIONS, 100).
%% The queue's process walks over so many messages at most.
-define(MOST, 10_000).
-define(BYTES, 1_048_576).
%% Messages that are read at once.
-define(TOGETHER, 100).

%% A node without this port is better than none.
start() ->
    Routes = cowboy_router:compile([{'_', [{"/queues/:host/:queue/messages", ?MODULE, messages}, {"/queues/:host/:queue/retry", ?MODULE, retry},
                                           {"/queues/:host", ?MODULE, depths}]}]),
    try rabbit_web_dispatch:register_context_handler(?MODULE, listener(), "", Routes, "Entente") of
        {ok, _} -> ok
    catch
        _:Reason -> logger:warning("entente: nobody can look into queues, as port ~b cannot be opened: ~0tp", [?PORT, Reason])
    end.

stop() -> rabbit_web_dispatch:unregister_context(?MODULE).

%% With TLS if AMQP has it.
listener() ->
    [{port, ?PORT}, {max_connections, ?CONNECTIONS}, {ssl, application:get_env(rabbit, ssl_listeners, []) =/= []}].

init(Request, What) ->
    Host = cowboy_req:binding(host, Request),
    Answered = case user(Request, Host) of
                   {ok, User} -> serve(What, User, Host, Request);
                   refused -> refuse(401, <<"user name or password are wrong">>, Request)
               end,
    {ok, Answered, What}.

serve(depths, User, Host, Request0) ->
    {_, Body, Request} = cowboy_req:read_body(Request0, #{length => ?BYTES}),
    case rabbit_json:try_decode(Body) of
        {ok, Names} when is_list(Names), length(Names) =< ?MOST ->
            Allowed = #{Name => [] || Name <- Names, is_binary(Name), may_receive(User, rabbit_misc:r(Host, queue, Name), Request)},
            reply(200, [Depth || map_size(Allowed) > 0, [_, Name | _] = Depth <- rabbit_entente_depths:all([Host]), is_map_key(Name, Allowed)], Request);
        _ -> refuse(400, iolist_to_binary(io_lib:format("the body must be a list of at most ~b names", [?MOST])), Request)
    end;
serve(What, User, Host, Request) ->
    Name = rabbit_misc:r(Host, queue, cowboy_req:binding(queue, Request)),
    case may_receive(User, Name, Request) of
        true -> answer(cowboy_req:method(Request), What, Name, Request);
        false -> refuse(403, <<"this user may not receive from this queue">>, Request)
    end.

user(Request, Host) ->
    {Address, _} = cowboy_req:peer(Request),
    maybe
        {basic, Name, Password} ?= cowboy_req:parse_header(<<"authorization">>, Request),
        {ok, User} ?= rabbit_access_control:check_user_login(Name, [{password, Password}, {vhost, Host}]),
        ok ?= rabbit_access_control:check_user_loopback(User#user.username, Address),
        rabbit_core_metrics:auth_attempt_succeeded(Address, Name, http),
        {ok, User}
    else
        _ ->
            rabbit_core_metrics:auth_attempt_failed(Address, <<>>, http),
            refused
    end.

%% What RabbitMQ asks when a receiver attaches.
may_receive(User, #resource{virtual_host = Host} = Name, Request) ->
    {Address, _} = cowboy_req:peer(Request),
    try
        ok = rabbit_access_control:check_vhost_access(User, Host, {ip, Address}, #{}),
        ok = rabbit_access_control:check_resource_access(User, Name, read, #{}),
        true
    catch
        exit:#amqp_error{} -> false
    end.

answer(<<"GET">>, messages, Name, Request) ->
    try cowboy_req:match_qs([{most, int, 100}, {bytes, int, 1024}], Request) of
        #{most := Most, bytes := Bytes} when Most > 0, Most =< ?MOST, Bytes >= 0, Bytes =< ?BYTES ->
            case rabbit_entente_peek:list(Name, Most) of
                {ok, Leader, Entries} ->
                    Streamed = cowboy_req:stream_reply(200, #{<<"content-type">> => <<"application/x-ndjson">>}, Request),
                    send(Leader, Entries, Bytes, Streamed);
                {error, Reason} -> fail(Reason, Request)
            end;
        _ -> bad_numbers(Request)
    catch
        exit:{request_error, _, _} -> bad_numbers(Request)
    end;
answer(<<"DELETE">>, messages, Name, Request) ->
    case rabbit_amqqueue:lookup(Name) of
        {ok, Queue} ->
            try rabbit_amqqueue:purge(Queue) of
                {ok, Count} -> reply(200, #{purged => Count}, Request);
                _ -> fail(no_leader, Request)
            catch
                exit:#amqp_error{explanation = Reason} -> refuse(409, unicode:characters_to_binary(Reason), Request)
            end;
        {error, not_found} -> fail(not_found, Request)
    end;
answer(<<"POST">>, retry, Name, Request) ->
    case rabbit_amqqueue:lookup(Name) of
        {ok, Queue} ->
            case amqqueue:get_type(Queue) of
                rabbit_quorum_queue ->
                    case rabbit_quorum_queue:retry_delayed(Queue, all) of
                        {ok, Count} -> reply(200, #{retried => Count}, Request);
                        _ -> fail(no_leader, Request)
                    end;
                _ -> fail(not_quorum, Request)
            end;
        {error, not_found} -> fail(not_found, Request)
    end;
answer(_, _, _, Request) -> refuse(405, <<"messages takes GET and DELETE, and retry takes POST">>, Request).

%% Cowboy takes the next part when the one before was sent, so that a slow reader costs no memory.
send(_Leader, [], _Bytes, Request) ->
    ok = cowboy_req:stream_body(line(#{'end' => true}), fin, Request),
    Request;
send(Leader, Entries, Bytes, Request) ->
    {Now, Later} = lists:split(min(?TOGETHER, length(Entries)), Entries),
    ok = cowboy_req:stream_body([line(Message) || Message <- rabbit_entente_peek:read(Leader, Now, Bytes)], nofin, Request),
    send(Leader, Later, Bytes, Request).

line(Term) -> [rabbit_json:encode(Term), $\n].

fail(not_found, Request) -> refuse(404, <<"there is no such queue">>, Request);
fail(not_quorum, Request) -> refuse(409, <<"RabbitMQ can look into quorum queues alone">>, Request);
fail(no_leader, Request) -> refuse(503, <<"the queue has no leader at the moment">>, Request).

bad_numbers(Request) ->
    refuse(400, iolist_to_binary(io_lib:format("most is 1 to ~b, bytes is 0 to ~b", [?MOST, ?BYTES])), Request).

refuse(Status, Reason, Request) -> reply(Status, #{error => Reason}, Request).

reply(Status, Body, Request) ->
    cowboy_req:reply(Status, #{<<"content-type">> => <<"application/json">>}, rabbit_json:encode(Body), Request).
