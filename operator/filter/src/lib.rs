//! Message filters of RabbitMQ: parses and evaluates AMQP SQL filter expressions without a broker.
//!
//! - [`parse`] parses the SQL filter language (AMQP Filter Expressions 1.0, section 6). Errors contain a position and a hint.
//! - [`subject`] matches subjects against patterns with wildcards (`filter.subject` of a Subscription).
//! - [`properties`] converts a map of properties (`filter.properties` of a Subscription) into an SQL expression.
//!
//! ```
//! use std::collections::BTreeMap;
//!
//! use entente_filter::{Field, Message, Value, parse};
//! use jiff::Timestamp;
//!
//! let filter = parse("properties.subject LIKE 'order.%' AND amount > 100")?;
//! let message = Message {
//!     properties: BTreeMap::from([(Field::Subject, Value::String("order.created".to_owned()))]),
//!     application: BTreeMap::from([("amount".to_owned(), Value::Long(120))]),
//!     ..Message::default()
//! };
//! assert!(filter.matches(&message, Timestamp::now()));
//!
//! let error = parse("amount => 100").unwrap_err();
//! assert_eq!((error.line, error.column), (1, 9));
//! # Ok::<(), entente_filter::FilterError>(())
//! ```
//!
//! The broker decides which messages it delivers. This crate predicts that decision, so it follows RabbitMQ 4.3 where RabbitMQ
//! deviates from the specification. The test cases in `tests/cases.yaml` run against both this crate and a broker.
//! In RabbitMQ:
//! - Keywords are in capitals. In lower or mixed case, they are neither keywords nor names.
//! - Strings can also have double quotes.
//! - Binaries, strings, symbols and UUIDs are compared as bytes. Characters and timestamps are integers.
//! - `<>` of values of different types is true. All other comparisons of different types are false.
//! - Lists, arrays, maps, decimals, and floats that are not finite count as absent.
//! - Integers have no size limit. `/` always results in a float. `%` accepts integers only. Division by zero is unknown.
//! - The only function is `UTC()`, and the only header field is `priority`. Annotations cannot be used.
//! - `a IN (b)` is false if b is unknown.
//! - The module `like` documents LIKE.

#![warn(missing_docs)]

mod ast;
mod error;
mod eval;
mod hints;
mod identifiers;
mod lexer;
mod like;
mod message;
mod number;
mod parser;
pub mod properties;
pub mod subject;
#[cfg(test)]
mod tests;
mod token;
mod value;

pub use ast::Expression;
pub use error::FilterError;
pub use eval::Truth;
pub use identifiers::{Field, Identifier};
pub use message::{Header, Message};
pub use parser::parse;
pub use value::Value;

/// Maximum number of characters of a filter, in RabbitMQ.
///
/// Bindings that are created over RabbitMQ's HTTP API have another limit: 5000 bytes for the whole JSON body of the request.
pub const MAX_CHARACTERS: usize = 4096;

/// Maximum number of tokens of a filter, in RabbitMQ. Names, values, operators, parentheses and commas are tokens.
pub const MAX_TOKENS: usize = 200;
