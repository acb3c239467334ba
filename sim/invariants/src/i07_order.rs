//! I7, order: readers see commits in commit-LSN order and never beyond their VDL, and each writer acknowledges commits in LSN
//! order. Source: P18 section 3.4; Jepsen's finding of a long fork in a healthy cluster.

use sextant_redo::{Lsn, PageId};

use crate::{Checked, check};

/// Checks that a served page's `lsn` is not above the reader's `read_point`.
pub fn page_is_not_from_the_future(id: PageId, lsn: Lsn, read_point: Lsn) -> Checked {
    check("I7", lsn <= read_point, || format!("{id:?} was read at {read_point} and is of {lsn}"))
}

/// Checks that a reader's `read_point` is not above its VDL.
pub fn reads_stay_at_or_below_vdl(read_point: Lsn, vdl: Lsn) -> Checked {
    check("I7", read_point <= vdl, || format!("a page was read at {read_point}, above the VDL {vdl}"))
}

/// Checks that commit `cpl` has a higher LSN than `before`, the previously acknowledged commit.
pub fn acks_come_in_order(before: Lsn, cpl: Lsn) -> Checked {
    check("I7", before < cpl, || format!("commit {cpl} was acknowledged after {before}"))
}
