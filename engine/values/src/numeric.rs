//! The numeric type: exact arbitrary-precision decimals, with PostgreSQL's rules for result scales.
//!
//! A number is an unscaled integer and a display scale (digits after the decimal point). For example, 1.50 is 150 at scale 2, and
//! it prints as "1.50". An integer that fits in 128 bits is held inline, and `small` computes with it.

mod digits;
mod math;
mod series;
mod small;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::{Arc, LazyLock};

use num_bigint::{BigInt, Sign};

pub(crate) use self::digits::{Groups, NUMERIC_NEGATIVE};
use self::small::{Packed, Small};
use super::{SqlError, SqlResult, sqlstate};

/// The maximum number of digits before the decimal point, as in PostgreSQL.
const MAX_WHOLE_DIGITS: u64 = 131_072;
/// The maximum number of digits after the decimal point, as in PostgreSQL.
const MAX_SCALE: u64 = 16_383;
/// The minimum number of significant digits of a quotient.
const MIN_SIGNIFICANT: i64 = 16;
/// The maximum scale of a quotient.
const MAX_QUOTIENT_SCALE: i64 = 1000;

/// A decimal number, infinity or NaN.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Numeric(Repr);

/// The tag is also that of a `Datum`, and of a `Result` around one. If it were a single byte, every `?` would copy
/// the next seven bytes in two overlapping moves, which stalls the processor.
#[derive(Debug, Clone, PartialEq, Eq)]
#[repr(u32)]
enum Repr {
    Nan,
    /// Negative infinity if the flag is true, otherwise positive infinity.
    Infinite(bool),
    Small {
        scale: u32,
        unscaled: Packed,
    },
    /// Only for an integer that does not fit in 128 bits, so that identical numbers have the same form.
    Big {
        scale: u32,
        unscaled: Arc<BigInt>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rounding {
    HalfAwayFromZero,
    TowardZero,
}

impl Rounding {
    fn divide(self, n: &BigInt, d: &BigInt) -> BigInt {
        match self {
            Rounding::HalfAwayFromZero => divide_rounded(n, d),
            Rounding::TowardZero => n / d,
        }
    }
}

fn pow10(n: u32) -> BigInt {
    static FIRST: LazyLock<Vec<BigInt>> =
        LazyLock::new(|| (0..256).map(|n| BigInt::from(10u8).pow(n)).collect());
    FIRST.get(n as usize).cloned().unwrap_or_else(|| BigInt::from(10u8).pow(n))
}

/// Multiplies `n` by 10 to the power of `zeros`.
fn shifted(n: &BigInt, zeros: u32) -> Cow<'_, BigInt> {
    if zeros == 0 { Cow::Borrowed(n) } else { Cow::Owned(n * pow10(zeros)) }
}

fn overflow() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "value overflows numeric format")
}

/// Returns `n / d`, rounded half away from zero.
fn divide_rounded(n: &BigInt, d: &BigInt) -> BigInt {
    let quotient = n / d;
    let rest: BigInt = (n - &quotient * d) * 2;
    if rest.magnitude() >= d.magnitude() {
        let negative = (n.sign() == Sign::Minus) != (d.sign() == Sign::Minus);
        if negative { quotient - 1 } else { quotient + 1 }
    } else {
        quotient
    }
}

impl Numeric {
    /// NaN, which equals itself and sorts after every number.
    pub const NAN: Numeric = Numeric(Repr::Nan);
    /// Positive infinity.
    pub const INFINITY: Numeric = Numeric(Repr::Infinite(false));
    /// Negative infinity.
    pub const MINUS_INFINITY: Numeric = Numeric(Repr::Infinite(true));

    fn finite(unscaled: BigInt, scale: u32) -> Numeric {
        match i128::try_from(&unscaled) {
            Ok(unscaled) => Numeric::from_parts(unscaled, scale),
            Err(_) => Numeric(Repr::Big { unscaled: Arc::new(unscaled), scale }),
        }
    }

    #[inline]
    fn from_small(small: Small) -> Numeric {
        Numeric::from_parts(small.unscaled, small.scale)
    }

    #[inline]
    fn small(&self) -> Option<Small> {
        match self.0 {
            Repr::Small { unscaled, scale } => Some(Small { unscaled: unscaled.0, scale }),
            _ => None,
        }
    }

    #[inline]
    pub(crate) fn is_small(&self) -> bool {
        matches!(self.0, Repr::Small { .. })
    }

    /// Returns the sum, if it and both operands fit in 128 bits.
    #[inline(always)]
    #[must_use]
    pub fn small_sum(&self, other: &Numeric) -> Option<Numeric> {
        self.with_small(other, |a, b| a.aligned(b, i128::checked_add))
    }

    /// Returns the difference, if it and both operands fit in 128 bits.
    #[inline(always)]
    #[must_use]
    pub fn small_difference(&self, other: &Numeric) -> Option<Numeric> {
        self.with_small(other, |a, b| a.aligned(b, i128::checked_sub))
    }

    /// Returns the product, if it and both operands fit in 128 bits and it needs no rounding.
    #[inline(always)]
    #[must_use]
    pub fn small_product(&self, other: &Numeric) -> Option<Numeric> {
        self.with_small(other, |a, b| a.times(b).filter(|product| u64::from(product.scale) <= MAX_SCALE))
    }

    /// Computes in 128 bits, if both operands and the result fit.
    #[inline(always)]
    fn with_small(&self, other: &Numeric, f: impl FnOnce(Small, Small) -> Option<Small>) -> Option<Numeric> {
        f(self.small()?, other.small()?).map(Numeric::from_small)
    }

    /// Returns the unscaled integer and the scale of a finite number of any size.
    fn parts(&self) -> Option<(Cow<'_, BigInt>, u32)> {
        match &self.0 {
            Repr::Small { unscaled, scale } => Some((Cow::Owned(BigInt::from(unscaled.0)), *scale)),
            Repr::Big { unscaled, scale } => Some((Cow::Borrowed(&**unscaled), *scale)),
            _ => None,
        }
    }

    /// Creates a number from an unscaled integer and a display scale: (150, 2) is 1.50.
    #[inline]
    #[must_use]
    pub fn from_parts(unscaled: i128, scale: u32) -> Numeric {
        Numeric(Repr::Small { unscaled: Packed(unscaled), scale })
    }

    /// Returns the unscaled integer and the scale, if the number is finite and the integer fits in an `i64`.
    #[inline]
    #[must_use]
    pub fn to_unscaled_and_scale(&self) -> Option<(i64, u32)> {
        let Small { unscaled, scale } = self.small()?;
        Some((unscaled.try_into().ok()?, scale))
    }

    /// Returns the bytes that the digits need.
    #[inline]
    pub(crate) fn memory(&self) -> usize {
        match &self.0 {
            Repr::Small { unscaled, .. } => {
                size_of::<i128>() - i128::unsigned_abs(unscaled.0).leading_zeros() as usize / 8
            }
            Repr::Big { unscaled, .. } => unscaled.bits().div_ceil(8) as usize,
            _ => 0,
        }
    }

    #[must_use]
    pub fn is_nan(&self) -> bool {
        matches!(self.0, Repr::Nan)
    }

    pub(crate) fn is_finite(&self) -> bool {
        matches!(self.0, Repr::Small { .. } | Repr::Big { .. })
    }

    /// Whether the value is positive or negative infinity.
    #[must_use]
    pub fn is_infinite(&self) -> bool {
        matches!(self.0, Repr::Infinite(_))
    }

    /// Returns infinity with the given sign.
    fn infinite(negative: bool) -> Numeric {
        Numeric(Repr::Infinite(negative))
    }

    /// Returns the display scale: the number of digits after the decimal point.
    #[must_use]
    pub fn scale(&self) -> u32 {
        match &self.0 {
            Repr::Small { scale, .. } | Repr::Big { scale, .. } => *scale,
            _ => 0,
        }
    }

    /// Parses the same syntax as `numeric_in`, including surrounding whitespace.
    pub fn parse(text: &str) -> SqlResult<Numeric> {
        if let Some(small) = Small::parse_short(text.as_bytes()) {
            return Ok(Numeric::from_small(small));
        }
        let bad = || SqlError::invalid_text("numeric", text);
        let t = text.trim();
        if t.eq_ignore_ascii_case("nan") {
            return Ok(Numeric::NAN);
        }
        let bare = t.strip_prefix(['+', '-']).unwrap_or(t);
        if bare.eq_ignore_ascii_case("inf") || bare.eq_ignore_ascii_case("infinity") {
            return Ok(Numeric::infinite(t.starts_with('-')));
        }
        if let Some(plain) = crate::number_syntax::to_plain_decimal(t) {
            return Numeric::parse(&plain);
        }
        let (mantissa, exponent) = match t.find(['e', 'E']) {
            Some(at) => (&t[..at], t[at + 1..].parse::<i32>().map_err(|_| bad())?),
            None => (t, 0),
        };
        let (negative, mantissa) = match mantissa.as_bytes().first() {
            Some(b'-') => (true, &mantissa[1..]),
            Some(b'+') => (false, &mantissa[1..]),
            _ => (false, mantissa),
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all_digits = |s: &str| s.bytes().all(|b| b.is_ascii_digit());
        if (whole.is_empty() && fraction.is_empty()) || !all_digits(whole) || !all_digits(fraction) {
            return Err(bad());
        }
        let scale = fraction.len() as i64 - i64::from(exponent);
        let whole_digits = whole.trim_start_matches('0').len() as i64 + i64::from(exponent);
        if whole_digits > MAX_WHOLE_DIGITS as i64 || scale > MAX_SCALE as i64 {
            return Err(overflow());
        }
        if let Some(small) = Small::parse(negative, whole.bytes().chain(fraction.bytes()), scale) {
            return Ok(Numeric::from_small(small));
        }
        let digits = format!("{whole}{fraction}");
        let magnitude = BigInt::parse_bytes(digits.as_bytes(), 10).ok_or_else(bad)?;
        let unscaled = if negative { -magnitude } else { magnitude };
        Ok(match u32::try_from(scale) {
            Ok(scale) => Numeric::finite(unscaled, scale),
            Err(_) => Numeric::finite(unscaled * pow10(scale.unsigned_abs() as u32), 0),
        })
    }

    /// Converts a float, rounding to 15 significant digits and dropping trailing zeros, like PostgreSQL's cast from double
    /// precision.
    pub fn from_f64(f: f64) -> SqlResult<Numeric> {
        if f.is_nan() {
            return Ok(Numeric::NAN);
        }
        if f.is_infinite() {
            return Ok(Numeric::infinite(f < 0.0));
        }
        if let Some(small) = Small::from_f64(f) {
            return Ok(Numeric::from_small(small));
        }
        let n = Numeric::parse(&format!("{f:.14e}"))?;
        Ok(n.trim_scale())
    }

    /// Removes trailing fractional zeros, like `trim_scale`.
    #[must_use]
    pub fn trim_scale(self) -> Numeric {
        if let Some(small) = self.small() {
            return Numeric::from_small(small.trim_scale());
        }
        let Some((unscaled, mut scale)) = self.parts() else { return self.clone() };
        let mut unscaled = unscaled.into_owned();
        let ten = BigInt::from(10u8);
        while scale > 0 && (&unscaled % &ten).sign() == Sign::NoSign {
            unscaled /= &ten;
            scale -= 1;
        }
        Numeric::finite(unscaled, scale)
    }

    /// Converts to a float, which may lose precision.
    #[must_use]
    pub fn to_f64(&self) -> f64 {
        self.short_to_f64().unwrap_or_else(|| self.to_string().parse().unwrap_or(f64::NAN))
    }

    /// Converts to a float if both the digits and the power of ten are exact floats. Their quotient is then correctly rounded.
    #[must_use]
    pub fn short_to_f64(&self) -> Option<f64> {
        let (unscaled, scale) = self.to_unscaled_and_scale()?;
        let power = 10u64.checked_pow(scale)?;
        (unscaled.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS).then_some(unscaled as f64 / power as f64)
    }

    /// Rounds half away from zero to an `i64`. Returns `None` for NaN, infinity and out-of-range values.
    #[must_use]
    pub fn to_i64(&self) -> Option<i64> {
        self.round(0).to_unscaled_and_scale().map(|(whole, _)| whole)
    }

    /// Rounds half away from zero to `digits` decimal places. A negative count rounds to the left of the decimal point.
    #[must_use]
    pub fn round(&self, digits: i32) -> Numeric {
        self.rescaled(digits, Rounding::HalfAwayFromZero)
    }

    /// Truncates toward zero to `digits` decimal places.
    #[must_use]
    pub fn trunc(&self, digits: i32) -> Numeric {
        self.rescaled(digits, Rounding::TowardZero)
    }

    fn rescaled(&self, digits: i32, rounding: Rounding) -> Numeric {
        let digits = digits.clamp(-(MAX_WHOLE_DIGITS as i32) - 1, MAX_SCALE as i32);
        if let Some(small) = self.small().and_then(|small| small.rescaled(digits, rounding)) {
            return Numeric::from_small(small);
        }
        let Some((unscaled, scale)) = self.parts() else { return self.clone() };
        let drop = i64::from(scale) - i64::from(digits);
        let shown = digits.max(0) as u32;
        if drop <= 0 {
            return Numeric::finite(shifted(&unscaled, drop.unsigned_abs() as u32).into_owned(), shown);
        }
        let kept = rounding.divide(&unscaled, &pow10(drop as u32));
        if digits < 0 {
            Numeric::finite(kept * pow10(digits.unsigned_abs()), 0)
        } else {
            Numeric::finite(kept, shown)
        }
    }

    /// Returns the largest integer less than or equal to the value.
    #[must_use]
    pub fn floor(&self) -> Numeric {
        let cut = self.trunc(0);
        if cut.compare(self) == Ordering::Greater {
            return cut.sub(&Numeric::from(1i64));
        }
        cut
    }

    /// Returns the smallest integer greater than or equal to the value.
    #[must_use]
    pub fn ceil(&self) -> Numeric {
        self.neg().floor().neg()
    }

    /// Coerces the number to `numeric(precision, scale)`: rounds it, and raises 22003 if too many digits remain.
    pub fn apply_typmod(&self, precision: u16, scale: i16) -> SqlResult<Numeric> {
        if self.is_infinite() {
            let detail =
                format!("A field with precision {precision}, scale {scale} cannot hold an infinite value.");
            let error = SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "numeric field overflow");
            return Err(error.detail(detail));
        }
        let rounded = self.round(i32::from(scale));
        // With a negative scale, the zeros produced by rounding do not count toward the precision.
        let digits = u32::from(precision) + u32::from(scale.min(0).unsigned_abs());
        if rounded.has_more_digits_than(digits) {
            let whole = i32::from(precision) - i32::from(scale);
            let bound = if whole == 0 { "1".to_owned() } else { format!("10^{whole}") };
            return Err(
                SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "numeric field overflow").detail(format!(
                    "A field with precision {precision}, scale {scale} must round to an absolute value less than {bound}."
                )),
            );
        }
        Ok(rounded)
    }

    fn has_more_digits_than(&self, digits: u32) -> bool {
        match self.small() {
            Some(n) => small::power(digits).is_some_and(|limit| n.unscaled.unsigned_abs() >= limit),
            None => self.parts().is_some_and(|(n, _)| n.magnitude() >= pow10(digits).magnitude()),
        }
    }

    /// Computes with big integers. It is not inlined, so that the callers' paths for small numbers stay short.
    #[inline(never)]
    fn with_both(&self, other: &Numeric, f: impl FnOnce(&BigInt, u32, &BigInt, u32) -> Numeric) -> Numeric {
        match (self.parts(), other.parts()) {
            (Some((a, s)), Some((b, t))) => f(&a, s, &b, t),
            _ => Numeric::NAN,
        }
    }

    fn aligned(&self, other: &Numeric, f: impl FnOnce(&BigInt, &BigInt) -> BigInt) -> Numeric {
        self.with_both(other, |a, s, b, t| {
            let scale = s.max(t);
            Numeric::finite(f(&shifted(a, scale - s), &shifted(b, scale - t)), scale)
        })
    }

    /// Returns the sum. Adding infinities of opposite signs yields NaN.
    #[must_use]
    pub fn add(&self, other: &Numeric) -> Numeric {
        if let Some(sum) = self.small_sum(other) {
            return sum;
        }
        match (&self.0, &other.0) {
            (Repr::Infinite(a), Repr::Infinite(b)) if a != b => Numeric::NAN,
            (Repr::Nan, _) | (_, Repr::Nan) => Numeric::NAN,
            (Repr::Infinite(_), _) => self.clone(),
            (_, Repr::Infinite(_)) => other.clone(),
            _ => self.aligned(other, |a, b| a + b),
        }
    }

    #[must_use]
    pub fn sub(&self, other: &Numeric) -> Numeric {
        match self.small_difference(other) {
            Some(difference) => difference,
            None if self.is_finite() && other.is_finite() => self.aligned(other, |a, b| a - b),
            None => self.add(&other.neg()),
        }
    }

    #[must_use]
    pub fn neg(&self) -> Numeric {
        match &self.0 {
            Repr::Nan => Numeric::NAN,
            Repr::Infinite(negative) => Numeric::infinite(!negative),
            _ => Numeric::from_parts(0, self.scale()).sub(self),
        }
    }

    #[must_use]
    pub fn abs(&self) -> Numeric {
        if self.is_negative() { self.neg() } else { self.clone() }
    }

    /// Returns the product, or raises 22003 if it exceeds the type's digit limit.
    pub fn mul(&self, other: &Numeric) -> SqlResult<Numeric> {
        if let Some(product) = self.small_product(other) {
            return Ok(product);
        }
        if self.is_infinite() || other.is_infinite() {
            let undefined = self.is_nan() || other.is_nan() || self.is_zero() || other.is_zero();
            let negative = self.is_negative() != other.is_negative();
            return Ok(if undefined { Numeric::NAN } else { Numeric::infinite(negative) });
        }
        self.with_both(other, |a, s, b, t| Numeric::finite(a * b, s + t)).checked()
    }

    #[inline]
    pub(crate) fn checked(self) -> SqlResult<Numeric> {
        if u64::from(self.scale()) > MAX_SCALE {
            return self.round(MAX_SCALE as i32).checked();
        }
        // A digit takes more than 3.32 bits, so only a number near the limit needs the exact comparison.
        let digits = MAX_WHOLE_DIGITS + u64::from(self.scale());
        if let Repr::Big { unscaled, .. } = &self.0
            && unscaled.bits() > digits * 332 / 100
            && unscaled.magnitude() >= pow10(digits as u32).magnitude()
        {
            return Err(overflow());
        }
        Ok(self)
    }

    /// Divides, choosing the result scale as PostgreSQL does. A zero divisor raises 22012.
    pub fn div(&self, other: &Numeric) -> SqlResult<Numeric> {
        sextant_resources::checkpoint();
        match (&self.0, &other.0) {
            (Repr::Nan, _) | (_, Repr::Nan) | (Repr::Infinite(_), Repr::Infinite(_)) => {
                return Ok(Numeric::NAN);
            }
            (_, Repr::Infinite(_)) => return Ok(Numeric::from(0i64)),
            _ => other.refuse_zero()?,
        }
        if self.is_infinite() {
            return Ok(Numeric::infinite(self.is_negative() != other.is_negative()));
        }
        self.quotient(other, self.quotient_scale(other), Rounding::HalfAwayFromZero).checked()
    }

    /// Divides finite numbers. `other` must not be zero.
    fn quotient(&self, other: &Numeric, scale: u32, rounding: Rounding) -> Numeric {
        if let Some(quotient) = self.with_small(other, |a, b| a.divided(b, scale, rounding)) {
            return quotient;
        }
        self.with_both(other, |a, s, b, t| {
            let shift = i64::from(scale) + i64::from(t) - i64::from(s);
            let (n, d) = if shift >= 0 {
                (a * pow10(shift as u32), b.clone())
            } else {
                (a.clone(), b * pow10(shift.unsigned_abs() as u32))
            };
            Numeric::finite(rounding.divide(&n, &d), scale)
        })
    }

    /// Returns the remainder, which has the sign of the dividend. A zero divisor raises 22012.
    pub fn rem(&self, other: &Numeric) -> SqlResult<Numeric> {
        if self.is_nan() || other.is_nan() {
            return Ok(Numeric::NAN);
        }
        other.refuse_zero()?;
        if other.is_infinite() && !self.is_infinite() {
            return Ok(self.clone());
        }
        let small = self.with_small(other, |a, b| a.aligned(b, i128::checked_rem));
        Ok(small.unwrap_or_else(|| self.aligned(other, |a, b| a % b)))
    }

    fn refuse_zero(&self) -> SqlResult<()> {
        if self.is_zero() { Err(SqlError::division_by_zero()) } else { Ok(()) }
    }

    /// Chooses the scale of a quotient, like PostgreSQL's `select_div_scale`: at least 16 significant digits, and no less than
    /// either operand's scale. The estimate uses base-10000 digits.
    fn quotient_scale(&self, other: &Numeric) -> u32 {
        let (w1, f1) = self.leading();
        let (w2, f2) = other.leading();
        let weight = w1 - w2 - i64::from(f1 <= f2);
        let scale = (MIN_SIGNIFICANT - weight * 4).max(i64::from(self.scale())).max(i64::from(other.scale()));
        scale.clamp(0, MAX_QUOTIENT_SCALE) as u32
    }

    /// Returns the weight and the value of the first base-10000 digit.
    fn leading(&self) -> (i64, u16) {
        if let Some(leading) = self.small().and_then(Small::leading) {
            return leading;
        }
        let d = self.digits();
        d.groups.first().map_or((0, 0), |first| (i64::from(d.weight), *first))
    }

    /// Compares by value, ignoring the display scale. NaN sorts last.
    #[must_use]
    pub fn compare(&self, other: &Numeric) -> Ordering {
        match (self.small(), other.small()) {
            (Some(a), Some(b)) => a.compare(b),
            _ => self.compare_big(other),
        }
    }

    #[inline(never)]
    fn compare_big(&self, other: &Numeric) -> Ordering {
        let rank = |of: &Numeric| match of.0 {
            Repr::Infinite(true) => 0,
            Repr::Small { .. } | Repr::Big { .. } => 1,
            Repr::Infinite(false) => 2,
            Repr::Nan => 3,
        };
        match (self.parts(), other.parts()) {
            (Some((a, s)), Some((b, t))) => {
                BigInt::cmp(&shifted(&a, t.saturating_sub(s)), &shifted(&b, s.saturating_sub(t)))
            }
            _ => rank(self).cmp(&rank(other)),
        }
    }

    #[must_use]
    pub fn is_negative(&self) -> bool {
        match &self.0 {
            Repr::Small { unscaled, .. } => i128::is_negative(unscaled.0),
            Repr::Big { unscaled, .. } => unscaled.sign() == Sign::Minus,
            Repr::Infinite(negative) => *negative,
            Repr::Nan => false,
        }
    }

    #[inline]
    #[must_use]
    pub fn is_zero(&self) -> bool {
        self.small().is_some_and(|small| small.unscaled == 0)
    }
}

impl From<i64> for Numeric {
    #[inline]
    fn from(n: i64) -> Numeric {
        Numeric::from_parts(n.into(), 0)
    }
}

impl From<i128> for Numeric {
    fn from(n: i128) -> Numeric {
        Numeric::from_parts(n, 0)
    }
}

impl fmt::Display for Numeric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut buffer = itoa::Buffer::new();
        let digits: Cow<'_, str> = match &self.0 {
            Repr::Small { unscaled, .. } => buffer.format(i128::unsigned_abs(unscaled.0)).into(),
            Repr::Big { unscaled, .. } => unscaled.magnitude().to_string().into(),
            Repr::Infinite(negative) => return f.write_str(if *negative { "-Infinity" } else { "Infinity" }),
            Repr::Nan => return f.write_str("NaN"),
        };
        let scale = self.scale() as usize;
        if self.is_negative() {
            f.write_str("-")?;
        }
        let (whole, fraction) = digits.split_at(digits.len().saturating_sub(scale));
        f.write_str(if whole.is_empty() { "0" } else { whole })?;
        if scale > 0 {
            f.write_str(".")?;
            (fraction.len()..scale).try_for_each(|_| f.write_str("0"))?;
            f.write_str(fraction)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
