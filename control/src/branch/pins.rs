//! Ends a dropped volume's pin: its reference to the point in its origin's archive at which it started.

use sextant_history::archive::{self, LocalFuture};
use sextant_history::references::{Branch, Registry};
use sextant_history::timeline::is_same_cluster;
use sextant_meta::{ClusterView, MetaClient, VolumeInfo};
use sextant_redo::{Origin, VolumeEpoch, VolumeId};
use sextant_volume::past::{follower_branch, live_volumes};

use super::BranchError;
use crate::archive_key::ArchiveKeys;

async fn agreed_second(view: &ClusterView) -> u64 {
    let members = MetaClient::new(view.members.iter().map(|member| member.addr).collect());
    members.cluster_time().await.now_ms() / 1000
}

/// Updates the pin of a volume before and after it is dropped. The pin stays while a clone or restore point of that volume needs it,
/// and its point stays for the window of the volume's backups. `view` is the cluster before the drop, and `archive` is its own.
pub fn update_for_drop<'a>(
    (view, volume): (&'a ClusterView, &'a VolumeInfo),
    (archive, keys): (Option<&'a str>, &'a ArchiveKeys),
    is_dropped: bool,
) -> LocalFuture<'a, Result<(), BranchError>> {
    Box::pin(async move {
        if let Some((branch, origin)) = follower_branch(view, volume).filter(|_| is_dropped) {
            keys.start_for(&origin.archive).await?;
            Registry::new(&archive::open(&origin.archive)?, agreed_second(view).await).leave(&branch).await?;
        }
        let Some(origin) = &volume.origin else { return Ok(()) };
        let (address, branch) = (
            archive.unwrap_or(&origin.archive),
            Branch::new((view.cluster, volume.id), &volume.name, origin),
        );
        // Only the volume's own archive shows whether it has restore points. One that was never opened has none.
        let is_unknown = archive.is_none()
            && !is_same_cluster(origin.cluster, view.cluster)
            && volume.epoch > VolumeEpoch(0);
        keys.start_for(address).await?;
        let (archive, live) = (archive::open(address)?, live_volumes(view));
        let live = if is_dropped { live.without(volume.id) } else { live };
        let registry = Registry::new(&archive, agreed_second(view).await).with_live_volumes(&live);
        if !is_unknown {
            registry.update(&branch).await?;
        } else if registry.has_pin(&branch).await? {
            return Err(BranchError::NoArchive);
        }
        Ok(())
    })
}

/// Releases the pin of a dropped volume, unless a clone or restore point of that volume still needs it. Then does the same for
/// ancestors that were dropped earlier and stayed pinned only for this volume, except those for which `is_deleted` holds. `view` is
/// the cluster before or after the drop.
#[deprecated(
    since = "0.5.0",
    note = "use `update_for_drop`, which also finds restore points in another archive than the origin's"
)]
pub fn release<'a>(
    view: &'a ClusterView,
    (id, name, origin): (VolumeId, &'a str, Option<&'a Origin>),
    keys: &'a ArchiveKeys,
    is_deleted: &'a dyn Fn(VolumeId) -> bool,
) -> LocalFuture<'a, Result<(), BranchError>> {
    Box::pin(async move {
        let Some(origin) = origin else { return Ok(()) };
        keys.start_for(&origin.archive).await?;
        let archive = archive::open(&origin.archive)?;
        let archived = sextant_history::survey::list_volumes(&archive).await?.into_iter().map(|key| key.1);
        let live = live_volumes(view).without(id).with_deletions(archived.filter(|id| is_deleted(*id)));
        let registry = Registry::new(&archive, agreed_second(view).await).with_live_volumes(&live);
        registry.update(&Branch::new((view.cluster, id), name, origin)).await?;
        Ok(())
    })
}
