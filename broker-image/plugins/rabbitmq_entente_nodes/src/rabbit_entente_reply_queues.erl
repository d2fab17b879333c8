%% Queues for replies, which every Client may have.
%%
%% Nearly all libraries use exclusive ones whose name RabbitMQ gives, and reserves: `amq.gen-…' on AMQP 0-9-1, and `amq.dyn…' on AMQP 1.0, where JMS calls
%% them temporary queues. On AMQP 0-9-1, Celery and aio-pika give the name themselves: a UUID, and `amq_' with as many digits.
%%
%% Only the Client that made such a queue can use it. Others can send to it, if they were told its name.
-module(rabbit_entente_reply_queues).

-export([is_allowed/3, is_address/2, is_own_name/1, arguments/1]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(POLICY, <<"entente.replies">>).
%% An argument that RabbitMQ does not know, and keeps.
-define(MARK, {<<"x-entente-replies">>, bool, true}).
-define(MOST, 10_000).
-define(MOST_BYTES, 67_108_864).
%% Milliseconds without a consumer: without a word of the Client, and at most.
-define(IDLE, 1_800_000).
-define(MOST_IDLE, 86_400_000).

%% Returns whether a user may make or use such a queue.
%%
%% A queue that has its name from the Client is made and deleted only through rabbit_entente_declare: by AMQP 1.0 it could be made again, with dead letters.
-spec is_allowed(rabbit_types:username(), rabbit_types:r(queue), atom()) -> boolean().
is_allowed(User, #resource{virtual_host = VirtualHost, name = Name} = Resource, Permission) ->
    Kind = kind(Name),
    case Kind =/= other andalso not (Kind =:= own andalso Permission =:= configure) andalso rabbit_amqqueue:lookup(Resource) of
        false -> false;
        {ok, Queue} -> is_for_replies(Kind, Queue) andalso made_by(Queue) =:= rabbit_entente_mqtt:client_of(User);
        {error, not_found} -> Kind =:= given andalso rabbit_entente_client:is_client(User, VirtualHost) andalso bound(VirtualHost)
    end.

made_by(Queue) -> rabbit_entente_mqtt:client_of(maps:get(user, amqqueue:get_options(Queue), <<>>)).

%% Returns whether everybody may send to an address: a direct reply-to, or such a queue. One that is deleted is no error of who replies to it.
-spec is_address(rabbit_types:vhost(), binary()) -> boolean().
is_address(VirtualHost, Name) ->
    case kind(Name) of
        other -> rabbit_volatile_queue:is(Name);
        Kind ->
            case rabbit_amqqueue:lookup(rabbit_misc:r(VirtualHost, queue, Name)) of
                {ok, Queue} -> is_for_replies(Kind, Queue);
                %% A Queue with partitions has an exchange, and no queue of its name.
                {error, not_found} -> not rabbit_exchange:exists(rabbit_misc:r(VirtualHost, exchange, <<"queue.", Name/binary>>))
            end
    end.

is_for_replies(given, Queue) -> amqqueue:is_exclusive(Queue);
is_for_replies(own, Queue) -> lists:member(?MARK, amqqueue:get_arguments(Queue)).

%% Returns whether a Client may give this name to a queue for replies.
-spec is_own_name(binary()) -> boolean().
is_own_name(Name) -> kind(Name) =:= own.

kind(<<"amq.gen-", _/binary>>) -> given;
kind(<<"amq.dyn-", _/binary>>) -> given;
kind(<<"amq.dyn.gen-", _/binary>>) -> given;
kind(<<"amq_", Digits:32/binary>>) -> of_digits(Digits);
kind(<<A:8/binary, $-, B:4/binary, $-, C:4/binary, $-, D:4/binary, $-, E:12/binary>>) -> of_digits(<<A/binary, B/binary, C/binary, D/binary, E/binary>>);
kind(_) -> other.

of_digits(Text) ->
    case << <<X>> || <<X>> <= Text, not (X >= $0 andalso X =< $9 orelse X >= $a andalso X =< $f) >> of
        <<>> -> own;
        _ -> other
    end.

%% Returns the arguments that such a queue of AMQP 0-9-1 gets.
-spec arguments(rabbit_framing:amqp_table()) -> rabbit_framing:amqp_table().
arguments(Given) ->
    Idle = case lists:keyfind(<<"x-expires">>, 1, Given) of
               {_, _, Time} when is_integer(Time), Time =< ?MOST_IDLE -> Time;
               {_, _, Time} when is_integer(Time) -> ?MOST_IDLE;
               _ -> ?IDLE
           end,
    Bounds = [{<<"x-max-length">>, long, ?MOST}, {<<"x-max-length-bytes">>, long, ?MOST_BYTES}, {<<"x-overflow">>, longstr, <<"reject-publish">>},
              {<<"x-expires">>, long, Idle}, ?MARK],
    Bounds ++ [Argument || {Key, _, _} = Argument <- Given, not lists:keymember(Key, 1, Bounds)].

%% Bounds the queues of AMQP 1.0, which are declared without arguments. An operator's policy, as RabbitMQ calls it, is beside those of the operator.
bound(VirtualHost) ->
    case rabbit_db_rtparams:get({VirtualHost, <<"operator_policy">>, ?POLICY}) of
        undefined ->
            Definition = [{<<"max-length">>, ?MOST}, {<<"max-length-bytes">>, ?MOST_BYTES}, {<<"overflow">>, <<"reject-publish">>}, {<<"expires">>, ?IDLE}],
            ok =:= rabbit_policy:set_op(VirtualHost, ?POLICY, <<"^amq\\.dyn[-.]">>, Definition, 0, <<"classic_queues">>, ?INTERNAL_USER);
        _ -> true
    end.
