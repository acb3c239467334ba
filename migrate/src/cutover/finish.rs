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

    /// Returns whether a command without a journal was interrupted after the target had become complete.
    pub(super) async fn has_unjournalled_cutover(&mut self) -> Result<bool> {
        let noted = format!(
            "EXISTS (SELECT FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid WHERE d.datname = current_database()
                     AND subname = '{}' AND NOT subenabled AND obj_description(s.oid, 'pg_subscription') = 'cut over')",
            self.name()
        );
        Ok(self.target.is_true(&noted).await? && self.source.is_read_only_by_default().await?)
    }

    /// Takes such a cutover to the commit point, and returns the attempt's name.
    pub(super) async fn adopt_cutover(&mut self, report: &mut CutoverReport) -> Result<String> {
        if self.source.subscription(&self.target.replication_name()).await?.is_some() {
            self.target.ensure_slot(self.progress).await?;
        }
        // The slot may already have rows of the way back.
        self.source.journal_set(LATE_WRITES, "{}").await?;
        let attempt = self.begin_attempt(Phase::HandingOver).await?;
        self.hand_over(&attempt, false, report).await.map(|()| attempt)
    }
}
