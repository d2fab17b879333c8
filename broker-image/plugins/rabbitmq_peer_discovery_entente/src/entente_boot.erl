%% Boots RabbitMQ with a cached code path (BOOT_MODULE in rabbitmq-env.conf).
%%
%% RabbitMQ puts some 80 folders of plugins at the front of the path, uncached. Erlang would then try to open each of 1,000 modules in all of
%% them, which takes a quarter of a start's processor time.
-module(entente_boot).

-export([boot/0, cache_path/1]).

%% Read-only, so a cached list of its files stays right.
-define(PLUGINS, "/opt/rabbitmq/plugins/").
%% RabbitMQ adds the folders twice while it boots, and has no hook for either moment.
-define(INTERVAL, 30).

-spec boot() -> ok.
boot() ->
    Watcher = spawn(fun() -> watch([]) end),
    try rabbit:boot() after Watcher ! booted end.

watch(Before) ->
    Path = code:get_path(),
    _ = Path =:= Before orelse cache_path(?PLUGINS),
    receive booted -> cache_path(?PLUGINS) after ?INTERVAL -> watch(Path) end.

%% Caches the folders of the code path that are below Root. Their order stays, and so does a folder that is added meanwhile.
-spec cache_path(Root :: string()) -> ok.
cache_path(Root) ->
    code:add_pathsz([Folder || Folder <- code:get_path(), lists:prefix(Root, Folder)], cache).
