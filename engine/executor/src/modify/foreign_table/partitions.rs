//! Changes the rows of foreign partitions for a statement on their partitioned table.
//!
//! Rows wait for the end of the statement, so that they share messages, unless a trigger or a routine could notice that.
//!
//! Invariant: an UPDATE sends the rows that it moves only after it has read all its rows, so it never finds one again.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashSet};

use sextant_catalog::{RowBatch, TableInfo, TriggerEventSet, TriggerInfo};
use sextant_expr::Expr;
use sextant_query::bind::ForeignKeyGraph;
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::run::Effects;
use super::{Action, ForeignChange};
use crate::modify::constraints::outside_bound;
use crate::modify::dml::{ModifyKind, ModifyProgress, ModifyTable, RoutedRow};
use crate::modify::moving::leave_partition;
use crate::{ExecCx, ReturnedRowsBuilder};

/// The rows that wait for their servers, by the index of their partition and by whether they are new to it.
#[derive(Default)]
pub(in crate::modify) struct PartitionQueues(BTreeMap<(usize, bool), Queue>);

impl PartitionQueues {
    pub(in crate::modify) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

struct Queue {
    change: ForeignChange,
    rows: Option<ReturnedRowsBuilder>,
    /// Whether an INSERT sends each row at once.
    is_observed: bool,
    /// The locations of the rows, if a join may return one twice.
    locations: HashSet<String>,
}

impl Queue {
    async fn push(&mut self, row: Vec<Datum>, cx: &ExecCx<'_>) -> SqlResult<()> {
        self.rows.get_or_insert_with(|| ReturnedRowsBuilder::new(row.len())).push_row(row, cx).await
    }
}

pub(in crate::modify) fn merge_error(partition: &TableInfo) -> SqlError {
    let message = format!("cannot execute MERGE on relation \"{}\"", partition.name);
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
        .detail("This operation is not supported for foreign tables.")
}

impl ModifyTable {
    /// Returns the index of the foreign partition that a target row is in, if it is in one.
    pub(in crate::modify) async fn foreign_partition_of(
        &self,
        found: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<usize>> {
        // In place of an ID, such a row has a condition that finds it on the server.
        match &found[self.table.columns.len()..] {
            [location, Datum::Int8(oid), ..] if location.as_str().is_some() => {
                self.leaf_tables.open(*oid as u32, cx).await.map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Queues the update or deletion of those target rows that are in foreign partitions.
    pub(in crate::modify) async fn queue_foreign_changes(
        &self,
        found: &RowBatch,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let (ModifyKind::Update(target, _) | ModifyKind::Delete(target)) = &self.kind else { return Ok(()) };
        for seen in found.rows() {
            let Some(at) = self.foreign_partition_of(seen, cx).await? else { continue };
            let (leaf, (old, joined)) = (self.leaf_tables.get(at), seen.split_at(self.table.columns.len()));
            let queue = self.queue(at, false, changed)?;
            if target.may_repeat()
                && !queue.locations.insert(joined[0].as_str().unwrap_or_default().to_owned())
            {
                continue;
            }
            let mut row = leaf.owned_in_leaf_layout(match &self.kind {
                ModifyKind::Update(_, sets) => self.set_row(sets, seen, cx).await?,
                _ => old.to_vec(),
            });
            row.extend_from_slice(joined);
            if queue.change.keeps_old_rows() {
                row.extend_from_slice(&leaf.to_leaf_layout(old));
            }
            queue.push(row, cx).await?;
        }
        // A trigger of another partition could change these rows, and so their locations.
        if self.leaf_tables.has_row_triggers_in_partitions() {
            self.send_queues(|is_new| !is_new, cx, changed).await?;
        }
        Ok(())
    }

    /// Checks the new version of a row of a foreign partition, which it cannot leave, against the bounds and the policies.
    pub(super) async fn check_updated_foreign_row(
        &self,
        leaf: usize,
        row: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let leaves = &self.leaf_tables;
        leaves.check_policies_in_leaf(leaf, row, &self.policy_checks.updated_row_checks, cx).await?;
        match leaves.is_row_in_partition(leaf, row)? {
            true => Ok(()),
            false => Err(outside_bound(&leaves.get(leaf).table, row)
                .hint("A row cannot move out of a foreign partition. Delete it, and insert the new row.")),
        }
    }

    /// Inserts a routed row that has passed its BEFORE triggers.
    pub(in crate::modify) async fn insert_into_foreign_partition(
        &self,
        (leaf, row): RoutedRow,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let queue = self.queue(leaf, true, changed)?;
        queue.push(row, cx).await?;
        if queue.is_observed {
            self.send_to_foreign_partitions(cx, changed).await?;
        }
        Ok(())
    }

    /// Moves a locked row of a local partition. `beside` holds its ID, its partition's OID and the joined columns.
    pub(in crate::modify) async fn move_to_foreign_partition(
        &self,
        (from, id, old): (usize, RowId, &[Datum]),
        (to, new): RoutedRow,
        beside: &[Datum],
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let (leaves, graphs) = (&self.leaf_tables, (self.graph_of(from), self.graph_of(to)));
        let (source, there) = (&*leaves.get(from).table, leaves.get(to));
        let (gone, come) = ((source, id, old), (&*there.table, &there.constraints, new));
        let stays = |row: &[Datum]| leaves.is_row_in_partition(to, row);
        let policies = Some((leaves, to, &self.policy_checks.updated_row_checks[..]));
        let left = leave_partition(graphs, gone, come, &stays, policies, cx, &mut changed.keys).await?;
        let Some(mut row) = left else { return Ok(()) };
        changed.keys.record_row_change(graphs.0, source.oid, Some(old), None, cx).await?;
        if !self.returning.is_empty() {
            row.extend([Datum::Null, Datum::Int8(there.table.oid.into())]);
            row.extend(beside.iter().skip(2).cloned());
        }
        self.queue(to, true, changed)?.push(row, cx).await
    }

    /// Sends all queued rows.
    pub(in crate::modify) async fn send_to_foreign_partitions(
        &self,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        self.send_queues(|_| true, cx, changed).await
    }

    /// Sends the rows of the queues that `is_due` selects by whether their rows are new.
    async fn send_queues(
        &self,
        is_due: fn(bool) -> bool,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut queues = std::mem::take(&mut changed.foreign_rows);
        for (&(leaf, is_new), Queue { change, rows, .. }) in &mut queues.0 {
            let Some(rows) = rows.take_if(|_| is_due(is_new)) else { continue };
            let effects = Effects {
                graph: self.graph_of(leaf),
                has_fired_before: is_new,
                partition: Some((self, leaf)),
                view_checks: &self.view_checks,
                returning: &self.returning,
            };
            changed.keys.row_id = None;
            change.send_rows(rows.finish().await?, effects, cx, changed).await?;
        }
        changed.foreign_rows = queues;
        Ok(())
    }

    fn queue<'c>(
        &self,
        at: usize,
        is_new: bool,
        changed: &'c mut ModifyProgress,
    ) -> SqlResult<&'c mut Queue> {
        Ok(match changed.foreign_rows.0.entry((at, is_new)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let change = self.foreign_change(at, is_new)?;
                // RETURNING keeps the order of the source, and triggers and routines see the rows before their own.
                let is_observed = !self.returning.is_empty()
                    || self.leaf_tables.has_row_triggers_in_partitions()
                    || self.sees_earlier_rows()
                    || matches!(&self.kind, ModifyKind::Insert(source, _) if source.can_see_earlier_row_changes());
                new.insert(Queue { change, rows: None, is_observed, locations: HashSet::new() })
            }
        })
    }

    /// Plans the change of a foreign partition, or fails if the statement needs something that only local tables support.
    fn foreign_change(&self, at: usize, is_new: bool) -> SqlResult<ForeignChange> {
        let leaf = self.leaf_tables.get(at);
        let relation = leaf.foreign.clone().ok_or_else(|| SqlError::internal("a partition has no server"))?;
        let action = match &self.kind {
            ModifyKind::Merge(_) => return Err(merge_error(&leaf.table)),
            ModifyKind::Insert(_, conflict) => Action::Insert { skips_conflicts: conflict.is_some() },
            _ if is_new => Action::Insert { skips_conflicts: false },
            ModifyKind::Update(..) => {
                let assigned = leaf.to_leaf_columns(&self.set_columns());
                Action::Update(assigned.iter().map(|n| (*n, Expr::Column(*n))).collect())
            }
            _ => Action::Delete,
        };
        if self.returns_versions || self.returns_row_id {
            let what = if self.returns_versions { "OLD or NEW" } else { "ctid" };
            let message = format!("{what} in RETURNING is not supported for foreign tables");
            return Err(
                SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).table(leaf.table.name.clone())
            );
        }
        refuse_transition_tables(&self.foreign_key_graph, &self.table, self.trigger_events()[0])?;
        let is_read = !self.returning.is_empty() || !self.view_checks.is_empty();
        let read = is_read.then(|| relation.live_columns());
        let change = ForeignChange::of_given_rows((relation, self.graph_of(at)), action, read);
        change.check_allowed().map(|()| change)
    }
}

/// Fails if a trigger of a partitioned table would miss the rows that `event` changes in a foreign partition.
pub fn refuse_transition_tables(
    graph: &ForeignKeyGraph,
    target: &TableInfo,
    event: TriggerEventSet,
) -> SqlResult<()> {
    let mut triggers = graph.triggers.get(&target.oid).into_iter().flat_map(|all| &all.in_firing_order);
    let has_tables = |info: &TriggerInfo| info.old_table.is_some() || info.new_table.is_some();
    match triggers.any(|one| one.info.events.contains(event) && has_tables(&one.info)) {
        true => {
            let message = "cannot collect transition tuples from child foreign tables";
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
        }
        false => Ok(()),
    }
}
