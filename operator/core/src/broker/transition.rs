//! The content of an Event about a Broker.

/// A change that the operator publishes as an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// Whether the Event has the type `Warning`.
    pub warning: bool,
    /// The pod that the Event is about, if any.
    pub pod: Option<String>,
    pub reason: String,
    pub note: String,
}
