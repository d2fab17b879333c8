//! Compares schemas in JSON Schema 2020-12, draft-07 and draft-06, and checks messages against them.
//!
//! A version is compatible in a way if every message that is valid under the writer's schema is valid under the reader's
//! schema. The engine proves this:
//!
//! 1. [`parse`] turns both schemas into numbered [`node`]s.
//! 2. The values that the writer may send become a [`value_set`]. A set with branches is split into smaller sets.
//! 3. [`prove`] checks each keyword of the reader's schema against the set.
//! 4. If a proof fails, [`sample`] looks for a message that shows the break.
//!
//! `format` and `contentEncoding` count as requirements, although validators may ignore them: a reader that names a format
//! relies on it. Two patterns are either equal or not; whether one pattern implies another is not examined.

mod arena;
mod changes;
mod decimal;
mod dedup;
mod finding;
mod history;
mod identifiers;
mod keyword_rules;
mod keywords;
mod node;
mod parse;
mod pattern;
mod property_rules;
mod prove;
mod references;
mod sample;
mod unsupported_keywords;
mod validate;
mod validate_message;
mod value_set;

pub use self::history::{Breaks, History};
pub use self::identifiers::{SCHEMA_MAP_KEYWORDS, is_draft_07_or_older, pointers};
pub use crate::json_schema::validate_message::MessageValidator;

use serde_json::Value;

use self::arena::Arena;
use self::node::{Id, Node, Reading};
use self::validate::Validator;
use super::text::json;
use crate::{Comparison, Report, SchemaError, Side};

/// Maximum number of steps for validating one generated message.
const STEPS_OF_A_MESSAGE: u64 = 50_000;

/// Compares two versions of a JSON Schema.
///
/// # Errors
/// Returns an error if one of the texts is not a JSON Schema, or uses unsupported features.
pub fn check(old: &str, new: &str, comparison: Comparison) -> Result<Report, SchemaError> {
    let (before, after) = (json(old).map_err(|error| error.on(Side::Old))?, json(new)?);
    let mut history = History::new(comparison.policy);
    let old = history.add(&before).map_err(|error| error.on(Side::Old))?;
    let new = history.add(&after)?;
    let Breaks { mut changes, witnesses, complete } = history.breaks(old, new, comparison.direction);
    if complete {
        let breaks: Vec<String> = changes.iter().map(|change| change.path.clone()).collect();
        let changed_nearby = |path: &str| breaks.iter().any(|other| other == path || below(other, path) || below(path, other));
        changes.extend(changes::changes(&before, &after).into_iter().filter(|change| !changed_nearby(&change.path)));
    }
    Ok(Report::new(changes, witnesses))
}

/// Checks that a text is a JSON Schema.
///
/// # Errors
/// Returns an error if the text is not a JSON Schema, or uses unsupported features.
pub fn read(text: &str) -> Result<(), SchemaError> {
    exact(text).map(drop)
}

fn below(inner: &str, outer: &str) -> bool {
    outer == "/" || inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with('/'))
}

/// Returns some dozen messages that a schema allows, for tests and documents.
///
/// # Errors
/// Returns an error if the text is not a JSON Schema.
pub fn examples(schema: &str) -> Result<Vec<Value>, SchemaError> {
    let (nodes, root) = exact(schema)?;
    let values = sample::samples(&nodes, root);
    Ok(values.into_iter().filter(|value| valid(&nodes, root, value) == Some(true)).collect())
}

/// Returns whether a message is valid under a schema. `None` if the answer depends on an unsupported pattern or format.
///
/// # Errors
/// Returns an error if the text is not a JSON Schema.
pub fn is_valid(schema: &str, message: &Value) -> Result<Option<bool>, SchemaError> {
    let (nodes, root) = exact(schema)?;
    Ok(valid(&nodes, root, message))
}

fn exact(schema: &str) -> Result<(Vec<Node>, Id), SchemaError> {
    let mut arena = Arena::default();
    let [root] = parse::parse(&json(schema)?, [Reading::Exact], &mut arena)?;
    Ok((arena.nodes, root))
}

fn valid(nodes: &[Node], root: Id, message: &Value) -> Option<bool> {
    Validator { nodes, steps: &mut 0, max_steps: STEPS_OF_A_MESSAGE, depth: 0 }.valid(root, message)
}

#[cfg(test)]
mod tests;
