//! Describes problems with the schemas of a contract.

use std::fmt::Write as _;

use crate::admission_result::AdmissionResult;
use entente_schemas::{Change, Effect, Format, Way};

/// A problem that prevents the activation of a version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// An error that stays until the contract is changed.
    Wrong(String),
    /// A schema in a ConfigMap that is missing or does not match its hash. The problem may disappear without a change of the
    /// contract.
    Unavailable(String),
}

impl Problem {
    /// Adds the problem to an admission result. An error refuses the request, an unavailable schema only causes a warning.
    pub(super) fn add_to(&self, result: &mut AdmissionResult) {
        match self {
            Self::Wrong(text) => result.refuse(text),
            Self::Unavailable(text) => result.warn(text),
        }
    }

    /// Returns the first line of the text.
    pub fn brief(&self) -> &str {
        let (Self::Wrong(text) | Self::Unavailable(text)) = self;
        text.lines().next().unwrap_or_default()
    }

    /// Returns the whole text in one line, for a status.
    pub fn in_one_line(&self) -> String {
        let (Self::Wrong(text) | Self::Unavailable(text)) = self;
        let mut line = String::new();
        for part in text.lines().map(str::trim) {
            line.push_str(if line.is_empty() {
                ""
            } else if line.ends_with(':') {
                " "
            } else {
                "; "
            });
            line.push_str(part);
        }
        line
    }
}

/// Returns the name of a schema format for messages.
pub(super) fn name(format: Format) -> &'static str {
    match format {
        Format::JsonSchema => "JSON Schema",
        Format::Avro => "Avro schema",
        Format::Protobuf => "Protobuf file",
        Format::Opaque => "schema",
    }
}

/// Describes a break in lines of its own.
pub(super) fn describe_change(change: &Change) -> String {
    let Change { path, rule, effect, way, before, after, why, fix: advice } = change;
    let verdict = if *effect == Effect::Unproven { "cannot be proven compatible" } else { "breaks" };
    let way = match way {
        Some(Way::Backward) => " the new version reading the old",
        Some(Way::Forward) => " the old version reading the new",
        None => "",
    };
    let side = |side: &Option<String>| side.clone().unwrap_or_else(|| "-".into());
    let mut text = format!("\n  {path}: {rule} {verdict}{way}: {} -> {}; {why}", side(before), side(after));
    if !advice.is_empty() {
        let _ = write!(text, "\n    fix: {advice}");
    }
    // Schemas may come from untrusted authors. Control characters in them must not reach a terminal.
    text.chars().map(|char| if char.is_control() && char != '\n' { '\u{fffd}' } else { char }).collect()
}
