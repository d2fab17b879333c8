//! The arguments of an observed queue, in little memory.

use serde::Deserialize;
use serde_json::Value;

use super::model::Arguments;

/// Arguments without `x-queue-type`, sorted by name. A map reserves room for eleven entries, and most queues have two: it would
/// take more memory than everything else that is observed of a queue.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(from = "Arguments")]
pub struct ObservedArguments(Box<[(String, Value)]>);

impl ObservedArguments {
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value)
    }

    pub fn to_map(&self) -> Arguments {
        self.0.iter().cloned().collect()
    }
}

impl From<Arguments> for ObservedArguments {
    fn from(mut arguments: Arguments) -> Self {
        arguments.remove("x-queue-type");
        // `collect` would reserve room for four.
        let mut entries = Vec::with_capacity(arguments.len());
        entries.extend(arguments);
        Self(entries.into())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn arguments_are_equal_in_any_order_and_without_the_type() {
        let read = |text| serde_json::from_str::<ObservedArguments>(text).unwrap();
        let arguments = read(r#"{"b": 2, "x-queue-type": "quorum", "a": true}"#);
        assert_eq!(arguments, read(r#"{"a": true, "b": 2}"#));
        assert_eq!((arguments.get("b"), arguments.get("x-queue-type")), (Some(&json!(2)), None));
        assert_eq!(json!(arguments.to_map()), json!({"a": true, "b": 2}));
    }
}
