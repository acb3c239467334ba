//! Truncation ranges: LSN ranges that were permanently voided when a volume was opened (P18 section 2.4).
//!
//! A record written under epoch `e` at LSN `l` is void if some range with a **higher** epoch covers `l`. The rule does not depend
//! on the order in which ranges and records arrive, so a segment that was offline can receive both late, and recovery is
//! idempotent.

use crate::{Lsn, VolumeEpoch};

/// A range of LSNs that a new writer's recovery has discarded: every record in `(from, to]` that was written
/// under a lower epoch is invalid (void).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TruncationRange {
    /// The volume epoch of the writer that created this range when it opened the volume.
    pub epoch: VolumeEpoch,
    /// The VDL found when the volume was opened, which is the last LSN that remains valid.
    pub from: Lsn,
    /// The last LSN of the range: the VDL plus the LSN allocation limit (LAL). No earlier writer can have allocated a higher LSN.
    pub to: Lsn,
}

impl TruncationRange {
    /// Whether this range voids a record written under `epoch` at `lsn`.
    #[must_use]
    pub fn is_record_void(&self, epoch: VolumeEpoch, lsn: Lsn) -> bool {
        epoch < self.epoch && self.from < lsn && lsn <= self.to
    }
}

/// The truncation ranges known to a segment, one per epoch, in epoch order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Truncations {
    ranges: Vec<TruncationRange>,
}

/// The error for two different truncation ranges with the same epoch. It indicates a protocol violation, because each opening of a
/// volume has its own epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("conflicting truncation ranges for the same epoch: {known:?} and {offered:?}")]
pub struct ConflictingRange {
    /// The range that was already known.
    pub known: TruncationRange,
    /// The conflicting new range.
    pub offered: TruncationRange,
}

impl Truncations {
    /// Whether any range voids a record written under `epoch` at `lsn`.
    #[must_use]
    pub fn is_record_void(&self, epoch: VolumeEpoch, lsn: Lsn) -> bool {
        self.ranges.iter().rev().take_while(|r| r.epoch > epoch).any(|r| r.is_record_void(epoch, lsn))
    }

    /// Adds a range and returns whether it was new.
    pub fn insert(&mut self, range: TruncationRange) -> Result<bool, ConflictingRange> {
        match self.ranges.binary_search_by_key(&range.epoch, |r| r.epoch) {
            Ok(at) if self.ranges[at] == range => Ok(false),
            Ok(at) => Err(ConflictingRange { known: self.ranges[at], offered: range }),
            Err(at) => {
                self.ranges.insert(at, range);
                Ok(true)
            }
        }
    }

    /// Builds the set from `list`. Fails if an epoch has two different ranges.
    pub fn from_list(list: &[TruncationRange]) -> Result<Truncations, ConflictingRange> {
        let mut known = Truncations::default();
        list.iter().try_for_each(|range| known.insert(*range).map(|_| ()))?;
        Ok(known)
    }

    /// Returns the ranges in epoch order.
    #[must_use]
    pub fn ranges(&self) -> &[TruncationRange] {
        &self.ranges
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(epoch: u64, from: u64, to: u64) -> TruncationRange {
        TruncationRange { epoch: VolumeEpoch(epoch), from: Lsn(from), to: Lsn(to) }
    }

    #[test]
    fn only_older_epochs_inside_the_range_are_void() {
        let mut known = Truncations::default();
        assert_eq!(known.insert(range(5, 100, 200)), Ok(true));
        assert_eq!(known.insert(range(5, 100, 200)), Ok(false));
        assert!(known.insert(range(5, 90, 200)).is_err());
        assert!(!known.is_record_void(VolumeEpoch(4), Lsn(100)));
        assert!(known.is_record_void(VolumeEpoch(4), Lsn(101)));
        assert!(known.is_record_void(VolumeEpoch(4), Lsn(200)));
        assert!(!known.is_record_void(VolumeEpoch(4), Lsn(201)));
        assert!(!known.is_record_void(VolumeEpoch(5), Lsn(150)));
    }

    #[test]
    fn ranges_may_be_learnt_in_any_order() {
        let (mut a, mut b) = (Truncations::default(), Truncations::default());
        for (first, second) in [(&mut a, false), (&mut b, true)].map(|(t, flip)| (t, flip)) {
            let mut order = [range(2, 100, 200), range(3, 90, 190)];
            if second {
                order.reverse();
            }
            for r in order {
                first.insert(r).expect("no conflict");
            }
        }
        assert_eq!(a, b);
        assert!(a.is_record_void(VolumeEpoch(2), Lsn(95)));
        assert!(!a.is_record_void(VolumeEpoch(3), Lsn(95)));
    }
}
