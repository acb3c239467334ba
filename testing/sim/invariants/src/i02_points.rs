//! I2, monotonic LSNs: VCL and VDL never decrease within an epoch, and the VDL is a consistency point at or below the VCL. A
//! commit is acknowledged only when its LSN is at or below the VDL. A copy's SCL decreases only because of a truncation range.
//! Source: P17 section 4.2.1, P18 section 2.3.
//!
//! On a live cluster, [`check_segment_not_regressed`] compares two `Status` responses of one copy.

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, VolumeEpoch};

use crate::model::Model;
use crate::{CheckResult, check};

/// The VCL and VDL of one writer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DurabilityPoints {
    /// Volume complete LSN.
    pub vcl: Lsn,
    /// Volume durable LSN.
    pub vdl: Lsn,
}

/// Checks that VCL and VDL have not decreased, and that the VDL is a consistency point at or below the VCL.
pub fn check_vcl_vdl_monotonic(
    model: &Model,
    epoch: VolumeEpoch,
    before: DurabilityPoints,
    now: DurabilityPoints,
) -> CheckResult {
    check("I2", now.vcl >= before.vcl && now.vdl >= before.vdl && now.vdl <= now.vcl, || {
        format!("the VCL and VDL of {epoch:?} went from {before:?} to {now:?}")
    })?;
    check("I2", model.is_consistency_point(now.vdl, epoch), || {
        format!("the VDL of {epoch:?} is {}, inside a mini-transaction or in a truncated range", now.vdl)
    })
}

/// Checks that the commit at `cpl`, which is being acknowledged, is at or below the VDL.
pub fn check_ack_within_vdl(epoch: VolumeEpoch, cpl: Lsn, points: DurabilityPoints) -> CheckResult {
    check("I2", cpl <= points.vdl, || {
        format!("{epoch:?} acknowledged commit {cpl} above its VDL: {points:?}")
    })
}

/// Checks that the copy on `node` has not regressed between two status responses, except by truncation.
pub fn check_segment_not_regressed(node: NodeId, before: &SegmentState, now: &SegmentState) -> CheckResult {
    let kept = now.epochs.volume >= before.epochs.volume
        && now.epochs.membership >= before.epochs.membership
        && now.vdl >= before.vdl;
    let truncated = now.truncations != before.truncations;
    let complete = truncated || now.scl >= before.scl && now.highest >= before.highest;
    check("I2", kept && complete && now.scl <= now.highest, || {
        format!("the copy on node {node} went back from {before:?} to {now:?}")
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DurabilityPoints`")]
pub use self::DurabilityPoints as Points;
#[deprecated(since = "0.3.0", note = "renamed to `check_ack_within_vdl`")]
pub use self::check_ack_within_vdl as ack_below_vdl;
#[deprecated(since = "0.3.0", note = "renamed to `check_segment_not_regressed`")]
pub use self::check_segment_not_regressed as copy_advances;
#[deprecated(since = "0.3.0", note = "renamed to `check_vcl_vdl_monotonic`")]
pub use self::check_vcl_vdl_monotonic as points_advance;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::state;

    #[test]
    fn a_copy_goes_back_only_when_it_is_truncated() {
        let before = state(3, 100);
        assert_eq!(check_segment_not_regressed(NodeId(1), &before, &state(3, 120)), Ok(()));
        assert!(check_segment_not_regressed(NodeId(1), &before, &state(3, 90)).is_err());
        assert!(check_segment_not_regressed(NodeId(1), &before, &state(2, 100)).is_err());
        let mut truncated = state(4, 90);
        let (from, to) = (Lsn(90), Lsn(500));
        truncated.truncations.push(sextant_redo::TruncationRange { epoch: VolumeEpoch(4), from, to });
        assert_eq!(check_segment_not_regressed(NodeId(1), &before, &truncated), Ok(()));
    }
}
