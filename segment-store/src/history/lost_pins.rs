//! Writes the pins of clones again if the archive has lost them, for example after `sextant history init`. A pin is the retention
//! mark that keeps a clone's starting point from expiring in the archive of its origin.

use sextant_history::name::volume_folder;
use sextant_history::retention::{is_pin_lost, pin_branch_point};
use sextant_history::timeline::is_same_cluster;
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_redo::{BranchCopyMode, Origin, VolumeEpoch, VolumeId};

use super::archive_writer::{ArchiveWriter, HistoryError};

/// A volume that reads pages from the archive of another volume of its cluster.
#[derive(Debug, Clone)]
pub(crate) struct DependentBranch {
    pub(crate) id: VolumeId,
    pub(crate) name: String,
    pub(crate) origin: Origin,
}

/// Returns the dependent branches among `volume` and its clones.
pub(super) fn dependent_branches(view: &ClusterView, volume: VolumeId) -> Vec<DependentBranch> {
    let dependent = |branch: &VolumeInfo| {
        let origin =
            branch.origin.as_ref().filter(|origin| branch.id == volume || origin.volume == volume)?;
        // The metadata does not record whether a full copy has finished. Once it has begun, the operator may release its pin.
        let reads_origin = origin.copying == BranchCopyMode::OnWrite || branch.epoch == VolumeEpoch(0);
        // The archive of a dropped origin does not expire.
        let may_expire = is_same_cluster(origin.cluster, view.cluster)
            && view.volumes.iter().any(|other| other.id == origin.volume);
        (reads_origin && may_expire).then(|| DependentBranch {
            id: branch.id,
            name: branch.name.clone(),
            origin: origin.clone(),
        })
    };
    view.volumes.iter().filter_map(dependent).collect()
}

impl ArchiveWriter {
    /// Writes the pin of each branch that has lost it.
    pub(super) async fn restore_lost_pins(&self, branches: &[DependentBranch]) -> Result<(), HistoryError> {
        for siblings in branches.chunk_by(|one, other| {
            (one.origin.cluster, one.origin.volume) == (other.origin.cluster, other.origin.volume)
        }) {
            let (archive, &Origin { cluster, volume, .. }) = (self.archive().await?, &siblings[0].origin);
            let folder = archive.list(&volume_folder(cluster, volume)).await?.objects;
            for branch in siblings {
                if !is_pin_lost(&*archive, &branch.origin, ((cluster, branch.id), &branch.name), &folder)
                    .await?
                {
                    continue;
                }
                self.ensure_encryption(volume).await?;
                pin_branch_point(&*archive, &branch.origin, (cluster, branch.id), &branch.name).await?;
                tracing::warn!(
                    clone = branch.name,
                    "the archive had no retention mark for a clone's starting point; wrote it again"
                );
            }
        }
        Ok(())
    }
}
