//! Allocates undo pages, lends them to transactions, and takes them back.
//!
//! The directory of the volume's undo pages is a tree in root slot [`RootSlots::UNDO`], with the page id (u64 BE) as key and an
//! empty value. In steady state the pages circulate, and the directory does not change. Temporary tables have local pages, which
//! are not listed.

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use foldhash::{HashMap, HashSet};
use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::{LOCAL_SHARED, RootSlots, is_local};
use sextant_redo::PageId;
use sextant_resources::sync::Mutex;

use super::page;
use crate::txn::DatabaseNumber;
use crate::txn::commit_table::rooted_tree;
use crate::txn::metrics::METRICS;
use crate::yielding;

/// The limits of the pool of empty pages, whose size follows the recent demand.
const POOL_MIN: usize = 8;
const POOL_MAX: usize = 512;
/// Beyond [`POOL_MIN`] partly filled pages, those that were not used for this many passes are given up.
const IDLE_PASSES: u64 = 8;

/// An undo page in use. Whatever needs its records holds a reference, and dropping the last one releases the page.
#[derive(Debug)]
pub(super) struct UndoPage {
    pub(super) id: PageId,
    /// Whether an earlier engine wrote the page.
    pub(super) is_inherited: bool,
    /// The offset of the first record that has not been surveyed.
    pub(super) surveyed: AtomicUsize,
    /// Whether the page is in [`State::written`].
    is_listed: AtomicBool,
    released: Arc<Mutex<Vec<PageId>>>,
}

impl Drop for UndoPage {
    fn drop(&mut self) {
        self.released.lock().push(self.id);
    }
}

/// The exclusive right to append to one undo page.
#[derive(Debug)]
pub(crate) struct UndoSlot {
    pub(super) page: Arc<UndoPage>,
    database: DatabaseNumber,
}

/// Partly filled pages, each with the pass in which it was last used. The last one is the most likely to be cached.
type OpenPages = Vec<(UndoSlot, u64)>;

#[derive(Debug, Default)]
struct State {
    /// The open pages by database and by whether they are local. Databases share none, so that a snapshot retains only its own.
    open: HashMap<(DatabaseNumber, bool), OpenPages>,
    empty: Vec<PageId>,
    /// The pages with records that the survey has not been told of.
    written: Vec<Arc<UndoPage>>,
    /// A decaying count of the pages that transactions have started.
    demand: usize,
    pass: u64,
}

impl State {
    fn list(&mut self, page: &Arc<UndoPage>) {
        if !page.is_listed.swap(true, Ordering::Relaxed) {
            self.written.push(page.clone());
        }
    }
}

/// The pool of undo pages.
pub(crate) struct UndoSpace {
    directory: Tree,
    state: Mutex<State>,
    released: Arc<Mutex<Vec<PageId>>>,
    /// The pages that this engine has allocated, until it has read the directory.
    own: Mutex<Option<HashSet<PageId>>>,
}

impl UndoSpace {
    /// Opens the undo space. The first survey reads the directory.
    pub(crate) async fn open(pool: &BufferPool) -> Result<UndoSpace, StorageError> {
        Ok(UndoSpace {
            directory: rooted_tree(pool, RootSlots::UNDO).await?,
            state: Mutex::default(),
            released: Arc::default(),
            own: Mutex::new(Some(HashSet::default())),
        })
    }

    fn in_use(&self, id: PageId, is_inherited: bool) -> Arc<UndoPage> {
        let (surveyed, is_listed) = (AtomicUsize::new(page::START), AtomicBool::new(false));
        Arc::new(UndoPage { id, is_inherited, surveyed, is_listed, released: self.released.clone() })
    }

    /// Acquires a partly filled page.
    pub(super) fn take_open(&self, database: DatabaseNumber, local: bool) -> Option<UndoSlot> {
        Some(self.state.lock().open.get_mut(&(database, local))?.pop()?.0)
    }

    /// Acquires an empty page, and allocates one if necessary.
    pub(super) async fn take_empty(
        &self,
        pool: &BufferPool,
        database: DatabaseNumber,
        local: bool,
    ) -> Result<UndoSlot, StorageError> {
        if !local {
            let mut state = self.state.lock();
            state.demand += 1;
            if let Some(id) = state.empty.pop() {
                return Ok(UndoSlot { page: self.in_use(id, false), database });
            }
        }
        let step = |mtr: &mut MiniTxn<'_>| {
            let handle = if local { mtr.allocate_beside(LOCAL_SHARED)? } else { mtr.allocate()? };
            page::format(mtr, handle);
            let id = mtr.page(handle);
            if !local {
                self.directory.edit(mtr, &id.0.to_be_bytes(), |_, _| Ok((Edit::Put(Vec::new()), ())))?;
                // The directory's leaf is still latched, so `adopt` cannot see the entry before this.
                if let Some(own) = &mut *self.own.lock() {
                    own.insert(id);
                }
            }
            Ok(id)
        };
        let (id, _) = pool.write(step).await?;
        METRICS.undo_pages.inc();
        Ok(UndoSlot { page: self.in_use(id, false), database })
    }

    /// Takes back a page that has room for other transactions.
    pub(super) fn give_back(&self, slot: UndoSlot) {
        let mut state = self.state.lock();
        state.list(&slot.page);
        let pass = state.pass;
        state.open.entry((slot.database, is_local(slot.page.id))).or_default().push((slot, pass));
    }

    /// Takes back a full page.
    pub(super) fn seal(&self, slot: UndoSlot) {
        self.state.lock().list(&slot.page);
    }

    /// Returns the pages that were handed back since the last call.
    pub(super) fn take_written(&self) -> Vec<Arc<UndoPage>> {
        let mut state = self.state.lock();
        state.written.iter().for_each(|page| page.is_listed.store(false, Ordering::Relaxed));
        std::mem::take(&mut state.written)
    }

    /// Takes over the pages that earlier engines left, unless that is done.
    pub(super) async fn adopt(&self, pool: &BufferPool) -> Result<(), StorageError> {
        if self.own.lock().is_none() {
            return Ok(());
        }
        let (mut listed, mut resume) = (Vec::new(), Resume::Continue(Bound::Unbounded));
        while let Resume::Continue(from) = resume {
            let before = listed.len();
            let step = || {
                listed.truncate(before);
                self.directory.scan_leaf(
                    pool,
                    from.as_ref().map(Vec::as_slice),
                    Direction::Forward,
                    &mut |key, _| {
                        listed.extend(key.first_chunk().map(|raw| PageId(u64::from_be_bytes(*raw))));
                        ControlFlow::Continue(())
                    },
                )
            };
            resume = pool.run(step).await?;
        }
        let Some(own) = self.own.lock().take() else { return Ok(()) };
        for id in listed.into_iter().filter(|id| !own.contains(id)) {
            METRICS.undo_pages.inc();
            self.state.lock().list(&self.in_use(id, true));
        }
        Ok(())
    }

    /// Releases the pages that the recent demand does not justify, and returns the number of empty pages to keep.
    fn shrink(&self) -> usize {
        let mut state = self.state.lock();
        let (wanted, pass) = (state.demand.clamp(POOL_MIN, POOL_MAX), state.pass);
        (state.demand, state.pass) = (wanted * 2 / 3, pass + 1);
        if state.open.values().map(Vec::len).sum::<usize>() > POOL_MIN {
            state.open.values_mut().for_each(|pages| pages.retain(|(_, used)| used + IDLE_PASSES > pass));
        }
        let keep = wanted.min(state.empty.len());
        self.released.lock().extend(state.empty.drain(keep..));
        wanted
    }

    /// Empties or frees the released pages, and returns their number.
    pub(super) async fn recycle(&self, pool: &BufferPool) -> Result<usize, StorageError> {
        // Until the directory has been read, it must not lose pages.
        if self.own.lock().is_some() {
            return Ok(0);
        }
        let wanted = self.shrink();
        let count = self.released.lock().len();
        for _ in 0..count {
            let Some(id) = self.released.lock().pop() else { break };
            let is_kept = !is_local(id) && self.state.lock().empty.len() < wanted;
            let key = id.0.to_be_bytes();
            let step = |mtr: &mut MiniTxn<'_>| {
                if is_kept {
                    return page::clear(mtr, id);
                }
                if !is_local(id) {
                    self.directory.edit(mtr, &key, |_, _| Ok((Edit::Remove, ())))?;
                }
                mtr.free(id)
            };
            pool.write(step).await.inspect_err(|_| self.released.lock().insert(0, id))?;
            if is_kept {
                self.state.lock().empty.push(id);
            } else {
                METRICS.undo_pages.dec();
            }
            yielding::yield_if_due_amortized().await;
        }
        Ok(count)
    }
}
