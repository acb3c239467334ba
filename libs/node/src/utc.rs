//! Formats Unix times as UTC, for messages and reports.

use jiff::Timestamp;

/// Formats Unix time in microseconds with the specifiers of `strftime`. A time after the year 9999 gives `-`.
#[must_use]
pub fn format(micros: u64, form: &str) -> String {
    let time = i64::try_from(micros).ok().and_then(|micros| Timestamp::from_microsecond(micros).ok());
    time.map_or_else(|| "-".to_owned(), |time| time.strftime(form).to_string())
}

/// Formats Unix time in microseconds as `2026-12-20 22:15:00`, with a fraction of three or six digits unless that is zero.
#[must_use]
pub fn text(micros: u64) -> String {
    let form = match (micros % 1_000_000, micros % 1000) {
        (0, _) => "%Y-%m-%d %H:%M:%S",
        (_, 0) => "%Y-%m-%d %H:%M:%S%.3f",
        _ => "%Y-%m-%d %H:%M:%S%.6f",
    };
    format(micros, form)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fraction_is_left_out_or_has_three_or_six_digits() {
        let second = 1_797_804_900_000_000;
        assert_eq!(text(second), "2026-12-20 22:15:00");
        assert_eq!(text(second + 250_000), "2026-12-20 22:15:00.250");
        assert_eq!(text(second + 10), "2026-12-20 22:15:00.000010");
        assert_eq!(text(u64::MAX), "-");
    }
}
