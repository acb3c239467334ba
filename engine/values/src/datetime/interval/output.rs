//! Interval output in the four `IntervalStyle` formats.

use std::fmt::Write;

use super::{Interval, MONTHS_PER_YEAR};
use crate::IntervalStyle;
use crate::datetime::output::{write_fraction, write_padded};

/// An interval broken down into its display units.
struct Parts {
    years: i64,
    months: i64,
    days: i64,
    hours: i64,
    minutes: i64,
    seconds: i64,
    /// The fractional seconds, in microseconds.
    fraction: i64,
}

impl Parts {
    fn of(interval: Interval) -> Parts {
        let Interval { months, days, micros } = interval;
        Parts {
            years: i64::from(months / MONTHS_PER_YEAR),
            months: i64::from(months % MONTHS_PER_YEAR),
            days: i64::from(days),
            hours: micros / 3_600_000_000,
            minutes: micros / 60_000_000 % 60,
            seconds: micros / 1_000_000 % 60,
            fraction: micros % 1_000_000,
        }
    }

    fn all(&self) -> [i64; 7] {
        [self.years, self.months, self.days, self.hours, self.minutes, self.seconds, self.fraction]
    }

    /// Whether the time part is negative.
    fn time_is_negative(&self) -> bool {
        self.all()[3..].iter().any(|part| *part < 0)
    }

    fn has_time(&self) -> bool {
        self.all()[3..].iter().any(|part| *part != 0)
    }

    /// Writes the unsigned seconds and their fraction, zero-padded to `width` digits before the decimal point.
    fn write_seconds(&self, width: usize, out: &mut String) {
        write_padded(self.seconds.abs(), width, out);
        write_fraction(self.fraction.abs(), out);
    }
}

/// Appends an interval in the given `IntervalStyle`.
pub(crate) fn write_interval(interval: Interval, style: IntervalStyle, out: &mut String) {
    if let Some(is_positive) = interval.infinite_sign() {
        return out.push_str(if is_positive { "infinity" } else { "-infinity" });
    }
    let parts = Parts::of(interval);
    match style {
        IntervalStyle::Postgres => plain(&parts, out),
        IntervalStyle::PostgresVerbose => verbose(&parts, out),
        IntervalStyle::SqlStandard => sql(&parts, out),
        IntervalStyle::Iso8601 => iso(&parts, out),
    }
}

/// Writes the `postgres` style: `1 year 2 mons -3 days +04:05:06`.
fn plain(parts: &Parts, out: &mut String) {
    let start = out.len();
    // A positive field after a negative field needs an explicit sign.
    let mut after_negative = false;
    for (part, unit) in [(parts.years, "year"), (parts.months, "mon"), (parts.days, "day")] {
        if part == 0 {
            continue;
        }
        let blank = if out.len() > start { " " } else { "" };
        let sign = if after_negative && part > 0 { "+" } else { "" };
        out.extend([
            blank,
            sign,
            itoa::Buffer::new().format(part),
            " ",
            unit,
            if part == 1 { "" } else { "s" },
        ]);
        after_negative = part < 0;
    }
    if out.len() > start && !parts.has_time() {
        return;
    }
    let blank = if out.len() > start { " " } else { "" };
    let sign = match (parts.time_is_negative(), after_negative) {
        (true, _) => "-",
        (_, true) => "+",
        _ => "",
    };
    out.extend([blank, sign]);
    for part in [parts.hours, parts.minutes] {
        write_padded(part.abs(), 2, out);
        out.push(':');
    }
    parts.write_seconds(2, out);
}

/// Writes the `postgres_verbose` style: `@ 1 year 2 mons 3 days 4 hours 5 mins 6 secs ago`.
fn verbose(parts: &Parts, out: &mut String) {
    out.push('@');
    // The sign of the first nonzero field decides whether `ago` is appended. The other signs are relative to it.
    let (mut ago, mut empty) = (false, true);
    let named = [
        (parts.years, "year"),
        (parts.months, "mon"),
        (parts.days, "day"),
        (parts.hours, "hour"),
        (parts.minutes, "min"),
    ];
    for (part, unit) in named.into_iter().filter(|(part, _)| *part != 0) {
        if std::mem::take(&mut empty) {
            ago = part < 0;
        }
        let shown = if ago { -part } else { part };
        let _ = write!(out, " {shown} {unit}{}", if shown == 1 { "" } else { "s" });
    }
    if parts.seconds != 0 || parts.fraction != 0 {
        let negative = parts.seconds < 0 || parts.fraction < 0;
        if std::mem::take(&mut empty) {
            ago = negative;
        }
        out.push_str(if negative == ago { " " } else { " -" });
        parts.write_seconds(1, out);
        let one = parts.seconds.abs() == 1 && parts.fraction == 0;
        out.push_str(if one { " sec" } else { " secs" });
    }
    out.push_str(if empty { " 0" } else { "" });
    out.push_str(if ago { " ago" } else { "" });
}

/// Writes the `sql_standard` style: `1-2` or `3 4:05:06`. A value that the standard cannot express has a sign on every part: `+1-2
/// -3 +4:05:06`.
fn sql(parts: &Parts, out: &mut String) {
    let all = parts.all();
    let (negative, positive) = (all.iter().any(|part| *part < 0), all.iter().any(|part| *part > 0));
    let has_months = parts.years != 0 || parts.months != 0;
    let has_days = parts.days != 0;
    if !negative && !positive {
        return out.push('0');
    }
    let [years, months, days, hours, minutes, ..] = all.map(i64::abs);
    if (negative && positive) || (has_months && (has_days || parts.has_time())) {
        let sign = |negative| if negative { '-' } else { '+' };
        let of_months = sign(parts.years < 0 || parts.months < 0);
        let (of_days, of_time) = (sign(parts.days < 0), sign(parts.time_is_negative()));
        let _ = write!(out, "{of_months}{years}-{months} {of_days}{days} {of_time}{hours}:{minutes:02}:");
        return parts.write_seconds(2, out);
    }
    if negative {
        out.push('-');
    }
    if has_months {
        let _ = write!(out, "{years}-{months}");
        return;
    }
    if has_days {
        let _ = write!(out, "{days} ");
    }
    let _ = write!(out, "{hours}:{minutes:02}:");
    parts.write_seconds(2, out);
}

/// Writes the `iso_8601` style: `P1Y2M3DT4H5M6S`.
fn iso(parts: &Parts, out: &mut String) {
    if parts.all().iter().all(|part| *part == 0) {
        return out.push_str("PT0S");
    }
    out.push('P');
    let write_part = |part: i64, letter: char, out: &mut String| {
        if part != 0 {
            let _ = write!(out, "{part}{letter}");
        }
    };
    write_part(parts.years, 'Y', out);
    write_part(parts.months, 'M', out);
    write_part(parts.days, 'D', out);
    if parts.has_time() {
        out.push('T');
    }
    write_part(parts.hours, 'H', out);
    write_part(parts.minutes, 'M', out);
    if parts.seconds != 0 || parts.fraction != 0 {
        if parts.seconds < 0 || parts.fraction < 0 {
            out.push('-');
        }
        parts.write_seconds(1, out);
        out.push('S');
    }
}
