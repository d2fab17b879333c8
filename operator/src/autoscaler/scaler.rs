//! Keeps one target at the number of replicas that its queue needs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use entente_core::autoscaler::{Decision, Reading, Sample, State, step};
use jiff::Timestamp;
use tokio::sync::watch::{self, error::RecvError};
use tokio::time::sleep;

use super::DepthsReceiver;
use super::conflicting_hpa::HpaTargets;
use super::pod_deletion_cost::PodDeletionCost;
use super::scale_target::{ObservedTarget, ScaleError, ScaleTarget};
use super::scaled_object::ScaledObject;
use super::status::Reporter;
use crate::controller::context::SharedContext;

/// Time until the next attempt after the target could not be read or written.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Time after which the scaler makes a step without news. The depths then count as too old once they have reached their age limit.
const MAX_STEP_INTERVAL: Duration = Duration::from_secs(3);

/// Scales the target of one object.
pub struct Scaler {
    shared: Arc<SharedContext>,
    object: watch::Receiver<Arc<ScaledObject>>,
    depths: DepthsReceiver,
    state: State,
    target: ScaleTarget,
    observed: Option<ObservedTarget>,
    failed_at: Option<Instant>,
    ticked_at: Option<Instant>,
    reporter: Reporter,
    deletion_cost: PodDeletionCost,
}

impl Scaler {
    /// Resumes the state that the previous process saved in the object's status.
    pub fn new(
        shared: Arc<SharedContext>,
        object: watch::Receiver<Arc<ScaledObject>>,
        depths: DepthsReceiver,
        deletion_cost: PodDeletionCost,
        hpa_targets: Arc<HpaTargets>,
    ) -> Self {
        let first = Arc::clone(&object.borrow());
        let memory = first.last_status.0.as_ref().and_then(|status| status.memory.as_deref());
        let state = State::resume(memory);
        Self {
            target: ScaleTarget::new(shared.client.clone(), first.namespace.clone(), first.target.clone(), hpa_targets),
            reporter: Reporter::new(Arc::clone(&shared), first.last_status.0.clone(), state.clone()),
            shared,
            object,
            depths,
            state,
            observed: None,
            failed_at: None,
            ticked_at: None,
            deletion_cost,
        }
    }

    /// Runs until the task is aborted, or until the sender of the object or of the depths is dropped.
    pub async fn run(mut self) {
        loop {
            let object = Arc::clone(&self.object.borrow_and_update());
            let asleep_at = self.tick(&object).await;
            let target = object.target.clone();
            tokio::select! {
                news = news(&mut self.depths, asleep_at.as_ref(), |depths| object.reading(depths)) => if news.is_err() { return },
                changed = self.object.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    let object = Arc::clone(&self.object.borrow());
                    if object.target != target {
                        // The state describes the old workload and says nothing about the new one.
                        self.state = State::resume(None);
                        self.target = self.target.other(object.target.clone());
                        self.observed = None;
                    }
                }
                () = sleep(MAX_STEP_INTERVAL) => {}
            }
        }
    }

    /// Makes a step. Returns its reading, if it found neither messages nor replicas.
    async fn tick(&mut self, object: &ScaledObject) -> Option<Reading> {
        if object.external {
            self.reporter.external(object).await;
            return None;
        }
        if let Some(owner) = &object.conflict {
            self.reporter.conflict(object, owner).await;
            return None;
        }
        if self.failed_at.is_some_and(|at| at.elapsed() < RETRY_INTERVAL) {
            return None;
        }
        let (now, is_first) = (Instant::now(), self.ticked_at.is_none());
        if let Some(before) = self.ticked_at.replace(now) {
            self.shared.metrics.tick_seconds.observe(now.duration_since(before).as_secs_f64());
        }
        match self.decide(object, is_first).await {
            Ok((decision, asleep_at)) => {
                self.failed_at = None;
                self.reporter.decision(object, &decision, &self.state).await;
                return asleep_at;
            }
            // Another client has written to the target. The next tick reads the new value.
            Err(ScaleError::Conflict(_)) => self.observed = None,
            Err(error) => {
                self.observed = None;
                self.failed_at = Some(Instant::now());
                self.reporter.failure(object, &error).await;
            }
        }
        None
    }

    async fn decide(&mut self, object: &ScaledObject, is_first: bool) -> Result<(Decision, Option<Reading>), ScaleError> {
        let mut observed = match self.observed.take().filter(|observed| !observed.is_old(self.state.is_quiet())) {
            Some(observed) => observed,
            // After a start of the operator, all scalers read their targets at the same moment.
            None if is_first => {
                let _permit = self.shared.throttle.acquire(&object.namespace).await;
                self.target.read().await?
            }
            None => self.target.read().await?,
        };
        let (reading, read_at) = {
            let depths = self.depths.borrow_and_update();
            (object.reading(&depths), depths.read_at)
        };
        let now = Timestamp::now();
        if let Some(read_at) = read_at {
            self.shared.metrics.sample_age_seconds.observe(read_at.elapsed().as_secs_f64());
        }
        loop {
            let sample = Sample { reading: reading.clone(), target: observed.target.clone() };
            let (state, decision) = step(&object.config, self.state.clone(), &sample, now);
            let Some(replicas) = decision.write() else {
                let asleep_at = (state.is_quiet() && observed.target.spec_replicas == 0).then_some(reading);
                self.state = state;
                self.observed = Some(observed);
                return Ok((decision, asleep_at));
            };
            // Another client may have scaled the target since an old read. So the target is read again before the write.
            if observed.is_old(false) {
                observed = self.target.read().await?;
                continue;
            }
            if replicas < observed.target.spec_replicas && has_unacknowledged(&reading) {
                self.deletion_cost.prepare(object, &observed.candidates, replicas).await;
            }
            self.target.write(&observed, replicas).await?;
            self.state = state;
            self.reporter.scaled(object, &decision);
            return Ok((decision, None));
        }
    }
}

/// Waits for the next depths. A sleeping scaler waits for another reading of its own queue: the steps of a thousand others would
/// delay the one whose queue has woken.
async fn news<T>(
    depths: &mut watch::Receiver<T>,
    asleep_at: Option<&Reading>,
    read: impl Fn(&T) -> Reading,
) -> Result<(), RecvError> {
    match asleep_at {
        Some(before) => depths.wait_for(|depths| read(depths) != *before).await.map(drop),
        None => depths.changed().await,
    }
}

/// Returns whether consumers hold messages. Otherwise it does not matter which pods are deleted.
fn has_unacknowledged(reading: &Reading) -> bool {
    matches!(reading, Reading::Observed(counts) if counts.unacknowledged > 0)
}

#[cfg(test)]
mod tests {
    use entente_core::autoscaler::QueueCounts;
    use futures::FutureExt;

    use super::*;

    #[test]
    fn only_a_sleeping_scaler_skips_depths_that_leave_its_queue_as_it_was() {
        let empty = Reading::Observed(QueueCounts::default());
        let is_news = |asleep_at: Option<&Reading>, next: Reading| {
            let (sender, mut depths) = watch::channel(empty.clone());
            sender.send(next).unwrap();
            news(&mut depths, asleep_at, Reading::clone).now_or_never().is_some()
        };
        assert!(is_news(None, empty.clone()));
        assert!(!is_news(Some(&empty), empty.clone()));
        assert!(is_news(Some(&empty), Reading::Observed(QueueCounts { ready: 1, ..QueueCounts::default() })));
        assert!(is_news(Some(&empty), Reading::Failed));
    }
}
