//! Copies the masked rows of a database, and the values of its sequences.

use std::cell::Cell;
use std::cmp::Reverse;

use sextant_client::{ClientError, quote_identifier, quote_literal};

use super::facts::{DUMPED, Table};
use super::plan::Plan;
use super::schema::not_created;
use super::{Job, Masking, parallel};
use crate::error::{MigrateError, Result};
use crate::schema::BATCH_STATEMENTS;
use crate::server::{OF_EXTENSION, OF_USER, RELATIONS, Server};

/// The size from which buffered rows are sent on.
const BUFFER_BYTES: usize = 256 << 10;

/// The side on which a table's copy has failed.
enum Failure {
    Source(ClientError),
    Target(ClientError),
}

/// Streams the output of one COPY into another. `on_rows` receives the number of rows in each part.
async fn relay(
    [source, target]: &mut [Server; 2],
    [from, to]: &[String; 2],
    on_rows: impl Fn(u64),
) -> std::result::Result<(), Failure> {
    let (source, target) = (source.connection(), target.connection());
    source.start_copy(from).await.map_err(Failure::Source)?;
    target.start_copy_in(to).await.map_err(Failure::Target)?;
    let (mut buffer, mut rows) = (Vec::new(), 0);
    loop {
        let row = source.copy_data().await.map_err(Failure::Source)?;
        rows += u64::from(row.is_some());
        buffer.extend_from_slice(row.as_deref().unwrap_or_default());
        if buffer.len() >= BUFFER_BYTES || row.is_none() {
            // A server limits the size of a message, but not that of a row.
            for part in buffer.chunks(2 * BUFFER_BYTES) {
                target.send_copy_data(part).await.map_err(Failure::Target)?;
            }
            buffer.clear();
            on_rows(std::mem::take(&mut rows));
        }
        if row.is_none() {
            return target.finish_copy_in().await.map_err(Failure::Target);
        }
    }
}

/// Names the column whose rule fails. The source's own message can quote an original value.
async fn source_failure(
    source: &Server,
    plan: &Plan,
    (oid, table): (u32, &Table),
    code: &str,
) -> MigrateError {
    let mut what = format!("reading {}", table.name);
    if let Ok(mut source) = source.other_database(source.options.database()).await {
        for column in table.stored_columns().filter(|column| plan.rule(oid, &column.name).is_some()) {
            let sql =
                format!("SELECT count(({})::text) FROM ONLY {}", plan.value_of(oid, column), table.name);
            if source.query(&sql).await.is_err_and(|error| error.has_code(code)) {
                what = format!("the rule of {}", plan.name_of(&(oid, column.name.clone())));
                break;
            }
        }
    }
    MigrateError::Refused(failure_of_rule(&what, code))
}

pub(super) fn failure_of_rule(what: &str, code: &str) -> String {
    format!(
        "{what} failed with SQLSTATE {code}. The message is withheld, because it may quote a value; the same query on the parent shows it"
    )
}

impl Job<'_> {
    pub(super) async fn copy_rows(
        &self,
        (source, target): (&Server, &Server),
        plan: &Plan,
        masking: &Masking,
    ) -> Result<()> {
        let mut tables: Vec<_> =
            plan.facts.tables.iter().filter(|(_, table)| table.partitioning.is_none()).collect();
        tables.sort_by_key(|(_, table)| Reverse(table.pages));
        let (database, done) = (source.options.database(), Cell::new(0));
        let open = async || {
            // As a startup option, the key is in no statement that could be logged.
            let mut source = source.with_settings(database, &[("anon.salt", &masking.key)]).await?;
            source.query("SET default_transaction_read_only = on").await?;
            let mut target = self.connect(target, database).await?;
            target.use_search_path_of_database().await?;
            Ok([source, target])
        };
        let on_rows = |rows: u64| {
            self.report.borrow_mut().rows += rows;
            let rows = self.report.borrow().rows;
            self.show(&format!(
                "copying {database}: {} of {} tables done, {rows} rows",
                done.get(),
                tables.len()
            ));
        };
        let copy = async |servers: &mut [Server; 2], &(oid, table): &(&u32, &Table)| {
            match relay(servers, &plan.copy_statements(*oid, table), on_rows).await {
                Ok(()) => done.set(done.get() + 1),
                Err(Failure::Source(ClientError::Server(error))) => {
                    return Err(source_failure(&servers[0], plan, (*oid, table), &error.sqlstate).await);
                }
                Err(Failure::Source(error)) => return Err(source.failed(error)),
                Err(Failure::Target(error)) => {
                    return Err(not_created(&format!("the rows of {}", table.name), &target.failed(error)));
                }
            }
            Ok(())
        };
        parallel::for_each(&tables, masking.jobs, open, copy).await?;
        self.report.borrow_mut().tables += done.get();
        Ok(())
    }
}

/// Sets each sequence as in the source, or past the masked values of the column that owns it.
pub(super) async fn copy_sequences(source: &mut Server, target: &mut Server, plan: &Plan) -> Result<()> {
    let sql = format!(
        "SELECT format('%I.%I', n.nspname, c.relname), a.attrelid, a.attname, s.seqmax
         FROM {RELATIONS} JOIN pg_sequence s ON s.seqrelid = c.oid
         LEFT JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.refclassid = d.classid AND d.deptype IN ('a', 'i')
         LEFT JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid AND s.seqincrement > 0
             AND a.atttypid IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)
         WHERE {OF_USER} AND (c.oid IN (SELECT oid FROM ({DUMPED}) dumped) OR NOT {OF_EXTENSION})"
    );
    for batch in source.query(&sql).await?.chunks(BATCH_STATEMENTS) {
        let read: String =
            batch.iter().map(|row| format!("SELECT last_value, is_called FROM {};", row.text(0))).collect();
        let mut sql = String::new();
        for (row, state) in batch.iter().zip(source.query(&read).await?) {
            let (name, last) = (quote_literal(row.text(0)), source.number::<i64>(&state, 0)?);
            sql += &format!("SELECT setval({name}, '{last}', {});", state.flag(1));
            let owner = row.text(1).parse().ok().filter(|table| plan.rule(*table, row.text(2)).is_some());
            if let Some(table) = owner.and_then(|table| plan.facts.tables.get(&table)) {
                let (column, max) = (quote_identifier(row.text(2)), source.number::<i64>(row, 3)?);
                sql += &format!(
                    "SELECT setval({name}, max({column})) FROM {} HAVING max({column}) BETWEEN {last} AND {max};",
                    table.name
                );
            }
        }
        target.query(&sql).await?;
    }
    Ok(())
}
