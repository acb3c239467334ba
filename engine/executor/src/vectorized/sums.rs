//! Sums of decimals by group: integers with a common scale. Before they could overflow, what has come together is put aside.

use std::cmp::Ordering;

use sextant_values::Numeric;

use super::decimal::{Decimals, POWERS};
use super::vector::{numeric_of, place};
use super::{Odd, ROWS, Usual};

/// No sum gets further from zero than that.
const MOST: u128 = 1 << 126;

/// See the module.
#[derive(Clone, Default)]
pub(super) struct DecimalSums {
    scale: u32,
    groups: Vec<Group>,
    /// No group's sum is further from zero.
    most: u128,
    /// What was put aside of the groups that there were then.
    aside: Vec<Numeric>,
}

#[derive(Clone, Copy, Default)]
struct Group {
    sum: i128,
    /// Digits that the sum shows: the most of its values.
    shown: u16,
    rows: i64,
}

impl DecimalSums {
    /// Bytes that are kept of a group.
    pub(super) const HELD: usize = size_of::<Group>() + size_of::<Numeric>();

    /// Makes sure that values can be added for so many rows; gives these values where they need another scale.
    pub(super) fn make_room(&mut self, values: &Decimals, rows: usize) -> Usual<Option<Vec<i128>>> {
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
        // All bits up to the highest one: no value is further from zero.
        let each = u128::MAX.checked_shr(bits.leading_zeros()).unwrap_or(0);
        let added = each.checked_mul(rows as u128).filter(|added| *added <= MOST).ok_or(Odd)?;
        if self.most + added > MOST {
            self.put_aside()?;
        }
        self.most += added;
        Ok(aligned)
    }

    /// Gives all sums more digits.
    fn scale_to(&mut self, scale: u32) -> Usual<()> {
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

    /// Begins anew from zero.
    fn put_aside(&mut self) -> Usual<()> {
        // Of many groups this would take longer than the rows in between.
        if self.groups.len() > ROWS {
            return Err(Odd);
        }
        self.aside.resize(self.groups.len(), Numeric::from_parts(0, 0));
        for (group, aside) in self.groups.iter_mut().zip(&mut self.aside) {
            *aside = aside.add(&numeric_of(group.sum, self.scale, group.shown.into()));
            group.sum = 0;
        }
        self.most = 0;
        Ok(())
    }

    /// Adds the values of all rows to the only group.
    pub(super) fn add_all(&mut self, values: &Decimals, rows: usize) {
        let Some(group) = self.groups.first_mut() else { return };
        if values.values.len() == rows && values.shown.len() == 1 {
            group.sum += values.values.iter().sum::<i128>();
            group.shown = group.shown.max(values.shown[0]);
            group.rows += rows as i64;
        } else {
            (0..rows).for_each(|n| group.add(values, n));
        }
    }

    /// Adds the values of these rows to their groups.
    pub(super) fn add(&mut self, values: &Decimals, rows: impl Iterator<Item = (usize, usize)>) {
        rows.for_each(|(n, group)| self.groups[group].add(values, n));
    }

    /// Makes room for new groups.
    pub(super) fn grow(&mut self, groups: usize) {
        self.groups.resize(groups, Group::default());
    }

    /// A group's sum and how many rows it is of, if any.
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
        self.shown = self.shown.max(values.shown(n));
        self.rows += 1;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Numbers of any length, in batches with scales of their own, to two groups.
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
                let mut decimals = Decimals { values, scale, shown: vec![scale as u16] };
                match sums.make_room(&decimals, rows.len()) {
                    Ok(Some(aligned)) => decimals.values = aligned,
                    Ok(None) => {}
                    // Nothing of it counts.
                    Err(Odd) => continue,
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
        let long = Decimals { values: vec![10i128.pow(33); ROWS], scale: 22, shown: vec![22] };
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
