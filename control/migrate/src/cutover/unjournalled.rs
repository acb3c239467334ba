//! Takes over an interrupted cutover of an earlier release, which published all tables and kept no journal.

use super::CutoverReport;
use super::bypass::LATE_WRITES;
use super::state::Phase;
use crate::error::Result;
use crate::migration::Migration;

impl Migration<'_> {
    /// Lets the source accept writes if such a cutover has left both sides read-only.
    pub(super) async fn end_unjournalled_pause(&mut self) -> Result<()> {
        if !self.source.lists_tables().await?
            && self.source.is_read_only_by_default().await?
            && self.target.is_read_only_by_default().await?
        {
            self.source.set_read_only(false).await?;
            self.source.end_sessions().await?;
        }
        Ok(())
    }

    /// Returns whether such a cutover was interrupted after the target had become complete.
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
            self.target.ensure_slot(&self.target.replication_name(), self.progress).await?;
        }
        // The slot may already have rows of the way back.
        self.source.journal_set(LATE_WRITES, "{}").await?;
        let attempt = self.begin_attempt(Phase::HandingOver).await?;
        self.hand_over(&attempt, false, report).await.map(|()| attempt)
    }
}
