//! The storage protocol's invariants. Each file has one invariant's statement, source and checks. Checks take plain data: a
//! storage node's `Status` response, the metadata service's description of a volume, or a page's bytes. These checks need nothing
//! else, so they also work on a live cluster:
//!
//! | check | input |
//! | --- | --- |
//! | [`i01_durability::check_reported_vdl_on_write_quorum`] | the copies of a group, polled after the writer reported its VDL |
//! | [`i02_points::check_segment_not_regressed`] | two successive responses of one copy |
//! | [`i03_fencing::check_truncations_agree`] | the copies of a group, and the latest granted epoch |
//! | [`i05_convergence::check_copy_caught_up`] | a copy, some time after another copy was polled |
//! | [`i05_convergence::check_copies_equal`], [`i05_convergence::check_pages_equal`] | the copies of an idle group |
//! | [`i06_no_lie::check_page_integrity`] | a page that was served |
//! | [`i08_membership::check_quorums`], [`i08_membership::check_membership_transition`], [`i08_membership::check_copy_epoch_not_ahead`] | a group's current and previous members |
//! | [`i09_garbage::check_tail_segments_retain_needed_log`] | the copies of a group, with full segments polled after tail segments |
//! | [`i10_metadata::check_linearizable`] | timed requests to the metadata service |
//!
//! The other checks compare against a [`model`] of the volume's expected contents.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod deprecated;
pub mod i01_durability;
pub mod i02_points;
pub mod i03_fencing;
pub mod i04_page_truth;
pub mod i05_convergence;
pub mod i06_no_lie;
pub mod i07_order;
pub mod i08_membership;
pub mod i09_garbage;
pub mod i10_metadata;
pub mod i11_liveness;
pub mod i12_currency;
pub mod i13_replicas;
pub mod i14_history;
pub mod i15_branches;
pub mod i16_regions;
pub mod i17_truth;
pub mod model;
pub mod time;

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// I1 to I17, or "panic".
    pub invariant: &'static str,
    /// A description of the violation.
    pub what: String,
}

impl std::fmt::Display for Violation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.invariant, self.what)
    }
}

/// The result of an invariant check.
pub type CheckResult = Result<(), Violation>;

/// Returns a violation of `invariant`, described by `what`, unless `holds` is true.
pub(crate) fn check(invariant: &'static str, holds: bool, what: impl FnOnce() -> String) -> CheckResult {
    if holds { Ok(()) } else { Err(Violation { invariant, what: what() }) }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CheckResult`")]
pub use self::CheckResult as Checked;

#[cfg(test)]
pub(crate) mod tests {
    use sextant_redo::wire::{Epochs, SegmentState};
    use sextant_redo::{Lsn, MembershipEpoch, PgId, SegmentId, VolumeEpoch, VolumeId};

    /// Returns the state of a copy that is complete up to `scl`.
    pub(crate) fn state(epoch: u64, scl: u64) -> SegmentState {
        SegmentState {
            segment: SegmentId { volume: VolumeId(1), pg: PgId(0) },
            epochs: Epochs { volume: VolumeEpoch(epoch), membership: MembershipEpoch(1) },
            scl: Lsn(scl),
            highest: Lsn(scl),
            vdl: Lsn::ZERO,
            log_start: Lsn::ZERO,
            truncations: Vec::new(),
        }
    }
}
