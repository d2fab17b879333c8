//! Conditions about ServiceContracts, on the objects that depend on these contracts.

use entente_core::broker_selection::Requester;
use entente_core::contract::brownouts::notices as brownouts;
use entente_core::contract::dependent_conditions::{self, notice};
use entente_core::contract::reference::Reference;
use entente_core::grants::admits;
use entente_crds::grant::Verb;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::ObjectRef;

use super::context::SharedContext;

/// Sets the conditions about the contract versions that an object of `namespace` depends on.
///
/// A contract that grants the object nothing is left out, so that the object learns nothing about this contract (invariant I3).
pub fn set_conditions(
    shared: &SharedContext,
    namespace: &str,
    references: impl IntoIterator<Item = (Reference, Verb)>,
    conditions: &mut Vec<Condition>,
    generation: Option<i64>,
    now: Timestamp,
) {
    let labels = shared.labels(namespace);
    let asker = Requester { namespace, labels: labels.as_ref() };
    let (mut deprecations, mut brownout_notices) = (Vec::new(), Vec::new());
    for (reference, verb) in references {
        let contract = shared.contracts.get(&ObjectRef::new(&reference.contract).within(&reference.namespace));
        let granted = contract.filter(|contract| admits(&contract.spec.grants, &reference.namespace, asker, verb));
        let Some(contract) = granted else { continue };
        deprecations.extend(notice(&reference, &contract));
        brownout_notices.extend(brownouts::notice(&reference, &contract, now));
    }
    dependent_conditions::set_condition(conditions, deprecations, generation, now);
    brownouts::set_condition(conditions, brownout_notices, generation, now);
}
