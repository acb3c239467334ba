//! The input forms of numbers that PostgreSQL 16 added: `1_000`, `0xFF`, `0o17` and `0b11`.

use num_bigint::BigUint;

/// The most digits after a prefix. That is more than any `numeric` has in hexadecimal.
const PREFIXED_DIGITS_MAX: usize = 110_000;

/// Returns a number without its underscores and in decimal digits. Returns `None` if it has neither an underscore nor a prefix, or is
/// malformed.
pub(crate) fn to_plain_decimal(text: &str) -> Option<String> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (base, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        _ if unsigned.contains('_') => (10, unsigned),
        _ => return None,
    };
    let is_digit = |c: char| c.is_digit(base);
    // An underscore stands between two digits, or between the prefix and a digit.
    let is_well_placed = |(at, _): (usize, &str)| {
        (digits[..at].ends_with(is_digit) || at == 0 && base != 10) && digits[at + 1..].starts_with(is_digit)
    };
    if !digits.match_indices('_').all(is_well_placed) {
        return None;
    }
    let (sign, digits) = (&text[..text.len() - unsigned.len()], digits.replace('_', ""));
    if base == 10 {
        return Some(format!("{sign}{digits}"));
    }
    if digits.len() > PREFIXED_DIGITS_MAX || !digits.chars().all(is_digit) {
        return None;
    }
    Some(format!("{sign}{}", BigUint::parse_bytes(digits.as_bytes(), base)?))
}
