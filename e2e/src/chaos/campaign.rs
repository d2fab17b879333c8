//! Runs rounds of failures while clients send and receive, and evaluates them.

use std::fs;
use std::future::Future;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use futures::future::try_join_all;
use serde::Serialize;

use super::clients::Clients;
use super::clock;
use super::evaluate::evaluate;
use super::fault::Fault;
use super::gaps::Window;
use super::heal::heal;
use super::history::Clock;
use super::measurements::Measurements;
use super::nemesis::{Nemeses, Nemesis};
use super::plan::{Plan, Workload};
use super::redundancy::{self, BrokerNode, TIME_LIMIT};
use crate::planned_work;
use crate::random::SeededRandom;
use crate::test_context::TestContext;
use crate::wait::{seconds, wait_for, wait_until};

/// Time after all replicas are back that still belongs to a round.
const TRAFFIC_AFTER_REPAIR: Duration = Duration::from_secs(1);

/// The settings of a run.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// The kind of failure, or two kinds at the same time.
    pub nemesis: Nemeses,
    /// Workloads that run during the failures.
    pub workloads: Vec<Workload>,
    /// Number of failures.
    pub rounds: u32,
    /// Seed that determines nodes, durations and times of the failures.
    pub seed: u64,
    /// No round starts after this time.
    pub limit: Duration,
    /// Directory of the histories and results.
    pub directory: PathBuf,
}

/// The record of one failure.
#[derive(Clone, Debug, Serialize)]
pub struct Round {
    /// Pod of the failed node. The names of two pods are separated by `+`.
    pub victim: String,
    /// Kubernetes node of the pod, or two nodes separated by `+`.
    pub machine: String,
    /// Variant of the failure, if there are several.
    pub way: String,
    /// Milliseconds between failure and repair. For two failures, the longer time.
    pub lasts_ms: u64,
    /// Workloads with a queue whose leader was the failed node.
    pub led: Vec<String>,
    /// Time of the failure, in microseconds of the run's clock.
    pub from: u64,
    /// Time at which every queue had all of its replicas again.
    pub restored: u64,
    /// Time at which the round ended.
    pub to: u64,
}

impl Round {
    /// Returns the part of the run in which gaps count for this round.
    pub fn window(&self) -> Window {
        Window { from: self.from, to: self.to }
    }
}

/// The result of a run.
#[derive(Debug)]
pub struct Outcome {
    /// Results of the completed rounds.
    pub measurements: Measurements,
    /// The error that ended the run early, if there was one.
    pub ended: Result<()>,
}

/// Runs the campaign until it is complete or `interrupted`. After an error, the completed rounds are still evaluated and stored.
pub async fn run(context: &TestContext, campaign: &Campaign, interrupted: impl Future<Output = Result<()>>) -> Result<Outcome> {
    fs::create_dir_all(&campaign.directory).with_context(|| campaign.directory.display().to_string())?;
    if campaign.nemesis.all().contains(&Nemesis::ClockSkew) {
        clock::prepare(&context.cluster).await?;
    }
    let clock = Clock::start();
    let mut plans = Vec::new();
    for (number, workload) in (0..).zip(&campaign.workloads) {
        plans.push(Plan::declare(context, *workload, number * Plan::MOST_PRODUCERS).await?);
    }
    let clients = Clients::start(context, &plans, &campaign.directory, clock)?;
    let mut rounds = Vec::new();
    let ended = tokio::select! {
        ended = run_rounds(context, campaign, &plans, clock, &mut rounds) => ended,
        interrupted = interrupted => interrupted.and(Err(anyhow!("interrupted"))),
    };
    if let Err(error) = &ended {
        println!("{}: {error:#}; repairing what is broken, and judging the rounds that were done", campaign.nemesis);
        heal(&context.cluster).await?;
    }
    let reconnections = clients.finish(context).await?;
    fs::write(campaign.directory.join("rounds.json"), serde_json::to_string_pretty(&rounds)? + "\n")?;
    let measurements = evaluate(campaign, &plans, &rounds, reconnections)?;
    fs::write(campaign.directory.join("figures.json"), serde_json::to_string_pretty(&measurements)? + "\n")?;
    Ok(Outcome { measurements, ended })
}

async fn run_rounds(
    context: &TestContext,
    campaign: &Campaign,
    plans: &[Plan],
    clock: Clock,
    rounds: &mut Vec<Round>,
) -> Result<()> {
    let mut random = SeededRandom::of(campaign.seed);
    let begin = Instant::now();
    // Gives the clients time to connect.
    tokio::time::sleep(seconds(2)).await;
    for number in 1..=campaign.rounds {
        if begin.elapsed() > campaign.limit {
            println!("{}: the time is up after {} of {} rounds", campaign.nemesis, rounds.len(), campaign.rounds);
            break;
        }
        let round =
            round(context, &campaign.nemesis, plans, clock, &mut random).await.with_context(|| format!("round {number}"))?;
        let took = |from: u64, to: u64| Duration::from_micros(to - from).as_secs_f64();
        println!(
            "{} {number}/{}: {} on {}, {}{}{} ms; all copies back after {:.1} s",
            campaign.nemesis,
            campaign.rounds,
            round.victim,
            round.machine,
            round.way,
            if round.way.is_empty() { "" } else { ", " },
            round.lasts_ms,
            took(round.from, round.restored),
        );
        rounds.push(round);
    }
    Ok(())
}

async fn round(
    context: &TestContext,
    nemesis: &Nemeses,
    plans: &[Plan],
    clock: Clock,
    random: &mut SeededRandom,
) -> Result<Round> {
    wait_replicated(context, plans, seconds(120)).await?;
    planned_work::wait_idle(&context.cluster).await?;
    let mut faults: Vec<Fault> = Vec::new();
    for kind in nemesis.all() {
        let taken: Vec<&str> = faults.iter().map(|fault| fault.victim.pod.as_str()).collect();
        let victim = choose_node(context, *kind, plans, &taken, random).await?;
        if faults.is_empty() {
            make_leader(context, &victim).await?;
        }
        faults.push(kind.plan(victim, random)?);
    }
    random.pause(1_000, 3_000).await;
    for fault in &faults {
        fault.prepare(&context.cluster).await?;
    }
    let leaders = redundancy::leaders(context).await?;
    let victim = &faults.first().context("no nemesis")?.victim;
    let leads = |plan: &&Plan| plan.queues().any(|queue| leaders.get(queue).is_some_and(|node| victim.is_named(node)));
    let led = plans.iter().filter(leads).map(|plan| plan.workload.to_string()).collect();

    let from = clock.now();
    inject(context, &faults).await?;
    wait_replicated(context, plans, TIME_LIMIT).await?;
    let restored = clock.now();
    tokio::time::sleep(TRAFFIC_AFTER_REPAIR).await;
    let joined = |of: fn(&Fault) -> &str| faults.iter().map(of).filter(|text| !text.is_empty()).collect::<Vec<_>>().join("+");
    let duration = faults.iter().map(|fault| fault.duration).max().unwrap_or_default();
    Ok(Round {
        victim: joined(|fault| &fault.victim.pod),
        machine: joined(|fault| &fault.victim.machine),
        way: joined(|fault| fault.variant),
        lasts_ms: u64::try_from(duration.as_millis())?,
        led,
        from,
        restored,
        to: clock.now(),
    })
}

/// Causes all failures at the same time, and repairs each after its duration.
async fn inject(context: &TestContext, faults: &[Fault]) -> Result<()> {
    let begin = Instant::now();
    let asked =
        try_join_all(faults.iter().map(|fault| fault.inject(&context.cluster))).await.context("the failure cannot be caused")?;
    // Several failures are repaired one after another. The scripts of the cluster cannot run concurrently anyway.
    let mut injected: Vec<_> = faults.iter().zip(asked).collect();
    injected.sort_by_key(|(fault, _)| fault.duration);
    let injected_at = Instant::now();
    for (fault, asked) in injected {
        tokio::time::sleep(fault.duration.saturating_sub(injected_at.elapsed())).await;
        fault
            .repair(context, asked.as_deref())
            .await
            .with_context(|| format!("repair, {:?} after the failure", begin.elapsed()))?;
    }
    Ok(())
}

/// Waits until quorum queues have all of their replicas, and classic queues run.
async fn wait_replicated(context: &TestContext, plans: &[Plan], limit: Duration) -> Result<()> {
    let queues = |safe: bool| {
        let plans = plans.iter().filter(move |plan| plan.workload.is_safe() == safe);
        plans.flat_map(Plan::queues).map(ToOwned::to_owned).collect::<Vec<_>>()
    };
    redundancy::wait_replicated(context, &queues(true), limit).await?;
    for queue in queues(false) {
        let check = async || {
            anyhow::Ok(context.broker.queue(&context.namespace, &queue).await?.is_some_and(|queue| queue["state"] == "running"))
        };
        wait_until(&format!("{queue} runs"), limit, check).await?;
    }
    Ok(())
}

/// Chooses a node by the seed among those where this failure is possible and that no other failure hits. With a classic queue,
/// the first choice is the node that hosts the queue.
async fn choose_node(
    context: &TestContext,
    nemesis: Nemesis,
    plans: &[Plan],
    taken: &[&str],
    random: &mut SeededRandom,
) -> Result<BrokerNode> {
    // After a long failure, Kubernetes may be about to replace a pod. This waits for the new pod.
    let (mut nodes, _) = wait_for("a node of the Broker on which this failure is possible", TIME_LIMIT, async || {
        let mut nodes = redundancy::nodes(&context.cluster).await?;
        nodes.retain(|node| nemesis.is_possible_on(node) && !taken.contains(&node.pod.as_str()));
        anyhow::Ok((!nodes.is_empty()).then_some(nodes))
    })
    .await?;
    if let (Some(plan), true) = (plans.iter().find(|plan| !plan.workload.is_safe()), taken.is_empty()) {
        let leaders = redundancy::leaders(context).await?;
        let queue = &plan.destinations.first().context("no destination")?.queue;
        let holder = leaders.get(queue).with_context(|| format!("{queue} is nowhere"))?;
        nodes.retain(|node| node.is_named(holder));
        ensure!(!nodes.is_empty(), "{nemesis} cannot strike {holder}, which has the classic queue");
    }
    let index = random.index(nodes.len())?;
    nodes.get(index).cloned().context("a node")
}

/// Makes the node lead every queue, so that the failure affects every workload. A queue whose leader does not move is left out of
/// the gaps.
async fn make_leader(context: &TestContext, node: &BrokerNode) -> Result<()> {
    let leads = async || {
        let leaders = redundancy::leaders(context).await?;
        anyhow::Ok(leaders.values().all(|leader| node.is_named(leader)).then_some(()))
    };
    if leads().await?.is_none() {
        redundancy::transfer_leadership(context, node).await?;
        // A timeout is no error, since the leaders are read again before the failure.
        let _ = wait_for("the victim leads", seconds(5), leads).await;
    }
    Ok(())
}
