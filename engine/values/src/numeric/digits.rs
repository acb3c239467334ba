//! Conversion to and from the base-10000 digits in which PostgreSQL stores and sends numerics.
//! Values that fit in 128 bits do not allocate.

use num_bigint::{BigInt, BigUint};
use smallvec::SmallVec;

use super::small::{div_rem, power, signed};
use super::{Numeric, Repr, pow10};

/// The sign word of a negative number.
pub(crate) const NUMERIC_NEGATIVE: u16 = 0x4000;

const BASE: u16 = 10_000;
/// The number of decimal digits in one base-10000 digit.
const WIDTH: u32 = 4;

/// The number of base-10000 digits that always fit in 64 bits.
const WORD_GROUPS: usize = 4;

/// Base-10000 digits. Those of a 128-bit integer fit inline at any scale.
pub(crate) type Groups = SmallVec<[u16; 12]>;

/// The base-10000 digits of a number, most significant first, without leading or trailing zeros. The first digit has the value
/// `groups[0] * 10000^weight`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Digits {
    pub(crate) weight: i32,
    pub(crate) groups: Groups,
}

impl Numeric {
    /// Returns the base-10000 digits. Zero, infinity and NaN have none.
    #[must_use]
    pub(crate) fn digits(&self) -> Digits {
        // Pad with zeros so that the decimal point falls on a group boundary.
        let after = self.scale().div_ceil(WIDTH);
        let zeros = after * WIDTH - self.scale();
        let mut groups = match &self.0 {
            Repr::Small { unscaled, .. } if !self.is_zero() => {
                small_groups(i128::unsigned_abs(unscaled.0), zeros)
            }
            Repr::Big { unscaled, .. } => large_groups(unscaled.magnitude(), zeros),
            _ => return Digits::default(),
        };
        let weight = groups.len() as i32 - after as i32 - 1;
        while groups.last() == Some(&0) {
            groups.pop();
        }
        Digits { weight, groups }
    }

    /// Returns the number of [`Numeric::digits`].
    pub(crate) fn digit_count(&self) -> usize {
        let Some(mut word) = self.digits_in_word() else { return self.digits().groups.len() };
        while word.is_multiple_of(u64::from(BASE)) {
            word /= u64::from(BASE);
        }
        (word.ilog10() / WIDTH + 1) as usize
    }

    /// Calls `read` with the weight and the groups of [`Numeric::digits`]. Those of a 64-bit integer are read where they
    /// were written, which is faster than returning them.
    #[inline(always)]
    pub(crate) fn with_digits<T>(&self, read: impl FnOnce(i32, &[u16]) -> T) -> T {
        let mut buffer = [0u16; WORD_GROUPS + 1];
        let long;
        let (weight, groups): (i32, &[u16]) = match self.digits_in_word() {
            Some(mut word) => {
                let mut first = buffer.len();
                while word > 0 {
                    first -= 1;
                    buffer[first] = (word % u64::from(BASE)) as u16;
                    word /= u64::from(BASE);
                }
                let mut groups = &buffer[first..];
                let weight = groups.len() as i32 - self.scale().div_ceil(WIDTH) as i32 - 1;
                while let [rest @ .., 0] = groups {
                    groups = rest;
                }
                (weight, groups)
            }
            None => {
                long = self.digits();
                (long.weight, long.groups.as_slice())
            }
        };
        read(weight, groups)
    }

    /// Returns the magnitude with the zeros that put the decimal point between two groups, if that is from 1 to `u64::MAX`.
    #[inline]
    fn digits_in_word(&self) -> Option<u64> {
        let small = self.small()?;
        let factor = [1, 1000, 100, 10][(small.scale % WIDTH) as usize];
        u64::try_from(small.unscaled.unsigned_abs()).ok()?.checked_mul(factor).filter(|word| *word > 0)
    }

    /// Replaces the number like [`Numeric::from_short_binary`].
    #[inline(never)]
    pub(crate) fn read_short_binary(&mut self, bytes: &[u8]) -> Option<()> {
        *self = Numeric::from_short_binary(bytes)?;
        Some(())
    }

    /// Decodes the binary form of a finite number with few digits. Returns `None` for any other bytes.
    #[inline(always)]
    pub(crate) fn from_short_binary(bytes: &[u8]) -> Option<Numeric> {
        let ([count, weight, sign, scale, groups @ ..], []) = bytes.as_chunks::<2>() else { return None };
        let (sign, scale) = (u16::from_be_bytes(*sign), u16::from_be_bytes(*scale));
        if usize::from(u16::from_be_bytes(*count)) != groups.len()
            || groups.len() > WORD_GROUPS
            || scale > 0x3fff
        {
            return None;
        }
        let mut word = 0u64;
        for pair in groups {
            let group = Some(u16::from_be_bytes(*pair)).filter(|group| *group < BASE)?;
            word = word * u64::from(BASE) + u64::from(group);
        }
        let whole_groups = i32::from(i16::from_be_bytes(*weight)) + 1 - groups.len() as i32;
        let magnitude = i128::from(match whole_groups * WIDTH as i32 + i32::from(scale) {
            -3 => word / 1000,
            -2 => word / 100,
            -1 => word / 10,
            shift => word.checked_mul(u64::try_from(power(u32::try_from(shift).ok()?)?).ok()?)?,
        });
        match sign {
            0 => Some(Numeric::from_parts(magnitude, scale.into())),
            NUMERIC_NEGATIVE => Some(Numeric::from_parts(-magnitude, scale.into())),
            _ => None,
        }
    }

    /// Builds a number from base-10000 digits, the inverse of [`Numeric::digits`].
    pub(crate) fn from_digits(negative: bool, weight: i32, groups: &[u16], scale: u32) -> Numeric {
        // The value is the groups, read as an integer, times 10000^(weight + 1 - group count).
        let shift = (i64::from(weight) + 1 - groups.len() as i64) * i64::from(WIDTH) + i64::from(scale);
        if let Some(unscaled) = small_value(groups, shift).and_then(|n| signed(n, negative)) {
            return Numeric::from_parts(unscaled, scale);
        }
        let unscaled = large_value(groups, shift);
        Numeric::finite(if negative { -unscaled } else { unscaled }, scale)
    }
}

/// Returns the base-10000 digits of the positive number `magnitude * 10^zeros`, for up to three zeros.
fn small_groups(magnitude: u128, zeros: u32) -> Groups {
    let (mut rest, last) = div_rem(magnitude, 10u16.pow(WIDTH - zeros).into());
    let mut groups = Groups::new();
    groups.push(last as u16 * 10u16.pow(zeros));
    while rest > 0 {
        let (higher, group) = div_rem(rest, BASE.into());
        groups.push(group as u16);
        rest = higher;
    }
    groups.reverse();
    groups
}

fn large_groups(magnitude: &BigUint, zeros: u32) -> Groups {
    let text = magnitude.to_string() + &"0".repeat(zeros as usize);
    let group = |digits: &[u8]| digits.iter().fold(0, |n, digit| n * 10 + u16::from(digit - b'0'));
    text.as_bytes().rchunks(WIDTH as usize).rev().map(group).collect()
}

/// Returns the value of `groups` times 10^shift, truncated to an integer, if it fits and no more than the
/// last group is cut off.
fn small_value(groups: &[u16], shift: i64) -> Option<u128> {
    let Some((last, higher)) = groups.split_last() else { return Some(0) };
    let more = |n: u128, group: &u16| n.checked_mul(BASE.into())?.checked_add((*group).into());
    let higher = higher.iter().try_fold(0, more)?;
    let places = u32::try_from(shift.unsigned_abs()).ok()?;
    if shift >= 0 {
        return more(higher, last)?.checked_mul(power(places)?);
    }
    let higher = higher.checked_mul(power(WIDTH.checked_sub(places)?)?)?;
    higher.checked_add(u128::from(last / 10u16.pow(places)))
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
            assert_eq!(digits, Digits { weight, groups: Groups::from_slice(groups) }, "{text}");
        }
    }

    proptest! {
        #[test]
        fn words_and_large_numbers_agree(n: i128, cut in 0..127u32, scale in 0..40u32, shift in -25..25i64) {
            let number = Numeric::from_parts(n >> cut, scale);
            let Digits { weight, groups } = number.digits();
            prop_assert_eq!(number.digit_count(), groups.len());
            prop_assert_eq!(number.with_digits(|weight, groups| (weight, groups.to_vec())), (weight, groups.to_vec()));
            let mut binary = Vec::<u8>::new();
            crate::binary::encode_numeric(&number, &mut binary);
            prop_assert!(Numeric::from_short_binary(&binary).is_none_or(|short| short == number));
            prop_assert_eq!(number.leading(), (i64::from(weight), groups.first().copied().unwrap_or(0)));
            prop_assert_eq!(Numeric::parse(&number.to_string()).unwrap(), number.clone());
            prop_assert_eq!(Numeric::from_digits(n < 0, weight, &groups, scale), number);
            if let Some(small) = small_value(&groups, shift) {
                prop_assert_eq!(BigInt::from(small), large_value(&groups, shift));
            }
            let (magnitude, zeros) = ((n >> cut).unsigned_abs().max(1), scale % WIDTH);
            prop_assert_eq!(small_groups(magnitude, zeros), large_groups(&BigUint::from(magnitude), zeros));
        }
    }
}
