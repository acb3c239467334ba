//! I4, page contents: a page at an LSN equals a zero page with exactly the records at or below that LSN applied in order. Source:
//! P17 section 3.2, "the log is the database".

use sextant_redo::{Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{CheckResult, check};

/// Checks a read of the latest version of page `id` by a reader of epoch `reader`. `span` has the VDL at the time of the request
/// and of the response; `image` must have been current at some point in between.
pub fn check_page_current_during_read(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    span: (Lsn, Lsn),
    image: &Page,
) -> CheckResult {
    let oldest = model.expected_page_version(id, span.0, reader).0;
    check("I4", oldest <= image.lsn() && image.lsn() <= span.1, || {
        format!(
            "{id:?} has LSN {}, but was read during the VDL range {span:?}, at whose start it had LSN {oldest}",
            image.lsn()
        )
    })?;
    check_page_matches_log(model, reader, id, image.lsn(), image)
}

/// Checks that `image`, returned to a reader of epoch `reader`, matches the records of page `id` up to `read_point`.
pub fn check_page_matches_log(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    read_point: Lsn,
    image: &Page,
) -> CheckResult {
    let expected = model.expected_page_version(id, read_point, reader);
    let found = (image.lsn(), page::checksum(&image.0));
    check("I4", found == expected, || {
        format!("{id:?} at {read_point} for {reader:?} is {found:?}, but its records give {expected:?}")
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_page_current_during_read`")]
pub use self::check_page_current_during_read as page_is_of_its_time;
#[deprecated(since = "0.3.0", note = "renamed to `check_page_matches_log`")]
pub use self::check_page_matches_log as page_is_its_records;
