//! Decides whether a resync has to read anything, by the revision of the broker's definitions.

use std::time::Duration;

use tokio::time::Instant;

/// A node counts a change a moment before its tables show it. A revision of this age is in the tables.
const SETTLED_AFTER: Duration = Duration::from_secs(1);
/// Everything is read after so many resyncs without a read: a node that was cut off may have answered the last one.
const MOST_SKIPPED: u32 = 30;

#[derive(Debug, Default)]
pub struct Resync {
    /// The broker's revision, and when it was first reported.
    reported: Option<(u64, Instant)>,
    /// The revision that the observed state shows.
    read: Option<u64>,
    skipped: u32,
}

impl Resync {
    /// Records the broker's latest revision; `None` if it reported none.
    pub fn report(&mut self, revision: Option<u64>, now: Instant) {
        if self.reported.map(|(known, _)| known) != revision {
            self.reported = revision.map(|revision| (revision, now));
            self.read = None;
        }
    }

    /// Returns whether the definitions are still those that were read.
    pub fn is_current(&self) -> bool {
        self.read.is_some()
    }

    /// Returns whether this resync needs no read.
    pub fn skip(&mut self) -> bool {
        self.skipped = self.skipped.saturating_add(1);
        self.is_current() && self.skipped <= MOST_SKIPPED
    }

    /// Records that everything was read, from `begin` on.
    pub fn record_read(&mut self, begin: Instant) {
        self.read = self.reported.filter(|(_, since)| *since + SETTLED_AFTER <= begin).map(|(revision, _)| revision);
        self.skipped = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_after(age: Duration, revision: Option<u64>) -> Resync {
        let (mut resync, now) = (Resync::default(), Instant::now());
        resync.report(revision, now);
        assert!(!resync.skip());
        resync.record_read(now + age);
        resync.report(revision, now + age);
        resync
    }

    #[test]
    fn i6_unchanged_definitions_are_seldom_read_again() {
        let mut resync = read_after(SETTLED_AFTER, Some(1));
        assert!((0..MOST_SKIPPED).all(|_| resync.skip()) && !resync.skip());
    }

    #[test]
    fn i5_a_new_young_or_unknown_revision_is_read() {
        assert!(!read_after(Duration::ZERO, Some(1)).skip() && !read_after(SETTLED_AFTER, None).skip());
        for between in [None, Some(2)] {
            let mut resync = read_after(SETTLED_AFTER, Some(1));
            resync.report(between, Instant::now());
            assert!(!resync.skip());
            resync.report(Some(1), Instant::now());
            assert!(!resync.skip(), "a broker that was restored may count the same again");
        }
    }
}
