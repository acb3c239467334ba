//! The list of what has failed verification. Every path that reads stored data adds to it, and the task in
//! `health/mend.rs` repairs what it lists.

use std::cell::RefCell;
use std::collections::BTreeSet;

use sextant_redo::{PageId, SegmentId};
use tokio::sync::Notify;

/// The maximum number of listed pages. Further ones are listed when they are next read.
const PAGES_MAX: usize = 1 << 16;

/// The log files and pages that may be damaged.
#[derive(Debug, Default)]
pub(crate) struct DamageList {
    /// The files that have to be scanned and repaired.
    pub(crate) suspect_files: RefCell<BTreeSet<u32>>,
    /// The files whose damage a scan has confirmed, until they are freed.
    pub(crate) damaged_files: RefCell<BTreeSet<u32>>,
    pub(crate) pages: RefCell<BTreeSet<(SegmentId, PageId)>>,
    pub(crate) added: Notify,
}

impl DamageList {
    pub(crate) fn add_file(&self, number: u32) {
        self.suspect_files.borrow_mut().insert(number);
        self.added.notify_one();
    }

    pub(crate) fn add_page(&self, segment: SegmentId, page: PageId) {
        let mut pages = self.pages.borrow_mut();
        if pages.len() < PAGES_MAX && pages.insert((segment, page)) {
            self.added.notify_one();
        }
    }

    /// Whether a log file below `number` is known to be damaged.
    pub(crate) fn has_file_below(&self, number: u32) -> bool {
        self.damaged_files.borrow().first().is_some_and(|first| *first < number)
    }
}
