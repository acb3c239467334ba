//! Parses and formats points in time and durations.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use sextant_history::run::MICROS_PER_SECOND;
use sextant_meta::MetaClient;
use sextant_node::utc;
use sextant_volume::past::{PointError, now_micros, wait_until_by};

/// Accepted timestamp formats that have no offset.
const FORMS: [&str; 5] =
    ["%Y-%m-%d %H:%M:%S%.f", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%dT%H:%M", "%Y-%m-%d"];

/// An absolute or relative point in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// Unix time in microseconds.
    At(u64),
    /// Seconds before now.
    Ago(u32),
}

impl Moment {
    /// Converts to Unix time in microseconds, given the current time.
    fn micros(self, now: u64) -> u64 {
        match self {
            Moment::At(micros) => micros,
            Moment::Ago(seconds) => now.saturating_sub(u64::from(seconds) * MICROS_PER_SECOND),
        }
    }
}

/// Converts the requested time to Unix time in microseconds, and waits until that time has passed.
pub(crate) async fn resolve(client: &MetaClient, moment: Option<Moment>) -> Result<Option<u64>, PointError> {
    let Some(moment) = moment else { return Ok(None) };
    let time = client.cluster_time().await;
    let micros = moment.micros(time.now_micros());
    wait_until_by(time, micros).await.map(|()| Some(micros))
}

/// Formats Unix time in microseconds as UTC in a form that [`parse`] accepts, omitting a zero fraction.
pub fn text(micros: u64) -> String {
    utc::text(micros)
}

/// Parses a timestamp such as `2026-12-20 22:15:00`, a date alone, or a relative time such as `10m` (ten minutes ago). A timestamp
/// may use `T` as its separator, omit the seconds, and end in `Z` or an offset. Without an offset it is UTC, like all times that
/// this program prints.
pub fn parse(text: &str) -> Result<Moment, String> {
    let text = text.trim();
    if let Some(ago) = ago(text) {
        return Ok(Moment::Ago(ago));
    }
    let with_offset = text.replacen(' ', "T", 1).replace(' ', "").parse::<Timestamp>().ok();
    let without = || FORMS.iter().find_map(|form| DateTime::strptime(form, text).ok());
    let micros =
        with_offset.or_else(|| Offset::UTC.to_timestamp(without()?).ok()).map(Timestamp::as_microsecond);
    micros.and_then(|micros| u64::try_from(micros).ok()).map(Moment::At).ok_or_else(|| {
        format!("\"{text}\" is not a valid time: write it as 2026-12-20 22:15:00 (UTC) or 2026-12-20T22:15:00+01:00, or 10m for ten minutes ago")
    })
}

/// Parses `90s`, `10m`, `2h` or `3d`, with or without ` ago`, into seconds.
fn ago(text: &str) -> Option<u32> {
    parse_duration_seconds(text.strip_suffix("ago").unwrap_or(text).trim_end())
}

/// Parses `90s`, `10m`, `2h` or `3d` into seconds.
pub fn parse_duration_seconds(text: &str) -> Option<u32> {
    let unit = match text.chars().last()? {
        's' => 1,
        'm' => 60,
        'h' => 3600,
        'd' => 86_400,
        _ => return None,
    };
    text[..text.len() - 1].trim_end().parse::<u32>().ok()?.checked_mul(unit)
}

/// Parses a duration such as `7d` into seconds, and `never` into `None`.
pub fn parse_duration_or_never(text: &str) -> Result<Option<u64>, String> {
    match parse_duration_seconds(text.trim()) {
        Some(seconds) if seconds > 0 => Ok(Some(seconds.into())),
        None if text == "never" => Ok(None),
        _ => Err(format!("\"{text}\" is not a duration: write it as 90s, 10m, 2h or 7d, or never")),
    }
}

/// Formats Unix time in milliseconds as an ISO 8601 UTC timestamp.
pub fn time(at_ms: u64) -> String {
    utc::format(at_ms.saturating_mul(1000), "%Y-%m-%dT%H:%M:%S%.3fZ")
}

/// Shortens an ISO 8601 timestamp to whole seconds, for tables.
pub fn truncate_to_seconds(at: &str) -> String {
    at.get(..19).unwrap_or(at).replace('T', " ")
}

/// Returns the current Unix time in seconds.
pub fn now() -> u32 {
    u32::try_from(now_micros() / MICROS_PER_SECOND).unwrap_or(u32::MAX)
}

/// Returns the current Unix time in milliseconds.
pub fn now_ms() -> u64 {
    now_micros() / 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_people_write_them() {
        let at = Ok(Moment::At(1_797_804_900 * MICROS_PER_SECOND));
        for text in [
            "2026-12-20 22:15:00",
            "2026-12-20 22:15",
            "2026-12-20T22:15",
            "2026-12-20t22:15:00z",
            " 2026-12-20T22:15:00Z ",
            "2026-12-20T23:15:00+01:00",
            "2026-12-20 23:15:00+01",
            "2026-12-20 17:15:00 -05:00",
        ] {
            assert_eq!(parse(text), at, "{text}");
        }
        assert_eq!(parse("2027-1-5 7:05"), parse("2027-01-05 07:05:00"));
        assert_eq!(time(1_797_804_900_000), "2026-12-20T22:15:00.000Z");
        assert_eq!(parse("2026-12-20"), Ok(Moment::At(1_797_724_800 * MICROS_PER_SECOND)));
        for fraction in
            ["2026-12-20T22:15:00.25Z", "2026-12-20 17:15:00.25 -05:00", &text(1_797_804_900_250_000)]
        {
            assert_eq!(parse(fraction), Ok(Moment::At(1_797_804_900_250_000)), "{fraction}");
        }
        for (text, seconds) in [("90s", 90), ("10m", 600), ("2h ago", 7200), ("3 d", 259_200)] {
            assert_eq!(
                parse(text).map(|moment| moment.micros(1_000_000 * MICROS_PER_SECOND)),
                Ok((1_000_000 - seconds) * MICROS_PER_SECOND),
                "{text}"
            );
        }
        for text in
            ["", "yesterday", "22:15", "20/12/2026 22:15", "9999999999d", "2026-13-01", "1901-01-01", "é"]
        {
            assert!(parse(text).is_err_and(|error| error.contains("2026-12-20")), "{text}");
        }
    }
}
