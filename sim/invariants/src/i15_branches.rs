//! I15, branches: a volume created from another volume at some LSN has that volume's pages as of that LSN plus its own changes,
//! and none of the origin's later changes. The archive retains that LSN for the branch. A writer gets the volume that has the
//! requested name, even when a rewind moves the name to another volume. Source: decision 36.

use sextant_redo::{Lsn, PAGE_HEADER, Page, PageId, VolumeEpoch};

use crate::model::{Model, NEWEST};
use crate::{Checked, check};

/// Checks a read of the latest version of page `id`, issued when the VDL was `since`, that returned an image from before the
/// branch point. The branch must not have changed the page, and the image must match `origin`, which is `None` if the origin never
/// wrote the page.
pub fn page_matches_origin(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    since: Lsn,
    image: &Page,
    origin: Option<&Page>,
) -> Checked {
    let own = model.page(id, since, reader).0;
    check("I15", own == Lsn::ZERO, || {
        format!("{id:?} is as the branch's origin had it, but the branch has changed it at {own}")
    })?;
    // A branch that logs its origin's page returns it with the LSN of the branch point.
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
pub fn logged_image_matches_origin(id: PageId, told: &Page, origin: Option<&Page>) -> Checked {
    check("I15", has_body_of(told, origin), || {
        format!("the initial image of {id:?} in the branch's log differs from the origin's page")
    })
}

fn has_body_of(image: &Page, origin: Option<&Page>) -> bool {
    image.0[PAGE_HEADER..] == origin.unwrap_or(&Page::zero()).0[PAGE_HEADER..]
}

/// Checks that `point`, which the archive offers as a branch point, is a consistency point.
pub fn point_is_consistent(model: &Model, point: Lsn) -> Checked {
    check("I15", model.is_consistency_point(point, NEWEST), || {
        format!("a volume is to begin at {point}, inside a mini-transaction or in a void range")
    })
}

/// Checks that the archive still has the branch point `point`. `error` is the failure to read it, if any.
pub fn origin_is_kept(point: Lsn, error: Option<String>) -> Checked {
    check("I15", error.is_none(), || format!("a branch began at {point}, which is lost: {error:?}"))
}

/// Checks that the volume granted to a writer had the requested name at the time of the grant.
pub fn writer_has_its_name(wanted: &str, granted: &str) -> Checked {
    check("I15", wanted == granted, || format!("a writer of \"{wanted}\" serves the volume \"{granted}\""))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `logged_image_matches_origin`")]
pub use self::logged_image_matches_origin as origin_is_told;
#[deprecated(since = "0.3.0", note = "renamed to `page_matches_origin`")]
pub use self::page_matches_origin as page_is_its_origins;
