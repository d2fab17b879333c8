//! Compares the time that the operator took with that of bare requests.

use std::time::Duration;

use anyhow::Result;
use entente_e2e::report::Report;
use jiff::SignedDuration;

/// `bare` is the broker's own time for one of `count` things, while it is empty and once it has them all: it becomes slower as it
/// fills. `took` is the operator's time until all are Ready, and until they have their way for dead letters, too.
pub fn report_rate(
    report: &mut Report,
    case: &str,
    count: usize,
    bare: [Duration; 2],
    took: [SignedDuration; 2],
    goal: &str,
) -> Result<()> {
    report.add(case, "bare_empty_per_s", "1/s", bare[0].as_secs_f64().recip(), "");
    report.add(case, "bare_full_per_s", "1/s", bare[1].as_secs_f64().recip(), "");
    let bare = (bare[0] + bare[1]) / 2 * u32::try_from(count)?;
    for (until, took, goal) in [("ready", took[0], goal), ("complete", took[1], "")] {
        report.add(case, &format!("{until}_seconds"), "s", took.as_secs_f64(), "");
        report.add(case, &format!("{until}_rate_ratio"), "", bare.as_secs_f64() / took.as_secs_f64(), goal);
    }
    Ok(())
}
