//! Policies that queues with default settings share.
//!
//! Settings that can change must be set by a *policy*: RabbitMQ fixes queue arguments for the life of a queue. But at each
//! write of a policy RabbitMQ matches every policy against every queue of the virtual host. So with one policy for each
//! queue, each change costs queues × policies. Therefore queues with default settings share these policies, and only a
//! queue with other settings has its own.

use entente_crds::QueueSpec;
use serde_json::json;

use super::model::{Arguments, Policy};
use super::reserved_names::is_derived;

/// Pattern for the queues of Queues (partitions included) and Subscriptions, without dead-letter queues. See
/// [`super::names`].
const QUEUES: &str = "^([^.]+|part\\.[^.]+\\.[0-9]+|subscription\\.[^.]+\\.[^.]+)$";
/// Pattern for dead-letter queues.
const DEAD_LETTER_QUEUES: &str = "^([^.]+|topic\\.[^.]+|subscription\\.[^.]+\\.[^.]+)\\.dead$";
/// Policy of quorum queues with default settings.
pub const DEFAULT_POLICY: &str = "entente.default";
/// Policy of classic queues with default settings.
pub const DEFAULT_CLASSIC_POLICY: &str = "entente.default-classic";
/// Policy of the dead-letter queues that Entente creates.
pub const DEAD_LETTER_POLICY: &str = "entente.dead-letters";
/// Priority of a policy for one queue: higher than that of the shared policies.
pub const OWN_POLICY_PRIORITY: i64 = 10;

/// Returns the settings of a quorum queue with `spec: {}`.
///
/// `at-least-once` dead lettering needs `reject-publish`. Without both settings, a dead letter could be lost on its way
/// when a node fails (invariant I1).
pub fn default_settings() -> Arguments {
    Arguments::from([
        ("overflow".to_owned(), json!("reject-publish")),
        ("dead-letter-strategy".to_owned(), json!("at-least-once")),
        ("delivery-limit".to_owned(), json!(QueueSpec::DEFAULT_DELIVERY_LIMIT)),
    ])
}

/// Returns the settings of a classic queue with default settings.
pub fn default_classic_settings() -> Arguments {
    Arguments::from([("overflow".to_owned(), json!("reject-publish"))])
}

pub fn shared_policies() -> [Policy; 3] {
    [
        Policy {
            name: DEFAULT_POLICY.to_owned(),
            pattern: QUEUES.to_owned(),
            apply_to: "quorum_queues".to_owned(),
            priority: 0,
            definition: default_settings(),
        },
        Policy {
            name: DEFAULT_CLASSIC_POLICY.to_owned(),
            pattern: QUEUES.to_owned(),
            apply_to: "classic_queues".to_owned(),
            priority: 0,
            definition: default_classic_settings(),
        },
        dead_letter_policy(DEAD_LETTER_POLICY, DEAD_LETTER_QUEUES),
    ]
}

/// Returns whether the shared policies match the queues of an object with this name at the broker. They leave out other names
/// with a dot, which somebody may have declared by hand, or chosen by `spec.queueName`.
pub fn is_covered(name: &str) -> bool {
    !name.contains('.') || is_derived(name)
}

/// Returns the policy that the dead-letter queues share which are not [covered](is_covered).
pub fn dotted_dead_letter_policy() -> Policy {
    Policy { priority: -1, ..dead_letter_policy("entente.dead-letters-dotted", "\\..*\\.dead$") }
}

fn dead_letter_policy(name: &str, pattern: &str) -> Policy {
    Policy {
        name: name.to_owned(),
        pattern: pattern.to_owned(),
        apply_to: "quorum_queues".to_owned(),
        priority: 0,
        // A dead letter must stay however often a consumer returns it: there is no further queue for it.
        definition: Arguments::from([("overflow".to_owned(), json!("reject-publish")), ("delivery-limit".to_owned(), json!(-1))]),
    }
}
