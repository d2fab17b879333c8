//! The results by which a run is evaluated.

use crate::setting::OBJECTIVE_SECONDS;

/// The results of a run, or the means of several runs.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    /// Seconds in which the oldest message was older than the objective.
    pub objective_seconds: f64,
    /// Sum of the seconds of all replicas, including starting ones.
    pub replica_seconds: f64,
    /// Number of changes from raising to lowering replicas, and back.
    pub reversals: f64,
    /// Number of changes of the replicas.
    pub scale_events: f64,
    /// Median age of the messages when they were served, in seconds.
    pub age_p50: f64,
    /// 99th percentile of these ages, in seconds.
    pub age_p99: f64,
    /// The longest uninterrupted time with ready messages, in seconds.
    pub drain_seconds: f64,
    pub peak_replicas: f64,
    /// Messages that were delivered again because their consumer was deleted.
    pub redeliveries: f64,
    /// Seconds from the event of the trace to the first raise.
    pub first_patch_seconds: f64,
    /// Seconds from the event of the trace to the last raise before replicas are lowered again.
    pub last_patch_seconds: f64,
    /// Number of served messages.
    pub served: f64,
    /// The state of the run in each second.
    pub history: Vec<Moment>,
}

/// The state of a run in one second, for plots.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// Replicas, including starting ones.
    pub replicas: f64,
    /// Messages in the queue.
    pub backlog: f64,
    /// Age of the oldest message in seconds.
    pub age: f64,
}

impl Metrics {
    /// Returns the name, unit and value of each metric.
    pub fn list(&self) -> [(&'static str, &'static str, f64); 12] {
        // The pattern is exhaustive, so that the report cannot miss a new metric.
        let Self {
            objective_seconds,
            replica_seconds,
            reversals,
            scale_events,
            age_p50,
            age_p99,
            drain_seconds,
            peak_replicas,
            redeliveries,
            first_patch_seconds,
            last_patch_seconds,
            served,
            history: _, // for plots
        } = self;
        [
            ("objective_seconds", "s", *objective_seconds),
            ("replica_seconds", "s", *replica_seconds),
            ("reversals", "", *reversals),
            ("scale_events", "", *scale_events),
            ("age_p50_seconds", "s", *age_p50),
            ("age_p99_seconds", "s", *age_p99),
            ("drain_seconds", "s", *drain_seconds),
            ("peak_replicas", "", *peak_replicas),
            ("redeliveries", "", *redeliveries),
            ("first_patch_seconds", "s", *first_patch_seconds),
            ("last_patch_seconds", "s", *last_patch_seconds),
            ("served", "", *served),
        ]
    }

    /// Returns the means of several runs, with the history of the first run.
    pub fn mean(runs: &[Self]) -> Self {
        let count = f64::from(u32::try_from(runs.len().max(1)).unwrap_or(u32::MAX));
        let mean = |metric: fn(&Self) -> f64| runs.iter().map(metric).sum::<f64>() / count;
        Self {
            objective_seconds: mean(|run| run.objective_seconds),
            replica_seconds: mean(|run| run.replica_seconds),
            reversals: mean(|run| run.reversals),
            scale_events: mean(|run| run.scale_events),
            age_p50: mean(|run| run.age_p50),
            age_p99: mean(|run| run.age_p99),
            drain_seconds: mean(|run| run.drain_seconds),
            peak_replicas: mean(|run| run.peak_replicas),
            redeliveries: mean(|run| run.redeliveries),
            first_patch_seconds: mean(|run| run.first_patch_seconds),
            last_patch_seconds: mean(|run| run.last_patch_seconds),
            served: mean(|run| run.served),
            history: runs.first().map(|run| run.history.clone()).unwrap_or_default(),
        }
    }
}

/// Collects the metrics during a run.
#[derive(Debug)]
pub struct Record {
    event: f64,
    metrics: Metrics,
    ages: Vec<f64>,
    waiting: f64,
    was_raised: Option<bool>,
    first_patch: Option<f64>,
    last_patch: Option<f64>,
    was_lowered: bool,
}

impl Record {
    /// Creates a record. `event` is the time of the trace's event.
    pub fn new(event: f64) -> Self {
        let (metrics, ages) = (Metrics::default(), Vec::new());
        Self { event, metrics, ages, waiting: 0.0, was_raised: None, first_patch: None, last_patch: None, was_lowered: false }
    }

    /// Records the state after each second.
    #[allow(clippy::cast_precision_loss)]
    pub fn second(&mut self, age: f64, ready: usize, unacknowledged: u64, replicas: usize) {
        let replicas = replicas as f64;
        let metrics = &mut self.metrics;
        metrics.objective_seconds += f64::from(u8::from(age > OBJECTIVE_SECONDS));
        metrics.replica_seconds += replicas;
        metrics.peak_replicas = metrics.peak_replicas.max(replicas);
        self.waiting = if ready > 0 { self.waiting + 1.0 } else { 0.0 };
        metrics.drain_seconds = metrics.drain_seconds.max(self.waiting);
        metrics.history.push(Moment { replicas, backlog: ready as f64 + unacknowledged as f64, age });
    }

    /// Records a served message by its age.
    pub fn served(&mut self, age: f64) {
        self.ages.push(age);
    }

    /// Records messages that returned to the queue.
    #[allow(clippy::cast_precision_loss)]
    pub fn redelivered(&mut self, count: usize) {
        self.metrics.redeliveries += count as f64;
    }

    /// Records a change of the replicas.
    pub fn scaled(&mut self, now: f64, from: u32, to: u32) {
        let is_raise = to > from;
        self.metrics.scale_events += 1.0;
        if self.was_raised.is_some_and(|last| last != is_raise) {
            self.metrics.reversals += 1.0;
        }
        self.was_raised = Some(is_raise);
        if now < self.event {
            return;
        }
        if is_raise && !self.was_lowered {
            self.first_patch.get_or_insert(now - self.event);
            self.last_patch = Some(now - self.event);
        }
        self.was_lowered |= !is_raise && self.first_patch.is_some();
    }

    /// Returns the metrics at the end of the run.
    #[allow(clippy::cast_precision_loss)]
    pub fn finish(mut self) -> Metrics {
        self.ages.sort_by(f64::total_cmp);
        let percentile = |percent: usize| self.ages.get(self.ages.len() * percent / 100).copied().unwrap_or(0.0);
        Metrics {
            age_p50: percentile(50),
            age_p99: percentile(99),
            served: self.ages.len() as f64,
            first_patch_seconds: self.first_patch.unwrap_or(0.0),
            last_patch_seconds: self.last_patch.unwrap_or(0.0),
            ..self.metrics
        }
    }
}
