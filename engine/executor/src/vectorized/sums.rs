//! Per-group sums of numerics, held as integers with a common scale. Before a sum could overflow, it is moved into an
//! arbitrary-precision total.

use std::cmp::Ordering;

use sextant_values::Numeric;

use super::decimal::{Decimals, POWERS};
use super::vector::{numeric_of, place};
use super::{ROWS, RowFallback, VectorResult};

/// The limit on the magnitude of an integer sum.
const MOST: u128 = 1 << 126;

/// The running sums of one numeric aggregate, for all groups.
#[derive(Clone, Default)]
pub(super) struct DecimalSums {
    scale: u32,
    groups: Vec<Group>,
    /// An upper bound on the magnitude of every group's integer sum.
    most: u128,
    /// The arbitrary-precision totals into which `put_aside` moved earlier integer sums. Groups created since then have no entry.
    aside: Vec<Numeric>,
}

#[derive(Clone, Copy, Default)]
struct Group {
    sum: i128,
    /// The display scale of the sum, which is the largest among its values.
    shown: u16,
    rows: i64,
}

impl DecimalSums {
    /// The memory used per group, in bytes.
    pub(super) const HELD: usize = size_of::<Group>() + size_of::<Numeric>();

    /// Ensures that `rows` values can be added without overflow. Returns the rescaled values if their scale is smaller than that
    /// of the sums.
    pub(super) fn make_room(&mut self, values: &Decimals, rows: usize) -> VectorResult<Option<Vec<i128>>> {
        let aligned = match values.scale.cmp(&self.scale) {
            Ordering::Less => Some(values.at_scale(self.scale)?),
            Ordering::Equal => None,
            Ordering::Greater => {
                self.scale_to(values.scale)?;
                None
            }
        };
        let bits =
            aligned.as_ref().unwrap_or(&values.values).iter().fold(0, |bits, n| bits | n.unsigned_abs());
        // Round up to the next 2^n - 1, which is an upper bound on each value's magnitude.
        let each = u128::MAX.checked_shr(bits.leading_zeros()).unwrap_or(0);
        let added = each.checked_mul(rows as u128).filter(|added| *added <= MOST).ok_or(RowFallback)?;
        if self.most + added > MOST {
            self.put_aside()?;
        }
        self.most += added;
        Ok(aligned)
    }

    /// Rescales all sums to a larger scale.
    fn scale_to(&mut self, scale: u32) -> VectorResult<()> {
        let power = POWERS.get((scale - self.scale) as usize);
        let fits =
            |power: &&i128| self.most.checked_mul(power.unsigned_abs()).is_some_and(|most| most <= MOST);
        match power.filter(fits) {
            Some(power) => {
                self.groups.iter_mut().for_each(|group| group.sum *= power);
                self.most *= power.unsigned_abs();
            }
            None => self.put_aside()?,
        }
        self.scale = scale;
        Ok(())
    }

    /// Moves the integer sums into the arbitrary-precision totals and resets them to zero.
    fn put_aside(&mut self) -> VectorResult<()> {
        // Fall back if there are many groups: visiting all of them would cost more than vectorization saves.
        if self.groups.len() > ROWS {
            return Err(RowFallback);
        }
        self.aside.resize(self.groups.len(), Numeric::from_parts(0, 0));
        for (group, aside) in self.groups.iter_mut().zip(&mut self.aside) {
            *aside = aside.add(&numeric_of(group.sum, self.scale, group.shown.into()));
            group.sum = 0;
        }
        self.most = 0;
        Ok(())
    }

    /// Adds the values of all rows to the single group.
    pub(super) fn add_all(&mut self, values: &Decimals, rows: usize) {
        let Some(group) = self.groups.first_mut() else { return };
        if values.values.len() == rows && values.display_scale.len() == 1 {
            group.sum += values.values.iter().sum::<i128>();
            group.shown = group.shown.max(values.display_scale[0]);
            group.rows += rows as i64;
        } else {
            (0..rows).for_each(|n| group.add(values, n));
        }
    }

    /// Adds values to groups, given pairs of row index and group index.
    pub(super) fn add(&mut self, values: &Decimals, rows: impl Iterator<Item = (usize, usize)>) {
        rows.for_each(|(n, group)| self.groups[group].add(values, n));
    }

    /// Extends the sums to `groups` groups.
    pub(super) fn grow(&mut self, groups: usize) {
        self.groups.resize(groups, Group::default());
    }

    /// Returns a group's sum and row count, or `None` if it has no rows.
    pub(super) fn total(&self, group: usize) -> Option<(Numeric, i64)> {
        let of = self.groups.get(group).filter(|of| of.rows > 0)?;
        let sum = numeric_of(of.sum, self.scale, of.shown.into());
        Some((self.aside.get(group).map_or_else(|| sum.clone(), |aside| aside.add(&sum)), of.rows))
    }
}

impl Group {
    #[inline]
    fn add(&mut self, values: &Decimals, n: usize) {
        self.sum += values.values[place(values.values.len(), n)];
        self.shown = self.shown.max(values.display_scale(n));
        self.rows += 1;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Sums numbers of any length into two groups, from batches with different scales.
        #[test]
        fn sums_are_those_of_numeric(
            batches in proptest::collection::vec(
                (0u32..30, 1u32..120, proptest::collection::vec((any::<i128>(), 0usize..2), 1..9)), 1..20,
            ),
        ) {
            let mut sums = DecimalSums::default();
            sums.grow(2);
            let mut right = [(); 2].map(|()| (Numeric::from_parts(0, 0), 0));
            for (scale, bits, rows) in batches {
                let values: Vec<i128> = rows.iter().map(|(n, _)| n >> (127 - bits)).collect();
                let mut decimals = Decimals { values, scale, display_scale: vec![scale as u16] };
                match sums.make_room(&decimals, rows.len()) {
                    Ok(Some(aligned)) => decimals.values = aligned,
                    Ok(None) => {}
                    // A rejected batch contributes nothing.
                    Err(RowFallback) => continue,
                }
                sums.add(&decimals, rows.iter().enumerate().map(|(n, (_, group))| (n, *group)));
                for (n, group) in &rows {
                    let (sum, rows) = &mut right[*group];
                    *sum = sum.add(&Numeric::from_parts(n >> (127 - bits), scale));
                    *rows += 1;
                }
            }
            for (group, (sum, rows)) in right.into_iter().enumerate() {
                prop_assert_eq!(sums.total(group), (rows > 0).then_some((sum, rows)));
            }
        }
    }

    #[test]
    fn long_numbers_are_summed_for_as_many_rows_as_there_are() {
        let mut sums = DecimalSums::default();
        sums.grow(1);
        let long = Decimals { values: vec![10i128.pow(33); ROWS], scale: 22, display_scale: vec![22] };
        for _ in 0..10_000 {
            assert_eq!(sums.make_room(&long, ROWS), Ok(None));
            sums.add_all(&long, ROWS);
        }
        let (sum, rows) = sums.total(0).expect("rows");
        assert_eq!(
            (sum.to_string().as_str(), rows),
            ("1024000000000000000.0000000000000000000000", 10_240_000)
        );
    }
}
