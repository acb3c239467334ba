//! Searches for the rows that conflict with a given row.
//!
//! A GiST index is searched with the constraint's operators. Otherwise the index is a B-tree with the columns that are compared with `=`
//! first, so the rows that may conflict with a new row are adjacent. If one further column holds ranges that must not overlap, they
//! are sorted and disjoint, so a new row is compared only with its neighbours. An index without entries requires a table scan.

use std::cmp::Ordering;
use std::ops::Bound;

use sextant_pages::btree::Direction;
use sextant_redo::Lsn;
use sextant_tables::table::method::{IndexCondition, IndexMethod, IndexOperation, IndexQuery, IndexStorage};
use sextant_tables::table::{IndexScan, RowBatch, RowId, UndecidedRow};
use sextant_tables::txn::Snapshot;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult, compare};

use super::super::access_method::IndexEntryKind;
use super::super::index::IndexInfo;
use super::{Exclusion, values_of};
use crate::model::TableInfo;
use crate::stored;

/// The row versions that a search examines.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Versions {
    /// Those that the snapshot sees.
    Visible,
    /// The newest ones, and all that a running transaction may leave.
    Possible,
}

/// The result of a search.
#[derive(Default)]
pub(super) struct Found {
    /// Whether the search found the checked row itself, or does not need to find it.
    pub(super) has_own: bool,
    /// The row treated as the checked row, which is the first one found with equal values.
    pub(super) own: Option<RowId>,
    /// The command that wrote that row, if the searching transaction did.
    pub(super) command: Option<u32>,
    /// A conflicting row and its index values.
    pub(super) other: Option<(RowId, Vec<Datum>)>,
    pub(super) undecided: Vec<UndecidedRow>,
    /// The newest commit among the examined rows.
    pub(super) commit: Lsn,
}

/// A row to be checked against one constraint.
pub(super) struct CheckedRow<'a> {
    pub(super) table: &'a TableInfo,
    pub(super) index: &'a IndexInfo,
    pub(super) of: &'a Exclusion,
    pub(super) values: Vec<Datum>,
    row: &'a [Datum],
    is_of_ranges: bool,
}

impl<'a> CheckedRow<'a> {
    /// Returns `None` if nothing can conflict with the row.
    pub(super) fn new(
        table: &'a TableInfo,
        index: &'a IndexInfo,
        row: &'a [Datum],
    ) -> SqlResult<Option<CheckedRow<'a>>> {
        super::refuse_empty_period(table, index, row)?;
        let Some(of) = index.exclusion.as_deref() else { return Ok(None) };
        let Some(values) = values_of(index, row)? else { return Ok(None) };
        let is_of_ranges = match (&of.operators[of.equal()..], index.columns.last()) {
            ([overlaps], Some(last)) => overlaps == "&&" && last.ty.range_element().is_some(),
            _ => false,
        };
        let is_empty_range = !of.excludes(&values, &values)? && is_of_ranges;
        Ok((!is_empty_range).then_some(CheckedRow { table, index, of, values, row, is_of_ranges }))
    }

    /// Whether a search examines only the row's neighbours, and so relies on their being checked too.
    pub(super) fn trusts_neighbours(&self) -> bool {
        self.is_of_ranges && self.index.entries == IndexEntryKind::Ordered
    }

    /// Searches for conflicting rows. `is_stored` means that the search will come across the row itself.
    pub(super) async fn search(
        &self,
        snapshot: &Snapshot,
        versions: Versions,
        is_stored: bool,
    ) -> SqlResult<Found> {
        let (table, index, of) = (self.table, self.index, self.of);
        let found = Found { has_own: !is_stored, ..Found::default() };
        let mut search = Search { table, index, of, values: &self.values, snapshot, versions, found };
        let prefix = of.prefix(index, &self.values);
        let among = || if prefix.is_empty() { Bound::Unbounded } else { Bound::Included(prefix.clone()) };
        if let Some(method) = index.store.method() {
            search.through_method(method).await?;
        } else if self.trusts_neighbours() {
            let mut own = Vec::new();
            index.encode_key(self.row, &mut own)?;
            search.through_range((Bound::Included(own.clone()), among()), Direction::Forward, true).await?;
            search.through_range((among(), Bound::Excluded(own)), Direction::Backward, true).await?;
        } else if index.entries == IndexEntryKind::Ordered {
            search.through_range((among(), among()), Direction::Forward, false).await?;
        } else {
            search.through_table().await?;
        }
        Ok(search.found)
    }
}

struct Search<'a> {
    table: &'a TableInfo,
    index: &'a IndexInfo,
    of: &'a Exclusion,
    values: &'a [Datum],
    snapshot: &'a Snapshot,
    versions: Versions,
    found: Found,
}

impl Search<'_> {
    fn is_decided(&self) -> bool {
        self.found.has_own && self.found.other.is_some()
    }

    async fn decode(&self, id: RowId, bytes: &[u8]) -> SqlResult<Vec<Datum>> {
        stored::decode(self.table, id, bytes, |n| self.index.store.reads.contains(&n)).await
    }

    /// Examines a row. Returns it if it exists, does not conflict, and no other transaction is changing it.
    async fn examine(&mut self, id: RowId) -> SqlResult<Option<Vec<Datum>>> {
        yielding::yield_if_due_amortized().await;
        if self.found.own == Some(id) {
            return Ok(None);
        }
        if self.versions == Versions::Visible {
            let mut bytes = Vec::new();
            let is_visible = self.table.store.get(self.snapshot, id, &mut bytes).await?;
            return if is_visible { self.examine_final(id, &bytes, None).await } else { Ok(None) };
        }
        let possible = self.table.store.possible_versions(self.snapshot, id).await?;
        self.found.commit = self.found.commit.max(possible.commit);
        for version in possible.versions.iter().rev() {
            if !possible.is_changing() {
                let command = version.commit.is_none().then_some(version.command);
                return self.examine_final(id, &version.bytes, command).await;
            }
            // The version may be one that its writer is about to reject. A lasting error comes up again after the wait.
            if self.conflicts_with(id, &version.bytes).await.unwrap_or(true) {
                self.found.undecided.extend(possible.undecided(version));
                break;
            }
        }
        Ok(None)
    }

    async fn conflicts_with(&self, id: RowId, bytes: &[u8]) -> SqlResult<bool> {
        let row = self.decode(id, bytes).await?;
        values_of(self.index, &row)?.map_or(Ok(false), |other| self.of.excludes(self.values, &other))
    }

    /// Like [`Search::examine`], for a version that depends on no other transaction.
    async fn examine_final(
        &mut self,
        id: RowId,
        bytes: &[u8],
        command: Option<u32>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let row = self.decode(id, bytes).await?;
        let Some(other) = values_of(self.index, &row)? else { return Ok(Some(row)) };
        let excludes = self.of.excludes(self.values, &other)?;
        // With an operator such as <>, a row does not conflict with itself.
        let mut parts = self.index.columns.iter().zip(self.values.iter().zip(&other));
        if !self.found.has_own
            && parts.all(|(part, (a, b))| a == b || compare(a, b, part.ty).is_some_and(Ordering::is_eq))
        {
            (self.found.has_own, self.found.own, self.found.command) = (true, Some(id), command);
        } else if excludes && self.found.other.is_none() {
            self.found.other = Some((id, other));
        }
        Ok((!excludes).then_some(row))
    }

    /// Examines the rows in a range of the index. With `neighbours`, stops at the first row that does not conflict.
    async fn through_range(
        &mut self,
        (lower, upper): (Bound<Vec<u8>>, Bound<Vec<u8>>),
        direction: Direction,
        neighbours: bool,
    ) -> SqlResult<()> {
        let (table, index) = (self.table, self.index);
        let mut scan = IndexScan::new(self.snapshot, &index.store, lower, upper, direction)
            .with_complete_bounds(self.of.equal() == index.columns.len())
            .with_stored_keys();
        let mut entries = RowBatch::new();
        while scan.next_batch(&table.store, &mut entries).await? {
            for (id, entry) in entries.iter() {
                let mut key = Vec::new();
                // An entry that belongs to another version of the row is no neighbour.
                let is_neighbour = match self.examine(id).await? {
                    Some(row) if neighbours => index.encode_key(&row, &mut key)?.is_some() && key == entry,
                    _ => false,
                };
                if is_neighbour || self.is_decided() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Examines the rows that the index method finds for the constraint's operators.
    async fn through_method(&mut self, method: &dyn IndexMethod) -> SqlResult<()> {
        let (table, index) = (self.table, self.index);
        let condition = |(column, (symbol, value)): (usize, (&String, &Datum))| {
            // For these operators, a value that conflicts with itself finds itself too.
            let operator =
                ["=", "&&", "~="].into_iter().find(|own| own == symbol && method.supports(column, own))?;
            Some(IndexCondition::One(IndexOperation { column, operator, operand: value.clone() }))
        };
        let condition = IndexCondition::All(
            self.of.operators.iter().zip(self.values).enumerate().filter_map(condition).collect(),
        );
        let query = IndexQuery {
            condition,
            order: None,
            wanted_rows: 0,
            setting: &|_| None,
            threshold: &|_| Ok(0.0),
        };
        let at = IndexStorage { index: &index.store, table: &table.store };
        let Some(mut scan) = method.scan(at, self.snapshot, &query).await? else {
            return self.through_table().await;
        };
        let mut candidates = Vec::new();
        while scan.next_batch(at, &mut candidates).await?.is_some() {}
        let mut rows: Vec<RowId> = candidates.into_iter().map(|candidate| candidate.row).collect();
        rows.sort_unstable();
        rows.dedup();
        self.through_rows(rows).await
    }

    async fn through_rows(&mut self, rows: Vec<RowId>) -> SqlResult<()> {
        for id in rows {
            self.examine(id).await?;
            if self.is_decided() {
                break;
            }
        }
        Ok(())
    }

    async fn through_table(&mut self) -> SqlResult<()> {
        let mut next = RowId(0);
        while !self.is_decided() {
            let rows = self.table.store.row_ids_from(next).await?;
            let Some(last) = rows.last() else { break };
            next = RowId(last.0 + 1);
            self.through_rows(rows).await?;
        }
        Ok(())
    }
}
