//! Deletes expired and abandoned branches, and gives back the archive of deleted ones.
//!
//! Invariant: a volume's archive is removed only when no storage node writes to it, and the registry has no reference to it.
//! Nothing expires by the clock of this host alone.

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_history::references::{Deleter, Registry, RemovalError};
use sextant_history::retention::ArchivedVolume;
use sextant_history::timeline;
use sextant_meta::branch_jobs::{JobChange, JobRecords};
use sextant_meta::managed::{DeletedVolume, ManagedVolume, ManagedVolumes, Phase, VolumeChange};
use sextant_meta::{ClusterView, MetaError};
use sextant_node::tick;
use sextant_redo::VolumeId;
use sextant_volume::past::live_volumes;
use tokio::time::Instant;

use super::{Desired, FailureLog};
use crate::archive_space::SpaceError;
use crate::branch::{ArchiveLocation, BranchError};
use crate::managed::{JOB_SILENCE, Manager};
use crate::segment_states::fetch_segment_states;

const INTERVAL: Duration = Duration::from_secs(1);
/// The age at which an unfinished creation counts as interrupted.
const CREATION_MS_MAX: u64 = 6 * 3_600_000;
/// The time for a storage node's last write to the archive to arrive, after the node has freed the volume.
const SETTLING: Duration = Duration::from_secs(2);
/// The interval at which an archive that is still needed is checked again, unless a volume changes before.
const RECHECK: Duration = Duration::from_secs(60);

/// For each deleted volume that no storage node has, the time of the next attempt to remove its archive.
type Schedule = BTreeMap<VolumeId, Instant>;

/// For each job, its number of heartbeats, and since when this controller has seen that number without interruption.
type Heartbeats = BTreeMap<u64, (u64, Instant)>;

/// Never returns.
pub(super) async fn run(manager: &Manager, desired: Desired) {
    let (mut schedule, mut failures) = (Schedule::new(), [FailureLog::default(), FailureLog::default()]);
    let mut heartbeats = Heartbeats::new();
    loop {
        tick::next(INTERVAL).await;
        let (volumes, mut outcome) = (desired.borrow().clone(), Ok(()));
        let may_expire =
            |record: &ManagedVolume| record.expires_ms.is_some() || record.phase == Phase::Creating;
        let mut now_ms = 0;
        if volumes.by_name.values().any(may_expire) {
            outcome = manager.client.expiry_time_ms().await.map(|agreed| now_ms = agreed);
        }
        let jobs = abandon_silent_jobs(manager, &volumes, &mut heartbeats).await;
        for (name, record) in &volumes.by_name {
            // A job may take any time for as long as it is alive.
            let may_have_job = jobs.as_ref().map_or(true, |jobs| jobs.contains_key(name));
            if record.phase != Phase::Creating || !may_have_job {
                outcome = outcome.and(delete_if_due(manager, name, record, now_ms).await);
            }
        }
        let outcome = outcome.and(jobs.map(drop));
        failures[0].record(outcome.map_err(|error| error.to_string()), "delete a branch");
        let removed = remove_archives(manager, &volumes, &mut schedule).await;
        failures[1]
            .record(removed.map_err(|error| error.to_string()), "remove the archive of a deleted branch");
    }
}

/// Deletes the volumes of the jobs whose heartbeat has stopped. Returns the records of jobs, if any volume is being created.
async fn abandon_silent_jobs(
    manager: &Manager,
    volumes: &ManagedVolumes,
    heartbeats: &mut Heartbeats,
) -> Result<JobRecords, MetaError> {
    let before = std::mem::take(heartbeats);
    if volumes.by_name.values().all(|record| record.phase != Phase::Creating) {
        return Ok(JobRecords::new());
    }
    let asked = Instant::now();
    let records = manager.client.branch_jobs().await?;
    // A job cannot reach an unavailable metadata group either.
    let was_available = asked.elapsed() < JOB_SILENCE / 3;
    let jobs: BTreeMap<u64, u64> =
        records.values().filter_map(|record| record.job.as_ref()).map(|job| (job.id, job.beats)).collect();
    for (job, beats) in jobs {
        let since = before
            .get(&job)
            .filter(|(seen, _)| *seen == beats && was_available)
            .map_or_else(Instant::now, |(_, since)| *since);
        heartbeats.insert(job, (beats, since));
        if since.elapsed() >= JOB_SILENCE {
            tracing::warn!(target: "sextant::controller", job, "a job has no heartbeat; deleting its unfinished volumes");
            manager.client.change_branch_job(JobChange::Abandon { job, beats }).await?;
        }
    }
    Ok(records)
}

async fn delete_if_due(
    manager: &Manager,
    name: &str,
    record: &ManagedVolume,
    now: u64,
) -> Result<(), MetaError> {
    let id = record.id;
    let expired_by_ms = match record.phase {
        Phase::Deleting => return manager.drop_deleted(name, id).await.map(drop),
        Phase::Creating if now > record.created_ms + CREATION_MS_MAX && !record.is_protected => None,
        Phase::Ready if record.is_expired(now) => Some(now),
        _ => return Ok(()),
    };
    manager.client.manage_volume(name, VolumeChange::Delete { id, expired_by_ms }).await
}

async fn remove_archives(
    manager: &Manager,
    volumes: &ManagedVolumes,
    schedule: &mut Schedule,
) -> Result<(), SpaceError> {
    schedule.retain(|id, _| volumes.deleted.contains_key(id));
    if volumes.deleted.keys().all(|id| schedule.get(id).is_some_and(|due| *due > Instant::now())) {
        return Ok(());
    }
    let view = manager.client.cluster().await?;
    if schedule.len() < volumes.deleted.len() {
        let states = fetch_segment_states(&view).await;
        let is_freed = |id: &&VolumeId| {
            view.nodes.iter().filter(|node| node.alive).all(|node| {
                matches!(states.get(&node.id), Some(Ok(all)) if all.iter().all(|state| state.segment.volume != **id))
            })
        };
        volumes
            .deleted
            .keys()
            .filter(is_freed)
            .for_each(|id| _ = schedule.entry(*id).or_insert(Instant::now() + SETTLING));
    }
    let mut outcome = Ok(());
    // A branch is younger than its origin, and so releases it first.
    for (id, deleted) in volumes.deleted.iter().rev() {
        let Some(due) = schedule.get_mut(id).filter(|due| **due <= Instant::now()) else { continue };
        *due = Instant::now() + RECHECK;
        let removed = remove_archive(manager, &view, volumes, (*id, deleted)).await;
        if let (Ok(true), Some(origin)) = (&removed, &deleted.origin) {
            schedule.entry(origin.volume).and_modify(|due| *due = (*due).min(Instant::now() + SETTLING));
        }
        outcome = outcome.and(removed.map(drop));
    }
    outcome
}

/// Returns false if the archive is still needed.
async fn remove_archive(
    manager: &Manager,
    view: &ClusterView,
    volumes: &ManagedVolumes,
    (id, deleted): (VolumeId, &DeletedVolume),
) -> Result<bool, SpaceError> {
    let place = match manager.open_archive(None).await {
        Err(BranchError::NoArchive) => None,
        place => Some(place?),
    };
    if let Some(ArchiveLocation { archive, .. }) = &place {
        // An abandoned timeline stays, because it may belong to another volume that had this ID.
        let (cluster, _) = timeline::current(archive, (view.cluster, id)).await?;
        let volume =
            ArchivedVolume { cluster, id, name: Some(deleted.name.clone()), origin: deleted.origin.clone() };
        let live = live_volumes(view).with_deletions(volumes.deleted.keys().copied());
        let registry =
            Registry::new(archive, manager.client.expiry_time_ms().await? / 1000).with_live_volumes(&live);
        match registry.delete(&[volume], &[], Deleter::Controller).await {
            Err(RemovalError::Needed(_)) => return Ok(false),
            deleted => deleted?,
        }
    }
    manager.client.manage_volume(&deleted.name, VolumeChange::Forget(id)).await?;
    Ok(true)
}
