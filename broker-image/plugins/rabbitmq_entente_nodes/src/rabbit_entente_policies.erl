%% Skips RabbitMQ's work for a policy that concerns no queue and no exchange.
%%
%% Whenever a policy is set or deleted, RabbitMQ matches every policy with every queue of the virtual host. So N queues with a policy each take N^3 steps.
%% The operator sets such a policy before it declares the queue, and deletes it after the queue. Every other change is left to RabbitMQ.
-module(rabbit_entente_policies).
-behaviour(rabbit_runtime_parameter).

-export([register/0]).
-export([validate/5, notify/5, notify_clear/4]).

-include_lib("rabbit_common/include/rabbit.hrl").

-define(TIMEOUT, 1_000).

-spec register() -> ok.
register() -> rabbit_registry:register(runtime_parameter, <<"policy">>, ?MODULE).

validate(Host, Component, Name, Term, User) -> rabbit_policy:validate(Host, Component, Name, Term, User).

notify(Host, Component, Name, Term, User) ->
    case may_skip(Host, Name) of
        true -> rabbit_event:notify(policy_set, event(Host, Name, User) ++ rabbit_data_coercion:atomize_keys(Term));
        false -> rabbit_policy:notify(Host, Component, Name, Term, User)
    end.

notify_clear(Host, Component, Name, User) ->
    case may_skip(Host, Name) of
        true -> rabbit_event:notify(policy_cleared, event(Host, Name, User));
        false -> rabbit_policy:notify_clear(Host, Component, Name, User)
    end.

event(Host, Name, User) -> [{name, Name}, {vhost, Host}, {user_who_performed_action, User}].

%% A queue takes its policy from the node that declares it, so all nodes must know of the change first.
may_skip(Host, Name) ->
    try
        lists:all(fun(Answer) -> Answer =:= {ok, ok} end, erpc:multicall([node() | nodes()], rabbit_khepri, fence, [?TIMEOUT], ?TIMEOUT))
            andalso not concerns_any(Host, Name)
    catch _:_ -> false
    end.

%% Returns whether a queue or an exchange has the policy, or matches it.
concerns_any(Host, Name) ->
    Policies = [Policy || Policy <- [rabbit_policy:lookup(Host, Name)], Policy =/= not_found],
    Concerns = fun(Object) -> rabbit_policy:name(Object) =:= Name orelse rabbit_policy:match_all(subject(Object), Policies) =/= [] end,
    lists:any(Concerns, rabbit_db_queue:get_all(Host) ++ rabbit_db_exchange:get_all(Host)).

subject(#exchange{name = Name}) -> Name;
subject(Queue) -> Queue.
