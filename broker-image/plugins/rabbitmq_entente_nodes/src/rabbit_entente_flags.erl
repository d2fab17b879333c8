%% The feature flags that an upgrade has left off. The operator decides when they are enabled, since there is no way back.
-module(rabbit_entente_flags).

-export([disabled/0, enable/0, is_one_release/1]).

-define(TIMEOUT, 5_000).

%% Returns the stable flags that are off. It asks no other node.
-spec disabled() -> [atom()].
disabled() -> lists:sort(maps:keys(rabbit_feature_flags:list(disabled, stable))).

%% Enables all stable flags, if every member runs the same release.
-spec enable() -> ok | {error, binary()}.
enable() ->
    case is_one_release(erpc:multicall(rabbit_nodes:list_members(), rabbit_misc, version, [], ?TIMEOUT)) andalso rabbit_feature_flags:enable_all() of
        ok -> ok;
        false -> {error, <<"not all members run the same release of RabbitMQ">>};
        {error, Reason} -> {error, unicode:characters_to_binary(io_lib:format("~0tp", [Reason]))}
    end.

-spec is_one_release([{ok, Version :: string()} | {error | exit | throw, term()}]) -> boolean().
is_one_release(Answers) ->
    case lists:usort(Answers) of
        [{ok, _}] -> true;
        _ -> false
    end.
