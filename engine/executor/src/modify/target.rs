//! Finds and locks the target rows of UPDATE, DELETE and MERGE, and rechecks rows that were concurrently updated.

use std::sync::Arc;

use sextant_catalog::{RowBatch, TableInfo, stored};
use sextant_expr::Expr;
use sextant_planner::{Instrumentation, NodeStatistics, Plan, Scan, SemiJoinRecheck};
use sextant_query::bind::{ForeignKeyGraph, TargetRowSource};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, TxnError};
use sextant_values::{Datum, SqlError, SqlResult};

use super::leaves::{LeafTable, TargetLeafTables};
use super::self_modified::check_own_change;
use crate::ExecCx;
use crate::instrument::measured;
use crate::node::Node;
use crate::scan::{Scanner, decode, row_id_in};

/// The plan that finds the target rows of UPDATE, DELETE or MERGE.
#[derive(Debug)]
pub enum TargetRows {
    /// A scan of the target table alone.
    Scan(Arc<Scan>, SemiJoinRecheck),
    /// WHERE CURRENT OF: the row of the target table on which the named cursor is positioned.
    /// The scan is only shown by EXPLAIN. The condition is that of policies and views.
    Current(Arc<Scan>, String, Option<Expr>),
    /// A plan that returns the target's columns, the row id and any extra columns. The expression over those columns
    /// rechecks a concurrently updated row.
    Joined(Plan, Option<Expr>, TargetRowExtraColumns, SemiJoinRecheck),
}

/// Describes the extra columns that follow a target row and its id.
#[derive(Debug, Clone, Copy)]
pub struct TargetRowExtraColumns {
    /// Whether there is a column with the OID of the row's partition or child table.
    table: bool,
    /// Whether there are columns from the FROM or USING clause.
    others: bool,
}

/// A running search for target rows.
pub enum TargetRowReader {
    Scan(Box<Scanner>, Option<Arc<NodeStatistics>>),
    Joined(Node, usize, bool),
    /// WHERE CURRENT OF. The cursor name becomes `None` once its row has been returned.
    Current(Arc<TableInfo>, Option<String>, Option<Expr>),
}

impl TargetRows {
    /// Plans the search for target rows. Out-of-line values and joined columns are fetched only if they are in `looked_at`; `None`
    /// fetches all.
    pub fn new(
        table: &Arc<TableInfo>,
        found: TargetRowSource,
        looked_at: Option<&[usize]>,
        rewrites: RewriteMode,
    ) -> TargetRows {
        let scan = |table: Arc<TableInfo>, alias, filter, mut fetched: Vec<usize>| {
            let all: Vec<usize> = (0..table.columns.len()).collect();
            fetched.extend(looked_at.unwrap_or(&all));
            sextant_planner::plan_target_scan(table, alias, filter, &fetched, rewrites)
        };
        match found {
            TargetRowSource::SingleTable { alias, filter, semi_joins, has_hidden_rows } => {
                let table = if has_hidden_rows { table.with_hidden_rows() } else { table.clone() };
                TargetRows::Scan(scan(table, alias, filter, semi_joins.columns().collect()), semi_joins)
            }
            TargetRowSource::CurrentOf { cursor, alias, filter } => {
                TargetRows::Current(scan(table.clone(), alias, None, Vec::new()), cursor, filter)
            }
            TargetRowSource::Joined { rel, mut condition, semi_joins, divided } => {
                let mut columns: Vec<usize> = looked_at.map(<[usize]>::to_vec).unwrap_or_default();
                condition.iter().for_each(|condition| condition.collect_columns(&mut columns));
                columns.extend(semi_joins.columns());
                let own = table.columns.len();
                condition.iter_mut().for_each(|condition| reject_ctid_matches(condition, own));
                // The target's columns are followed by the row id and, with partitions or child tables, the table OID.
                let last = own + usize::from(divided);
                let needed = |n| n <= last || looked_at.is_none() || columns.contains(&n);
                let needed = (0..rel.width()).map(needed).collect();
                let beside = TargetRowExtraColumns { table: divided, others: rel.width() > last + 1 };
                TargetRows::Joined(
                    sextant_planner::plan_for_needed_columns(rel, needed, rewrites),
                    condition,
                    beside,
                    semi_joins,
                )
            }
        }
    }

    /// Whether a join may return the same target row more than once.
    pub(crate) fn may_repeat(&self) -> bool {
        matches!(self, TargetRows::Joined(_, _, beside, _) if beside.others)
    }

    pub fn open_reader(&self, table: &TableInfo, watch: Option<&Instrumentation>) -> TargetRowReader {
        match self {
            TargetRows::Scan(scan, _) => {
                let seen = watch.map(|watch| watch.node_statistics(Arc::as_ptr(scan).addr()));
                seen.iter().for_each(|seen| seen.begin_loop());
                TargetRowReader::Scan(Box::new(Scanner::new(scan.clone())), seen)
            }
            TargetRows::Current(scan, cursor, filter) => {
                TargetRowReader::Current(scan.table.clone(), Some(cursor.clone()), filter.clone())
            }
            TargetRows::Joined(plan, _, beside, _) => {
                TargetRowReader::Joined(Node::instrumented(plan, watch), table.columns.len(), beside.table)
            }
        }
    }

    /// Rechecks the newest version of a row, and returns it with the previously joined columns. Returns `None` if it no longer
    /// satisfies the condition.
    async fn recheck(
        &self,
        leaf: &LeafTable,
        version: (RowId, &[u8]),
        seen: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let Some(row) = self.newest(leaf, version, seen, cx).await? else { return Ok(None) };
        let (TargetRows::Scan(_, semi_joins) | TargetRows::Joined(.., semi_joins)) = self else {
            return Ok(Some(row));
        };
        let holds = cx.matches_same_rows(semi_joins, &row, seen).await?;
        Ok(holds.then_some(row))
    }

    /// Decodes the newest version of a row, and returns it if it satisfies the condition by itself.
    async fn newest(
        &self,
        leaf: &LeafTable,
        (id, bytes): (RowId, &[u8]),
        seen: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let condition = match self {
            TargetRows::Scan(scan, _) => {
                let mut newest = RowBatch::new(seen.len());
                let is_meant = decode::decode_newest(scan, id, bytes, cx, &mut newest).await?;
                return Ok(is_meant.then(|| newest.row(0).to_vec()));
            }
            TargetRows::Joined(_, condition, ..) | TargetRows::Current(_, _, condition) => condition,
        };
        let mut row = leaf.to_target_layout(decode_newest(&leaf.table, id, bytes, cx).await?);
        let id_column = row.len();
        row.extend_from_slice(&seen[id_column..]);
        row[id_column] = Datum::Int8(leaf.table.store.working_ctid(cx.txn, cx.snapshot, id).await?);
        if_meets(row, condition.as_ref(), cx).await
    }
}

/// Returns the row if it meets the condition.
async fn if_meets(
    row: Vec<Datum>,
    condition: Option<&Expr>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    let is_meant = match condition {
        Some(condition) => cx.is_true(condition, &row).await?,
        None => true,
    };
    Ok(is_meant.then_some(row))
}

impl TargetRowReader {
    /// Lets a scan skip the columns that the statement does not look at, which only an UPDATE needs.
    pub(super) fn skip_unread_columns(&mut self) {
        if let TargetRowReader::Scan(scanner, _) = self {
            let is_read = &scanner.scan().detoasted_columns;
            let read = (0..is_read.len()).filter(|n| is_read[*n]).collect();
            scanner.hint_used_columns(read);
        }
    }

    /// Returns the next batch, and fills `ids` with each row's leaf index and row id. An entry is `None` where an outer join found
    /// no target row.
    pub async fn next_batch(
        &mut self,
        leaves: &TargetLeafTables,
        cx: &mut ExecCx<'_>,
        ids: &mut Vec<Option<(usize, RowId)>>,
    ) -> SqlResult<Option<RowBatch>> {
        ids.clear();
        match self {
            TargetRowReader::Scan(scanner, seen) => {
                let rows = match seen {
                    None => scanner.next_batch(cx).await?,
                    Some(seen) => {
                        let mut cx = ExecCx { statistics: Some(&**seen), ..cx.reborrow() };
                        Box::pin(measured(seen, scanner.next_batch(&mut cx))).await?
                    }
                };
                ids.extend(scanner.batch_row_ids.iter().map(|id| Some((0, *id))));
                Ok(rows)
            }
            TargetRowReader::Current(table, cursor, filter) => {
                let Some(cursor) = cursor.take() else { return Ok(None) };
                let Some((oid, id)) = current_row(cx, &cursor, table, leaves)? else { return Ok(None) };
                let at = leaves.open(oid, cx).await?;
                let (leaf, mut bytes) = (leaves.get(at), Vec::new());
                if !leaf.table.store.get(cx.snapshot, id, &mut bytes).await? {
                    return Ok(None);
                }
                let mut row = leaf.to_target_layout(decode_newest(&leaf.table, id, &bytes, cx).await?);
                let ctid =
                    leaf.table.store.visible_ctids(cx.snapshot, &[id], &mut Default::default()).await?[0];
                row.extend([Datum::Int8(ctid), Datum::Int8(leaf.table.oid.into())]);
                let mut found = RowBatch::new(row.len());
                if let Some(row) = if_meets(row, filter.as_ref(), cx).await? {
                    found.push(row);
                    ids.push(Some((at, id)));
                }
                Ok(Some(found))
            }
            TargetRowReader::Joined(node, at, divided) => {
                let Some(rows) = node.next_boxed(cx).await? else { return Ok(None) };
                for row in rows.rows() {
                    let leaf = match row[*at + 1..].first().and_then(Datum::as_i64).filter(|_| *divided) {
                        Some(oid) => leaves.open(oid as u32, cx).await?,
                        None => 0,
                    };
                    ids.push(row_id_in(&row[*at]).map(|id| (leaf, id)));
                }
                Ok(Some(rows))
            }
        }
    }
}

/// Rewrites a recheck condition so that equality tests on the target's `ctid` (column `id`) are false. Comparing
/// the values could be wrong, because a `ctid` can recur after several updates. As in PostgreSQL,
/// `DELETE ... WHERE ctid IN (SELECT ctid ... WHERE expired)` skips a row that was updated concurrently. A
/// correlated subquery that reads the `ctid` receives the largest possible value instead.
fn reject_ctid_matches(condition: &mut Expr, id: usize) {
    match condition {
        Expr::And(parts) | Expr::Or(parts) => parts.iter_mut().for_each(|part| reject_ctid_matches(part, id)),
        Expr::Not(inner) if matches!(**inner, Expr::SubPlan(_)) => reject_ctid_matches(inner, id),
        Expr::SubPlan(subquery) => {
            let moved = subquery.outer_refs.iter_mut().filter(|arg| **arg == Expr::Column(id));
            moved.for_each(|arg| *arg = Expr::Const(Datum::Int8(i64::MAX)));
        }
        _ if condition.requires_equality_on(id) => *condition = Expr::Const(Datum::Bool(false)),
        _ => {}
    }
}

/// Returns the leaf's OID and the id of the row on which a cursor is positioned, or `None` if that row is in another partition or child
/// table than those of the target.
fn current_row(
    cx: &ExecCx<'_>,
    cursor: &str,
    table: &TableInfo,
    leaves: &TargetLeafTables,
) -> SqlResult<Option<(u32, RowId)>> {
    const INVALID_CURSOR_NAME: &str = "34000";
    const INVALID_CURSOR_STATE: &str = "24000";
    let Some(info) = cx.routines.cursor(cx.txn, cursor) else {
        return Err(SqlError::new(INVALID_CURSOR_NAME, format!("cursor \"{cursor}\" does not exist")));
    };
    let wrong = |message: String| Err(SqlError::new(INVALID_CURSOR_STATE, message));
    let not_on_row = || wrong(format!("cursor \"{cursor}\" is not positioned on a row"));
    let leaf_of = |oid: u32| leaves.contains(oid).then_some(oid);
    let is_current = info.at.iter().flatten().any(|place| leaf_of(place.table).is_some());
    let is_below =
        || cx.db.catalog.view(None).parents_of(table).iter().any(|parent| info.tables.contains(&parent.oid));
    if !is_current
        && !info.tables.iter().any(|oid| *oid == table.oid || leaf_of(*oid).is_some())
        && !is_below()
    {
        return wrong(format!(
            "cursor \"{cursor}\" is not a simply updatable scan of table \"{}\"",
            table.name
        ));
    }
    let Some(at) = &info.at else { return not_on_row() };
    match at.iter().find_map(|place| {
        Some((leaf_of(place.table), place.row)).filter(|(leaf, _)| leaf.is_some() || place.table == table.oid)
    }) {
        Some((Some(leaf), Some(row))) => Ok(Some((leaf, RowId(row as u64)))),
        Some((Some(leaf), None))
            if cx.db.catalog.snapshot_for(Some(&*cx.txn)).table(leaf).is_some_and(|one| one.is_foreign) =>
        {
            Err(SqlError::unsupported("WHERE CURRENT OF for a row of a foreign table"))
        }
        Some(_) => not_on_row(),
        None => Ok(None),
    }
}

/// A row that is about to be updated or deleted.
pub(crate) struct Target<'a> {
    /// The index of the leaf table that holds the row.
    pub(crate) at: usize,
    pub(crate) leaf: &'a LeafTable,
    pub(crate) rows: &'a TargetRows,
    pub(crate) id: RowId,
    /// The row as the snapshot sees it, followed by the joined columns.
    pub(crate) seen: &'a [Datum],
    /// The verb for error messages, such as `updated`.
    pub(crate) verb: &'static str,
}

/// The version of a target row that is to be modified, as determined by locking it.
pub(crate) enum TargetVersion {
    Seen,
    Newest(Vec<Datum>),
    /// The row was deleted or no longer satisfies the condition.
    Gone,
    /// The current statement has already modified the row.
    SelfModified,
}

impl TargetVersion {
    /// Returns the row to modify, or `None` if it must be skipped.
    pub(crate) fn into_row(self, seen: &[Datum]) -> Option<Vec<Datum>> {
        match self {
            TargetVersion::Seen => Some(seen.to_vec()),
            TargetVersion::Newest(row) => Some(row),
            TargetVersion::SelfModified | TargetVersion::Gone => None,
        }
    }
}

/// Decodes a row version that may be newer than the statement, using the newest type definitions.
pub(crate) async fn decode_newest(
    table: &TableInfo,
    id: RowId,
    bytes: &[u8],
    cx: &ExecCx<'_>,
) -> SqlResult<Vec<Datum>> {
    decode_newest_columns(table, (id, bytes), |_| true, cx).await
}

/// Like [`decode_newest`], but fetches out-of-line values only for the columns that `is_fetched` selects.
pub(crate) async fn decode_newest_columns(
    table: &TableInfo,
    (id, bytes): (RowId, &[u8]),
    is_fetched: impl Fn(usize) -> bool,
    cx: &ExecCx<'_>,
) -> SqlResult<Vec<Datum>> {
    let newer = cx.db.catalog.table_for_newest_rows(cx.txn, table)?;
    stored::decode(newer.as_deref().unwrap_or(table), id, bytes, is_fetched).await
}

/// Returns the row lock mode for an update, which is the stronger mode if a key column changes.
pub(crate) fn lock_for(keys: &[usize], old: &[Datum], new: &[Datum]) -> RowLock {
    let moves = keys.iter().any(|column| old[*column] != new[*column]);
    if moves { RowLock::Update } else { RowLock::NoKeyUpdate }
}

impl Target<'_> {
    /// Locks the row and returns the version to modify, or `None` if the row must be skipped.
    pub(crate) async fn lock(
        &self,
        lock: RowLock,
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        Ok(self.lock_version(lock, bytes, cx).await?.into_row(self.seen))
    }

    pub(crate) async fn lock_version(
        &self,
        lock: RowLock,
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<TargetVersion> {
        let outcome = self.leaf.table.store.lock_row(cx.txn, self.id, lock, LockWait::Block, bytes).await;
        if matches!(outcome, Err(TxnError::Serialization)) {
            Box::pin(self.check_not_deleted(cx)).await?;
        }
        Ok(match outcome? {
            LockOutcome::Locked => TargetVersion::Seen,
            LockOutcome::Updated => {
                let newest = Box::pin(self.rows.recheck(self.leaf, (self.id, bytes), self.seen, cx)).await?;
                newest.map_or(TargetVersion::Gone, TargetVersion::Newest)
            }
            LockOutcome::Gone => TargetVersion::Gone,
            LockOutcome::SelfModified => {
                Box::pin(check_own_change(&self.leaf.table, self.id, self.verb, cx)).await?;
                TargetVersion::SelfModified
            }
        })
    }

    /// Fails to serialize if another transaction has deleted the version that the snapshot sees.
    async fn check_not_deleted(&self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let changes = self.leaf.table.store.recent_changes(cx.txn, self.id).await?;
        if changes.others == 1 && changes.is_deleted {
            let message = "could not serialize access due to concurrent delete";
            return Err(SqlError::new(TxnError::Serialization.sqlstate(), message));
        }
        Ok(())
    }
}

/// Whether triggers need all columns of the modified rows.
pub(crate) fn sees_all(table: &TableInfo, foreign_key_graph: &ForeignKeyGraph) -> bool {
    let of_rows = foreign_key_graph
        .triggers
        .values()
        .any(|triggers| triggers.has_row_triggers() || triggers.uses_transition_tables());
    of_rows && (table.partitioning.is_some() || foreign_key_graph.triggers.contains_key(&table.oid))
}

/// Returns the columns that foreign keys read when a row is modified.
pub(crate) fn foreign_key_columns(table: &TableInfo, foreign_key_graph: &ForeignKeyGraph) -> Vec<usize> {
    let mut columns: Vec<usize> = Vec::new();
    if let Some(linked) = foreign_key_graph.tables.get(&table.oid) {
        columns.extend(linked.incoming.iter().flat_map(|link| &link.foreign_key.parent_columns));
        columns.extend(linked.outgoing.iter().flat_map(|link| &link.foreign_key.columns));
    }
    columns
}
