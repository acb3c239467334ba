//! Compares the tables that were altered since they were published. Each side runs DDL on its own, so a statement such as
//! `ADD COLUMN ... DEFAULT now()` gives equal schemas but different rows.

use std::collections::BTreeSet;

use super::tables::Table;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::Server;
use crate::verify::VerifyReport;

/// The note with the layout of each table as it was published, one on each line.
pub(super) const LAYOUTS: &str = "publication.layouts";

/// A published table, with a text that changes with its columns and with each rewrite.
pub(crate) struct Layout {
    oid: String,
    text: String,
    /// Its own name and that of its root, under one of which it is compared.
    names: [String; 2],
}

impl Server {
    async fn layouts(&mut self) -> Result<Vec<Layout>> {
        let sql = format!(
            "SELECT c.oid, concat_ws(' ', c.oid, c.relfilenode, a.digest), c.oid::regclass, pg_partition_root(c.oid)
             FROM pg_class c JOIN ({}) e ON e.prrelid = c.oid LEFT JOIN (
                 SELECT attrelid, md5(string_agg(concat_ws(' ', attnum, attname, atttypid, atttypmod), ',' ORDER BY attnum)) AS digest
                 FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped GROUP BY attrelid) a ON a.attrelid = c.oid",
            self.entries()
        );
        let rows = self.query(&sql).await?;
        let layouts = rows.iter().map(|row| Layout {
            oid: row.text(0).to_owned(),
            text: row.text(1).to_owned(),
            names: [2, 3].map(|n| row.text(n).to_owned()),
        });
        Ok(layouts.collect())
    }

    /// Notes the layouts of the tables `new`. An altered table among the others stays without one.
    pub(super) async fn note_layouts(&mut self, new: &[Table]) -> Result<()> {
        let noted = self.journal_get(LAYOUTS).await?.unwrap_or_default();
        let noted: BTreeSet<&str> = noted.lines().collect();
        let new: BTreeSet<&str> = new.iter().map(|table| table.oid.as_str()).collect();
        let is_known = |one: &Layout| new.contains(one.oid.as_str()) || noted.contains(one.text.as_str());
        let texts: Vec<String> =
            self.layouts().await?.into_iter().filter(is_known).map(|one| one.text).collect();
        self.journal_set(LAYOUTS, &texts.join("\n")).await
    }
}

impl Migration<'_> {
    /// Fails if an altered table differs. PostgreSQL's subscription cannot be held, so concurrent writes look like
    /// differences there. Such tables are returned for [`Migration::require_equal_rows`].
    pub(crate) async fn compare_altered_tables(&mut self) -> Result<Vec<Layout>> {
        if !self.source.lists_tables().await? {
            return Ok(Vec::new());
        }
        let noted = self.source.journal_get(LAYOUTS).await?.unwrap_or_default();
        let (noted, mut altered) = (noted.lines().collect::<BTreeSet<_>>(), self.source.layouts().await?);
        altered.retain(|one| !noted.contains(one.text.as_str()));
        let unequal = self.unequal_names(&altered, true).await?;
        if self.target.is_sextant().await? {
            self.refuse_unequal(&altered, &unequal).await?;
        }
        altered.retain(|one| one.names.iter().any(|name| unequal.contains(name)));
        Ok(altered)
    }

    /// Fails if one of `tables` differs. The writes have stopped, and the target has caught up.
    pub(crate) async fn require_equal_rows(&mut self, tables: &[Layout]) -> Result<()> {
        let unequal = self.unequal_names(tables, false).await?;
        self.refuse_unequal(tables, &unequal).await
    }

    async fn unequal_names(&mut self, tables: &[Layout], has_writers: bool) -> Result<BTreeSet<String>> {
        let names: BTreeSet<&str> = tables.iter().flat_map(|one| &one.names).map(String::as_str).collect();
        let mut report = VerifyReport::default();
        if !names.is_empty() {
            self.compare_tables(has_writers, Some(&names), &mut report).await?;
        }
        Ok(report.tables.into_iter().filter(|one| !one.is_equal).map(|one| one.table).collect())
    }

    /// Marks the streams of the unequal tables as broken, so that `start` copies them again.
    async fn refuse_unequal(&mut self, tables: &[Layout], unequal: &BTreeSet<String>) -> Result<()> {
        let Some(first) = unequal.first() else { return Ok(()) };
        let differs = |one: &&Layout| one.names.iter().any(|name| unequal.contains(name));
        let broken: BTreeSet<&str> = tables.iter().filter(differs).map(|one| one.oid.as_str()).collect();
        let mut kept = self.source.tables().await?;
        kept.retain(|table| table.is_unbroken && !broken.contains(table.oid.as_str()));
        self.source.publish(&kept, &[]).await?;
        refused(format!(
            "the table {first} was altered during the migration, and its rows now differ between the two sides. \
             Run `sextant migrate start` to copy it again"
        ))
    }
}
