//! Measures the assurances of a contract by probes.
//!
//! - [`targets`] parses the declared assurances.
//! - [`probe_route`] defines the broker objects for probes.
//! - [`probe_messages`] tracks the messages that probes send.
//! - [`window`] stores the results of the last day.
//! - [`status`] compares the results with the targets, for the status.
//!
//! All are functions of values; the operator runs the probes. The measurements:
//!
//! - Availability is a share of time. Each probe stands for the time until the next one. Time without probes does not count.
//! - Latency is that of messages that came back. Messages that did not come back count in the availability.
//! - Lost messages are messages that the broker accepted and that never came back. A loss is measured by the time span in which
//!   they were sent.
//! - Recovery is the time from the first failed probe to the next successful one. A failure that still lasts counts with its
//!   current length.
//! - The first few probes give no result.

mod probe_intervals;
pub mod probe_messages;
pub mod probe_route;
pub mod status;
pub mod window;

use entente_crds::service_contract::Assurances;
use jiff::SignedDuration;

use super::convert::length;

/// 100 per cent, in millionths.
const FULL_SHARE: u32 = 1_000_000;

/// The declared assurances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Targets {
    /// The share of the time, in millionths.
    pub availability: Option<u32>,
    /// The maximum latency of 99 of 100 messages.
    pub latency_p99: Option<SignedDuration>,
    /// The maximum time span of messages that a failure may lose.
    pub rpo: Option<SignedDuration>,
    /// The maximum recovery time.
    pub rto: Option<SignedDuration>,
}

/// Parses the declared assurances.
///
/// # Errors
/// Returns an error that names the field, if a value is invalid.
pub fn targets(assurances: &Assurances) -> Result<Targets, String> {
    let Assurances { availability, latency_p99, rpo, rto } = assurances;
    let time = |field: &str, text: Option<&_>| text.map(|text| length(&format!("assurances.{field}"), text)).transpose();
    Ok(Targets {
        availability: availability.as_deref().map(share).transpose()?,
        latency_p99: time("latencyP99", latency_p99.as_ref())?,
        rpo: time("rpo", rpo.as_ref())?,
        rto: time("rto", rto.as_ref())?,
    })
}

/// Parses a share in per cent, with at most four decimals, to millionths.
fn share(text: &str) -> Result<u32, String> {
    let (whole, rest) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let has_digits = digits(whole) && whole.len() <= 3 && (rest.is_empty() != text.contains('.')) && rest.len() <= 4;
    let value =
        if has_digits && (rest.is_empty() || digits(rest)) { format!("{whole}{rest:0<4}").parse::<u32>().ok() } else { None };
    let share = value.filter(|share| *share <= FULL_SHARE);
    share.ok_or_else(|| format!("assurances.availability: {text} is no share in per cent, such as 99.9"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn shares_are_exact_and_nothing_else_is_taken_for_one() {
        for (text, expected) in
            [("99.9", 999_000), ("100", FULL_SHARE), ("0", 0), ("99.9999", 999_999), ("100.0000", FULL_SHARE), ("5.05", 50_500)]
        {
            assert_eq!(share(text), Ok(expected), "{text}");
        }
        for text in ["", ".", "99.", ".9", "100.1", "99.99999", "-1", "9e1", "101", "1000"] {
            assert!(share(text).unwrap_err().contains("availability"), "{text}");
        }
    }

    #[test]
    fn a_field_that_cannot_be_read_is_named() {
        let read = |value| targets(&serde_json::from_value(value).unwrap());
        let all = read(json!({"availability": "99.5", "latencyP99": "250ms", "rpo": "0s", "rto": "30s"})).unwrap();
        assert_eq!((all.availability, all.rto), (Some(995_000), Some(SignedDuration::from_secs(30))));
        assert_eq!(read(json!({})), Ok(Targets::default()));
        assert!(read(json!({"rto": "soon"})).unwrap_err().starts_with("assurances.rto: "));
    }
}
