//! Allocates undo pages and assigns them to transactions.
//!
//! Only the directory of all undo pages is durable; it is a tree in root slot [`RootSlots::UNDO`], with the page id (u64 BE) as key
//! and an empty value. Pages circulate: reusable -> held by a transaction -> open (returned with free space) or sealed (full) ->
//! reusable once no snapshot needs their records. In steady state, no page is allocated and the directory does not change.

use std::collections::{HashSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};

use super::page;
use crate::txn::commit_table::rooted_tree;
use crate::txn::metrics::METRICS;

/// The maximum number of pages retained for reuse. Any others are freed.
const REUSABLE_MAX: usize = 512;

/// The exclusive right to append to one undo page.
#[derive(Debug)]
pub(crate) struct UndoSlot {
    pub(crate) page: PageId,
    /// Whether the page's old records are obsolete, so that the first append starts at its beginning.
    reused: AtomicBool,
}

impl UndoSlot {
    fn new(page: PageId, reused: bool) -> UndoSlot {
        let reused = AtomicBool::new(reused);
        UndoSlot { page, reused }
    }

    /// Whether the next append starts at the page's beginning.
    pub(crate) fn is_reused(&self) -> bool {
        self.reused.load(Ordering::Relaxed)
    }

    /// Records that an undo record was appended to the page. It is called as soon as the append has an LSN,
    /// so that it runs even if the statement is then cancelled.
    pub(crate) fn appended(&self) {
        self.reused.store(false, Ordering::Relaxed);
    }
}

/// A full undo page that waits until its records are no longer needed.
#[derive(Debug)]
pub(super) struct Sealed {
    pub(super) page: PageId,
    /// The LSN that the oldest snapshot must reach before the page is reused. It is known once all the page's writers have ended.
    pub(super) until: Option<Lsn>,
}

#[derive(Debug, Default)]
pub(super) struct State {
    /// Pages returned with free space. The last one is reused first, because it is the most likely to be cached.
    open: Vec<PageId>,
    pub(super) reusable: Vec<PageId>,
    pub(super) sealed: VecDeque<Sealed>,
    /// The pages that this engine allocated before it read the directory.
    known: HashSet<PageId>,
    pub(super) loaded: bool,
}

/// The pool of undo pages.
pub(crate) struct UndoSpace {
    pub(super) directory: Tree,
    pub(super) state: Mutex<State>,
    /// Keeps new undo pages from being added to the directory while the directory is being loaded.
    pub(super) loading: tokio::sync::Mutex<()>,
}

impl UndoSpace {
    /// Opens the undo space. The first background pass reads the directory.
    pub(crate) async fn open(pool: &BufferPool) -> Result<UndoSpace, StorageError> {
        Ok(UndoSpace {
            directory: rooted_tree(pool, RootSlots::UNDO).await?,
            state: Mutex::default(),
            loading: tokio::sync::Mutex::default(),
        })
    }

    /// Acquires a page to append to, and allocates one if none is available.
    pub(crate) async fn take(&self, pool: &BufferPool) -> Result<UndoSlot, StorageError> {
        {
            let mut state = self.state.lock();
            if let Some(page) = state.open.pop() {
                return Ok(UndoSlot::new(page, false));
            }
            if let Some(page) = state.reusable.pop() {
                return Ok(UndoSlot::new(page, true));
            }
        }
        let step = |mtr: &mut sextant_pages::mtr::MiniTxn<'_>| {
            let handle = mtr.allocate()?;
            page::format(mtr, handle);
            let page = mtr.page(handle);
            self.directory.edit(mtr, &page.0.to_be_bytes(), |_, _| Ok((Edit::Put(Vec::new()), ())))?;
            Ok(page)
        };
        // Until the directory of undo pages is loaded, allocation must not overlap with loading it. Otherwise
        // `adopt` could mistake the new page for one left by an earlier engine.
        let loaded = self.state.lock().loaded;
        let _loading = match loaded {
            true => None,
            false => Some(self.loading.lock().await),
        };
        let (page, _) = pool.write(step).await?;
        let mut state = self.state.lock();
        if !state.loaded {
            state.known.insert(page);
        }
        METRICS.undo_pages.inc();
        Ok(UndoSlot::new(page, false))
    }

    /// Returns a transaction's page to the pool when the transaction ends.
    pub(crate) fn give_back(&self, slot: UndoSlot) {
        let mut state = self.state.lock();
        if slot.is_reused() {
            state.reusable.push(slot.page);
        } else {
            state.open.push(slot.page);
        }
    }

    /// Queues a full page for reclamation.
    pub(crate) fn seal(&self, slot: UndoSlot) {
        self.state.lock().sealed.push_back(Sealed { page: slot.page, until: None });
    }

    /// Takes over the undo pages that earlier engines left, and queues them for reclamation like full pages.
    pub(super) fn adopt(&self, pages: Vec<PageId>) {
        let mut state = self.state.lock();
        let known = std::mem::take(&mut state.known);
        for page in pages {
            if !known.contains(&page) {
                METRICS.undo_pages.inc();
                state.sealed.push_back(Sealed { page, until: None });
            }
        }
        state.loaded = true;
    }

    /// Removes and returns the reusable pages that exceed `REUSABLE_MAX`.
    pub(super) fn surplus(&self) -> Vec<PageId> {
        let mut state = self.state.lock();
        let keep = state.reusable.len().min(REUSABLE_MAX);
        state.reusable.split_off(keep)
    }

    /// Returns the numbers of sealed and of reusable pages.
    #[cfg(test)]
    pub(crate) fn counts(&self) -> (usize, usize) {
        let state = self.state.lock();
        (state.sealed.len(), state.reusable.len())
    }
}
