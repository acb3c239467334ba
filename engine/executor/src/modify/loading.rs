//! Index entries of the rows that a statement inserts. Rows go into their table at once; their keys are gathered, and entered
//! in the order of each index: neighbours go to a leaf together, in time and in log.
//!
//! What must hold:
//! - Keys wait for as long as nobody can look for them: until the statement ends, it calls a routine, or they are many.
//! - The first row in the statement's order that has another's key is the one that the statement fails with. An error in a later row
//!   does not hide it.
//! - They are kept with the transaction, so that whoever runs a routine finds them; a rollback drops them.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, RowBatch, TableInfo, relation, stored};
use sextant_pages::btree::MAX_KEY;
use sextant_pages::buffer::StorageError;
use sextant_redo::Lsn;
use sextant_tables::table::{NewKeys, RowId};
use sextant_tables::turn;
use sextant_tables::txn::{Attached, Transaction};
use sextant_values::{SqlError, SqlResult};

/// Bytes that an entry has beside its key: the row's id.
const ROW: usize = 8;

/// The keys of a statement's rows that are not in their indexes yet.
#[derive(Default)]
pub(crate) struct Loading {
    tables: Vec<Part>,
    /// Rows that the statement has inserted so far.
    rows: u64,
    /// The row that an error was about, by the number that it was given.
    failed: Option<u64>,
}

/// Those of one table.
struct Part {
    table: Arc<TableInfo>,
    /// In the order of the table's indexes; none for those that are not kept.
    keys: Vec<NewKeys>,
    numbers: Numbers,
}

/// The numbers of rows: neighbours, most of which have ids and numbers that follow one another, are kept as one.
#[derive(Default)]
struct Numbers(Vec<(RowId, u64)>);

impl Numbers {
    fn note(&mut self, row: RowId, number: u64) {
        let follows = |(first, of_first): &(RowId, u64)| {
            row.0.checked_sub(first.0).is_some_and(|further| of_first.checked_add(further) == Some(number))
        };
        if !self.0.last().is_some_and(follows) {
            self.0.push((row, number));
        }
    }

    fn of(&self, row: RowId) -> u64 {
        let behind = self.0.partition_point(|(first, _)| *first <= row);
        let (first, number) = behind.checked_sub(1).map_or((row, 0), |at| self.0[at]);
        number + (row.0 - first.0)
    }

    fn held(&self) -> usize {
        self.0.len() * size_of::<(RowId, u64)>()
    }
}

impl Attached for Loading {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {
        self.tables.clear();
    }
}

impl Loading {
    fn of(txn: &mut Transaction) -> &mut Loading {
        if txn.attached::<Loading>().is_none() {
            txn.attach(Box::<Loading>::default());
        }
        txn.attached_mut().expect("it was just attached")
    }

    fn held(&self) -> usize {
        let of_part = |part: &Part| part.numbers.held() + part.keys.iter().map(NewKeys::held).sum::<usize>();
        self.tables.iter().map(of_part).sum()
    }

    fn part(&mut self, table: &Arc<TableInfo>) -> &mut Part {
        let at = self.tables.iter().position(|part| part.table.oid == table.oid).unwrap_or_else(|| {
            let keys = table.indexes.iter().map(|_| NewKeys::default()).collect();
            self.tables.push(Part { table: table.clone(), keys, numbers: Numbers::default() });
            self.tables.len() - 1
        });
        &mut self.tables[at]
    }
}

impl Part {
    /// Adds the keys of rows; an error with the number of its row.
    async fn note(
        &mut self,
        rows: &RowBatch,
        RowId(first): RowId,
        number: impl Fn(usize) -> u64,
    ) -> Result<(), (u64, SqlError)> {
        for (n, row) in rows.rows().enumerate() {
            // An index may be on an expression that takes long.
            turn::give_way_often().await;
            let id = RowId(first + n as u64);
            self.numbers.note(id, number(n));
            let indexes = self.table.indexes.iter().zip(&mut self.keys);
            for (index, keys) in indexes.filter(|(index, _)| index.ready) {
                let written = keys.push(id, |out| {
                    let start = out.len();
                    let has_null = index.key(row, out)?;
                    check_length(out.len() - start + ROW, &self.table, index)?;
                    Ok::<_, SqlError>(has_null.map(|has_null| !has_null))
                });
                written.map_err(|error| (number(n), error))?;
            }
        }
        Ok(())
    }
}

fn check_length(len: usize, table: &TableInfo, index: &IndexInfo) -> SqlResult<()> {
    if len <= MAX_KEY {
        return Ok(());
    }
    let error = StorageError::KeyTooLarge { len, limit: MAX_KEY };
    Err(relation::key_too_big(error.into(), table, index))
}

/// Inserts rows; their keys follow ([`finish`]). `numbers` is what errors call them by, `most` how many bytes of keys may wait.
pub async fn insert(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    rows: &RowBatch,
    numbers: Option<&[u64]>,
    most: usize,
) -> SqlResult<()> {
    let first = relation::insert_unindexed(txn, table, rows).await?;
    let loading = Loading::of(txn);
    let before = loading.rows;
    loading.rows += rows.len() as u64;
    let number = |n: usize| numbers.and_then(|numbers| numbers.get(n).copied()).unwrap_or(before + n as u64);
    if let Err((number, error)) = loading.part(table).note(rows, first, number).await {
        loading.failed = Some(number);
        return Err(error);
    }
    let is_much = loading.held() >= most.min(NewKeys::BYTES_MAX);
    relation::enter_parts(txn, table, first, rows).await?;
    if is_much { Box::pin(enter_all(txn)).await } else { Ok(()) }
}

/// Whether keys wait.
pub(crate) fn is_under_way(txn: &Transaction) -> bool {
    txn.attached::<Loading>().is_some_and(|loading| !loading.tables.is_empty())
}

/// Enters the keys that wait: for whoever may look for them.
pub async fn settle(txn: &mut Transaction) -> SqlResult<()> {
    if is_under_way(txn) { Box::pin(enter_all(txn)).await } else { Ok(()) }
}

/// Ends a statement that inserted rows, with what it came to so far.
pub async fn finish(txn: &mut Transaction, result: SqlResult<()>) -> SqlResult<()> {
    match result {
        Ok(()) => settle(txn).await,
        // Rows that came before the one that is wrong count first.
        Err(error) if is_about_data(&error) => settle(txn).await.and(Err(error)),
        Err(error) => Err(error),
    }
}

/// Whether an error says that a row is wrong, not that the statement cannot go on.
fn is_about_data(error: &SqlError) -> bool {
    !["08", "40", "53", "55", "57", "58", "XX"].iter().any(|class| error.sqlstate.starts_with(class))
}

/// The number of the row that the last error was about, if it was one of those that waited.
pub fn failed(txn: &mut Transaction) -> Option<u64> {
    txn.attached_mut::<Loading>()?.failed.take()
}

/// What cannot be entered in a run.
struct Left {
    number: u64,
    /// Its place among the table's indexes.
    index: usize,
    row: RowId,
    key: Vec<u8>,
}

async fn enter_all(txn: &mut Transaction) -> SqlResult<()> {
    let tables = std::mem::take(&mut Loading::of(txn).tables);
    let mut left = Vec::new();
    for Part { table, keys, numbers } in tables {
        for (at, (index, keys)) in table.indexes.iter().zip(keys).enumerate() {
            if keys.is_empty() {
                continue;
            }
            let refused = index.store.insert_all(txn, &table.store, keys).await;
            let refused = refused.map_err(|error| relation::key_too_big(error, &table, index))?;
            let one = |(row, key)| (table.clone(), Left { number: numbers.of(row), index: at, row, key });
            left.extend(refused.into_iter().map(one));
        }
    }
    left.sort_by_key(|(_, one): &(Arc<TableInfo>, Left)| (one.number, one.row, one.index));
    for (table, one) in left {
        if let Err(error) = enter_one(txn, &table, &one).await {
            Loading::of(txn).failed = Some(one.number);
            return Err(error);
        }
    }
    Ok(())
}

/// Enters a key that another row has, or may come to have: waits for that one, or fails.
async fn enter_one(txn: &mut Transaction, table: &TableInfo, one: &Left) -> SqlResult<()> {
    let index = &table.indexes[one.index];
    let Some(bytes) = table.store.newest_bytes(one.row).await? else {
        return Err(SqlError::internal("a row that was just inserted is not there"));
    };
    let row = stored::decode(table, one.row, &bytes, |n| index.store.reads.contains(&n)).await?;
    relation::enter(txn, table, index, &one.key, false, one.row, &row).await
}
