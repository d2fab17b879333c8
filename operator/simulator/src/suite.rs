//! Runs all cases and compares the policies.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use entente_core::autoscaler::Config;

use crate::load_traces::Trace;
use crate::metrics::Metrics;
use crate::policy::aws::Aws;
use crate::policy::entente::Entente;
use crate::policy::fixed::Fixed;
use crate::policy::keda::Keda;
use crate::policy::{Kind, Policy};
use crate::random::{Random, Service};
use crate::setting::{MAX_REPLICAS, OBJECTIVE_SECONDS, SERVICE_SECONDS};
use crate::world::World;

/// The compared prefetch limits.
pub const PREFETCH: [usize; 3] = [1, 10, 1000];

/// The selected runs.
#[derive(Clone, Debug)]
pub struct Plan {
    pub traces: Vec<String>,
    /// A trace from a file, which replaces the named traces.
    pub file: Option<Trace>,
    /// Number of runs of each case. Each run has its own seed.
    pub runs: u64,
    pub seed: u64,
    /// KEDA's messages per replica, as a share of the messages that one replica serves within the objective.
    pub keda_share: f64,
    pub config: Config,
}

/// A combination to compare. The means over all its runs are compared.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Case {
    pub trace: String,
    pub service: &'static str,
    /// The prefetch limit; `None` stands for the mean over all limits.
    pub prefetch: Option<usize>,
    /// The name of the policy, or `bound`.
    pub policy: &'static str,
}

pub type Outcome = BTreeMap<Case, Metrics>;

/// Returns Entente's settings in the comparison: the objective, and the service rate. KEDA gets the service rate too,
/// through its messages per replica.
pub fn config() -> Config {
    Config {
        min: 0,
        max: MAX_REPLICAS,
        schedules: Arc::default(),
        cap: None,
        messages_per_replica: None,
        drain_within: None,
        max_age: Some(whole(OBJECTIVE_SECONDS * 1000.0)),
        idle_after: 120_000,
        service_rate: Some(1.0 / SERVICE_SECONDS),
        down_window: 60_000,
        down_percent_per_minute: 50,
        up_per_minute: None,
    }
}

#[allow(clippy::cast_possible_truncation)]
fn whole(value: f64) -> i64 {
    value as i64
}

fn policy(kind: Kind, plan: &Plan, trace: &Trace, seed: u64) -> Box<dyn Policy> {
    let phases = &mut Random::new(seed, 5);
    let messages = plan.keda_share * OBJECTIVE_SECONDS / SERVICE_SECONDS;
    match kind {
        Kind::Entente => Box::new(Entente::new(plan.config.clone(), phases)),
        Kind::EntenteLearning => Box::new(Entente::new(Config { service_rate: None, ..plan.config.clone() }, phases)),
        Kind::KedaDefault => Box::new(Keda::with_defaults(messages, MAX_REPLICAS, phases)),
        Kind::KedaTuned => Box::new(Keda::tuned(messages, MAX_REPLICAS, phases)),
        Kind::Aws => Box::new(Aws::new(OBJECTIVE_SECONDS, SERVICE_SECONDS, MAX_REPLICAS, phases)),
        Kind::Fixed => Box::new(Fixed::new(fixed_replicas(trace))),
    }
}

/// Returns one and a half times the replicas that the mean load needs.
#[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn fixed_replicas(trace: &Trace) -> u32 {
    let mean = trace.arrivals.len() as f64 * SERVICE_SECONDS / trace.seconds;
    ((1.5 * mean).ceil() as u32).clamp(1, MAX_REPLICAS)
}

struct Job<'a> {
    trace: &'a Trace,
    service: Service,
    prefetch: usize,
    seed: u64,
    kind: Option<Kind>,
}

impl Job<'_> {
    fn run(&self, plan: &Plan) -> Metrics {
        let world = World::new(self.trace, self.service, self.prefetch, self.seed);
        if let Some(kind) = self.kind {
            return world.run(policy(kind, plan, self.trace, self.seed).as_mut());
        }
        // The theoretical bound. No policy has less time over the objective than the maximum of replicas, always ready.
        // No policy needs fewer replica-seconds than the work itself takes. No policy reaches both.
        let metrics = world.run(&mut Fixed::new(MAX_REPLICAS));
        Metrics { replica_seconds: metrics.served * SERVICE_SECONDS, ..metrics }
    }
}

/// Runs all cases, with one thread for each processor.
pub fn run(plan: &Plan) -> Outcome {
    let mut traces: Vec<(u64, Trace)> = Vec::new();
    for seed in plan.seed..plan.seed + plan.runs {
        match &plan.file {
            Some(trace) => traces.push((seed, trace.clone())),
            None => traces.extend(plan.traces.iter().filter_map(|name| Some((seed, Trace::named(name, seed)?)))),
        }
    }
    let mut jobs = Vec::new();
    for (seed, trace) in &traces {
        for service in Service::ALL {
            for prefetch in PREFETCH {
                for kind in Kind::ALL.into_iter().map(Some).chain([None]) {
                    jobs.push(Job { trace, service, prefetch, seed: *seed, kind });
                }
            }
        }
    }
    let next = AtomicUsize::new(0);
    let results: Mutex<Vec<(usize, Metrics)>> = Mutex::new(Vec::new());
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some((number, job)) = Some(next.fetch_add(1, Ordering::Relaxed)).and_then(|n| Some((n, jobs.get(n)?))) {
                    let mut metrics = job.run(plan);
                    if job.seed != plan.seed {
                        metrics.history = Vec::new();
                    }
                    results.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push((number, metrics));
                }
            });
        }
    });
    let mut results = results.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    results.sort_by_key(|(number, _)| *number);
    let mut cases: BTreeMap<Case, Vec<Metrics>> = BTreeMap::new();
    for (number, metrics) in results {
        let Job { trace, service, prefetch, kind, .. } = &jobs[number];
        for prefetch in [Some(*prefetch), None] {
            let case =
                Case { trace: trace.name.clone(), service: service.name(), prefetch, policy: kind.map_or("bound", Kind::name) };
            cases.entry(case).or_default().push(metrics.clone());
        }
    }
    cases.into_iter().map(|(case, runs)| (case, Metrics::mean(&runs))).collect()
}

/// A metric in which a baseline is better than Entente.
#[derive(Clone, Debug, PartialEq)]
pub struct Loss {
    pub case: Case,
    pub metric: &'static str,
    /// Entente's value.
    pub entente: f64,
    /// The baseline's value.
    pub baseline: f64,
}

/// Returns the cases in which Entente is over the objective for longer than KEDA, or needs more replica-seconds. Also
/// returns the cases in which Entente has more reversals than the tuned KEDA. Equal values are no loss.
pub fn losses(outcome: &Outcome, by_prefetch: bool) -> Vec<Loss> {
    let mut losses = Vec::new();
    for (case, entente) in outcome.iter().filter(|(case, _)| case.policy == "entente" && case.prefetch.is_some() == by_prefetch) {
        for kind in [Kind::KedaDefault, Kind::KedaTuned] {
            let other = Case { policy: kind.name(), ..case.clone() };
            let Some(baseline) = outcome.get(&other) else { continue };
            let pairs = [
                ("objective_seconds", entente.objective_seconds, baseline.objective_seconds),
                ("replica_seconds", entente.replica_seconds, baseline.replica_seconds),
                ("reversals", entente.reversals, baseline.reversals),
            ];
            for (metric, entente, baseline) in pairs {
                if entente > baseline + 1e-9 && (metric != "reversals" || kind == Kind::KedaTuned) {
                    losses.push(Loss { case: other.clone(), metric, entente, baseline });
                }
            }
        }
    }
    losses
}
