//! The syntax tree of a filter, and its text.

use std::fmt;

use num_bigint::BigInt;

use super::identifiers::Identifier;
use super::like::Pattern;

/// A parsed filter.
///
/// [`Display`](fmt::Display) returns the canonical text, which parses to the same filter. The canonical text can be longer than
/// the original. It can therefore exceed the maximum length if the original was close to it.
#[derive(Debug, Clone, PartialEq)]
pub struct Expression(pub(super) Node);

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Node {
    Boolean(bool),
    Integer(BigInt),
    Float(f64),
    Text(String),
    Binary(Vec<u8>),
    Name(Identifier),
    Utc,
    Not(Box<Node>),
    And(Box<Node>, Box<Node>),
    Or(Box<Node>, Box<Node>),
    Compare(Comparison, Box<Node>, Box<Node>),
    Arithmetic(Operator, Box<Node>, Box<Node>),
    Plus(Box<Node>),
    Minus(Box<Node>),
    In(Box<Node>, Vec<Node>),
    Like(Box<Node>, Pattern),
    IsNull(Identifier),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Equal,
    NotEqual,
    Greater,
    Less,
    GreaterOrEqual,
    LessOrEqual,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

/// Precedence of operators, from the lowest to the highest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Precedence {
    Or,
    And,
    Not,
    Comparison,
    Sum,
    Product,
    Sign,
    Primary,
}

impl Operator {
    pub fn precedence(self) -> Precedence {
        match self {
            Self::Add | Self::Subtract => Precedence::Sum,
            Self::Multiply | Self::Divide | Self::Remainder => Precedence::Product,
        }
    }

    fn symbol(self) -> char {
        match self {
            Self::Add => '+',
            Self::Subtract => '-',
            Self::Multiply => '*',
            Self::Divide => '/',
            Self::Remainder => '%',
        }
    }
}

impl Comparison {
    fn symbol(self) -> &'static str {
        match self {
            Self::Equal => "=",
            Self::NotEqual => "<>",
            Self::Greater => ">",
            Self::Less => "<",
            Self::GreaterOrEqual => ">=",
            Self::LessOrEqual => "<=",
        }
    }
}

impl Node {
    fn precedence(&self) -> Precedence {
        match self {
            Self::Or(..) => Precedence::Or,
            Self::And(..) => Precedence::And,
            Self::Not(inner) if inner.has_negated_form() => Precedence::Comparison,
            Self::Not(_) => Precedence::Not,
            Self::Compare(..) | Self::In(..) | Self::Like(..) | Self::IsNull(_) => Precedence::Comparison,
            Self::Arithmetic(operator, ..) => operator.precedence(),
            Self::Plus(_) | Self::Minus(_) => Precedence::Sign,
            Self::Boolean(_)
            | Self::Integer(_)
            | Self::Float(_)
            | Self::Text(_)
            | Self::Binary(_)
            | Self::Name(_)
            | Self::Utc => Precedence::Primary,
        }
    }

    /// Returns whether the negation has a special form: `NOT IN`, `NOT LIKE` or `IS NOT NULL`. These forms mean exactly the same
    /// as `NOT` before the expression.
    fn has_negated_form(&self) -> bool {
        matches!(self, Self::In(..) | Self::Like(..) | Self::IsNull(_))
    }

    fn write_negatable(&self, f: &mut fmt::Formatter<'_>, not: &str) -> fmt::Result {
        match self {
            Self::In(value, list) => {
                write!(f, "{} {not}IN (", Grouped(Precedence::Sum, value))?;
                for (position, item) in list.iter().enumerate() {
                    let comma = if position == 0 { "" } else { ", " };
                    write!(f, "{comma}{}", Grouped(Precedence::Sum, item))?;
                }
                f.write_str(")")
            }
            Self::Like(value, pattern) => write!(f, "{} {not}LIKE {pattern}", Grouped(Precedence::Sum, value)),
            Self::IsNull(name) => write!(f, "{name} IS {not}NULL"),
            other => write!(f, "{not}{}", Grouped(Precedence::Not, other)),
        }
    }
}

/// Displays a part of an expression, in parentheses if its precedence is lower than the given one.
struct Grouped<'a>(Precedence, &'a Node);

impl fmt::Display for Grouped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(precedence, node) = self;
        if node.precedence() < *precedence {
            return write!(f, "({})", Grouped(Precedence::Or, node));
        }
        match node {
            Node::Boolean(true) => f.write_str("TRUE"),
            Node::Boolean(false) => f.write_str("FALSE"),
            Node::Integer(integer) => write!(f, "{integer}"),
            Node::Float(float) => f.write_str(&float_literal(*float)),
            Node::Text(text) => f.write_str(&string_literal(text)),
            Node::Binary(bytes) => {
                f.write_str("0x")?;
                bytes.iter().try_for_each(|byte| write!(f, "{byte:02X}"))
            }
            Node::Name(name) => write!(f, "{name}"),
            Node::Utc => f.write_str("UTC()"),
            Node::Not(inner) => inner.write_negatable(f, "NOT "),
            Node::And(left, right) => write!(f, "{} AND {}", Grouped(Precedence::And, left), Grouped(Precedence::Not, right)),
            Node::Or(left, right) => write!(f, "{} OR {}", Grouped(Precedence::Or, left), Grouped(Precedence::And, right)),
            Node::Compare(comparison, left, right) => {
                write!(f, "{} {} {}", Grouped(Precedence::Sum, left), comparison.symbol(), Grouped(Precedence::Sum, right))
            }
            Node::Arithmetic(operator, left, right) => {
                let precedence = operator.precedence();
                let higher = if precedence == Precedence::Sum { Precedence::Product } else { Precedence::Sign };
                write!(f, "{} {} {}", Grouped(precedence, left), operator.symbol(), Grouped(higher, right))
            }
            Node::Plus(inner) => write!(f, "+{}", Grouped(Precedence::Primary, inner)),
            Node::Minus(inner) => write!(f, "-{}", Grouped(Precedence::Primary, inner)),
            Node::In(..) | Node::Like(..) | Node::IsNull(_) => node.write_negatable(f, ""),
        }
    }
}

impl fmt::Display for Expression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Grouped(Precedence::Or, &self.0))
    }
}

/// Returns a string literal of the filter language.
pub(super) fn string_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Returns a float literal of the filter language: with a decimal point, and with a capital E.
fn float_literal(float: f64) -> String {
    let text = format!("{float:?}");
    match text.split_once('e') {
        None => text,
        Some((mantissa, exponent)) if mantissa.contains('.') => format!("{mantissa}E{exponent}"),
        Some((mantissa, exponent)) => format!("{mantissa}.0E{exponent}"),
    }
}

#[cfg(test)]
mod tests {
    use crate::parse;

    #[test]
    fn text_has_the_parentheses_that_it_needs_and_no_more() {
        for (text, canonical) in [
            ("((a = 1) OR ((b = 2) AND (c = 3)))", "a = 1 OR b = 2 AND c = 3"),
            ("(a OR b) AND NOT (c AND d)", "(a OR b) AND NOT (c AND d)"),
            ("a OR (b OR c)", "a OR (b OR c)"),
            ("NOT (NOT a)", "NOT NOT a"),
            ("NOT (a IN (1,2))", "a NOT IN (1, 2)"),
            ("NOT a LIKE 'x'", "a NOT LIKE 'x'"),
            ("NOT (p.to IS NULL)", "properties.to IS NOT NULL"),
            ("(a + b) * -(c - 1.5E30) = 2", "(a + b) * -(c - 1.5E30) = 2"),
            ("a - (b - c) >= 1.0E-7", "a - (b - c) >= 1.0E-7"),
            ("(a = 1) = TRUE", "(a = 1) = TRUE"),
            ("x IN ((a AND b), \"it's\", 0xAB)", "x IN ((a AND b), 'it''s', 0xAB)"),
            ("a.[x]", ""),
            ("a.not = [my]]name] + [not]", "[not] = [my]]name] + [not]"),
            ("[abc] LIKE 'a!%' ESCAPE '!'", "abc LIKE 'a!%' ESCAPE '!'"),
            ("UTC ( ) > 10000000000000000000000", "UTC() > 10000000000000000000000"),
        ] {
            match parse(text) {
                Ok(expression) => {
                    assert_eq!(expression.to_string(), canonical, "{text}");
                    assert_eq!(parse(canonical).unwrap(), expression, "{text}");
                }
                Err(error) => assert_eq!(canonical, "", "{text}: {error}"),
            }
        }
    }
}
