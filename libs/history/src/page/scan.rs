//! Scans all pages as of an LSN in page order, reading each run once instead of once per page. Used for restores and to verify an
//! archive: each image is compared with the result of applying the records before it.

use sextant_redo::{Lsn, Page, PageId, apply, page};

use super::{BasePage, ChainError, GroupHistory, PageChain, PageHistoryError, PastPage};
use crate::run::{Entry, EntryKind, Merge, MergeStep, ReadError, ReadRequest};

/// A scan of all pages that were ever written, as of an LSN.
pub struct Scan<'h, 'a> {
    history: &'h GroupHistory<'a>,
    point: Lsn,
    merge: Merge,
    /// Whether pages without an image or a first record come from a branch's origin.
    has_origin: bool,
    /// The first entry of the next page.
    next: Option<Entry>,
}

impl std::fmt::Debug for Scan<'_, '_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Scan(as of {:?}, {:?})", self.point, self.merge)
    }
}

impl<'a> GroupHistory<'a> {
    /// Starts a scan of all pages as of `point`; `last` is as in [`GroupHistory::reconstruct_page`]. Pages that the scan omits are unchanged
    /// since the start of the volume.
    pub async fn scan(&self, point: Lsn, last: Lsn) -> Result<Scan<'_, 'a>, PageHistoryError> {
        // A gap affects every page, so errors name page 0.
        let page = PageId(0);
        let (places, mut runs) = (self.runs_at(page, point, last)?, Vec::new());
        for at in places.clone() {
            self.joined(at, &places, page, point)?;
            let run = self.run(at).await.map_err(|source| PageHistoryError::Scan { point, source })?;
            runs.push((*run).clone());
        }
        let has_origin = self.ground(&places, page, point, last)? == BasePage::Origin;
        Ok(Scan { history: self, point, merge: Merge::new(runs), has_origin, next: None })
    }
}

impl Scan<'_, '_> {
    /// Returns the next page, or `None` at the end of the scan.
    pub async fn next(&mut self) -> Result<Option<(PageId, PastPage)>, PageHistoryError> {
        let point = self.point;
        loop {
            let first = match self.next.take() {
                Some(first) => Some(first),
                None => self.entry().await?,
            };
            let Some(first) = first else { return Ok(None) };
            let page = first.page;
            let broken = |source| PageHistoryError::Unfit { page, point, source };
            let mut past = PageReplay { page: None, waiting: Vec::new() };
            past.take(first, point).map_err(broken)?;
            while let Some(entry) = self.entry().await? {
                if entry.page != page {
                    self.next = Some(entry);
                    break;
                }
                past.take(entry, point).map_err(broken)?;
            }
            match past {
                PageReplay { page: Some(mut found), .. } => {
                    page::set_checksum(&mut found.0);
                    return Ok(Some((page, PastPage::Whole(found))));
                }
                // All entries of this page are newer than `point`, so skip it.
                PageReplay { waiting, .. } if waiting.is_empty() => {}
                PageReplay { waiting, .. } if self.has_origin => {
                    let mut chain = PageChain::new(page, point);
                    chain.add_older_entries(&waiting).map_err(broken)?;
                    return Ok(Some((page, PastPage::OnOrigin(chain))));
                }
                PageReplay { .. } => return Err(PageHistoryError::NoImage { page, point }),
            }
        }
    }

    async fn entry(&mut self) -> Result<Option<Entry>, PageHistoryError> {
        let failed = |source: ReadError| PageHistoryError::Scan { point: self.point, source };
        loop {
            match self.merge.next_step().map_err(|error| failed(error.into()))? {
                MergeStep::Entry(entry) => return Ok(Some(entry)),
                MergeStep::End => return Ok(None),
                MergeStep::Read(ReadRequest { run, object, range }) => {
                    let bytes = self.history.archive.read(&object, range).await;
                    let bytes = bytes.map_err(|error| failed(error.into()))?;
                    self.merge.supply_input(run, &bytes).map_err(|error| failed(error.into()))?;
                }
            }
        }
    }
}

/// A page being reconstructed by replaying its entries from oldest to newest.
struct PageReplay {
    page: Option<Page>,
    /// The records that precede the first image, and so have no base page yet.
    waiting: Vec<Entry>,
}

impl PageReplay {
    fn take(&mut self, entry: Entry, point: Lsn) -> Result<(), ChainError> {
        if entry.lsn > point {
            return Ok(());
        }
        let bad = ChainError::Entry { lsn: entry.lsn };
        match entry.kind {
            EntryKind::Image => {
                let image = entry.image().map_err(|_| bad)?;
                if let Some(made) = &mut self.page {
                    page::set_checksum(&mut made.0);
                    if *made != image {
                        return Err(ChainError::Differs { lsn: entry.lsn });
                    }
                }
                self.waiting.clear();
                self.page = Some(image);
            }
            EntryKind::Record => {
                let record = entry.record().map_err(|_| bad)?;
                if record.prev_page == Lsn::ZERO && self.page.is_none() {
                    self.page = Some(Page::zero());
                }
                match &mut self.page {
                    Some(made) => apply(&record, &mut made.0)?,
                    None => self.waiting.push(entry),
                }
            }
        }
        Ok(())
    }
}
