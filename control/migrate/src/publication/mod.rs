//! The publications with which a database is replicated.
//!
//! | module | purpose |
//! | --- | --- |
//! | `tables` | the tables to publish, and whether their streams are unbroken |
//! | `rehashed` | the partitioned tables whose rows the subscriber must route |
//! | `identity` | checks, sets and restores replica identities |
//! | `guard` | withdraws a table that loses its replica identity |
//! | `follow` | makes the subscription follow all tables, and copies those with a gap again |
//! | `empty` | empties the target's tables for a new copy |
//! | `stand_in` | lets the subscription pass the changes of a dropped or renamed table |
//! | `altered` | compares the tables whose rows DDL may have changed |
//!
//! The publications list their tables, because the server refuses updates of a published table without a replica
//! identity. An earlier release published all tables; such a publication is used as it is.

mod altered;
mod empty;
mod follow;
mod guard;
mod identity;
mod rehashed;
mod stand_in;
mod tables;

use std::collections::BTreeSet;

use self::tables::Table;
use crate::error::{Result, refused};
use crate::server::Server;

/// The note with the stream of each table as it was published, one on each line.
const STREAMS: &str = "publication.streams";

fn actions(publishes_changes: bool) -> &'static str {
    if publishes_changes { "publish = 'insert, update, delete, truncate'" } else { "publish = ''" }
}

impl Server {
    /// Returns the names of the two publications, separated by a comma. The second has the rehashed tables.
    pub(crate) fn publications(&self) -> String {
        format!("{0}, {0}_roots", self.replication_name())
    }

    /// Returns a query for the entries of both publications.
    fn entries(&self) -> String {
        format!(
            "SELECT r.oid, r.prrelid, p.pubname FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
             WHERE p.pubname IN ('{0}', '{0}_roots')",
            self.replication_name()
        )
    }

    async fn has_publication_with(&mut self, condition: &str) -> Result<bool> {
        let name = self.replication_name();
        self.is_true(&format!("EXISTS (SELECT FROM pg_publication WHERE pubname = '{name}' AND {condition})"))
            .await
    }

    pub(crate) async fn has_publication(&mut self) -> Result<bool> {
        self.has_publication_with("true").await
    }

    pub(crate) async fn require_publication(&mut self) -> Result<()> {
        if self.has_publication_with("pubinsert AND pubupdate AND pubdelete AND pubtruncate").await? {
            return Ok(());
        }
        refused(format!(
            "the source's publication {} is missing or leaves out changes. Correct --from, or run `sextant migrate cancel` and start again with an empty target",
            self.replication_name()
        ))
    }

    pub(crate) async fn lists_tables(&mut self) -> Result<bool> {
        Ok(!self.has_publication_with("puballtables").await?)
    }

    /// Returns whether the publications have stored generated columns, as PostgreSQL 18 demands for a replica identity.
    async fn sends_generated_columns(&mut self) -> Result<bool> {
        Ok(self.major_version() >= 18 && !self.is_sextant().await?)
    }

    /// Creates the guard and, unless they exist, the publications without tables.
    pub(crate) async fn create_publications(&mut self, publishes_changes: bool) -> Result<()> {
        if !self.has_publication().await? {
            let (name, mut options) = (self.replication_name(), actions(publishes_changes).to_owned());
            if self.sends_generated_columns().await? {
                options += ", publish_generated_columns = stored";
            }
            self.query(&format!(
                "CREATE PUBLICATION {name} WITH ({options});
                 CREATE PUBLICATION {name}_roots WITH ({options}, publish_via_partition_root = true)"
            ))
            .await?;
        }
        self.install_guard().await
    }

    /// Publishes all tables for a subscriber that has their rows already.
    pub(crate) async fn ensure_publications(&mut self, publishes_changes: bool) -> Result<()> {
        self.create_publications(publishes_changes).await?;
        self.publish_changes(publishes_changes).await?;
        let (kept, new): (Vec<_>, Vec<_>) =
            self.tables().await?.into_iter().partition(|table| table.is_unbroken);
        self.withdraw_all_but(&kept).await?;
        self.publish(&kept, &new).await
    }

    pub(crate) async fn publish_changes(&mut self, is_on: bool) -> Result<()> {
        let (name, actions) = (self.replication_name(), actions(is_on));
        let sql = format!(
            "ALTER PUBLICATION {name} SET ({actions}); ALTER PUBLICATION {name}_roots SET ({actions})"
        );
        self.query(&sql).await.map(drop)
    }

    async fn withdraw_all_but(&mut self, kept: &[Table]) -> Result<()> {
        let kept: BTreeSet<&str> = kept.iter().map(|table| table.oid.as_str()).collect();
        let entries = self
            .query(&format!("SELECT prrelid, prrelid::regclass, pubname FROM ({}) e", self.entries()))
            .await?;
        let changes = entries.iter().filter(|entry| !kept.contains(entry.text(0))).map(|entry| {
            let (table, publication) = (entry.text(1), entry.text(2));
            (table.to_owned(), format!("ALTER PUBLICATION {publication} DROP TABLE ONLY {table}"))
        });
        self.alter_tables(&changes.collect::<Vec<_>>(), "").await
    }

    /// Adds the tables `new` to the publications that have `kept`, and notes the streams of all.
    async fn publish(&mut self, kept: &[Table], new: &[Table]) -> Result<()> {
        let (lists_tables, publication) = (self.lists_tables().await?, self.replication_name());
        // Before its releases of May 2025, a running sender of PostgreSQL goes on to skip a table that was added while a
        // transaction wrote to it.
        let excludes_writers = self.has_slot().await?;
        let changes = new.iter().filter(|table| lists_tables || table.is_root).map(
            |Table { name, is_root, .. }| {
                let (suffix, only) = if *is_root { ("_roots", "") } else { ("", "ONLY") };
                let lock = if excludes_writers {
                    format!("LOCK TABLE {only} {name} IN SHARE MODE; ")
                } else {
                    String::new()
                };
                (name.clone(), format!("{lock}ALTER PUBLICATION {publication}{suffix} ADD TABLE ONLY {name}"))
            },
        );
        // A table may have lost its identity since it was listed.
        self.alter_tables(&changes.collect::<Vec<_>>(), guard::WITHDRAW).await?;
        let (names, now): (BTreeSet<_>, _) =
            (new.iter().map(|table| &table.name).collect(), self.tables().await?);
        let published = kept.iter().chain(now.iter().filter(|table| names.contains(&table.name)));
        let streams: Vec<&str> = published.filter_map(|table| table.stream.as_deref()).collect();
        self.note_columns().await?;
        self.note_layouts(altered::LAYOUTS, new).await?;
        self.journal_set(STREAMS, &streams.join("\n")).await
    }

    /// Drops the publications and the guard.
    pub(crate) async fn drop_publications(&mut self) -> Result<()> {
        if self.has_publication().await? {
            self.run_with_short_locks(&format!("DROP PUBLICATION IF EXISTS {}", self.publications())).await?;
        }
        self.remove_guard().await?;
        self.journal_remove(altered::LAYOUTS).await?;
        self.journal_remove(stand_in::COLUMNS).await?;
        self.journal_remove(STREAMS).await
    }
}
