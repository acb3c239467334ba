//! I5, convergence: after all faults have ended, all copies reach equal SCLs and identical pages. Source: P17 section 3.3 (gossip
//! fills holes); the writer also brings a copy up to date when it connects to it.
//!
//! On an idle live cluster, [`check_copies_equal`] checks the `Status` responses of a group's copies, and [`check_pages_equal`]
//! compares one page from every copy at the same read point.

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, PageId, PgId};

use crate::{CheckResult, check};

/// Checks that every copy's SCL equals `last`, the group's last record.
pub fn check_copies_complete(pg: PgId, last: Lsn, scls: &[Lsn]) -> CheckResult {
    check("I5", scls.iter().all(|scl| *scl == last), || {
        format!("{pg:?} ends at {last}, but after healing its copies have SCLs {scls:?}")
    })
}

/// Checks that the copies of an idle group have equal epochs, SCLs and truncation lists, and no gaps in their logs.
pub fn check_copies_equal(pg: PgId, copies: &[(NodeId, SegmentState)]) -> CheckResult {
    let Some((first, model)) = copies.first() else { return Ok(()) };
    for (node, copy) in copies {
        let equal = copy.scl == model.scl
            && copy.highest == copy.scl
            && copy.epochs == model.epochs
            && copy.truncations == model.truncations;
        check("I5", equal, || {
            format!("{pg:?} is not the same on all nodes: {model:?} on node {first}, {copy:?} on node {node}")
        })?;
    }
    Ok(())
}

/// Checks that the copy on `node` has reached `best`, an SCL that another copy reported some time earlier.
pub fn check_copy_caught_up(pg: PgId, node: NodeId, best: Lsn, scl: Lsn) -> CheckResult {
    check("I5", scl >= best, || {
        format!(
            "the copy of {pg:?} on node {node} has SCL {scl} and has not caught up with another copy's SCL {best}"
        )
    })
}

/// Checks that all nodes return identical bytes for page `id` at one read point.
pub fn check_pages_equal<B: AsRef<[u8]>>(id: PageId, read_point: Lsn, images: &[(NodeId, B)]) -> CheckResult {
    let Some((first, model)) = images.first() else { return Ok(()) };
    let other = images.iter().find(|(_, image)| image.as_ref() != model.as_ref()).map(|(node, _)| *node);
    check("I5", other.is_none(), || {
        format!("{id:?} at {read_point} differs between node {first} and node {}", other.unwrap_or(*first))
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_copies_complete`")]
pub use self::check_copies_complete as copies_are_complete;
#[deprecated(since = "0.3.0", note = "renamed to `check_copies_equal`")]
pub use self::check_copies_equal as copies_are_equal;
#[deprecated(since = "0.3.0", note = "renamed to `check_copy_caught_up`")]
pub use self::check_copy_caught_up as copy_has_caught_up;
#[deprecated(since = "0.3.0", note = "renamed to `check_pages_equal`")]
pub use self::check_pages_equal as pages_are_equal;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::state;

    #[test]
    fn copies_that_differ_are_seen() {
        let with = |scl| (NodeId(scl), state(3, scl));
        assert_eq!(check_copies_equal(PgId(0), &[with(100), with(100)]), Ok(()));
        assert!(check_copies_equal(PgId(0), &[with(100), with(90)]).is_err());
        let mut hole = with(100);
        hole.1.highest = Lsn(130);
        assert!(check_copies_equal(PgId(0), &[with(100), hole]).is_err());
        let images = [(NodeId(1), [1u8, 2]), (NodeId(2), [1, 2]), (NodeId(3), [1, 3])];
        assert_eq!(check_pages_equal(PageId(7), Lsn(9), &images[..2]), Ok(()));
        assert!(check_pages_equal(PageId(7), Lsn(9), &images).is_err());
    }
}
