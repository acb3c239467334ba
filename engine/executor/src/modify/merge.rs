//! Executes MERGE. Each source row is handled by the first WHEN clause whose condition it meets.
//!
//! A concurrently updated target row is rechecked in its newest version against the join condition and every WHEN clause. As in
//! PostgreSQL, a row that was deleted or no longer joins counts as not matched.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{TableInfo, TriggerEventSet};
use sextant_expr::Expr;
use sextant_planner::{Instrumentation, ReachableScans};
use sextant_query::bind::{MergeAction, MergeWhenClause, SourcePresence, TargetRowSource, Triggers};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_tables::table::RowId;
use sextant_tables::txn::RowLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::dml::{ModifyProgress, ModifyTable, SetClause};
use super::foreign_table::merge_error;
use super::target::{Target, TargetRows, TargetVersion};
use super::write_checks::{PolicyRowKind, check_policies};
use super::{bulk_change, bulk_insert};
use crate::ExecCx;

/// A planned MERGE.
#[derive(Debug)]
pub struct Merge {
    /// The source rows, each preceded by the target row that it matches, if any.
    pub joined_rows: TargetRows,
    whens: Vec<(Sides, Option<Expr>, Action)>,
    source_presence: Option<SourcePresence>,
}

/// The sides of the join that a row has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sides {
    Both,
    SourceOnly,
    TargetOnly,
}

/// The action of a WHEN clause.
#[derive(Debug)]
enum Action {
    Insert(Vec<Expr>),
    Update(SetClause),
    Delete,
    Nothing,
}

impl Merge {
    /// Plans a MERGE whose RETURNING list reads the `returned` columns of the joined row.
    pub fn new(
        table: &Arc<TableInfo>,
        found: TargetRowSource,
        whens: Vec<MergeWhenClause>,
        source_presence: Option<SourcePresence>,
        returned: Vec<usize>,
        rewrites: RewriteMode,
    ) -> Merge {
        let action = |action| match action {
            MergeAction::Insert(row) => Action::Insert(row),
            MergeAction::Update(sets) => Action::Update(SetClause::new(table, sets)),
            MergeAction::Delete => Action::Delete,
            MergeAction::Nothing => Action::Nothing,
        };
        let sides = |when: &MergeWhenClause| match (when.is_matched, when.is_by_source) {
            (true, _) => Sides::Both,
            (_, true) => Sides::TargetOnly,
            _ => Sides::SourceOnly,
        };
        let whens = whens.into_iter().map(|when| (sides(&when), when.condition, action(when.action)));
        let (whens, mut looked_at): (Vec<(Sides, Option<Expr>, Action)>, _) = (whens.collect(), returned);
        for (_, condition, action) in &whens {
            condition.iter().for_each(|condition| condition.collect_columns(&mut looked_at));
            match action {
                Action::Insert(row) => row.iter().for_each(|value| value.collect_columns(&mut looked_at)),
                Action::Update(sets) => sets.collect_input_columns(&mut looked_at),
                Action::Delete | Action::Nothing => {}
            }
        }
        // All columns of the target are fetched, but of the source only those that are read.
        looked_at.extend(0..table.columns.len());
        let looked_at = source_presence.is_none().then_some(&looked_at[..]);
        Merge { joined_rows: TargetRows::new(table, found, looked_at, rewrites), whens, source_presence }
    }

    pub(super) fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        self.joined_rows.add_scans(scans);
        scans.add_exprs(self.source_presence.iter().map(|presence| &presence.condition));
        for (_, condition, action) in &self.whens {
            scans.add_exprs(condition);
            match action {
                Action::Insert(row) => scans.add_exprs(row),
                Action::Update(sets) => sets.add_scans(scans),
                Action::Delete | Action::Nothing => {}
            }
        }
    }

    /// Returns the SET clauses of the UPDATE actions.
    pub(crate) fn updates(&self) -> impl Iterator<Item = &SetClause> {
        self.whens
            .iter()
            .filter_map(|(.., action)| if let Action::Update(sets) = action { Some(sets) } else { None })
    }

    /// Returns the trigger events that this MERGE can cause.
    pub fn trigger_events(&self) -> &'static [TriggerEventSet] {
        let has = |wanted: fn(&Action) -> bool| self.whens.iter().any(|(.., action)| wanted(action));
        let inserts = has(|action| matches!(action, Action::Insert(_)));
        let updates = has(|action| matches!(action, Action::Update(_)));
        let deletes = has(|action| matches!(action, Action::Delete));
        match (inserts, updates, deletes) {
            (true, true, true) => {
                &[TriggerEventSet::INSERT, TriggerEventSet::UPDATE, TriggerEventSet::DELETE]
            }
            (true, true, false) => &[TriggerEventSet::INSERT, TriggerEventSet::UPDATE],
            (true, false, true) => &[TriggerEventSet::INSERT, TriggerEventSet::DELETE],
            (false, true, true) => &[TriggerEventSet::UPDATE, TriggerEventSet::DELETE],
            (true, false, false) => &[TriggerEventSet::INSERT],
            (false, true, false) => &[TriggerEventSet::UPDATE],
            (false, false, true) => &[TriggerEventSet::DELETE],
            (false, false, false) => &[],
        }
    }

    fn has_source(&self, row: &[Datum]) -> bool {
        self.source_presence.is_none() || row.last().is_some_and(|marker| !marker.is_null())
    }

    /// Removes the source columns from the newest version of a target row if it no longer joins. Returns whether it did so.
    async fn unjoin(&self, newest: &mut [Datum], cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        let Some(source) = self.source_presence.as_ref().filter(|_| self.has_source(newest)) else {
            return Ok(false);
        };
        let joins = cx.is_true(&source.condition, newest).await?;
        if !joins {
            newest[source.first_column..].fill(Datum::Null);
        }
        Ok(!joins)
    }

    /// Returns the action of the first WHEN clause that applies to a joined row.
    async fn action(&self, has_target: bool, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<&Action> {
        let sides = match (has_target, self.has_source(row)) {
            (true, true) => Sides::Both,
            (true, false) => Sides::TargetOnly,
            (false, true) => Sides::SourceOnly,
            (false, false) => return Ok(&Action::Nothing),
        };
        for (_, condition, action) in self.whens.iter().filter(|(of, ..)| *of == sides) {
            let applies = match condition {
                Some(condition) => cx.is_true(condition, row).await?,
                None => true,
            };
            if applies {
                return Ok(action);
            }
        }
        Ok(&Action::Nothing)
    }
}

impl ModifyTable {
    pub(crate) async fn run_merge(
        &self,
        merge: &Merge,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let result = self.merge_rows(merge, cx, watch, changed).await;
        bulk_change::finish(cx.txn, result).await
    }

    async fn merge_rows(
        &self,
        merge: &Merge,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut finder = merge.joined_rows.open_reader(&self.table, watch);
        let (mut ids, mut bytes) = (Vec::new(), Vec::new());
        while let Some(found) = finder.next_batch(&self.leaf_tables, cx, &mut ids).await? {
            for (id, seen) in ids.iter().zip(found.rows()) {
                let is_done = match id {
                    Some(id) => self.merge_matched(merge, (*id, seen), &mut bytes, cx, changed).await?,
                    None => match self.foreign_partition_of(seen, cx).await? {
                        Some(leaf) => return Err(merge_error(&self.leaf_tables.get(leaf).table)),
                        None => false,
                    },
                };
                if !is_done && let Action::Insert(values) = merge.action(false, seen, cx).await? {
                    self.merge_missing(values, seen, cx, changed).await?;
                }
            }
        }
        Ok(())
    }

    /// Checks that row-level security allows the action on a target row.
    async fn ask_target(&self, action: &Action, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let checks = match action {
            Action::Update(_) => &self.policy_checks.pre_update_checks,
            Action::Delete => &self.policy_checks.pre_delete_checks,
            Action::Insert(_) | Action::Nothing => return Ok(()),
        };
        check_policies(&self.table, checks, (row, PolicyRowKind::Target), cx).await
    }

    /// Applies the clauses for a target row. Returns false if the row was deleted or no longer matches.
    async fn merge_matched(
        &self,
        merge: &Merge,
        (at, seen): ((usize, RowId), &[Datum]),
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<bool> {
        bulk_change::write_change_of(cx.txn, at.1).await?;
        let mut row = Cow::Borrowed(seen);
        let (mut held, mut still_joins) = (None, true);
        loop {
            let action = merge.action(true, &row, cx).await?;
            self.ask_target(action, &row, cx).await?;
            let event = if matches!(action, Action::Update(_)) {
                TriggerEventSet::UPDATE
            } else {
                TriggerEventSet::DELETE
            };
            let triggers =
                self.before_row_triggers(at.0, event).filter(|_| !matches!(action, Action::Nothing)).cloned();
            if let Some(triggers) = triggers {
                return Ok(self
                    .merge_triggered(merge, &triggers, at, (&row[..], action), cx, changed)
                    .await?
                    && still_joins);
            }
            let (new, lock) = match action {
                Action::Update(sets) => {
                    let new = self.new_row(at, sets, &row, cx).await?;
                    let lock = self.lock_for(sets, self.leaf_tables.get(at.0), &row, &new);
                    (Some(new), lock)
                }
                Action::Delete => (None, RowLock::Update),
                Action::Insert(_) | Action::Nothing => return Ok(still_joins),
            };
            // A row that is already locked in a sufficient mode cannot have changed.
            if held != Some(RowLock::Update) && held != Some(lock) {
                let target = Target {
                    at: at.0,
                    leaf: self.leaf_tables.get(at.0),
                    rows: &merge.joined_rows,
                    id: at.1,
                    seen: &row,
                    verb: self.verb(),
                };
                match target.lock_version(lock, bytes, cx).await? {
                    TargetVersion::Seen => {}
                    TargetVersion::Newest(mut newest) if held.is_none() => {
                        still_joins = !merge.unjoin(&mut newest, cx).await?;
                        (row, held) = (Cow::Owned(newest), Some(lock));
                        continue;
                    }
                    TargetVersion::Newest(_) => {}
                    TargetVersion::Gone => return Ok(false),
                    TargetVersion::SelfModified => return Err(changed_twice()),
                }
            }
            match new {
                Some(new) => self.update_locked_row(at, &row, new, cx, changed).await?,
                None => self.delete_locked_row(at, row.into_owned(), cx, changed).await?,
            }
            return Ok(still_joins);
        }
    }

    /// Applies a WHEN MATCHED action to a row with BEFORE ROW triggers. The row is locked first, and the action is chosen again if
    /// the row was concurrently updated.
    async fn merge_triggered(
        &self,
        merge: &Merge,
        triggers: &Triggers,
        at: (usize, RowId),
        (seen, action): (&[Datum], &Action),
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<bool> {
        let target = Target {
            at: at.0,
            leaf: self.leaf_tables.get(at.0),
            rows: &merge.joined_rows,
            id: at.1,
            seen,
            verb: self.verb(),
        };
        let lock = if matches!(action, Action::Delete) { RowLock::Update } else { RowLock::NoKeyUpdate };
        let mut still_joins = true;
        let (row, action) = match target.lock_version(lock, &mut Vec::new(), cx).await? {
            TargetVersion::Seen => (seen.to_vec(), action),
            TargetVersion::Newest(mut newest) => {
                still_joins = !merge.unjoin(&mut newest, cx).await?;
                let action = merge.action(true, &newest, cx).await?;
                self.ask_target(action, &newest, cx).await?;
                (newest, action)
            }
            TargetVersion::Gone => return Ok(false),
            TargetVersion::SelfModified => return Err(changed_twice()),
        };
        match action {
            Action::Update(sets) => self.update_triggered(triggers, &target, sets, &row, cx, changed).await?,
            Action::Delete => {
                if lock == RowLock::Update
                    || target.lock(RowLock::Update, &mut Vec::new(), cx).await?.is_some()
                {
                    self.delete_triggered(triggers, &target, row, cx, changed).await?;
                }
            }
            Action::Insert(_) | Action::Nothing => {}
        }
        Ok(still_joins)
    }

    async fn merge_missing(
        &self,
        values: &[Expr],
        beside: &[Datum],
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let row = cx.values(values, beside).await?;
        let command = cx.txn.command_id();
        let Some(routed) = self.row_to_insert(row, cx).await? else { return Ok(()) };
        let is_buffering = self.buffering(changed, cx).is_some();
        let mut may_wait = is_buffering && cx.txn.command_id() == command;
        let table = &self.leaf_tables.get(routed.0).table;
        if is_buffering && !bulk_change::are_keys_free(cx.txn, table, &routed.1).await? {
            bulk_insert::flush_pending_keys(cx.txn).await?;
            may_wait = false;
        }
        let joined = if self.returning.is_empty() { &[] } else { &beside[self.table.columns.len()..] };
        self.insert_row(routed, (joined, may_wait), cx, changed).await
    }
}

fn changed_twice() -> SqlError {
    SqlError::new(sqlstate::CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time")
        .hint("Ensure that not more than one source row matches any one target row.")
}
