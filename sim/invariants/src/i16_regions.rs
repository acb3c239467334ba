//! I16, cross-region replication: a follower volume logs only its source's untruncated records, and after any recovery it has the
//! same pages as the source at the same LSN. Source: decision 37.

use sextant_redo::{Lsn, PageId, VolumeEpoch};

use crate::model::{Model, NEWEST};
use crate::{Checked, check};

/// Checks that the record of page `id` that a follower logged at `lsn` is an untruncated record of its source.
pub fn record_is_the_sources(source: &Model, id: PageId, lsn: Lsn) -> Checked {
    check("I16", source.page(id, lsn, NEWEST).0 == lsn, || {
        format!("a follower has logged {id:?} at {lsn}, where its source has no live record of it")
    })
}

/// Checks that a follower's first `pages` pages equal the source's at `vdl`. The follower has finished its initial copy and was
/// opened under `epoch`.
pub fn copy_is_its_source(copy: &Model, source: &Model, pages: u64, epoch: VolumeEpoch, vdl: Lsn) -> Checked {
    (0..pages).map(PageId).try_for_each(|id| {
        let (here, there) = (copy.page(id, vdl, epoch), source.page(id, vdl, NEWEST));
        check("I16", here == there, || format!("{id:?} at {vdl} is {here:?}, and {there:?} in the source"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Opening;

    #[test]
    fn a_record_counts_in_a_copy_once_it_is_logged_again() {
        let (id, [one, two]) = (PageId(1), [1, 2].map(VolumeEpoch));
        let (mut source, mut copy) = (Model::default(), Model::default());
        source.logged(one, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert!(record_is_the_sources(&source, id, Lsn(10)).is_ok());
        assert!(record_is_the_sources(&source, id, Lsn(11)).is_err());
        copy.logged(one, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        copy.openings.push(Opening { epoch: two, vdl: Lsn::ZERO, base: Lsn(100) });
        assert!(copy_is_its_source(&copy, &source, 2, two, Lsn(10)).is_err(), "it is void");
        copy.logged(two, Lsn(10), 8, &[(id, Lsn(10), 7)]);
        assert_eq!(copy_is_its_source(&copy, &source, 2, two, Lsn(10)), Ok(()));
    }
}
