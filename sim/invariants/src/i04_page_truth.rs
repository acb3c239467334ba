//! I4, page contents: a page at an LSN equals a zero page with exactly the records at or below that LSN applied in order. Source:
//! P17 section 3.2, "the log is the database".

use sextant_redo::{Lsn, Page, PageId, VolumeEpoch, page};

use crate::model::Model;
use crate::{Checked, check};

/// Checks a read of the latest version of page `id` by a reader of epoch `reader`. `span` has the VDL at the time of the request
/// and of the response; `image` must have been current at some point in between.
pub fn page_is_of_its_time(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    span: (Lsn, Lsn),
    image: &Page,
) -> Checked {
    let oldest = model.page(id, span.0, reader).0;
    check("I4", oldest <= image.lsn() && image.lsn() <= span.1, || {
        format!("{id:?} is of {}, but was asked for at {span:?}, when it was of {oldest}", image.lsn())
    })?;
    page_is_its_records(model, reader, id, image.lsn(), image)
}

/// Checks that `image`, returned to a reader of epoch `reader`, matches the records of page `id` up to `read_point`.
pub fn page_is_its_records(
    model: &Model,
    reader: VolumeEpoch,
    id: PageId,
    read_point: Lsn,
    image: &Page,
) -> Checked {
    let expected = model.page(id, read_point, reader);
    let found = (image.lsn(), page::checksum(&image.0));
    check("I4", found == expected, || {
        format!("{id:?} at {read_point} for {reader:?} is {found:?}, but its records give {expected:?}")
    })
}
