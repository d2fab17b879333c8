//! Reviews the durations in a contract.

use entente_crds::service_contract::ServiceContractSpec;

use crate::admission_result::AdmissionResult;
use crate::contract::convert::rules;
use crate::contract::{assurances, brownouts};

/// Refuses invalid durations.
pub(super) fn review(spec: &ServiceContractSpec, result: &mut AdmissionResult) {
    // An invalid notice also makes the brown-outs invalid, and is reported once.
    if let Err(problem) = rules(&spec.lifecycle).map(drop).and_then(|()| brownouts::rules(&spec.lifecycle).map(drop)) {
        result.refuse(problem);
    }
    if let Some(Err(problem)) = spec.assurances.as_ref().map(assurances::targets) {
        result.refuse(problem);
    }
}
