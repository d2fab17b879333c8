//! Remembers that a broker took long to declare a queue. Nodes that lack processor time can still answer a probe quickly.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::connection::lock;

/// Normally a declaration takes some hundredths of a second, and a second among thousands.
const SLOW: Duration = Duration::from_secs(5);
/// Longer than the time between two probes of a Broker.
const RECENT: Duration = Duration::from_secs(20);

/// When the last slow declaration ended.
#[derive(Debug, Default)]
pub struct SlowDeclarations(Mutex<Option<Instant>>);

impl SlowDeclarations {
    /// Records a declaration, whatever its outcome.
    pub fn record(&self, begin: Instant, end: Instant) {
        if end.duration_since(begin) >= SLOW {
            *lock(&self.0) = Some(end);
        }
    }

    pub fn are_recent(&self, now: Instant) -> bool {
        lock(&self.0).is_some_and(|end| now.duration_since(end) < RECENT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_declaration_counts_for_a_while_whatever_follows_it() {
        let (declarations, begin) = (SlowDeclarations::default(), Instant::now());
        declarations.record(begin, begin + SLOW / 2);
        assert!(!declarations.are_recent(begin + SLOW));
        declarations.record(begin, begin + SLOW);
        declarations.record(begin + SLOW, begin + SLOW);
        assert!(declarations.are_recent(begin + RECENT) && !declarations.are_recent(begin + SLOW + RECENT));
    }
}
