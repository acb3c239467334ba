//! Decodes the tokens of a date or timestamp literal into fields: year, month, day, time of day and zone.
//!
//! An unlabeled number is interpreted by its length, by the fields seen so far, and by the field order in `DateStyle`.

use super::abbreviation::{self, AbbreviationDefinition};
use super::calendar::{days_in_month, make_date};
use super::token::Kind;
use super::{TimeZone, USECS_PER_DAY};
use crate::{DateOrder, SqlError, SqlResult};

/// The reason why a date/time literal is invalid. The input text is added when the error is reported.
#[derive(Debug)]
pub(super) enum DateTimeParseError {
    Syntax,
    /// A field is out of range, possibly because day and month are swapped.
    Order,
    Range,
    Displacement,
    Other(SqlError),
}

type Read<T> = Result<T, DateTimeParseError>;

/// The time zone specified in a literal.
#[derive(Debug)]
pub(super) enum Zone {
    Offset(i32),
    Named(TimeZone),
}

/// A prefix token (`T` or `J`) that determines how the next token is interpreted.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Label {
    Time,
    Julian,
}

/// A day offset from today, for `yesterday`, `today` and `tomorrow`.
type Relative = i64;

/// A special input value that overrides all other fields.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum SpecialValue {
    Epoch,
    Infinity,
    MinusInfinity,
}

#[derive(Debug, Default)]
pub(super) struct Fields {
    year: Option<i64>,
    month: Option<u32>,
    day: Option<u32>,
    /// The date in days since 2000-01-01, if it was given as a Julian day or a day of the year.
    whole_day: Option<i64>,
    pub(super) relative: Option<Relative>,
    pub(super) named: Option<SpecialValue>,
    /// Whether the input contains `now`.
    pub(super) now: bool,
    time: Option<i64>,
    pub(super) zone: Option<Zone>,
    month_is_text: bool,
    short_year: bool,
    before_christ: Option<bool>,
    afternoon: Option<bool>,
    weekday: bool,
    label: Option<Label>,
    order: DateOrder,
    /// Whether the input is a time of day, so that bare numbers are not date fields.
    is_time_only: bool,
}

impl Fields {
    /// Decodes the tokens of a date or timestamp. With `of_day`, decodes a time of day, which may be preceded by a date.
    pub(super) fn read(tokens: &[(Kind, &str)], order: DateOrder, of_day: bool) -> Read<Fields> {
        let mut fields = Fields { order, is_time_only: of_day, ..Fields::default() };
        for (n, &(kind, text)) in tokens.iter().enumerate() {
            match kind {
                Kind::Number => fields.number(text)?,
                Kind::Date if of_day && n == 0 && tokens.len() > 1 && !text.starts_with(is_letter) => {
                    fields.date(text)?
                }
                Kind::Date if fields.has_month_and_day() || fields.label.is_some() => {
                    fields.joined_zone(text)?
                }
                Kind::Date => fields.date(text)?,
                Kind::Time => {
                    if fields.label.take() == Some(Label::Julian) {
                        return Err(DateTimeParseError::Syntax);
                    }
                    let time = clock(text)?;
                    set(&mut fields.time, time)?;
                }
                Kind::Offset => {
                    let offset = Zone::Offset(displacement(text)?);
                    set(&mut fields.zone, offset)?;
                }
                Kind::Word => fields.word(text)?,
            }
        }
        if fields.label.is_some() { Err(DateTimeParseError::Syntax) } else { Ok(fields) }
    }

    /// Whether no more date fields are expected: the date is complete, or the input is only a time of day.
    fn has_date(&self) -> bool {
        self.is_time_only || self.has_complete_date()
    }

    /// Whether the input specifies a complete date.
    pub(super) fn has_complete_date(&self) -> bool {
        let parts = self.year.is_some() && self.month.is_some() && self.day.is_some();
        parts || self.whole_day.is_some() || self.relative.is_some()
    }

    /// Whether enough of the date is known for the next compound token to be a zone, as in `Jul 11 10:51:14 America/New_York
    /// 2001`.
    fn has_month_and_day(&self) -> bool {
        (self.month.is_some() && self.day.is_some()) || self.has_date()
    }

    fn word(&mut self, word: &str) -> Read<()> {
        match abbreviation::lookup_abbreviation(word) {
            Some(AbbreviationDefinition::Offset(offset)) => return set(&mut self.zone, Zone::Offset(offset)),
            Some(AbbreviationDefinition::Of(_)) => {
                let zone = TimeZone::abbreviated(word).ok_or(DateTimeParseError::Syntax)?;
                return set(&mut self.zone, Zone::Named(zone));
            }
            None => {}
        }
        match word {
            "am" | "pm" => return set(&mut self.afternoon, word == "pm"),
            "ad" | "bc" => return set(&mut self.before_christ, word == "bc"),
            "today" => return set(&mut self.relative, 0),
            "tomorrow" => return set(&mut self.relative, 1),
            "yesterday" => return set(&mut self.relative, -1),
            "allballs" => return set(&mut self.time, 0),
            "now" => {
                self.now = true;
                set(&mut self.time, 0)?;
                return set(&mut self.relative, 0);
            }
            "epoch" => return set(&mut self.named, SpecialValue::Epoch),
            "infinity" | "+infinity" => return set(&mut self.named, SpecialValue::Infinity),
            "-infinity" => return set(&mut self.named, SpecialValue::MinusInfinity),
            "t" if self.has_date() => return set(&mut self.label, Label::Time),
            "j" | "jd" | "julian" => return set(&mut self.label, Label::Julian),
            "at" | "on" => return Ok(()),
            _ => {}
        }
        if let Some(month) = month_of(word) {
            return self.text_month(month);
        }
        if !is_weekday(word) || std::mem::replace(&mut self.weekday, true) {
            return Err(DateTimeParseError::Syntax);
        }
        Ok(())
    }

    /// Sets the month from its name. A number that was previously taken as the month becomes the day.
    fn text_month(&mut self, month: u32) -> Read<()> {
        if let (Some(number), false, None) = (self.month, self.month_is_text, self.day) {
            (self.day, self.month) = (Some(number), None);
        }
        self.month_is_text = true;
        set(&mut self.month, month)
    }

    /// Decodes a zone name (`America/New_York`) or a concatenated time with an offset (`101500-02`).
    fn joined_zone(&mut self, text: &str) -> Read<()> {
        if self.label.take().is_some() || text.starts_with(|c: char| c.is_ascii_digit()) {
            let (time, _) = text.split_once('-').ok_or(DateTimeParseError::Syntax)?;
            let offset = displacement(&text[time.len()..])?;
            set(&mut self.zone, Zone::Offset(offset))?;
            return self.run_together(time);
        }
        let zone = TimeZone::find(text).ok_or_else(|| DateTimeParseError::Other(TimeZone::unknown(text)))?;
        set(&mut self.zone, Zone::Named(zone))
    }

    /// Decodes a delimited date, such as `2024-07-01`, `7/1/2024`, `1.7.24` or `07-mar-2024`.
    fn date(&mut self, text: &str) -> Read<()> {
        let parts = || text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
        // Decode month names first, because they determine what the numbers mean.
        for word in parts().filter(|part| part.starts_with(|c: char| c.is_ascii_alphabetic())) {
            self.text_month(month_of(word).ok_or(DateTimeParseError::Syntax)?)?;
        }
        for number in parts().filter(|part| part.starts_with(|c: char| c.is_ascii_digit())) {
            self.part(number)?;
        }
        if self.has_complete_date() { Ok(()) } else { Err(DateTimeParseError::Syntax) }
    }

    fn number(&mut self, text: &str) -> Read<()> {
        match self.label.take() {
            Some(Label::Time) => return self.run_together(text),
            Some(Label::Julian) => {
                let (day, fraction) = text.split_once('.').unwrap_or((text, ""));
                if !fraction.is_empty() {
                    let part: f64 =
                        format!("0.{fraction}").parse().map_err(|_| DateTimeParseError::Syntax)?;
                    set(&mut self.time, (part * USECS_PER_DAY as f64) as i64)?;
                }
                let day: i64 = day.parse().map_err(|_| DateTimeParseError::Syntax)?;
                // 2000-01-01 is Julian day 2451545.
                return set(&mut self.whole_day, day.saturating_sub(2_451_545));
            }
            None => {}
        }
        match text.find('.') {
            Some(_) if !self.has_date() => self.date(text),
            Some(at) if at > 2 => self.run_together(text),
            None if text.len() >= 6 && (self.time.is_none() || !self.has_month_and_day()) => {
                self.run_together(text)
            }
            _ => self.part(text),
        }
    }

    /// Decodes a concatenated date (`20240701`, `240701`) or, after the date, a concatenated time (`101500`, `1015`).
    fn run_together(&mut self, text: &str) -> Read<()> {
        let (digits, fraction) = text.split_once('.').unwrap_or((text, ""));
        let number = |part: &str| part.parse::<u32>().map_err(|_| DateTimeParseError::Syntax);
        if !self.has_date() && digits.len() >= 6 && fraction.is_empty() {
            let (year, rest) = digits.split_at(digits.len() - 4);
            set(&mut self.year, i64::from(number(year)?))?;
            self.short_year = year.len() == 2;
            set(&mut self.month, number(&rest[..2])?)?;
            return set(&mut self.day, number(&rest[2..])?);
        }
        let seconds = match digits.len() {
            4 => 0,
            6 => number(&digits[4..])?,
            _ => return Err(DateTimeParseError::Syntax),
        };
        let time = time_of_day(number(&digits[..2])?, number(&digits[2..4])?, seconds, fraction)?;
        set(&mut self.time, time)
    }

    /// Decodes one numeric date field. Its position and length determine which field it is.
    fn part(&mut self, text: &str) -> Read<()> {
        let number: u32 = text.parse().map_err(|_| {
            if text.len() > 9 { DateTimeParseError::Range } else { DateTimeParseError::Syntax }
        })?;
        let long = text.len() >= 3;
        match (self.year, self.month, self.day) {
            (Some(year), None, None) if text.len() == 3 => {
                let first = make_date(year, 1, 1).ok_or(DateTimeParseError::Range)?;
                let last = 337 + days_in_month(year, 2);
                if !(1..=last).contains(&number) {
                    return Err(DateTimeParseError::Range);
                }
                self.whole_day = Some(i64::from(first) + i64::from(number) - 1);
            }
            (Some(year), Some(_), None) if self.month_is_text && long && self.short_year => {
                self.day = u32::try_from(year).ok();
                self.put_year(number, text);
            }
            (None, None, None) | (None, Some(_), None)
                if (long || self.order == DateOrder::Ymd) && (self.month.is_none() || self.month_is_text) =>
            {
                self.put_year(number, text);
            }
            (None, None, None) if self.order == DateOrder::Dmy => self.day = Some(number),
            (_, None, _) => self.month = Some(number),
            (_, Some(_), None) => self.day = Some(number),
            (None, Some(_), Some(_)) => self.put_year(number, text),
            _ => return self.run_together(text),
        }
        Ok(())
    }

    fn put_year(&mut self, year: u32, text: &str) {
        self.year = Some(i64::from(year));
        self.short_year = text.len() <= 2;
    }

    /// Returns the date in days since 2000-01-01. The caller handles relative days such as `today`.
    pub(super) fn days(&self) -> Read<i64> {
        if let Some(days) = self.whole_day {
            return Ok(days);
        }
        let (Some(year), Some(month), Some(day)) = (self.year, self.month, self.day) else {
            return Err(DateTimeParseError::Syntax);
        };
        let year = match (self.before_christ, self.short_year) {
            (_, _) if year == 0 && !self.short_year => return Err(DateTimeParseError::Range),
            (Some(true), _) => 1 - year,
            (None, true) => year + if year < 70 { 2000 } else { 1900 },
            _ => year,
        };
        if !(1..=12).contains(&month) || !(1..=31).contains(&day) {
            return Err(DateTimeParseError::Order);
        }
        make_date(year, month, day).map(i64::from).ok_or(DateTimeParseError::Range)
    }

    /// Whether the input specifies a time of day.
    pub(super) fn has_time(&self) -> bool {
        self.time.is_some()
    }

    /// Returns the time of day in microseconds since midnight.
    pub(super) fn time(&self) -> Read<i64> {
        const NOON: i64 = USECS_PER_DAY / 2;
        const HOUR: i64 = USECS_PER_DAY / 24;
        let time = self.time.unwrap_or(0);
        match self.afternoon {
            Some(_) if time >= NOON + HOUR => Err(DateTimeParseError::Range),
            Some(false) if time >= NOON => Ok(time - NOON),
            Some(true) if time < NOON => Ok(time + NOON),
            _ => Ok(time),
        }
    }
}

fn is_letter(c: char) -> bool {
    c.is_ascii_alphabetic()
}

/// Sets a field. Specifying a field twice is a syntax error.
fn set<T>(field: &mut Option<T>, value: T) -> Read<()> {
    if field.replace(value).is_some() { Err(DateTimeParseError::Syntax) } else { Ok(()) }
}

pub(super) fn month_of(word: &str) -> Option<u32> {
    const MONTHS: [&str; 12] = [
        "january",
        "february",
        "march",
        "april",
        "may",
        "june",
        "july",
        "august",
        "september",
        "october",
        "november",
        "december",
    ];
    let found = MONTHS.iter().position(|month| {
        *month == word || month[..3] == *word || (word == "sept" && month.starts_with(word))
    })?;
    u32::try_from(found + 1).ok()
}

pub(super) fn is_weekday(word: &str) -> bool {
    const DAYS: [&str; 7] = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
    DAYS.iter().any(|day| *day == word || day[..3] == *word)
        || matches!(word, "tue" | "tues" | "wednes" | "weds" | "thur" | "thurs")
}

/// Parses a time such as `10:15` or `10:15:00.5` into microseconds since midnight.
fn clock(text: &str) -> Read<i64> {
    let (text, fraction) = text.split_once('.').unwrap_or((text, ""));
    let mut parts = [0; 3];
    let mut given = 0;
    for part in text.split(':') {
        *parts.get_mut(given).ok_or(DateTimeParseError::Syntax)? =
            part.parse().map_err(|_| DateTimeParseError::Syntax)?;
        given += 1;
    }
    if given < 2 || (given == 2 && !fraction.is_empty()) {
        return Err(DateTimeParseError::Syntax);
    }
    time_of_day(parts[0], parts[1], parts[2], fraction)
}

fn time_of_day(hours: u32, minutes: u32, seconds: u32, fraction: &str) -> Read<i64> {
    if !fraction.bytes().all(|b| b.is_ascii_digit()) {
        return Err(DateTimeParseError::Syntax);
    }
    let part: f64 = format!("0.{fraction}0").parse().map_err(|_| DateTimeParseError::Syntax)?;
    let whole = (i64::from(hours) * 60 + i64::from(minutes)) * 60 + i64::from(seconds);
    let time = whole * 1_000_000 + (part * 1e6).round_ties_even() as i64;
    let exists = minutes <= 59 && seconds <= 60 && time <= USECS_PER_DAY;
    if exists { Ok(time) } else { Err(DateTimeParseError::Range) }
}

/// Parses a zone offset such as `+02`, `-5:30` or `+0530` into seconds east of UTC.
pub(super) fn displacement(text: &str) -> Read<i32> {
    let digits = text.get(1..).unwrap_or_default();
    let mut parts = [0; 3];
    for (n, part) in digits.split(':').enumerate() {
        *parts.get_mut(n).ok_or(DateTimeParseError::Syntax)? =
            part.parse().map_err(|_| DateTimeParseError::Syntax)?;
    }
    if digits.len() > 2 && !digits.contains(':') {
        parts = [parts[0] / 100, parts[0] % 100, 0];
    }
    let [hours, minutes, seconds]: [i32; 3] = parts;
    if !(0..=15).contains(&hours) || !(0..=59).contains(&minutes) || !(0..=59).contains(&seconds) {
        return Err(DateTimeParseError::Displacement);
    }
    let offset = (hours * 60 + minutes) * 60 + seconds;
    Ok(if text.starts_with('-') { -offset } else { offset })
}

impl From<SqlError> for DateTimeParseError {
    fn from(error: SqlError) -> DateTimeParseError {
        DateTimeParseError::Other(error)
    }
}

impl DateTimeParseError {
    /// Returns the error with PostgreSQL's wording for the given input and type.
    pub(super) fn into_sql_error<T>(self, text: &str, type_name: &str) -> SqlResult<T> {
        use crate::sqlstate::{DATETIME_OVERFLOW, INVALID_DATETIME};
        let out_of_range =
            || SqlError::new(DATETIME_OVERFLOW, format!("date/time field value out of range: \"{text}\""));
        Err(match self {
            DateTimeParseError::Syntax => SqlError::new(
                INVALID_DATETIME,
                format!("invalid input syntax for type {type_name}: \"{text}\""),
            ),
            DateTimeParseError::Order => {
                out_of_range().hint("Perhaps you need a different \"datestyle\" setting.")
            }
            DateTimeParseError::Range => out_of_range(),
            DateTimeParseError::Displacement => {
                SqlError::new("22009", format!("time zone displacement out of range: \"{text}\""))
            }
            DateTimeParseError::Other(error) => error,
        })
    }
}
