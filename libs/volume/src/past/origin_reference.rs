//! Keeps a full copy's reference to its origin's archive until neither the volume nor its backups need it.

use std::time::Duration;

use futures_util::future::join_all;
use sextant_history::archive::{self, Archive, ArchiveError, Listing};
use sextant_history::references::{Branch, LiveVolumes, Registry};
use sextant_history::timeline;
use sextant_meta::{ClusterView, MetaClient, VolumeInfo};
use sextant_node::http_get;
use sextant_redo::{BranchCopyMode, FeatureLevel, Origin, VolumeId};
use tokio::sync::oneshot;

use super::catch_up::LiveCluster;
use super::point::{PointError, restore_point_of_live_volume};

const HEALTH_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a volume still has a reference to its origin's archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OriginNeed {
    #[error("the volume does not have all its pages")]
    Pages,
    #[error(
        "older storage nodes would expire the log of the copy. Run `sextant finish-upgrade` once all are upgraded"
    )]
    Upgrade,
    #[error(
        "this process does not find the volume's backups. Set `archive` to the one that the storage nodes use"
    )]
    UnknownArchive,
    #[error(
        "the volume's archive lacks a part of the copy, which its early backups need. That ends when they have \
         expired, and no restore point or clone keeps them"
    )]
    EarlyBackups,
}

/// Returns a cluster's volumes for the registry of references.
#[must_use]
pub fn live_volumes(view: &ClusterView) -> LiveVolumes {
    LiveVolumes::new(view.cluster, view.volumes.iter().map(|it| (it.id, it.name.clone(), it.origin.clone())))
}

/// Returns a follower as a branch of the point from which it copies its first pages.
#[must_use]
pub fn follower_branch(view: &ClusterView, volume: &VolumeInfo) -> Option<(Branch, Origin)> {
    let upstream = volume.region.follows.as_ref()?;
    let (archive, lsn) = (upstream.archive.clone(), upstream.begins?);
    let origin = Origin {
        archive,
        cluster: upstream.cluster,
        volume: upstream.volume,
        lsn,
        copying: BranchCopyMode::All,
    };
    Some((Branch::new((view.cluster, volume.id), &volume.name, &origin), origin))
}

/// Whether every node of a volume's first group says that it has no archive.
async fn has_no_backups(view: &ClusterView, volume: &VolumeInfo) -> bool {
    let is_member = |id| volume.pgs.iter().take(1).flat_map(|pg| &pg.members).any(|member| member.node == id);
    let has_no_archive = async |address: String| {
        let health = http_get::health(&address, HEALTH_TIMEOUT).await;
        health.is_ok_and(|health| health["detail"].get("archive").is_some_and(|archive| archive.is_null()))
    };
    let members = view.nodes.iter().filter(|node| is_member(node.id));
    let answers = join_all(members.map(|node| has_no_archive(node.http.to_string()))).await;
    !answers.is_empty() && answers.into_iter().all(|has_none| has_none)
}

/// Enters a live volume's reference to its origin, or ends it if the volume has all its pages and its own archive has them too.
/// Returns why the reference stays. `address` is the cluster's archive, if that is known, and `now` is Unix time in seconds.
///
/// # Errors
/// If an archive cannot be read or written, or the volume's newest log is not archived. The reference is then unchanged.
pub async fn update_origin_reference(
    (view, volume): (&ClusterView, &VolumeInfo),
    address: Option<&str>,
    now: u64,
) -> Result<Option<OriginNeed>, PointError> {
    let Some(origin) = &volume.origin else { return Ok(None) };
    let (address, live) = (address.unwrap_or(&origin.archive), live_volumes(view));
    let (archive, branch) =
        (archive::open(address)?, Branch::new((view.cluster, volume.id), &volume.name, origin));
    let registry = Registry::new(&archive, now).with_live_volumes(&live);
    let need = if origin.copying != BranchCopyMode::Done {
        OriginNeed::Pages
    } else if archive.list(&view.cluster.to_string()).await? == Listing::default() {
        if has_no_backups(view, volume).await {
            Registry::new(&archive::open(&origin.archive)?, now).leave(&branch).await?;
            return Ok(None);
        }
        OriginNeed::UnknownArchive
    } else if view.level < FeatureLevel::REGISTRIES {
        OriginNeed::Upgrade
    } else {
        let key = timeline::current(&archive, (view.cluster, volume.id)).await?;
        if registry.recorded_copy_end(key).await?.is_none() {
            let cluster = LiveCluster { view, events: &[], on_progress: &|_, _| () };
            let present = restore_point_of_live_volume(address, cluster, volume, None).await?;
            if present.volume_key.1 == volume.id
                && timeline::is_same_cluster(present.volume_key.0, view.cluster)
            {
                registry.record_copy(present.volume_key, present.lsn).await?;
            }
        }
        OriginNeed::EarlyBackups
    };
    Ok(registry.update(&branch).await?.then_some(need))
}

/// Does the same for the engine that has the volume open. A follower, which must have its first pages, ends its reference.
///
/// # Errors
/// As for [`update_origin_reference`], or if the metadata group does not answer.
pub async fn update_origin_reference_for_engine(
    meta: &MetaClient,
    id: VolumeId,
    address: Option<String>,
) -> Result<Option<OriginNeed>, PointError> {
    let view = meta.cluster().await?;
    let volume = view.volumes.iter().find(|volume| volume.id == id).cloned();
    let is_clone =
        |volume: &VolumeInfo| volume.origin.as_ref().is_some_and(|it| it.copying == BranchCopyMode::OnWrite);
    // Storage nodes look after the reference of a clone, which is in its own cluster's archive.
    let Some(volume) =
        volume.filter(|it| !is_clone(it) && (it.origin.is_some() || it.region.follows.is_some()))
    else {
        return Ok(None);
    };
    let now = meta.cluster_time().await.now_ms() / 1000;
    let update = async move || {
        if let Some((branch, origin)) = follower_branch(&view, &volume) {
            Registry::new(&archive::open(&origin.archive)?, now).leave(&branch).await?;
        }
        update_origin_reference((&view, &volume), address.as_deref(), now).await
    };
    // The runtime waits for its blocking tasks when it shuts down, and an object store can take minutes to fail.
    let (sender, outcome) = oneshot::channel();
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let _ = sender.send(runtime.map(|runtime| runtime.block_on(update())));
    };
    let failed = |why: String| ArchiveError::Unclear { object: "the origin's reference".to_owned(), why };
    std::thread::Builder::new()
        .name("origin".to_owned())
        .spawn(run)
        .map_err(|error| failed(error.to_string()))?;
    outcome.await.map_err(|error| failed(error.to_string()))?.map_err(|error| failed(error.to_string()))?
}
