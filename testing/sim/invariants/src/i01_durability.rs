//! I1, durability: an acknowledged commit is readable after any recovery, provided that at least three of six copies of each
//! protection group are intact. Source: P17 section 2.1, P18 section 2.4. There are three checks: recovery preserves all
//! acknowledged commits; log that is declared durable is on a write quorum of disks; and a restarted copy still has everything
//! that it acknowledged.

use sextant_redo::{Lsn, PgId, SegmentKind, VolumeEpoch};

use crate::model::Model;
use crate::{CheckResult, check};

/// The number of copies in a write quorum.
const WRITE_QUORUM: usize = 4;
/// The number of full segments that form a write quorum when the other copies are tail segments.
const FULL_QUORUM: usize = 3;

/// Checks that recovery under `epoch`, which found `vdl`, lost no acknowledged commit.
pub fn check_recovery_keeps_commits(model: &Model, epoch: VolumeEpoch, vdl: Lsn) -> CheckResult {
    let lost = model.commits.iter().rev().find(|((lsn, _), commit)| {
        commit.acked && commit.epoch < epoch && *lsn > vdl && model.is_visible(commit.epoch, *lsn, epoch)
    });
    check("I1", lost.is_none(), || {
        format!("recovery at {epoch:?} found VDL {vdl}, but {lost:?} was acknowledged")
    })
}

/// Checks that the log up to `vdl`, which the writer of `epoch` declares durable, is on a write quorum. `copies` has the kind and
/// on-disk SCL of each of the group's six members.
pub fn check_vdl_on_write_quorum(
    model: &Model,
    epoch: VolumeEpoch,
    vdl: Lsn,
    pg: PgId,
    copies: &[(SegmentKind, Lsn)],
) -> CheckResult {
    let last = model.last_record_lsn(pg, vdl, epoch);
    check("I1", is_write_quorum(copies, last), || {
        format!(
            "{epoch:?} reports {vdl} as durable, which requires a write quorum of {pg:?} at {last}, but the copies are at {copies:?}"
        )
    })
}

/// Whether any four copies have reached `last`, or all three full segments of a group that has tail segments.
fn is_write_quorum(copies: &[(SegmentKind, Lsn)], last: Lsn) -> bool {
    let have = copies.iter().filter(|(_, scl)| *scl >= last);
    let full = have.clone().filter(|(kind, _)| kind.is_full()).count();
    let tails = copies.iter().any(|(kind, _)| !kind.is_full());
    have.count() >= WRITE_QUORUM || (tails && full >= FULL_QUORUM)
}

/// Checks that a restarted copy still has everything that it acknowledged. `lost` describes what is missing, if anything.
pub fn check_acked_log_retained(node: usize, lost: Option<&String>) -> CheckResult {
    check("I1", lost.is_none(), || format!("node {node} lost what it had acknowledged: {lost:?}"))
}

/// Checks that every record up to `vdl`, as reported by the writer, is on a write quorum. `copies` has the
/// SCLs that were polled afterwards. `next` is the first record that cannot be on a write quorum, given those
/// SCLs.
pub fn check_reported_vdl_on_write_quorum(
    pg: PgId,
    vdl: Lsn,
    next: Option<Lsn>,
    copies: &[Lsn],
) -> CheckResult {
    check("I1", next.is_none_or(|next| next > vdl), || {
        format!(
            "{vdl} was reported as durable, but in {pg:?} record {next:?} is not on a write quorum: {copies:?}"
        )
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_acked_log_retained`")]
pub use self::check_acked_log_retained as copy_keeps_its_word;
#[deprecated(since = "0.3.0", note = "renamed to `check_recovery_keeps_commits`")]
pub use self::check_recovery_keeps_commits as opening_keeps_commits;
#[deprecated(since = "0.3.0", note = "renamed to `check_reported_vdl_on_write_quorum`")]
pub use self::check_reported_vdl_on_write_quorum as nothing_durable_is_rare;
#[deprecated(since = "0.3.0", note = "renamed to `check_vdl_on_write_quorum`")]
pub use self::check_vdl_on_write_quorum as durable_on_a_quorum;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_tails_are_no_quorum() {
        use SegmentKind::{Full, Tail};
        let at = |scls: [u64; 6]| {
            let kinds = [Full, Tail, Full, Tail, Full, Tail];
            kinds.into_iter().zip(scls.map(Lsn)).collect::<Vec<_>>()
        };
        assert!(is_write_quorum(&at([9, 0, 9, 0, 9, 0]), Lsn(9)));
        assert!(is_write_quorum(&at([9, 9, 0, 9, 0, 9]), Lsn(9)));
        assert!(!is_write_quorum(&at([0, 9, 0, 9, 0, 9]), Lsn(9)));
        assert!(!is_write_quorum(&at([9, 9, 9, 0, 0, 0]), Lsn(9)));
        let full = [Lsn(9), Lsn(9), Lsn(9), Lsn(0), Lsn(0), Lsn(0)].map(|scl| (Full, scl));
        assert!(!is_write_quorum(&full, Lsn(9)), "of six full ones four are needed");
    }

    #[test]
    fn a_durable_record_that_few_copies_have_is_found() {
        let rare = |next| check_reported_vdl_on_write_quorum(PgId(0), Lsn(100), next, &[Lsn(90), Lsn(110)]);
        assert!(rare(None).is_ok() && rare(Some(Lsn(101))).is_ok());
        assert!(rare(Some(Lsn(100))).is_err());
    }
}
