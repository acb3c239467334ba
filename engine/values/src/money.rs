//! Input and output for the money type, which is held in cents and printed as `$1,234.56`.

use crate::{SqlError, SqlResult, sqlstate};

/// Formats an amount in cents, such as `$1,234.56`.
pub(crate) fn text(cents: i64) -> String {
    let (whole, rest) = (cents.unsigned_abs() / 100, cents.unsigned_abs() % 100);
    let digits = whole.to_string();
    let mut grouped = String::with_capacity(digits.len() * 4 / 3 + 5);
    for (n, digit) in digits.chars().enumerate() {
        if n > 0 && (digits.len() - n).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    format!("{}${grouped}.{rest:02}", if cents < 0 { "-" } else { "" })
}

/// Parses an amount into cents. The sign, the dollar symbol and commas are optional, and fractional cents are rounded.
pub(crate) fn parse(text: &str) -> SqlResult<i64> {
    let bad = || SqlError::invalid_text("money", text);
    let bare = |s: &str| -> usize { s.len() - s.trim_start().trim_start_matches('$').trim_start().len() };
    let mut rest = &text[bare(text)..];
    let mut negative = rest.starts_with(['-', '(']);
    rest = rest.strip_prefix(['-', '(', '+']).unwrap_or(rest);
    rest = &rest[bare(rest)..];
    let (mut cents, mut decimals, mut seen_point) = (0i128, 0, false);
    while let Some(c) = rest.chars().next() {
        match c {
            '0'..='9' if !seen_point || decimals < 2 => {
                cents = cents.saturating_mul(10).saturating_add(i128::from(c as u8 - b'0'));
                decimals += i32::from(seen_point);
            }
            '.' if !seen_point => seen_point = true,
            ',' => {}
            _ => break,
        }
        rest = &rest[c.len_utf8()..];
    }
    if rest.starts_with(['5', '6', '7', '8', '9']) {
        cents += 1;
    }
    cents = cents.saturating_mul(10i128.pow((2 - decimals) as u32));
    rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    for c in rest.chars() {
        match c {
            '-' => negative = true,
            ' ' | '\t' | '\n' | '\r' | ')' | '+' | '$' => {}
            _ => return Err(bad()),
        }
    }
    i64::try_from(if negative { -cents } else { cents }).map_err(|_| {
        let message = format!("value \"{text}\" is out of range for type money");
        SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_in_every_spelling() {
        for (given, shown) in [
            ("1234567.89", "$1,234,567.89"),
            ("($123,456.78)", "-$123,456.78"),
            ("$ -1", "-$1.00"),
            ("0.005", "$0.01"),
            ("12.344999", "$12.34"),
            ("5-", "-$5.00"),
            ("-92233720368547758.08", "-$92,233,720,368,547,758.08"),
        ] {
            assert_eq!(parse(given).map(text), Ok(shown.to_owned()), "{given}");
        }
        assert_eq!(parse("92233720368547758.08").unwrap_err().sqlstate, sqlstate::NUMERIC_OUT_OF_RANGE);
        assert!(parse("\\x0001").is_err());
    }
}
