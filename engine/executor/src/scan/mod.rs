//! Sequential scans and index scans of a table, optionally with row locking.

mod btree;
mod ctid;
pub(crate) mod decode;
mod discarded;
pub(crate) mod lookup;
mod method;
pub(crate) mod prefetch;
pub(crate) mod range;
mod row_ids;
mod sample;
mod sequential;
mod skip;

use std::sync::Arc;

use btree::IndexState;
use ctid::CtidColumn;
pub(crate) use ctid::row_id_in;
use decode::{decode, decode_newest};
use discarded::{DiscardedRows, narrowed};
use method::MethodScan;
use range::ranges;
use row_ids::RowIdScan;
use sequential::Reading;
pub(crate) use sequential::test_first_rows;
use sextant_catalog::RowBatch;
use sextant_expr::rel::RowLocking;
use sextant_expr::{Expr, KeyCx};
use sextant_pages::btree::{Direction, PositionHint};
use sextant_planner::{AccessPath, IndexAccess, KeyValues, NodeCounter, Scan};
use sextant_tables::stats::RelationCounter;
use sextant_tables::table::{RowId, TableScan};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::lock::lock_row;
use super::{EpqTuple, ExecCx};
use crate::limit::RowLimit;
use crate::postponed_error::BatchStart;

/// The number of rows in an index scan's first batch. Batches then grow up to `ROWS_MAX`, so little is wasted when few rows are
/// needed.
pub(super) const FIRST_ROWS: usize = 16;
pub(super) const ROWS_MAX: usize = 256;
/// A batch ends once this many bytes of out-of-line values have been fetched.
pub(super) const FETCH_MAX: usize = 1 << 20;

/// In scattered row lookups, the first CPU prefetch for a row is issued this many rows ahead.
const FAR: usize = 6;
/// The second CPU prefetch for a row is issued this many rows ahead.
const SOON: usize = 3;

/// The cost of one index lookup, as the number of rows that a sequential scan reads and filters in the same time.
pub(super) const ROWS_PER_LOOKUP: u64 = 16;
/// An array with at most this many elements always uses index lookups, whatever the table's size.
const ALWAYS_FEW: usize = 16;

/// The executor node that scans a table.
pub struct Scanner {
    scan: Arc<Scan>,
    state: State,
    /// The row ids of the last batch.
    pub batch_row_ids: Vec<RowId>,
    /// The ids of matching rows that are not locked yet, in reverse order.
    unlocked: Vec<RowId>,
    /// The extra filter set by [`Scanner::hint_filter`].
    wanted: Option<Expr>,
    /// The number of rows that the consumer probably needs, if it has said so.
    first_rows: Option<usize>,
    /// The row that was returned before the index scan started, and that the scan will find first.
    returned_row: Option<RowId>,
    discarded: Option<Box<DiscardedRows>>,
    /// Whether the scan has been rescanned, and so is likely to run again.
    is_repeated: bool,
    /// The state of the previous index scan, whose buffers the next one takes over.
    spare: Option<Box<IndexState>>,
    /// The LIMIT above, if it allows an approximate search.
    pub(super) row_limit: Option<RowLimit>,
    /// The rows that an index-only scan has fetched from the table.
    pub(super) fetched_rows: u64,
    /// The state of the `ctid` column, once the scan has started and if it has one.
    ctids: Option<Box<CtidColumn>>,
    bytes: Vec<u8>,
}

enum State {
    Start,
    Table(Box<Reading>),
    Index(Box<IndexState>),
    Method(Box<MethodScan>),
    RowIds(Box<RowIdScan>),
    /// The error that follows the last batch.
    Failed(SqlError),
    Done,
}

/// Whether the transaction has locked a partitioned table for a query, but not the partition that `scan` reads.
fn lacks_partition_lock(scan: &Scan, cx: &ExecCx<'_>) -> bool {
    use sextant_tables::txn::TableLock::{
        AccessShare, Exclusive, RowExclusive, RowShare, Share, ShareRowExclusive, ShareUpdateExclusive,
    };
    let (Some(_), Some(view)) = (&scan.table.partition_of, cx.ctx.catalog_snapshot()) else { return false };
    let holds = |oid: u32, mode| cx.txn.has_recently_locked(&[(oid, mode)]);
    let modes =
        [AccessShare, RowShare, RowExclusive, ShareUpdateExclusive, Share, ShareRowExclusive, Exclusive];
    let is_exempt = cx.db.is_replica() || view.present().is_some() || !cx.epq_rows.is_empty();
    !is_exempt
        && !modes.into_iter().any(|mode| holds(scan.table.oid, mode))
        && view.partition_ancestors(scan.table.oid).into_iter().any(|oid| holds(oid, AccessShare))
}

impl Scanner {
    pub fn new(scan: Arc<Scan>) -> Scanner {
        let (ids, unlocked, bytes) = (Vec::new(), Vec::new(), Vec::new());
        Scanner {
            scan,
            state: State::Start,
            batch_row_ids: ids,
            unlocked,
            wanted: None,
            first_rows: None,
            returned_row: None,
            discarded: None,
            is_repeated: false,
            spare: None,
            row_limit: None,
            fetched_rows: 0,
            ctids: None,
            bytes,
        }
    }

    /// Returns to the start, without any hints. The buffers are kept.
    pub(super) fn rescan(&mut self) {
        self.batch_row_ids.clear();
        self.unlocked.clear();
        self.ctids = None;
        (self.is_repeated, self.wanted, self.discarded) = (true, None, None);
        (self.first_rows, self.returned_row, self.row_limit) = (None, None, None);
        self.end_run(State::Start);
    }

    fn end_run(&mut self, next: State) {
        if let State::Index(index) = std::mem::replace(&mut self.state, next)
            && self.is_repeated
        {
            self.spare = Some(index);
        }
    }

    /// Hints that the consumer discards rows that fail `condition`. Such rows may still be returned, because only sequential scans
    /// without row locking use the hint.
    pub(super) fn hint_filter(&mut self, condition: Expr) {
        if let State::Table(reading) = &mut self.state
            && self.scan.locking.is_none()
            && !self.scan.outputs_ctid()
        {
            reading.compile_filter_again();
            self.wanted = Some(condition);
        }
    }

    /// Hints that the consumer probably needs only `count` rows.
    pub(super) fn hint_row_count(&mut self, count: usize) {
        self.first_rows = Some(count);
    }

    /// Hints that the consumer reads only these columns. A sequential scan then does not decode the others.
    pub(super) fn hint_used_columns(&mut self, used: Vec<usize>) {
        let scan = &*self.scan;
        if !matches!((&self.state, &scan.access, scan.locking), (State::Start, AccessPath::Table, None)) {
            return;
        }
        self.scan = Arc::new(narrowed(scan, used));
    }

    /// See [`Node::hint_discarded_rows`](crate::Node::hint_discarded_rows).
    pub(super) fn hint_discarded_rows(&mut self, count: usize, used: Vec<usize>) {
        if matches!(self.state, State::Start) && self.scan.locking.is_none() && !self.scan.outputs_ctid() {
            self.discarded = Some(Box::new(DiscardedRows::new(&self.scan, count, used)));
        }
    }

    pub(super) fn is_exhausted(&self) -> bool {
        matches!(self.state, State::Done)
            && self.unlocked.is_empty()
            && !self.ctids.as_ref().is_some_and(|ctids| ctids.holds_rows())
    }

    pub(super) fn scan(&self) -> &Scan {
        &self.scan
    }

    /// Returns the scan's plan if it can feed a vectorized pipeline, which needs an unstarted sequential scan without row locking.
    pub(super) fn vectorizable_scan(&self, cx: &ExecCx<'_>) -> Option<Arc<Scan>> {
        let is_whole = matches!((&self.state, &self.scan.access), (State::Start, AccessPath::Table));
        (is_whole && !self.scan.outputs_row_id && self.scan.locking.is_none() && cx.epq_rows.is_empty())
            .then(|| self.scan.clone())
    }

    /// Restricts the scan to these half-open ranges of row ids.
    pub(super) fn read_parts(&mut self, parts: Vec<(RowId, RowId)>, cx: &ExecCx<'_>) {
        let mut parts = parts.into_iter();
        self.state = match parts.next() {
            None => State::Done,
            Some((from, end)) => {
                let scan = TableScan::for_range(cx.snapshot.clone(), from, end);
                State::Table(Box::new(Reading::new(scan).followed_by(parts)))
            }
        };
    }

    /// Returns the next batch of rows that pass the filter, and puts their row ids in `batch_row_ids`.
    pub async fn next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        debug_assert!(
            !matches!(self.state, State::Start) || !lacks_partition_lock(&self.scan, cx),
            "partition {} is read without a lock",
            self.scan.table.name
        );
        match self.scan.locking {
            _ if self.scan.outputs_ctid() => Box::pin(self.next_with_ctids(cx)).await,
            Some(locking) => Box::pin(self.next_locked(cx, locking)).await,
            None => {
                let batch = self.next_unlocked(cx).await?;
                if let (Some(discarded), Some(batch)) = (&mut self.discarded, &batch) {
                    discarded.advance(batch.len());
                }
                Ok(batch)
            }
        }
    }

    async fn next_with_ctids(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            let found = match self.scan.locking {
                Some(locking) => self.next_locked(cx, locking).await?,
                None => self.next_unlocked(cx).await?,
            };
            let (ctids, ids) = (self.ctids.get_or_insert_default(), &mut self.batch_row_ids);
            ids.clear();
            let Some(rows) = found else {
                let mut rest = RowBatch::new(self.scan.width());
                ctids.release(ids, &mut rest);
                return Ok((!rest.is_empty()).then_some(rest));
            };
            ids.extend(rows.rows().filter_map(|row| row.last().and_then(row_id_in)));
            let due = ctids.fill(&self.scan, (ids, rows), cx).await?;
            if !due.is_empty() {
                return Ok(Some(due));
            }
        }
    }

    async fn next_unlocked(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            match &mut self.state {
                State::Start if !cx.epq_rows.is_empty() => {
                    self.state = State::Done;
                    return Box::pin(epq_row(&self.scan, cx)).await;
                }
                State::Start
                    if let Some(rows) = lookup::all_rows(
                        &self.scan,
                        self.first_rows.is_some(),
                        cx,
                        &mut self.batch_row_ids,
                    ) =>
                {
                    self.state = State::Done;
                    yielding::yield_if_due_amortized().await;
                    return Ok((!rows.is_empty()).then_some(rows));
                }
                State::Start
                    if (self.first_rows, self.returned_row) == (Some(1), None)
                        && let Some((id, row)) = lookup::first_row(&self.scan, cx) =>
                {
                    (self.returned_row, self.first_rows) = (Some(id), Some(2));
                    self.batch_row_ids.push(id);
                    yielding::yield_if_due_amortized().await;
                    return Ok(Some(row));
                }
                State::Start
                    if let Some(state) = start_plain(&self.scan, self.first_rows, &mut self.spare, cx) =>
                {
                    self.state = state
                }
                State::Start => {
                    self.state = Box::pin(start(&self.scan, (self.first_rows, self.row_limit), cx)).await?
                }
                State::Table(reading) => {
                    yielding::yield_if_due().await;
                    if reading.is_used_up()
                        && !Box::pin(reading.next(&self.scan, self.wanted.as_ref(), cx)).await?
                    {
                        self.state = State::Done;
                        continue;
                    }
                    // The filter is not evaluated beyond the rows that the consumer needs.
                    let most = self.first_rows.filter(|rows| *rows > 0).unwrap_or(usize::MAX);
                    let (began, mut rows) = (BatchStart::now(cx), RowBatch::new(self.scan.width()));
                    let (discarded, found) =
                        (self.discarded.as_deref(), (&mut self.batch_row_ids, &mut rows));
                    let taken = reading.take(&self.scan, discarded, found, most, cx).await;
                    if let Err(error) = taken {
                        rows.truncate(self.batch_row_ids.len());
                        self.state = State::Failed(began.postpone(error, &rows, cx)?);
                    }
                    self.first_rows = self.first_rows.map(|wanted| wanted.saturating_sub(rows.len()));
                    if !rows.is_empty() {
                        return Ok(Some(rows));
                    }
                }
                State::Index(_) | State::Method(_) | State::RowIds(_) => {
                    let (scan, mut out) = (&*self.scan, RowBatch::new(self.scan.width()));
                    self.batch_row_ids.clear();
                    let (bytes, found) = (&mut self.bytes, (&mut self.batch_row_ids, &mut out));
                    let began = BatchStart::now(cx);
                    let has_more = match (&mut self.state, &scan.access) {
                        (State::Index(index), _) => {
                            let has_more =
                                index.fill(scan, self.discarded.as_deref(), cx, bytes, found).await;
                            self.fetched_rows += index.take_fetched_rows();
                            has_more
                        }
                        (State::Method(finder), AccessPath::Method(access)) => {
                            Box::pin(finder.fill(scan, access, cx, bytes, found)).await
                        }
                        (State::RowIds(listed), _) => Box::pin(listed.fill(scan, cx, bytes, found)).await,
                        _ => Ok(false),
                    };
                    match has_more {
                        Ok(true) => {}
                        Ok(false) => self.end_run(State::Done),
                        Err(error) => {
                            out.truncate(self.batch_row_ids.len());
                            self.state = State::Failed(began.postpone(error, &out, cx)?);
                        }
                    }
                    if self.returned_row.take_if(|id| self.batch_row_ids.first() == Some(&*id)).is_some() {
                        self.batch_row_ids.remove(0);
                        out.skip(1);
                    }
                    if !out.is_empty() {
                        return Ok(Some(out));
                    }
                }
                State::Failed(error) => return Err(error.clone()),
                State::Done => return Ok(None),
            }
        }
    }

    /// Locks and returns one row at a time, so that LIMIT locks no more rows than it returns (unless a sort lies in between).
    async fn next_locked(&mut self, cx: &mut ExecCx<'_>, locking: RowLocking) -> SqlResult<Option<RowBatch>> {
        loop {
            while let Some(id) = self.unlocked.pop() {
                let mut row = RowBatch::new(self.scan.width());
                if lock(&self.scan, cx, locking, id, &mut self.bytes, &mut row).await? {
                    self.batch_row_ids.clear();
                    self.batch_row_ids.push(id);
                    return Ok(Some(row));
                }
            }
            if self.next_unlocked(cx).await?.is_none() {
                return Ok(None);
            }
            self.unlocked.clear();
            self.unlocked.extend(self.batch_row_ids.iter().rev());
        }
    }
}

/// Starts the commonest scans without a future. Returns `None` if [`start`] has more to do, or an error to raise.
fn start_plain(
    scan: &Scan,
    first_rows: Option<usize>,
    spare: &mut Option<Box<IndexState>>,
    cx: &ExecCx<'_>,
) -> Option<State> {
    match &scan.access {
        _ if scan.table.materialized.is_some() => None,
        AccessPath::Table => Some(State::Table(Box::new(Reading::new(TableScan::new(cx.snapshot.clone()))))),
        AccessPath::Index(access) if scan.access.waiting_keys().is_empty() => {
            let ranges = ranges(access, &KeyCx::new(cx.eval_context())).ok()?;
            Some(State::Index(IndexState::new(access, false, ranges, first_rows).in_place_of(spare.take())))
        }
        _ => None,
    }
}

async fn start(
    scan: &Scan,
    (first_rows, row_limit): (Option<usize>, Option<RowLimit>),
    cx: &mut ExecCx<'_>,
) -> SqlResult<State> {
    if scan.table.materialized.as_ref().is_some_and(|of| !of.populated) {
        let message = format!("materialized view \"{}\" has not been populated", scan.table.name);
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
            .hint("Use the REFRESH MATERIALIZED VIEW command."));
    }
    let waiting = scan.access.waiting_keys();
    let keys = match waiting.is_empty() {
        true => KeyCx::new(cx.eval_context()),
        false if Box::pin(is_ruled_out(scan, cx)).await? => return Ok(State::Done),
        false => cx.scan_keys(waiting).await?,
    };
    if let AccessPath::Method(access) = &scan.access
        && let Some(finder) =
            Box::pin(MethodScan::start(scan, access, (first_rows, row_limit), &keys, cx)).await?
    {
        return Ok(State::Method(Box::new(finder)));
    }
    if let AccessPath::RowIdRange(range) = &scan.access
        && let Some(ids) = range.row_ids(&|bound| keys.value(bound).ok().map(std::borrow::Cow::into_owned))
    {
        let rows = || TableScan::for_range(cx.snapshot.clone(), RowId(ids.start), RowId(ids.end));
        return Ok(if ids.is_empty() { State::Done } else { State::Table(Box::new(Reading::new(rows()))) });
    }
    if matches!(scan.access, AccessPath::Union { .. } | AccessPath::RowIds(_))
        && let Some(listed) = Box::pin(RowIdScan::start(scan, &keys, cx)).await?
    {
        return Ok(State::RowIds(Box::new(listed)));
    }
    let few =
        matches!(scan.access, AccessPath::Adaptive(..)) && Box::pin(prefers_lookups(scan, &keys)).await?;
    if !few && !matches!(scan.access, AccessPath::Table | AccessPath::Index(_)) {
        cx.count(NodeCounter::Fallbacks, 1);
    }
    let Some(access) = index(scan, few) else {
        return Ok(State::Table(Box::new(Reading::new(TableScan::new(cx.snapshot.clone())))));
    };
    let ranges = match ranges(access, &keys) {
        Err(_) if Box::pin(is_ruled_out(scan, cx)).await? => return Ok(State::Done),
        ranges => ranges?,
    };
    Ok(State::Index(Box::new(IndexState::new(access, few, ranges, first_rows))))
}

/// Whether a row-independent condition is false, so that no row can match. Such a condition may guard the lookup value, as in `$1
/// ~ '^\d+$' AND id = $1::int`.
async fn is_ruled_out(scan: &Scan, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    let Some(Expr::And(conditions)) = &scan.filter else { return Ok(false) };
    for condition in conditions {
        if condition.is_runtime_constant() && !cx.is_true(condition, &[]).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a list of lookup values is short enough for index lookups to beat the alternative access path.
async fn prefers_lookups(scan: &Scan, keys: &KeyCx<'_>) -> SqlResult<bool> {
    let AccessPath::Adaptive(access, _) = &scan.access else { return Ok(false) };
    let few = match access.many_values() {
        Some(KeyValues::Subquery(n)) => keys.eval.subquery_values(*n)?.retained_values().map(<[Datum]>::len),
        Some(KeyValues::Values(values)) => Some(values.len()),
        Some(KeyValues::Elements(array)) => {
            let count = keys.value(array)?.as_array().map_or(0, |array| array.items.len());
            if count <= ALWAYS_FEW {
                return Ok(true);
            }
            Some(count)
        }
        Some(KeyValues::Null | KeyValues::Each) | None => None,
    };
    let Some(few) = few else { return Ok(false) };
    let rows = scan.table.store.row_count_upper_bound().await?;
    Ok((few as u64).saturating_mul(ROWS_PER_LOOKUP) <= rows)
}

/// Returns the index access to use, or `None` for a sequential scan.
fn index(scan: &Scan, few: bool) -> Option<&IndexAccess> {
    match &scan.access {
        AccessPath::Index(access) => Some(access),
        AccessPath::Adaptive(access, _) if few => Some(access),
        AccessPath::Adaptive(_, otherwise) => match &**otherwise {
            AccessPath::Index(access) => Some(access),
            _ => None,
        },
        _ => None,
    }
}

fn direction(access: &IndexAccess) -> Direction {
    if access.is_backward { Direction::Backward } else { Direction::Forward }
}

/// Appends a row to `out` if it is visible and passes the filter. Returns the number of bytes fetched for its out-of-line values.
async fn fetch_row(
    scan: &Scan,
    cx: &mut ExecCx<'_>,
    (id, near): (RowId, &mut PositionHint),
    bytes: &mut Vec<u8>,
    out: &mut RowBatch,
) -> SqlResult<Option<usize>> {
    if !scan.table.store.get_with_hint(cx.snapshot, id, near, bytes).await? {
        return Ok(None);
    }
    scan.table.store.stats.table.add(RelationCounter::RowsFetched, 1);
    if cx.statistics.is_some()
        && let AccessPath::Method(access) = &scan.access
        && Box::pin(decode::fails_recheck(scan, access, (id, &bytes[..]), cx)).await?
    {
        cx.count(NodeCounter::RemovedByRecheck, 1);
        return Ok(None);
    }
    decode(scan, scan.filter.as_ref(), id, bytes, cx, out).await
}

/// Returns the row that replaces this table during an EvalPlanQual recheck.
async fn epq_row(scan: &Scan, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
    let stands_in = cx.epq_rows.iter().find(|instead| instead.alias == scan.alias);
    // Partitions and child tables share an alias, so also check that the row belongs to this table.
    let Some(EpqTuple::Version(Some((table, id, bytes)))) = stands_in.map(|instead| &instead.row) else {
        return Ok(None);
    };
    if *table != scan.table.oid {
        return Ok(None);
    }
    let mut out = RowBatch::new(scan.width());
    Ok(decode_newest(scan, *id, bytes, cx, &mut out).await?.then_some(out))
}

/// Locks a row and decodes its newest version, if it still passes the filter.
async fn lock(
    scan: &Scan,
    cx: &mut ExecCx<'_>,
    locking: RowLocking,
    id: RowId,
    bytes: &mut Vec<u8>,
    out: &mut RowBatch,
) -> SqlResult<bool> {
    match lock_row(cx, &scan.table, locking, id, bytes).await? {
        Some(true) => Box::pin(decode_newest(scan, id, bytes, cx, out)).await,
        // This version has passed the filter.
        Some(false) => Ok(decode(scan, None, id, bytes, cx, out).await?.is_some()),
        None => Ok(false),
    }
}
