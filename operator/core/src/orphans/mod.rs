//! Orphans: virtual hosts whose namespace was deleted.

mod empty;
mod retention;
mod status_limits;

use std::collections::BTreeSet;

pub use empty::is_vacant;
pub use retention::{Step, VACANT_AFTER, decide, may_be_vacant, next_due, orphan_tag};
pub use status_limits::{shorten_namespaces, shorten_orphans};

/// A virtual host in the broker's list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaggedVirtualHost {
    /// Name of the virtual host, which is the name of its namespace.
    pub name: String,
    pub tags: BTreeSet<String>,
}
