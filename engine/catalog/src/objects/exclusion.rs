//! Exclusion constraints, which forbid two rows for which all of the given operators return true.
//!
//! A GiST index is searched with the constraint's operators. Otherwise the index is a B-tree with the columns that are compared with `=`
//! first, so the rows that may conflict with a new row are adjacent. If one further column holds ranges that must not overlap, they
//! are sorted and disjoint, so a new row is compared only with its neighbours. An index without entries requires a table scan.
//!
//! Invariant: a transaction that checks a row holds a lock on the row's equality columns until it ends. If two transactions write
//! conflicting rows, the second waits and then sees the first one's row. A large transaction gives up each lock after the check;
//! the others then find its uncommitted rows through the index, and wait for it if one conflicts.

use std::cmp::Ordering;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use serde_json::json;
use sextant_pages::btree::Direction;
use sextant_tables::table::method::{IndexCondition, IndexMethod, IndexOperation, IndexQuery, IndexStorage};
use sextant_tables::table::{IndexScan, RowBatch, RowId, TableScan};
use sextant_tables::txn::{LockOwner, Snapshot, Transaction};
use sextant_tables::yielding;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, compare, key, sqlstate, to_text};

use super::access_method::{AccessMethod, IndexEntryKind};
use super::index::{IndexColumn, IndexInfo};
use crate::model::{CatalogSnapshot, TableInfo};
use crate::query_layer::RowExpr;
use crate::stored;

/// A key of this length is whole in its index entry, so a scan returns it whether or not the row is visible.
const SHORT_KEY_BYTES: usize = 512;

/// The definition of an exclusion constraint, apart from its columns.
#[derive(Debug)]
pub struct Exclusion {
    /// The access method named in the USING clause.
    pub method: AccessMethod,
    /// The operator of each column of the index.
    pub operators: Vec<String>,
    /// The index column position of each element, in the order in which the constraint was written.
    pub written: Vec<usize>,
    /// The bound operators. Each compares a value with the corresponding value of another row.
    tests: Vec<Box<dyn RowExpr>>,
}

/// The rows found by a conflict search.
#[derive(Default)]
struct Found {
    /// Whether the search found the checked row itself, or does not need to find it.
    has_own: bool,
    /// The row treated as the checked row, which is the first one found with equal values.
    own: Option<RowId>,
    /// A conflicting row and its index values.
    other: Option<(RowId, Vec<Datum>)>,
    /// A row that may conflict if its writer commits.
    undecided: Option<RowId>,
}

impl Exclusion {
    /// Binds the constraint's operators for an index with these columns.
    pub fn new(
        method: AccessMethod,
        operators: Vec<String>,
        written: Vec<usize>,
        columns: &[IndexColumn],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Exclusion> {
        let tests = operators.iter().zip(columns);
        let tests = tests
            .map(|(symbol, part)| view.query_layer()?.bind_operator(symbol, part.ty, view))
            .collect::<SqlResult<_>>()?;
        Ok(Exclusion { method, operators, written, tests })
    }

    /// Serializes the definition as JSON for pg_constraint.
    pub fn to_json(&self) -> String {
        json!([self.method.name(), self.operators, self.written]).to_string()
    }

    pub fn from_json(
        text: &str,
        columns: &[IndexColumn],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Exclusion> {
        let damaged = || SqlError::corrupt(format!("the exclusion constraint {text} cannot be read"));
        let (method, operators, written): (String, Vec<String>, Vec<usize>) =
            serde_json::from_str(text).map_err(|_| damaged())?;
        if operators.len() != columns.len() || written.iter().any(|n| *n >= columns.len()) {
            return Err(damaged());
        }
        Exclusion::new(AccessMethod::from_name(&method)?, operators, written, columns, view)
    }

    /// Returns the number of leading columns that are compared with `=`.
    fn equal(&self) -> usize {
        self.operators.iter().take_while(|symbol| *symbol == "=").count()
    }

    /// Returns the index key prefix formed by the columns that are compared with `=`.
    fn prefix(&self, index: &IndexInfo, values: &[Datum]) -> Vec<u8> {
        let mut prefix = Vec::new();
        for (part, value) in index.columns.iter().zip(values).take(self.equal()) {
            key::encode(value, part.ty, part.order, &mut prefix);
        }
        prefix
    }

    /// Whether the searches of other transactions come across this row before it is committed.
    fn is_found_uncommitted(&self, index: &IndexInfo, row: &[Datum]) -> SqlResult<bool> {
        let mut key = Vec::new();
        Ok(match index.store.method() {
            Some(method) => self.equal() > 0 && method.supports(0, "="),
            None if index.entries == IndexEntryKind::Ordered => {
                index.encode_key(row, &mut key)?.is_some() && key.len() <= SHORT_KEY_BYTES
            }
            None => false,
        })
    }

    /// Whether two rows conflict. NULL conflicts with nothing.
    fn excludes(&self, one: &[Datum], other: &[Datum]) -> SqlResult<bool> {
        for (test, (one, other)) in self.tests.iter().zip(one.iter().zip(other)) {
            if !test.value(&[one.clone(), other.clone()])?.is_true() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns a row's index values. Returns `None` if the row fails the index predicate or has a NULL, and so cannot conflict.
fn values_of(index: &IndexInfo, row: &[Datum]) -> SqlResult<Option<Vec<Datum>>> {
    if let Some(predicate) = &index.predicate
        && !predicate.eval(row)?.is_true()
    {
        return Ok(None);
    }
    let values = index.columns.iter().map(|part| part.value(row)).collect::<SqlResult<Vec<Datum>>>()?;
    Ok((!values.iter().any(Datum::is_null)).then_some(values))
}

/// A search for rows that conflict with a given row.
struct Search<'a> {
    table: &'a TableInfo,
    index: &'a IndexInfo,
    of: &'a Exclusion,
    values: &'a [Datum],
    newest: &'a Snapshot,
    /// The transactions that hold no locks on their keys.
    unlocked: &'a [LockOwner],
    found: Found,
}

impl Search<'_> {
    /// Examines an existing row and returns whether it conflicts with the new one.
    fn examine_row(&mut self, id: RowId, there: &[Datum]) -> SqlResult<bool> {
        let Some(other) = values_of(self.index, there)? else { return Ok(false) };
        let excludes = self.of.excludes(self.values, &other)?;
        // With an operator such as <>, a row does not conflict with itself.
        let mut parts = self.index.columns.iter().zip(self.values.iter().zip(&other));
        if !self.found.has_own
            && parts.all(|(part, (a, b))| a == b || compare(a, b, part.ty).is_some_and(Ordering::is_eq))
        {
            (self.found.has_own, self.found.own) = (true, Some(id));
        } else if excludes && self.found.other.is_none() {
            self.found.other = Some((id, other));
        }
        Ok(excludes)
    }

    /// Examines the uncommitted versions of a row that no key lock covers, and returns whether there are any. Call this before reading
    /// the committed version, so that a commit in between hides nothing.
    async fn examine_uncommitted(&mut self, id: RowId) -> SqlResult<bool> {
        if self.unlocked.is_empty() {
            return Ok(false);
        }
        let (table, index) = (self.table, self.index);
        let versions = table.store.uncommitted_versions(id, self.unlocked).await?;
        for bytes in &versions {
            let may_conflict =
                match stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await {
                    Ok(row) => values_of(index, &row).and_then(|other| match other {
                        Some(other) => self.of.excludes(self.values, &other),
                        None => Ok(false),
                    }),
                    Err(error) => Err(error),
                };
            // The version may be one that its writer is about to reject. A lasting error comes up again after the wait.
            if may_conflict.unwrap_or(true) {
                self.found.undecided = Some(id);
            }
        }
        Ok(!versions.is_empty())
    }

    /// Examines the rows in a range of the index. With `neighbours`, stops at the first row that does not conflict.
    async fn scan_index_range(
        &mut self,
        (lower, upper): (Bound<Vec<u8>>, Bound<Vec<u8>>),
        direction: Direction,
        neighbours: bool,
    ) -> SqlResult<()> {
        let (table, index) = (self.table, self.index);
        let mut scan = IndexScan::new(self.newest, &index.store, lower, upper, direction);
        let (mut entries, mut bytes) = (RowBatch::new(), Vec::new());
        while scan.next_batch(&table.store, &mut entries).await? {
            for (id, entry) in entries.iter() {
                yielding::yield_if_due_amortized().await;
                let is_changing = self.examine_uncommitted(id).await?;
                if !table.store.get(self.newest, id, &mut bytes).await? {
                    continue;
                }
                let row = stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?;
                let mut key = Vec::new();
                // Skip entries that belong to other versions of the row.
                if index.encode_key(&row, &mut key)?.is_none() || key != entry {
                    continue;
                }
                let excludes = self.examine_row(id, &row)?;
                if neighbours && !excludes && !is_changing || self.found.has_own && self.found.other.is_some()
                {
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
        let Some(mut scan) = method.scan(at, self.newest, &query).await? else {
            return self.through_table().await;
        };
        let (mut candidates, mut bytes) = (Vec::new(), Vec::new());
        while scan.next_batch(at, &mut candidates).await?.is_some() {}
        let mut rows: Vec<RowId> = candidates.into_iter().map(|candidate| candidate.row).collect();
        rows.sort_unstable();
        rows.dedup();
        for id in rows {
            yielding::yield_if_due_amortized().await;
            self.examine_uncommitted(id).await?;
            if table.store.get(self.newest, id, &mut bytes).await? {
                self.examine_row(
                    id,
                    &stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?,
                )?;
            }
            if self.found.has_own && self.found.other.is_some() {
                break;
            }
        }
        Ok(())
    }

    async fn through_table(&mut self) -> SqlResult<()> {
        let (table, index) = (self.table, self.index);
        let mut scan = TableScan::new(self.newest.clone());
        let mut batch = RowBatch::new();
        while scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                yielding::yield_if_due_amortized().await;
                let row = stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await?;
                self.examine_row(id, &row)?;
            }
        }
        Ok(())
    }
}

/// The index values of a checked row and the result of its conflict search.
struct ConflictSearchResult {
    values: Vec<Datum>,
    found: Found,
}

/// Like [`find_conflict_once`], but first waits for any transaction that is updating or deleting the conflicting row.
async fn find_conflict(
    txn: &mut Transaction,
    (table, index): (&TableInfo, &IndexInfo),
    row: &[Datum],
    is_there: bool,
    is_alone: bool,
) -> SqlResult<Option<ConflictSearchResult>> {
    loop {
        let mark = txn.lock_count();
        let looked = find_conflict_once(txn, (table, index), row, is_there, is_alone).await?;
        if let Some(Found { has_own: true, other: None, undecided: Some(row), .. }) =
            looked.as_ref().map(|looked| &looked.found)
        {
            table.store.wait_for_writer(txn, *row, mark).await?;
            continue;
        }
        let Some(Found { has_own: true, own, other: Some((other, _)), .. }) =
            looked.as_ref().map(|looked| &looked.found)
        else {
            return Ok(looked);
        };
        let mut has_waited = false;
        for row in own.iter().chain([other]) {
            has_waited = has_waited || table.store.wait_for_writer(txn, *row, mark).await?;
        }
        if !has_waited {
            return Ok(looked);
        }
    }
}

/// Searches for rows that conflict with `row`. `is_there` means that the row is already stored, and `is_alone` that no other
/// transaction can write to the table.
async fn find_conflict_once(
    txn: &mut Transaction,
    (table, index): (&TableInfo, &IndexInfo),
    row: &[Datum],
    is_there: bool,
    is_alone: bool,
) -> SqlResult<Option<ConflictSearchResult>> {
    let Some(of) = index.exclusion.as_deref() else { return Ok(None) };
    let Some(values) = values_of(index, row)? else { return Ok(None) };
    let mut unlocked = Vec::new();
    if !is_alone {
        let mut hasher = DefaultHasher::new();
        of.prefix(index, &values).hash(&mut hasher);
        let must_keep = !of.is_found_uncommitted(index, row)?;
        unlocked = txn.lock_exclusion_key(index.oid, hasher.finish(), must_keep).await?;
    }
    txn.begin_statement();
    search((table, index, of), (row, values), is_there, &txn.unbounded_snapshot(), &unlocked).await
}

/// Returns a conflicting row that the snapshot sees: one that was inserted earlier or, if this row is missing from the index, any.
/// Takes no locks.
pub async fn find_excluding_row(
    (table, index): (&TableInfo, &IndexInfo),
    (id, row): (RowId, &[Datum]),
    is_indexed: bool,
    snapshot: &Snapshot,
) -> SqlResult<Option<RowId>> {
    let Some(of) = index.exclusion.as_deref() else { return Ok(None) };
    let Some(values) = values_of(index, row)? else { return Ok(None) };
    let looked = search((table, index, of), (row, values), is_indexed, snapshot, &[]).await?;
    Ok(match looked.map(|looked| looked.found) {
        // Among equal rows, the search treats the first as the checked row.
        Some(Found { own, other: Some((other, _)), .. }) if other == id => own,
        Some(Found { other: Some((other, _)), .. }) if other < id || !is_indexed => Some(other),
        _ => None,
    })
}

/// Searches a snapshot for rows that conflict with these index values.
async fn search(
    (table, index, of): (&TableInfo, &IndexInfo, &Exclusion),
    (row, values): (&[Datum], Vec<Datum>),
    is_there: bool,
    newest: &Snapshot,
    unlocked: &[LockOwner],
) -> SqlResult<Option<ConflictSearchResult>> {
    let (prefix, equal) = (of.prefix(index, &values), of.equal());
    let excludes_itself = of.excludes(&values, &values)?;
    let found = Found { has_own: !is_there, ..Found::default() };
    let mut search = Search { table, index, of, values: &values, newest, unlocked, found };
    let among = |prefix: &Vec<u8>| match prefix.is_empty() {
        true => Bound::Unbounded,
        false => Bound::Included(prefix.clone()),
    };
    let is_of_ranges = match (&of.operators[equal..], index.columns.last()) {
        ([overlaps], Some(last)) => overlaps == "&&" && last.ty.range_element().is_some(),
        _ => false,
    };
    match () {
        // Nothing overlaps an empty range.
        () if is_of_ranges && !excludes_itself => return Ok(None),
        () if let Some(method) = index.store.method() => search.through_method(method).await?,
        () if index.entries != IndexEntryKind::Ordered => search.through_table().await?,
        () if is_of_ranges => {
            let mut own = Vec::new();
            index.encode_key(row, &mut own)?;
            let behind = (Bound::Included(own.clone()), among(&prefix));
            search.scan_index_range(behind, Direction::Forward, true).await?;
            let before = (among(&prefix), Bound::Excluded(own));
            search.scan_index_range(before, Direction::Backward, true).await?;
        }
        () => search.scan_index_range((among(&prefix), among(&prefix)), Direction::Forward, false).await?,
    }
    let found = search.found;
    Ok(Some(ConflictSearchResult { values, found }))
}

/// Fails with 23P01 if a row that was just written conflicts with another. `is_alone` means that no other transaction can write to
/// the table.
pub async fn check_exclusion(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
    is_alone: bool,
) -> SqlResult<()> {
    let (Some(looked), Some(of)) =
        (find_conflict(txn, (table, index), row, true, is_alone).await?, index.exclusion.as_deref())
    else {
        return Ok(());
    };
    match looked.found.other {
        // The checked row may have been updated or deleted since it was written.
        Some((_, other)) if looked.found.has_own => Err(conflict(table, index, of, &looked.values, &other)),
        _ => Ok(()),
    }
}

/// Returns a row that conflicts with one about to be written. The lock taken keeps other transactions from writing a conflicting
/// row first.
pub(crate) async fn find_exclusion_conflict(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
) -> SqlResult<Option<RowId>> {
    let looked = find_conflict(txn, (table, index), row, false, false).await?;
    Ok(looked.and_then(|looked| looked.found.other).map(|(id, _)| id))
}

/// Validates an exclusion constraint for all rows of a table. No other transaction may write to the table meanwhile.
pub async fn validate_exclusion(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
) -> SqlResult<()> {
    let mut scan = TableScan::new(txn.unbounded_snapshot());
    let mut batch = RowBatch::new();
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            let row = stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await?;
            let asked = check_exclusion(txn, table, index, &row, true).await;
            asked.map_err(|error| match error.withheld_detail() {
                Some(detail) if error.sqlstate == sqlstate::EXCLUSION_VIOLATION => {
                    let message = format!("could not create exclusion constraint \"{}\"", index.name);
                    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
                        .row_detail(table.oid, detail.replace("existing key", "key"))
                        .schema(table.schema.clone())
                        .table(table.name.clone())
                        .constraint(index.name.clone())
                }
                _ => error,
            })?;
        }
    }
    Ok(())
}

fn conflict(
    table: &TableInfo,
    index: &IndexInfo,
    of: &Exclusion,
    new: &[Datum],
    there: &[Datum],
) -> SqlError {
    let plain = FormatContext::default();
    let names: Vec<String> =
        of.written.iter().map(|n| index.columns[*n].display_text(&table.columns)).collect();
    let names = names.join(", ");
    let shown = |values: &[Datum]| {
        let all = of.written.iter().map(|n| to_text(&values[*n], index.columns[*n].ty, &plain));
        all.collect::<Vec<String>>().join(", ")
    };
    let message = format!("conflicting key value violates exclusion constraint \"{}\"", index.name);
    let detail =
        format!("Key ({names})=({}) conflicts with existing key ({names})=({}).", shown(new), shown(there));
    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
        .detail("Key conflicts with existing key.")
        .row_detail(table.oid, detail)
        .schema(table.schema.clone())
        .table(table.name.clone())
        .constraint(index.name.clone())
}
