//! Names in a filter: keywords, reserved words, fields of the sections, property names.

use std::fmt;

use serde::Deserialize;

/// Reserved words without a meaning. In lower, upper or mixed case, they can be names of properties only in brackets.
const RESERVED: [&str; 9] = ["exists", "nan", "inf", "lower", "upper", "left", "right", "substring", "date"];

/// Keywords of the language. They are written in capitals; in lower or mixed case they are reserved words.
const KEYWORDS: [&str; 11] = ["AND", "OR", "NOT", "LIKE", "IN", "IS", "NULL", "ESCAPE", "TRUE", "FALSE", "UTC"];

/// A field of the properties section.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field {
    /// `message-id`: string, unsigned long, UUID or binary.
    MessageId,
    /// `user-id`: binary.
    UserId,
    /// `to`: string.
    To,
    /// `subject`: string.
    Subject,
    /// `reply-to`: string.
    ReplyTo,
    /// `correlation-id`: string, unsigned long, UUID or binary.
    CorrelationId,
    /// `content-type`: symbol.
    ContentType,
    /// `content-encoding`: symbol.
    ContentEncoding,
    /// `absolute-expiry-time`: milliseconds since 1970.
    AbsoluteExpiryTime,
    /// `creation-time`: milliseconds since 1970.
    CreationTime,
    /// `group-id`: string.
    GroupId,
    /// `group-sequence`: unsigned int.
    GroupSequence,
    /// `reply-to-group-id`: string.
    ReplyToGroupId,
}

impl Field {
    /// Every field.
    pub const ALL: [Self; 13] = [
        Self::MessageId,
        Self::UserId,
        Self::To,
        Self::Subject,
        Self::ReplyTo,
        Self::CorrelationId,
        Self::ContentType,
        Self::ContentEncoding,
        Self::AbsoluteExpiryTime,
        Self::CreationTime,
        Self::GroupId,
        Self::GroupSequence,
        Self::ReplyToGroupId,
    ];

    /// Returns the name of the field after `properties.`.
    pub fn name(self) -> &'static str {
        match self {
            Self::MessageId => "message_id",
            Self::UserId => "user_id",
            Self::To => "to",
            Self::Subject => "subject",
            Self::ReplyTo => "reply_to",
            Self::CorrelationId => "correlation_id",
            Self::ContentType => "content_type",
            Self::ContentEncoding => "content_encoding",
            Self::AbsoluteExpiryTime => "absolute_expiry_time",
            Self::CreationTime => "creation_time",
            Self::GroupId => "group_id",
            Self::GroupSequence => "group_sequence",
            Self::ReplyToGroupId => "reply_to_group_id",
        }
    }

    /// Returns the field with this name after `properties.`.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|field| field.name() == name)
    }
}

/// The value that a name in a filter refers to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Identifier {
    /// `header.priority`.
    Priority,
    /// `properties.<field>`.
    Property(Field),
    /// The application property with this name.
    Application(String),
}

impl fmt::Display for Identifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Priority => f.write_str("header.priority"),
            Self::Property(field) => write!(f, "properties.{}", field.name()),
            Self::Application(name) if is_plain(name) => f.write_str(name),
            Self::Application(name) => write!(f, "[{}]", name.replace('[', "[[").replace(']', "]]")),
        }
    }
}

/// Returns whether a name can be written without brackets.
pub(super) fn is_plain(name: &str) -> bool {
    let mut bytes = name.bytes();
    bytes.next().is_some_and(|first| first.is_ascii_alphabetic())
        && bytes.all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        && !is_reserved(name)
}

/// Returns whether a word is reserved, in lower, upper or mixed case.
pub(super) fn is_reserved(word: &str) -> bool {
    RESERVED.iter().any(|reserved| word.eq_ignore_ascii_case(reserved)) || keyword(word).is_some()
}

/// Returns the keyword that equals this word if the case is ignored.
pub(super) fn keyword(word: &str) -> Option<&'static str> {
    KEYWORDS.into_iter().find(|keyword| word.eq_ignore_ascii_case(keyword))
}

/// Returns whether a character is a control character. Names and patterns must not contain any.
pub(super) fn is_control(char: char) -> bool {
    char.is_ascii_control()
}
