//! Deletes many Queues concurrently while the operator is killed now and then.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::future::try_join_all;

use super::queue_cycles::{QueueResult, RemainingDeletions, run_cycles};
use crate::chaos::history::{Clock, Identity};
use crate::operator;
use crate::random::SeededRandom;
use crate::test_context::TestContext;

/// Interval between progress messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// The settings of a run.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// Number of deletions.
    pub deletions: u64,
    /// Number of concurrent Queues.
    pub queues: u32,
    /// Longest time in seconds until the leading operator pod is killed again.
    pub kill_within: u64,
    /// Seed of all random choices.
    pub seed: u64,
    /// Directory of the histories.
    pub directory: PathBuf,
}

/// The results of a run.
#[derive(Debug, Default)]
pub struct Results {
    /// Duration of each deletion, sorted.
    pub deletions: Vec<Duration>,
    /// Number of times that the operator was killed.
    pub kills: u64,
    /// Number of messages that the broker accepted.
    pub accepted: usize,
    /// Number of messages that the broker rejected.
    pub rejected: usize,
    /// Accepted messages that were deleted with their queue.
    pub lost: Vec<Identity>,
}

impl Results {
    fn add(&mut self, result: QueueResult) {
        self.deletions.extend(result.deletions);
        self.deletions.sort_unstable();
        self.accepted += result.verdict.accepted;
        self.rejected += result.verdict.rejected;
        self.lost.extend(result.verdict.lost);
    }

    /// Returns a summary in one line.
    pub fn summary(&self) -> String {
        let at = |part: usize| {
            let index = (self.deletions.len() * part / 100).min(self.deletions.len().saturating_sub(1));
            self.deletions.get(index).copied().unwrap_or_default().as_secs_f64()
        };
        format!(
            "{} deletions: p50 {:.1} s, p99 {:.1} s, longest {:.1} s; the operator killed {} times; {} messages taken, {} refused, {} lost",
            self.deletions.len(),
            at(50),
            at(99),
            at(100),
            self.kills,
            self.accepted,
            self.rejected,
            self.lost.len()
        )
    }

    /// Fails if a message was deleted with its queue.
    pub fn ensure_no_loss(&self) -> Result<()> {
        ensure!(self.accepted > 0, "no message was taken, so that nothing is proven");
        ensure!(
            self.lost.is_empty(),
            "lost: {}",
            self.lost.iter().take(10).map(ToString::to_string).collect::<Vec<_>>().join(", ")
        );
        Ok(())
    }
}

/// Runs the campaign. Fails if a Queue is not deleted in time.
pub async fn run(context: &TestContext, campaign: &Campaign) -> Result<Results> {
    fs::create_dir_all(&campaign.directory)?;
    let (clock, remaining) = (Clock::start(), RemainingDeletions::of(campaign.deletions));
    let results =
        (0..campaign.queues).map(|number| run_cycles(context, number, campaign.seed, &campaign.directory, clock, &remaining));
    let mut totals = Results::default();
    let results = tokio::select! {
        results = try_join_all(results) => results?,
        failed = kill(context, campaign, &mut totals.kills) => return failed.map(|()| Results::default()),
        () = print_progress(campaign.deletions, &remaining) => Vec::new(),
    };
    for result in results {
        totals.add(result);
    }
    Ok(totals)
}

async fn print_progress(all: u64, remaining: &RemainingDeletions) {
    let begin = Instant::now();
    loop {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        println!("{} s: {} of {all} deletions begun", begin.elapsed().as_secs(), all - remaining.left());
    }
}

async fn kill(context: &TestContext, campaign: &Campaign, kills: &mut u64) -> Result<()> {
    let mut random = SeededRandom::of(!campaign.seed);
    loop {
        random.pause(1_000, 1_000 * campaign.kill_within.max(2)).await;
        if operator::kill_leader(&context.cluster).await?.is_some() {
            *kills += 1;
        }
        operator::wait_leader(&context.cluster).await?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_an_error_and_so_is_a_run_without_messages() {
        let lost = Identity { producer: 1, sequence: 7 };
        assert!(Results::default().ensure_no_loss().is_err());
        assert!(Results { accepted: 1, ..Results::default() }.ensure_no_loss().is_ok());
        assert!(
            Results { accepted: 1, lost: vec![lost], ..Results::default() }
                .ensure_no_loss()
                .unwrap_err()
                .to_string()
                .contains("1-7")
        );
        let seconds = |seconds| Duration::from_secs(seconds);
        let line = Results { deletions: (1..=100).map(seconds).collect(), ..Results::default() }.summary();
        assert!(line.contains("p50 51.0 s, p99 100.0 s, longest 100.0 s"), "{line}");
    }
}
