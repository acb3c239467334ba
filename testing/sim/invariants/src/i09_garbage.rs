//! I9, garbage collection: nothing that an open instance may still read is collected, and a read at or above the minimum read
//! point is never permanently rejected. Source: P18 section 3.4 (PGMRPL). A tail segment discards no log that a full segment of
//! its group lacks (decision 23).

use sextant_redo::wire::{SegmentError, SegmentState};
use sextant_redo::{Lsn, NodeId, SegmentKind};

use crate::{CheckResult, check};

/// Checks that a copy's rejection of the current writer's read at `read_point` is transient, so that another copy or a retry can
/// serve it. `BadRequest` is never allowed, and `ReadPointTooOld` only below `floor`, the minimum read point.
pub fn check_read_rejection_transient(read_point: Lsn, floor: Lsn, error: &SegmentError) -> CheckResult {
    let too_old = matches!(error, SegmentError::ReadPointTooOld { .. }) && read_point >= floor;
    let for_good = too_old || matches!(error, SegmentError::BadRequest { .. });
    check("I9", !for_good, || {
        format!(
            "a read at {read_point} was permanently rejected, although the minimum read point is {floor}: {error}"
        )
    })
}

/// Checks that the garbage collection limit `pgmrpl` of a current-epoch copy is not above `oldest`, its writer's oldest read
/// point.
pub fn check_gc_limit_within_read_points(node: NodeId, pgmrpl: Lsn, oldest: Lsn) -> CheckResult {
    check("I9", pgmrpl <= oldest, || {
        format!("the copy on node {node} discards versions below {pgmrpl}, but is still read at {oldest}")
    })
}

/// Checks that no tail segment has discarded log that a full segment still lacks. `kinds` gives each member's kind and omits
/// replacement copies, which are still empty.
pub fn check_tail_segments_retain_needed_log(
    kinds: &[(NodeId, SegmentKind)],
    copies: &[(NodeId, SegmentState)],
) -> CheckResult {
    let of = |wanted: SegmentKind| {
        copies.iter().filter(move |(node, _)| kinds.iter().any(|(n, kind)| n == node && *kind == wanted))
    };
    for (tail, theirs) in of(SegmentKind::Tail) {
        let lacking = of(SegmentKind::Full).find(|(_, full)| full.scl < theirs.log_start);
        check("I9", lacking.is_none(), || {
            format!(
                "the log-only segment on node {tail} has discarded its log up to {}, but the full segment {lacking:?} still needs some of it",
                theirs.log_start
            )
        })?;
    }
    Ok(())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_gc_limit_within_read_points`")]
pub use self::check_gc_limit_within_read_points as floor_spares_readers;
#[deprecated(since = "0.3.0", note = "renamed to `check_read_rejection_transient`")]
pub use self::check_read_rejection_transient as refusal_passes;
#[deprecated(since = "0.3.0", note = "renamed to `check_tail_segments_retain_needed_log`")]
pub use self::check_tail_segments_retain_needed_log as tails_spare_full_segments;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::state;

    #[test]
    fn a_tail_that_gave_up_too_much_is_seen() {
        let kinds = [(NodeId(1), SegmentKind::Full), (NodeId(2), SegmentKind::Tail)];
        let copies = |scl, log_start| {
            let tail = SegmentState { log_start: Lsn(log_start), ..state(1, 100) };
            [(NodeId(1), state(1, scl)), (NodeId(2), tail), (NodeId(3), state(1, 10))]
        };
        assert_eq!(
            check_tail_segments_retain_needed_log(&kinds, &copies(50, 50)),
            Ok(()),
            "node 3 is a successor"
        );
        assert!(check_tail_segments_retain_needed_log(&kinds, &copies(49, 50)).is_err());
    }
}
