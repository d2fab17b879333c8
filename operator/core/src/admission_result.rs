//! The result of an admission review: errors and warnings.

/// Longest warning in characters. The API server cuts longer warnings, and kubectl shows each warning in one line.
pub const WARNING_LIMIT: usize = 120;

/// Maximum number of warnings of one review. The API server limits their total size.
const MOST_WARNINGS: usize = 10;

/// Longest error message in bytes. The message goes through headers, logs and terminals.
const MESSAGE_LIMIT: usize = 8 * 1024;

/// The errors and warnings about a change. A change without errors is allowed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdmissionResult {
    errors: Vec<String>,
    warnings: Vec<String>,
}

impl AdmissionResult {
    /// Adds an error. The text says what is wrong and what to do.
    pub fn refuse(&mut self, why: impl Into<String>) {
        self.errors.push(why.into());
    }

    /// Adds a warning. Cuts a text that is longer than [`WARNING_LIMIT`], so the important part must come first.
    pub fn warn(&mut self, what: impl AsRef<str>) {
        let what: String = what.as_ref().chars().map(|char| if char.is_control() { ' ' } else { char }).collect();
        let warning = cut(&what, WARNING_LIMIT);
        if self.warnings.len() < MOST_WARNINGS && !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Adds the errors and warnings of another review.
    pub fn add(&mut self, other: Self) {
        let Self { errors, warnings } = other;
        self.errors.extend(errors);
        for warning in warnings {
            self.warn(warning);
        }
    }

    /// Returns whether the change may be stored.
    pub fn is_admitted(&self) -> bool {
        self.errors.is_empty()
    }

    /// Returns all errors as one text. Returns `None` if the change may be stored.
    pub fn message(&self) -> Option<String> {
        if self.is_admitted() {
            return None;
        }
        let whole = self.errors.join("\n");
        if whole.len() <= MESSAGE_LIMIT {
            return Some(whole);
        }
        let end = (0..=MESSAGE_LIMIT).rev().find(|at| whole.is_char_boundary(*at)).unwrap_or(0);
        Some(format!("{}\n… and more", &whole[..end]))
    }

    /// Returns the warnings. Each is one line of at most [`WARNING_LIMIT`] characters.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

/// Cuts a text to a number of characters.
pub(crate) fn cut(text: &str, limit: usize) -> String {
    if text.chars().count() <= limit {
        return text.to_owned();
    }
    text.chars().take(limit - 1).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_is_one_short_line() {
        let mut result = AdmissionResult::default();
        result.warn("é".repeat(500));
        result.warn("a\nb");
        result.warn("a\nb");
        assert_eq!(result.warnings()[0].chars().count(), WARNING_LIMIT);
        assert!(result.warnings()[0].ends_with('…'));
        assert_eq!(result.warnings()[1..], ["a b"]);
        for number in 0..50 {
            result.warn(number.to_string());
        }
        assert_eq!(result.warnings().len(), MOST_WARNINGS);
        assert!(result.is_admitted() && result.message().is_none());
    }

    #[test]
    fn a_refusal_says_all_but_not_without_end() {
        let mut result = AdmissionResult::default();
        result.refuse("first");
        result.refuse("second");
        assert_eq!(result.message().as_deref(), Some("first\nsecond"));
        result.refuse("é".repeat(MESSAGE_LIMIT));
        let message = result.message().unwrap();
        assert!(message.len() < MESSAGE_LIMIT + 20 && message.starts_with("first\nsecond\né") && message.ends_with("and more"));
    }
}
