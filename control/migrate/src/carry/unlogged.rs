//! Makes the target's unlogged tables equal to the source's. The rows are grouped into buckets by their hashes, and only the
//! buckets that differ are replaced, so a table needs no key.

use std::collections::{BTreeMap, BTreeSet};

use sextant_client::{Row, quote_literal};

use super::BEGIN_SNAPSHOT;
use super::rows::copy_rows;
use crate::check::CheckReport;
use crate::checksum::{Table, batches, list_tables};
use crate::error::{MigrateError, Result, refused};
use crate::migration::Migration;
use crate::server::Server;

const BUCKETS: u32 = 1 << 16;
const FOREIGN_KEY_VIOLATION: &str = "23503";

/// The number of rows and the sum of their hashes, for each bucket that has rows.
type Buckets = BTreeMap<u32, Row>;

impl Server {
    async fn buckets(&mut self, Table { row_hash, scanned, .. }: &Table) -> Result<Buckets> {
        let sql = format!(
            "SELECT hash % {BUCKETS}, count(*), sum(hash) FROM (SELECT {row_hash} AS hash FROM {scanned} OFFSET 0) hashed GROUP BY 1"
        );
        self.query(&sql).await?.into_iter().map(|row| Ok((self.number(&row, 0)?, row))).collect()
    }

    /// Turns off the triggers, rules and foreign keys that would react to this session's changes of the tables. Returns the
    /// statements that restore them, which must run in the same transaction.
    async fn suspend_reactions(&mut self, tables: &[Table]) -> Result<String> {
        let names: Vec<String> =
            tables.iter().flat_map(|table| &table.members).map(|name| quote_literal(name)).collect();
        // Only a superuser can disable the triggers of a foreign key, so the key is dropped instead.
        let sql = format!(
            "WITH changed AS (SELECT unnest(ARRAY[{}]::regclass[])::oid AS oid),
                  session AS (SELECT current_setting('session_replication_role') = 'replica' AS is_replica)
             SELECT format('ALTER TABLE ONLY %s DISABLE %s %I;', relation::regclass, kind, name),
                    format('ALTER TABLE ONLY %s ENABLE %s %s %I;', relation::regclass, CASE mode WHEN 'A' THEN 'ALWAYS' WHEN 'R' THEN 'REPLICA' END, kind, name)
             FROM session, (SELECT tgrelid, 'TRIGGER', tgname, tgenabled::text FROM pg_trigger WHERE NOT tgisinternal AND tgname !~ '^sextant_migrate'
                   UNION ALL SELECT ev_class, 'RULE', rulename, ev_enabled::text FROM pg_rewrite) reaction (relation, kind, name, mode)
             WHERE relation IN (TABLE changed) AND mode IN ('A', CASE WHEN is_replica THEN 'R' ELSE 'O' END)
             UNION ALL
             SELECT format('ALTER TABLE %s DROP CONSTRAINT %I;', conrelid::regclass, conname),
                    format('ALTER TABLE %1$s ADD CONSTRAINT %2$I %3$s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %4$L;',
                           conrelid::regclass, conname, pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'))
             FROM session, pg_constraint
             WHERE NOT is_replica AND contype = 'f' AND conparentid = 0 AND (conrelid IN (TABLE changed) OR confrelid IN (TABLE changed))",
            names.join(", ")
        );
        let reactions = self.query(&sql).await?;
        let statements = |column| reactions.iter().map(|row| row.text(column)).collect::<String>();
        self.query(&statements(0)).await.map(|_| statements(1))
    }
}

impl Migration<'_> {
    pub(super) async fn carry_unlogged_tables(&mut self, tables: &[Table], is_paused: bool) -> Result<()> {
        if tables.is_empty() {
            return Ok(());
        }
        self.target.query("BEGIN; SET CONSTRAINTS ALL IMMEDIATE").await?;
        let tables = self.without_equal_small_tables(tables).await?;
        let restore = self.target.suspend_reactions(&tables).await?;
        for table in &tables {
            self.progress.report(&format!("carrying the unlogged table {}", table.name));
            let carried = self.carry_table(table).await;
            carried.or_else(|error| {
                refused(format!("cannot carry the unlogged table {}: {error}", table.name))
            })?;
        }
        match self.target.query(&format!("{restore} COMMIT")).await {
            // While the source is written, each table is from another moment. The pass in the pause carries these rows.
            Err(MigrateError::Server { error, .. })
                if !is_paused && error.has_code(FOREIGN_KEY_VIOLATION) =>
            {
                self.target.query("ROLLBACK").await.map(drop)
            }
            outcome => outcome.map(drop),
        }
    }

    async fn without_equal_small_tables(&mut self, tables: &[Table]) -> Result<Vec<Table>> {
        let (mut remaining, small): (Vec<Table>, Vec<Table>) =
            tables.iter().cloned().partition(|table| table.is_large);
        self.source.query("BEGIN").await?;
        for batch in batches(&small) {
            let (wanted, found) = tokio::join!(self.source.contents(batch), self.target.contents(batch));
            let compared = batch.iter().zip(wanted?.into_iter().zip(found?));
            remaining.extend(
                compared
                    .filter(|(_, (wanted, found))| !wanted.matches(found))
                    .map(|(table, _)| table.clone()),
            );
        }
        self.source.query("COMMIT").await.map(|_| remaining)
    }

    /// Each table has its own transaction of the source, so that no deadlock with the application is possible.
    async fn carry_table(&mut self, table: &Table) -> Result<()> {
        let Table { name, scanned, stored_columns, row_hash, .. } = table;
        self.source.query(BEGIN_SNAPSHOT).await?;
        let (wanted, found) = tokio::join!(self.source.buckets(table), self.target.buckets(table));
        let (wanted, found) = (wanted?, found?);
        let unequal: BTreeSet<&u32> =
            wanted.keys().chain(found.keys()).filter(|n| wanted.get(*n) != found.get(*n)).collect();
        if !unequal.is_empty() {
            let list = unequal.iter().map(|n| n.to_string()).collect::<Vec<_>>().join(",");
            let rows = format!(
                "FROM {scanned} WHERE {row_hash} % {BUCKETS} IN (SELECT unnest('{{{list}}}'::int8[]))"
            );
            self.target.query(&format!("DELETE {rows}")).await?;
            copy_rows(
                (&mut self.source, &format!("SELECT {stored_columns} {rows}")),
                &mut self.target,
                name,
                stored_columns,
            )
            .await?;
            if self.target.buckets(table).await? != wanted {
                return refused("its copy has another checksum. Compare its columns on both sides");
            }
        }
        self.source.query("COMMIT").await.map(drop)
    }

    pub(super) async fn check_unlogged_tables(&mut self, report: &mut CheckReport) -> Result<()> {
        let (tables, _) = list_tables(&mut self.source, &mut self.target).await?;
        for Table { name, scanned, is_large, .. } in tables.iter().filter(|table| table.is_unlogged) {
            let object = format!("TABLE {name}");
            if let Some(problem) =
                self.source.try_rolled_back(&format!("SELECT * FROM {scanned} LIMIT 0")).await?
            {
                report.add(true, "unlogged", object, format!("its rows cannot be read: {problem}"));
            } else if *is_large {
                let problem = "it is unlogged, so the cutover scans it in its pause. ALTER TABLE ... SET LOGGED avoids that";
                report.add(false, "unlogged", object, problem);
            }
        }
        let keys = "SELECT format('CONSTRAINT %I ON %s', conname, conrelid::regclass), confrelid::regclass
            FROM pg_constraint JOIN pg_class child ON child.oid = conrelid JOIN pg_class parent ON parent.oid = confrelid
            WHERE conparentid = 0 AND child.relpersistence = 'u' AND parent.relpersistence = 'p' ORDER BY 1";
        for key in self.source.query(keys).await? {
            let problem = format!(
                "its table is unlogged, so a TRUNCATE of {} would stop the subscription until this key is dropped in the target",
                key.text(1)
            );
            report.add(false, "unlogged", key.text(0), problem);
        }
        Ok(())
    }
}
