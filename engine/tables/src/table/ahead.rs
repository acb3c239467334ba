//! Reading ahead: a scan that finds leaves missing asks for those behind them before it needs them, more at a time the longer that
//! goes on. It asks again long before it is through, so that storage works while the scan does.

use std::collections::VecDeque;
use std::ops::Bound;

use sextant_pages::btree::{Leaves, Tree};
use sextant_pages::buffer::{BufferPool, Spot, Step};

use super::Table;
use crate::txn::{TransactionSystem, TxnError};

/// Leaves that are on their way, once a scan has shown that it reads on: at first, and at most.
const FIRST: usize = 4;
const MOST: usize = 256;
/// Leaves of one request. They can be read when it is answered, whatever becomes of the others.
pub(super) const REQUEST: usize = 64;
/// Leaves that a scan lies behind its reading before the cache may give up what it kept for the scan alone: whoever changes the rows that it
/// has found comes back to them.
const BEHIND: usize = 32;

/// How far a scan reads ahead.
#[derive(Debug, Default)]
pub(super) struct ReadAhead {
    /// How many leaves are asked for next; none until one was missing.
    leaves: usize,
    /// How many were asked for last, and how many of these are still to be read.
    asked: usize,
    unread: usize,
    /// Leaves that the cache keeps for this scan alone.
    guests: VecDeque<Spot>,
    /// The scan has shown that it reads on, in a table that is too large for the cache.
    pub(super) passes_by: bool,
    /// The first key that is not the scan's. What lies there is another scan's, which may be through with it.
    pub(super) end: Option<[u8; 8]>,
}

/// The leaves of a tree from a bound on, at most so many.
fn leaves_from(
    system: &TransactionSystem,
    tree: &Tree,
    (from, end): (&Bound<Vec<u8>>, Option<&[u8]>),
    most: usize,
) -> Leaves {
    let key: &[u8] = match from {
        Bound::Included(key) | Bound::Excluded(key) => key,
        Bound::Unbounded => &[],
    };
    // A node above them that is missing, or damaged, is met by who reads.
    tree.leaves_from(system.pool(), (key, end), most).unwrap_or_default()
}

impl ReadAhead {
    /// Reads the leaf at a bound by a step that has met a page which is not there. The first time nothing is asked for beside it: the
    /// scan may be one that needs a row.
    pub(super) async fn read<T>(
        &mut self,
        table: &Table,
        from: &Bound<Vec<u8>>,
        step: impl FnMut() -> Step<T> + Send,
    ) -> Result<T, TxnError> {
        if self.leaves > 0 {
            self.unread = 0;
            self.ask(table, from);
        }
        self.leaves = self.leaves.max(FIRST);
        Ok(table.system.pool().run(step).await?)
    }

    /// To be called before each leaf.
    pub(super) fn next(&mut self, table: &Table, from: &Bound<Vec<u8>>) {
        if self.unread == 0 {
            return;
        }
        self.unread -= 1;
        if self.asked - self.unread >= REQUEST.min(self.asked.div_ceil(2)) {
            self.ask(table, from);
        }
    }

    /// To be called behind each leaf.
    pub(super) fn passed(&mut self, pool: &BufferPool, guest: Option<Spot>) {
        self.guests.extend(guest);
        if self.guests.len() > BEHIND
            && let Some(first) = self.guests.pop_front()
        {
            pool.let_go(first);
        }
    }

    /// To be called at the end.
    pub(super) fn end(&mut self, pool: &BufferPool) {
        self.guests.drain(..).for_each(|guest| pool.let_go(guest));
    }

    /// Asks for the leaves behind those that were asked for.
    fn ask(&mut self, table: &Table, from: &Bound<Vec<u8>>) {
        let keys = (from, self.end.as_ref().map(|end| &end[..]));
        let Leaves { pages, in_all, .. } = leaves_from(&table.system, &table.tree, keys, self.leaves);
        for some in pages[self.unread.min(pages.len())..].chunks(REQUEST) {
            table.system.shared_pool().read_ahead(some, in_all);
        }
        (self.asked, self.unread) = (pages.len(), pages.len());
        self.passes_by |= self.leaves >= REQUEST && table.system.pool().is_too_small_for(in_all);
        self.leaves = (self.leaves * 2).min(MOST);
    }
}

/// The same for who goes through a whole tree.
#[derive(Debug, Default)]
pub(super) struct Passing {
    /// Leaves that were asked for and are still to be read.
    asked: usize,
}

impl Passing {
    /// To be called before each leaf.
    pub(super) fn next(&mut self, system: &TransactionSystem, tree: &Tree, from: &Bound<Vec<u8>>) {
        if self.asked <= REQUEST / 2 {
            // Not as a guest of the cache: rows are looked up again while their leaf is there.
            system.shared_pool().read_ahead(&leaves_from(system, tree, (from, None), REQUEST).pages, 0);
            self.asked = REQUEST;
        }
        self.asked -= 1;
    }
}
