//! The sections of a message that filters can read.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::identifiers::{Field, Identifier};
use super::value::{Operand, Value};

/// Priority of messages whose sender does not set one.
const DEFAULT_PRIORITY: u8 = 4;

/// The sections of a message that filters can read. Filters cannot read the body.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Message {
    /// The header section.
    pub header: Header,
    /// The properties section.
    pub properties: BTreeMap<Field, Value>,
    /// The application-properties section.
    pub application: BTreeMap<String, Value>,
}

/// The header section, with the only field that filters can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Header {
    /// The priority that the sender has set. Filters use 4 if there is none.
    pub priority: Option<u8>,
}

impl Message {
    /// Returns the value of an identifier in this message.
    pub(super) fn operand(&self, name: &Identifier) -> Operand {
        let value = match name {
            Identifier::Priority => return (&Value::Ubyte(self.header.priority.unwrap_or(DEFAULT_PRIORITY))).into(),
            Identifier::Property(field) => self.properties.get(field),
            Identifier::Application(name) => self.application.get(name),
        };
        value.map_or(Operand::Unknown, Operand::from)
    }
}
