%% The queues of those virtual hosts in which a count, a leader or a member has changed.
%%
%% The caller sends a digest for each virtual host, from the answer before. Each node hashes its own tables, so that nothing is sent for queues at rest,
%% and any node can answer the next request.
-module(rabbit_entente_changes).

-export([since/1, local/0, revision/0, digests/1]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(TIMEOUT, 5_000).

-type digests() :: #{rabbit_types:vhost() => non_neg_integer()}.

%% `not_served': a node runs that does not have this module yet.
-spec since(#{rabbit_types:vhost() => term()}) -> {ok, map()} | not_served.
since(Known) ->
    Answers = erpc:multicall(rabbit_nodes:list_running(), ?MODULE, local, [], ?TIMEOUT),
    Now = sum([Digests || {ok, {_, Digests}} <- Answers]),
    maybe
        [] ?= [undef || {error, {exception, undef, _}} <- Answers],
        Changed = [Host || Host := Digest <- Known, Digest =/= maps:get(Host, Now, 0)],
        {ok, Nodes, Queues, Reports} ?= rabbit_entente_hosts:queues(Changed),
        %% Of the very states that are returned: those that were hashed a moment ago may differ.
        Returned = sum([digests([{Node, Name, Report} || Name := Report <- Of]) || Node := #{} = Of <- Reports]),
        IsComplete = not lists:member(unknown, maps:values(Reports)),
        {ok, #{nodes => Nodes, revision => common_revision(Answers), queues => Queues,
               digests => #{Host => maps:get(Host, Returned, 0) || IsComplete, Host <- Changed}}}
    else
        _ -> not_served
    end.

%% This node's revision, and its share of each digest.
-spec local() -> {non_neg_integer() | null, digests()}.
local() ->
    Revision = revision(),
    {Revision, digests([{node(), Name, Report} || {Name, Report} <- rabbit_entente_hosts:local()])}.

%% The last entry of the metadata store's log that this node has applied.
-spec revision() -> non_neg_integer() | null.
revision() -> maps:get(last_applied, ra:key_metrics({rabbit_khepri:get_ra_cluster_name(), node()}), null).

%% A digest is a sum, and so the same in any order.
-spec digests([{node(), rabbit_types:r(queue), term()}]) -> digests().
digests(Reports) ->
    lists:foldl(fun({Node, #resource{virtual_host = Host, name = Name}, Report}, Sums) ->
                        Sums#{Host => maps:get(Host, Sums, 0) + erlang:phash2({Node, Name, Report}, 1 bsl 32)}
                end, #{}, Reports).

sum(Shares) -> lists:foldl(fun(Share, Sums) -> maps:merge_with(fun(_, One, Other) -> One + Other end, Share, Sums) end, #{}, Shares).

common_revision(Answers) ->
    case lists:usort([case Answer of {ok, {Revision, _}} -> Revision; _ -> null end || Answer <- Answers]) of
        [Same] -> Same;
        _ -> null
    end.
