//! I3, fencing: only one epoch can write to a volume, and nothing in a truncated range is ever visible. Source: P18 section 2.4,
//! "changes the locks on the door". The page read check (I4) verifies that truncated records are invisible.
//!
//! On a live cluster, [`check_truncations_agree`] checks the `Status` responses of a group's copies.

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, VolumeEpoch};

use crate::model::Model;
use crate::{CheckResult, check};

/// Checks that no later recovery has truncated `cpl`, which the writer of `epoch` is acknowledging.
pub fn check_ack_not_truncated(model: &Model, epoch: VolumeEpoch, cpl: Lsn) -> CheckResult {
    let voided = model.openings.iter().find(|o| o.epoch > epoch && cpl > o.vdl);
    check("I3", voided.is_none(), || {
        format!("{epoch:?} acknowledged {cpl}, which was truncated by {voided:?}")
    })
}

/// Checks that no other epoch can reuse the LSNs `first` to `cpl`, which the writer of `epoch` allocated.
/// They must lie above that writer's own truncation range, and not above the range of any later recovery.
pub fn check_lsn_allocation_disjoint(model: &Model, epoch: VolumeEpoch, first: Lsn, cpl: Lsn) -> CheckResult {
    let wrong = model.openings.iter().find(|o| if o.epoch <= epoch { first <= o.base } else { cpl > o.base });
    check("I3", wrong.is_none(), || {
        format!("{epoch:?} allocated {first} to {cpl}, which another epoch may use too: {wrong:?}")
    })
}

/// Checks that no older writer allocated an LSN above `base`, the end of the truncation range of `epoch`.
pub fn check_truncation_covers_old_lsns(model: &Model, epoch: VolumeEpoch, base: Lsn) -> CheckResult {
    let above =
        model.commits.range((Lsn(base.0 + 1), VolumeEpoch(0))..).find(|(_, commit)| commit.epoch < epoch);
    check("I3", above.is_none(), || {
        format!(
            "the truncation range of {epoch:?} ends at {base}, but an older writer has allocated {above:?}"
        )
    })
}

/// Checks that no copy's epoch exceeds `granted`, and that copies with the same latest truncation range have identical truncation
/// lists. The copies were polled at about the same time, and `granted` was read from the metadata service afterwards.
pub fn check_truncations_agree(granted: VolumeEpoch, copies: &[(NodeId, SegmentState)]) -> CheckResult {
    for (node, copy) in copies {
        let epochs = || copy.truncations.iter().map(|range| range.epoch);
        let known = copy.epochs.volume <= granted && epochs().all(|epoch| epoch <= copy.epochs.volume);
        let ordered = epochs().is_sorted_by(|a, b| a < b) && copy.truncations.iter().all(|r| r.from <= r.to);
        check("I3", known && ordered, || {
            format!(
                "the copy on node {node} has an epoch that was never granted or misordered truncation ranges (latest grant: {granted:?}): {copy:?}"
            )
        })?;
    }
    let last = |copy: &SegmentState| copy.truncations.last().map(|range| range.epoch);
    for (n, (node, copy)) in copies.iter().enumerate() {
        let other = copies[..n]
            .iter()
            .find(|(_, other)| last(other) == last(copy) && other.truncations != copy.truncations);
        check("I3", other.is_none(), || {
            format!(
                "truncation lists of the same recovery differ: node {node} has {copy:?}, but another copy has {other:?}"
            )
        })?;
    }
    Ok(())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_ack_not_truncated`")]
pub use self::check_ack_not_truncated as ack_is_not_void;
#[deprecated(since = "0.3.0", note = "renamed to `check_lsn_allocation_disjoint`")]
pub use self::check_lsn_allocation_disjoint as allocation_is_disjoint;
#[deprecated(since = "0.3.0", note = "renamed to `check_truncation_covers_old_lsns`")]
pub use self::check_truncation_covers_old_lsns as range_covers_all;
#[deprecated(since = "0.3.0", note = "renamed to `check_truncations_agree`")]
pub use self::check_truncations_agree as copies_know_one_opening;

#[cfg(test)]
mod tests {
    use sextant_redo::TruncationRange;

    use super::*;
    use crate::tests::state;

    #[test]
    fn one_opening_has_one_list() {
        let with = |to: u64| {
            let mut copy = state(3, 100);
            let range = TruncationRange { epoch: VolumeEpoch(3), from: Lsn(100), to: Lsn(to) };
            copy.truncations.push(range);
            copy
        };
        let copies = [(NodeId(1), with(200)), (NodeId(2), with(200)), (NodeId(3), state(2, 90))];
        assert_eq!(check_truncations_agree(VolumeEpoch(3), &copies), Ok(()));
        assert!(check_truncations_agree(VolumeEpoch(2), &copies).is_err());
        let copies = [(NodeId(1), with(200)), (NodeId(2), with(300))];
        assert!(check_truncations_agree(VolumeEpoch(3), &copies).is_err());
    }
}
