//! Runs INSERT ... ON CONFLICT for a batch of rows.
//!
//! The keys of the batch are looked up first, and the rows whose keys are free are written to the table together. No index leads to
//! them yet, so no other transaction can wait for them. Each row then has its turn, in which it claims its unique keys or locks the
//! row that it conflicts with. Keys and locks are thus acquired in the same order as for single rows, which avoids the same
//! deadlocks. A row whose lookup has become outdated takes the path of [`super::conflict`].

use std::ops::Range;
use std::sync::Arc;

use foldhash::HashSet;
use sextant_catalog::{IndexInfo, RowBatch, TableInfo, TriggerEventSet, relation};
use sextant_expr::Expr;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{KeyProbe, KeyState, RowId};
use sextant_tables::txn::{Isolation, Transaction};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use super::bulk_insert;
use super::conflict::check_conflict_visible;
use super::dml::{ModifyProgress, ModifyTable, OnConflictPlan};
use crate::ExecCx;

/// A smaller batch gains nothing.
const ROWS_MIN: usize = 4;

/// What the lookup of a row's keys has found.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Found {
    Nothing,
    Row(RowId),
    /// An earlier row of the batch is about to take one of the keys.
    EarlierRow,
    /// The row must wait for another transaction, or raise an error.
    Unknown,
}

/// The place of a key in [`UniqueKeys::bytes`], and whether it has a NULL. It is `None` if a partial index excludes the row.
type KeyPlace = Option<(Range<usize>, bool)>;

/// The keys that a batch of rows has in the unique indexes of its table.
struct UniqueKeys<'t> {
    table: &'t TableInfo,
    /// The indexes in the table's order, each with whether it is an arbiter.
    indexes: Vec<(&'t IndexInfo, bool)>,
    bytes: Vec<u8>,
    /// The keys of one row after another.
    places: Vec<KeyPlace>,
    /// The number of leading rows whose keys could be computed.
    valid_rows: usize,
}

impl<'t> UniqueKeys<'t> {
    fn new(table: &'t TableInfo, arbiters: &[u32]) -> UniqueKeys<'t> {
        let unique = table.indexes.iter().filter(|index| index.ready && index.unique);
        let indexes = unique.map(|index| (&**index, arbiters.contains(&index.oid))).collect();
        UniqueKeys { table, indexes, bytes: Vec::new(), places: Vec::new(), valid_rows: 0 }
    }

    /// Adds the keys of the next row. Returns false if that fails, in which case the row raises the error in its turn.
    fn push(&mut self, row: &[Datum]) -> bool {
        for (index, _) in &self.indexes {
            let start = self.bytes.len();
            let Ok(has_null) = index.encode_key(row, &mut self.bytes) else { return false };
            if self.table.store.check_key_length(self.bytes.len() - start).is_err() {
                return false;
            }
            self.places.push(has_null.map(|has_null| (start..self.bytes.len(), has_null)));
        }
        self.valid_rows += 1;
        true
    }

    /// Returns the key of row `n` in the index at position `at`, and whether it has a NULL.
    fn get(&self, n: usize, at: usize) -> Option<(&[u8], bool)> {
        let (place, has_null) = self.places[n * self.indexes.len() + at].as_ref()?;
        Some((&self.bytes[place.clone()], *has_null))
    }

    /// Like [`UniqueKeys::get`], for a key that can conflict in an arbiter.
    fn deciding(&self, n: usize, at: usize) -> Option<&[u8]> {
        self.get(n, at).filter(|(_, has_null)| self.indexes[at].1 && !has_null).map(|(key, _)| key)
    }

    /// Looks up the keys of `rows`, up to and including the first row for which that decides nothing.
    async fn look_up(&self, txn: &mut Transaction, rows: Range<usize>) -> SqlResult<Vec<Found>> {
        let mut probes: Vec<KeyProbe> = self.indexes.iter().map(|_| KeyProbe::default()).collect();
        let (mut all, mut taken) = (Vec::with_capacity(rows.len()), HashSet::<(usize, &[u8])>::default());
        for n in rows {
            yielding::yield_if_due_amortized().await;
            let mut found = if n < self.valid_rows { Found::Nothing } else { Found::Unknown };
            for (at, probe) in probes.iter_mut().enumerate() {
                if found != Found::Nothing {
                    break;
                }
                let Some(key) = self.deciding(n, at) else { continue };
                found = match self.indexes[at].0.store.probe_key(txn, &self.table.store, key, probe).await? {
                    KeyState::Free if taken.contains(&(at, key)) => Found::EarlierRow,
                    KeyState::Free => Found::Nothing,
                    KeyState::Live(row) => Found::Row(row),
                    KeyState::Undecided => Found::Unknown,
                };
            }
            all.push(found);
            match found {
                Found::Nothing => {
                    taken.extend((0..self.indexes.len()).filter_map(|at| Some((at, self.deciding(n, at)?))));
                }
                Found::Unknown => break,
                Found::Row(_) | Found::EarlierRow => {}
            }
        }
        Ok(all)
    }

    /// Inserts the unique keys of the batch's rows `run`, which are the next rows of `new`. Returns the number of rows before the first
    /// that has lost the race for an arbiter's key.
    async fn claim(&self, txn: &mut Transaction, run: &[usize], new: &NewRows) -> SqlResult<usize> {
        let (table, first) = (self.table, new.next_id());
        if let [(index, _)] = self.indexes[..] {
            let keys: Vec<&[u8]> = run.iter().map_while(|n| self.deciding(*n, 0)).collect();
            if !keys.is_empty() {
                let claimed = index.store.insert_speculative_in_order(txn, &table.store, first, &keys).await;
                return claimed.map_err(|error| relation::index_insert_error(error, table, index));
            }
        }
        for (count, n) in run.iter().enumerate() {
            let (id, row) = (RowId(first.0 + count as u64), new.rows.row(new.done + count));
            for (at, (index, is_arbiter)) in self.indexes.iter().enumerate() {
                let Some((key, has_null)) = self.get(*n, at) else { continue };
                if has_null || !is_arbiter {
                    relation::insert_index_entry(txn, table, index, key, has_null, id, row).await?;
                    continue;
                }
                let claimed = index.store.insert_speculative(txn, &table.store, key, id).await;
                if !claimed.map_err(|error| relation::index_insert_error(error, table, index))? {
                    return Ok(count);
                }
            }
        }
        Ok(run.len())
    }
}

/// The rows whose keys were free. They are in the table, with consecutive ids.
struct NewRows {
    rows: RowBatch,
    first: RowId,
    /// The number of rows that have claimed their keys or have been withdrawn.
    done: usize,
}

impl NewRows {
    fn next_id(&self) -> RowId {
        RowId(self.first.0 + self.done as u64)
    }

    fn take(&mut self, count: usize) -> RowBatch {
        let mut taken = RowBatch::new(self.rows.width());
        taken.reserve(count);
        (self.done..self.done + count).for_each(|n| self.rows.move_row(n, &mut taken));
        self.done += count;
        taken
    }
}

/// A batch of validated rows for one leaf table.
struct Upsert<'a> {
    statement: &'a ModifyTable,
    conflict: &'a OnConflictPlan,
    leaf: usize,
    table: &'a Arc<TableInfo>,
    keys: UniqueKeys<'a>,
    rows: RowBatch,
}

impl ModifyTable {
    /// Whether nothing can notice rows that are in the table before their turn.
    fn can_upsert_together(&self, leaf: usize, conflict: &OnConflictPlan, cx: &ExecCx<'_>) -> bool {
        let policies =
            self.policy_checks.pre_update_checks.iter().chain(&self.policy_checks.updated_row_checks);
        let is_observed = conflict.do_update.as_ref().is_some_and(|(sets, filter)| {
            let values = sets.assignments.iter().map(|(_, value)| value).chain(filter);
            self.before_row_triggers(leaf, TriggerEventSet::UPDATE).is_some()
                || values
                    .chain(policies.map(|policy| &policy.condition))
                    .any(Expr::can_see_earlier_row_changes)
        });
        !is_observed
            && !matches!(cx.txn.isolation(), Isolation::Serializable)
            && self.leaf_tables.get(leaf).table.indexes.iter().all(|index| index.exclusion.is_none())
    }

    /// Inserts validated rows, or applies the ON CONFLICT clause to them. Adds one to `started` at each row's turn.
    pub(super) async fn upsert_rows(
        &self,
        (leaf, rows): (usize, RowBatch),
        conflict: &OnConflictPlan,
        started: &mut u64,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        if rows.len() < ROWS_MIN || !self.can_upsert_together(leaf, conflict, cx) {
            for row in rows.into_rows() {
                *started += 1;
                Box::pin(self.insert_or(leaf, row, conflict, cx, changed)).await?;
            }
            return Ok(());
        }
        FastPath::BulkUpsert.count_use();
        let table = &self.leaf_tables.get(leaf).table;
        let mut keys = UniqueKeys::new(table, self.arbiters(leaf, conflict)?);
        for n in 0..rows.len() {
            yielding::yield_if_due_amortized().await;
            if !keys.push(rows.row(n)) {
                break;
            }
        }
        let (mut upsert, mut next) = (Upsert { statement: self, conflict, leaf, table, keys, rows }, 0);
        while next < upsert.rows.len() {
            let found = upsert.keys.look_up(cx.txn, next..upsert.rows.len()).await?;
            Box::pin(upsert.run((next, &found[..]), started, cx, changed)).await?;
            next += found.len();
        }
        Ok(())
    }
}

impl Upsert<'_> {
    /// Writes those of the rows from `start` on for which nothing was found.
    async fn write_new_rows(
        &mut self,
        (start, found): (usize, &[Found]),
        txn: &mut Transaction,
    ) -> SqlResult<NewRows> {
        let mut rows = RowBatch::new(self.rows.width());
        for (n, found) in (start..).zip(found) {
            if *found == Found::Nothing {
                self.rows.move_row(n, &mut rows);
            }
        }
        let first = match rows.is_empty() {
            true => RowId::default(),
            false => relation::insert_unindexed(txn, self.table, &rows).await?,
        };
        Ok(NewRows { rows, first, done: 0 })
    }

    /// Gives their turns to the rows from `start` on that have been looked up.
    async fn run(
        &mut self,
        (start, all): (usize, &[Found]),
        started: &mut u64,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut new = self.write_new_rows((start, all), cx.txn).await?;
        let (statement, conflict, leaf) = (self.statement, self.conflict, self.leaf);
        // DO NOTHING locks no row, so new rows may claim their keys ahead of a conflict. After a wait, it must look again.
        let (mut skips_conflicts, mut claimed_ahead) = (conflict.do_update.is_none(), 0);
        for (n, found) in (start..).zip(all) {
            *started += 1;
            let row = match *found {
                Found::Nothing => {
                    if claimed_ahead == 0 {
                        let run = next_run((n, &all[n - start..]), skips_conflicts);
                        claimed_ahead = self.insert(&run, &mut new, cx, changed).await?;
                    }
                    if claimed_ahead > 0 {
                        claimed_ahead -= 1;
                        continue;
                    }
                    self.table.store.withdraw(cx.txn, new.next_id()).await?;
                    skips_conflicts = false;
                    new.take(1).take_row(0)
                }
                Found::EarlierRow if skips_conflicts => continue,
                Found::Row(other) if skips_conflicts => {
                    check_conflict_visible(self.table, other, cx).await?;
                    continue;
                }
                Found::Row(other) => {
                    if statement
                        .update_conflicting((leaf, other), (self.rows.row(n), true), conflict, cx, changed)
                        .await?
                    {
                        continue;
                    }
                    self.rows.take_row(n)
                }
                Found::EarlierRow | Found::Unknown => self.rows.take_row(n),
            };
            Box::pin(statement.insert_or(leaf, row, conflict, cx, changed)).await?;
        }
        Ok(())
    }

    /// Completes the insertion of the first rows of `run`, as far as they can claim their keys. Returns their number.
    async fn insert(
        &self,
        run: &[usize],
        new: &mut NewRows,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<usize> {
        let (first, count) = (new.next_id(), self.keys.claim(cx.txn, run, new).await?);
        if count == 0 {
            return Ok(0);
        }
        let rows = new.take(count);
        if self.table.indexes.iter().any(|index| !index.unique) {
            let most = cx.ctx.maintenance_memory();
            bulk_insert::buffer_keys(cx.txn, self.table, (first, &rows), (None, false), most).await?;
        }
        self.statement.after_insert((self.leaf, Some(first)), (rows, &[]), cx, changed).await?;
        Ok(count)
    }
}

/// Returns the positions of the new rows that may claim their keys together. `found` starts at position `start`.
fn next_run((start, found): (usize, &[Found]), skips_conflicts: bool) -> Vec<usize> {
    let passes = |found: Found| found == Found::Nothing || (skips_conflicts && found != Found::Unknown);
    let rows = (start..).zip(found.iter().copied()).take_while(|(_, found)| passes(*found));
    rows.filter(|(_, found)| *found == Found::Nothing).map(|(n, _)| n).collect()
}
