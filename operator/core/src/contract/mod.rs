//! Decides about ServiceContracts: when a version is activated, whether it is compatible, who uses it, and when it ends.
//!
//! - [`validate`]: the rules for the spec.
//! - [`config_maps`]: schemas in ConfigMaps.
//! - [`versions_to_compare`], [`compatibility`], [`assessment`]: which versions are compared, their problems, and the result. The
//!   crate `entente_schemas` compares the schemas.
//! - [`transitions`], [`lifecycle`]: the next state of each version.
//! - [`brownouts`]: short rehearsals of a version's retirement.
//! - [`desired`]: the broker objects of a contract.
//! - [`usage`], [`refused_clients`]: who uses a version, and whom the broker refused access to one.
//! - [`reference`](mod@reference), [`dependent_conditions`]: dependents of a contract, and the conditions that warn them.
//! - [`assurances`]: measurements by probes.
//! - [`checks`]: checks of messages against the schemas.

pub mod assessment;
pub mod assurances;
pub mod brownouts;
pub mod checks;
pub mod compatibility;
pub mod config_maps;
pub mod convert;
pub mod dependent_conditions;
pub mod desired;
pub mod documents;
pub mod lifecycle;
pub mod reference;
pub mod refused_clients;
pub mod resource;
pub mod review;
pub mod schema_errors;
mod status_diff;
#[cfg(test)]
mod testing;
pub mod transitions;
pub mod usage;
pub mod validate;
pub mod versions_to_compare;

use entente_schemas::Direction;
use serde::{Deserialize, Serialize};

/// What the owner of a contract does in an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// The owner sends. Readers of the old version must be able to read messages of the new one.
    Send,
    /// The owner receives. Messages from senders of the old version must stay valid.
    Receive,
}

impl Action {
    /// Returns the direction in which a new version of the operation must be compatible.
    pub const fn direction(self) -> Direction {
        match self {
            Self::Send => Direction::Forward,
            Self::Receive => Direction::Backward,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn direction_follows_the_operation() {
        assert_eq!(Action::Send.direction(), Direction::Forward);
        assert_eq!(Action::Receive.direction(), Direction::Backward);
    }
}
