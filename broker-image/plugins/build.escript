#!/usr/bin/env escript
%% build.escript SOURCE_DIR OUTPUT_DIR
%%
%% Compiles each plugin in SOURCE_DIR to OUTPUT_DIR/<name>-<version>/ebin, as RabbitMQ loads it, and runs its eunit
%% tests (its folder test, which go nowhere). RabbitMQ's own libraries come from ERL_LIBS.
%% No rebar, no erlang.mk: neither is in the images this builds in, and there are no dependencies to fetch.
-mode(compile).

-define(OPTIONS, [return_errors, return_warnings, report, warnings_as_errors, debug_info, deterministic]).

main([Sources, Output]) ->
    %% All are compiled before one is checked: they call each other.
    Plugins = [build(Source, Output) || Source <- filelib:wildcard(filename:join(Sources, "rabbitmq_*"))],
    [check_calls(App, Modules) || {App, _, _, Modules} <- Plugins],
    [test(App, Source, Ebin) || {App, Source, Ebin, _} <- Plugins];
main(_) ->
    io:format(standard_error, "usage: build.escript SOURCE_DIR OUTPUT_DIR~n", []),
    halt(2).

build(Source, Output) ->
    [AppSrc] = filelib:wildcard(filename:join([Source, "src", "*.app.src"])),
    {ok, [{application, App, Keys}]} = file:consult(AppSrc),
    Plugin = atom_to_list(App) ++ "-" ++ proplists:get_value(vsn, Keys),
    Ebin = filename:join([Output, Plugin, "ebin"]),
    Modules = compile(filename:join(Source, "src"), Ebin),
    %% RabbitMQ loads a plugin only in the minor releases that it names.
    Required = lists:keystore(broker_version_requirements, 1, Keys, {broker_version_requirements, [rabbitmq_minor() ++ ".0"]}),
    %% RabbitMQ looks for boot steps in the modules that this list names, and nowhere else.
    Spec = {application, App, lists:keystore(modules, 1, Required, {modules, Modules})},
    ok = file:write_file(filename:join(Ebin, atom_to_list(App) ++ ".app"), io_lib:format("~p.~n", [Spec])),
    io:format("~ts: ~b modules~n", [Plugin, length(Modules)]),
    {App, Source, Ebin, Modules}.

compile(From, To) ->
    ok = filelib:ensure_path(To),
    true = code:add_patha(To),
    %% Relative paths in the compiled modules: the same sources give the same bytes wherever they are built.
    lists:sort([compile_file(File, To) || File <- lists:sort(filelib:wildcard(filename:join(From, "*.erl")))]).

compile_file(File, To) ->
    case compile:file(File, [{outdir, To} | ?OPTIONS]) of
        {ok, Module, _Warnings} -> Module;
        _ -> fail("~ts does not compile", [File])
    end.

rabbitmq_minor() ->
    _ = application:load(rabbit),
    {ok, Version} = application:get_key(rabbit, vsn),
    [Major, Minor | _] = string:split(Version, ".", all),
    Major ++ "." ++ Minor.

%% The plugins call internal functions, which any release may take away. Erlang would tell only at the moment of the call.
check_calls(App, Modules) ->
    case [io_lib:format("~n  ~ts:~ts/~b, called by ~ts", [M, F, A, Module])
          || Module <- Modules, {M, F, A} <- imports(Module), not exists(M, F, A)] of
        [] -> ok;
        Missing ->
            fail("this RabbitMQ ~ts or its Erlang lacks functions that ~ts needs:~ts~nBuild on the default BROKER_BASE, or adapt the plugin.",
                 [rabbitmq_minor(), App, Missing])
    end.

exists(M, F, A) ->
    _ = code:ensure_loaded(M),
    erlang:is_builtin(M, F, A) orelse erlang:function_exported(M, F, A).

imports(Module) ->
    {ok, {_, [{imports, Imports}]}} = beam_lib:chunks(code:which(Module), [imports]),
    Imports.

test(App, Source, Ebin) ->
    TestDir = filename:join(Source, "test"),
    case filelib:is_dir(TestDir) andalso code:which(eunit) of
        false -> ok;
        %% Debian's Erlang has it; other images may not. Their build must not fail for the lack of a test library.
        non_existing -> io:format("~ts: NOT TESTED, this Erlang has no eunit~n", [App]);
        _ ->
            Beams = filename:join(filename:dirname(filename:dirname(Ebin)), "test"),
            _ = application:load(App),
            Modules = [M || M <- compile(TestDir, Beams), lists:suffix("_tests", atom_to_list(M))],
            case eunit:test(Modules, [{print_depth, 100}]) of
                ok -> ok;
                error -> fail("tests of ~ts failed", [App])
            end
    end.

fail(Format, Args) ->
    io:format(standard_error, "build.escript: " ++ Format ++ "~n", Args),
    halt(1).
