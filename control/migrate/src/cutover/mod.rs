//! Moves the writes from the source to the target. Either may be PostgreSQL, so the same step moves a database back.
//!
//! | module | purpose |
//! | --- | --- |
//! | `state` | the journalled phases, and the decision to undo or finish |
//! | `attempt` | the preparation and the pause |
//! | `finish`, `undo` | the two ends of an attempt |
//! | `fence`, `sessions`, `bypass` | keep writers out of the source, and find those that got in |
//! | `replication` | builds the way back, and removes slots and subscriptions |
//! | `cancel` | ends a migration without moving the writes |
//! | `unjournalled` | takes over from an earlier release |
//!
//! Invariants: the commit point is the one transaction in which the target stops following and opens. The source notes
//! beforehand that it may commit. From then on, only the target's journal can give the writes back to the source.

mod attempt;
mod bypass;
mod cancel;
mod fence;
mod finish;
mod replication;
mod sessions;
mod state;
mod undo;
mod unjournalled;

use std::pin::Pin;
use std::time::Duration;

pub(crate) use cancel::detach;
pub use cancel::{Cancelled, Detached};
use serde::Serialize;
use state::{Decision, Phase};

use crate::error::{Result, refused};
use crate::migration::{Migration, Step};
use crate::options::{CutoverOptions, Progress, Urls};
use crate::server::Server;

const POLL: Duration = Duration::from_millis(10);
const UNRELATED: &str = "one of these databases has been in a cutover with a third, which may have the writes. Correct --from \
    and --to, or end that migration with `sextant migrate detach`";

/// Completes when the user wants a cutover to stop. It is first polled when there is something to undo.
pub type Interrupt<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

#[derive(Debug, Default, Serialize)]
pub struct CutoverReport {
    /// The time for which neither database accepted writes, unless the pause was interrupted.
    pub pause_s: Option<f64>,
    pub sequences: usize,
    pub large_objects: usize,
    pub unlogged_tables: usize,
    pub has_way_back: bool,
    /// Whether an earlier run had done everything.
    pub was_finished: bool,
    /// The source's tables with writes that passed the fence, and that the target may lack.
    pub late_writes: Vec<String>,
    pub notes: Vec<String>,
}

impl CutoverReport {
    fn note_spared(&mut self, users: &[String], side: &str, effect: &str) {
        if !users.is_empty() {
            let users = users.join(", ");
            self.notes
                .push(format!("This user may not end the sessions of {users} in the {side}. {effect}."));
        }
    }
}

/// Runs a step, after ending the pause of a killed command. That must not wait for the target, which may be down.
pub(crate) fn run_after_recovery<'a, T: 'a>(
    urls: Urls<'a>,
    progress: &'a mut dyn Progress,
    step: impl AsyncFnOnce(&mut Migration<'a>) -> Result<T> + 'a,
) -> Step<'a, T> {
    Box::pin(async move {
        let mut source = Server::open_locked("--from", urls.source).await?;
        let phase = source.resume_writes_if_safe().await;
        source.close().await;
        let state = match phase? {
            Some(Phase::HandingOver) => undo::IN_DOUBT,
            Some(Phase::Moved) => "The writes have moved to the target",
            Some(Phase::Preparing | Phase::Paused) => {
                "The source accepts writes. If the target is lost for good, run `sextant migrate detach --force` on the source"
            }
            None => {
                "Nothing was changed. If one database is lost for good, run `sextant migrate detach --force` on the other"
            }
        };
        let connected = Migration::run(urls, progress, async move |migration| Ok(step(migration).await));
        connected.await.unwrap_or_else(|error| refused(format!("{error}. {state}")))
    })
}

impl Migration<'_> {
    pub(crate) async fn cut_over(
        &mut self,
        cutover: &CutoverOptions,
        interrupt: Interrupt<'_>,
    ) -> Result<CutoverReport> {
        let mut report = CutoverReport::default();
        let committed = match self.decision().await? {
            Decision::Finished if self.target.subscription(&self.name()).await?.is_none() => {
                report.was_finished = true;
                return self.complete_report(&mut report).await.map(|()| report);
            }
            Decision::Finished | Decision::Unrelated => return refused(UNRELATED),
            Decision::Finish(attempt) => Some(attempt),
            Decision::Begin | Decision::Undo if self.has_unjournalled_cutover().await? => {
                Some(self.adopt_cutover(&mut report).await?)
            }
            Decision::Begin | Decision::Undo => {
                self.source.resume_writes().await?;
                self.end_unjournalled_pause().await?;
                self.require_possible(cutover).await?;
                report.notes.extend(self.missing_passwords().await?);
                if cutover.way_back {
                    report.notes.extend(self.source.ambiguous_rows().await?);
                }
                None
            }
        };
        let outcome = tokio::select! {
            biased;
            () = interrupt => refused("the cutover was interrupted"),
            outcome = Box::pin(self.move_writes(cutover, committed, &mut report)) => outcome,
        };
        if let Err(cause) = outcome {
            Box::pin(self.settle(cause, &mut report)).await?;
        }
        self.complete_report(&mut report).await.map(|()| report)
    }

    /// Finishes the attempt that has `committed`, or a new one.
    async fn move_writes(
        &mut self,
        cutover: &CutoverOptions,
        committed: Option<String>,
        report: &mut CutoverReport,
    ) -> Result<()> {
        let attempt = match committed {
            Some(attempt) => attempt,
            None => {
                let prepared = self.prepare(cutover).await?;
                self.pause(cutover, &prepared, report).await?;
                prepared.attempt
            }
        };
        self.finish(&attempt, report).await
    }
}
