//! Releases a dropped volume's pin: the retention mark that keeps the volume's starting point from expiring in the archive.

use sextant_history::archive::{self, LocalFuture};
use sextant_history::catalog::read_entry;
use sextant_history::retention::{retention_marks, unpin_branch_point};
use sextant_history::timeline::{Timeline, is_same_cluster};
use sextant_meta::{ClusterView, MetaClient};
use sextant_redo::{Origin, VolumeId};

use super::BranchError;
use super::source::WINDOW_H;
use crate::archive_key::ArchiveKeys;

/// Releases the pin of a dropped volume, unless a clone or restore point of that volume still needs it. Then does the same for
/// ancestors that were dropped earlier and stayed pinned only for this volume. `view` is the cluster before or after the drop. A volume
/// for which `is_deleted` holds loses its archive, so its origin is not retained for another window.
pub fn release<'a>(
    view: &'a ClusterView,
    (id, name, origin): (VolumeId, &'a str, Option<&'a Origin>),
    keys: &'a ArchiveKeys,
    is_deleted: &'a dyn Fn(VolumeId) -> bool,
) -> LocalFuture<'a, Result<(), BranchError>> {
    Box::pin(async move {
        let Some(mut origin) = origin.cloned() else { return Ok(()) };
        keys.start_for(&origin.archive).await?;
        let members = MetaClient::new(view.members.iter().map(|member| member.addr).collect());
        let now_s = members.cluster_time().await.now_ms() / 1000;
        let (mut branch, mut name) = ((view.cluster, id), Some(name));
        loop {
            let (archive, of) = (archive::open(&origin.archive)?, (origin.cluster, origin.volume));
            for timeline in Timeline::all_from(&archive, (view.cluster, branch.1)).await? {
                if !retention_marks(&archive, timeline.key).await?.is_empty() {
                    return Ok(());
                }
            }
            let about = read_entry(&archive, of).await?.map(|entry| entry.description);
            let window_h = about.as_ref().map_or(WINDOW_H, |about| about.window_h);
            let until = if is_deleted(branch.1) { 0 } else { now_s + 3600 * u64::from(window_h) };
            let was_pinned = unpin_branch_point(&archive, &origin, (branch, name), until).await?;
            // A controller releases the pin of a deleted ancestor when it removes that ancestor's archive.
            let is_dropped = is_same_cluster(of.0, view.cluster)
                && view.volumes.iter().all(|volume| volume.id != of.1)
                && !is_deleted(of.1);
            let Some(earlier) = about.and_then(|about| about.origin).filter(|_| was_pinned && is_dropped)
            else {
                return Ok(());
            };
            (origin, branch, name) = (earlier, of, None);
        }
    })
}
