-module(rabbit_entente_app).
-behaviour(application).

-export([start/2, stop/1]).

start(_Type, _Args) ->
    ok = rabbit_entente_interceptors:add(),
    ok = rabbit_entente_look:start(),
    ok = rabbit_entente_policies:register(),
    %% It is there already if RabbitMQ was stopped and started inside one node.
    _ = logger:add_primary_filter(rabbit_entente_api, {fun rabbit_entente_api:log_filter/2, []}),
    rabbit_entente_sup:start_link().

stop(_State) -> rabbit_entente_look:stop().
