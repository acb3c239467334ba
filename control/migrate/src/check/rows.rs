//! Finds the rows that the target would refuse or change when it copies them.

use sextant_client::ClientError;

use super::CheckReport;
use super::privileges::NOT_OF_CRON;
use crate::error::{MigrateError, Result};
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS, Server};

/// The number of tables that one round trip reads.
const TABLES_PER_BATCH: usize = 32;
const LOCK_NOT_AVAILABLE: &str = "55P03";

impl Server {
    /// Returns the user's triggers that fire for replicated rows.
    async fn replica_triggers(&mut self) -> Result<Vec<String>> {
        let triggers = format!(
            "SELECT format('TRIGGER %I ON %s', t.tgname, c.oid::regclass) FROM {RELATIONS} JOIN pg_trigger t ON t.tgrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND t.tgenabled IN ('A', 'R') AND NOT starts_with(t.tgname, 'sextant_migrate') ORDER BY 1"
        );
        self.column(&triggers).await
    }

    /// Finds such triggers that a following database has got since the check.
    pub(super) async fn check_later_triggers(&mut self, report: &mut CheckReport) -> Result<()> {
        for trigger in self.replica_triggers().await? {
            let problem = "it fires again for replicated rows, so the target may have rows that the source lacks. On both sides, \
                           enable it without ALWAYS or REPLICA. Then correct what `sextant migrate verify` finds";
            report.add(true, "replica_trigger", trigger, problem);
        }
        Ok(())
    }
}

impl Migration<'_> {
    pub(super) async fn check_rows(&mut self, report: &mut CheckReport) -> Result<()> {
        for trigger in self.source.replica_triggers().await? {
            let problem = "it would fire for the copied rows in the target. Until the cutover, enable it without ALWAYS or REPLICA, or disable it";
            report.add(true, "replica_trigger", trigger, problem);
        }
        self.source.query("SET lock_timeout = '10s'").await?;
        let scans = async {
            self.check_unvalidated_constraints(report).await?;
            self.check_unvalidated_domains(report).await?;
            self.check_shapes(report).await?;
            self.check_encoding(report).await
        };
        match scans.await {
            Ok(()) => self.source.query("SET lock_timeout = 0").await.map(drop),
            Err(MigrateError::Server { error, .. }) if error.has_code(LOCK_NOT_AVAILABLE) => {
                self.source.refuse_locked_schema().await
            }
            Err(error) => Err(error),
        }
    }

    /// Runs queries in the source. Returns whether they select any row, or the error that a row has caused.
    pub(crate) async fn scan_source(&mut self, sql: &str) -> Result<std::result::Result<bool, String>> {
        match self.source.query(sql).await {
            Ok(rows) => Ok(Ok(!rows.is_empty())),
            Err(MigrateError::Server { error: ClientError::Server(error), .. })
                if error.sqlstate != LOCK_NOT_AVAILABLE =>
            {
                Ok(Err(error.to_string()))
            }
            Err(error) => Err(error),
        }
    }

    /// Finds the NOT VALID constraints that old rows violate, because the target checks the rows that it copies.
    async fn check_unvalidated_constraints(&mut self, report: &mut CheckReport) -> Result<()> {
        let constraints = format!(
            "SELECT format('%I', k.conname), c.oid::regclass,
                 CASE k.contype WHEN 'c' THEN pg_get_expr(k.conbin, c.oid)
                 ELSE (SELECT format('num_nulls(%I) = 0', attname) FROM pg_attribute WHERE (attrelid, attnum) = (c.oid, k.conkey[1])) END
             FROM {RELATIONS} JOIN pg_constraint k ON k.conrelid = c.oid
             WHERE {OF_USER} AND c.relkind = 'r' AND k.contype IN ('c', 'n') AND NOT k.convalidated
             AND to_jsonb(k) ->> 'conenforced' IS DISTINCT FROM 'false' ORDER BY 2, 1"
        );
        for row in self.source.query(&constraints).await? {
            let (name, table, condition) = (row.text(0), row.text(1), row.text(2));
            let cause = match self
                .scan_source(&format!("SELECT 1 FROM ONLY {table} WHERE NOT ({condition}) LIMIT 1"))
                .await?
            {
                Ok(false) => continue,
                Ok(true) => String::new(),
                Err(error) => format!(": {error}"),
            };
            let problem = format!(
                "some rows violate it, and could not be copied{cause}. Correct them, or drop it until the cutover"
            );
            report.add(true, "violated_constraint", format!("CONSTRAINT {name} ON {table}"), problem);
        }
        Ok(())
    }

    /// Parses the values again that are built from a domain with a NOT VALID check, as the target will.
    async fn check_unvalidated_domains(&mut self, report: &mut CheckReport) -> Result<()> {
        let columns = format!(
            "WITH RECURSIVE doubtful (type) AS (
                 SELECT contypid FROM pg_constraint WHERE contypid <> 0 AND NOT convalidated
                 UNION SELECT t.oid FROM doubtful d JOIN pg_type t ON d.type IN (t.typbasetype, t.typelem)
                     OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = t.typrelid AND atttypid = d.type))
             SELECT c.oid::regclass, quote_ident(a.attname), a.atttypid::regtype FROM {RELATIONS} JOIN pg_attribute a ON a.attrelid = c.oid
             WHERE {OF_USER} AND c.relkind = 'r' AND a.atttypid IN (SELECT type FROM doubtful) ORDER BY 1, 2"
        );
        for row in self.source.query(&columns).await? {
            let (table, column, data_type) = (row.text(0), row.text(1), row.text(2));
            if let Err(error) = self
                .scan_source(&format!("SELECT count({column}::text::{data_type}) FROM ONLY {table}"))
                .await?
            {
                let problem = format!(
                    "some rows could not be copied: {error}. Correct them, or drop that constraint until the cutover"
                );
                report.add(true, "violated_constraint", format!("COLUMN {table}.{column}"), problem);
            }
        }
        Ok(())
    }

    /// Reads all text, unless every byte sequence of the source's encoding has an equivalent in UTF-8.
    async fn check_encoding(&mut self, report: &mut CheckReport) -> Result<()> {
        let encoding = self.source.column("SHOW server_encoding").await?.concat();
        if encoding == "UTF8" {
            return Ok(());
        }
        let change = format!(
            "its encoding changes from {encoding} to UTF8, which is also the default for the target's clients"
        );
        if encoding == "LATIN1" {
            report.add(false, "encoding", "database", change);
            return Ok(());
        }
        report.add(
            false,
            "encoding",
            "database",
            format!("{change}. A write of bytes that cannot be converted would stop the migration"),
        );
        let tables = format!(
            "SELECT c.oid::regclass FROM {RELATIONS} WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind = 'r'
             AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND (attlen < 0 OR attcollation <> 0)) ORDER BY 1"
        );
        for batch in self.source.column(&tables).await?.chunks(TABLES_PER_BATCH) {
            self.progress.report(&format!("checking the encoding of {}", batch[0]));
            if self.conversion_error(batch).await?.is_none() {
                continue;
            }
            for table in batch {
                if let Some(error) = self.conversion_error(std::slice::from_ref(table)).await? {
                    let problem = format!(
                        "some rows cannot be converted from {encoding} to UTF8: {error}. Correct them"
                    );
                    report.add(true, "encoding", format!("TABLE {table}"), problem);
                }
            }
        }
        Ok(())
    }

    async fn conversion_error(&mut self, tables: &[String]) -> Result<Option<String>> {
        // Each table's lock is released before the next one is awaited.
        let scan = |table: &String| {
            format!("SELECT count(convert_to(ROW(t.*)::text, 'UTF8')) FROM ONLY {table} t; COMMIT;")
        };
        let scans: String = tables.iter().map(scan).collect();
        Ok(self.scan_source(&scans).await?.err())
    }
}
