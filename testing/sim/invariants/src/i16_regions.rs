//! I16, cross-region replication: a follower volume logs only its source's untruncated records, and after any recovery it has the
//! same pages as the source at the same LSN. Source: decision 37.

use sextant_redo::{Lsn, PageId, VolumeEpoch};

use crate::model::{Model, NEWEST_EPOCH};
use crate::{CheckResult, check};

/// Checks that the record of page `id` that a follower logged at `lsn` is an untruncated record of its source.
pub fn check_record_in_source(source: &Model, id: PageId, lsn: Lsn) -> CheckResult {
    check("I16", source.expected_page_version(id, lsn, NEWEST_EPOCH).0 == lsn, || {
        format!("a follower has logged {id:?} at {lsn}, where its source has no live record of it")
    })
}

/// Checks that a follower's first `pages` pages equal the source's at `vdl`. The follower has finished its initial copy and was
/// opened under `epoch`.
pub fn check_follower_matches_source(
    copy: &Model,
    source: &Model,
    pages: u64,
    epoch: VolumeEpoch,
    vdl: Lsn,
) -> CheckResult {
    (0..pages).map(PageId).try_for_each(|id| {
        let (here, there) =
            (copy.expected_page_version(id, vdl, epoch), source.expected_page_version(id, vdl, NEWEST_EPOCH));
        check("I16", here == there, || {
            format!("{id:?} at {vdl} is {here:?} in the follower, but {there:?} in the source")
        })
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_follower_matches_source`")]
pub use self::check_follower_matches_source as copy_is_its_source;
#[deprecated(since = "0.3.0", note = "renamed to `check_record_in_source`")]
pub use self::check_record_in_source as record_is_the_sources;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::CompletedRecovery;

    #[test]
    fn a_record_counts_in_a_copy_once_it_is_logged_again() {
        let (id, [one, two]) = (PageId(1), [1, 2].map(VolumeEpoch));
        let (mut source, mut copy) = (Model::default(), Model::default());
        source.record_mtr(one, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert!(check_record_in_source(&source, id, Lsn(10)).is_ok());
        assert!(check_record_in_source(&source, id, Lsn(11)).is_err());
        copy.record_mtr(one, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        copy.openings.push(CompletedRecovery { epoch: two, vdl: Lsn::ZERO, base: Lsn(100) });
        assert!(check_follower_matches_source(&copy, &source, 2, two, Lsn(10)).is_err(), "it is void");
        copy.record_mtr(two, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert_eq!(check_follower_matches_source(&copy, &source, 2, two, Lsn(10)), Ok(()));
    }
}
