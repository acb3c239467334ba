//! Reads the ISO 8601 forms in which programs and dumps write dates and times, such as `2026-11-22 21:34:00.5+01`. Each function
//! returns `None` for any other text, also for an invalid one, which the general parser then reads or rejects.

use super::make_date;

fn number(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |n, digit| digit.is_ascii_digit().then(|| n * 10 + u32::from(digit - b'0')))
}

/// Reads a time of day in microseconds, and returns the text after it.
pub(super) fn time(text: &[u8]) -> Option<(i64, &[u8])> {
    let (&[a, b, b':', c, d, b':', e, f], rest) = text.split_first_chunk::<8>()? else { return None };
    let (hour, minute, second) = (number(&[a, b])?, number(&[c, d])?, number(&[e, f])?);
    if hour > 23 || minute > 59 || second > 59 {
        return None;
    }
    let whole = i64::from((hour * 60 + minute) * 60 + second) * 1_000_000;
    let Some(rest) = rest.strip_prefix(b".") else { return Some((whole, rest)) };
    let len = Some(rest.iter().take_while(|byte| byte.is_ascii_digit()).count())
        .filter(|len| (1..=6).contains(len))?;
    Some((whole + i64::from(number(&rest[..len])? * 10u32.pow(6 - len as u32)), &rest[len..]))
}

/// Reads an offset in seconds east of UTC.
fn offset(text: &[u8]) -> Option<i32> {
    let (sign, hours, minutes) = match *text {
        [b'Z'] => return Some(0),
        [sign @ (b'+' | b'-'), a, b] => (sign, number(&[a, b])?, 0),
        [sign @ (b'+' | b'-'), a, b, b':', c, d] => (sign, number(&[a, b])?, number(&[c, d])?),
        _ => return None,
    };
    let seconds = (hours <= 15 && minutes <= 59).then_some((hours * 60 + minutes) as i32 * 60)?;
    Some(if sign == b'-' { -seconds } else { seconds })
}

/// Reads a date with an optional time and offset. Returns the days since 2000-01-01, the microseconds and the offset.
pub(super) fn timestamp(text: &[u8]) -> Option<(i64, i64, Option<i32>)> {
    let (&[a, b, c, d, b'-', e, f, b'-', g, h], rest) = text.split_first_chunk::<10>()? else { return None };
    let year = number(&[a, b, c, d]).filter(|year| *year > 0)?;
    let days = i64::from(make_date(year.into(), number(&[e, f])?, number(&[g, h])?)?);
    let (micros, zone) = match rest {
        [] => (0, rest),
        [b' ' | b'T', rest @ ..] => time(rest)?,
        _ => return None,
    };
    Some((days, micros, if zone.is_empty() { None } else { Some(offset(zone)?) }))
}

#[cfg(test)]
mod tests {
    use crate::{FormatContext, SqlType, decode_text};

    proptest::proptest! {
        /// A leading space leaves a text to the general parser.
        #[test]
        fn the_general_parser_agrees(
            date in "[0-2][09][0-9]{2}-[01][0-9]-[0-3][0-9]",
            time in "[0-2][0-9]:[0-6][0-9]:[0-6][0-9](\\.[0-9]{1,7})?",
            zone in "(Z|[+-][01][0-9](:[0-6]0)?)?",
        ) {
            let read = |text: &str, ty| decode_text(text, ty, &FormatContext::default()).ok();
            for text in [date.clone(), format!("{date} {time}{zone}"), format!("{date}T{time}{zone}"), time] {
                for ty in [SqlType::DATE, SqlType::TIME, SqlType::TIMESTAMP, SqlType::TIMESTAMPTZ] {
                    proptest::prop_assert_eq!(read(&text, ty), read(&format!(" {text}"), ty), "{}", text);
                }
            }
        }
    }
}
