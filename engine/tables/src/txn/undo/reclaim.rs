//! Reclaims undo pages, and repairs rows whose newest version (the *head* of their version chain) was rolled back.
//!
//! A sealed (full) page is reusable once (1) all transactions that wrote records into it have ended, (2) every snapshot in use
//! sees those that committed, so no reader needs the versions they replaced, and (3) no version of those that rolled back is
//! reachable, and every reader that may have reached one has finished. For (3), a rolled-back head is overwritten here with the
//! version that it hides. Repeating any of this after a crash has no further effect.
//!
//! Invariant for (3): a rolled-back version is reachable only through a rolled-back head, because writers link past such versions.
//! That head may have another id, such as a subtransaction's version on top of its transaction's. A transaction ends after its
//! subtransactions, so once a version's writer has ended, no head above it is still in progress.

use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{Step, StepInterruption, StorageError};
use sextant_redo::{Lsn, PageId};

use super::page::each_record;
use super::space::Sealed;
use crate::table::row_key;
use crate::txn::version::Header;
use crate::txn::{Outcome, TransactionSystem};

/// The maximum number of sealed pages examined in one pass.
const PAGES_PER_PASS: usize = 512;

/// The counts from one undo reclamation pass.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReclaimReport {
    /// The number of pages made reusable.
    pub(crate) reclaimed: usize,
    /// The number of rows whose rolled-back newest version was overwritten.
    pub(crate) repaired: usize,
}

/// A row whose newest version may have been rolled back, given as its tree's root and its row id.
type Suspect = (PageId, u64);

/// A summary of the transactions that wrote an undo page's records.
#[derive(Default)]
struct Survey {
    in_progress: bool,
    newest_commit: Lsn,
    suspects: BTreeSet<Suspect>,
}

impl TransactionSystem {
    /// Runs one reclamation pass over the oldest sealed pages.
    pub(crate) async fn reclaim_undo(&self) -> Result<ReclaimReport, StorageError> {
        let loaded = self.undo.state.lock().loaded;
        if !loaded {
            let _loading = self.undo.loading.lock().await;
            let pages = self.undo_directory().await?;
            self.undo.adopt(pages);
        }
        let mut report = ReclaimReport::default();
        let count = self.undo.state.lock().sealed.len().min(PAGES_PER_PASS);
        for _ in 0..count {
            let Some(sealed) = self.undo.state.lock().sealed.pop_front() else {
                break;
            };
            let page = sealed.page;
            match self.reclaim_page(sealed, &mut report).await {
                Ok(None) => {
                    report.reclaimed += 1;
                    self.undo.state.lock().reusable.push(page);
                }
                Ok(Some(later)) => self.undo.state.lock().sealed.push_back(later),
                Err(error) => {
                    let later = Sealed { page, until: None };
                    self.undo.state.lock().sealed.push_back(later);
                    return Err(error);
                }
            }
        }
        self.free_surplus_undo().await?;
        Ok(report)
    }

    /// Tries to reclaim a sealed page. Returns `None` if it is now reusable, or the entry to retry later.
    async fn reclaim_page(
        &self,
        sealed: Sealed,
        report: &mut ReclaimReport,
    ) -> Result<Option<Sealed>, StorageError> {
        let until = match sealed.until {
            Some(until) => until,
            None => match self.settle(sealed.page, report).await? {
                Some(until) => until,
                None => return Ok(Some(sealed)),
            },
        };
        Ok((self.horizon() < until).then_some(Sealed { page: sealed.page, until: Some(until) }))
    }

    /// Repairs the rows that rolled-back transactions recorded in this undo page. Returns the LSN that the oldest snapshot must
    /// reach before the page is reused, or `None` while any of the page's writers is in progress.
    async fn settle(&self, page: PageId, report: &mut ReclaimReport) -> Result<Option<Lsn>, StorageError> {
        let survey = self.pool().run(|| self.survey(page)).await?;
        if survey.in_progress {
            return Ok(None);
        }
        for suspect in &survey.suspects {
            report.repaired += usize::from(self.repair(*suspect).await?);
        }
        // Any existing snapshot, here or on a replica, may have read a rolled-back version before the repair,
        // so the undo page must outlast all those snapshots.
        let now = if survey.suspects.is_empty() { Lsn::ZERO } else { self.pool().store().last() };
        Ok(Some(survey.newest_commit.max(now)))
    }

    fn survey(&self, page: PageId) -> Step<Survey> {
        let mut writers = BTreeSet::new();
        each_record(self.pool(), page, |record| {
            writers.insert(record.writer);
        })?;
        let mut survey = Survey::default();
        let mut aborted = BTreeSet::new();
        for writer in writers {
            match self.outcome(writer)? {
                Outcome::InProgress => survey.in_progress = true,
                Outcome::Committed(lsn) => survey.newest_commit = survey.newest_commit.max(lsn),
                Outcome::Aborted => {
                    aborted.insert(writer);
                }
            }
        }
        each_record(self.pool(), page, |record| {
            if aborted.contains(&record.writer) {
                survey.suspects.insert((record.root, record.row));
            }
        })?;
        Ok(survey)
    }

    /// Restores a row's previous version if its newest one was rolled back. Returns whether it did.
    async fn repair(&self, (root, row_id): Suspect) -> Result<bool, StorageError> {
        let tree = Tree { root };
        let key = row_key(row_id);
        let done = self
            .pool()
            .write(|mtr| {
                tree.edit(mtr, &key, |value, _| {
                    let head = value.and_then(Header::split);
                    let Some((header, bytes)) = head else {
                        return Ok((Edit::Keep, false));
                    };
                    // A rolled-back insert has no older version to restore. Vacuum removes such rows.
                    if header.undo.is_none() || self.outcome(header.txid)? != Outcome::Aborted {
                        return Ok((Edit::Keep, false));
                    }
                    let mut row = bytes.to_vec();
                    let header = self.unhide(&tree, row_id, header, &mut row)?;
                    Ok((Edit::Put(header.encode_with_row(&row)), true))
                })
            })
            .await;
        match done {
            Ok((repaired, _)) => Ok(repaired),
            // The table was dropped and its pages were reused, so nothing is left to repair.
            Err(StorageError::Corrupt { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Follows the undo chain to the first version that is not rolled back, or else to the oldest version.
    fn unhide(&self, tree: &Tree, row: u64, head: Header, bytes: &mut Vec<u8>) -> Step<Header> {
        let mut header = head;
        while self.outcome(header.txid)? == Outcome::Aborted {
            match self.previous_version(tree, row, &header, bytes)? {
                Some(older) => header = older,
                None => break,
            }
        }
        Ok(header)
    }

    async fn undo_directory(&self) -> Result<Vec<PageId>, StorageError> {
        let mut pages = Vec::new();
        let mut from = Bound::Unbounded;
        loop {
            let start = from.clone();
            let (found, resume) = self
                .pool()
                .run(|| {
                    let mut found = Vec::new();
                    let mut take = |key: &[u8], _: &[u8]| {
                        if let Ok(raw) = key.try_into() {
                            found.push(PageId(u64::from_be_bytes(raw)));
                        }
                        ControlFlow::Continue(())
                    };
                    let from = start.as_ref().map(Vec::as_slice);
                    let resume =
                        self.undo.directory.scan_leaf(self.pool(), from, Direction::Forward, &mut take)?;
                    Ok::<_, StepInterruption>((found, resume))
                })
                .await?;
            pages.extend(found);
            match resume {
                Resume::Continue(next) => from = next,
                Resume::Done | Resume::Stopped => return Ok(pages),
            }
        }
    }

    async fn free_surplus_undo(&self) -> Result<(), StorageError> {
        for page in self.undo.surplus() {
            self.pool()
                .write(|mtr| {
                    self.undo.directory.edit(mtr, &page.0.to_be_bytes(), |_, _| Ok((Edit::Remove, ())))?;
                    mtr.free(page)
                })
                .await?;
            crate::txn::metrics::METRICS.undo_pages.dec();
        }
        Ok(())
    }
}
