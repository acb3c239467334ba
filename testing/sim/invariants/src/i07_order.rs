//! I7, order: readers see commits in commit-LSN order and never beyond their VDL, and each writer acknowledges commits in LSN
//! order. Source: P18 section 3.4; Jepsen's finding of a long fork in a healthy cluster.

use sextant_redo::{Lsn, PageId};

use crate::{CheckResult, check};

/// Checks that a served page's `lsn` is not above the reader's `read_point`.
pub fn check_page_lsn_within_read_point(id: PageId, lsn: Lsn, read_point: Lsn) -> CheckResult {
    check("I7", lsn <= read_point, || format!("{id:?} was read at {read_point} but has the higher LSN {lsn}"))
}

/// Checks that a reader's `read_point` is not above its VDL.
pub fn check_read_point_within_vdl(read_point: Lsn, vdl: Lsn) -> CheckResult {
    check("I7", read_point <= vdl, || format!("a page was read at {read_point}, above the VDL {vdl}"))
}

/// Checks that commit `cpl` has a higher LSN than `before`, the previously acknowledged commit.
pub fn check_ack_order(before: Lsn, cpl: Lsn) -> CheckResult {
    check("I7", before < cpl, || format!("commit {cpl} was acknowledged after {before}"))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_ack_order`")]
pub use self::check_ack_order as acks_come_in_order;
#[deprecated(since = "0.3.0", note = "renamed to `check_page_lsn_within_read_point`")]
pub use self::check_page_lsn_within_read_point as page_is_not_from_the_future;
#[deprecated(since = "0.3.0", note = "renamed to `check_read_point_within_vdl`")]
pub use self::check_read_point_within_vdl as reads_stay_at_or_below_vdl;
