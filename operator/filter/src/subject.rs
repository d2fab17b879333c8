//! Matches the subject of a message against a pattern with wildcards.
//!
//! A subject consists of words separated by dots. In a pattern, the word `*` matches exactly one word, and the word `#` matches
//! any number of words, including none. RabbitMQ's exchange type `topic` matches routing keys in the same way:
//! - An empty subject has no words.
//! - The subject `a.` has two words; the second one is empty.
//! - A `*` together with other characters in a word is not a wildcard.

use thiserror::Error;

/// Maximum number of bytes of a pattern. A pattern is used as a binding key, which cannot be longer.
pub const MAX_BYTES: usize = 255;

/// Maximum number of `#` in a pattern, in RabbitMQ 4.3.
pub const MAX_HASHES: usize = 2;

/// The reason why a text is not a valid pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum InvalidSubject {
    /// The pattern has this many bytes, more than [`MAX_BYTES`].
    #[error("it has {0} bytes, more than {MAX_BYTES}")]
    TooLong(usize),
    /// The pattern has this many `#`, more than [`MAX_HASHES`].
    #[error("it has {0} times the word #, more than {MAX_HASHES}")]
    TooManyHashes(usize),
}

/// Checks whether the broker accepts a pattern.
pub fn validate_subject(pattern: &str) -> Result<(), InvalidSubject> {
    if pattern.len() > MAX_BYTES {
        return Err(InvalidSubject::TooLong(pattern.len()));
    }
    match words(pattern).iter().filter(|word| **word == "#").count() {
        hashes if hashes > MAX_HASHES => Err(InvalidSubject::TooManyHashes(hashes)),
        _ => Ok(()),
    }
}

/// Returns whether a pattern matches a subject. The time is at most proportional to the product of their numbers of words.
pub fn subject_matches(pattern: &str, subject: &str) -> bool {
    let subject = words(subject);
    // reached[n]: the pattern up to the current word matches the first n words of the subject.
    let mut reached = vec![false; subject.len() + 1];
    reached[0] = true;
    for word in words(pattern) {
        if word == "#" {
            let first = reached.iter().position(|reached| *reached).unwrap_or(reached.len());
            reached[first..].fill(true);
            continue;
        }
        for n in (0..subject.len()).rev() {
            reached[n + 1] = reached[n] && (word == "*" || word == subject[n]);
        }
        reached[0] = false;
    }
    reached[subject.len()]
}

fn words(text: &str) -> Vec<&str> {
    if text.is_empty() { Vec::new() } else { text.split('.').collect() }
}

#[cfg(test)]
mod tests {
    use cpu_time::ThreadTime;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn wildcards_stand_for_whole_words() {
        for (pattern, subject, expected) in [
            ("a.b", "a.b", true),
            ("a.b", "a.b.c", false),
            ("a.*", "a.b", true),
            ("a.*", "a", false),
            ("a.*", "a.b.c", false),
            ("a.*", "a.", true),
            ("a.#", "a", true),
            ("a.#", "a.b.c", true),
            ("a.#.z", "a.z", true),
            ("#.z", "z", true),
            ("#", "", true),
            ("", "", true),
            ("*", "", false),
            ("", "a", false),
            ("*.*", ".", true),
            ("a*", "ab", false),
            ("a*", "a*", true),
            ("A", "a", false),
            ("é.*", "é.ü", true),
        ] {
            assert_eq!(subject_matches(pattern, subject), expected, "{pattern} {subject}");
        }
    }

    #[test]
    fn a_pattern_has_limits() {
        assert_eq!(validate_subject("#.a.#"), Ok(()));
        assert_eq!(validate_subject("a#.b#.c#"), Ok(()));
        assert_eq!(validate_subject("#.#.#"), Err(InvalidSubject::TooManyHashes(3)));
        assert_eq!(validate_subject(&"a".repeat(255)), Ok(()));
        assert_eq!(validate_subject(&"é".repeat(128)), Err(InvalidSubject::TooLong(256)));
    }

    #[test]
    fn many_hashes_take_no_long_time() {
        let begin = ThreadTime::now();
        assert!(!subject_matches(&("#.a.".repeat(1000) + "z"), &"a.".repeat(10_000)));
        assert!(begin.elapsed().as_secs() < 2, "{:?}", begin.elapsed());
    }

    /// Matches recursively, as the wildcards are defined.
    fn reference(pattern: &[&str], subject: &[&str]) -> bool {
        match (pattern, subject) {
            ([], []) => true,
            (["#", rest @ ..], subject) => (0..=subject.len()).any(|skip| reference(rest, &subject[skip..])),
            (["*", pattern @ ..], [_, subject @ ..]) => reference(pattern, subject),
            ([word, pattern @ ..], [first, subject @ ..]) => word == first && reference(pattern, subject),
            _ => false,
        }
    }

    proptest! {
        #[test]
        fn it_is_what_its_definition_says(pattern in "([ab*#]|ab|)(\\.([ab*#]|)){0,5}", subject in "([ab]|ab|)(\\.([ab]|)){0,6}") {
            prop_assert_eq!(subject_matches(&pattern, &subject), reference(&words(&pattern), &words(&subject)));
        }

        #[test]
        fn it_never_panics(pattern in ".*", subject in ".*") {
            let _ = (validate_subject(&pattern), subject_matches(&pattern, &subject));
        }
    }
}
