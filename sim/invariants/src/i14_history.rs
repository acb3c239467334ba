//! I14, history: a page as of any point that the archive keeps, made of the archive alone, is exactly the records at or below that point.
//! Source: backup and restore are worth what they bring back.

use sextant_redo::{Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{Checked, check};

/// The archive gave `image` for `id` as of `point`. A branch's pages that it had not written by then are its origin's, given as `origin`.
pub fn page_was_so(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    point: Lsn,
    image: &Page,
    origin: Option<&Page>,
) -> Checked {
    let expected = match (model.page(id, point, reader), origin) {
        ((Lsn::ZERO, _), Some(origin)) => (origin.lsn(), page::checksum(&origin.0)),
        (own, _) => own,
    };
    let found = (image.lsn(), page::checksum(&image.0));
    check("I14", found == expected, || {
        format!("{id:?} as of {point} is {found:?} in the archive, but was {expected:?}")
    })
}

/// The archive should have the page as of `point`.
pub fn point_is_there(id: PageId, point: Lsn, error: Option<&dyn std::fmt::Display>) -> Checked {
    check("I14", error.is_none(), || {
        format!("{id:?} as of {point} is lost: {}", error.map_or_else(String::new, ToString::to_string))
    })
}

/// A keeper makes list `number` of a group. Its last one did not count, for there was list `newest` by then: it must go on from that.
pub fn keeper_goes_on_from_the_newest(number: u64, newest: u64) -> Checked {
    check("I14", number > newest, || {
        format!("a keeper goes on with list {number}, though its last one came when there was list {newest}")
    })
}
