//! Vectors of `numeric` values, held as integers with a common scale. The display scale of each value is stored separately,
//! because 1.50 must not print as 1.5.

use std::cmp::Ordering;

use bytes::BytesMut;
use sextant_values::{Datum, Numeric, SqlType, encode_binary};

use super::vector::{numeric_of, place, zip};
use super::{RowFallback, VectorResult};

/// All powers of ten that fit in an `i128`.
const POWERS: [i128; 39] = {
    let mut powers = [1; 39];
    let mut n = 1;
    while n < 39 {
        powers[n] = powers[n - 1] * 10;
        n += 1;
    }
    powers
};

/// The size in bytes of the header that precedes a stored numeric's digits.
const HEAD: usize = 8;
/// The header's sign word for a negative number.
const NEGATIVE: u16 = 0x4000;
/// The maximum number of four-digit groups in a supported value. It leaves room for four more digits in an `i128`.
const GROUPS_MAX: usize = 8;
/// A vector of numerics, each equal to `values[n] / 10^scale`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Decimals {
    pub(super) values: Vec<i128>,
    pub(super) scale: u32,
    /// The display scale of each value, or a single entry if all are the same.
    pub(super) display_scale: Vec<u16>,
}

/// One numeric, equal to `value / 10^scale`.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Decimal {
    pub(super) value: i128,
    pub(super) scale: u32,
    pub(super) display_scale: u16,
}

impl Decimal {
    pub(super) fn numeric(self) -> Numeric {
        numeric_of(self.value, self.scale, self.display_scale.into())
    }

    /// Returns the unscaled values of both numbers at their common scale, and that scale.
    #[inline]
    pub(super) fn aligned(self, other: Decimal) -> Option<(i128, i128, u32)> {
        if self.scale == other.scale {
            return Some((self.value, other.value, self.scale));
        }
        let scale = self.scale.max(other.scale);
        Some((
            scaled(self.value, scale - self.scale).ok()?,
            scaled(other.value, scale - other.scale).ok()?,
            scale,
        ))
    }

    #[inline]
    pub(super) fn compare(self, other: Decimal) -> Ordering {
        self.aligned(other).map_or_else(|| self.numeric().compare(&other.numeric()), |(a, b, _)| a.cmp(&b))
    }

    /// Removes trailing zeros, so that equal numbers have the same value and scale.
    pub(super) fn normalized(mut self) -> Decimal {
        while self.scale > 0 && self.value % 10 == 0 {
            (self.value, self.scale) = (self.value / 10, self.scale - 1);
        }
        self
    }
}

/// Parses a stored numeric into its unscaled value, scale and display scale.
#[inline]
fn read(bytes: &[u8]) -> VectorResult<(i128, u32, u16)> {
    let Some((head, groups)) = bytes.split_first_chunk::<HEAD>() else { return Err(RowFallback) };
    let word = |at: usize| u16::from_be_bytes([head[at], head[at + 1]]);
    let (count, weight, sign, shown) = (usize::from(word(0)), word(2) as i16, word(4), word(6));
    // Infinity and NaN have other sign words, so they fall back to the row executor.
    if count > GROUPS_MAX || groups.len() != 2 * count || sign & !NEGATIVE != 0 {
        return Err(RowFallback);
    }
    let digits = groups.chunks_exact(2).map(|group| u16::from_be_bytes([group[0], group[1]]));
    let magnitude = if count <= 4 {
        i128::from(digits.fold(0u64, |n, group| n * 10_000 + u64::from(group)))
    } else {
        digits.fold(0i128, |n, group| n * 10_000 + i128::from(group))
    };
    // The number of stored digits after the decimal point. If negative, it counts trailing zeros before the point that are not
    // stored.
    let behind = (count as i32 - 1 - i32::from(weight)) * 4;
    let (magnitude, scale) = match u32::try_from(behind) {
        Ok(scale) => (magnitude, scale),
        Err(_) if count == 0 => (0, 0),
        Err(_) => (scaled(magnitude, behind.unsigned_abs())?, 0),
    };
    Ok((if sign == NEGATIVE { -magnitude } else { magnitude }, scale, shown))
}

/// Returns `n * 10^digits`, or [`RowFallback`] on overflow.
#[inline]
fn scaled(n: i128, digits: u32) -> VectorResult<i128> {
    let power = *POWERS.get(digits as usize).ok_or(RowFallback)?;
    product(n, power).ok_or(RowFallback)
}

/// Multiplies with an overflow check, which is skipped in the common case that both factors fit in 64 bits.
#[inline]
pub(super) fn product(a: i128, b: i128) -> Option<i128> {
    match (i64::try_from(a), i64::try_from(b)) {
        (Ok(a), Ok(b)) => Some(i128::from(a) * i128::from(b)),
        _ => a.checked_mul(b),
    }
}

impl Decimals {
    /// Creates a one-element vector. Returns `None` for NaN, infinity or a number with too many digits.
    pub(super) fn of(n: &Numeric) -> Option<Decimals> {
        let mut one = Decimals::default();
        one.push_numeric(n).ok()?;
        Some(one)
    }

    pub(super) fn push_numeric(&mut self, n: &Numeric) -> VectorResult<()> {
        if let Some((value, scale @ ..32)) = n.to_unscaled_and_scale() {
            return self.push_parts((value.into(), scale, scale as u16));
        }
        let mut bytes = BytesMut::new();
        encode_binary(&Datum::numeric(n.clone()), SqlType::NUMERIC, &mut bytes);
        self.push(&bytes)
    }

    /// Appends a numeric in its stored encoding.
    #[inline]
    pub(super) fn push(&mut self, bytes: &[u8]) -> VectorResult<()> {
        self.push_parts(read(bytes)?)
    }

    #[inline]
    fn push_parts(&mut self, (value, scale, shown): (i128, u32, u16)) -> VectorResult<()> {
        let value = if scale == self.scale { value } else { self.fit(value, scale)? };
        self.values.push(value);
        if self.display_scale != [shown] {
            self.show(shown);
        }
        Ok(())
    }

    /// Appends a placeholder value for NULL.
    pub(super) fn push_null(&mut self) {
        let shown = self.display_scale.last().copied().unwrap_or(0);
        self.values.push(0);
        self.show(shown);
    }

    /// Records the display scale of the value just appended.
    #[inline]
    fn show(&mut self, shown: u16) {
        let before = self.values.len() - 1;
        match &self.display_scale[..] {
            [] => self.display_scale.push(shown),
            [all] if *all == shown => {}
            // All earlier values shared one display scale, so expand it to one entry per value.
            [all] if before > 1 => {
                let all = *all;
                self.display_scale.resize(before, all);
                self.display_scale.push(shown);
            }
            _ => self.display_scale.push(shown),
        }
    }

    /// Rescales a new value to the vector's scale, or the vector to the value's scale if that is larger.
    #[cold]
    fn fit(&mut self, value: i128, scale: u32) -> VectorResult<i128> {
        if scale < self.scale {
            return scaled(value, self.scale - scale);
        }
        self.values = self.at_scale(scale)?;
        self.scale = scale;
        Ok(value)
    }

    /// Returns the display scale of row `n`.
    #[inline]
    pub(super) fn display_scale(&self, n: usize) -> u16 {
        self.display_scale.get(place(self.display_scale.len(), n)).copied().unwrap_or(0)
    }

    #[inline]
    pub(super) fn get(&self, n: usize) -> Decimal {
        Decimal {
            value: self.values[place(self.values.len(), n)],
            scale: self.scale,
            display_scale: self.display_scale(n),
        }
    }

    pub(super) fn numeric(&self, n: usize) -> Numeric {
        self.get(n).numeric()
    }

    /// Returns the unscaled values at a scale that is at least the current one.
    pub(super) fn at_scale(&self, scale: u32) -> VectorResult<Vec<i128>> {
        match scale - self.scale {
            0 => Ok(self.values.clone()),
            more => self.values.iter().map(|n| scaled(*n, more)).collect(),
        }
    }

    /// Returns the unscaled values of both vectors at their common scale, and that scale.
    pub(super) fn aligned(&self, other: &Decimals) -> VectorResult<(Vec<i128>, Vec<i128>, u32)> {
        let scale = self.scale.max(other.scale);
        Ok((self.at_scale(scale)?, other.at_scale(scale)?, scale))
    }

    /// Adds two vectors element by element, or subtracts them if `subtract` is set.
    pub(super) fn sum(&self, other: &Decimals, subtract: bool) -> VectorResult<Decimals> {
        let (a, b, scale) = self.aligned(other)?;
        let values = match subtract {
            false => zip(&a, &b, i128::checked_add),
            true => zip(&a, &b, i128::checked_sub),
        };
        let values = values.into_iter().collect::<Option<_>>().ok_or(RowFallback)?;
        Ok(Decimals {
            values,
            scale,
            display_scale: zip(&self.display_scale, &other.display_scale, u16::max),
        })
    }

    /// Multiplies two vectors element by element.
    pub(super) fn times(&self, other: &Decimals) -> VectorResult<Decimals> {
        let values = zip(&self.values, &other.values, product)
            .into_iter()
            .collect::<Option<_>>()
            .ok_or(RowFallback)?;
        let shown = zip(&self.display_scale, &other.display_scale, |a, b| a.saturating_add(b));
        // PostgreSQL rounds a product whose display scale exceeds 1000, so leave that case to the row executor.
        if shown.iter().any(|shown| *shown > 1000) {
            return Err(RowFallback);
        }
        Ok(Decimals { values, scale: self.scale + other.scale, display_scale: shown })
    }

    /// Divides two vectors element by element, with the result scale that PostgreSQL chooses. Division by zero is ignored in rows
    /// where either operand is NULL.
    pub(super) fn over(&self, other: &Decimals, is_null: impl Fn(usize) -> bool) -> VectorResult<Decimals> {
        let of = |decimals: &Decimals, n| decimals.values[place(decimals.values.len(), n)];
        let len = match (self.values.len(), other.values.len()) {
            (1, len) | (len, _) => len,
        };
        let mut quotients = Vec::with_capacity(len);
        for n in 0..len {
            let (a, b) = (of(self, n), of(other, n));
            if b == 0 {
                if !is_null(n) {
                    return Err(RowFallback);
                }
                quotients.push((0, 0));
                continue;
            }
            let shown = self.display_scale(n).max(other.display_scale(n));
            let scale = quotient_scale((a, self.scale), (b, other.scale), shown.into())?;
            let (a, b) = match (scale + other.scale).checked_sub(self.scale) {
                Some(more) => (scaled(a, more)?, b),
                None => (a, scaled(b, self.scale - scale - other.scale)?),
            };
            quotients.push((divided(a, b), scale));
        }
        let scale = quotients.iter().map(|(_, scale)| *scale).max().unwrap_or(0);
        let values =
            quotients.iter().map(|(n, of)| if *of == scale { Ok(*n) } else { scaled(*n, scale - of) });
        let mut shown: Vec<u16> = quotients.iter().map(|(_, scale)| *scale as u16).collect();
        if shown.windows(2).all(|pair| pair[0] == pair[1]) {
            shown.truncate(1);
        }
        Ok(Decimals { values: values.collect::<VectorResult<_>>()?, scale, display_scale: shown })
    }
}

/// The minimum number of significant digits in a quotient.
const SIGNIFICANT: i64 = 16;

/// Returns the scale of a quotient, following PostgreSQL's `select_div_scale`, which counts in groups of four digits.
fn quotient_scale(a: (i128, u32), b: (i128, u32), shown: u32) -> VectorResult<u32> {
    let ((weight, first), (other, divisor)) = (leading(a)?, leading(b)?);
    let weight = weight - other - i64::from(first <= divisor);
    Ok((SIGNIFICANT - 4 * weight).max(shown.into()).clamp(0, 1000) as u32)
}

/// Returns the weight and value of a number's first group of four digits.
fn leading((n, scale): (i128, u32)) -> VectorResult<(i64, u128)> {
    let n = n.unsigned_abs();
    if n == 0 {
        return Ok((0, 0));
    }
    let weight = (i64::from(n.ilog10()) - i64::from(scale)).div_euclid(4);
    let behind = 4 * weight + i64::from(scale);
    let power = POWERS.get(behind.unsigned_abs() as usize).ok_or(RowFallback)?.unsigned_abs();
    Ok((weight, if behind >= 0 { n / power } else { n * power }))
}

/// Divides and rounds to the nearest integer, with ties away from zero.
fn divided(a: i128, b: i128) -> i128 {
    let (quotient, rest) = match (i64::try_from(a), i64::try_from(b)) {
        // `i64::MIN / -1` would overflow in 64 bits.
        (Ok(a), Ok(b)) if a != i64::MIN => (i128::from(a / b), i128::from(a % b)),
        _ => (a / b, a % b),
    };
    let is_up = rest.unsigned_abs() >= b.unsigned_abs() - rest.unsigned_abs();
    if is_up { quotient + if (a < 0) == (b < 0) { 1 } else { -1 } } else { quotient }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn numeric(text: &str) -> Numeric {
        Numeric::parse(text).unwrap()
    }

    #[test]
    fn numbers_come_back_as_they_are_shown() {
        let texts = ["1.50", "-0.0001", "0", "0.00", "123456789012.34", "1.5000000000", "100000000", "7"];
        let mut all = Decimals::default();
        for text in texts {
            let one = Decimals::of(&numeric(text)).unwrap();
            assert_eq!(one.numeric(0).to_string(), text);
            let mut bytes = BytesMut::new();
            encode_binary(&Datum::numeric(numeric(text)), SqlType::NUMERIC, &mut bytes);
            all.push(&bytes).unwrap();
        }
        let back: Vec<String> = (0..texts.len()).map(|n| all.numeric(n).to_string()).collect();
        assert_eq!(back, texts);
    }

    #[test]
    fn what_does_not_fit_is_odd() {
        assert!(Decimals::of(&Numeric::NAN).is_none() && Decimals::of(&Numeric::INFINITY).is_none());
        assert!(Decimals::of(&numeric(&"9".repeat(40))).is_none());
        let large = Decimals::of(&numeric(&"9".repeat(30))).unwrap();
        assert!(large.times(&large).is_err());
    }

    #[test]
    fn quotients_have_postgresqls_digits() {
        let of = |text| Decimals::of(&numeric(text)).unwrap();
        let cases = [
            ("1", "3", "0.33333333333333333333"),
            ("999.99", "100000", "0.00999990000000000000"),
            ("-2", "3", "-0.66666666666666666667"),
            ("123456", "0.07", "1763657.142857142857"),
            ("0", "7", "0.00000000000000000000"),
            ("1.00000000000000000000001", "1", "1.00000000000000000000001"),
        ];
        for (a, b, quotient) in cases {
            assert_eq!(of(a).over(&of(b), |_| false).unwrap().numeric(0).to_string(), quotient, "{a} / {b}");
            assert_eq!(numeric(a).div(&numeric(b)).unwrap().to_string(), quotient, "{a} / {b}");
        }
        assert!(of("1").over(&of("0"), |_| false).is_err());
        assert!(of("1").over(&of("0"), |_| true).is_ok());
    }

    proptest! {
        #[test]
        fn it_calculates_as_numeric_does(a: i64, s in 0u32..9, b: i64, t in 0u32..9) {
            let (x, y) = (Numeric::from_parts(a.into(), s), Numeric::from_parts(b.into(), t));
            let (p, q) = (Decimals::of(&x).unwrap(), Decimals::of(&y).unwrap());
            prop_assert_eq!(p.sum(&q, false).unwrap().numeric(0), x.add(&y));
            prop_assert_eq!(p.sum(&q, true).unwrap().numeric(0), x.sub(&y));
            if let Ok(product) = p.times(&q) {
                prop_assert_eq!(product.numeric(0), x.mul(&y).unwrap());
            }
            if b != 0 && let Ok(quotient) = p.over(&q, |_| false) {
                prop_assert_eq!(quotient.numeric(0), x.div(&y).unwrap());
            }
            let (m, n, _) = p.aligned(&q).unwrap();
            prop_assert_eq!(m[0].cmp(&n[0]), x.compare(&y));
        }
    }
}
