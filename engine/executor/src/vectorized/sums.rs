//! An exact sum of numerics, held as an integer. Before that would overflow, it is moved into an arbitrary-precision total.

use sextant_values::{Datum, Numeric};

use super::codec::Codec;
use super::decimal::Decimal;

/// The running sum of one group.
#[derive(Clone, Default)]
pub(super) struct DecimalSum {
    sum: Decimal,
    aside: Option<Box<Numeric>>,
    pub(super) rows: i64,
}

impl DecimalSum {
    /// Adds `value`, which is the sum of `rows` rows.
    #[inline(always)]
    pub(super) fn add(&mut self, value: Decimal, rows: i64) {
        self.rows += rows;
        let has_same_scales = self.sum.scale == value.scale && self.sum.display_scale == value.display_scale;
        match self.sum.value.checked_add(value.value) {
            Some(sum) if has_same_scales => self.sum.value = sum,
            _ => self.add_with_rescaling(value.value, value.scale, value.display_scale),
        }
    }

    #[inline(never)]
    fn add_with_rescaling(&mut self, value: i128, scale: u32, display_scale: u16) {
        let value = Decimal { value, scale, display_scale };
        if let Some((a, b, scale)) = self.sum.aligned(value)
            && let Some(sum) = a.checked_add(b)
        {
            self.sum =
                Decimal { value: sum, scale, display_scale: self.sum.display_scale.max(value.display_scale) };
        } else {
            self.put_aside(&self.sum.numeric());
            self.sum = value;
        }
    }

    #[cold]
    fn put_aside(&mut self, value: &Numeric) {
        self.aside =
            Some(Box::new(self.aside.take().map_or_else(|| value.clone(), |aside| aside.add(value))));
    }

    pub(super) fn merge(&mut self, other: DecimalSum) {
        self.add(other.sum, other.rows);
        if let Some(aside) = other.aside {
            self.put_aside(&aside);
        }
    }

    pub(super) fn total(&self) -> Numeric {
        self.aside.iter().fold(self.sum.numeric(), |sum, aside| aside.add(&sum))
    }
}

impl Codec for DecimalSum {
    fn write(&self, out: &mut Vec<u8>) {
        (self.sum, self.rows).write(out);
        self.aside.as_deref().cloned().map(Datum::numeric).write(out);
    }

    fn read(input: &mut &[u8]) -> Option<DecimalSum> {
        let (sum, rows) = Codec::read(input)?;
        let aside = match Codec::read(input)? {
            Some(Datum::Numeric(aside)) => Some(Box::new(Numeric::clone(&aside))),
            _ => None,
        };
        Some(DecimalSum { sum, aside, rows })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Sums numbers of any length and scale in two parts, one of which is encoded and merged into the other.
        #[test]
        fn sums_are_those_of_numeric(
            rows in proptest::collection::vec((any::<i128>(), 0u32..127, 0u16..30, 0usize..2), 1..100),
        ) {
            let (mut parts, mut right) = (<[DecimalSum; 2]>::default(), Numeric::from_parts(0, 0));
            for &(n, shift, scale, part) in &rows {
                parts[part].add(Decimal { value: n >> shift, scale: scale.into(), display_scale: scale }, 1);
                right = right.add(&Numeric::from_parts(n >> shift, scale.into()));
            }
            let ([mut sum, other], mut bytes) = (parts, Vec::new());
            other.write(&mut bytes);
            sum.merge(DecimalSum::read(&mut &bytes[..]).unwrap());
            prop_assert_eq!((sum.total(), sum.rows), (right, rows.len() as i64));
        }
    }
}
