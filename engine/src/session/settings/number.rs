//! Parses and formats numbers with units as PostgreSQL does: `1min`, `1500ms`, and `0.5MB` as `512kB`.

use super::table::Unit;

/// A list of unit names from largest to smallest, each with its size in the base unit.
type Units = &'static [(&'static str, f64)];

const K: f64 = 1024.0;

impl Unit {
    fn units(self) -> Units {
        match self {
            Unit::None => &[],
            Unit::Bytes => &[("TB", K * K * K * K), ("GB", K * K * K), ("MB", K * K), ("kB", K), ("B", 1.0)],
            Unit::KiloBytes => &[("TB", K * K * K), ("GB", K * K), ("MB", K), ("kB", 1.0), ("B", 1.0 / K)],
            Unit::Blocks => &[
                ("TB", K * K * K / 8.0),
                ("GB", K * K / 8.0),
                ("MB", K / 8.0),
                ("kB", 1.0 / 8.0),
                ("B", 1.0 / (8.0 * K)),
            ],
            Unit::MegaBytes => {
                &[("TB", K * K), ("GB", K), ("MB", 1.0), ("kB", 1.0 / K), ("B", 1.0 / (K * K))]
            }
            Unit::Millis => &[
                ("d", 86_400_000.0),
                ("h", 3_600_000.0),
                ("min", 60_000.0),
                ("s", 1000.0),
                ("ms", 1.0),
                ("us", 0.001),
            ],
            Unit::Seconds => {
                &[("d", 86_400.0), ("h", 3600.0), ("min", 60.0), ("s", 1.0), ("ms", 0.001), ("us", 0.000_001)]
            }
            Unit::Minutes => {
                &[("d", 1440.0), ("h", 60.0), ("min", 1.0), ("s", 1.0 / 60.0), ("ms", 1.0 / 60_000.0)]
            }
        }
    }

    /// Returns the base unit's name, for messages.
    pub(super) fn name(self) -> &'static str {
        match self {
            Unit::None => "",
            Unit::Bytes => "B",
            Unit::KiloBytes => "kB",
            Unit::Blocks => "8kB",
            Unit::MegaBytes => "MB",
            Unit::Millis => "ms",
            Unit::Seconds => "s",
            Unit::Minutes => "min",
        }
    }

    /// Returns the error hint that lists the valid units.
    pub(super) fn hint(self) -> &'static str {
        match self {
            Unit::Millis | Unit::Seconds | Unit::Minutes => {
                "Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\"."
            }
            _ => "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\".",
        }
    }
}

/// The part of a numeric setting that failed to parse.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NumberError {
    Number,
    Unit,
}

/// Parses a number with an optional unit and converts it to the base unit.
pub(super) fn read(text: &str, unit: Unit, whole: bool) -> Result<f64, NumberError> {
    let text = text.trim();
    let (number, rest) = split(text, whole).ok_or(NumberError::Number)?;
    let name = rest.trim_start();
    if name.is_empty() {
        return Ok(number);
    }
    if unit == Unit::None {
        return Err(NumberError::Number);
    }
    let units = unit.units();
    let at = units.iter().position(|(known, _)| *known == name).ok_or(NumberError::Unit)?;
    let total = number * units[at].1;
    // A fraction such as 30.1GB is rounded to the next smaller unit.
    Ok(units.get(at + 1).map_or(total, |(_, smaller)| (total / smaller).round_ties_even() * smaller))
}

/// Splits off the leading number, parsed as in C. Integers may also be hexadecimal or octal.
fn split(text: &str, whole: bool) -> Option<(f64, &str)> {
    let (sign, digits) = match text.strip_prefix('-') {
        Some(digits) => (-1.0, digits),
        None => (1.0, text.strip_prefix('+').unwrap_or(text)),
    };
    let end_of = |digits: &str, radix| digits.find(|c: char| !c.is_digit(radix)).unwrap_or(digits.len());
    if whole {
        let (digits, radix) = match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
            Some(digits) => (digits, 16),
            None => (digits, if digits.starts_with('0') { 8 } else { 10 }),
        };
        let end = end_of(digits, radix);
        if end > 0 && !digits[end..].starts_with(['.', 'e', 'E', '8', '9']) {
            return Some((sign * u64::from_str_radix(&digits[..end], radix).ok()? as f64, &digits[end..]));
        }
    }
    let mut end = end_of(digits, 10);
    if let Some(fraction) = digits[end..].strip_prefix('.') {
        end += 1 + end_of(fraction, 10);
    }
    if let Some(power) = digits[end..].strip_prefix(['e', 'E']) {
        let signed = usize::from(power.starts_with(['+', '-']));
        let len = end_of(&power[signed..], 10);
        end += if len > 0 { 1 + signed + len } else { 0 };
    }
    Some((sign * digits[..end].parse::<f64>().ok()?, &digits[end..]))
}

/// Formats a number in the largest unit that leaves no fraction.
pub(super) fn spell(number: f64, unit: Unit) -> String {
    if number <= 0.0 {
        return plain(number);
    }
    let mut spelled = (number, "");
    for (name, factor) in unit.units() {
        let count = number / factor;
        spelled = (count, *name);
        if count.round() > 0.0 && (count.round() / count - 1.0).abs() <= 1e-8 {
            spelled.0 = count.round();
            break;
        }
    }
    format!("{}{}", plain(spelled.0), spelled.1)
}

/// Formats a number with six significant digits, like C's `%g`. Integers are written in full.
pub(super) fn plain(number: f64) -> String {
    if number.fract() == 0.0 && number.abs() < 1e15 {
        return format!("{number:.0}");
    }
    let scientific = format!("{number:.5e}");
    let Some((digits, power)) = scientific.split_once('e') else { return scientific };
    let power: i32 = power.parse().unwrap_or_default();
    if (-5..6).contains(&power) {
        let decimals = usize::try_from(5 - power).unwrap_or_default();
        let fixed = format!("{number:.decimals$}");
        return fixed.trim_end_matches('0').trim_end_matches('.').to_owned();
    }
    let digits = digits.trim_end_matches('0').trim_end_matches('.');
    format!("{digits}e{}{:02}", if power < 0 { '-' } else { '+' }, power.abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn again(text: &str, unit: Unit) -> String {
        match read(text, unit, true) {
            Ok(number) => spell(number.round_ties_even(), unit),
            Err(why) => format!("{why:?}"),
        }
    }

    /// The expected results are PostgreSQL's.
    #[test]
    fn numbers_are_spelled_with_their_largest_unit() {
        for (text, spelled) in [
            ("1.5s", "1500ms"),
            ("90s", "90s"),
            ("1min", "1min"),
            ("0x10", "16ms"),
            ("1e3", "1s"),
            ("500us", "0"),
            ("1500us", "2ms"),
            ("36 h", "36h"),
            ("-1", "-1"),
            ("010", "8ms"),
            ("x", "Number"),
            ("1kB", "Unit"),
        ] {
            assert_eq!(again(text, Unit::Millis), spelled, "{text}");
        }
        for (text, spelled) in [("1025kB", "1025kB"), ("0.5MB", "512kB"), ("1TB", "1TB"), ("3072", "3MB")] {
            assert_eq!(again(text, Unit::KiloBytes), spelled, "{text}");
        }
        assert_eq!(again("524289", Unit::Blocks), "4194312kB");
        let real = |text| spell(read(text, Unit::Millis, false).unwrap(), Unit::Millis);
        assert_eq!(
            (real("900us"), real("80.1"), real("40")),
            ("900us".into(), "80100us".into(), "40ms".into())
        );
        assert_eq!(
            (plain(1.1), plain(0.0025), plain(1.79769e308)),
            ("1.1".into(), "0.0025".into(), "1.79769e+308".into())
        );
    }
}
