//! The schedule of a job: five fields as in crontab, a macro such as `@daily`, or an interval in seconds.

use sextant_values::{SqlError, SqlResult, TimeZone, date_parts, sqlstate};

/// The longest text of a schedule. Such a text is stored within its row.
const BYTES_MAX: usize = 1000;
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const WEEKDAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
/// The bit of [`Calendar::days`] for `$`, the last day of a month.
const LAST_DAY: u64 = 1;
const EVERY_HOUR: u64 = (1 << 24) - 1;
/// The largest change of the clock that counts as daylight saving.
const CLOCK_CHANGE_MINUTES_MAX: i64 = 180;

/// When a job runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Schedule {
    Calendar(Calendar),
    /// Whenever this many seconds have passed since the previous run began.
    Interval(i64),
    /// Whenever a writer starts.
    AtStart,
}

/// The five fields of a schedule, each as a set of bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Calendar {
    minutes: u64,
    hours: u64,
    days: u64,
    months: u64,
    weekdays: u64,
    /// Whether a date must match both the day and the weekday, which is the case if either field starts with `*`.
    needs_both_days: bool,
}

impl Schedule {
    /// Parses a schedule. Fails with 22023 if it is not valid.
    pub fn parse(text: &str) -> SqlResult<Schedule> {
        let parsed = (text.len() <= BYTES_MAX).then(|| Schedule::from_lowercase(&text.to_ascii_lowercase()));
        parsed.flatten().ok_or_else(|| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid schedule: {text}"))
                .hint("Use cron format (e.g. 5 4 * * *), or interval format '[1-59] seconds'")
        })
    }

    /// Whether a valid schedule has text after its last field. pg_cron ignores such text, so stored jobs can have it.
    pub(super) fn has_ignored_text(text: &str) -> bool {
        let fields = if text.trim_start().starts_with('@') { 1 } else { 5 };
        text.split_ascii_whitespace().count() > fields
    }

    fn from_lowercase(text: &str) -> Option<Schedule> {
        match text.split_ascii_whitespace().collect::<Vec<_>>()[..] {
            ["@reboot" | "@restart", ..] => Some(Schedule::AtStart),
            ["@yearly" | "@annually", ..] => Schedule::from_lowercase("0 0 1 1 *"),
            ["@monthly", ..] => Schedule::from_lowercase("0 0 1 * *"),
            ["@weekly", ..] => Schedule::from_lowercase("0 0 * * 0"),
            ["@daily" | "@midnight", ..] => Schedule::from_lowercase("0 0 * * *"),
            ["@hourly", ..] => Schedule::from_lowercase("0 * * * *"),
            [count, "second" | "seconds"] => number(count)
                .filter(|count| (1..60).contains(count))
                .map(|count| Schedule::Interval(count.into())),
            [minutes, hours, days, months, weekdays, ..] => {
                let day = |item| if item == "$" { Some(LAST_DAY) } else { range(item, (1, 31), &[]) };
                let of_week = field(weekdays, |item| range(item, (0, 7), &WEEKDAYS))?;
                Some(Schedule::Calendar(Calendar {
                    minutes: field(minutes, |item| range(item, (0, 59), &[]))?,
                    hours: field(hours, |item| range(item, (0, 23), &[]))?,
                    days: field(days, day)?,
                    months: field(months, |item| range(item, (1, 12), &MONTHS))?,
                    // Sunday is both 0 and 7.
                    weekdays: of_week | (of_week >> 7),
                    needs_both_days: days.starts_with('*') || weekdays.starts_with('*'),
                }))
            }
            _ => None,
        }
    }
}

impl Calendar {
    /// Returns the last matching time after `after` and up to `until`. Times are in seconds since 2000-01-01 UTC.
    #[must_use]
    pub fn last_match(&self, after: i64, until: i64) -> Option<i64> {
        self.last_match_in(&TimeZone::default(), after, until)
    }

    /// Like [`Calendar::last_match`], for a schedule in the local time of `zone`. As in Vixie cron, a job for certain hours runs
    /// once on a day whose clock changes: right after a gap that skips its time, and only in the first of two equal hours.
    #[must_use]
    pub fn last_match_in(&self, zone: &TimeZone, after: i64, until: i64) -> Option<i64> {
        let local = |minute: i64| {
            minute + i64::from(zone.offset_at(minute.saturating_mul(60_000_000))).div_euclid(60)
        };
        let is_due = |minute: &i64| {
            let now = local(*minute);
            if self.hours == EVERY_HOUR {
                return self.matches(now);
            }
            let is_repeated = || (1..=CLOCK_CHANGE_MINUTES_MAX).any(|back| local(minute - back) == now);
            let first = (local(minute - 1) + 1).clamp(now - CLOCK_CHANGE_MINUTES_MAX, now);
            (first..=now).any(|time| self.matches(time)) && !is_repeated()
        };
        (after.div_euclid(60) + 1..=until.div_euclid(60)).rfind(is_due).map(|minute| minute * 60)
    }

    fn matches(&self, minute: i64) -> bool {
        let has = |set: u64, value: i64| (set >> value) & 1 == 1;
        let (date, of_day) = (minute.div_euclid(24 * 60), minute.rem_euclid(24 * 60));
        let (_, month, day) = date_parts(date as i32);
        let is_last = date_parts(date as i32 + 1).2 == 1;
        let by_day = has(self.days, day.into()) || is_last && self.days & LAST_DAY != 0;
        // 2000-01-01 was a Saturday.
        let by_weekday = has(self.weekdays, (date + 6).rem_euclid(7));
        has(self.minutes, of_day % 60)
            && has(self.hours, of_day / 60)
            && has(self.months, month.into())
            && if self.needs_both_days { by_day && by_weekday } else { by_day || by_weekday }
    }
}

fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Parses a comma-separated list.
fn field<'a>(text: &'a str, item: impl Fn(&'a str) -> Option<u64>) -> Option<u64> {
    text.split(',').try_fold(0, |set, text| Some(set | item(text)?))
}

/// Parses a value, or `*` or a range with an optional step. `names` stand for the values from `lowest` on.
fn range(text: &str, (lowest, highest): (u32, u32), names: &[&str]) -> Option<u64> {
    let value = |text: &str| {
        let named = (lowest..).zip(names).find(|(_, name)| **name == text).map(|(value, _)| value);
        named.or_else(|| number(text)).filter(|value| (lowest..=highest).contains(value))
    };
    let (span, step) = text.split_once('/').map_or((text, None), |(span, step)| (span, Some(step)));
    let (first, last) = match span.split_once('-') {
        // A range of weekdays may end with Sunday.
        Some((first, "sun")) if names == WEEKDAYS && value(first)? > 0 => (value(first)?, 7),
        Some((first, last)) => (value(first)?, value(last)?),
        None if span == "*" => (lowest, highest),
        None if step.is_none() => (value(span)?, value(span)?),
        None => return None,
    };
    let step = step.map_or(Some(1), number).filter(|step| *step > 0 && first <= last)?;
    Some((first..=last).step_by(step as usize).fold(0, |set, value| set | (1 << value)))
}
