//! Writes the pins of branches again if the archive has lost them, for example after `sextant history init`. A pin is the retention
//! mark that keeps a branch's starting point from expiring in the archive of its origin.

use sextant_history::name::volume_folder;
use sextant_history::references::{Branch, restore_lost_pin};
use sextant_history::timeline::is_same_cluster;
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_redo::{Origin, VolumeId};

use super::archive_writer::{ArchiveWriter, HistoryError};

/// A volume that was made from another volume of its cluster.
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
        // The archive of a dropped origin does not expire, and its deletion asks the metadata.
        let may_expire = is_same_cluster(origin.cluster, view.cluster)
            && view.volumes.iter().any(|other| other.id == origin.volume);
        may_expire.then(|| DependentBranch {
            id: branch.id,
            name: branch.name.clone(),
            origin: origin.clone(),
        })
    };
    view.volumes.iter().filter_map(dependent).collect()
}

impl ArchiveWriter {
    /// Writes the pin of each branch that has lost it and still needs it.
    pub(super) async fn restore_lost_pins(&self, branches: &[DependentBranch]) -> Result<(), HistoryError> {
        for siblings in branches.chunk_by(|one, other| {
            (one.origin.cluster, one.origin.volume) == (other.origin.cluster, other.origin.volume)
        }) {
            let (archive, &Origin { cluster, volume, .. }) = (self.archive().await?, &siblings[0].origin);
            let folder = archive.list(&volume_folder(cluster, volume)).await?.objects;
            self.ensure_encryption(volume).await?;
            for DependentBranch { id, name, origin } in siblings {
                if restore_lost_pin(&*archive, &Branch::new((self.cluster, *id), name, origin), &folder)
                    .await?
                {
                    tracing::warn!(
                        clone = name,
                        "the archive had no retention mark for a branch's starting point; wrote it again"
                    );
                }
            }
        }
        Ok(())
    }
}
