//! I13, replicas: each page in a replica's cache reflects exactly the log up to the last mini-transaction that the replica
//! applied, and that mini-transaction was durable. A statement on a replica therefore sees only complete mini-transactions, which
//! no failover can undo. Source: P18 section 3.4.

use sextant_redo::{ApplyError, Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{Checked, check};

/// Checks that a replica's cached `image` of page `id` matches the log of epoch `writer` up to `applied`.
pub fn cached_page_is_its_log(
    model: &Model,
    writer: VolumeEpoch,
    id: PageId,
    applied: Lsn,
    image: &Page,
) -> Checked {
    let expected = model.page(id, applied, writer);
    let found = (image.lsn(), page::checksum(&image.0));
    check("I13", found == expected, || {
        format!(
            "a replica of {writer:?} has {id:?} at {applied} as {found:?}, but its records give {expected:?}"
        )
    })
}

/// Checks that the `vdl` that a writer sent to a replica is a consistency point and not below `before`, the previous one.
pub fn replica_vdl_is_valid(model: &Model, writer: VolumeEpoch, before: Lsn, vdl: Lsn) -> Checked {
    check("I13", vdl >= before, || {
        format!("a replica of {writer:?} received VDL {before}, and then the lower VDL {vdl}")
    })?;
    check("I13", model.is_consistency_point(vdl, writer), || {
        format!(
            "a replica of {writer:?} received VDL {vdl}, inside a mini-transaction or in a truncated range"
        )
    })
}

/// Reports a violation for a record that could not be applied to a cached page.
pub fn log_fits(id: PageId, error: &ApplyError) -> Checked {
    check("I13", false, || format!("cannot apply the log to {id:?} in a replica's cache: {error}"))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `replica_vdl_is_valid`")]
pub use self::replica_vdl_is_valid as told_what_is_durable;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_that_lacks_a_record_is_found() {
        let (id, writer) = (PageId(3), VolumeEpoch(1));
        let mut model = Model::default();
        let empty = Page::zero();
        assert_eq!(cached_page_is_its_log(&model, writer, id, Lsn(5), &empty), Ok(()));
        model.logged(writer, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert_eq!(cached_page_is_its_log(&model, writer, id, Lsn(9), &empty), Ok(()));
        assert!(cached_page_is_its_log(&model, writer, id, Lsn(10), &empty).is_err());
        assert_eq!(replica_vdl_is_valid(&model, writer, Lsn::ZERO, Lsn(10)), Ok(()));
        assert!(replica_vdl_is_valid(&model, writer, Lsn::ZERO, Lsn(9)).is_err());
    }
}
