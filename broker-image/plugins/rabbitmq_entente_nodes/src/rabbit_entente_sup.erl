-module(rabbit_entente_sup).
-behaviour(supervisor).

-export([start_link/0, init/1]).

start_link() -> supervisor:start_link({local, ?MODULE}, ?MODULE, []).

init([]) ->
    {ok, {#{strategy => one_for_one, intensity => 5, period => 10},
          [#{id => Module, start => {Module, start_link, []}}
           || Module <- [rabbit_entente_activity, rabbit_entente_dead_letters, rabbit_entente_elections, rabbit_entente_events,
                         rabbit_entente_failed_declarations, rabbit_entente_pace, rabbit_entente_refusals, rabbit_entente_ticktime]]}}.
