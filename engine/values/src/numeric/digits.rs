//! Conversion to and from the base-10000 digits in which PostgreSQL stores and sends numerics. Values that fit in 64 bits take a
//! fast path.

use num_bigint::{BigInt, BigUint};

use super::{Numeric, Repr, pow10};

const BASE: u16 = 10_000;
/// The number of decimal digits in one base-10000 digit.
const WIDTH: u32 = 4;

/// The base-10000 digits of a number, most significant first, without leading or trailing zeros. The first digit has the value
/// `groups[0] * 10000^weight`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Digits {
    pub(crate) weight: i32,
    pub(crate) groups: Vec<u16>,
}

impl Numeric {
    /// Returns the base-10000 digits. Zero, infinity and NaN have none.
    #[must_use]
    pub(crate) fn digits(&self) -> Digits {
        let Repr::Finite { unscaled, scale } = &self.0 else {
            return Digits::default();
        };
        if self.is_zero() {
            return Digits::default();
        }
        // Pad with zeros so that the decimal point falls on a group boundary.
        let (magnitude, after) = (unscaled.magnitude(), scale.div_ceil(WIDTH));
        let zeros = after * WIDTH - scale;
        let mut groups = small_groups(magnitude, zeros).unwrap_or_else(|| large_groups(magnitude, zeros));
        let weight = groups.len() as i32 - after as i32 - 1;
        while groups.pop_if(|group| *group == 0).is_some() {}
        Digits { weight, groups }
    }

    /// Builds a number from base-10000 digits, the inverse of [`Numeric::digits`].
    pub(crate) fn from_digits(negative: bool, weight: i32, groups: &[u16], scale: u32) -> Numeric {
        // The value is the groups, read as an integer, times 10000^(weight + 1 - group count).
        let shift = (i64::from(weight) + 1 - groups.len() as i64) * i64::from(WIDTH) + i64::from(scale);
        let unscaled = small_value(groups, shift).map_or_else(|| large_value(groups, shift), BigInt::from);
        Numeric::finite(if negative { -unscaled } else { unscaled }, scale)
    }
}

/// Returns the base-10000 digits of the positive number `magnitude * 10^zeros`, if it fits in a `u64`.
fn small_groups(magnitude: &BigUint, zeros: u32) -> Option<Vec<u16>> {
    let (mut rest, base) = (u64::try_from(magnitude).ok()?.checked_mul(10u64.pow(zeros))?, u64::from(BASE));
    let mut groups = vec![0; (rest.checked_ilog10()? / WIDTH + 1) as usize];
    for group in groups.iter_mut().rev() {
        (*group, rest) = ((rest % base) as u16, rest / base);
    }
    Some(groups)
}

fn large_groups(magnitude: &BigUint, zeros: u32) -> Vec<u16> {
    let text = magnitude.to_string() + &"0".repeat(zeros as usize);
    let group = |digits: &[u8]| digits.iter().fold(0, |n, digit| n * 10 + u16::from(digit - b'0'));
    text.as_bytes().rchunks(WIDTH as usize).rev().map(group).collect()
}

/// Returns the value of `groups` times 10^shift, truncated to an integer, if the computation fits in a `u64`.
fn small_value(groups: &[u16], shift: i64) -> Option<u64> {
    let more = |n: u64, group: &u16| n.checked_mul(BASE.into())?.checked_add((*group).into());
    let value = groups.iter().try_fold(0, more)?;
    let factor = 10u64.checked_pow(shift.unsigned_abs().try_into().ok()?)?;
    if shift >= 0 { value.checked_mul(factor) } else { Some(value / factor) }
}

fn large_value(groups: &[u16], shift: i64) -> BigInt {
    let value = groups.iter().fold(BigInt::ZERO, |n, group| n * u32::from(BASE) + u32::from(*group));
    let factor = pow10(shift.unsigned_abs() as u32);
    if shift >= 0 { value * factor } else { value / factor }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn digits_are_those_of_postgresql() {
        for (text, weight, groups) in [
            ("0.00", 0, &[][..]),
            ("1.50", 0, &[1, 5000]),
            ("-10000", 1, &[1]),
            ("0.00001", -2, &[1000]),
            ("18446744073709551615", 4, &[1844, 6744, 737, 955, 1615]),
            ("1844674407370955161.5", 4, &[184, 4674, 4073, 7095, 5161, 5000]),
            ("100000000000000000000000.00", 5, &[1000]),
        ] {
            let digits = Numeric::parse(text).unwrap().digits();
            assert_eq!(digits, Digits { weight, groups: groups.to_vec() }, "{text}");
        }
    }

    proptest! {
        #[test]
        fn words_and_large_numbers_agree(n: i128, cut in 0..127u32, scale in 0..40u32, shift in -25..25i64) {
            let number = Numeric::from_parts(n >> cut, scale);
            let Digits { weight, groups } = number.digits();
            prop_assert_eq!(Numeric::from_digits(n < 0, weight, &groups, scale), number);
            if let Some(small) = small_value(&groups, shift) {
                prop_assert_eq!(BigInt::from(small), large_value(&groups, shift));
            }
            let (magnitude, zeros) = (BigUint::from((n >> cut).unsigned_abs()), scale % WIDTH);
            if let Some(small) = small_groups(&magnitude, zeros) {
                prop_assert_eq!(small, large_groups(&magnitude, zeros));
            }
        }
    }
}
