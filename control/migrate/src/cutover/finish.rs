//! The steps after the commit point. Each can be repeated.

use super::CutoverReport;
use super::bypass::LATE_WRITES;
use super::state::{Part, Phase};
use crate::error::Result;
use crate::migration::Migration;

impl Migration<'_> {
    pub(super) async fn finish(&mut self, attempt: &str, report: &mut CutoverReport) -> Result<()> {
        let spared = self.target.end_read_only_sessions().await?;
        report.note_spared(&spared, "target", "They stay read-only until they reconnect");
        self.progress.report("the target accepts writes; cleaning up");
        self.target.resume_jobs().await?;
        self.target.unsubscribe(&self.name()).await?;
        if self.source.journal_get(LATE_WRITES).await?.is_none() {
            let is_readable = format!("EXISTS (SELECT {} AND wal_status <> 'lost')", self.source.own_slot());
            if self.source.is_true(&is_readable).await? {
                self.source.release_slot().await?;
                self.source.note_late_writes().await?;
            } else {
                report.notes.push(
                    "The source has lost its slot, so writes that passed the fence cannot be found."
                        .to_owned(),
                );
            }
        }
        self.source.stop_publishing().await?;
        let back = self.target.replication_name();
        let way_back = self.source.subscription(&back).await?;
        if way_back == Some(false) {
            self.source.query(&format!("ALTER SUBSCRIPTION {back} ENABLE")).await?;
        }
        self.source.enter(Part::Source, Phase::Moved, attempt).await?;
        self.target.remove_fence().await?;
        if way_back.is_some() {
            return self.target.journal_remove(Part::Target.key()).await;
        }
        self.source.restore_replica_identities().await?;
        self.target.restore_replica_identities().await?;
        self.target.drop_own_schema().await
    }

    /// Adds what the old side knows of a finished cutover.
    pub(super) async fn complete_report(&mut self, report: &mut CutoverReport) -> Result<()> {
        report.has_way_back = self.source.subscription(&self.target.replication_name()).await?.is_some();
        report.late_writes = self.source.late_writes().await?;
        Ok(())
    }
}
