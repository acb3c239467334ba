//! I13, replicas: each page in a replica's cache reflects exactly the log up to the last mini-transaction that the replica
//! applied, and that mini-transaction was durable. A statement on a replica therefore sees only complete mini-transactions, which
//! no failover can undo. Source: P18 section 3.4.

use sextant_redo::{ApplyError, Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{CheckResult, check};

/// Checks that a replica's cached `image` of page `id` matches the log of epoch `writer` up to `applied`.
pub fn check_cached_page_matches_log(
    model: &Model,
    writer: VolumeEpoch,
    id: PageId,
    applied: Lsn,
    image: &Page,
) -> CheckResult {
    let expected = model.expected_page_version(id, applied, writer);
    let found = (image.lsn(), page::checksum(&image.0));
    check("I13", found == expected, || {
        format!(
            "a replica of {writer:?} has {id:?} at {applied} as {found:?}, but its records give {expected:?}"
        )
    })
}

/// Checks that the `vdl` that a writer sent to a replica is a consistency point and not below `before`, the previous one.
pub fn check_replica_vdl(model: &Model, writer: VolumeEpoch, before: Lsn, vdl: Lsn) -> CheckResult {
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
pub fn report_apply_error(id: PageId, error: &ApplyError) -> CheckResult {
    check("I13", false, || format!("cannot apply the log to {id:?} in a replica's cache: {error}"))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_cached_page_matches_log`")]
pub use self::check_cached_page_matches_log as cached_page_is_its_log;
#[deprecated(since = "0.3.0", note = "renamed to `check_replica_vdl`")]
pub use self::check_replica_vdl as told_what_is_durable;
#[deprecated(since = "0.3.0", note = "renamed to `report_apply_error`")]
pub use self::report_apply_error as log_fits;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_that_lacks_a_record_is_found() {
        let (id, writer) = (PageId(3), VolumeEpoch(1));
        let mut model = Model::default();
        let empty = Page::zero();
        assert_eq!(check_cached_page_matches_log(&model, writer, id, Lsn(5), &empty), Ok(()));
        model.record_mtr(writer, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert_eq!(check_cached_page_matches_log(&model, writer, id, Lsn(9), &empty), Ok(()));
        assert!(check_cached_page_matches_log(&model, writer, id, Lsn(10), &empty).is_err());
        assert_eq!(check_replica_vdl(&model, writer, Lsn::ZERO, Lsn(10)), Ok(()));
        assert!(check_replica_vdl(&model, writer, Lsn::ZERO, Lsn(9)).is_err());
    }
}
