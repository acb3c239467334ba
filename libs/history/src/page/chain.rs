//! Reconstructs a page as of an LSN. Entries are collected from newest to oldest until an image or the page's first record is
//! found, and then applied in log order.

use sextant_redo::{ApplyError, Lsn, Page, PageId, apply, page};

use crate::run::{Entry, EntryKind};

/// The maximum total size of the records for one page. The archiver adds an image after every few KiB of records, so a valid
/// archive never reaches this limit.
const RECORDS_MAX: usize = 256 * 1024 * 1024;

/// The reason why a page cannot be reconstructed from its archived entries.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChainError {
    /// An entry passed its checksum but is not a valid record or image of the page.
    #[error("its entry {lsn:?} is not a valid record or image of the page")]
    Entry {
        /// The LSN of the invalid entry.
        lsn: Lsn,
    },
    /// A record could not be applied because an earlier record is missing.
    #[error("{0}")]
    Apply(#[from] ApplyError),
    /// A page image differs from the result of applying the preceding records.
    #[error("its image {lsn:?} differs from the result of applying its records")]
    Differs {
        /// The image's page LSN.
        lsn: Lsn,
    },
    /// The page's records exceed the size limit.
    #[error("reconstructing the page needs more than {RECORDS_MAX} bytes of records")]
    TooLong,
}

/// The records of one page up to an LSN, and the base image to apply them to, if one was found.
#[derive(Debug, Clone)]
pub struct PageChain {
    page: PageId,
    point: Lsn,
    image: Option<Page>,
    /// The collected records, newest first.
    records: Vec<Entry>,
    record_bytes: usize,
    /// The page LSN that the oldest collected record expects the page to have before it is applied.
    begins_at: Option<Lsn>,
}

impl PageChain {
    /// Creates an empty chain for `page` as of `point`.
    #[must_use]
    pub fn new(page: PageId, point: Lsn) -> PageChain {
        PageChain { page, point, image: None, records: Vec::new(), record_bytes: 0, begins_at: None }
    }

    /// Whether no older entries are needed, because the chain has an image or the page's first record.
    #[must_use]
    pub fn has_base(&self) -> bool {
        self.image.is_some() || self.begins_at == Some(Lsn::ZERO)
    }

    /// Whether no record or image of the page has been found.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.image.is_none() && self.records.is_empty()
    }

    /// Adds the page's entries from a sorted slice of a run. They must be older than all entries added before.
    pub fn add_older_entries(&mut self, entries: &[Entry]) -> Result<(), ChainError> {
        for entry in entries.iter().rev().filter(|e| e.page == self.page && e.lsn <= self.point) {
            if self.has_base() {
                break;
            }
            let bad = ChainError::Entry { lsn: entry.lsn };
            match entry.kind {
                EntryKind::Image => {
                    self.image = Some(entry.image().map_err(|_| bad)?);
                    // An image may already include records from later runs, so drop those records.
                    self.records.retain(|record| record.lsn > entry.lsn);
                }
                EntryKind::Record => {
                    let record = entry.record().map_err(|_| bad)?;
                    if record.deallocates() {
                        self.image = Some(Page::deallocated(self.page, entry.lsn));
                        break;
                    }
                    self.begins_at = Some(record.prev_page);
                    self.record_bytes += entry.bytes.len();
                    if self.record_bytes > RECORDS_MAX {
                        return Err(ChainError::TooLong);
                    }
                    // Copy the bytes, because a slice would pin the whole chunk in memory.
                    let bytes = bytes::Bytes::copy_from_slice(&entry.bytes);
                    self.records.push(Entry { bytes, ..*entry });
                }
            }
        }
        Ok(())
    }

    /// Applies the records and returns the page with its checksum set. The base is the chain's image, or else `ground`: the zero
    /// page, or the page from a branch's origin.
    pub fn build(self, ground: Page) -> Result<Page, ChainError> {
        let mut target = self.image.unwrap_or(ground);
        for entry in self.records.iter().rev() {
            let record = entry.record().map_err(|_| ChainError::Entry { lsn: entry.lsn })?;
            apply(&record, &mut target.0)?;
        }
        page::set_checksum(&mut target.0);
        Ok(target)
    }
}
