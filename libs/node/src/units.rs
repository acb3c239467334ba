//! Formats sizes and durations for messages.

use std::fmt::{self, Display, Formatter};

/// Formats a byte count in the unit that needs at most four digits.
pub fn bytes(count: u64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let (mut value, mut unit) = (count, 0);
    while value >= 10_000 && unit + 1 < units.len() {
        value /= 1024;
        unit += 1;
    }
    format!("{value} {}", units[unit])
}

/// An optional duration in seconds that displays as " for 42 s", or as nothing.
pub struct Since(pub Option<u64>);

impl Display for Since {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0 {
            None => Ok(()),
            Some(s @ ..120) => write!(f, " for {s} s"),
            Some(s @ ..7200) => write!(f, " for {} min", s / 60),
            Some(s @ ..172_800) => write!(f, " for {} h", s / 3600),
            Some(s) => write!(f, " for {} days", s / 86_400),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_keep_their_digits() {
        assert_eq!(
            [bytes(0), bytes(9_999), bytes(10_240), bytes(5 << 40)],
            ["0 B", "9999 B", "10 KiB", "5120 GiB"]
        );
    }
}
