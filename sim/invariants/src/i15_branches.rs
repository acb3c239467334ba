//! I15, branches: a volume that began as another one was at a point has the pages of that point, and its own changes on them, and no
//! change that the other one made later. The point stays in the archive for it. A writer gets the volume that has the name which it asked for,
//! also when a rewind gives that name to another one. Source: decision 36.

use sextant_redo::{Lsn, PAGE_HEADER, Page, PageId, VolumeEpoch};

use crate::model::{Model, NEWEST};
use crate::{Checked, check};

/// A reader of epoch `reader` asked for the newest image of `id` when `since` was durable, and was given one from before the branch began.
/// `origin` is what the page was there; `None` if it was never written.
pub fn page_is_its_origins(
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
    // A branch that tells what its origin had gives the page under the LSN at which it began itself.
    let is_written = image.lsn() > Lsn::ZERO;
    check("I15", has_body_of(image, origin) && is_written == origin.is_some(), || {
        format!(
            "{id:?} began as of {}, but its origin had another one, of {:?}",
            image.lsn(),
            origin.map(Page::lsn)
        )
    })
}

/// The branch's own log says that the page was `told` before its first record.
pub fn origin_is_told(id: PageId, told: &Page, origin: Option<&Page>) -> Checked {
    check("I15", has_body_of(told, origin), || {
        format!("the log of the branch tells another {id:?} than its origin had")
    })
}

fn has_body_of(image: &Page, origin: Option<&Page>) -> bool {
    image.0[PAGE_HEADER..] == origin.unwrap_or(&Page::zero()).0[PAGE_HEADER..]
}

/// The archive names `point` of a volume as one to begin from.
pub fn point_is_consistent(model: &Model, point: Lsn) -> Checked {
    check("I15", model.is_consistency_point(point, NEWEST), || {
        format!("a volume is to begin at {point}, inside a mini-transaction or in a void range")
    })
}

/// A branch began at `point`; `error` says why the archive does not have that any more.
pub fn origin_is_kept(point: Lsn, error: Option<String>) -> Checked {
    check("I15", error.is_none(), || format!("a branch began at {point}, which is lost: {error:?}"))
}

/// A writer that asked for volume `wanted` serves one that was called `granted` when it was granted.
pub fn writer_has_its_name(wanted: &str, granted: &str) -> Checked {
    check("I15", wanted == granted, || format!("a writer of \"{wanted}\" serves the volume \"{granted}\""))
}
