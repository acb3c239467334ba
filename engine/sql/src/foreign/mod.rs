//! `postgres_fdw`: reads and changes the rows of foreign tables on PostgreSQL and Sextant servers.
//!
//! | module | job |
//! | --- | --- |
//! | `options` | the options of servers, user mappings and tables |
//! | `links` | which connection a role may use, and its end with the local transaction |
//! | `link` | one connection: its commands, their cancellation and their errors |
//! | `remote_transaction` | the commands that follow the local savepoints |
//!
//! The SQL that is sent comes from `sextant_expr::foreign` and the executor.

mod link;
mod links;
pub(crate) mod options;
mod remote_transaction;

use std::sync::Arc;

pub use links::{commit_foreign_transactions, has_foreign_transactions};
pub(crate) use links::{connections, disconnect};
use sextant_catalog::{CatalogSnapshot, ForeignObject, RowBatch, TableInfo};
use sextant_client::{Row, StatementResult};
use sextant_executor::routines::{ChangedForeignRows, OpenSet, PartialSet};
use sextant_executor::{ExecCx, ReturnedRows};
use sextant_expr::foreign::{ForeignRelation, ForeignScan, with_remote_format};
use sextant_session::SessionContext;
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult, decode_text, sqlstate};
use sextant_volume_interface::BoxFuture;

use self::links::Access;

/// The default of `fetch_size`, as in PostgreSQL.
const FETCH_ROWS: usize = 100;

/// Runs statements on a server with the user mapping of `role`, in the remote transaction that follows `txn`.
pub(crate) async fn execute(
    ctx: &SessionContext,
    (txn, view): (&mut Transaction, &CatalogSnapshot),
    (server, role): (&ForeignObject, u32),
    sql: &str,
) -> SqlResult<Vec<StatementResult>> {
    let access = Access::open(ctx, txn, view, (server, role))?;
    let local = access.local_state(txn);
    let mut ready = access.link.ready(&local).await?;
    ready.execute(sql).await
}

/// Runs statements that change a foreign table, and decodes the `columns` that they return.
pub(crate) async fn change_rows(
    relation: &ForeignRelation,
    (sql, columns): (&str, &[usize]),
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<ChangedForeignRows>> {
    // The commit then leaves a receipt, by which a router knows that it must not repeat the request.
    cx.txn.record_lasting_effect().await?;
    let (ctx, view) = (cx.ctx, cx.db.catalog.view(Some(cx.txn)));
    let results = execute(ctx, (cx.txn, &view), (&relation.server, relation.role), sql).await?;
    let decoded = |result: &StatementResult| {
        let rows = result.rows.iter().map(|row| decode(relation, columns, row, ctx));
        Ok((result.count, rows.collect::<SqlResult<_>>()?))
    };
    let changed: Vec<ChangedForeignRows> =
        sextant_resources::interruptible(|| results.iter().map(decoded).collect::<SqlResult<_>>())??;
    for (_, rows) in &changed {
        check_domains(relation, columns, rows, cx).await?;
    }
    Ok(changed)
}

/// Adds the column of a value from the server to its error.
fn in_column(error: SqlError, table: &TableInfo, n: usize) -> SqlError {
    let (column, table) = (&table.columns[n].name, &table.name);
    error.with_context_line(format!("column \"{column}\" of foreign table \"{table}\""))
}

/// Checks the fetched `columns` of decoded rows against their domains.
async fn check_domains(
    relation: &ForeignRelation,
    columns: &[usize],
    rows: &[Vec<Datum>],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    for (n, rules) in &relation.domains {
        if columns.contains(n) {
            for row in rows {
                let checked = cx.check_domain(rules, &row[*n]).await;
                checked.map_err(|error| in_column(error, &relation.table, *n))?;
            }
        }
    }
    Ok(())
}

/// Converts a row with the values of `columns` to one with all columns of the foreign table.
fn decode(
    relation: &ForeignRelation,
    columns: &[usize],
    row: &Row,
    ctx: &SessionContext,
) -> SqlResult<Vec<Datum>> {
    let table = &relation.table;
    with_remote_format(ctx, |format| {
        let mut values = vec![Datum::Null; table.columns.len()];
        for (position, n) in columns.iter().enumerate() {
            let (Some(text), column) = (row.get(position), &table.columns[*n]) else { continue };
            values[*n] = decode_text(text, column.ty, format).map_err(|error| in_column(error, table, *n))?;
        }
        Ok(values)
    })
}

/// A scan of a foreign table, which reads through a cursor on the server.
struct Cursor {
    access: Access,
    number: u64,
    relation: Arc<ForeignRelation>,
    columns: Vec<usize>,
    with_id: bool,
    fetch_size: usize,
}

/// Starts a scan, and returns its first rows.
pub(crate) async fn scan(scan: &ForeignScan, args: Vec<Datum>, cx: &mut ExecCx<'_>) -> SqlResult<PartialSet> {
    let (relation, view) = (scan.relation.clone(), cx.db.catalog.view(Some(cx.txn)));
    let query = scan.query(&with_remote_format(cx.ctx, |format| scan.clauses.render(&args, format)));
    let access = Access::open(cx.ctx, cx.txn, &view, (&relation.server, relation.role))?;
    let (link, local) = (access.link.clone(), access.local_state(cx.txn));
    let mut ready = link.ready(&local).await?;
    let number = link.transaction.lock().declare_cursor();
    let fetch_size = relation.size_option("fetch_size").unwrap_or(FETCH_ROWS);
    let cursor =
        Cursor { access, number, relation, columns: scan.columns.clone(), with_id: scan.with_id, fetch_size };
    let sql = format!("DECLARE c{number} NO SCROLL CURSOR FOR {query}; {}", cursor.fetch());
    let results = ready.execute(&sql).await.map_err(|error| match error.sqlstate {
        sqlstate::UNDEFINED_COLUMN if scan.with_id && error.hint.is_none() => error.hint(
            "This statement finds its rows by ctid and tableoid, which a view lacks. To change a view, \
             use only conditions and values that EXPLAIN shows in the remote SQL.",
        ),
        _ => error,
    })?;
    // The check of a domain may use the same connection.
    drop(ready);
    Box::new(cursor).with_rows(results, cx).await
}

impl Cursor {
    fn fetch(&self) -> String {
        format!("FETCH {} FROM c{}", self.fetch_size, self.number)
    }

    /// Decodes the result of a FETCH, which is the last of `results`.
    async fn with_rows(
        self: Box<Self>,
        mut results: Vec<StatementResult>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<PartialSet> {
        let fetched = results.pop().unwrap_or_default().rows;
        let mut batch = RowBatch::new(self.relation.table.columns.len() + usize::from(self.with_id));
        let ctx = cx.ctx;
        let decoded: Vec<Vec<Datum>> = sextant_resources::interruptible(|| {
            fetched
                .iter()
                .map(|row| decode(&self.relation, &self.columns, row, ctx))
                .collect::<SqlResult<_>>()
        })??;
        check_domains(&self.relation, &self.columns, &decoded, cx).await?;
        for (values, row) in decoded.into_iter().zip(&fetched) {
            batch.push(values.into_iter().chain(self.with_id.then(|| self.location(row))));
        }
        let rows =
            if batch.is_empty() { ReturnedRows::empty() } else { ReturnedRows::from_batches(vec![batch]) };
        Ok(PartialSet { rows, rest: (fetched.len() >= self.fetch_size).then_some(self as Box<dyn OpenSet>) })
    }

    /// Returns the condition that finds a row again. A `ctid` alone would also match rows of other partitions.
    fn location(&self, row: &Row) -> Datum {
        let [table, place] =
            [0, 1].map(|n| sextant_client::quote_literal(row.text(self.columns.len().max(1) + n)));
        Datum::text(format!("ctid = {place} AND tableoid = {table}"))
    }
}

impl OpenSet for Cursor {
    fn resume<'a>(self: Box<Self>, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<PartialSet>> {
        Box::pin(async move {
            let (link, local) = (self.access.link.clone(), self.access.local_state(cx.txn));
            if !link.transaction.lock().has_cursor(self.number) {
                let message = format!(
                    "the scan of foreign table \"{}\" began in a savepoint that was rolled back",
                    self.relation.table.name
                );
                return Err(
                    SqlError::new(sqlstate::INVALID_CURSOR_STATE, message).hint("Open the cursor again.")
                );
            }
            let mut ready = link.ready(&local).await?;
            let results = ready.execute(&self.fetch()).await?;
            drop(ready);
            self.with_rows(results, cx).await
        })
    }
}

impl Drop for Cursor {
    fn drop(&mut self) {
        self.access.link.transaction.lock().release_cursor(self.number);
    }
}
