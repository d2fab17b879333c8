//! Numbers and times for people.

use std::fmt::Display;

use jiff::Timestamp;

/// Returns a number with separators: `10,000`.
pub fn count(number: usize) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() * 4 / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Returns a number with the words that agree with it: `1 message`, `2 messages`.
pub fn counted<N: Copy + Display + PartialEq + From<u8>>(number: N, singular: &str, plural: &str) -> String {
    format!("{number} {}", if number == N::from(1) { singular } else { plural })
}

/// Returns how long ago something was, in its largest unit: `12 min`.
pub fn age(since: Timestamp, now: Timestamp) -> String {
    duration(now.duration_since(since).as_secs().max(0))
}

/// Returns a time in its largest unit.
pub fn duration(seconds: i64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0_u64, 1, 2].map(|number| counted(number, "time", "times")), ["0 times", "1 time", "2 times"]);
    }

    #[test]
    fn numbers_have_separators() {
        assert_eq!([0, 999, 1_000, 10_000, 1_234_567].map(count), ["0", "999", "1,000", "10,000", "1,234,567"]);
    }

    #[test]
    fn ages_are_short() {
        let now: Timestamp = "2026-01-03T00:00:00Z".parse().unwrap();
        let at = |text: &str| age(text.parse().unwrap(), now);
        assert_eq!(at("2026-01-02T23:59:30Z"), "30 s");
        assert_eq!(at("2026-01-02T23:48:00Z"), "12 min");
        assert_eq!(at("2026-01-01T20:00:00Z"), "28 h");
        assert_eq!(at("2025-12-01T00:00:00Z"), "33 days");
        assert_eq!(at("2026-01-03T00:00:05Z"), "0 s", "a clock may be behind");
    }
}
