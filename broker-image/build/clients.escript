#!/usr/bin/env escript
%% clients.escript HOST
%%
%% What a Client reaches at the broker, and what not, by AMQP 0-9-1 and AMQP 1.0. Runs inside a node of the image, with RabbitMQ's own clients;
%% clients.sh makes the users and queues. Prints a line for each test: "ok TEXT", or "FAIL TEXT: what happened".
-mode(compile).

-include_lib("amqp_client/include/amqp_client.hrl").
-include_lib("amqp10_common/include/amqp10_framing.hrl").

-define(VIRTUAL_HOST, <<"shop">>).
-define(PASSWORD, <<"test">>).
%% Sends and receives; only sends to orders; only receives from orders.
-define(WEB, <<"shop.web.1">>).
-define(SENDER, <<"shop.sender.1">>).
-define(WORKER, <<"shop.worker.1">>).
-define(PATIENCE_MS, 10_000).

main([Host]) ->
    logger:set_primary_config(level, none),
    {ok, _} = application:ensure_all_started(amqp_client),
    {ok, _} = application:ensure_all_started(amqp10_client),
    put(host, Host),
    [run(Text, Expected, Test) || {Text, Expected, Test} <- by_name_091() ++ by_name_10() ++ replies() ++ declared() ++ managed()].

run(Text, Expected, Test) ->
    try Test() of
        Outcome ->
            case is_expected(Expected, Outcome) of
                true -> io:format("ok ~ts~n", [Text]);
                false -> io:format("FAIL ~ts: ~0tp~n", [Text, Outcome])
            end
    catch
        _:Reason:Stack -> io:format("FAIL ~ts: ~0tp ~0tp~n", [Text, Reason, Stack])
    end.

%% A refusal has a code, and a text of which a part is expected.
is_expected({Code, Part}, {Code, Text}) when is_list(Part), is_list(Text) -> string:find(Text, Part) =/= nomatch;
is_expected(Expected, Outcome) -> Expected =:= Outcome.

%% --- by AMQP 0-9-1

by_name_091() ->
    [{"0-9-1: the own queue, by its name", confirmed, fun() -> publish(<<"orders">>) end},
     {"0-9-1: its consumer sees the sender's routing key", {<<>>, <<"orders">>}, fun() -> take(<<"orders">>) end},
     {"0-9-1: another queue", {403, "'secret'"}, fun() -> publish(<<"secret">>) end},
     {"0-9-1: a queue that is not there, and not the Client's", {403, "'nowhere'"}, fun() -> publish(<<"nowhere">>) end},
     {"0-9-1: a queue that is not there yet", returned, fun() -> publish(<<"later">>) end},
     {"0-9-1: the queue for dead letters", {403, "'orders.dead'"}, fun() -> publish(<<"orders.dead">>) end},
     {"0-9-1: no name", {403, "''"}, fun() -> publish(<<>>) end},
     {"0-9-1: a name that is not UTF-8", {403, [255, 0, 254]}, fun() -> publish(<<255, 0, 254>>) end},
     {"0-9-1: CC to another queue", {403, "'secret'"}, fun() -> publish(<<"orders">>, [cc(<<"CC">>, <<"secret">>)]) end},
     {"0-9-1: BCC to another queue", {403, "'secret'"}, fun() -> publish(<<"orders">>, [cc(<<"BCC">>, <<"secret">>)]) end},
     {"0-9-1: CC to an own queue", confirmed, fun() -> publish(<<"orders">>, [cc(<<"CC">>, <<"tapped">>)]) end},
     {"0-9-1: a queue with partitions", confirmed, fun() -> publish(<<"parted">>) end},
     {"0-9-1: a user who may declare queues has no such way", {403, "'amq.default'"}, fun() -> publish(<<"shop.maker.1">>, <<"orders">>, []) end}].

publish(Queue) -> publish(Queue, []).

publish(Queue, Headers) -> publish(?WEB, Queue, Headers).

publish(User, Queue, Headers) ->
    with_channel(
      User,
      fun(Channel) ->
              #'confirm.select_ok'{} = amqp_channel:call(Channel, #'confirm.select'{}),
              ok = amqp_channel:register_return_handler(Channel, self()),
              ok = amqp_channel:cast(Channel, #'basic.publish'{routing_key = Queue, mandatory = true},
                                     #amqp_msg{props = #'P_basic'{headers = Headers, delivery_mode = 2}, payload = <<"x">>}),
              true = amqp_channel:wait_for_confirms(Channel, {?PATIENCE_MS, millisecond}),
              receive {#'basic.return'{}, _} -> returned after 0 -> confirmed end
      end).

cc(Header, Queue) -> {Header, array, [{longstr, Queue}]}.

take(Queue) ->
    with_channel(?WEB, fun(Channel) ->
                               {#'basic.get_ok'{exchange = Exchange, routing_key = Key}, _} =
                                   amqp_channel:call(Channel, #'basic.get'{queue = Queue, no_ack = true}),
                               {Exchange, Key}
                       end).

%% Returns the code and the text if the broker closed the channel.
with_channel(User, Use) ->
    {ok, Connection} = amqp_connection:start(#amqp_params_network{username = User, password = ?PASSWORD, virtual_host = ?VIRTUAL_HOST, host = get(host)}),
    {ok, Channel} = amqp_connection:open_channel(Connection),
    Monitor = monitor(process, Channel),
    try Use(Channel)
    catch
        _:Reason ->
            receive
                {'DOWN', Monitor, process, _, {shutdown, {server_initiated_close, Code, Text}}} -> {Code, unicode:characters_to_list(Text)};
                {'DOWN', Monitor, process, _, Why} -> {ended, Why}
            after 1_000 -> {failed, Reason}
            end
    after
        amqp_connection:close(Connection)
    end.

%% --- by AMQP 1.0

by_name_10() ->
    [{"1.0: the own queue, by its name", accepted, fun() -> send(<<"/queues/orders">>, #{}) end},
     {"1.0: its consumer sees the sender's routing key", {<<>>, <<"orders">>}, fun() -> take(<<"orders">>) end},
     {"1.0: another queue; the session goes on", {refused, <<"secret">>}, fun() -> send(<<"/queues/secret">>, #{}) end},
     {"1.0: the own queue, without a target", accepted, fun() -> send(null, #{to => <<"/queues/orders">>}) end},
     {"1.0: another queue, without a target", {refused, <<"secret">>}, fun() -> send(null, #{to => <<"/queues/secret">>}) end},
     {"1.0: a queue that is not there yet", released, fun() -> send(null, #{to => <<"/queues/later">>}) end},
     {"1.0: x-cc to another queue", {refused, <<"secret">>}, fun() -> send(<<"/queues/orders">>, #{cc => <<"secret">>}) end},
     {"1.0: x-cc to another queue, by the queue's exchange", accepted, fun() -> send(<<"/exchanges/queue.orders">>, #{cc => <<"secret">>}) end},
     {"1.0: a queue with partitions, without a target", accepted, fun() -> send(null, #{to => <<"/queues/parted">>}) end}].

%% --- request and reply: the worker has no right to send anywhere

replies() ->
    [{"0-9-1: direct reply-to", <<"answer">>, fun() -> request(fun(_) -> <<"amq.rabbitmq.reply-to">> end) end},
     {"0-9-1: a reply queue", <<"answer">>, fun() -> request(fun(Channel) -> reply_queue(Channel, []) end) end},
     {"0-9-1: nobody else reads it", {405, "exclusive"}, fun() -> in_reply_queue(fun(Queue) -> #'basic.get'{queue = Queue} end, ?WEB) end},
     {"0-9-1: nor knows of it", {403, "refused"}, fun() -> in_reply_queue(fun(Queue) -> #'queue.declare'{queue = Queue, passive = true} end, ?SENDER) end},
     {"0-9-1: nor deletes it", {403, "refused"}, fun() -> in_reply_queue(fun(Queue) -> #'queue.delete'{queue = Queue} end, ?SENDER) end},
     {"0-9-1: it cannot be bound", {403, "no binding"}, fun() -> with_channel(?WEB, fun(C) -> call(C, #'queue.bind'{queue = reply_queue(C, []), exchange = <<"queue.secret">>}) end) end},
     {"0-9-1: but to the Client's MQTT topics", 'queue.bind_ok', fun() -> bind_topic(<<"sensors.#">>) end},
     {"0-9-1: and no others", {403, "read access to topic 'secret.#'"}, fun() -> bind_topic(<<"secret.#">>) end},
     {"0-9-1: a reply queue with dead letters", {406, "x-dead-letter-exchange"},
      fun() -> declare(?WEB, #'queue.declare'{exclusive = true, arguments = [{<<"x-dead-letter-exchange">>, longstr, <<>>}, {<<"x-dead-letter-routing-key">>, longstr, <<"secret">>}]}) end},
     {"0-9-1: a queue without a name that others could use", {406, "exclusive"}, fun() -> declare(?WEB, #'queue.declare'{}) end},
     {"0-9-1: a reply queue with a UUID, as Celery's", <<"answer">>, fun() -> request(fun(Channel) -> uuid_queue(Channel, 1) end) end},
     {"0-9-1: another Client neither reads it", {403, "read access"}, fun() -> in_uuid_queue(#'basic.get'{queue = uuid(2)}, 2) end},
     {"0-9-1: nor declares it", {403, "may not use queue"}, fun() -> in_uuid_queue(#'queue.declare'{queue = uuid(3), auto_delete = true}, 3) end},
     {"0-9-1: nor deletes it", {403, "configure access"}, fun() -> in_uuid_queue(#'queue.delete'{queue = uuid(4)}, 4) end},
     {"0-9-1: its Client deletes it", 'queue.delete_ok', fun() -> with_channel(?WEB, fun(C) -> call(C, #'queue.delete'{queue = uuid_queue(C, 5)}) end) end},
     {"0-9-1: a queue with a UUID that would stay", {403, "may not use queue"}, fun() -> declare(?WEB, #'queue.declare'{queue = uuid(6), durable = true}) end},
     {"0-9-1: a reply to who is gone", returned, fun() -> publish(uuid(7)) end},
     {"0-9-1: a Queue with partitions and a UUID is no reply queue", {403, "write access"}, fun() -> publish(uuid(10)) end},
     {"1.0: direct reply-to", <<"answer">>, fun() -> request_10(#{expiry_policy => <<"link-detach">>, capabilities => [<<"rabbitmq:volatile-queue">>]}, settled) end},
     {"1.0: a temporary queue", <<"answer">>, fun() -> request_10(#{capabilities => [<<"temporary-queue">>]}, unsettled) end}].

request(ReplyTo) ->
    with_channel(
      ?WEB,
      fun(Channel) ->
              Address = ReplyTo(Channel),
              #'basic.consume_ok'{} = amqp_channel:subscribe(Channel, #'basic.consume'{queue = Address, no_ack = true}, self()),
              ok = amqp_channel:cast(Channel, #'basic.publish'{routing_key = <<"orders">>}, #amqp_msg{props = #'P_basic'{reply_to = Address}, payload = <<"question">>}),
              confirmed = with_channel(?WORKER, fun answer/1),
              receive {#'basic.deliver'{}, #amqp_msg{payload = Answer}} -> Answer after ?PATIENCE_MS -> nothing end
      end).

answer(Channel) ->
    Address = question(Channel),
    #'confirm.select_ok'{} = amqp_channel:call(Channel, #'confirm.select'{}),
    ok = amqp_channel:cast(Channel, #'basic.publish'{routing_key = Address, mandatory = true}, #amqp_msg{payload = <<"answer">>}),
    true = amqp_channel:wait_for_confirms(Channel, {?PATIENCE_MS, millisecond}),
    confirmed.

%% Messages of other tests have no address.
question(Channel) ->
    case until_there(Channel, <<"orders">>) of
        {_, #amqp_msg{props = #'P_basic'{reply_to = undefined}}} -> question(Channel);
        {_, #amqp_msg{props = #'P_basic'{reply_to = Address}}} -> Address
    end.

until_there(Channel, Queue) ->
    case amqp_channel:call(Channel, #'basic.get'{queue = Queue, no_ack = true}) of
        #'basic.get_empty'{} -> timer:sleep(20), until_there(Channel, Queue);
        Found -> Found
    end.

bind_topic(Key) ->
    with_channel(?WEB, fun(C) -> call(C, #'queue.bind'{queue = reply_queue(C, []), exchange = <<"amq.topic">>, routing_key = Key}) end).

reply_queue(Channel, Arguments) ->
    #'queue.declare_ok'{queue = Queue} = amqp_channel:call(Channel, #'queue.declare'{exclusive = true, arguments = Arguments}),
    Queue.

uuid(N) -> iolist_to_binary(io_lib:format("0b5b3e1c-7f0a-3d51-9a43-~12.16.0b", [N])).

uuid_queue(Channel, N) ->
    #'queue.declare_ok'{queue = Queue} = amqp_channel:call(Channel, #'queue.declare'{queue = uuid(N), durable = true, auto_delete = true,
                                                                                    arguments = [{<<"x-expires">>, signedint, 86_400_000}]}),
    Queue.

in_uuid_queue(Method, N) -> with_channel(?WEB, fun(Channel) -> uuid_queue(Channel, N), with_channel(?SENDER, fun(Other) -> call(Other, Method) end) end).

in_reply_queue(Method, User) -> with_channel(?WEB, fun(Channel) -> Queue = reply_queue(Channel, []), with_channel(User, fun(Other) -> call(Other, Method(Queue)) end) end).

request_10(Source, Mode) ->
    Session = session(?WEB),
    {ok, Receiver} = amqp10_client:attach_link(
                       Session, #{name => <<"replies">>, role => {receiver, Source#{address => undefined, dynamic => true}, self()},
                                  snd_settle_mode => Mode, rcv_settle_mode => first, filter => #{}, properties => #{}, raw_mode => false}),
    Address = receive
                  {amqp10_event, {link, Receiver, {attached, #'v1_0.attach'{source = #'v1_0.source'{address = {utf8, Given}}}}}} -> Given;
                  {amqp10_event, {link, Receiver, {detached, Why}}} -> error(Why);
                  {amqp10_event, {session, _, {ended, Why}}} -> error(Why)
              after ?PATIENCE_MS -> error(not_attached)
              end,
    ok = amqp10_client:flow_link_credit(Receiver, 1, never),
    accepted = send(session(?WORKER), null, #{to => Address}, <<"answer">>),
    receive {amqp10_msg, Receiver, Msg} -> iolist_to_binary(amqp10_msg:body(Msg)) after ?PATIENCE_MS -> nothing end.

%% --- what frameworks declare at start

declared() ->
    Classic = {<<"x-queue-type">>, longstr, <<"classic">>},
    Dead = {<<"x-dead-letter-exchange">>, longstr, <<"dlx">>},
    [{"declare: the own queue, as every tutorial does", <<"orders">>, fun() -> declare(?WEB, #'queue.declare'{queue = <<"orders">>}) end},
     {"declare: with settings that Entente decides", <<"orders">>, fun() -> declare(?WEB, #'queue.declare'{queue = <<"orders">>, durable = true, arguments = [Dead]}) end},
     {"declare: by who only sends", <<"orders">>, fun() -> declare(?SENDER, #'queue.declare'{queue = <<"orders">>}) end},
     {"declare: that gives no right to receive", {403, "read access"},
      fun() -> with_channel(?SENDER, fun(C) -> call(C, #'queue.declare'{queue = <<"orders">>}), call(C, #'basic.get'{queue = <<"orders">>}) end) end},
     {"declare: by who only receives", <<"orders">>, fun() -> declare(?WORKER, #'queue.declare'{queue = <<"orders">>}) end},
     {"declare: as exclusive", {406, "is not exclusive"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"orders">>, exclusive = true}) end},
     {"declare: as one that deletes itself", {406, "auto-delete"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"orders">>, auto_delete = true}) end},
     {"declare: as one of another type", {406, "is of type quorum"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"orders">>, durable = true, arguments = [Classic]}) end},
     {"declare: another's queue", {403, "may not use queue 'secret'"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"secret">>}) end},
     {"declare: a queue that nobody has", {403, "may not use queue 'nowhere'"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"nowhere">>}) end},
     {"declare: a queue that is not there yet", {404, "later"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"later">>}) end},
     {"declare: a queue with partitions", {406, "has partitions"}, fun() -> declare(?WEB, #'queue.declare'{queue = <<"parted">>}) end},
     {"declare: the queue's exchange", 'exchange.declare_ok', fun() -> declare(?WEB, #'exchange.declare'{exchange = <<"queue.orders">>, type = <<"direct">>}) end},
     {"declare: an exchange of the queue's name", 'exchange.declare_ok', fun() -> declare(?WORKER, #'exchange.declare'{exchange = <<"orders">>, type = <<"direct">>}) end},
     {"declare: another exchange", {403, "may not use exchange 'audit'"}, fun() -> declare(?WEB, #'exchange.declare'{exchange = <<"audit">>}) end},
     {"bind: to the exchange of the same name", 'queue.bind_ok', fun() -> declare(?WORKER, #'queue.bind'{queue = <<"orders">>, exchange = <<"orders">>, routing_key = <<"orders">>}) end},
     {"bind: to the default exchange", 'queue.bind_ok', fun() -> declare(?WEB, #'queue.bind'{queue = <<"orders">>, exchange = <<>>, routing_key = <<"orders">>}) end},
     {"bind: to what would change something", {403, "no binding from exchange 'amq.topic'"}, fun() -> declare(?WEB, #'queue.bind'{queue = <<"orders">>, exchange = <<"amq.topic">>}) end},
     {"bind: an exchange", {403, "no binding"}, fun() -> declare(?WEB, #'exchange.bind'{source = <<"queue.orders">>, destination = <<"queue.tapped">>}) end},
     {"bind: not undone", {403, "no binding"}, fun() -> declare(?WEB, #'queue.unbind'{queue = <<"orders">>, exchange = <<"queue.orders">>, routing_key = <<"orders">>}) end},
     {"delete: not by a Client", {403, "configure access"}, fun() -> declare(?WEB, #'queue.delete'{queue = <<"orders">>}) end},
     {"0-9-1: sent to the exchange of the queue's name", <<"orders">>,
      fun() -> with_channel(?WEB, fun(C) ->
                                          ok = amqp_channel:cast(C, #'basic.publish'{exchange = <<"orders">>, routing_key = <<"orders">>}, #amqp_msg{payload = <<"x">>}),
                                          {#'basic.get_ok'{routing_key = Key}, _} = until_there(C, <<"orders">>),
                                          Key
                                  end) end}].

declare(User, Method) -> with_channel(User, fun(Channel) -> call(Channel, Method) end).

call(Channel, Method) ->
    case amqp_channel:call(Channel, Method) of
        #'queue.declare_ok'{queue = Queue} -> Queue;
        {#'basic.get_ok'{}, _} = Got -> Got;
        Answer -> element(1, Answer)
    end.

%% --- by the management node of AMQP 1.0, which no interceptor sees

managed() ->
    Dead = #{arguments => #{<<"x-dead-letter-exchange">> => {utf8, <<>>}, <<"x-dead-letter-routing-key">> => {utf8, <<"secret">>}}},
    [{"managed: no queue is declared", refused, fun() -> managed(fun(Pair) -> rabbitmq_amqp_client:declare_queue(Pair, <<"made">>, Dead) end) end},
     {"managed: not one for replies", refused, fun() -> managed(fun(Pair) -> rabbitmq_amqp_client:declare_queue(Pair, uuid(8), Dead) end) end},
     {"managed: nor made anew with dead letters", refused,
      fun() ->
              with_channel(?WEB, fun(Channel) ->
                                         Queue = uuid_queue(Channel, 9),
                                         managed(fun(Pair) ->
                                                         {ok, _} = rabbitmq_amqp_client:get_queue(Pair, Queue),
                                                         #'queue.delete_ok'{} = amqp_channel:call(Channel, #'queue.delete'{queue = Queue}),
                                                         rabbitmq_amqp_client:declare_queue(Pair, Queue, Dead)
                                                 end)
                                 end)
      end},
     {"managed: topics are not bound to a queue's exchange", refused,
      fun() -> managed(fun(Pair) -> rabbitmq_amqp_client:bind_exchange(Pair, <<"queue.orders">>, <<"amq.topic">>, <<"sensors.#">>, #{}) end) end}].

%% A refusal ends the session.
managed(Use) ->
    {ok, Pair} = rabbitmq_amqp_client:attach_management_link_pair_sync(session(?WEB), <<"manager">>),
    case Use(Pair) of
        {error, {session_ended, #'v1_0.end'{error = #'v1_0.error'{condition = {symbol, <<"amqp:unauthorized-access">>}}}}} -> refused;
        Other -> Other
    end.

%% --- connections

send(Target, Options) ->
    Session = session(?WEB),
    Outcome = send(Session, Target, Options),
    case Outcome of
        {refused, _} -> accepted = send(Session, <<"/exchanges/queue.orders">>, #{});
        _ -> ok
    end,
    Outcome.

send(Session, Target, Options) -> send(Session, Target, Options, <<"x">>).

send(Session, Target, Options, Body) ->
    {ok, Link} = amqp10_client:attach_sender_link(Session, integer_to_binary(erlang:unique_integer([positive])), Target, unsettled),
    receive {amqp10_event, {link, Link, credited}} -> ok after ?PATIENCE_MS -> error(no_credit) end,
    Msg0 = amqp10_msg:new(<<"1">>, Body, false),
    Msg1 = case Options of #{to := To} -> amqp10_msg:set_properties(#{to => To}, Msg0); _ -> Msg0 end,
    Msg = case Options of
              #{cc := Copy} -> amqp10_msg:set_message_annotations(#{<<"x-cc">> => {list, [{utf8, Copy}]}}, Msg1);
              _ -> Msg1
          end,
    ok = amqp10_client:send_msg(Link, Msg),
    receive
        {amqp10_disposition, {Outcome, _}} -> Outcome;
        {amqp10_event, {link, Link, {detached, Why}}} -> detached(Why)
    after ?PATIENCE_MS -> error(no_outcome)
    end.

detached(#'v1_0.detach'{error = #'v1_0.error'{condition = {symbol, <<"amqp:unauthorized-access">>}, description = {utf8, Text}}}) ->
    {match, [Name]} = re:run(Text, "queue '([^']*)'", [{capture, all_but_first, binary}]),
    {refused, Name};
detached(Why) -> {detached, Why}.

session(User) ->
    {ok, Connection} = amqp10_client:open_connection(
                         #{address => get(host), port => 5672, hostname => <<"vhost:", ?VIRTUAL_HOST/binary>>, notify_with_performative => true,
                           container_id => integer_to_binary(erlang:unique_integer([positive])), sasl => {plain, User, ?PASSWORD}}),
    {ok, Session} = amqp10_client:begin_session_sync(Connection),
    Session.
