//! Makes the subscription follow every table of the source.
//!
//! A table is trusted only while its stream is unbroken and the subscription has it. Any other table leaves the
//! publications and the subscription, is emptied in the target, and joins both again, in that order. It is therefore
//! untrusted until the last of these steps, wherever the command is killed.

use std::collections::{BTreeMap, BTreeSet};

use super::altered::SUBSCRIBED_LAYOUTS;
use super::tables::{Identity, Table};
use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::server::{NAME, OF_USER, RELATIONS, Server};

impl Server {
    pub(super) async fn relation_names(&mut self, condition: &str) -> Result<BTreeSet<String>> {
        let sql = format!("SELECT {NAME} FROM {RELATIONS} WHERE {OF_USER} AND {condition}");
        Ok(self.column(&sql).await?.into_iter().collect())
    }
}

impl Migration<'_> {
    /// Publishes each table that is not trusted, unless there is an obstacle to report. Returns whether there were any,
    /// in which case a refresh of the subscription copies them.
    pub(crate) async fn publish_untrusted_tables(
        &mut self,
        start: &StartOptions,
        report: &mut CheckReport,
    ) -> Result<bool> {
        let subscribed: BTreeMap<String, bool> = self.subscribed_tables().await?.into_iter().collect();
        let is_trusted = |table: &Table| table.is_unbroken && subscribed.contains_key(&table.name);
        let (kept, mut new): (Vec<_>, Vec<_>) = self.source.tables().await?.into_iter().partition(is_trusted);
        self.source.withdraw_all_but(&kept).await?;
        self.check_new_tables(&new, start, report).await?;
        if !report.is_ready {
            return Ok(false);
        }
        let referencing = self.tables_emptied_with(&new).await?;
        let (also_new, kept): (Vec<_>, Vec<_>) =
            kept.into_iter().partition(|table| referencing.contains_key(&table.name));
        new.extend(also_new);
        self.source.withdraw_all_but(&kept).await?;
        if self.target.subscription(&self.name()).await? == Some(true) && self.source.lists_tables().await? {
            self.create_stand_ins().await?;
            if subscribed.len() > kept.len() {
                self.refresh_subscription().await?;
            }
            // Earlier changes under the name of a new table may not fit its columns.
            if !new.is_empty() {
                self.wait_for_copy().await?;
                self.catch_up(None).await?;
            }
        }
        self.progress.report("publishing the tables");
        let keyless = new
            .iter()
            .filter(|table| table.identity == Identity::Missing)
            .map(|table| table.name.as_str())
            .collect();
        self.target.set_full_identities(&keyless).await?;
        self.source.set_full_identities(&keyless).await?;
        self.target.empty(&new, &referencing, report).await?;
        self.target.note_layouts(SUBSCRIBED_LAYOUTS, &new).await?;
        self.source.publish(&kept, &new).await.map(|()| !new.is_empty())
    }

    pub(crate) async fn refresh_subscription(&mut self) -> Result<()> {
        self.target.query(&format!("ALTER SUBSCRIPTION {} REFRESH PUBLICATION", self.name())).await.map(drop)
    }

    async fn check_new_tables(
        &mut self,
        new: &[Table],
        start: &StartOptions,
        report: &mut CheckReport,
    ) -> Result<()> {
        self.source.check_tables(new, start, report).await?;
        let in_target = self.target.relation_names("c.relkind IN ('r', 'p')").await?;
        for Table { name, .. } in new.iter().filter(|table| !in_target.contains(&table.name)) {
            let problem = "it does not exist in the target. Create or rename it there, and run this again";
            report.add(true, "missing_table", format!("TABLE {name}"), problem);
        }
        if let Some((table, problem)) = self.target.table_with_unfindable_rows(new).await? {
            let problem = format!(
                "the target could not find its rows: {problem}. Give it a primary key of plain columns on both sides"
            );
            report.add(true, "no_replica_identity", format!("TABLE {table}"), problem);
        }
        Ok(())
    }

    /// Fails unless the target has a copy of each table, and gets all its changes.
    pub(crate) async fn require_all_tables_followed(&mut self) -> Result<()> {
        self.source.require_publication().await?;
        let subscribed: BTreeMap<String, bool> = self.subscribed_tables().await?.into_iter().collect();
        for Table { name, is_unbroken, .. } in self.source.tables().await? {
            if subscribed.get(&name) != Some(&true) {
                return refused(format!(
                    "the table {name} has not been copied. Run `sextant migrate start`, after creating the table if the target lacks it"
                ));
            }
            if !is_unbroken {
                return refused(format!(
                    "the target may lack changes of the table {name}, which was replaced or renamed, or whose replica identity or partitions changed. \
                     Run `sextant migrate start` to copy it again"
                ));
            }
        }
        Ok(())
    }
}
