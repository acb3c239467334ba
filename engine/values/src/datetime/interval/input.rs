//! Parses intervals in PostgreSQL format (`1 day 02:03`, `@ 1 hour ago`), SQL standard format (`1-2 3 4:05:06`) and ISO 8601
//! format (`P1DT2H`).

use super::super::token::{self, Kind};
use super::super::unit::Unit;
use super::{DAYS_PER_MONTH, Interval, IntervalFields, MONTHS_PER_YEAR};
use crate::datetime::USECS_PER_DAY;
use crate::{IntervalStyle, SqlError, SqlResult, SqlType, sqlstate};

#[derive(Debug, PartialEq)]
enum Fault {
    Syntax,
    Range,
}

type Read<T> = Result<T, Fault>;

/// Parses an interval and applies the type modifier of `ty`.
pub(crate) fn parse_interval(text: &str, ty: SqlType, style: IntervalStyle) -> SqlResult<Interval> {
    let fields = IntervalFields::of(ty);
    let lower = token::attach_signs(&text.trim().to_ascii_lowercase());
    if let "infinity" | "+infinity" | "-infinity" = lower.as_str() {
        return Ok(Interval::infinite(!lower.starts_with('-')));
    }
    let read = match token::tokens(&lower) {
        Some(tokens) => Sum::read(&tokens, fields, style == IntervalStyle::SqlStandard),
        None => Err(Fault::Syntax),
    };
    let read = match read {
        Err(Fault::Syntax) if text.trim_start().starts_with('P') => iso(text.trim()),
        read => read,
    };
    let error = |fault| match fault {
        Fault::Syntax => {
            let message = format!("invalid input syntax for type interval: \"{text}\"");
            SqlError::new(sqlstate::INVALID_DATETIME, message)
        }
        Fault::Range => SqlError::new("22015", format!("interval field value out of range: \"{text}\"")),
    };
    let sum = read.map_err(error)?;
    let months = i32::try_from(sum.months).map_err(|_| super::out_of_range())?;
    Ok(fields.fit(Interval { months, days: sum.days, micros: sum.micros }))
}

/// A decimal number split into integer and fractional parts, both of which carry its sign.
#[derive(Debug, Clone, Copy)]
struct Amount {
    whole: i64,
    fraction: f64,
}

impl Amount {
    /// Parses a number such as `-1.5`, and returns it with the remaining input.
    fn read(text: &str) -> Read<(Amount, &str)> {
        let sign = usize::from(text.starts_with(['+', '-']));
        let digits = |text: &str| text.bytes().position(|b| !b.is_ascii_digit()).unwrap_or(text.len());
        let end = sign + digits(&text[sign..]);
        let negative = text.starts_with('-');
        let whole = match &text[sign..end] {
            "" => 0,
            _ => text[..end].trim_start_matches('+').parse().map_err(|_| Fault::Range)?,
        };
        let rest = &text[end..];
        let Some(behind) = rest.strip_prefix('.') else {
            return if end == sign {
                Err(Fault::Syntax)
            } else {
                Ok((Amount { whole, fraction: 0.0 }, rest))
            };
        };
        let len = digits(behind);
        if len == 0 && end == sign {
            return Err(Fault::Syntax);
        }
        let fraction: f64 = format!("0.{}0", &behind[..len]).parse().map_err(|_| Fault::Syntax)?;
        Ok((Amount { whole, fraction: if negative { -fraction } else { fraction } }, &behind[len..]))
    }

    fn negative(self) -> Amount {
        Amount { whole: self.whole.checked_abs().map_or(self.whole, |n| -n), fraction: -self.fraction.abs() }
    }
}

/// The accumulated fields of the interval being parsed.
#[derive(Debug, Default)]
struct Sum {
    months: i64,
    days: i32,
    micros: i64,
    /// A bitmask of the units seen so far.
    seen: u32,
}

fn bit(unit: Unit) -> u32 {
    1 << unit as u32
}

impl Sum {
    /// Decodes the tokens from right to left, because a unit follows its number.
    fn read(tokens: &[(Kind, &str)], fields: IntervalFields, sql: bool) -> Read<Sum> {
        let mut sum = Sum::default();
        let signed = |token: &(Kind, &str)| token.1.starts_with(['+', '-']);
        // With `IntervalStyle` sql_standard, a leading minus sign applies to all fields if no other field has a sign.
        let all_negative = sql
            && tokens.first().is_some_and(|first| first.1.starts_with('-'))
            && !tokens.iter().skip(1).any(signed);
        let (mut unit, mut ago) = (None, false);
        for &(kind, text) in tokens.iter().rev() {
            let bare = text.trim_start_matches(['+', '-']);
            match kind {
                Kind::Time => {
                    let micros = clock(text, fields)?;
                    sum.time(if all_negative { -micros } else { micros })?;
                    unit = Some(Unit::Day);
                }
                Kind::Offset if bare.contains(':') => {
                    let micros = clock(bare, fields)?;
                    sum.time(if text.starts_with('-') { -micros } else { micros })?;
                    unit = Some(Unit::Day);
                }
                Kind::Offset | Kind::Number | Kind::Date => {
                    let of = unit.unwrap_or(fields.last_unit());
                    let next = sum.number(text, of, all_negative)?;
                    unit = Some(next);
                }
                Kind::Word if text == "ago" => ago = true,
                Kind::Word => unit = Some(Unit::duration_unit(text).ok_or(Fault::Syntax)?),
            }
        }
        if sum.seen == 0 {
            return Err(Fault::Syntax);
        }
        if ago {
            let days = sum.days.checked_neg().ok_or(Fault::Range)?;
            let micros = sum.micros.checked_neg().ok_or(Fault::Range)?;
            sum = Sum { months: -sum.months, days, micros, ..sum };
        }
        Ok(sum)
    }

    fn see(&mut self, units: u32) -> Read<()> {
        if self.seen & units != 0 {
            return Err(Fault::Syntax);
        }
        self.seen |= units;
        Ok(())
    }

    fn time(&mut self, micros: i64) -> Read<()> {
        self.see(bit(Unit::Hour) | bit(Unit::Minute) | bit(Unit::Second))?;
        self.micros = self.micros.checked_add(micros).ok_or(Fault::Range)?;
        Ok(())
    }

    /// Adds a number in the given unit. Returns the unit to assume for the number to its left, if that number has no unit.
    fn number(&mut self, text: &str, unit: Unit, negative: bool) -> Read<Unit> {
        let (mut amount, rest) = Amount::read(text)?;
        let mut unit = unit;
        if let Some(months) = rest.strip_prefix('-') {
            // The SQL standard `years-months` form.
            let months: i64 = months.parse().map_err(|_| Fault::Syntax)?;
            if !(0..i64::from(MONTHS_PER_YEAR)).contains(&months) {
                return Err(Fault::Range);
            }
            let months = if text.starts_with('-') { -months } else { months };
            let years = amount.whole.checked_mul(i64::from(MONTHS_PER_YEAR));
            amount.whole = years.and_then(|all| all.checked_add(months)).ok_or(Fault::Range)?;
            unit = Unit::Month;
        } else if !rest.is_empty() {
            return Err(Fault::Syntax);
        }
        if negative {
            amount = amount.negative();
        }
        self.add(amount, unit)?;
        let seconds = bit(Unit::Second) | bit(Unit::Millisecond) | bit(Unit::Microsecond);
        self.see(if unit == Unit::Second && amount.fraction != 0.0 { seconds } else { bit(unit) })?;
        Ok(if unit == Unit::Hour { Unit::Day } else { unit })
    }

    fn add(&mut self, amount: Amount, unit: Unit) -> Read<()> {
        let Amount { whole, fraction } = amount;
        match unit {
            Unit::Microsecond => self.add_micros(whole, fraction, 1),
            Unit::Millisecond => self.add_micros(whole, fraction, 1000),
            Unit::Second => self.add_micros(whole, fraction, 1_000_000),
            Unit::Minute => self.add_micros(whole, fraction, 60_000_000),
            Unit::Hour => self.add_micros(whole, fraction, 3_600_000_000),
            Unit::Day => {
                self.add_days(whole, 1)?;
                self.add_micros(0, fraction, USECS_PER_DAY)
            }
            Unit::Week => {
                self.add_days(whole, 7)?;
                self.add_part_of_days(fraction * 7.0)
            }
            Unit::Month => {
                self.add_months(whole, 1)?;
                self.add_part_of_days(fraction * f64::from(DAYS_PER_MONTH))
            }
            Unit::Year => self.add_years(amount, 1),
            Unit::Decade => self.add_years(amount, 10),
            Unit::Century => self.add_years(amount, 100),
            Unit::Millennium => self.add_years(amount, 1000),
            _ => Err(Fault::Syntax),
        }
    }

    fn add_micros(&mut self, whole: i64, fraction: f64, unit: i64) -> Read<()> {
        let part = fraction * unit as f64;
        let rest = part.fract();
        let rounded = part as i64 + i64::from(rest > 0.5) - i64::from(rest < -0.5);
        let all = whole.checked_mul(unit).and_then(|all| all.checked_add(rounded));
        self.micros = all.and_then(|all| self.micros.checked_add(all)).ok_or(Fault::Range)?;
        Ok(())
    }

    fn add_days(&mut self, whole: i64, unit: i32) -> Read<()> {
        let days = i32::try_from(whole).ok().and_then(|whole| whole.checked_mul(unit));
        self.days = days.and_then(|days| self.days.checked_add(days)).ok_or(Fault::Range)?;
        Ok(())
    }

    fn add_part_of_days(&mut self, days: f64) -> Read<()> {
        self.add_days(days as i64, 1)?;
        self.add_micros(0, days.fract(), USECS_PER_DAY)
    }

    fn add_months(&mut self, whole: i64, unit: i64) -> Read<()> {
        // The year and month fields must each fit in 32 bits.
        i32::try_from(whole).map_err(|_| Fault::Range)?;
        let months = whole.checked_mul(unit).and_then(|months| self.months.checked_add(months));
        self.months = months.ok_or(Fault::Range)?;
        Ok(())
    }

    fn add_years(&mut self, amount: Amount, unit: i32) -> Read<()> {
        self.add_months(amount.whole, i64::from(unit * MONTHS_PER_YEAR))?;
        let part = amount.fraction * f64::from(unit) * f64::from(MONTHS_PER_YEAR);
        self.add_months(part.round_ties_even() as i64, 1)
    }
}

/// Parses `hours:minutes`, `hours:minutes:seconds` or `minutes:seconds.fraction` into microseconds.
fn clock(text: &str, fields: IntervalFields) -> Read<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let parts = whole.split(':').map(|part| part.parse::<i64>().map_err(|_| Fault::Syntax));
    let parts = parts.collect::<Read<Vec<i64>>>()?;
    let has_fraction = text.contains('.');
    let (hours, minutes, seconds) = match parts[..] {
        [minutes, seconds] if has_fraction || fields.is_minute_to_second() => (0, minutes, seconds),
        [hours, minutes] => (hours, minutes, 0),
        [hours, minutes, seconds] => (hours, minutes, seconds),
        _ => return Err(Fault::Syntax),
    };
    if minutes > 59 || seconds > 60 {
        return Err(Fault::Range);
    }
    let part: f64 = format!("0.{fraction}0").parse().map_err(|_| Fault::Syntax)?;
    let micros = (minutes * 60 + seconds) * 1_000_000 + (part * 1e6).round_ties_even() as i64;
    hours.checked_mul(3_600_000_000).and_then(|hours| hours.checked_add(micros)).ok_or(Fault::Range)
}

/// Parses an ISO 8601 interval: `P1Y2M3DT4H5M6S`, `P0001-02-03T04:05:06` or `P00010203T040506`.
fn iso(text: &str) -> Read<Sum> {
    let mut sum = Sum::default();
    let (date, time) =
        text[1..].split_once('T').map_or((&text[1..], None), |(date, time)| (date, Some(time)));
    if text.len() < 2 {
        return Err(Fault::Syntax);
    }
    let date_units = [('Y', Unit::Year), ('M', Unit::Month), ('W', Unit::Week), ('D', Unit::Day)];
    let time_units = [('H', Unit::Hour), ('M', Unit::Minute), ('S', Unit::Second)];
    iso_part(&mut sum, date, &date_units, (8, '-', [Unit::Year, Unit::Month, Unit::Day]))?;
    if let Some(time) = time {
        iso_part(&mut sum, time, &time_units, (6, ':', [Unit::Hour, Unit::Minute, Unit::Second]))?;
    }
    Ok(sum)
}

/// Parses the date or time part of an ISO 8601 interval. The numbers have unit letters, or are concatenated into `width` digits,
/// or are separated by `sign`.
fn iso_part(
    sum: &mut Sum,
    text: &str,
    letters: &[(char, Unit)],
    (width, sign, units): (usize, char, [Unit; 3]),
) -> Read<()> {
    let mut rest = text;
    while !rest.is_empty() {
        let (amount, behind) = Amount::read(rest)?;
        let Some(letter) = behind.chars().next().filter(|c| *c != sign) else {
            let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
            if rest.len() < text.len() {
                return Err(Fault::Syntax);
            }
            if behind.is_empty() && digits == width {
                let (high, low) = (amount.whole / 10_000, amount.whole % 10_000);
                let parts = [high, low / 100, low % 100];
                for (n, (whole, unit)) in parts.into_iter().zip(units).enumerate() {
                    let fraction = if n == 2 { amount.fraction } else { 0.0 };
                    sum.add(Amount { whole, fraction }, unit)?;
                }
                return Ok(());
            }
            let mut parts = rest.split(sign);
            for unit in units {
                let Some(part) = parts.next() else { return Ok(()) };
                let (amount, []) = Amount::read(part).map(|(amount, rest)| (amount, rest.as_bytes()))? else {
                    return Err(Fault::Syntax);
                };
                sum.add(amount, unit)?;
            }
            return if parts.next().is_some() { Err(Fault::Syntax) } else { Ok(()) };
        };
        let unit = letters.iter().find(|(name, _)| *name == letter).ok_or(Fault::Syntax)?.1;
        sum.add(amount, unit)?;
        rest = &behind[1..];
    }
    Ok(())
}
