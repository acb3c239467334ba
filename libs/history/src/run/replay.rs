//! Finds the pages on which so much log has accumulated that an image would save readers much replay.

use sextant_redo::{Lsn, PageId};

use super::{Entry, EntryKind};

/// A page that starts empty needs an image only once its records reach this size (one chunk). Otherwise a
/// bulk load would be archived twice, as records and as images.
const NEW_PAGE_BYTES: usize = 64 * 1024;
/// Only records up to this size are checked for a deallocation, which saves decoding all the others.
const DEALLOCATION_BYTES_MAX: usize = 48;

/// The records that a reader replays for one page: those after its last image or deallocation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Replay {
    pub(crate) page: PageId,
    bytes: usize,
    starts_empty: bool,
}

impl Replay {
    /// Starts counting before a page's first entry in a run.
    pub(crate) fn before(first: &Entry) -> Replay {
        let starts_empty =
            first.kind == EntryKind::Record && first.record().is_ok_and(|it| it.prev_page == Lsn::ZERO);
        Replay { page: first.page, bytes: 0, starts_empty }
    }

    /// Counts the page's next entry.
    pub(crate) fn add(&mut self, entry: &Entry) {
        if entry.kind == EntryKind::Image {
            (self.bytes, self.starts_empty) = (0, false);
        } else if entry.bytes.len() <= DEALLOCATION_BYTES_MAX
            && entry.record().is_ok_and(|it| it.deallocates())
        {
            (self.bytes, self.starts_empty) = (0, true);
        } else {
            self.bytes += entry.bytes.len();
        }
    }

    /// Whether the page needs an image, if one is due after `bytes` of records.
    pub(crate) fn needs_image(&self, bytes: usize) -> bool {
        self.bytes >= if self.starts_empty { NEW_PAGE_BYTES.max(bytes) } else { bytes }
    }
}
