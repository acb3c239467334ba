//! Compares the tables that were altered since they were published. Each side runs DDL on its own, so a statement such as
//! `ADD COLUMN ... DEFAULT now()` gives equal schemas but different rows. Sextant also computes generated columns anew.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::tables::Table;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::{NAME, OF_USER, RELATIONS, Server};
use crate::verify::VerifyReport;

/// The note with the layout of each table as it was published, one on each line.
pub(super) const LAYOUTS: &str = "publication.layouts";
/// The same note of a subscriber.
pub(super) const SUBSCRIBED_LAYOUTS: &str = "publication.subscribed_layouts";

/// A table, with a text that changes with its columns and with each rewrite.
struct Layout {
    oid: String,
    text: String,
    /// The name under which both sides know its changes.
    published_as: String,
    is_published: bool,
    has_generated_column: bool,
    /// Its own name and that of its root, under one of which it is compared.
    names: [String; 2],
}

impl Server {
    async fn layouts(&mut self) -> Result<Vec<Layout>> {
        let sql = format!(
            "SELECT c.oid, concat_ws(' ', c.oid, c.relfilenode, md5({NAME}), a.digest), c.oid::regclass, pg_partition_root(c.oid),
                    {NAME}, e.oid IS NOT NULL, a.is_generated
             FROM {RELATIONS} LEFT JOIN ({}) e ON e.prrelid = c.oid LEFT JOIN (
                 SELECT attrelid, md5(string_agg(concat_ws(' ', attnum, attname, atttypid, atttypmod, attgenerated), ',' ORDER BY attnum)) AS digest,
                        bool_or(attgenerated = 's') AS is_generated
                 FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped GROUP BY attrelid) a ON a.attrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p')",
            self.entries()
        );
        let rows = self.query(&sql).await?;
        let roots = rows.iter().filter(|row| self.rehashed.contains(row.text(4)));
        let roots: BTreeMap<&str, &str> = roots.map(|row| (row.text(2), row.text(4))).collect();
        let layouts = rows.iter().map(|row| Layout {
            oid: row.text(0).to_owned(),
            text: row.text(1).to_owned(),
            published_as: roots.get(row.text(3)).copied().unwrap_or(row.text(4)).to_owned(),
            is_published: row.flag(5),
            has_generated_column: row.flag(6),
            names: [2, 3].map(|n| row.text(n).to_owned()),
        });
        Ok(layouts.collect())
    }

    /// Notes the layouts of the tables `new`. An altered table among the others stays without one.
    pub(super) async fn note_layouts(&mut self, key: &str, new: &[Table]) -> Result<()> {
        let noted = self.journal_get(key).await?.unwrap_or_default();
        let noted: BTreeSet<&str> = noted.lines().collect();
        let new: BTreeSet<&str> = new.iter().map(|table| table.name.as_str()).collect();
        let is_known =
            |one: &Layout| new.contains(one.published_as.as_str()) || noted.contains(one.text.as_str());
        let texts: Vec<String> =
            self.layouts().await?.into_iter().filter(is_known).map(|one| one.text).collect();
        self.journal_set(key, &texts.join("\n")).await
    }

    /// Notes all layouts of a database that subscribes without a copy.
    pub(crate) async fn note_subscribed_layouts(&mut self) -> Result<()> {
        let tables = self.tables().await?;
        self.note_layouts(SUBSCRIBED_LAYOUTS, &tables).await
    }

    /// Returns the published names of the tables whose layouts the note `key` lacks.
    async fn altered_names(&mut self, key: &str) -> Result<BTreeSet<String>> {
        let noted = self.journal_get(key).await?.unwrap_or_default();
        let (noted, layouts) = (noted.lines().collect::<BTreeSet<_>>(), self.layouts().await?);
        Ok(layouts
            .into_iter()
            .filter(|one| !noted.contains(one.text.as_str()))
            .map(|one| one.published_as)
            .collect())
    }
}

impl Migration<'_> {
    /// Fails if an altered table differs, or if a transaction of the source stays open for `patience`.
    pub(crate) async fn compare_altered_tables(&mut self, patience: Duration) -> Result<()> {
        if !self.source.lists_tables().await? {
            return Ok(());
        }
        let mut names = self.source.altered_names(LAYOUTS).await?;
        names.extend(self.target.altered_names(SUBSCRIBED_LAYOUTS).await?);
        let mut altered = self.source.layouts().await?;
        // A move back may be urgent, and returns to the side that computed the generated columns first.
        let is_sextant = self.target.is_sextant().await?;
        altered.retain(|one| {
            one.is_published
                && (names.contains(&one.published_as) || (is_sextant && one.has_generated_column))
        });
        let names: BTreeSet<&str> = altered.iter().flat_map(|one| &one.names).map(String::as_str).collect();
        let mut report = VerifyReport::default();
        if !names.is_empty() {
            self.compare_tables(true, Some(&names), patience, &mut report).await?;
        }
        let unequal = report.tables.into_iter().filter(|one| !one.is_equal).map(|one| one.table).collect();
        self.refuse_unequal(&altered, &unequal).await
    }

    /// Marks the streams of the unequal tables as broken, so that `start` copies them again.
    async fn refuse_unequal(&mut self, tables: &[Layout], unequal: &BTreeSet<String>) -> Result<()> {
        let Some(first) = unequal.first() else { return Ok(()) };
        let differs = |one: &&Layout| one.names.iter().any(|name| unequal.contains(name));
        let broken: BTreeSet<&str> = tables.iter().filter(differs).map(|one| one.oid.as_str()).collect();
        let mut kept = self.source.tables().await?;
        kept.retain(|table| table.is_unbroken && !broken.contains(table.oid.as_str()));
        self.source.publish(&kept, &[]).await?;
        if tables.iter().any(|one| one.has_generated_column && one.names.contains(first)) {
            return refused(format!(
                "the rows of the table {first} differ between the two sides. Either it was altered during the migration, or the target \
                 computes a generated column differently. In that case, first replace the column on both sides, or keep the source's \
                 values with ALTER COLUMN ... DROP EXPRESSION on both. Run `sextant migrate start` to copy it again"
            ));
        }
        refused(format!(
            "the table {first} was altered during the migration, and its rows now differ between the two sides. \
             Run `sextant migrate start` to copy it again"
        ))
    }
}
