//! Deletes the archive of a volume that its cluster no longer has. The caller proves that it is dropped.
//!
//! Invariants:
//! - The description is deleted first, so that no reader opens a partly deleted volume.
//! - The names and then the key are deleted last, so that an interrupted deletion can be repeated by name.

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use sextant_redo::{BranchCopyMode, ClusterId, Origin, VolumeId};

use super::{marked_lsns, retention_marks};
use crate::archive::{Archive, ArchiveError, MAX_CONCURRENT_REQUESTS, ObjectInfo, remove_folder};
use crate::list::{DocumentError, StoredNames, VolumeDescription, read_newest_in};
use crate::name::{ObjectName, volume_folder};
use crate::survey::list_volumes;
use crate::timeline::is_same_cluster;

/// One timeline of a volume in the archive, which may be partly deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ArchivedVolume {
    pub cluster: ClusterId,
    pub id: VolumeId,
    /// The volume's last name.
    pub name: Option<String>,
    #[serde(skip)]
    pub origin: Option<Origin>,
}

/// What still needs the archive of a dropped volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Dependent {
    /// A restore point or the pin of a branch, with its text.
    Mark(String),
    /// A branch whose own archive cannot be restored without it.
    Branch(VolumeId),
}

impl ArchivedVolume {
    /// Returns every timeline of every volume of a cluster.
    pub async fn all_of(archive: &dyn Archive, cluster: ClusterId) -> Result<Vec<Self>, DocumentError> {
        let own = list_volumes(archive).await?.into_iter().filter(|of| is_same_cluster(of.0, cluster));
        stream::iter(own)
            .map(|of| Self::read(archive, of))
            .buffered(MAX_CONCURRENT_REQUESTS)
            .try_collect()
            .await
    }

    /// Reads the name and the origin of one timeline.
    pub async fn read(archive: &dyn Archive, of: (ClusterId, VolumeId)) -> Result<Self, DocumentError> {
        let objects = archive.list(&volume_folder(of.0, of.1)).await?.objects;
        let about = match read_newest_in::<VolumeDescription>(archive, &of, &objects).await {
            Err(error) if error.corrupt_version().is_some() => None,
            about => about?.map(|about| about.document),
        };
        let (described, origin) = about.map_or((None, None), |about| (Some(about.name), about.origin));
        let name = StoredNames::read(archive, of, objects).await?.names.pop().map(|last| last.name);
        Ok(ArchivedVolume { cluster: of.0, id: of.1, name: name.or(described), origin })
    }

    #[must_use]
    pub fn folder(&self) -> String {
        volume_folder(self.cluster, self.id)
    }

    /// Returns something in the archive that needs this volume. `all` are the volumes of its cluster.
    #[deprecated(
        since = "0.5.0",
        note = "use `references::Registry::references`, which also finds unfinished copies"
    )]
    pub async fn dependent(
        &self,
        archive: &dyn Archive,
        all: &[Self],
    ) -> Result<Option<Dependent>, ArchiveError> {
        if let Some(mark) = retention_marks(archive, (self.cluster, self.id)).await?.pop() {
            return Ok(Some(Dependent::Mark(mark.why)));
        }
        // A full copy leaves a hold if it was dropped while it still had its pin.
        let held = marked_lsns(&archive.list(&self.folder()).await?.objects);
        let reads = |origin: &Origin| {
            (origin.cluster, origin.volume) == (self.cluster, self.id)
                && (origin.copying == BranchCopyMode::OnWrite || held.contains(&origin.lsn))
        };
        Ok(all.iter().find(|it| it.origin.as_ref().is_some_and(reads)).map(|it| Dependent::Branch(it.id)))
    }

    /// Returns the number of the volume's objects, and their size in bytes.
    pub async fn size(&self, archive: &dyn Archive) -> Result<(u64, u64), ArchiveError> {
        let add = |sum: (u64, u64), objects: &[ObjectInfo]| {
            (sum.0 + objects.len() as u64, sum.1 + objects.iter().map(|object| object.bytes).sum::<u64>())
        };
        let top = archive.list(&self.folder()).await?;
        let list = |name: String| async move { archive.list(&format!("{}/{name}", self.folder())).await };
        let mut groups = stream::iter(top.folders).map(list).buffered(MAX_CONCURRENT_REQUESTS);
        let mut sum = add((0, 0), &top.objects);
        while let Some(group) = groups.try_next().await? {
            sum = add(sum, &group.objects);
        }
        Ok(sum)
    }

    /// Deletes all objects of the volume, whatever needs them. [`crate::references::Registry::delete`] asks first.
    pub async fn delete(&self, archive: &dyn Archive) -> Result<(), ArchiveError> {
        let folder = &self.folder();
        let mut top = archive.list(folder).await?;
        let rank = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
            Some(ObjectName::About { .. }) => 0,
            Some(ObjectName::Names { .. }) => 2,
            Some(ObjectName::Key { .. }) => 3,
            _ => 1,
        };
        top.objects.sort_by_key(rank);
        let (descriptions, others) = top.objects.split_at(top.objects.partition_point(|it| rank(it) == 0));
        for object in descriptions {
            archive.delete(&format!("{folder}/{}", object.name)).await?;
        }
        let remove = |name: String| async move {
            let (group, mut unlimited) = (format!("{folder}/{name}"), usize::MAX);
            archive.discard_uploads(&group, u64::MAX).await?;
            remove_folder(archive, &group, &mut unlimited).await.map(drop)
        };
        stream::iter(top.folders).map(remove).buffered(MAX_CONCURRENT_REQUESTS).try_collect::<()>().await?;
        for object in others {
            archive.delete(&format!("{folder}/{}", object.name)).await?;
        }
        archive.remove_empty_folder(folder);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{Geometry, SegmentLayout, VolumeEpoch};

    use super::*;
    use crate::archive::{Fault, MemoryArchive, Operation};
    use crate::list::{DESCRIPTION_FORMAT, DescriptionTimestamp, publish_description};
    use crate::testing::{Volume, archive_runs, block_on, group};
    use crate::volume::VolumeHistory;

    #[test]
    fn an_interrupted_deletion_leaves_nothing_to_restore_and_is_found_by_name() {
        block_on(async {
            let (archive, of) = (MemoryArchive::new(), (group().cluster, group().segment.volume));
            archive_runs(&archive, &mut Volume::new(), 3).await;
            let (name, geometry, segments) = ("old".to_owned(), Geometry::DEFAULT, SegmentLayout::Full);
            let about = VolumeDescription {
                format: DESCRIPTION_FORMAT,
                name,
                geometry,
                segments,
                window_h: 24,
                origin: None,
            };
            let at = DescriptionTimestamp { unix_micros: 1, epoch: VolumeEpoch(1), is_new_name: false };
            publish_description(&archive, of, &about, at, &[]).await.expect("described");
            assert!(VolumeHistory::open(&archive, of).await.is_ok());
            archive.set_faults(|it| matches!(it, Operation::Delete(_)).then_some(Fault::LostAnswer));
            for left in (1..=archive.names().len() as u64).rev() {
                let found = ArchivedVolume::all_of(&archive, of.0).await.expect("read").remove(0);
                assert_eq!(found.name.as_deref(), Some("old"));
                assert_eq!(found.size(&archive).await.expect("listed").0, left);
                assert!(found.delete(&archive).await.is_err());
                assert!(VolumeHistory::open(&archive, of).await.is_err());
            }
            assert!(archive.names().is_empty());
        });
    }
}
