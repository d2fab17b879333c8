%% Looks into quorum queues. Nothing is taken: delivery counts and order stay as they are.
%%
%% `rabbit_quorum_queue:peek/2' walks from the head again for each message, inside the queue's process. Here that process walks once, and tells
%% no more than where the messages are in its log. They are read from there outside it.
-module(rabbit_entente_peek).

-export([list/2, read/3, received/2, walk/2, oldest/1, cut/2]).

-export_type([entry/0]).

-define(TIMEOUT, 5_000).
%% Fields of the state's record, which is private to rabbit_fifo. A test of this module compares the walk with rabbit_fifo's own.
-define(MESSAGES, 3).
-define(RETURNS, 5).
-define(DELAYED, 18).

%% A message: its place in the log, what the queue knows of it, and when it is tried again if it waits for that.
-type entry() :: {Due :: ready | non_neg_integer(), ra:index(), Header :: term()}.

%% The first messages in the order of their delivery, then those that wait for a retry.
-spec list(rabbit_types:r(queue), pos_integer()) -> {ok, ra:server_id(), [entry()]} | {error, not_found | not_quorum | no_leader}.
list(Name, Most) ->
    case rabbit_amqqueue:lookup(Name) of
        {ok, Queue} ->
            case amqqueue:get_type(Queue) of
                rabbit_quorum_queue -> ask(amqqueue:get_pid(Queue), Most);
                _ -> {error, not_quorum}
            end;
        {error, not_found} -> {error, not_found}
    end.

ask(Member, Most) ->
    case ra:leader_query(Member, {?MODULE, walk, [Most]}, ?TIMEOUT) of
        {ok, {_, Entries}, Leader} when is_list(Entries), is_tuple(Leader) -> {ok, Leader, Entries};
        _ -> {error, no_leader}
    end.

%% Called inside the queue's process: what it does here is bounded.
-spec walk(pos_integer(), rabbit_fifo:state()) -> [entry()].
walk(Most, State) ->
    Returned = take(Most, fun returned/1, element(?RETURNS, State)),
    Ready = Returned ++ take(Most - length(Returned), fun rabbit_fifo_pq:out/1, element(?MESSAGES, State)),
    Delayed = take(Most - length(Ready), fun delayed/1, gb_trees:iterator(element(2, element(?DELAYED, State)))),
    [entry(ready, Message) || Message <- Ready] ++ [entry(Due, Message) || {Due, Message} <- Delayed].

%% Returns the place of the oldest ready message. Called inside the queue's process.
-spec oldest(rabbit_fifo:state()) -> ra:index() | none.
oldest(State) ->
    case walk(1, State) of
        %% Numbers sort before the `undefined' of a queue that has only returned messages.
        [{ready, Next, _}] -> min(Next, rabbit_fifo_pq:get_lowest_index(element(?MESSAGES, State)));
        _ -> none
    end.

take(0, _, _) -> [];
take(Most, Next, From) ->
    case Next(From) of
        empty -> [];
        {Message, Rest} -> [Message | take(Most - 1, Next, Rest)]
    end.

returned(Returns) ->
    case lqueue:out(Returns) of
        {{value, Message}, Rest} -> {Message, Rest};
        {empty, _} -> empty
    end.

delayed(Iterator) ->
    case gb_trees:next(Iterator) of
        {[Due | _], Message, Rest} -> {{Due, Message}, Rest};
        none -> empty
    end.

%% A small message is packed into one number.
entry(Due, Packed) when is_integer(Packed) -> {Due, Packed band (1 bsl 44 - 1), Packed bsr 44 band (1 bsl 15 - 1)};
entry(Due, [Index | Header]) -> {Due, Index, Header}.

%% The messages as a receiver over AMQP 1.0 would get them, without those that are gone meanwhile. Bodies end after so many bytes.
-spec read(ra:server_id(), [entry()], non_neg_integer()) -> [map()].
read({_, Node} = Leader, Entries, Bytes) when Node =:= node() ->
    Indexes = lists:usort([Index || {_, Index, _} <- Entries]),
    {ok, {Found, _}} = ra_server_proc:read_entries(Leader, Indexes, undefined, ?TIMEOUT),
    [message(Entry, Message, Bytes) || {_, Index, _} = Entry <- Entries, #{Index := Logged} <- [Found], Message <- logged(Logged)];
%% Files of the log can be read on their node alone.
read({_, Node} = Leader, Entries, Bytes) -> erpc:call(Node, ?MODULE, read, [Leader, Entries, Bytes], 2 * ?TIMEOUT).

%% Returns when the broker received the message at a place in the log of a member on this node; null if the message is gone.
-spec received(ra:server_id(), ra:index()) -> non_neg_integer() | null.
received(Member, Index) ->
    try
        {ok, {#{Index := Logged}, _}} = ra_server_proc:read_entries(Member, [Index], undefined, ?TIMEOUT),
        or_null(mc:get_annotation(rts, hd(logged(Logged))))
    catch
        _:_ -> null
    end.

logged({_Index, _Term, Command}) -> logged(Command);
logged({'$usr', _, Command, _}) -> logged(Command);
logged({e, _, Message, _}) -> [Message];
logged({enqueue, _, _, Message}) -> [Message];
logged({requeue, _, _, _, _, Message}) -> [Message];
logged(_) -> [].

message({Due, Index, Header}, Logged, Bytes) ->
    Message = rabbit_fifo:annotate_msg(Header, Logged),
    Encoded = iolist_to_binary(mc:protocol_state(mc:convert(mc_amqp, Message))),
    #{index => Index,
      %% By receivers that gave the message back, or ended before they settled it.
      acquired => case Header of #{acquired_count := Count} -> Count; _ -> 0 end,
      due => case Due of ready -> null; _ -> Due end,
      received => or_null(mc:get_annotation(rts, Message)),
      deaths => deaths(mc:get_annotation(deaths, Message)),
      size => byte_size(Encoded),
      message => base64:encode(cut(Encoded, Bytes))}.

or_null(undefined) -> null;
or_null(Value) -> Value.

%% Latest first. The message has them, too, in a form that few clients can read.
deaths(Deaths) when is_list(Deaths) ->
    [#{queue => Queue, reason => Reason, count => Count, first => First, last => Last}
     || {{Queue, Reason}, {death, _, _, Count, #{first_time := First, last_time := Last}}} <- Deaths];
deaths(_) -> [].

%% Shortens the body of a message that is longer.
-spec cut(binary(), non_neg_integer()) -> binary().
cut(Encoded, Bytes) when byte_size(Encoded) =< Bytes -> Encoded;
cut(Encoded, Bytes) ->
    {Sections, _} = lists:mapfoldl(fun shorten/2, Bytes, amqp10_framing:decode_bin(Encoded)),
    iolist_to_binary([amqp10_framing:encode_bin(Section) || Section <- Sections]).

shorten({'v1_0.data', Content}, Left) ->
    Binary = iolist_to_binary(Content),
    Kept = min(Left, byte_size(Binary)),
    {{'v1_0.data', binary:part(Binary, 0, Kept)}, Left - Kept};
shorten({'v1_0.amqp_value', {Type, Content}}, Left) when is_binary(Content), Type =:= utf8 orelse Type =:= binary ->
    Kept = min(Left, byte_size(Content)),
    %% A character may be cut in two: what is left is no text any more.
    {{'v1_0.amqp_value', {binary, binary:part(Content, 0, Kept)}}, Left - Kept};
shorten({'v1_0.amqp_value', _}, Left) -> {{'v1_0.amqp_value', null}, Left};
shorten({'v1_0.amqp_sequence', _}, Left) -> {{'v1_0.amqp_sequence', []}, Left};
shorten(Section, Left) -> {Section, Left}.
