%% Finds the quorum queues of this node in which something happens, and keeps their depths and metrics current while it does.
%%
%% Whether anything has happened is in a counter of the queue's Raft log. So no queue at rest is asked, and thousands of them are checked in less than a
%% millisecond. Each active queue has a process of its own, so that a slow one delays no other.
-module(rabbit_entente_activity).
-behaviour(gen_server).

-export([start_link/0, resting/3, pause/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% Milliseconds between two checks of the counters, and between two lists of the queues that this node leads.
-define(CHECK_EVERY, 40).
-define(LIST_EVERY, 500).
%% With very many queues both take long: each gets no more than this fraction of the time.
-define(SHARE, 200).
%% Milliseconds between two samples of an active queue, and what each active queue adds: all together are asked 500 times a second at most.
-define(SAMPLE_EVERY, 250).
-define(EACH, 2).
%% An active queue publishes RabbitMQ's own metrics so often.
-define(TICK_EVERY, 1_000).

%% The counters of a queue, what it had applied at its last sample, and when it ticked last.
-type seen() :: {counters:counters_ref(), Applied :: integer() | none, TickedAt :: integer() | none}.

-record(state, {resting = #{} :: #{atom() => seen()}, active = #{} :: #{pid() => atom()}, last_applied :: pos_integer(),
                took = #{} :: #{list | check => Microseconds :: non_neg_integer()}}).

start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

init([]) ->
    rabbit_entente_depths:init(),
    self() ! list,
    self() ! check,
    {ok, #state{last_applied = element(2, lists:keyfind(last_applied, 1, persistent_term:get(ra_seshat_fields_spec)))}}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

handle_info(list, State) -> {noreply, repeat(list, ?LIST_EVERY, fun list/1, State)};
handle_info(check, State) -> {noreply, repeat(check, ?CHECK_EVERY, fun check/1, State)};
handle_info({'DOWN', _, process, Pid, Reason}, #state{resting = Resting, active = Active0} = State) ->
    {Name, Active} = maps:take(Pid, Active0),
    case Reason of
        {sampled, Seen} -> {noreply, State#state{resting = Resting#{Name => Seen}, active = Active}};
        %% Its depth is unknown until the next list finds the queue again.
        _ ->
            rabbit_entente_depths:forget(Name),
            {noreply, State#state{active = Active}}
    end;
handle_info(_Message, State) -> {noreply, State}.

repeat(Message, Every, Work, #state{took = Took} = State) ->
    {Microseconds, Next} = timer:tc(Work, [State]),
    erlang:send_after(pause(Every, maps:get(Message, Took, 0), Microseconds), self(), Message),
    Next#state{took = Took#{Message => Microseconds}}.

%% Returns the milliseconds until the next round, by the microseconds of the last two. A single slow round was interrupted, and says nothing about the work.
-spec pause(pos_integer(), non_neg_integer(), non_neg_integer()) -> pos_integer().
pause(Every, Before, Last) -> min(10 * Every, max(Every, ?SHARE * min(Before, Last) div 1_000)).

list(#state{resting = Before, active = Active} = State) ->
    %% Ra's tables are missing while the node starts or stops.
    Led = try led(Before) catch _:_ -> #{} end,
    [rabbit_entente_depths:forget(Name) || Name := _ <- Before, not is_map_key(Name, Led)],
    State#state{resting = resting(Led, Before, maps:values(Active))}.

led(Known) ->
    #{Name => Counters || Name <- ets:select(ra_state, [{{'$1', leader, '_'}, [], ['$1']}]),
                          is_map_key(Name, Known) orelse ra_directory:uid_of(quorum_queues, Name) =/= undefined,
                          Counters <- [ra_counters:fetch({Name, node()})], Counters =/= undefined}.

%% Returns the queues to check. A queue that was started again has new counters, and counts as never sampled.
-spec resting(#{atom() => counters:counters_ref()}, #{atom() => seen()}, [atom()]) -> #{atom() => seen()}.
resting(Led, Before, Active) ->
    #{Name => case Before of
                  #{Name := {Counters, _, _} = Seen} -> Seen;
                  _ -> {Counters, none, none}
              end || Name := Counters <- maps:without(Active, Led)}.

check(#state{resting = Resting, last_applied = Place} = State) ->
    lists:foldl(fun activate/2, State, [Name || Name := {Counters, Applied, _} <- Resting, counters:get(Counters, Place) =/= Applied]).

activate(Name, #state{resting = Resting0, active = Active, last_applied = Place} = State) ->
    {Seen, Resting} = maps:take(Name, Resting0),
    Pause = max(?SAMPLE_EVERY, ?EACH * map_size(Active)),
    {Pid, _} = spawn_monitor(fun() -> exit(try {sampled, sample(Name, Seen, Place, Pause)} catch _:_ -> failed end) end),
    State#state{resting = Resting, active = Active#{Pid => Name}}.

sample(Name, {Counters, _, TickedAt}, Place, Pause) ->
    Applied = counters:get(Counters, Place),
    Now = erlang:monotonic_time(millisecond),
    Ticks = TickedAt =:= none orelse Now - TickedAt >= ?TICK_EVERY,
    %% As Ra itself does when a member begins to lead.
    [gen_statem:cast(Name, tick_timeout) || Ticks],
    %% A sender attaches a moment before its first message, which must not wait for the end of a pause.
    [timer:sleep(Pause) || rabbit_entente_depths:update(Name) =:= awake orelse Pause > ?SAMPLE_EVERY],
    case Ticks of
        true -> {Counters, Applied, Now};
        %% It stays active until it has ticked.
        false -> {Counters, none, TickedAt}
    end.
