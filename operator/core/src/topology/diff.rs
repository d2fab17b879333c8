//! `(desired, observed) → plan` for the broker objects of one Kubernetes object.

use super::conflict::{Conflict, check_exchange, check_queue};
use super::desired::{Claim, Desired};
use super::model::{Binding, DestinationKind};
use super::names::hash_exchange;
use super::observed::{ObservedQueue, ObservedVirtualHost};
use super::plan::{Action, Plan};
use super::virtual_host::DEAD_LETTER_EXCHANGE;

/// Returns the plan that leads from the observed to the desired state.
///
/// Order of the steps:
///
/// 1. Policies come before queues: a queue must not accept a single message without its limits.
/// 2. The dead-letter queue and its binding come before the queue whose dead letters they take: a classic queue drops a dead
///    letter that has no destination.
/// 3. Queues and exchanges come before the other bindings.
/// 4. New bindings are added before old ones are removed. So a message that matches both is never lost, and a queue that two
///    bindings lead to gets one copy.
/// 5. Surplus objects are deleted last.
pub fn diff(desired: &Desired, observed: &ObservedVirtualHost) -> Result<Plan, Conflict> {
    let Desired {
        exchanges,
        queues,
        policies,
        absent_policies: no_policies,
        claims,
        hash_exchanges,
        stranded_queues: stranded,
        surplus_queues,
        surplus_exchanges,
    } = desired;
    if let Some(name) = stranded.iter().find(|name| observed.queues.contains_key(*name)) {
        let differences = "it is not of the declared number of partitions, and may hold messages".to_owned();
        return Err(Conflict { what: "queue", name: name.clone(), differences });
    }
    let mut plan = Plan::default();
    plan.step(
        policies
            .iter()
            .filter(|policy| observed.policies.get(&policy.name) != Some(policy))
            .map(|policy| Action::PutPolicy(policy.clone()))
            .collect(),
    );
    let mut declarations = Vec::new();
    for exchange in exchanges {
        match observed.exchanges.get(&exchange.name) {
            None => declarations.push(Action::DeclareExchange(exchange.clone())),
            Some(existing) => check_exchange(exchange, existing)?,
        }
    }
    for queue in queues {
        match observed.queues.get(&queue.name) {
            None => declarations.push(Action::DeclareQueue(queue.clone())),
            Some(existing) => check_queue(queue, existing)?,
        }
    }
    let (mut binds, mut rest) = (Vec::new(), Vec::new());
    for Claim { scope, bindings } in claims {
        let waiting = |binding: &Binding| missing_end(binding, desired, observed).is_some();
        let bindings = bindings.iter().map(|binding| redirect_to_partitions(binding, observed)).collect();
        diff_claim(&Claim { scope: scope.clone(), bindings }, waiting, observed, &mut binds, &mut rest);
    }
    let (dead_letters, binds): (Vec<_>, Vec<_>) = binds.into_iter().partition(leads_dead_letters);
    let (targets, others) = declarations.into_iter().partition(|declared| is_dead_letter_target(declared, &dead_letters));
    plan.step(targets);
    plan.step(dead_letters);
    plan.step(others);
    // The bindings of hash exchanges come before the bindings that lead to these exchanges.
    for hash_exchange in hash_exchanges {
        plan.steps.extend(hash_exchange.plan_bindings(observed).steps);
        rest.extend(hash_exchange.unbind_actions(observed));
    }
    plan.step(binds);
    rest.extend(
        no_policies
            .iter()
            .filter(|name| observed.policies.contains_key(*name))
            .map(|name| Action::DeletePolicy { name: name.clone() }),
    );
    rest.extend(
        surplus_queues
            .iter()
            .filter(|name| observed.queues.get(*name).is_some_and(is_known_to_be_empty))
            .map(|name| Action::DeleteQueue { name: name.clone() }),
    );
    rest.extend(
        surplus_exchanges
            .iter()
            .filter(|name| observed.exchanges.contains_key(*name))
            .map(|name| Action::DeleteExchange { name: name.clone() }),
    );
    plan.step(rest);
    Ok(plan)
}

/// Redirects a binding to a Queue with partitions. The broker has no queue of that Queue's name, so the binding leads to
/// the exchange that distributes messages to the partitions.
fn redirect_to_partitions(binding: &Binding, observed: &ObservedVirtualHost) -> Binding {
    let exchange = hash_exchange(&binding.destination);
    let has_partitions = binding.destination_kind == DestinationKind::Queue
        && !observed.queues.contains_key(&binding.destination)
        && observed.exchanges.contains_key(&exchange);
    if has_partitions {
        return Binding { destination: exchange, destination_kind: DestinationKind::Exchange, ..binding.clone() };
    }
    binding.clone()
}

fn leads_dead_letters(action: &Action) -> bool {
    matches!(action, Action::Bind(binding) if binding.source == DEAD_LETTER_EXCHANGE)
}

/// Returns whether one of these bindings leads to this queue.
fn is_dead_letter_target(declared: &Action, binds: &[Action]) -> bool {
    let Action::DeclareQueue(queue) = declared else { return false };
    binds.iter().any(|bind| matches!(bind, Action::Bind(binding) if binding.leads_to_queue(&queue.name)))
}

/// Returns the bindings that cannot be created yet, because their source or destination has another owner and does not
/// exist.
pub fn waiting_bindings<'a>(desired: &'a Desired, observed: &ObservedVirtualHost) -> Vec<&'a Binding> {
    let all = desired.claims.iter().flat_map(|claim| &claim.bindings);
    all.filter(|binding| missing_end(binding, desired, observed).is_some()).collect()
}

/// Returns the name of the queue or exchange that a binding needs and that does not exist. The broker would refuse such a
/// binding, and the whole plan would fail. The status reports the missing object.
fn missing_end<'a>(binding: &'a Binding, desired: &Desired, observed: &ObservedVirtualHost) -> Option<&'a str> {
    let Binding { source, destination, destination_kind, routing_key: _, arguments: _ } = binding;
    let is_exchange =
        |name: &String| observed.has_exchange(name) || desired.exchanges.iter().any(|exchange| exchange.name == *name);
    let is_there = match destination_kind {
        DestinationKind::Queue => {
            observed.queues.contains_key(destination)
                || observed.exchanges.contains_key(&hash_exchange(destination))
                || desired.queues.iter().any(|queue| queue.name == *destination)
        }
        DestinationKind::Exchange => is_exchange(destination),
    };
    if !is_there {
        return Some(destination);
    }
    (!is_exchange(source)).then_some(source)
}

/// Returns whether a queue has no messages. An unknown count is not zero (invariant I5).
fn is_known_to_be_empty(queue: &ObservedQueue) -> bool {
    queue.counts.is_some_and(|counts| counts.messages() == 0)
}

fn diff_claim(
    claim: &Claim,
    waiting: impl Fn(&Binding) -> bool,
    observed: &ObservedVirtualHost,
    binds: &mut Vec<Action>,
    unbinds: &mut Vec<Action>,
) {
    let Claim { scope, bindings } = claim;
    for binding in bindings.iter().filter(|binding| !waiting(binding) && !observed.bindings.contains(binding)) {
        binds.push(Action::Bind(binding.clone()));
    }
    // An old binding stays until the binding that replaces it can be created.
    let has_no_waiting_successor = |existing: &Binding| {
        !bindings
            .iter()
            .any(|binding| binding.source == existing.source && binding.routing_key == existing.routing_key && waiting(binding))
    };
    let surplus =
        scope.of(observed).into_iter().filter(|existing| !bindings.contains(existing) && has_no_waiting_successor(existing));
    unbinds.extend(surplus.cloned().map(Action::Unbind));
}

#[cfg(test)]
#[path = "diff_tests.rs"]
mod tests;
