//! Notices quickly that the archive has returned to an older copy of itself.
//!
//! The audit needs minutes to visit many groups. But an older copy lacks the newest runs, so it is enough to
//! watch those, and to audit all groups at once after any loss.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use sextant_redo::SegmentId;

use super::archive_writer::{ArchiveWriter, HistoryError};
use super::{AUDIT, AUDIT_GROUPS, Archiver};

#[derive(Debug, Default)]
pub(super) struct RollbackWatch {
    due: Duration,
    /// The group that wrote this node's last run.
    pub(super) newest: Option<SegmentId>,
    /// The same at the previous check, because the last run may have been written to the older copy.
    previous: Option<SegmentId>,
    /// The groups that have not been audited since a loss was found.
    suspects: VecDeque<SegmentId>,
}

impl ArchiveWriter {
    async fn lacks_runs(&self, id: SegmentId) -> Result<bool, HistoryError> {
        let Some(list) = self.own_list(id) else { return Ok(false) };
        let archive = self.archive().await?;
        let folder = archive.list(&self.group(id).folder()).await?.objects;
        let names: BTreeSet<String> = folder.into_iter().map(|object| object.name).collect();
        Ok(list.document.runs.iter().any(|run| !names.contains(&run.object)))
    }
}

impl Archiver {
    pub(super) fn report_rollback(&self, id: SegmentId) {
        let loss = format!(
            "the archive of volume {} went back to an earlier state. Its log is archived again, but \
             restore points that were named since then may be lost",
            id.volume
        );
        tracing::error!(segment = ?id, "{loss}");
        self.report().set_lost(self.now(), loss);
    }

    /// Has all other groups that this node archives audited soon, because `damaged` has lost objects.
    pub(super) fn suspect_others(&self, damaged: SegmentId) {
        let (schedules, mut watch) = (self.schedules.borrow(), self.rollback.borrow_mut());
        if watch.suspects.is_empty() {
            let kept = schedules.iter().filter(|(id, schedule)| **id != damaged && schedule.is_keeper());
            watch.suspects.extend(kept.map(|(id, _)| *id));
        }
    }

    /// Returns the groups whose runs are due to be looked for.
    fn witnesses(&self) -> BTreeSet<SegmentId> {
        let (schedules, mut watch) = (self.schedules.borrow(), self.rollback.borrow_mut());
        if self.now() < watch.due {
            return BTreeSet::new();
        }
        // After a restart or a takeover, the highest LSN stands in for the last run.
        let kept = schedules.iter().filter(|(_, schedule)| schedule.is_keeper());
        let newest = kept
            .max_by_key(|(id, it)| (Some(**id) == watch.newest, it.known().map(|known| known.archived)))
            .map(|(id, _)| *id);
        watch.due = self.now() + AUDIT;
        std::mem::replace(&mut watch.previous, newest).into_iter().chain(newest).collect()
    }

    /// Looks for the newest runs if that is due, and audits some suspects. Returns true if more remain.
    pub(super) async fn watch_for_rollback(&self) -> bool {
        if self.audit_due.get().is_none() {
            return false;
        }
        for id in self.witnesses() {
            let job = self.worker.run_job(move |writer| Box::pin(async move { writer.lacks_runs(id).await }));
            // The audit reports an archive that cannot be read.
            if matches!(job.await, Ok(true)) {
                self.audit_group(id, &mut 0).await;
            }
        }
        for _ in 0..AUDIT_GROUPS {
            let Some(id) = self.rollback.borrow().suspects.front().copied() else { break };
            // The group stays in the queue meanwhile, so that its own loss starts no further round.
            self.audit_group(id, &mut 0).await;
            self.rollback.borrow_mut().suspects.pop_front();
        }
        let left = self.rollback.borrow().suspects.len();
        self.report().set_suspects(self.now(), left);
        left > 0
    }
}
