%% Calls a module's look/1 again and again, in a process that has the module's name.
-module(rabbit_entente_periodic).
-behaviour(gen_server).

-export([start_link/2, in_both/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% Each look is given what the one before returned. That is [] for the first, and after one that failed, as any may while the node starts or stops.
-spec start_link(module(), Milliseconds :: pos_integer()) -> gen_server:start_ret().
start_link(Module, Every) -> gen_server:start_link({local, Module}, ?MODULE, {Module, Every}, []).

init({Module, Every}) ->
    self() ! look,
    {ok, {Module, Every, []}}.

handle_call(_Request, _From, State) -> {reply, {error, unknown}, State}.

handle_cast(_Request, State) -> {noreply, State}.

handle_info(look, {Module, Every, Before}) ->
    Now = try
        Module:look(Before)
    catch Class:Reason:Stack ->
        logger:debug("a look of ~ts failed, and is repeated: ~0P", [Module, {Class, Reason, Stack}, 30]),
        []
    end,
    erlang:send_after(Every, self(), look),
    {noreply, {Module, Every, Now}};
handle_info(_Message, State) -> {noreply, State}.

%% Returns what two looks have both found. Unlike a filter by lists:member/2, `--' takes no quadratic time.
-spec in_both([Found], [Found]) -> [Found].
in_both(Before, Now) -> Now -- (Now -- Before).
