//! The time limits of a review. When the time is over, the object is admitted unchecked, with a warning.

use std::time::{Duration, Instant};

use entente_core::admission_result::AdmissionResult;

/// Time limit from the arrival of a request to the answer. The limit is below the webhook's `timeoutSeconds` (chart value
/// `admission.timeoutSeconds`), so that the warning still reaches the user.
const REVIEW_TIMEOUT: Duration = Duration::from_millis(2500);
/// Time limit of waiting for a turn, and of receiving the body of a request.
pub const RECEIVE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time limit of comparing schemas. The controller compares the rest.
pub const COMPARE_TIMEOUT: Duration = Duration::from_millis(1500);
/// Warning for an object that was admitted unchecked. The controllers check the object again.
const UNCHECKED_WARNING: &str =
    "Entente had no time to check this before it was stored; the object's status will say whether it is fine";

/// Waits for a review until [`REVIEW_TIMEOUT`] after `arrived`. Returns `None` if the time is over, or if the review crashed.
pub async fn review_in_time(arrived: Instant, review: impl Future<Output = Option<AdmissionResult>>) -> Option<AdmissionResult> {
    let remaining = REVIEW_TIMEOUT.saturating_sub(arrived.elapsed());
    tokio::time::timeout(remaining, review).await.ok().flatten()
}

/// Admits an object without a check, and warns the user. A missing review is not the user's fault.
pub fn admit_unchecked() -> AdmissionResult {
    let mut result = AdmissionResult::default();
    result.warn(UNCHECKED_WARNING);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_review_that_takes_too_long_is_given_up_and_the_object_admitted_with_a_warning() {
        let late = Instant::now().checked_sub(REVIEW_TIMEOUT).unwrap();
        assert!(review_in_time(late, std::future::pending()).await.is_none());
        assert!(review_in_time(Instant::now(), async { Some(AdmissionResult::default()) }).await.is_some());
        let result = admit_unchecked();
        assert!(result.is_admitted() && result.warnings().len() == 1);
    }
}
