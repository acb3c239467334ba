//! EXCLUDE: a table has no two rows for which all of some operators are true.
//!
//! The constraint has an index in which the columns compared by `=` come first. So the rows that a new one may be in conflict with lie
//! together; and where ranges of one more column must not overlap they lie there in their order, none over the next, so that a new one has
//! to be compared with its neighbours alone. Columns that have no order leave nothing but to read the table.
//!
//! What must hold: whoever asks for a row has locked what is equal of it to the end of the transaction. So of two transactions that bring
//! rows which exclude each other the second one waits, and sees the other's.

use std::cmp::Ordering;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use serde_json::json;
use sextant_pages::btree::Direction;
use sextant_tables::table::{IndexScan, RowBatch, RowId, TableScan};
use sextant_tables::turn;
use sextant_tables::txn::{LockWait, RowLock, Snapshot, Transaction};
use sextant_values::{Datum, Formatting, SqlError, SqlResult, compare, key, sqlstate, text_of};

use super::access_method::{AccessMethod, Entries};
use super::index::{IndexColumn, IndexInfo};
use crate::model::{CatalogView, TableInfo};
use crate::query_layer::RowExpr;
use crate::stored;

/// What a constraint says beside its columns.
#[derive(Debug)]
pub struct Exclusion {
    /// USING.
    pub method: AccessMethod,
    /// The operator of each column of the index.
    pub operators: Vec<String>,
    /// The places of the columns as they were written.
    pub written: Vec<usize>,
    /// The operators, each over a value and that of another row.
    tests: Vec<Box<dyn RowExpr>>,
}

/// What was found beside a row.
#[derive(Default)]
struct Found {
    /// The row itself.
    has_own: bool,
    /// The row that was taken for it: of rows with equal values, the first.
    own: Option<RowId>,
    /// Another one that it excludes, with its values.
    other: Option<(RowId, Vec<Datum>)>,
}

impl Exclusion {
    /// Of an index with these columns.
    pub fn new(
        method: AccessMethod,
        operators: Vec<String>,
        written: Vec<usize>,
        columns: &[IndexColumn],
        view: &Arc<CatalogView>,
    ) -> SqlResult<Exclusion> {
        let tests = operators.iter().zip(columns);
        let tests = tests
            .map(|(symbol, part)| view.query_layer()?.bind_operator(symbol, part.ty, view))
            .collect::<SqlResult<_>>()?;
        Ok(Exclusion { method, operators, written, tests })
    }

    /// What pg_constraint keeps of it.
    pub fn stored(&self) -> String {
        json!([self.method.name(), self.operators, self.written]).to_string()
    }

    pub fn read(text: &str, columns: &[IndexColumn], view: &Arc<CatalogView>) -> SqlResult<Exclusion> {
        let damaged = || SqlError::corrupt(format!("the exclusion constraint {text} cannot be read"));
        let (method, operators, written): (String, Vec<String>, Vec<usize>) =
            serde_json::from_str(text).map_err(|_| damaged())?;
        if operators.len() != columns.len() || written.iter().any(|n| *n >= columns.len()) {
            return Err(damaged());
        }
        Exclusion::new(AccessMethod::named(&method)?, operators, written, columns, view)
    }

    /// How many columns are compared by `=`.
    fn equal(&self) -> usize {
        self.operators.iter().take_while(|symbol| *symbol == "=").count()
    }

    /// The start of the index key: the columns that are compared by `=`.
    fn prefix(&self, index: &IndexInfo, values: &[Datum]) -> Vec<u8> {
        let mut prefix = Vec::new();
        for (part, value) in index.columns.iter().zip(values).take(self.equal()) {
            key::encode(value, part.ty, part.order, &mut prefix);
        }
        prefix
    }

    /// Whether two rows exclude each other. NULL excludes nothing.
    fn excludes(&self, one: &[Datum], other: &[Datum]) -> bool {
        self.tests.iter().zip(one.iter().zip(other)).all(|(test, (one, other))| {
            test.value(&[one.clone(), other.clone()]).is_ok_and(|result| result.is_true())
        })
    }
}

/// The values of a row in an index; `None` for one that is not in it, or excludes nothing for a NULL.
fn values_of(index: &IndexInfo, row: &[Datum]) -> SqlResult<Option<Vec<Datum>>> {
    if let Some(predicate) = &index.predicate
        && !predicate.value(row)?.is_true()
    {
        return Ok(None);
    }
    let values = index.columns.iter().map(|part| part.value(row)).collect::<SqlResult<Vec<Datum>>>()?;
    Ok((!values.iter().any(Datum::is_null)).then_some(values))
}

/// A search for rows that exclude one.
struct Search<'a> {
    table: &'a TableInfo,
    index: &'a IndexInfo,
    of: &'a Exclusion,
    values: &'a [Datum],
    newest: &'a Snapshot,
    found: Found,
}

impl Search<'_> {
    /// Looks at a row that is there; whether it and the new one exclude each other.
    fn see(&mut self, id: RowId, there: &[Datum]) -> SqlResult<bool> {
        let Some(other) = values_of(self.index, there)? else { return Ok(false) };
        let excludes = self.of.excludes(self.values, &other);
        // With an operator such as <>, a row does not exclude itself.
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

    /// Looks at the rows of some entries; with `neighbours` as far as they exclude the new one.
    async fn along(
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
                turn::give_way_often().await;
                if !table.store.get(self.newest, id, &mut bytes).await? {
                    continue;
                }
                let row = stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?;
                let mut key = Vec::new();
                // Entries of other versions lie elsewhere.
                if index.key(&row, &mut key)?.is_none() || key != entry {
                    continue;
                }
                let excludes = self.see(id, &row)?;
                if neighbours && !excludes || self.found.has_own && self.found.other.is_some() {
                    return Ok(());
                }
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
                turn::give_way_often().await;
                let row = stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await?;
                self.see(id, &row)?;
            }
        }
        Ok(())
    }
}

/// What is known of a row beside those that are there.
struct Looked {
    values: Vec<Datum>,
    found: Found,
}

/// Like [`look_once`], but first waits for a transaction that is changing or deleting the row in conflict.
async fn look(
    txn: &mut Transaction,
    (table, index): (&TableInfo, &IndexInfo),
    row: &[Datum],
    is_there: bool,
    is_alone: bool,
) -> SqlResult<Option<Looked>> {
    loop {
        let mark = txn.locks_taken();
        let looked = look_once(txn, (table, index), row, is_there, is_alone).await?;
        let Some(Found { has_own: true, own, other: Some((other, _)) }) =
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

/// Looks for rows that exclude one, which `is_there` itself or not. `is_alone`: nobody else writes to the table.
async fn look_once(
    txn: &mut Transaction,
    (table, index): (&TableInfo, &IndexInfo),
    row: &[Datum],
    is_there: bool,
    is_alone: bool,
) -> SqlResult<Option<Looked>> {
    let Some(of) = index.exclusion.as_deref() else { return Ok(None) };
    let Some(values) = values_of(index, row)? else { return Ok(None) };
    if !is_alone {
        let mut hasher = DefaultHasher::new();
        of.prefix(index, &values).hash(&mut hasher);
        txn.lock_row_key(index.oid, hasher.finish(), RowLock::Update, LockWait::Block).await?;
    }
    txn.begin_statement();
    search((table, index, of), (row, values), is_there, &txn.newest()).await
}

/// Whether the snapshot sees a row that excludes this one, and that was inserted before it. Takes no locks.
pub async fn is_excluded_by_earlier_row(
    (table, index): (&TableInfo, &IndexInfo),
    (id, row): (RowId, &[Datum]),
    snapshot: &Snapshot,
) -> SqlResult<bool> {
    let Some(of) = index.exclusion.as_deref() else { return Ok(false) };
    let Some(values) = values_of(index, row)? else { return Ok(false) };
    let looked = search((table, index, of), (row, values), true, snapshot).await?;
    // Of two equal rows, the search takes the first for the row itself.
    Ok(looked.and_then(|looked| looked.found.other).is_some_and(|(other, _)| other <= id))
}

/// Searches a snapshot for rows that exclude one with these values in the index.
async fn search(
    (table, index, of): (&TableInfo, &IndexInfo, &Exclusion),
    (row, values): (&[Datum], Vec<Datum>),
    is_there: bool,
    newest: &Snapshot,
) -> SqlResult<Option<Looked>> {
    let (prefix, equal) = (of.prefix(index, &values), of.equal());
    let excludes_itself = of.excludes(&values, &values);
    let found = Found { has_own: !is_there, own: None, other: None };
    let mut search = Search { table, index, of, values: &values, newest, found };
    let among = |prefix: &Vec<u8>| match prefix.is_empty() {
        true => Bound::Unbounded,
        false => Bound::Included(prefix.clone()),
    };
    let is_of_ranges = match (&of.operators[equal..], index.columns.last()) {
        ([overlaps], Some(last)) => overlaps == "&&" && last.ty.range_element().is_some(),
        _ => false,
    };
    match () {
        () if index.entries != Entries::Ordered => search.through_table().await?,
        // Nothing overlaps an empty range.
        () if is_of_ranges && !excludes_itself => return Ok(None),
        () if is_of_ranges => {
            let mut own = Vec::new();
            index.key(row, &mut own)?;
            let behind = (Bound::Included(own.clone()), among(&prefix));
            search.along(behind, Direction::Forward, true).await?;
            let before = (among(&prefix), Bound::Excluded(own));
            search.along(before, Direction::Backward, true).await?;
        }
        () => search.along((among(&prefix), among(&prefix)), Direction::Forward, false).await?,
    }
    let found = search.found;
    Ok(Some(Looked { values, found }))
}

/// 23P01 when a row that was written excludes another one. `is_alone`: nobody else writes to the table.
pub async fn must_exclude(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
    is_alone: bool,
) -> SqlResult<()> {
    let (Some(looked), Some(of)) =
        (look(txn, (table, index), row, true, is_alone).await?, index.exclusion.as_deref())
    else {
        return Ok(());
    };
    match looked.found.other {
        // It may have been changed or deleted since.
        Some((_, other)) if looked.found.has_own => Err(conflict(table, index, of, &looked.values, &other)),
        _ => Ok(()),
    }
}

/// The row that excludes one that is yet to be written. Nobody else writes such a one until the transaction's end.
pub(crate) async fn excluding(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
) -> SqlResult<Option<RowId>> {
    let looked = look(txn, (table, index), row, false, false).await?;
    Ok(looked.and_then(|looked| looked.found.other).map(|(id, _)| id))
}

/// Asks for all rows of a table that nobody else writes to.
pub async fn must_exclude_all(txn: &mut Transaction, table: &TableInfo, index: &IndexInfo) -> SqlResult<()> {
    let mut scan = TableScan::new(txn.newest());
    let mut batch = RowBatch::new();
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            let row = stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await?;
            let asked = must_exclude(txn, table, index, &row, true).await;
            asked.map_err(|error| match &error.detail {
                Some(detail) if error.sqlstate == sqlstate::EXCLUSION_VIOLATION => {
                    let message = format!("could not create exclusion constraint \"{}\"", index.name);
                    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
                        .detail(detail.replace("existing key", "key"))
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
    let plain = Formatting::default();
    let names: Vec<String> = of.written.iter().map(|n| index.columns[*n].shown(&table.columns)).collect();
    let names = names.join(", ");
    let shown = |values: &[Datum]| {
        let all = of.written.iter().map(|n| text_of(&values[*n], index.columns[*n].ty, &plain));
        all.collect::<Vec<String>>().join(", ")
    };
    let message = format!("conflicting key value violates exclusion constraint \"{}\"", index.name);
    let detail =
        format!("Key ({names})=({}) conflicts with existing key ({names})=({}).", shown(new), shown(there));
    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
        .detail(detail)
        .schema(table.schema.clone())
        .table(table.name.clone())
        .constraint(index.name.clone())
}
