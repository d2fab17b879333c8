-module(entente_boot_tests).

-include("../../check.hrl").

only_folders_below_the_root_are_cached_and_the_order_stays_test() ->
    Base = "/tmp/entente_boot_tests." ++ os:getpid(),
    Folders = [Inside, Outside] = [Base ++ "/cached/inside", Base ++ "/outside"],
    [ok = filelib:ensure_path(Folder) || Folder <- Folders],
    ok = code:add_pathsa(Folders),
    Path = code:get_path(),
    try
        ok = entente_boot:cache_path(Base ++ "/cached/"),
        ?assertEqual(Path, code:get_path()),
        %% The first search fills the cache. A module that comes later is found only where the disk is asked again.
        ?assertEqual(error, code:get_object_code(no_such_module)),
        ok = file:write_file(Inside ++ "/late_inside.beam", <<>>),
        ok = file:write_file(Outside ++ "/late_outside.beam", <<>>),
        ?assertEqual(error, code:get_object_code(late_inside)),
        ?assertMatch({late_outside, _, _}, code:get_object_code(late_outside))
    after
        code:del_paths(Folders),
        file:del_dir_r(Base)
    end.
