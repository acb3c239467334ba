//! Empties tables of the target for a new copy. A foreign key to a table rules out truncating it alone. In replica mode,
//! DELETE ignores the key. Otherwise the referencing tables are emptied and copied too.

use std::collections::BTreeMap;

use sextant_client::quote_literal;

use super::tables::Table;
use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::{NAME, OF_EXTENSION, RELATIONS, Server};

const IS_REPLICA: &str = "current_setting('session_replication_role') = 'replica'";
/// The number of tables that one transaction reads.
const TABLES_PER_QUERY: usize = 200;

impl Table {
    /// Returns the table as a statement names exactly the rows that are published under its name.
    fn rows(&self) -> String {
        format!("{}{}", if self.is_root { "" } else { "ONLY " }, self.name)
    }
}

impl Server {
    async fn tables_with_rows<'t>(&mut self, tables: &'t [Table]) -> Result<Vec<&'t Table>> {
        let mut found = Vec::new();
        for tables in tables.chunks(TABLES_PER_QUERY) {
            let tests: Vec<String> =
                tables.iter().map(|table| format!("SELECT EXISTS (SELECT FROM {})", table.rows())).collect();
            let answers = self.query(&tests.join("; ")).await?;
            found.extend(tables.iter().zip(answers).filter(|(_, row)| row.flag(0)).map(|(table, _)| table));
        }
        Ok(found)
    }

    /// Empties `tables`, and those that [`Migration::tables_emptied_with`] has returned for them.
    pub(super) async fn empty(
        &mut self,
        tables: &[Table],
        referencing: &BTreeMap<String, String>,
        report: &mut CheckReport,
    ) -> Result<()> {
        let filled = self.tables_with_rows(tables).await?;
        let Some(Table { name, .. }) = filled.first() else { return Ok(()) };
        if !self.is_read_only_by_default().await? {
            return refused(format!(
                "the table {name} must be copied, but the target accepts writes and has rows in it. Empty it there, and run this again"
            ));
        }
        for table in &filled {
            let problem = match referencing.contains_key(&table.name) {
                true => {
                    "it references a table that is copied again, so the target's rows are replaced by a new copy"
                }
                false => {
                    "not all of its changes were replicated, so the target's rows are replaced by a new copy"
                }
            };
            report.add(false, "copied_again", format!("TABLE {}", table.name), problem);
        }
        let all: Vec<String> =
            filled.iter().map(|table| table.rows()).chain(referencing.values().cloned()).collect();
        if !self.is_true(IS_REPLICA).await? {
            return self.run_with_short_locks(&format!("TRUNCATE {}", all.join(", "))).await;
        }
        for rows in all {
            match self.run_with_short_locks(&format!("TRUNCATE {rows}")).await {
                Err(error) if error.has_code("0A000") => {
                    _ = self.query(&format!("DELETE FROM {rows}")).await?
                }
                outcome => outcome?,
            }
        }
        Ok(())
    }
}

impl Migration<'_> {
    /// Returns the names of the target's tables that must be emptied along with `tables`, and how TRUNCATE names each.
    pub(super) async fn tables_emptied_with(&mut self, tables: &[Table]) -> Result<BTreeMap<String, String>> {
        if self.target.is_true(IS_REPLICA).await? {
            return Ok(BTreeMap::new());
        }
        let filled = self.target.tables_with_rows(tables).await?;
        let names = filled.iter().map(|table| quote_literal(&table.name)).collect::<Vec<_>>().join(", ");
        let sql = format!(
            "WITH RECURSIVE trees AS (
                 SELECT c.oid, coalesce(pg_partition_root(c.oid)::oid, c.oid) AS root, {NAME} AS name, c.relkind = 'p' AS is_partitioned
                 FROM {RELATIONS} WHERE c.relkind IN ('r', 'p')),
             keys AS (SELECT a.root AS referencing, b.root AS referenced
                      FROM pg_constraint k JOIN trees a ON a.oid = k.conrelid JOIN trees b ON b.oid = k.confrelid),
             found AS (SELECT referencing FROM keys JOIN trees ON root = referenced WHERE name = ANY (ARRAY[{names}]::text[])
                       UNION SELECT k.referencing FROM keys k JOIN found f ON f.referencing = k.referenced)
             SELECT name, CASE WHEN is_partitioned THEN name ELSE 'ONLY ' || name END FROM trees JOIN found ON referencing = root"
        );
        let found = self.target.query(&sql).await?;
        let in_source =
            self.source.relation_names(&format!("c.relkind IN ('r', 'p') AND NOT {OF_EXTENSION}")).await?;
        match found.iter().find(|row| !in_source.contains(row.text(0))) {
            Some(row) => refused(format!(
                "the target's table {} references one that must be copied again, and its own rows cannot be copied. Drop its foreign key, and run this again",
                row.text(0)
            )),
            None => Ok(found.iter().map(|row| (row.text(0).to_owned(), row.text(1).to_owned())).collect()),
        }
    }
}
