//! Finds the rows that the target would refuse or change when it copies them.

use super::CheckReport;
use super::privileges::NOT_OF_CRON;
use crate::error::Result;
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS};

/// The number of tables that one round trip reads.
const TABLES_PER_BATCH: usize = 32;

impl Migration<'_> {
    pub(super) async fn check_rows(&mut self, report: &mut CheckReport) -> Result<()> {
        let triggers = format!(
            "SELECT format('TRIGGER %I ON %s', t.tgname, c.oid::regclass) FROM {RELATIONS} JOIN pg_trigger t ON t.tgrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND t.tgenabled IN ('A', 'R') AND NOT starts_with(t.tgname, 'sextant_migrate') ORDER BY 1"
        );
        for trigger in self.source.column(&triggers).await? {
            let problem = "it would fire for the copied rows in the target. Until the cutover, enable it without ALWAYS or REPLICA, or disable it";
            report.add(true, "replica_trigger", trigger, problem);
        }
        self.check_unvalidated_constraints(report).await?;
        self.check_encoding(report).await
    }

    /// Finds the NOT VALID checks that old rows violate, because the target checks the rows that it copies.
    async fn check_unvalidated_constraints(&mut self, report: &mut CheckReport) -> Result<()> {
        let constraints = format!(
            "SELECT format('%I', k.conname), c.oid::regclass, pg_get_expr(k.conbin, c.oid) FROM {RELATIONS} JOIN pg_constraint k ON k.conrelid = c.oid
             WHERE {OF_USER} AND c.relkind = 'r' AND k.contype = 'c' AND NOT k.convalidated ORDER BY 2, 1"
        );
        for row in self.source.query(&constraints).await? {
            let (name, table, condition) = (row.text(0), row.text(1), row.text(2));
            if self
                .source
                .is_true(&format!("EXISTS (SELECT FROM ONLY {table} WHERE NOT ({condition}))"))
                .await?
            {
                let problem = "some rows violate it, and could not be copied. Correct them, or drop it until the cutover";
                report.add(true, "violated_constraint", format!("CONSTRAINT {name} ON {table}"), problem);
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
            format!(
                "SELECT count(convert_to(ROW(t.*)::text, 'UTF8')) FROM ONLY {table} t; ROLLBACK AND CHAIN;"
            )
        };
        let scans: String = tables.iter().map(scan).collect();
        self.source.try_rolled_back(&format!("SET LOCAL lock_timeout = 0; {scans}")).await
    }
}
