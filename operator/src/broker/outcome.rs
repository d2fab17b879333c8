//! How a reconcile of a Broker ends: when the next one is due, or why it stopped or failed.

use std::time::Duration;

use entente_core::resource::NotReady;
use entente_crds::condition::reasons;

use crate::certificates::CertificateError;
use crate::k8s::apply::ApplyError;
use crate::random_password::NoRandomness;

/// The result of a reconcile that did not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Delay until the next reconcile if no watched object changes before; `None` to wait for a change.
    pub requeue_after: Option<Duration>,
}

/// Why a reconcile failed. It is repeated.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A request to the Kubernetes API failed.
    #[error("cannot {what}: {source}")]
    Kubernetes {
        /// The action that failed, such as `write the status`.
        what: &'static str,
        source: Box<kube::Error>,
    },
    /// An object could not be written.
    #[error(transparent)]
    Apply(#[from] ApplyError),
    /// A certificate could not be created.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// No password could be generated.
    #[error(transparent)]
    NoRandomness(#[from] NoRandomness),
    /// The object does not come from the API server, which sets all three.
    #[error("a Broker without name, namespace or uid")]
    NoIdentity,
}

impl Error {
    /// Returns the error of a failed request to the Kubernetes API.
    pub(super) fn kubernetes(what: &'static str, source: kube::Error) -> Self {
        Self::Kubernetes { what, source: Box::new(source) }
    }
}

/// Why the Kubernetes objects of a Broker could not be brought to the desired state.
#[derive(Debug)]
pub enum Stop {
    /// A person has to fix something: the reason is written to the status.
    NotReady(NotReady),
    /// The reconcile failed and is repeated.
    Failed(Error),
}

impl From<ApplyError> for Stop {
    /// Conflicts, missing permissions and values that the API server rejects do not pass by themselves: a person has to fix them.
    fn from(error: ApplyError) -> Self {
        let reason = match &error {
            ApplyError::NotOwned { .. } => reasons::CONFLICT,
            ApplyError::Api { source, .. } => match source.as_ref() {
                kube::Error::Api(status) if status.code == 403 => reasons::FORBIDDEN,
                kube::Error::Api(status) if status.code == 422 || status.code == 400 => reasons::INVALID,
                _ => return Self::Failed(error.into()),
            },
            ApplyError::Serialise { .. } => return Self::Failed(error.into()),
        };
        Self::NotReady(NotReady { reason, message: error.to_string() })
    }
}

impl From<CertificateError> for Stop {
    fn from(error: CertificateError) -> Self {
        Self::Failed(error.into())
    }
}

impl From<NoRandomness> for Stop {
    fn from(error: NoRandomness) -> Self {
        Self::Failed(error.into())
    }
}
