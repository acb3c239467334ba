//! I6, integrity: a page is served only with the correct page ID and checksum, and a node with an intact disk starts. Source: P17
//! section 2.2 (scrubbing), docs/internals/testing.md.
//!
//! On a live cluster, [`check_page_integrity`] checks every page that is served.

use sextant_redo::{PAGE_SIZE, Page, PageId, page};

use crate::{CheckResult, Violation, check};

/// Checks the size, page ID and checksum of `image`, which a copy served as page `id`.
pub fn check_page_integrity(id: PageId, image: &[u8]) -> Result<Page, Violation> {
    let bytes: Option<&[u8; PAGE_SIZE]> = image.try_into().ok();
    let Some(bytes) = bytes else {
        return Err(Violation {
            invariant: "I6",
            what: format!("{id:?} was served as {} bytes", image.len()),
        });
    };
    let verified = page::verify(bytes, id);
    check("I6", verified.is_ok(), || format!("{id:?} was served damaged: {verified:?}"))?;
    Ok(Page::from_bytes(bytes))
}

/// Checks that a node fails to start only if its disk is damaged. `why` is the startup error, if any.
pub fn check_intact_node_starts(node: usize, why: Option<&String>, damaged: bool) -> CheckResult {
    check("I6", why.is_none() || damaged, || format!("node {node} does not start on an intact disk: {why:?}"))
}

/// Checks that a node reports corruption only if a disk fault was injected.
pub fn check_corruption_was_injected(node: usize, what: &str, may_be_damaged: bool) -> CheckResult {
    check("I6", may_be_damaged, || format!("node {node} reports damage on an intact disk: {what}"))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_corruption_was_injected`")]
pub use self::check_corruption_was_injected as damage_is_real;
#[deprecated(since = "0.3.0", note = "renamed to `check_intact_node_starts`")]
pub use self::check_intact_node_starts as intact_node_starts;
#[deprecated(since = "0.3.0", note = "renamed to `check_page_integrity`")]
pub use self::check_page_integrity as page_is_sealed;
