//! The text form of `real` and `double precision` values.

use std::fmt::Write;

/// The powers of ten up to the greatest that the functions below use. All are exact doubles.
const POWERS: [f64; 16] =
    [1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15];

/// Appends a double. `extra_digits` is the `extra_float_digits` setting.
pub(crate) fn write_float8(n: f64, extra_digits: i32, out: &mut String) {
    if extra_digits <= 0 {
        out.push_str(&rounded_text(n, 15 + extra_digits));
    } else if let Some(decimal) = short_double(n.abs()) {
        write_decimal(n < 0.0, decimal, out);
    } else if is_displayed_alike(n) {
        // Writing to a string cannot fail.
        let _ = write!(out, "{n}");
    } else {
        out.push_str(&float_text(n, || shortest_digits(n), 15));
    }
}

pub(crate) fn write_float4(n: f32, extra_digits: i32, out: &mut String) {
    if extra_digits <= 0 {
        out.push_str(&rounded_text(f64::from(n), 6 + extra_digits));
    } else if let Some(decimal) = short_real(n.abs()) {
        write_decimal(n < 0.0, decimal, out);
    } else {
        out.push_str(&float_text(f64::from(n), || shortest_digits(n), 6));
    }
}

/// Returns the number of digits before the decimal point.
fn whole_digits(n: f64) -> usize {
    POWERS.iter().take_while(|power| **power <= n).count()
}

/// Returns the digits and the scale of a double that has at most 15 digits. No other such number reads back as the same double, so
/// these are the shortest.
fn short_double(n: f64) -> Option<(u64, usize)> {
    if !(1e-4..1e15).contains(&n) {
        return None;
    }
    let scale = 15 - whole_digits(n);
    let digits = (n * POWERS[scale] + 0.5) as u64;
    (digits as f64 / POWERS[scale] == n).then_some((digits, scale))
}

/// Returns the shortest digits of a `real` of ordinary magnitude, and their scale. The products are exact in doubles.
fn short_real(n: f32) -> Option<(u64, usize)> {
    if !(0.1..1e6).contains(&n) {
        return None;
    }
    // Below a power of two the neighbouring value is nearer than above it, so the nearest digits need not be the shortest.
    let most = if n.to_bits().trailing_zeros() >= f32::MANTISSA_DIGITS - 1 { 6 } else { 9 };
    let whole = whole_digits(n.into());
    (6..=most).find_map(|count: usize| {
        let power = POWERS[count - whole];
        let digits = (f64::from(n) * power).round_ties_even();
        ((digits / power) as f32 == n).then_some((digits as u64, count - whole))
    })
}

/// Appends the number `digits / 10^scale` without trailing zeros in its fraction.
fn write_decimal(is_negative: bool, (mut digits, mut scale): (u64, usize), out: &mut String) {
    for (zeros, factor) in [(8, 100_000_000), (4, 10_000), (2, 100), (1, 10)] {
        if scale >= zeros && digits.is_multiple_of(factor) {
            (digits, scale) = (digits / factor, scale - zeros);
        }
    }
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(digits);
    let (whole, fraction) = digits.split_at(digits.len().saturating_sub(scale));
    if is_negative {
        out.push('-');
    }
    out.push_str(if whole.is_empty() { "0" } else { whole });
    if scale > 0 {
        out.push('.');
        out.extend(std::iter::repeat_n('0', scale - fraction.len()));
        out.push_str(fraction);
    }
}

/// Formats a float with `digits` significant digits, like C's `%.*g`. This applies when `extra_float_digits` is 0 or less.
fn rounded_text(f: f64, digits: i32) -> String {
    let digits = digits.max(1);
    let scientific = || {
        let text = format!("{f:.*e}", digits as usize - 1);
        let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let mantissa = match mantissa.contains('.') {
            true => mantissa.trim_end_matches('0').trim_end_matches('.'),
            false => mantissa,
        };
        format!("{mantissa}e{exponent}")
    };
    float_text(f, scientific, digits)
}

/// Whether Rust displays a double as PostgreSQL does: it needs no exponent, and is no tie for [`shortest_digits`].
fn is_displayed_alike(n: f64) -> bool {
    (1e-4..1e15).contains(&n.abs()) && (n.fract() == 0.0 || (n * f64::from(1 << 25)).fract() != 0.0)
}

/// Returns the shortest scientific notation that reads back as `n`. Of two that are equally near, it has the even last digit, as in
/// PostgreSQL. Rust chooses the greater one.
fn shortest_digits<F: Copy + PartialEq + Into<f64> + std::fmt::LowerExp + std::str::FromStr>(n: F) -> String {
    let shortest = format!("{n:e}");
    let decimals = shortest.split_once('.').and_then(|(_, rest)| rest.find('e')).unwrap_or(0);
    // A tie has at most 18 exact digits, which 26 binary places already exceed.
    if decimals < 6 || (n.into() * f64::from(1 << 25)).fract() != 0.0 {
        return shortest;
    }
    Some(format!("{n:.decimals$e}")).filter(|even| even.parse::<F>().ok() == Some(n)).unwrap_or(shortest)
}

/// Formats a float from its digits in scientific notation. As in PostgreSQL 12 and later, values from 1e-4 up to 10^`plain_digits`
/// are written in plain notation, and others with an exponent of at least two digits.
fn float_text(f: f64, scientific: impl Fn() -> String, plain_digits: i32) -> String {
    if f.is_nan() {
        return "NaN".to_owned();
    }
    if f.is_infinite() {
        return if f > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if f == 0.0 {
        return if f.is_sign_negative() { "-0" } else { "0" }.to_owned();
    }
    let text = scientific();
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |m| ("-", m));
    let digits: String = mantissa.chars().filter(|c| *c != '.').collect();
    if !(-4..plain_digits).contains(&exponent) {
        let exponent_sign = if exponent < 0 { '-' } else { '+' };
        return format!("{sign}{mantissa}e{exponent_sign}{:02}", exponent.abs());
    }
    if exponent < 0 {
        return format!("{sign}0.{}{digits}", "0".repeat(exponent.unsigned_abs() as usize - 1));
    }
    let whole = exponent as usize + 1;
    if digits.len() <= whole {
        format!("{sign}{digits}{}", "0".repeat(whole - digits.len()))
    } else {
        format!("{sign}{}.{}", &digits[..whole], &digits[whole..])
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn short_numbers_have_their_shortest_digits(digits: i64, cut in 0..63u32, scale in 0..16usize) {
            let double = (digits >> cut) as f64 / POWERS[scale];
            let (real, mut double_text, mut real_text) = (double as f32, String::new(), String::new());
            write_float8(double, 1, &mut double_text);
            write_float4(real, 1, &mut real_text);
            prop_assert_eq!(double_text, float_text(double, || shortest_digits(double), 15));
            prop_assert_eq!(real_text, float_text(real.into(), || shortest_digits(real), 6));
        }
    }
}
