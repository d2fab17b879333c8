//! Simulates one run: handles all events in the order of their time.

use crate::policy::QueueMetrics;
use std::cmp::Ordering;
use std::collections::{BinaryHeap, VecDeque};

use crate::load_traces::Trace;
use crate::metrics::{Metrics, Record};
use crate::policy::{Policy, View};
use crate::random::{Random, Service};
use crate::setting::{MAX_REPLICAS, REFRESH_SECONDS, SERVICE_SECONDS};

#[derive(Debug, Default)]
struct Pod {
    deleted: bool,
    ready: bool,
    /// Arrival times of the messages that the pod holds. The pod works on the first message.
    held: VecDeque<f64>,
    /// Number of the current work. Distinguishes it from interrupted work.
    work: u64,
    /// Whether the pod is in the delivery order.
    in_turn: bool,
}

#[derive(Debug, PartialEq)]
enum Event {
    Served { pod: usize, work: u64 },
    Started { pod: usize },
    Decision,
    Refresh,
    Second,
    OutageBegins,
    OutageEnds,
    Reset,
}

#[derive(Debug, PartialEq)]
struct Timed {
    at: f64,
    number: u64,
    event: Event,
}

impl Eq for Timed {}

impl Ord for Timed {
    fn cmp(&self, other: &Self) -> Ordering {
        other.at.total_cmp(&self.at).then(other.number.cmp(&self.number))
    }
}

impl PartialOrd for Timed {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The state of a run.
pub struct World<'a> {
    trace: &'a Trace,
    service: Service,
    prefetch: usize,
    times: Random,
    starts: Random,
    now: f64,
    events: BinaryHeap<Timed>,
    number: u64,
    ready: VecDeque<f64>,
    pods: Vec<Pod>,
    /// Pods that are not deleted, in the order of their creation.
    running: Vec<usize>,
    turn: VecDeque<usize>,
    working: u32,
    published: u64,
    acknowledged: u64,
    unacknowledged: u64,
    counts: QueueMetrics,
    down: bool,
    /// Number of messages that senders keep while the broker is down.
    kept_by_senders: u64,
    record: Record,
}

impl<'a> World<'a> {
    /// Creates a run of a trace. The same seed gives the same start times and service times for every policy.
    pub fn new(trace: &'a Trace, service: Service, prefetch: usize, seed: u64) -> Self {
        let mut world = Self {
            trace,
            service,
            prefetch,
            times: Random::new(seed, 2),
            starts: Random::new(seed, 3),
            now: 0.0,
            events: BinaryHeap::new(),
            number: 0,
            ready: VecDeque::new(),
            pods: Vec::new(),
            running: Vec::new(),
            turn: VecDeque::new(),
            working: 0,
            published: 0,
            acknowledged: 0,
            unacknowledged: 0,
            counts: QueueMetrics::default(),
            down: false,
            kept_by_senders: 0,
            record: Record::new(trace.event),
        };
        let mut phases = Random::new(seed, 4);
        world.schedule(phases.uniform() * REFRESH_SECONDS, Event::Refresh);
        world.schedule(1.0, Event::Second);
        if let Some((from, to)) = trace.outage {
            world.schedule(from, Event::OutageBegins);
            world.schedule(to, Event::OutageEnds);
        }
        for reset in &trace.resets {
            world.schedule(*reset, Event::Reset);
        }
        for _ in 0..trace.replicas {
            world.create();
        }
        for pod in world.running.clone() {
            world.start(pod);
        }
        world
    }

    /// Runs to the end of the trace.
    pub fn run(mut self, policy: &mut dyn Policy) -> Metrics {
        self.schedule(policy.next_decision(), Event::Decision);
        let mut arrivals = self.trace.arrivals.iter().copied().peekable();
        loop {
            let event_at = self.events.peek().map_or(f64::INFINITY, |timed| timed.at);
            let arrival_at = arrivals.peek().copied().unwrap_or(f64::INFINITY);
            if event_at.min(arrival_at) > self.trace.seconds {
                break;
            }
            if arrival_at <= event_at {
                arrivals.next();
                self.now = arrival_at;
                if self.down {
                    self.kept_by_senders += 1;
                } else {
                    self.arrive();
                    self.deliver();
                }
            } else if let Some(Timed { at, event, .. }) = self.events.pop() {
                self.now = at;
                self.handle(event, policy);
            }
        }
        self.record.finish()
    }

    fn schedule(&mut self, at: f64, event: Event) {
        self.number += 1;
        self.events.push(Timed { at, number: self.number, event });
    }

    #[allow(clippy::needless_pass_by_value)] // an event happens once
    fn handle(&mut self, event: Event, policy: &mut dyn Policy) {
        match event {
            Event::Served { pod, work } => self.served(pod, work),
            Event::Started { pod } => self.start(pod),
            Event::Decision => {
                let view = View {
                    now: self.now,
                    counts: (!self.down).then_some(&self.counts),
                    spec: u32::try_from(self.running.len()).unwrap_or(u32::MAX),
                    ready: u32::try_from(self.running.iter().filter(|pod| self.pods[**pod].ready).count()).unwrap_or(u32::MAX),
                };
                let spec = view.spec;
                if let Some(replicas) = policy.decide(&view)
                    && replicas != spec
                {
                    self.record.scaled(self.now, spec, replicas);
                    self.scale(replicas.min(MAX_REPLICAS), policy.idle_first());
                }
                self.schedule(policy.next_decision(), Event::Decision);
            }
            Event::Refresh => {
                if !self.down {
                    self.counts = QueueMetrics {
                        ready: self.ready.len() as u64,
                        unacknowledged: self.unacknowledged,
                        published: self.published,
                        acknowledged: self.acknowledged,
                        consumers: u32::try_from(self.running.len()).unwrap_or(u32::MAX),
                        busy: self.running.iter().copied().filter(|pod| !self.pods[*pod].held.is_empty()).collect(),
                    };
                }
                self.schedule(self.now + REFRESH_SECONDS, Event::Refresh);
            }
            Event::Second => {
                let held = self.running.iter().filter_map(|pod| self.pods[*pod].held.front());
                let oldest = held.chain(self.ready.front()).copied().fold(self.now, f64::min);
                self.record.second(self.now - oldest, self.ready.len(), self.unacknowledged, self.running.len());
                self.schedule(self.now + 1.0, Event::Second);
            }
            Event::OutageBegins => {
                self.down = true;
                for pod in self.running.clone() {
                    self.return_messages(pod);
                }
            }
            Event::OutageEnds => {
                self.down = false;
                for _ in 0..std::mem::take(&mut self.kept_by_senders) {
                    self.arrive();
                }
                self.deliver();
            }
            Event::Reset => (self.published, self.acknowledged) = (0, 0),
        }
    }

    fn arrive(&mut self) {
        self.published += 1;
        self.ready.push_back(self.now);
    }

    /// Delivers ready messages to consumers with free prefetch, in turn.
    fn deliver(&mut self) {
        while !self.down && !self.ready.is_empty() {
            let Some(pod) = self.turn.pop_front() else { return };
            let Pod { deleted, held, in_turn, .. } = &mut self.pods[pod];
            if *deleted || held.len() >= self.prefetch {
                *in_turn = false;
                continue;
            }
            let Some(message) = self.ready.pop_front() else { return };
            held.push_back(message);
            self.unacknowledged += 1;
            let first = held.len() == 1;
            if held.len() < self.prefetch {
                self.turn.push_back(pod);
            } else {
                *in_turn = false;
            }
            if first {
                self.work(pod);
            }
        }
    }

    /// Starts to work on the first message that a pod holds.
    fn work(&mut self, pod: usize) {
        self.working += 1;
        // The downstream service has a limited throughput. Beyond the limit, all working consumers become slower.
        let slower = match self.trace.downstream {
            Some((from, to, limit)) if (from..to).contains(&self.now) => (f64::from(self.working) / limit).max(1.0),
            _ => 1.0,
        };
        let seconds = self.service.draw(&mut self.times, SERVICE_SECONDS) * slower;
        self.pods[pod].work += 1;
        let work = self.pods[pod].work;
        self.schedule(self.now + seconds, Event::Served { pod, work });
    }

    fn served(&mut self, pod: usize, work: u64) {
        if self.pods[pod].deleted || self.pods[pod].work != work {
            return;
        }
        self.working -= 1;
        if let Some(arrived) = self.pods[pod].held.pop_front() {
            self.acknowledged += 1;
            self.unacknowledged -= 1;
            self.record.served(self.now - arrived);
        }
        self.wait_for_turn(pod);
        if !self.pods[pod].held.is_empty() {
            self.work(pod);
        }
        self.deliver();
    }

    fn wait_for_turn(&mut self, pod: usize) {
        if !self.pods[pod].in_turn {
            self.pods[pod].in_turn = true;
            self.turn.push_back(pod);
        }
    }

    fn create(&mut self) -> usize {
        self.pods.push(Pod::default());
        self.running.push(self.pods.len() - 1);
        self.pods.len() - 1
    }

    fn start(&mut self, pod: usize) {
        if !self.pods[pod].deleted {
            self.pods[pod].ready = true;
            self.wait_for_turn(pod);
            self.deliver();
        }
    }

    /// Returns the messages of a pod to the queue. Returns their number.
    fn return_messages(&mut self, pod: usize) -> usize {
        let held = std::mem::take(&mut self.pods[pod].held);
        self.pods[pod].work += 1;
        if !held.is_empty() {
            self.working -= 1;
        }
        self.unacknowledged -= held.len() as u64;
        for message in held.iter().rev() {
            let position = self.ready.partition_point(|other| other < message);
            self.ready.insert(position, *message);
        }
        self.wait_for_turn(pod);
        held.len()
    }

    fn scale(&mut self, replicas: u32, idle_first: bool) {
        let replicas = replicas as usize;
        while self.running.len() < replicas {
            let pod = self.create();
            let start = self.starts.pod_start();
            self.schedule(self.now + start, Event::Started { pod });
        }
        while self.running.len() > replicas {
            let pods = &self.pods;
            let busy = &self.counts.busy;
            // Kubernetes first deletes pods that are not ready, then the youngest. With a deletion cost, Kubernetes
            // deletes the pods first that were idle at the last update of the broker's counts.
            let last =
                self.running.iter().enumerate().max_by_key(|(position, pod)| {
                    (!pods[**pod].ready, idle_first && busy.binary_search(pod).is_err(), *position)
                });
            let Some((position, _)) = last else { return };
            let pod = self.running.remove(position);
            let returned = self.return_messages(pod);
            self.pods[pod].deleted = true;
            self.record.redelivered(returned);
        }
        self.deliver();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::fixed::Fixed;

    fn run(name: &str, service: Service, prefetch: usize, replicas: u32) -> Metrics {
        let trace = Trace::named(name, 5).unwrap();
        World::new(&trace, service, prefetch, 5).run(&mut Fixed::new(replicas))
    }

    #[test]
    fn the_same_seed_is_the_same_run() {
        let metrics = || format!("{:?}", run("on-off", Service::Lognormal, 10, 10));
        assert_eq!(metrics(), metrics());
    }

    #[test]
    fn enough_replicas_leave_only_the_time_of_service() {
        let metrics = run("steady", Service::Deterministic, 1, 40);
        assert!((metrics.age_p50 - SERVICE_SECONDS).abs() < 1e-6, "{metrics:?}");
        assert!(metrics.objective_seconds < 0.5);
    }

    #[test]
    fn too_few_replicas_fall_behind_by_what_they_lack() {
        // The load needs 8 replicas, and there are 4. So after an hour, half of the messages are still waiting.
        let metrics = run("steady", Service::Exponential, 1, 4);
        assert!((metrics.served - 4.0 * 3600.0 / SERVICE_SECONDS).abs() < 600.0, "{metrics:?}");
        assert!(metrics.objective_seconds > 3400.0);
    }

    #[test]
    fn a_busy_consumer_that_goes_gives_its_messages_back() {
        struct Once(f64);
        impl Policy for Once {
            fn name(&self) -> String {
                "once".into()
            }
            fn next_decision(&self) -> f64 {
                self.0
            }
            fn decide(&mut self, view: &View) -> Option<u32> {
                self.0 = 1e9;
                Some(view.spec - 4)
            }
        }
        let trace = Trace::named("steady", 5).unwrap();
        let metrics = World::new(&trace, Service::Exponential, 10, 5).run(&mut Once(1000.0));
        assert!(metrics.redeliveries > 0.0 && metrics.scale_events > 0.5, "{metrics:?}");
    }

    #[test]
    fn nothing_is_lost_over_an_outage() {
        let metrics = run("outage", Service::Exponential, 10, 30);
        let trace = Trace::named("outage", 5).unwrap();
        assert!(metrics.served > f64::from(u32::try_from(trace.arrivals.len()).unwrap()) - 100.0, "{metrics:?}");
    }
}
