//! Connections to brokers, and the state that was last observed there.
//!
//! Each Broker has one [`BrokerConnection`], shared by all controllers. The connection keeps a [`virtual_host`] cache
//! for each virtual host. Reconciles compare the desired state with this observed state, and send only the differences
//! to the broker. Three sources keep the observed state correct:
//!
//! - A **read** ([`reads`]) replaces the observed state of a virtual host by the broker's answer. The answer may lack
//!   own writes that succeeded during the read, so they are applied to it.
//! - An **own write** ([`writes`]) is applied to the observed state as soon as the broker has confirmed it.
//! - An **event** ([`events`]) never changes the observed state. It causes a read, unless it only reports an own write
//!   ([`own_writes`]).
//!
//! The [`observer`] runs as one task for each connection. It receives the events, reads everything at each resync, and
//! requeues the objects for which a read has found a difference ([`requeue`]).

pub mod access;
pub mod access_refusals;
pub mod adoption;
pub mod batched_reads;
pub mod client_features;
pub mod connection;
pub mod contract_refusals;
pub mod debounce;
mod declaration_limit;
pub mod event_batches;
pub mod events;
pub mod external;
pub mod observer;
pub mod own_writes;
mod poll_intervals;
pub mod pool;
pub mod probe;
pub mod queue_depths;
pub mod queue_names;
pub mod reads;
pub mod replay;
pub mod requeue;
mod resync;
mod slow_declarations;
mod stale_counts;
pub mod users;
pub mod virtual_host;
pub mod writes;

pub use access::NoConnection;
pub use connection::{BrokerConnection, BrokerError};
pub use pool::ConnectionPool;
