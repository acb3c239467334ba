//! Gives the writes back to the source, unless the target has opened.

use std::time::Duration;

use super::state::{Decision, Part, Phase};
use super::{CutoverReport, UNRELATED};
use crate::error::{MigrateError, Result, refused};
use crate::migration::Migration;
use crate::server::Server;
use crate::time_limit::within;

/// The time for a server on which the writes depend.
const PATIENCE: Duration = Duration::from_secs(30);
/// The time for removing objects that do no harm.
const TIDYING_PATIENCE: Duration = Duration::from_secs(5);
const RECONNECT_PAUSE: Duration = Duration::from_millis(200);

pub(super) const IN_DOUBT: &str = "The source stays read-only, because the target may have begun to accept writes. Run \
    `sextant migrate cutover` again when the target answers. If it is lost for good, run `sextant migrate detach --force` on the source";

impl Server {
    /// Gives the source its writes and jobs back. The caller knows that the target has not opened.
    pub(super) async fn resume_writes(&mut self) -> Result<()> {
        let Some(state) = self.state(Part::Source).await? else { return Ok(()) };
        if state.phase != Phase::Preparing {
            let default = self.earlier_default().await?;
            self.query("BEGIN").await?;
            self.enter(Part::Source, Phase::Preparing, &state.attempt).await?;
            self.lift_fence(default.as_deref()).await?;
            self.query("COMMIT").await?;
        }
        self.end_read_only_sessions().await?;
        self.resume_jobs().await
    }

    /// Resumes the writes if this journal alone proves that the target has not opened. Returns the phase that it found.
    pub(super) async fn resume_writes_if_safe(&mut self) -> Result<Option<Phase>> {
        let phase = self.state(Part::Source).await?.map(|state| state.phase);
        if matches!(phase, Some(Phase::Preparing | Phase::Paused)) {
            self.resume_writes().await?;
        }
        Ok(phase)
    }

    async fn keep_reconnecting(&mut self) {
        while self.reconnect().await.is_err() {
            tokio::time::sleep(RECONNECT_PAUSE).await;
        }
    }
}

impl Migration<'_> {
    /// Undoes or finishes a cutover that `cause` has stopped at any point, even within a statement.
    pub(super) async fn settle(&mut self, cause: MigrateError, report: &mut CutoverReport) -> Result<()> {
        let still_fenced = |error: MigrateError| {
            MigrateError::Refused(format!(
                "{cause}. The source may still be read-only ({error}). Run this again, or `sextant migrate cancel`"
            ))
        };
        let resume = async {
            self.source.keep_reconnecting().await;
            self.source.resume_writes_if_safe().await
        };
        let phase = within(PATIENCE, "it has not answered", resume).await.map_err(still_fenced)?;
        match phase {
            None => return Err(cause),
            Some(Phase::Moved) => return unfinished(&cause),
            Some(Phase::Preparing | Phase::Paused) => {}
            Some(Phase::HandingOver) => {
                // Once the target's old session has ended, its COMMIT cannot take effect any more.
                let ask = async {
                    self.target.keep_reconnecting().await;
                    self.decision().await
                };
                match within(PATIENCE, "the target has not answered", ask).await {
                    Ok(Decision::Undo) => {
                        within(PATIENCE, "it has not answered", self.source.resume_writes())
                            .await
                            .map_err(still_fenced)?;
                    }
                    Ok(Decision::Finish(attempt)) => {
                        let finished =
                            within(PATIENCE, "the cleanup has not ended", self.finish(&attempt, report))
                                .await;
                        return finished.or_else(|error| unfinished(&error));
                    }
                    Ok(_) => return refused(format!("{cause}; {UNRELATED}")),
                    Err(error) => return refused(format!("{cause}; {error}. {IN_DOUBT}")),
                }
            }
        }
        let writes =
            if phase == Some(Phase::Preparing) { "still accepts writes" } else { "accepts writes again" };
        let left = match tokio::time::timeout(TIDYING_PATIENCE, self.remove_preparations()).await {
            Ok(Ok(())) => "",
            _ => {
                ". Idle triggers in the source or a slot in the target may remain until the next `cutover` or `cancel`"
            }
        };
        refused(format!("{cause}. The source {writes}, and the target is still subscribed to it{left}"))
    }

    async fn remove_preparations(&mut self) -> Result<()> {
        self.source.unsubscribe(&self.target.replication_name()).await?;
        // Either side may hang, and must not keep the other from being tidied.
        let (source, target) = tokio::join!(self.source.remove_fence(), async {
            self.target.reconnect().await?;
            self.target.stop_publishing().await
        });
        source.and(target)?;
        self.source.journal_remove(Part::Source.key()).await?;
        self.target.journal_remove(Part::Target.key()).await
    }
}

fn unfinished(cause: &MigrateError) -> Result<()> {
    refused(format!(
        "{cause}. The target accepts writes, and the source is read-only. Run `sextant migrate cutover` again to finish the cleanup"
    ))
}
