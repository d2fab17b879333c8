//! Declares fewer queues at once while the broker is slow.
//!
//! Nodes that lack processor time gain little by more requests at once. Each one takes longer, and so do those of
//! other namespaces (invariant I7).

use std::sync::Mutex;
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};

use super::connection::lock;
use super::writes::WRITES_OF_VIRTUAL_HOST;

const MOST: usize = WRITES_OF_VIRTUAL_HOST;
/// One declaration computes while the other waits for the disk.
const LEAST: usize = 2;
/// A declaration that takes longer lowers the limit by one, and any other raises it. Alone, one takes some hundredths of a second.
const SLOW: Duration = Duration::from_millis(500);

/// The limit of concurrent declarations in one virtual host.
#[derive(Debug)]
pub struct DeclarationLimit {
    permits: Semaphore,
    limit: Mutex<usize>,
}

/// Permission for one declaration. Dropped without an [`end`](Self::end), it leaves the limit as it is.
pub struct Declaration<'a> {
    of: &'a DeclarationLimit,
    permit: SemaphorePermit<'a>,
}

impl Default for DeclarationLimit {
    fn default() -> Self {
        Self { permits: Semaphore::new(MOST), limit: Mutex::new(MOST) }
    }
}

impl DeclarationLimit {
    /// Waits until a declaration may begin. The semaphore is never closed; if it were, work without a limit would still be right.
    pub async fn begin(&self) -> Option<Declaration<'_>> {
        self.permits.acquire().await.ok().map(|permit| Declaration { of: self, permit })
    }
}

impl Declaration<'_> {
    /// Adapts the limit to the time that the broker took.
    pub fn end(self, took: Duration) {
        let mut limit = lock(&self.of.limit);
        if took > SLOW && *limit > LEAST {
            *limit -= 1;
            self.permit.forget();
        } else if took <= SLOW && *limit < MOST {
            *limit += 1;
            self.of.permits.add_permits(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn begin_all(limit: &DeclarationLimit) -> Vec<Declaration<'_>> {
        std::iter::from_fn(|| limit.begin().now_or_never().flatten()).collect()
    }

    #[test]
    fn i7_a_slow_broker_gets_fewer_declarations_at_once_until_it_is_quick_again() {
        let limit = DeclarationLimit::default();
        let round = |took: Duration| {
            let declarations = begin_all(&limit);
            let count = declarations.len();
            for declaration in declarations {
                declaration.end(took);
            }
            count
        };
        assert_eq!([SLOW, 2 * SLOW, 2 * SLOW, SLOW, SLOW, SLOW, SLOW].map(round), [8, 8, 2, 2, 4, 8, 8]);
    }

    #[test]
    fn a_declaration_that_is_cancelled_keeps_no_permit() {
        let limit = DeclarationLimit::default();
        drop(begin_all(&limit));
        assert_eq!(begin_all(&limit).len(), MOST);
    }
}
