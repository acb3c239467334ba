//! I15, branches: a volume created from another volume at some LSN has that volume's pages as of that LSN plus its own changes,
//! and none of the origin's later changes. The archive retains that LSN for the branch. A writer gets the volume that has the
//! requested name, even when a rewind moves the name to another volume. Source: decision 36.

use sextant_redo::{Lsn, PAGE_HEADER_SIZE, Page, PageId, VolumeEpoch};

use crate::model::{Model, NEWEST_EPOCH};
use crate::{CheckResult, check};

/// Checks a branch's read of page `id` that returned an image from before the branch point. The branch must
/// not have changed the page up to `since`, the VDL when the read began. The image must match `origin`, which
/// is `None` if the origin volume never wrote the page.
pub fn check_page_matches_origin(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    since: Lsn,
    image: &Page,
    origin: Option<&Page>,
) -> CheckResult {
    let own = model.expected_page_version(id, since, reader).0;
    check("I15", own == Lsn::ZERO, || {
        format!("{id:?} was returned in the origin's version, but the branch changed it at {own}")
    })?;
    // Ignore the page LSNs: a page that the branch has copied from its origin has the LSN of the branch
    // point.
    let is_written = image.lsn() > Lsn::ZERO;
    check("I15", has_body_of(image, origin) && is_written == origin.is_some(), || {
        format!(
            "{id:?} in the branch (LSN {}) differs from the origin's page (LSN {:?})",
            image.lsn(),
            origin.map(Page::lsn)
        )
    })
}

/// Checks that `told`, the initial page image in the branch's own log, matches the origin's page.
pub fn check_logged_image_matches_origin(id: PageId, told: &Page, origin: Option<&Page>) -> CheckResult {
    check("I15", has_body_of(told, origin), || {
        format!("the initial image of {id:?} in the branch's log differs from the origin's page")
    })
}

fn has_body_of(image: &Page, origin: Option<&Page>) -> bool {
    image.0[PAGE_HEADER_SIZE..] == origin.unwrap_or(&Page::zero()).0[PAGE_HEADER_SIZE..]
}

/// Checks that `point`, which the archive offers as a branch point, is a consistency point.
pub fn check_branch_point_consistent(model: &Model, point: Lsn) -> CheckResult {
    check("I15", model.is_consistency_point(point, NEWEST_EPOCH), || {
        format!("the branch point {point} is inside a mini-transaction or in a truncated range")
    })
}

/// Checks that the archive still has the branch point `point`. `error` is the failure to read it, if any.
pub fn check_branch_point_retained(point: Lsn, error: Option<String>) -> CheckResult {
    check("I15", error.is_none(), || {
        format!("the branch point {point} cannot be read from the archive: {error:?}")
    })
}

/// Checks that the volume granted to a writer had the requested name at the time of the grant.
pub fn check_granted_volume_name(wanted: &str, granted: &str) -> CheckResult {
    check("I15", wanted == granted, || {
        format!("a writer that requested volume \"{wanted}\" was granted \"{granted}\"")
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_branch_point_consistent`")]
pub use self::check_branch_point_consistent as point_is_consistent;
#[deprecated(since = "0.3.0", note = "renamed to `check_branch_point_retained`")]
pub use self::check_branch_point_retained as origin_is_kept;
#[deprecated(since = "0.3.0", note = "renamed to `check_granted_volume_name`")]
pub use self::check_granted_volume_name as writer_has_its_name;
#[deprecated(since = "0.3.0", note = "renamed to `check_logged_image_matches_origin`")]
pub use self::check_logged_image_matches_origin as origin_is_told;
#[deprecated(since = "0.3.0", note = "renamed to `check_page_matches_origin`")]
pub use self::check_page_matches_origin as page_is_its_origins;
