//! Arithmetic on numerics whose unscaled integer fits in 128 bits, which never allocates.
//!
//! An operation returns `None` if its result or an intermediate value does not fit. The caller then computes
//! the same result with big integers.

use std::cmp::Ordering;

use super::Rounding;

/// The powers of ten that fit in an `i128`.
static POWERS: [i128; 39] = {
    let (mut powers, mut n) = ([1; 39], 1);
    while n < 39 {
        powers[n] = powers[n - 1] * 10;
        n += 1;
    }
    powers
};

/// An `i128` with the alignment of a word, which leaves room for the tag and the scale in a `Datum`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(C, packed(8))]
pub(super) struct Packed(pub(super) i128);

/// The number `unscaled / 10^scale`.
#[derive(Clone, Copy)]
pub(super) struct Small {
    pub(super) unscaled: i128,
    pub(super) scale: u32,
}

#[inline]
pub(super) fn power(zeros: u32) -> Option<u128> {
    POWERS.get(zeros as usize).map(|power| power.cast_unsigned())
}

/// Multiplies `n` by 10 to the power of `zeros`.
#[inline]
fn shifted(n: i128, zeros: u32) -> Option<i128> {
    if zeros == 0 { Some(n) } else { product(n, *POWERS.get(zeros as usize)?) }
}

#[inline]
fn product(a: i128, b: i128) -> Option<i128> {
    match (i64::try_from(a), i64::try_from(b)) {
        (Ok(a), Ok(b)) => Some(i128::from(a) * i128::from(b)),
        _ => a.checked_mul(b),
    }
}

/// Returns the quotient and the remainder. Division of words is several times faster than that of 128 bits.
#[inline]
pub(super) fn div_rem(n: u128, d: u128) -> (u128, u128) {
    if let (Ok(n), Ok(d)) = (u64::try_from(n), u64::try_from(d)) {
        return ((n / d).into(), (n % d).into());
    }
    let quotient = n / d;
    (quotient, n - quotient * d)
}

#[inline]
pub(super) fn signed(magnitude: u128, negative: bool) -> Option<i128> {
    if negative { 0i128.checked_sub_unsigned(magnitude) } else { i128::try_from(magnitude).ok() }
}

/// Returns `n * 10^zeros / d` by long division, so that the dividend need not fit. `d` must not be zero.
#[inline]
fn quotient(n: i128, mut zeros: u32, d: i128, rounding: Rounding) -> Option<i128> {
    let divisor = d.unsigned_abs();
    let (mut whole, mut rest) = div_rem(n.unsigned_abs(), divisor);
    while zeros > 0 {
        // Ten free bits hold three more decimal digits.
        let step = zeros.min(rest.leading_zeros() * 3 / 10);
        let factor = power(step).filter(|_| step > 0)?;
        let (digits, remainder) = div_rem(rest * factor, divisor);
        whole = whole.checked_mul(factor)?.checked_add(digits)?;
        rest = remainder;
        zeros -= step;
    }
    let rounds_up = rounding == Rounding::HalfAwayFromZero && rest >= divisor - rest;
    signed(whole.checked_add(u128::from(rounds_up))?, (n < 0) != (d < 0))
}

impl Small {
    /// Rounds a float of ordinary magnitude to 15 significant digits, half to even, and drops trailing zeros.
    pub(super) fn from_f64(f: f64) -> Option<Small> {
        let magnitude = f.abs();
        if !(1e-4..1e14).contains(&magnitude) {
            return None;
        }
        let bits = magnitude.to_bits();
        // The magnitude is exactly `mantissa / 2^shift`.
        let (mantissa, shift) = ((bits % (1 << 52)) | (1 << 52), 1075 - (bits >> 52));
        let mut scale = (14.0 - magnitude.log10().floor()) as u32;
        let scaled = u128::from(mantissa) * u128::from(10u64.checked_pow(scale)?);
        let mut digits = (scaled >> shift) as u64;
        // Next to a power of ten, the logarithm may have been rounded across it.
        if !(10u64.pow(14)..10u64.pow(15)).contains(&digits) {
            return None;
        }
        let (rest, half) = (scaled - (u128::from(digits) << shift), 1u128 << (shift - 1));
        digits += u64::from(rest + u128::from(digits % 2) > half);
        while scale > 0 && digits.is_multiple_of(10) {
            (digits, scale) = (digits / 10, scale - 1);
        }
        let unscaled = i128::from(digits);
        Some(Small { unscaled: if f < 0.0 { -unscaled } else { unscaled }, scale })
    }

    /// Reads ASCII digits. A negative scale stands for trailing zeros.
    pub(super) fn parse(negative: bool, mut digits: impl Iterator<Item = u8>, scale: i64) -> Option<Small> {
        let more = |n: u128, digit: u8| n.checked_mul(10)?.checked_add(u128::from(digit - b'0'));
        let unscaled = signed(digits.try_fold(0, more)?, negative)?;
        let zeros = u32::try_from(-scale.min(0)).ok()?;
        Some(Small { unscaled: shifted(unscaled, zeros)?, scale: scale.max(0) as u32 })
    }

    /// Reads a number such as `-12.50` that has at most 18 digits, and no exponent or spaces.
    pub(super) fn parse_short(text: &[u8]) -> Option<Small> {
        let digits = text.strip_prefix(b"-").unwrap_or(text);
        if digits.len() > 18 || !digits.first()?.is_ascii_digit() {
            return None;
        }
        let (mut magnitude, mut scale) = (0i64, None);
        for (at, &byte) in digits.iter().enumerate() {
            match byte {
                b'0'..=b'9' => magnitude = magnitude * 10 + i64::from(byte - b'0'),
                b'.' if scale.is_none() => scale = Some((digits.len() - at - 1) as u32),
                _ => return None,
            }
        }
        let unscaled = if digits.len() < text.len() { -magnitude } else { magnitude };
        Some(Small { unscaled: unscaled.into(), scale: scale.unwrap_or(0) })
    }

    /// Returns the weight and the value of the first base-10000 digit, which zero does not have.
    pub(super) fn leading(self) -> Option<(i64, u16)> {
        let magnitude = self.unscaled.unsigned_abs();
        // 1233 / 4096 is about log10(2), so this is the decimal exponent or one less.
        let estimate = (magnitude.checked_ilog2()? * 1233) >> 12;
        let exponent = estimate + u32::from(magnitude >= power(estimate + 1)?);
        let weight = (i64::from(exponent) - i64::from(self.scale)).div_euclid(4);
        let lower_digits = weight * 4 + i64::from(self.scale);
        let factor = power(lower_digits.unsigned_abs() as u32)?;
        let first = if lower_digits > 0 { div_rem(magnitude, factor).0 } else { magnitude * factor };
        Some((weight, first as u16))
    }

    /// Applies `f` to both integers at the greater scale.
    #[inline(always)]
    pub(super) fn aligned(self, other: Small, f: impl FnOnce(i128, i128) -> Option<i128>) -> Option<Small> {
        let scale = self.scale.max(other.scale);
        let a = shifted(self.unscaled, scale - self.scale)?;
        let b = shifted(other.unscaled, scale - other.scale)?;
        Some(Small { unscaled: f(a, b)?, scale })
    }

    #[inline]
    pub(super) fn times(self, other: Small) -> Option<Small> {
        Some(Small { unscaled: product(self.unscaled, other.unscaled)?, scale: self.scale + other.scale })
    }

    /// Returns the quotient at `scale`. `other` must not be zero.
    pub(super) fn divided(self, other: Small, scale: u32, rounding: Rounding) -> Option<Small> {
        let dividend_scale = scale + other.scale;
        let divisor = shifted(other.unscaled, self.scale.saturating_sub(dividend_scale))?;
        let unscaled = quotient(self.unscaled, dividend_scale.saturating_sub(self.scale), divisor, rounding)?;
        Some(Small { unscaled, scale })
    }

    /// Rounds to `digits` decimal places, which may be negative.
    #[inline]
    pub(super) fn rescaled(self, digits: i32, rounding: Rounding) -> Option<Small> {
        let dropped = i64::from(self.scale) - i64::from(digits);
        let unscaled = if dropped <= 0 {
            shifted(self.unscaled, dropped.unsigned_abs() as u32)?
        } else {
            let kept = quotient(self.unscaled, 0, *POWERS.get(dropped as usize)?, rounding)?;
            shifted(kept, digits.min(0).unsigned_abs())?
        };
        Some(Small { unscaled, scale: digits.max(0).unsigned_abs() })
    }

    /// Returns the square root, truncated to `scale`.
    pub(super) fn sqrt(self, scale: u32) -> Option<Small> {
        let square = shifted(self.unscaled, (2 * scale).checked_sub(self.scale)?)?;
        Some(Small { unscaled: square.checked_isqrt()?, scale })
    }

    pub(super) fn trim_scale(mut self) -> Small {
        while self.scale > 0 && self.unscaled % 10 == 0 {
            self = Small { unscaled: self.unscaled / 10, scale: self.scale - 1 };
        }
        self
    }

    #[inline]
    pub(super) fn compare(self, other: Small) -> Ordering {
        // A number that overflows at the other's scale has the greater magnitude, unless it is zero.
        let with_finer = |a: Small, b: Small| match shifted(a.unscaled, b.scale - a.scale) {
            Some(aligned) => aligned.cmp(&b.unscaled),
            None => a.unscaled.cmp(&0).then(0i128.cmp(&b.unscaled)),
        };
        if self.scale <= other.scale { with_finer(self, other) } else { with_finer(other, self).reverse() }
    }
}
