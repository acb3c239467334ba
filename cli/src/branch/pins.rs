//! Releases a dropped volume's pin: the retention mark that keeps the volume's starting point from expiring in the archive.

use sextant_history::archive;
use sextant_history::catalog::read_entry;
use sextant_history::retention::{retention_marks, unpin_branch_point};
use sextant_meta::{ClusterView, VolumeInfo};

use super::BranchError;
use super::source::{WINDOW_H, now};
use crate::archive_key::ArchiveKeys;

/// Releases the pin of a dropped volume, unless a clone or restore point of that volume still needs it. Then does the same for
/// ancestors that were dropped earlier and stayed pinned only for this volume. `view` is the cluster before the drop.
pub(crate) async fn release(
    view: &ClusterView,
    dropped: &VolumeInfo,
    keys: &ArchiveKeys,
) -> Result<(), BranchError> {
    let Some(mut origin) = dropped.origin.clone() else { return Ok(()) };
    keys.start_for(&origin.archive).await?;
    let (mut branch, mut name) = ((view.cluster, dropped.id), Some(&dropped.name[..]));
    loop {
        let (archive, of) = (archive::open(&origin.archive)?, (origin.cluster, origin.volume));
        if !retention_marks(&archive, branch).await?.is_empty() {
            return Ok(());
        }
        let about = read_entry(&archive, of).await?.map(|entry| entry.description);
        let until =
            u64::from(now()) + 3600 * u64::from(about.as_ref().map_or(WINDOW_H, |about| about.window_h));
        let was_pinned = unpin_branch_point(&archive, &origin, (branch, name), until).await?;
        let is_dropped = of.0 == view.cluster && view.volumes.iter().all(|volume| volume.id != of.1);
        let Some(earlier) = about.and_then(|about| about.origin).filter(|_| was_pinned && is_dropped) else {
            return Ok(());
        };
        (origin, branch, name) = (earlier, of, None);
    }
}
