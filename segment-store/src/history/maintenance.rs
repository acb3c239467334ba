//! Maintains a group's archive: merges runs, drops expired ones, deletes unlisted objects, and starts a sweep
//! when that pays. This follows each run, and happens hourly for an idle group, which costs no request once
//! nothing is left to expire.
//!
//! Invariant: this state only paces the work. After a restart, the run list and the pages show what is due.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use sextant_history::fold::{FoldError, SMALL_MERGE_BYTES, merge_runs, next_merge};
use sextant_history::list::NewestVersion;
use sextant_history::name::volume_folder;
use sextant_history::references::expire_runs;
use sextant_history::retention::{
    PageSample, RetentionPolicy, apply_retention_policy, collect_garbage, delete_expired_marks,
    requested_sweep,
};
use sextant_redo::{Lsn, PageId, PgId, SegmentId, VolumeId};
use tokio::sync::Semaphore;

use super::archive_schedule::ListSummary;
use super::archive_writer::{ArchiveWriter, CLEAN_AGAIN_S, HistoryError};
use super::small_drops::DropSearch;
use super::{AUDIT, Archiver};
use crate::metrics::METRICS;

/// The number of runs that may accumulate while merging is postponed: 32 GiB of log.
const UNMERGED_MAX: usize = 1024;
/// The MiB of memory for all merges, and those that a large one takes, so that only one of them runs.
const MERGE_MIB: (usize, u32) = (96, 56);
/// Seconds between a takeover or restart and the first look at a group's pages.
const SETTLING_S: u64 = 600;
/// Seconds between the merges of an idle group.
const MERGE_AGAIN_S: u64 = 60;
/// Seconds between looks for an operator's request to sweep a volume.
const REQUEST_AGAIN_S: u64 = 30;

/// The pace of one group's maintenance. Times are by the node's wall clock.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// When the group was last maintained, and the seconds after which it is again even if it stays idle.
    visited: (u64, u64),
    cleaned: Option<u64>,
    /// The number of the list with which the folder was last free of garbage.
    clean_list: Option<u64>,
    /// When a sweep was last considered, and the archived LSN at that time.
    considered: Option<(u64, Lsn)>,
    /// The pages that need an image. If they are forgotten, later merges find those that keep changing.
    owed_images: BTreeSet<PageId>,
    pub(super) drops: DropSearch,
}

/// The archive thread's part of the state.
pub(super) struct Maintenance {
    groups: RefCell<BTreeMap<SegmentId, Pace>>,
    /// When each volume's request for a sweep was last looked for, and the time of that request.
    requests: RefCell<BTreeMap<VolumeId, (u64, Option<u64>)>>,
    merge_mib: Semaphore,
}

impl Default for Maintenance {
    fn default() -> Maintenance {
        let merge_mib = Semaphore::new(MERGE_MIB.0);
        Maintenance { groups: RefCell::default(), requests: RefCell::default(), merge_mib }
    }
}

impl Maintenance {
    pub(super) fn forget(&self, is_gone: impl Fn(&SegmentId) -> bool) {
        let mut groups = self.groups.borrow_mut();
        groups.retain(|id, _| !is_gone(id));
        let volumes: BTreeSet<VolumeId> = groups.keys().map(|id| id.volume).collect();
        self.requests.borrow_mut().retain(|volume, _| volumes.contains(volume));
    }
}

/// The node thread's part of the state. Times are by the host's clock.
#[derive(Debug, Default)]
pub(super) struct IdleGroups {
    /// The groups that are due for maintenance although they may have no log to archive.
    pub(super) due: RefCell<BTreeSet<SegmentId>>,
    asked_at: Cell<Duration>,
    adopted_at: Cell<Duration>,
}

impl ArchiveWriter {
    pub(super) fn pace(&self, id: SegmentId) -> RefMut<'_, Pace> {
        let new = || {
            let considered = Some((self.now().saturating_sub(CLEAN_AGAIN_S - SETTLING_S), Lsn::ZERO));
            Pace { visited: (self.now(), SETTLING_S), considered, ..Pace::default() }
        };
        RefMut::map(self.maintenance.groups.borrow_mut(), |groups| groups.entry(id).or_insert_with(new))
    }

    /// Returns up to `limit` of the pages that merges have found to need an image.
    pub(super) fn take_owed_images(&self, id: SegmentId, limit: usize) -> Vec<PageId> {
        std::iter::from_fn(|| self.pace(id).owed_images.pop_first()).take(limit).collect()
    }

    fn groups_to_maintain(&self) -> Vec<SegmentId> {
        let is_due = |id: &SegmentId| {
            let (at, pause) = self.pace(*id).visited;
            self.clock.has_passed(Some(at), pause)
        };
        self.lists.borrow().keys().copied().filter(is_due).collect()
    }

    /// Makes a volume's groups due if an operator has asked for a sweep.
    pub(super) async fn look_for_sweep_request(&self, volume: VolumeId) -> Result<(), HistoryError> {
        let (at, before) = self.maintenance.requests.borrow().get(&volume).copied().unzip();
        if !self.clock.has_passed(at, REQUEST_AGAIN_S) {
            return Ok(());
        }
        let request = requested_sweep(&*self.opened_archive().await?, self.key(volume)).await?;
        self.maintenance.requests.borrow_mut().insert(volume, (self.now(), request));
        if request > before.flatten() {
            for id in self.lists.borrow().keys().filter(|id| id.volume == volume) {
                let mut pace = self.pace(*id);
                (pace.visited.1, pace.considered) = (0, None);
            }
        }
        Ok(())
    }

    /// Merges runs if that is due, and returns whether it was. The group archives nothing meanwhile, so a
    /// large merge is postponed if the group `is_behind`, or as soon as `is_hurried` is set.
    async fn merge(
        &self,
        id: SegmentId,
        is_behind: bool,
        is_hurried: &AtomicBool,
    ) -> Result<bool, HistoryError> {
        let Some(NewestVersion { number, document: mut list }) = self.own_list(id) else { return Ok(false) };
        let Some(range) = next_merge(&list) else { return Ok(false) };
        let (can_wait, old) = (list.runs.len() - range.start < UNMERGED_MAX, list.runs[range].to_vec());
        let bytes: u64 = old.iter().map(|run| run.bytes).sum();
        let is_large = bytes > SMALL_MERGE_BYTES;
        let mib = if is_large { MERGE_MIB.1 } else { 4 + 2 * (bytes >> 20) as u32 };
        let lacks_memory = self.maintenance.merge_mib.available_permits() < mib as usize;
        if lacks_memory || (can_wait && is_large && is_behind) {
            return Ok(true);
        }
        let _memory = self.maintenance.merge_mib.try_acquire_many(mib);
        if is_large {
            is_hurried.store(false, Relaxed);
        }
        let must_wait = || can_wait && is_large && is_hurried.load(Relaxed);
        let (archive, name) = (self.archive().await?, (number + 1, self.random()));
        let merged = match merge_runs(&*archive, self.group(id), &old, name, &must_wait).await {
            Err(FoldError::Interrupted) => return Ok(true),
            merged => merged?,
        };
        if list.replace(&old, merged.run) {
            self.pace(id).owed_images.extend(merged.pages_needing_image);
            self.publish(id, NewestVersion { number: number + 1, document: list }).await?;
        }
        Ok(true)
    }

    /// Deletes unlisted objects and drops expired runs from the list, once an hour.
    async fn clean(&self, id: SegmentId) -> Result<(), HistoryError> {
        if !self.clock.has_passed(self.pace(id).cleaned, CLEAN_AGAIN_S) {
            return Ok(());
        }
        let Some(NewestVersion { number, document: list }) = self.own_list(id) else { return Ok(()) };
        let shortest = RetentionPolicy { floor: Lsn::MAX, points: Vec::new() };
        let may_expire = apply_retention_policy(&list, &shortest) != list;
        let has_garbage = self.pace(id).clean_list != Some(number);
        if !may_expire && !has_garbage && id.pg != PgId(0) {
            return Ok(());
        }
        let Some(now) = self.clock.expiry_second().await else { return Ok(()) };
        let (archive, group) = (self.archive().await?, self.group(id));
        if id.pg == PgId(0) {
            let folder = archive.list(&volume_folder(group.cluster, id.volume)).await?.objects;
            delete_expired_marks(&*archive, self.key(id.volume), &folder, now).await?;
        }
        // No run is unfinished, because this task has the group's turn.
        if has_garbage && collect_garbage(&*archive, &group, self.node, &BTreeSet::new(), now).await?.1 {
            self.pace(id).clean_list = Some(number);
        }
        if may_expire {
            let restore_pins = async || match self.described(id.volume).await? {
                Some(described) => self.restore_lost_pins(&described.branches).await,
                None => Ok(()),
            };
            let mut number = number;
            let publish = async |document| {
                number += 1;
                Ok(self.publish(id, NewestVersion { number, document }).await?.is_some())
            };
            expire_runs(&*archive, (group, &list), now, restore_pins, publish).await?;
        }
        self.pace(id).cleaned = Some(self.now());
        Ok(())
    }

    /// Whether a sweep should be considered: at most once an hour, and only after new log.
    fn needs_sample(&self, id: SegmentId) -> bool {
        let (at, lsn) = self.pace(id).considered.unzip();
        self.clock.has_passed(at, CLEAN_AGAIN_S)
            && self.lists.borrow().get(&id).is_some_and(|NewestVersion { document: list, .. }| {
                lsn != Some(list.archived) && list.next_sweep().is_some()
            })
    }

    /// Starts a sweep if it pays, was requested or is overdue, and returns whether it did.
    async fn consider_sweep(
        &self,
        id: SegmentId,
        sample: Option<PageSample>,
        is_overdue: bool,
    ) -> Result<bool, HistoryError> {
        let Some(NewestVersion { number, document: mut list }) = self.own_list(id) else { return Ok(false) };
        let request = self.maintenance.requests.borrow().get(&id.volume).and_then(|(_, request)| *request);
        let is_due = is_overdue
            || request.is_some_and(|second| list.has_unswept_log_by(second))
            || sample.as_ref().is_some_and(|sample| list.is_sweep_worthwhile(sample));
        // An unreadable page or a failed write leads to another attempt, even without new log.
        let settled = if sample.is_some() && !is_due { list.archived } else { Lsn::ZERO };
        self.pace(id).considered = Some((self.now(), settled));
        let Some(start) = list.next_sweep().filter(|_| is_due) else { return Ok(false) };
        list.sweeping = Some(start);
        Ok(self.publish(id, NewestVersion { number: number + 1, document: list }).await?.is_some())
    }

    fn own_summary(&self, id: SegmentId) -> Option<ListSummary> {
        self.lists.borrow().get(&id).map(ListSummary::of)
    }
}

impl Archiver {
    /// Maintains a group's archive. Returns `None` if another node has taken over archiving.
    pub(super) async fn maintain(
        &self,
        id: SegmentId,
        is_behind: bool,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let (hold, first) = (&self.node.log.hold, self.node.log.hot.borrow().first_file());
        let is_behind = is_behind || hold.is_urgent(first, &self.node.context.options);
        let is_hurried = hold.hurry_flag();
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move {
                writer.pace(id).visited = (writer.now(), MERGE_AGAIN_S);
                let has_more = writer.merge(id, is_behind, &is_hurried).await?;
                writer.clean(id).await?;
                writer.pace(id).visited =
                    (writer.now(), if has_more { MERGE_AGAIN_S } else { CLEAN_AGAIN_S });
                Ok((writer.own_summary(id), writer.needs_sample(id), writer.start_drop_search(id)))
            })
        });
        let (known, needs_sample, search) = job.await?;
        let is_overdue = match search {
            Some(lsns) => self.search_drops(id, lsns).await?,
            None => false,
        };
        if !needs_sample && !is_overdue {
            return Ok(known);
        }
        let sample = self.sample_pages(id).await;
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move {
                Ok((writer.consider_sweep(id, sample, is_overdue).await?, writer.own_summary(id)))
            })
        });
        let (has_begun, known) = job.await?;
        METRICS.archive_sweeps.inc_by(u64::from(has_begun));
        Ok(known)
    }

    /// Maintains a group that has no step due, or takes it over for that purpose if its keeper is gone.
    pub(super) async fn maintain_idle(&self, id: SegmentId, known: ListSummary) {
        let backlog = self.schedules.borrow().get(&id).and_then(|schedule| self.backlog(id, schedule));
        let outcome = if known.keeper == self.node.identity.node {
            async {
                self.ensure_encryption(id.volume).await?;
                self.maintain(id, false).await
            }
            .await
        } else if backlog.is_some_and(|copy| copy.is_keeper_gone && copy.log_start <= known.archived) {
            let ListSummary { number, archived, .. } = known;
            self.worker
                .run_job(move |writer| Box::pin(async move { writer.claim(id, number, archived).await }))
                .await
        } else {
            return;
        };
        self.conclude_audit(id, outcome);
    }

    /// Gives a turn to each idle group whose maintenance is due.
    pub(super) async fn schedule_maintenance(&self) {
        if self.now() < self.idle.asked_at.get() + AUDIT {
            return;
        }
        self.idle.asked_at.set(self.now());
        let job = self.worker.run_job(|writer| Box::pin(async move { Ok(writer.groups_to_maintain()) }));
        let due = job.await.unwrap_or_default().into_iter();
        let (mut due, gone): (BTreeSet<_>, BTreeSet<_>) =
            due.partition(|id| self.node.store().segments().contains_key(id));
        if self.now() >= self.idle.adopted_at.get() + Duration::from_secs(CLEAN_AGAIN_S) {
            self.idle.adopted_at.set(self.now());
            let schedules = self.schedules.borrow();
            due.extend(schedules.iter().filter(|(id, it)| self.is_keeper_gone(**id, it)).map(|(id, _)| *id));
        }
        due.iter().for_each(|id| self.enqueue(*id));
        self.idle.due.replace(due);
        if !gone.is_empty() {
            let job = self.worker.run_job(move |writer| {
                writer.forget(|id| gone.contains(id));
                Box::pin(std::future::ready(Ok(())))
            });
            // The job fails only if the archive thread has ended.
            let _ = job.await;
        }
    }
}
