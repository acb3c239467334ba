//! I6, integrity: a page is served only with the correct page ID and checksum, and a node with an intact disk starts. Source: P17
//! section 2.2 (scrubbing), docs/testing.md.
//!
//! On a live cluster, [`page_is_sealed`] checks every page that is served.

use sextant_redo::{PAGE_SIZE, Page, PageId, page};

use crate::{Checked, Violation, check};

/// Checks the size, page ID and checksum of `image`, which a copy served as page `id`.
pub fn page_is_sealed(id: PageId, image: &[u8]) -> Result<Page, Violation> {
    let bytes: Option<&[u8; PAGE_SIZE]> = image.try_into().ok();
    let Some(bytes) = bytes else {
        return Err(Violation {
            invariant: "I6",
            what: format!("{id:?} was served as {} bytes", image.len()),
        });
    };
    let verified = page::verify(bytes, id);
    check("I6", verified.is_ok(), || format!("{id:?} was served damaged: {verified:?}"))?;
    Ok(Page::copy_of(bytes))
}

/// Checks that a node fails to start only if its disk is damaged. `why` is the startup error, if any.
pub fn intact_node_starts(node: usize, why: Option<&String>, damaged: bool) -> Checked {
    check("I6", why.is_none() || damaged, || format!("node {node} does not start on an intact disk: {why:?}"))
}

/// Checks that a node reports corruption only if a disk fault was injected.
pub fn damage_is_real(node: usize, what: &str, may_be_damaged: bool) -> Checked {
    check("I6", may_be_damaged, || format!("node {node} says that an intact disk is damaged: {what}"))
}
