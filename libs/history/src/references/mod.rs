//! The registry of references to archived data. Whatever depends on a point in a volume's archive enters it first, and every expiry
//! and deletion asks it ([decision 84](../../../../docs/decisions/0084-one-registry-of-archive-references.md)).
//!
//! | module | contents |
//! | --- | --- |
//! | `holder` | who has a reference, and how to end it |
//! | `list` | finds the references to a volume |
//! | `enter` | enters restore points and new branches |
//! | `branch` | keeps a branch's reference for as long as the branch or its backups need it |
//! | `copy` | decides when the backups of a full copy no longer need its origin |
//! | `expiry` | decides which runs stay |
//! | `doubts` | checks that referenced points can be restored |
//! | `removal` | releases restore points and deletes volumes |
//!
//! A reference is stored as a [retention mark](crate::retention::RetentionMark). A branch that the metadata or the archive describes
//! has its reference even if that mark is lost.
//!
//! Invariant: whoever enters a reference writes it and then checks that the data still exists. Whoever removes data announces that
//! and then looks for references again. So one of the two notices the other.

mod branch;
mod copy;
mod doubts;
mod enter;
mod expiry;
mod holder;
mod list;
mod removal;

use std::rc::Rc;

use sextant_redo::{ClusterId, Origin, VolumeId};

pub use branch::{Branch, restore_lost_pin};
pub use enter::EnterError;
pub use expiry::{GRACE_S, expire_runs, retention_policy};
#[cfg(test)]
pub(crate) use holder::Remedy;
pub use holder::{Holder, Reference};
pub use removal::{Deleter, RemovalError};

use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::list::{DocumentError, VolumeDescription, read_newest_in};
use crate::name::volume_folder;
use crate::timeline::is_same_cluster;

type VolumeKey = (ClusterId, VolumeId);
type Opener<'a> = &'a dyn Fn(&str) -> Result<Rc<dyn Archive>, ArchiveError>;

/// The volumes that a cluster has, according to its metadata group.
#[derive(Debug, Clone)]
pub struct LiveVolumes {
    cluster: ClusterId,
    volumes: Vec<(VolumeId, String, Option<Origin>)>,
    /// The dropped volumes whose backups the controller is going to delete.
    deleting: Vec<VolumeId>,
}

impl LiveVolumes {
    /// Takes the ID, name and origin of each volume.
    pub fn new(
        cluster: ClusterId,
        volumes: impl IntoIterator<Item = (VolumeId, String, Option<Origin>)>,
    ) -> LiveVolumes {
        LiveVolumes { cluster, volumes: volumes.into_iter().collect(), deleting: Vec::new() }
    }

    /// Names the dropped volumes whose backups are about to be deleted, and so need no retention window.
    #[must_use]
    pub fn with_deletions(self, ids: impl IntoIterator<Item = VolumeId>) -> LiveVolumes {
        LiveVolumes { deleting: ids.into_iter().collect(), ..self }
    }

    /// Returns the cluster's volumes as they are once `id` is dropped.
    #[must_use]
    pub fn without(mut self, id: VolumeId) -> LiveVolumes {
        self.volumes.retain(|volume| volume.0 != id);
        self
    }

    fn branches(&self) -> impl Iterator<Item = Branch> {
        let branch = |(id, name, origin): &(VolumeId, String, Option<Origin>)| {
            Some(Branch::new((self.cluster, *id), name, origin.as_ref()?))
        };
        self.volumes.iter().filter_map(branch)
    }
}

/// The references in one archive.
#[derive(Clone, Copy)]
pub struct Registry<'a> {
    archive: &'a dyn Archive,
    live: Option<&'a LiveVolumes>,
    open: Opener<'a>,
    /// Unix time in seconds.
    now: u64,
}

impl<'a> Registry<'a> {
    /// `now` is Unix time in seconds.
    #[must_use]
    pub fn new(archive: &'a dyn Archive, now: u64) -> Registry<'a> {
        Registry { archive, live: None, open: &open_stored, now }
    }

    /// Tells the registry which volumes of one cluster exist. Without that, it assumes that every archived volume does.
    #[must_use]
    pub fn with_live_volumes(self, live: &'a LiveVolumes) -> Registry<'a> {
        Registry { live: Some(live), ..self }
    }

    #[cfg(test)]
    pub(crate) fn with_opener(self, open: Opener<'a>) -> Registry<'a> {
        Registry { open, ..self }
    }

    /// Whether a volume exists. Returns `None` if its cluster was not asked.
    fn exists(&self, (cluster, id): VolumeKey) -> Option<bool> {
        let live = self.live.filter(|live| is_same_cluster(live.cluster, cluster))?;
        Some(live.volumes.iter().any(|volume| volume.0 == id))
    }
}

fn open_stored(address: &str) -> Result<Rc<dyn Archive>, ArchiveError> {
    Ok(Rc::new(crate::archive::open(address)?))
}

fn key_of(origin: &Origin) -> VolumeKey {
    (origin.cluster, origin.volume)
}

async fn objects_of(archive: &dyn Archive, key: VolumeKey) -> Result<Vec<ObjectInfo>, ArchiveError> {
    Ok(archive.list(&volume_folder(key.0, key.1)).await?.objects)
}

async fn description_in(
    archive: &dyn Archive,
    key: VolumeKey,
    objects: &[ObjectInfo],
) -> Result<Option<VolumeDescription>, DocumentError> {
    Ok(read_newest_in::<VolumeDescription>(archive, &key, objects).await?.map(|about| about.document))
}
