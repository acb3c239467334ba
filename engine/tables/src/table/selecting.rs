//! A scan over a table that is too large for the cache, in which storage leaves out the columns and rows that nobody wants
//! ([`sextant_redo::excerpt`]). It orders excerpts of the leaves ahead of it that the cache lacks. One whose writers its snapshot does not
//! all see as committed is of no use: that leaf is read whole, and its older versions are found as always.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use sextant_pages::btree::Leaves;
use sextant_pages::buffer::Ordered;
use sextant_redo::PAGE_SIZE;
use sextant_redo::excerpt::{Excerpt, ROWS_END, Selection, row_from};

use super::ahead::REQUEST;
use super::{Table, row_key};
use crate::txn::{Outcome, Snapshot, TxId, TxnError};

/// Requests that are on their way: as many as keep the six nodes of a protection group at work.
const REQUESTS: usize = 8;
/// A leaf whose excerpt spares half of it earns a point, any other costs two. With so many a scan begins, and it has no more than eight
/// times that; without any it goes back to whole pages.
const CREDIT: usize = 2 * REQUEST;

/// Leaves that follow each other.
struct Stretch {
    ids: Range<u64>,
    /// About how many the table has.
    in_all: usize,
    excerpts: Ordered,
}

/// See the module.
pub(super) struct Selecting {
    pub(super) selection: Arc<Selection>,
    /// The rows for whose leaves nobody has asked.
    unasked: Range<u64>,
    coming: VecDeque<Stretch>,
    /// Those that the snapshot can use, in order.
    here: VecDeque<Excerpt>,
    credit: usize,
    /// Storage is asked for every leaf, whether or not that saves anything.
    pub(super) is_forced: bool,
}

impl Selecting {
    /// For the rows with these ids.
    pub(super) fn new(selection: Arc<Selection>, ids: Range<u64>, is_forced: bool) -> Selecting {
        let unasked = ids.start..ids.end.min(ROWS_END);
        Selecting {
            selection,
            unasked,
            coming: VecDeque::new(),
            here: VecDeque::new(),
            credit: CREDIT,
            is_forced,
        }
    }

    /// Whether most leaves of late were read whole after all, or nearly so.
    pub(super) fn is_vain(&self) -> bool {
        self.credit == 0 && !self.is_forced
    }

    /// The excerpt of the leaf that a row id belongs to; `None` where that is to be read from the cache. Ids ascend from call to call.
    pub(super) async fn excerpt_at(
        &mut self,
        table: &Table,
        snapshot: &Snapshot,
        id: u64,
    ) -> Result<Option<Excerpt>, TxnError> {
        self.ask(table).await?;
        while let Some(stretch) = self.coming.pop_front_if(|stretch| stretch.ids.start <= id) {
            self.receive(table, snapshot, stretch).await?;
            self.ask(table).await?;
        }
        while self.here.pop_front_if(|excerpt| excerpt.ids.end <= id).is_some() {}
        Ok(self.here.pop_front_if(|excerpt| excerpt.ids.start <= id))
    }

    async fn ask(&mut self, table: &Table) -> Result<(), TxnError> {
        let pool = &table.system.shared_pool();
        while self.coming.len() < REQUESTS && !self.unasked.is_empty() {
            let (from, end) = (row_key(self.unasked.start), row_key(self.unasked.end));
            let Leaves { pages, in_all, behind } =
                pool.run(|| table.tree.leaves_from(pool, (&from, Some(&end)), REQUEST)).await?;
            let next = behind.map(|key| row_from(&key)).filter(|next| *next > self.unasked.start);
            let ids = self.unasked.start..next.unwrap_or(ROWS_END);
            self.unasked.start = ids.end;
            let excerpts = match (self.is_forced, pages.is_empty()) {
                (false, _) => pool.order_excerpts(&pages, in_all, &self.selection),
                (true, false) => pool.order_all_excerpts(&pages, &self.selection),
                // The root of a small table is its only leaf.
                (true, true) => pool.order_all_excerpts(&[table.tree.root], &self.selection),
            };
            self.coming.push_back(Stretch { ids, in_all, excerpts });
        }
        Ok(())
    }

    async fn receive(
        &mut self,
        table: &Table,
        snapshot: &Snapshot,
        stretch: Stretch,
    ) -> Result<(), TxnError> {
        let (pool, mut whole) = (&table.system.shared_pool(), Vec::new());
        for (page, excerpt) in stretch.excerpts.arrive(pool).await {
            // A leaf may have left the tree since its parent named it, and its page be another's.
            let is_ours =
                |excerpt: &Excerpt| excerpt.root == table.tree.root && excerpt.ids.start < stretch.ids.end;
            match excerpt.filter(is_ours) {
                Some(excerpt) if sees_writers(table, snapshot, &excerpt).await? => {
                    self.count(excerpt.size() <= PAGE_SIZE / 2);
                    self.here.push_back(excerpt);
                }
                _ => {
                    self.count(false);
                    whole.push(page);
                }
            }
        }
        pool.read_ahead(&whole, stretch.in_all);
        Ok(())
    }

    fn count(&mut self, spares_half: bool) {
        self.credit =
            if spares_half { (self.credit + 1).min(8 * CREDIT) } else { self.credit.saturating_sub(2) };
    }
}

/// Whether all who wrote the newest versions of a leaf had committed when the snapshot was taken.
async fn sees_writers(table: &Table, snapshot: &Snapshot, excerpt: &Excerpt) -> Result<bool, TxnError> {
    let system = &table.system;
    for writer in excerpt.writers().map(TxId) {
        let outcome = match system.outcome_at_once(writer) {
            Some(outcome) => outcome,
            None => system.pool().run(|| system.outcome(writer)).await?,
        };
        if !matches!(outcome, Outcome::Committed(lsn) if lsn <= snapshot.lsn) {
            return Ok(false);
        }
    }
    Ok(true)
}
