//! Numbers in the text formats.

use std::fmt::Write;

use serde_json::ser::{CompactFormatter, Formatter};

/// Numbers strictly between these magnitudes are written without an exponent.
const FIXED_MIN: f64 = 1e-8;
const FIXED_MAX: f64 = 1e15;

/// The shortest decimal digits that identify a positive number, without leading and trailing zeros.
struct Digits {
    ascii: [u8; 32],
    len: usize,
    /// The number of digits before the decimal point, which may be negative or exceed `len`.
    point: i32,
}

impl Digits {
    fn of(value: f64) -> Digits {
        // serde_json's printer is several times faster than the standard library's, and breaks ties as PostGIS does.
        let mut printed = [0; 32];
        let _ = CompactFormatter.write_f64(&mut &mut printed[..], value);
        let mut digits = Digits { ascii: [0; 32], len: 0, point: 0 };
        let mut bytes = printed.into_iter().take_while(|byte| *byte != 0);
        let mut is_fraction = false;
        for byte in bytes.by_ref() {
            match byte {
                b'e' => break,
                b'.' => is_fraction = true,
                b'0' if digits.len == 0 => digits.point -= i32::from(is_fraction),
                _ => {
                    digits.ascii[digits.len] = byte;
                    digits.len += 1;
                    digits.point += i32::from(!is_fraction);
                }
            }
        }
        let (sign, exponent) = bytes.fold((1, 0), |(sign, exponent), byte| match byte {
            b'-' => (-1, exponent),
            b'+' => (sign, exponent),
            _ => (sign, exponent * 10 + i32::from(byte - b'0')),
        });
        digits.point += sign * exponent;
        digits.drop_trailing(b'0');
        digits
    }

    fn drop_trailing(&mut self, digit: u8) {
        while self.len > 0 && self.ascii[self.len - 1] == digit {
            self.len -= 1;
        }
    }

    /// Rounds the digits, not the binary value, with ties to even.
    fn round(&mut self, decimals: i32) {
        let Ok(kept) = usize::try_from(self.point.saturating_add(decimals)) else {
            self.len = 0;
            return;
        };
        if kept >= self.len {
            return;
        }
        let is_odd = kept > 0 && self.ascii[kept - 1] % 2 == 1;
        let goes_up =
            self.ascii[kept] > b'5' || (self.ascii[kept] == b'5' && (is_odd || kept + 1 < self.len));
        self.len = kept;
        self.drop_trailing(if goes_up { b'9' } else { b'0' });
        if goes_up && self.len == 0 {
            (self.ascii[0], self.len, self.point) = (b'1', 1, self.point + 1);
        } else if goes_up {
            self.ascii[self.len - 1] += 1;
        }
    }

    fn write(&self, out: &mut String) {
        let digits = std::str::from_utf8(&self.ascii[..self.len]).unwrap_or_default();
        let distance = self.point.unsigned_abs() as usize;
        if self.point <= 0 {
            out.push_str("0.");
            out.extend(std::iter::repeat_n('0', distance));
            out.push_str(digits);
        } else if distance >= self.len {
            out.push_str(digits);
            out.extend(std::iter::repeat_n('0', distance - self.len));
        } else {
            out.push_str(&digits[..distance]);
            out.push('.');
            out.push_str(&digits[distance..]);
        }
    }
}

/// Writes an ordinate as `ST_AsText` does: its shortest form, rounded to at most `decimals` places.
pub fn write_number(value: f64, decimals: i32, out: &mut String) {
    if !value.is_finite() {
        return out.push_str(match value {
            f64::INFINITY => "Infinity",
            f64::NEG_INFINITY => "-Infinity",
            _ => "NaN",
        });
    }
    let magnitude = value.abs();
    let mut digits = Digits::of(magnitude);
    let exponent = (magnitude <= FIXED_MIN || magnitude >= FIXED_MAX)
        .then(|| std::mem::replace(&mut digits.point, 1) - 1);
    digits.round(decimals.max(0));
    if digits.len == 0 {
        return out.push('0');
    }
    if value < 0.0 {
        out.push('-');
    }
    digits.write(out);
    if let Some(exponent) = exponent {
        let _ = write!(out, "e{exponent:+}");
    }
}

/// Writes ordinates with a separator between them.
pub(super) fn write_numbers(values: &[f64], separator: char, decimals: i32, out: &mut String) {
    for (index, value) in values.iter().enumerate() {
        if index > 0 {
            out.push(separator);
        }
        write_number(*value, decimals, out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_from_their_shortest_digits() {
        for (value, decimals, expected) in [
            (2.675, 2, "2.68"),
            (0.125, 2, "0.12"),
            (0.006, 2, "0.01"),
            (99.995, 2, "100"),
            (-0.00001, 2, "0"),
            (-0.0, 15, "0"),
            (1.1e-8, 15, "0.000000011"),
            (1e-8, 0, "1e-8"),
            (1e15, 15, "1e+15"),
            (9.9999e20, 1, "10e+20"),
            (-1200.5, i32::MAX, "-1200.5"),
        ] {
            let mut text = String::new();
            write_number(value, decimals, &mut text);
            assert_eq!(text, expected);
        }
    }
}
