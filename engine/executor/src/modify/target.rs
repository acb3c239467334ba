//! The rows that UPDATE, DELETE and MERGE change: found, locked, and judged again where somebody changed them meanwhile.

use std::sync::Arc;

use sextant_catalog::{RowBatch, TableInfo, stored};
use sextant_query::bind::Found;
use sextant_query::expr::Expr;
use sextant_query::plan;
use sextant_query::plan::{Plan, Scan, Seen, Watch};
use sextant_query::session::debug_switches::Rewrites;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::leaves::{Leaf, Leaves};
use crate::Cx;
use crate::node::Node;
use crate::scan::{DecodeRows, Scanner};
use crate::watched::measured;

/// Where the rows come from.
#[derive(Debug)]
pub enum Rows {
    /// The table alone.
    Scan(Arc<Scan>),
    /// Of the same only the row that a cursor is on.
    Current(Arc<Scan>, String),
    /// The table's columns, the row's id, then what is beside them; the condition on all of that.
    Joined(Plan, Option<Expr>, Beside),
}

/// What is found beside a row and its id.
#[derive(Debug, Clone, Copy)]
pub struct Beside {
    /// The partition or heir that it is in.
    table: bool,
    /// Rows of FROM or USING.
    others: bool,
}

/// Rows being found.
pub enum Finder {
    Scan(Box<Scanner>, Option<Arc<Seen>>),
    Joined(Node, usize, bool),
    /// `None` once it was found.
    Current(Arc<Scan>, Option<String>),
}

impl Rows {
    /// Plans to find them. Of large values, and of what is found beside the table's row, only what is `looked_at`; all without.
    pub fn new(
        table: &Arc<TableInfo>,
        found: Found,
        looked_at: Option<&[usize]>,
        rewrites: Rewrites,
    ) -> Rows {
        let scan = |alias, filter| {
            let all: Vec<usize> = (0..table.columns.len()).collect();
            plan::plan_target(table.clone(), alias, filter, looked_at.unwrap_or(&all), rewrites)
        };
        match found {
            Found::Alone { alias, filter } => Rows::Scan(scan(alias, filter)),
            Found::Current { cursor, alias, filter } => Rows::Current(scan(alias, filter), cursor),
            Found::Joined { rel, condition, divided } => {
                let mut columns: Vec<usize> = looked_at.map(<[usize]>::to_vec).unwrap_or_default();
                condition.iter().for_each(|condition| condition.columns(&mut columns));
                let own = table.columns.len();
                // Behind the table's own what says where the row is.
                let last = own + usize::from(divided);
                let needed = |n| n <= last || looked_at.is_none() || columns.contains(&n);
                let needed = (0..rel.width()).map(needed).collect();
                let beside = Beside { table: divided, others: rel.width() > last + 1 };
                Rows::Joined(plan::plan_columns(rel, needed, rewrites), condition, beside)
            }
        }
    }

    /// Whether a row may be found more than once.
    fn may_repeat(&self) -> bool {
        matches!(self, Rows::Joined(_, _, beside) if beside.others)
    }

    pub fn find(&self, table: &TableInfo, watch: Option<&Watch>) -> Finder {
        match self {
            Rows::Scan(scan) => {
                let seen = watch.map(|watch| watch.of(Arc::as_ptr(scan).addr()));
                Finder::Scan(Box::new(Scanner::new(scan.clone())), seen)
            }
            Rows::Current(scan, cursor) => Finder::Current(scan.clone(), Some(cursor.clone())),
            Rows::Joined(plan, _, beside) => {
                Finder::Joined(Node::watched(plan, watch), table.columns.len(), beside.table)
            }
        }
    }

    /// A row in its newest version, with the columns that were found beside it; `None` when it is no longer meant.
    async fn newest(
        &self,
        leaf: &Leaf,
        (id, bytes): (RowId, &[u8]),
        seen: &[Datum],
        cx: &mut Cx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let condition = match self {
            Rows::Scan(scan) | Rows::Current(scan, _) => {
                let mut newest = RowBatch::new(seen.len());
                let is_meant = scan.decode_newest(id, bytes, cx, &mut newest).await?;
                return Ok(is_meant.then(|| newest.row(0).to_vec()));
            }
            Rows::Joined(_, condition, _) => condition,
        };
        let mut row = leaf.shared(decode_newest(&leaf.table, id, bytes, cx).await?);
        row.extend_from_slice(&seen[row.len()..]);
        let is_meant = match condition {
            Some(condition) => cx.compute(&mut |eval| condition.is_true(&row, eval)).await?,
            None => true,
        };
        Ok(is_meant.then_some(row))
    }
}

impl Finder {
    /// The next rows, and where each is; `None` for one that an outer join left out.
    pub async fn next(
        &mut self,
        leaves: &Leaves,
        cx: &mut Cx<'_>,
        ids: &mut Vec<Option<(usize, RowId)>>,
    ) -> SqlResult<Option<RowBatch>> {
        ids.clear();
        match self {
            Finder::Scan(scanner, seen) => {
                let rows = match seen {
                    None => scanner.next(cx).await?,
                    Some(seen) => Box::pin(measured(seen, scanner.next(cx))).await?,
                };
                ids.extend(scanner.ids.iter().map(|id| Some((0, *id))));
                Ok(rows)
            }
            Finder::Current(scan, cursor) => {
                let Some(cursor) = cursor.take() else { return Ok(None) };
                let id = current_row(cx, &cursor, &scan.table)?;
                let (mut bytes, mut found) = (Vec::new(), RowBatch::new(scan.width()));
                let there = scan.table.store.get(cx.snapshot, id, &mut bytes).await?;
                if there && scan.decode(id, &bytes, cx, &mut found).await? {
                    ids.push(Some((0, id)));
                }
                Ok(Some(found))
            }
            Finder::Joined(node, at, divided) => {
                let rows = node.next_boxed(cx).await?;
                for row in rows.iter().flat_map(RowBatch::rows) {
                    let leaf = match row[*at + 1..].first().and_then(Datum::as_i64).filter(|_| *divided) {
                        Some(oid) => leaves.place(oid)?,
                        None => 0,
                    };
                    ids.push(row[*at].as_i64().map(|id| (leaf, RowId(id as u64))));
                }
                Ok(rows)
            }
        }
    }
}

/// The row of a table that a cursor is on.
fn current_row(cx: &Cx<'_>, cursor: &str, table: &TableInfo) -> SqlResult<RowId> {
    const INVALID_CURSOR_NAME: &str = "34000";
    const INVALID_CURSOR_STATE: &str = "24000";
    let own = cx.ctx.declared_cursor(cursor).cloned();
    let Some(info) = own.or_else(|| cx.routines.cursor(cx.txn, cursor)) else {
        return Err(SqlError::new(INVALID_CURSOR_NAME, format!("cursor \"{cursor}\" does not exist")));
    };
    let wrong = |message: String| Err(SqlError::new(INVALID_CURSOR_STATE, message));
    let not_on_row = || wrong(format!("cursor \"{cursor}\" is not positioned on a row"));
    if !info.tables.contains(&table.oid) {
        return wrong(format!(
            "cursor \"{cursor}\" is not a simply updatable scan of table \"{}\"",
            table.name
        ));
    }
    let Some(at) = &info.at else { return not_on_row() };
    match at.iter().find(|place| place.table == table.oid).and_then(|place| place.row) {
        Some(row) => Ok(RowId(row as u64)),
        None => not_on_row(),
    }
}

/// A row that is about to be changed.
pub(crate) struct Target<'a> {
    /// The place of the table that it is in, and that table.
    pub(crate) at: usize,
    pub(crate) leaf: &'a Leaf,
    pub(crate) rows: &'a Rows,
    pub(crate) id: RowId,
    /// As the snapshot sees it, with what was found beside it.
    pub(crate) seen: &'a [Datum],
    /// What is to become of it, for errors: `updated`.
    pub(crate) verb: &'static str,
}

/// Which version of it is there to be changed.
pub(crate) enum Version {
    Seen,
    Newest(Vec<Datum>),
    /// None: it is deleted, or no longer meant.
    Gone,
    /// None: this very statement has changed it.
    Changed,
}

/// Decodes a row version that may be newer than the statement, and so than the types that it knows.
pub(crate) async fn decode_newest(
    table: &TableInfo,
    id: RowId,
    bytes: &[u8],
    cx: &Cx<'_>,
) -> SqlResult<Vec<Datum>> {
    let newer = cx.db.catalog.with_newest_types(cx.txn, table);
    stored::decode(newer.as_deref().unwrap_or(table), id, bytes, |_| true).await
}

/// What a change of a row locks it with.
pub(crate) fn lock_for(keys: &[usize], old: &[Datum], new: &[Datum]) -> RowLock {
    let moves = keys.iter().any(|column| old[*column] != new[*column]);
    if moves { RowLock::Update } else { RowLock::NoKeyUpdate }
}

fn triggered_change(verb: &str) -> SqlError {
    let message =
        format!("tuple to be {verb} was already modified by an operation triggered by the current command");
    SqlError::new(sqlstate::TRIGGERED_DATA_CHANGE, message).hint(
        "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.",
    )
}

impl Target<'_> {
    /// Locks the row. The version to change; `None` when there is none.
    pub(crate) async fn lock(
        &self,
        lock: RowLock,
        bytes: &mut Vec<u8>,
        cx: &mut Cx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        Ok(match self.lock_version(lock, bytes, cx).await? {
            Version::Seen => Some(self.seen.to_vec()),
            Version::Newest(row) => Some(row),
            Version::Changed => self.may_skip_changed(cx).map(|()| None)?,
            Version::Gone => None,
        })
    }

    /// A row that this statement has changed is skipped if the statement may meet it twice. Otherwise a function has changed it, and
    /// skipping it would lose a change: 27000.
    pub(crate) fn may_skip_changed(&self, cx: &mut Cx<'_>) -> SqlResult<()> {
        let has_run_others = cx.txn.snapshot().command > cx.snapshot.command;
        let is_changed_by_routine = has_run_others && !cx.changes_in_with && !self.rows.may_repeat();
        if is_changed_by_routine { Err(triggered_change(self.verb)) } else { Ok(()) }
    }

    /// The row's bytes by now, this statement's triggers included; `None` when it is gone.
    pub(crate) async fn as_it_is(&self, cx: &mut Cx<'_>) -> SqlResult<Option<Vec<u8>>> {
        let (mut newest, mut bytes) = (cx.txn.newest(), Vec::new());
        newest.command = u32::MAX;
        Ok(self.leaf.table.store.get(&newest, self.id, &mut bytes).await?.then_some(bytes))
    }

    /// `27000` when a trigger has changed the row that it fires for.
    pub(crate) async fn must_be(&self, before: &Option<Vec<u8>>, cx: &mut Cx<'_>) -> SqlResult<()> {
        if self.as_it_is(cx).await? == *before { Ok(()) } else { Err(triggered_change(self.verb)) }
    }

    pub(crate) async fn lock_version(
        &self,
        lock: RowLock,
        bytes: &mut Vec<u8>,
        cx: &mut Cx<'_>,
    ) -> SqlResult<Version> {
        let outcome = self.leaf.table.store.lock_row(cx.txn, self.id, lock, LockWait::Block, bytes).await?;
        Ok(match outcome {
            LockOutcome::Locked => Version::Seen,
            LockOutcome::Updated => {
                let newest = Box::pin(self.rows.newest(self.leaf, (self.id, bytes), self.seen, cx)).await?;
                newest.map_or(Version::Gone, Version::Newest)
            }
            LockOutcome::Gone => Version::Gone,
            LockOutcome::SelfModified => Version::Changed,
        })
    }
}
