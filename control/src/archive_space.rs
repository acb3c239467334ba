//! Gives back archive space: deletes the backups of a dropped volume, and compacts those of a live one.
//!
//! Invariant: an archive is deleted only if its own cluster says that the volume is gone, no storage node can
//! write to it, and the registry has no reference to it.

use serde::Serialize;
use sextant_history::archive::{ArchiveError, LocalFuture};
use sextant_history::catalog::{parse_volume_id, read_entry};
use sextant_history::list::DocumentError;
use sextant_history::references::{Deleter, Registry, RemovalError};
use sextant_history::retention::{ArchivedVolume, request_sweep};
use sextant_history::timeline;
use sextant_meta::{ClusterView, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, NodeId, Origin, VolumeId};
use sextant_volume::past::{live_volumes, update_origin_reference};

use crate::branch::{ArchiveLocation, BranchError};
use crate::managed::Manager;
use crate::segment_states::fetch_segment_states;

/// Why an archive was not deleted or compacted.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SpaceError {
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Branch(#[from] BranchError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error(transparent)]
    Removal(#[from] RemovalError),
    #[error("the archive has no volume \"{0}\" of this cluster: see `sextant history status`")]
    Unknown(String),
    #[error("the cluster has no volume \"{0}\". For a dropped volume, use `sextant history delete`")]
    NotLive(String),
    #[error(
        "nothing was deleted: volume \"{0}\" exists. Drop it first, or give the ID of a dropped volume from \
         `sextant history status`"
    )]
    Live(String),
    #[error("nothing was deleted: volumes {0} and {1} both had that name. Give an ID, as in id:{0}")]
    Ambiguous(VolumeId, VolumeId),
    #[error("nothing was deleted: volume \"{0}\" reads pages from that archive. Drop it first")]
    #[deprecated(since = "0.5.0", note = "reported as `Removal`")]
    ReadBy(String),
    #[error(
        "nothing was deleted: the backups of the branch with ID {0} need that archive. Delete them first \
         with `sextant history delete id:{0}`"
    )]
    #[deprecated(since = "0.5.0", note = "reported as `Removal`")]
    BranchBackups(VolumeId),
    #[error(
        "nothing was deleted: the restore point \"{0}\" needs that archive. If nothing uses the point, \
         release it with `sextant history release`"
    )]
    #[deprecated(since = "0.5.0", note = "reported as `Removal`")]
    Kept(String),
    #[error(
        "nothing was deleted: storage node {0} has not confirmed that it has freed the volume, and may still \
         archive it. Try again in a minute"
    )]
    Stored(NodeId),
    #[error("{0}. The archive may be partly deleted; to finish, run `sextant history delete id:{1} --yes`")]
    #[deprecated(since = "0.5.0", note = "reported as `Removal`")]
    Interrupted(ArchiveError, VolumeId),
}

/// One timeline that [`delete_archive`] deletes.
#[derive(Debug, Clone, Serialize)]
pub struct DeletedFolder {
    #[serde(flatten)]
    pub volume: ArchivedVolume,
    pub folder: String,
    pub objects: u64,
    pub bytes: u64,
}

fn live_volume<'v>(view: &'v ClusterView, text: &str) -> Option<&'v VolumeInfo> {
    let by_id = || view.volumes.iter().find(|volume| Some(volume.id) == parse_volume_id(text));
    view.volumes.iter().find(|volume| volume.name == text).or_else(by_id)
}

/// Returns the timelines of the dropped volume with this last name or ID.
fn resolve<'a>(all: &'a [ArchivedVolume], text: &str) -> Result<Vec<&'a ArchivedVolume>, SpaceError> {
    let is_meant =
        |it: &&ArchivedVolume| it.name.as_deref() == Some(text) || Some(it.id) == parse_volume_id(text);
    let found: Vec<_> = all.iter().filter(is_meant).collect();
    let id = found.first().ok_or_else(|| SpaceError::Unknown(text.to_owned()))?.id;
    match found.iter().map(|it| it.id).find(|other| *other != id) {
        Some(other) => Err(SpaceError::Ambiguous(id, other)),
        None => Ok(found),
    }
}

/// Fails if the cluster has the volume `id`, or a storage node may still write to its archive.
async fn check_dropped(view: &ClusterView, id: VolumeId) -> Result<(), SpaceError> {
    if let Some(volume) = view.volumes.iter().find(|volume| volume.id == id) {
        return Err(SpaceError::Live(volume.name.clone()));
    }
    let states = fetch_segment_states(view).await;
    for node in view.nodes.iter().filter(|node| node.alive) {
        if !matches!(states.get(&node.id), Some(Ok(all)) if all.iter().all(|it| it.segment.volume != id)) {
            return Err(SpaceError::Stored(node.id));
        }
    }
    Ok(())
}

/// Deletes the archive of a dropped volume, given its last name or its ID. Unless `is_confirmed`, only makes
/// the checks and returns what it would delete.
pub fn delete_archive<'a>(
    manager: &'a Manager,
    text: &'a str,
    is_confirmed: bool,
) -> LocalFuture<'a, Result<Vec<DeletedFolder>, SpaceError>> {
    Box::pin(async move {
        let ArchiveLocation { archive, address, .. } = manager.open_archive(None).await?;
        let view = manager.client.cluster().await?;
        if let Some(live) = live_volume(&view, text) {
            return Err(SpaceError::Live(live.name.clone()));
        }
        let (all, mut folders) = (ArchivedVolume::all_of(&archive, view.cluster).await?, Vec::new());
        for volume in resolve(&all, text)? {
            let (objects, bytes) = volume.size(&archive).await?;
            folders.push(DeletedFolder { volume: volume.clone(), folder: volume.folder(), objects, bytes });
        }
        // Listing takes a while, so the checks follow it.
        let (id, view) = (folders[0].volume.id, manager.client.cluster().await?);
        check_dropped(&view, id).await?;
        let (live, now) = (live_volumes(&view), manager.client.cluster_time().await.now_ms() / 1000);
        let registry = Registry::new(&archive, now).with_live_volumes(&live);
        let timelines: Vec<_> = folders.iter().map(|folder| folder.volume.clone()).collect();
        // The engine of a finished copy may have stopped before it ended its reference.
        let is_finished = |it: &Origin| is_confirmed && it.volume == id && it.copying == BranchCopyMode::Done;
        for copy in view.volumes.iter().filter(|volume| volume.origin.as_ref().is_some_and(is_finished)) {
            // If this fails, the reference stays and is reported below.
            let _ = update_origin_reference((&view, copy), Some(&address), now).await;
        }
        if is_confirmed {
            registry.delete(&timelines, &all, Deleter::Operator).await?;
        } else {
            let keys = timelines.iter().map(|it| (it.cluster, it.id));
            registry.check_unneeded(keys, &all, Deleter::Operator).await?;
        }
        Ok(folders)
    })
}

/// Asks the storage nodes for new images of a volume's changed groups, so that everything older expires.
/// Returns the volume's retention window in hours.
pub fn compact_archive<'a>(
    manager: &'a Manager,
    text: &'a str,
    is_dry_run: bool,
) -> LocalFuture<'a, Result<u32, SpaceError>> {
    Box::pin(async move {
        let (archive, view) = (manager.open_archive(None).await?.archive, manager.client.cluster().await?);
        let id = live_volume(&view, text).ok_or_else(|| SpaceError::NotLive(text.to_owned()))?.id;
        let key = timeline::current(&archive, (view.cluster, id)).await?;
        let entry = read_entry(&archive, key).await?.ok_or_else(|| SpaceError::Unknown(text.to_owned()))?;
        if !is_dry_run {
            request_sweep(&archive, key, manager.client.cluster_time().await.now_ms() / 1000).await?;
        }
        Ok(entry.description.window_h)
    })
}
