//! I14, archive: a page rebuilt from the archive alone, as of any retained LSN, reflects exactly the records at or below that LSN.
//! Backup and restore depend on this.

use sextant_redo::{Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{CheckResult, check};

/// Checks the `image` that the archive returned for page `id` as of `point`. If a branch had not written the page by then, the
/// image must equal its origin's page, `origin`.
pub fn check_archived_page_matches_log(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    point: Lsn,
    image: &Page,
    origin: Option<&Page>,
) -> CheckResult {
    let expected = match (model.expected_page_version(id, point, reader), origin) {
        ((Lsn::ZERO, _), Some(origin)) => (origin.lsn(), page::checksum(&origin.0)),
        (own, _) => own,
    };
    let found = (image.lsn(), page::checksum(&image.0));
    check("I14", found == expected, || {
        format!("{id:?} as of {point} is {found:?} in the archive, but was {expected:?}")
    })
}

/// Checks that reading the page from the archive as of `point` did not fail.
pub fn check_archived_point_readable(
    id: PageId,
    point: Lsn,
    error: Option<&dyn std::fmt::Display>,
) -> CheckResult {
    check("I14", error.is_none(), || {
        format!(
            "cannot read {id:?} as of {point} from the archive: {}",
            error.map_or_else(String::new, ToString::to_string)
        )
    })
}

/// Checks that an archiver that lost the race to publish a run list builds on the winner's list. `number` is
/// the sequence number of its next list, and must exceed `newest`, the number of the winner's list.
pub fn check_archiver_continues_from_newest_list(number: u64, newest: u64) -> CheckResult {
    check("I14", number > newest, || {
        format!(
            "an archiver writes run list {number}, although list {newest} already existed at its previous attempt"
        )
    })
}

/// Checks that `seconds`, a group's commit times followed by the true time, never fall by more than `skew`.
pub fn check_commit_times_in_order(seconds: &[u64], skew: u64) -> CheckResult {
    let fall = seconds.windows(2).find(|pair| pair[0] > pair[1] + skew);
    check("I14", fall.is_none(), || {
        format!("a commit time is later than the next one, or than the present: {fall:?}")
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_archived_page_matches_log`")]
pub use self::check_archived_page_matches_log as page_was_so;
#[deprecated(since = "0.3.0", note = "renamed to `check_archived_point_readable`")]
pub use self::check_archived_point_readable as point_is_there;
#[deprecated(since = "0.3.0", note = "renamed to `check_archiver_continues_from_newest_list`")]
pub use self::check_archiver_continues_from_newest_list as keeper_goes_on_from_the_newest;
