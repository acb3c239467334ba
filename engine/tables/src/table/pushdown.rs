//! Pushdown for scans of tables that are too large for the cache: storage nodes remove unneeded columns and rows
//! ([`sextant_redo::excerpt`]). The scan requests filtered pages for the uncached leaves ahead of it. A filtered page is usable
//! only if the snapshot sees all its writers as committed. Otherwise the leaf is read whole, and older versions are found in the
//! usual way.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use sextant_pages::btree::UpcomingLeaves;
use sextant_pages::buffer::PageUsage;
use sextant_pages::buffer::PendingFilteredPages;
use sextant_redo::excerpt::{FilteredPage, ROWS_END, Selection, row_id_lower_bound};
use sextant_redo::{PAGE_SIZE, PageId};

use super::prefetch::REQUEST;
use super::{Table, row_key};
use crate::txn::{Outcome, Snapshot, TxId, TxnError};

/// The number of requests in flight, chosen to keep the six nodes of a protection group busy.
const REQUESTS: usize = 8;
/// The initial value of the score that decides whether pushdown pays off. A leaf that filtering shrinks by at least half adds one
/// point, and any other leaf subtracts two. The score is capped at eight times this value; at zero, the scan goes back to reading
/// whole pages.
const CREDIT: usize = 2 * REQUEST;

/// A request for the filtered pages of consecutive leaves.
struct Stretch {
    ids: Range<u64>,
    /// The estimated number of leaves in the table.
    in_all: usize,
    /// All leaves of the range, including those that were cached and therefore not requested.
    leaves: Vec<PageId>,
    excerpts: PendingFilteredPages,
    /// The same leaves with all their rows, if omitted rows are counted.
    unfiltered: Option<PendingFilteredPages>,
}

/// A filtered page and, if omitted rows are counted, the same version of the leaf with all its rows.
type Received = (FilteredPage, Option<FilteredPage>);

/// The state of a scan that reads pages filtered by storage.
pub(super) struct PushdownScan {
    pub(super) selection: Arc<Selection>,
    /// See [`TableScan::count_omitted_rows`](super::TableScan::count_omitted_rows).
    pub(super) all_rows: Option<Arc<Selection>>,
    /// The range of row ids for which no leaf pages have been requested from storage yet.
    unasked: Range<u64>,
    coming: VecDeque<Stretch>,
    /// The received filtered pages that the snapshot can use, in row id order.
    here: VecDeque<Received>,
    credit: usize,
    /// Whether to request every leaf from storage, even if that saves nothing.
    pub(super) is_forced: bool,
}

impl PushdownScan {
    /// Starts pushdown for a range of row ids.
    pub(super) fn new(selection: Arc<Selection>, ids: Range<u64>, is_forced: bool) -> PushdownScan {
        let unasked = ids.start..ids.end.min(ROWS_END);
        PushdownScan {
            selection,
            all_rows: None,
            unasked,
            coming: VecDeque::new(),
            here: VecDeque::new(),
            credit: CREDIT,
            is_forced,
        }
    }

    /// Whether pushdown should stop, because it saved little or nothing on most recent leaves.
    pub(super) fn is_ineffective(&self) -> bool {
        self.credit == 0 && !self.is_forced
    }

    /// Returns the filtered page of the leaf that contains row `id`, or `None` if the leaf must be read through the cache.
    /// Successive calls must pass ascending ids.
    pub(super) async fn excerpt_at(
        &mut self,
        table: &Table,
        snapshot: &Snapshot,
        id: u64,
    ) -> Result<Option<Received>, TxnError> {
        self.ask(table).await?;
        while let Some(stretch) = self.coming.pop_front_if(|stretch| stretch.ids.start <= id) {
            self.receive(table, snapshot, stretch).await?;
            self.ask(table).await?;
        }
        while self.here.pop_front_if(|(excerpt, _)| excerpt.ids.end <= id).is_some() {}
        Ok(self.here.pop_front_if(|(excerpt, _)| excerpt.ids.start <= id))
    }

    async fn ask(&mut self, table: &Table) -> Result<(), TxnError> {
        let pool = &table.system.shared_pool();
        while self.coming.len() < REQUESTS && !self.unasked.is_empty() {
            let (from, end) = (row_key(self.unasked.start), row_key(self.unasked.end));
            let UpcomingLeaves { pages, in_all, behind } =
                pool.run(|| table.tree.leaves_from(pool, (&from, Some(&end)), REQUEST)).await?;
            let next = behind.map(|key| row_id_lower_bound(&key)).filter(|next| *next > self.unasked.start);
            let ids = self.unasked.start..next.unwrap_or(ROWS_END);
            self.unasked.start = ids.end;
            let request = |selection: &Arc<Selection>| match (self.is_forced, pages.is_empty()) {
                (false, _) => pool.request_filtered_pages(&pages, in_all, selection),
                (true, false) => pool.request_all_filtered_pages(&pages, selection),
                // The table's root is its only leaf, so request the root page itself.
                (true, true) => pool.request_all_filtered_pages(&[table.tree.root], selection),
            };
            let (excerpts, unfiltered) = (request(&self.selection), self.all_rows.as_ref().map(request));
            self.coming.push_back(Stretch { ids, in_all, leaves: pages, excerpts, unfiltered });
        }
        Ok(())
    }

    async fn receive(
        &mut self,
        table: &Table,
        snapshot: &Snapshot,
        stretch: Stretch,
    ) -> Result<(), TxnError> {
        let (pool, mut whole) = (&table.system.shared_pool(), stretch.leaves);
        let mut unfiltered = HashMap::new();
        if let Some(pending) = stretch.unfiltered {
            unfiltered.extend(pending.wait(pool).await);
        }
        for (page, excerpt) in stretch.excerpts.wait(pool).await {
            PageUsage { filtered: 1, ..PageUsage::default() }.charge();
            // Check that the page is still the expected leaf: it may have been freed and reused since its
            // parent was read.
            let all: Option<FilteredPage> = unfiltered.remove(&page).flatten();
            let is_ours = |excerpt: &FilteredPage| {
                excerpt.root == table.tree.root
                    && excerpt.ids.start < stretch.ids.end
                    && (self.all_rows.is_none() || all.as_ref().is_some_and(|all| all.lsn == excerpt.lsn))
            };
            let excerpt = excerpt.filter(is_ours);
            match excerpt {
                Some(excerpt) if sees_writers(table, snapshot, &excerpt).await? => {
                    self.count(excerpt.size() <= PAGE_SIZE / 2);
                    self.here.push_back((excerpt, all));
                    whole.retain(|leaf| *leaf != page);
                }
                _ => self.count(false),
            }
        }
        // A leaf that was cached at the time of the request may have been evicted since.
        pool.prefetch(&whole, stretch.in_all);
        Ok(())
    }

    fn count(&mut self, spares_half: bool) {
        self.credit =
            if spares_half { (self.credit + 1).min(8 * CREDIT) } else { self.credit.saturating_sub(2) };
    }
}

/// Whether every transaction that wrote a newest row version in the leaf had committed when the snapshot was taken.
async fn sees_writers(table: &Table, snapshot: &Snapshot, excerpt: &FilteredPage) -> Result<bool, TxnError> {
    let system = &table.system;
    for writer in excerpt.writer_xids().map(TxId) {
        let outcome = match system.cached_outcome(writer) {
            Some(outcome) => outcome,
            None => system.pool().run(|| system.outcome(writer)).await?,
        };
        if !matches!(outcome, Outcome::Committed(lsn) if lsn <= snapshot.lsn) {
            return Ok(false);
        }
    }
    Ok(true)
}
