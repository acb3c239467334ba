//! Finds the references to a volume: its marks, and the branches that the metadata or the archive describes.

use futures_util::{StreamExt, TryStreamExt, stream};
use sextant_redo::{BranchCopyMode, ClusterId, VolumeId};

use super::branch::{Branch, is_tag_of_cluster};
use super::{Holder, Reference, Registry, VolumeKey, key_of, objects_of};
use crate::archive::{MAX_CONCURRENT_REQUESTS, ObjectInfo};
use crate::list::DocumentError;
use crate::name::ObjectName;
use crate::retention::{ArchivedVolume, PIN_TEXT_PREFIX, RetentionMark, retention_marks};
use crate::survey::list_volumes;
use crate::timeline::is_same_cluster;

/// The start of the text of a follower's mark. Its tag is the ID of the followed volume.
const FOLLOWER_TEXT_PREFIX: &str = "follower of ";

/// Returns the holder of a mark that belongs to no known branch.
fn holder_of(key: VolumeKey, mark: &RetentionMark) -> Holder {
    if !mark.why.starts_with(PIN_TEXT_PREFIX) {
        let is_follower = mark.tag() == Some(key.1.0) && mark.why.starts_with(FOLLOWER_TEXT_PREFIX);
        return if is_follower { Holder::Follower } else { Holder::RestorePoint };
    }
    let is_own = mark.tag().is_some_and(|tag| is_tag_of_cluster(tag, key.0));
    if is_own { Holder::Unclaimed } else { Holder::OtherCluster }
}

impl Registry<'_> {
    /// Returns the tag and the text of the mark that keeps a volume's archive for its follower.
    #[must_use]
    pub fn follower_mark(id: VolumeId, name: &str) -> (u64, String) {
        (id.0, format!("{FOLLOWER_TEXT_PREFIX}{name} ({id})"))
    }

    /// Returns every volume in the archive, with the references to it.
    pub async fn all(&self) -> Result<Vec<(ArchivedVolume, Vec<Reference>)>, DocumentError> {
        let volumes: Vec<_> = stream::iter(list_volumes(self.archive).await?)
            .map(|key| ArchivedVolume::read(self.archive, key))
            .buffered(MAX_CONCURRENT_REQUESTS)
            .try_collect()
            .await?;
        let with_references = async |volume: &ArchivedVolume| {
            Ok((volume.clone(), self.references((volume.cluster, volume.id), &volumes).await?))
        };
        stream::iter(&volumes).map(with_references).buffered(MAX_CONCURRENT_REQUESTS).try_collect().await
    }

    /// Returns the references to one timeline of a volume, those of live volumes first. A dropped branch is named as a holder only
    /// if it is in `archived`. Otherwise its mark or its window stands for it.
    pub async fn references(
        &self,
        key: (ClusterId, VolumeId),
        archived: &[ArchivedVolume],
    ) -> Result<Vec<Reference>, DocumentError> {
        let mut marks = retention_marks(self.archive, key).await?;
        let objects = objects_of(self.archive, key).await?;
        let windows = objects.iter().filter_map(|object| match ObjectName::parse(&object.name)? {
            ObjectName::Hold { point, until } if until >= self.now => Some((point, until)),
            _ => None,
        });
        let (windows, mut found): (Vec<_>, _) = (windows.collect(), Vec::new());
        let reference = |point, holder, mark: Option<RetentionMark>| {
            let is_mark =
                |object: &&ObjectInfo| mark.as_ref().is_some_and(|mark| mark.object.ends_with(&object.name));
            Reference {
                volume: key,
                point,
                holder,
                since: objects.iter().find(is_mark).map(|it| it.modified),
                mark,
            }
        };
        for branch in self.branches_of(key, archived) {
            let exists = self.exists_as(&branch);
            if !branch.needs_origin(self.archive, exists == Some(true)).await? {
                continue;
            }
            let (mark, point) =
                (branch.position_of_pin(&marks).map(|at| marks.remove(at)), branch.origin.lsn);
            let has_lapsed = exists == Some(false)
                && mark.is_none()
                && windows.iter().all(|window| window.0 != point)
                && !self.has_dependents(branch.key).await?;
            let (id, name, copying) = (branch.key.1, branch.name, branch.origin.copying);
            let holder = match exists {
                // Before format 29, nothing recorded that a finished copy was archived too.
                Some(false) if has_lapsed && copying == BranchCopyMode::Done => continue,
                Some(false) => Holder::Backups { id, name, has_lapsed },
                _ => Holder::Volume { id, name, copying, is_confirmed: exists.is_some() },
            };
            found.push(reference(point, holder, mark));
        }
        found.extend(marks.into_iter().map(|mark| reference(mark.point, holder_of(key, &mark), Some(mark))));
        found.extend(
            windows.into_iter().map(|(point, until)| reference(point, Holder::Window { until }, None)),
        );
        Ok(found)
    }

    /// Returns the references of live volumes to origins that are not among the `archived` volumes of this archive. Each comes with
    /// the address of its archive, and with the reason why its point may not be restorable.
    pub async fn references_elsewhere(
        &self,
        archived: &[(ClusterId, VolumeId)],
    ) -> Result<Vec<(String, Reference, Option<String>)>, DocumentError> {
        let mut found = Vec::new();
        for branch in self.live.into_iter().flat_map(|live| live.branches()) {
            let (volume, point) = (key_of(&branch.origin), branch.origin.lsn);
            if archived.contains(&volume) || !branch.needs_origin(self.archive, true).await? {
                continue;
            }
            let (mark, doubt) = match (self.open)(&branch.origin.archive) {
                Ok(other) => {
                    // An archive that cannot be read is reported as a doubt.
                    let mut marks = retention_marks(&*other, volume).await.unwrap_or_default();
                    let doubt =
                        Registry { archive: &*other, ..*self }.doubts(volume, &[point]).await.pop().flatten();
                    (branch.position_of_pin(&marks).map(|at| marks.swap_remove(at)), doubt)
                }
                Err(error) => (None, Some(error.to_string())),
            };
            let (id, copying) = (branch.key.1, branch.origin.copying);
            let holder = Holder::Volume { id, name: branch.name, copying, is_confirmed: true };
            found.push((
                branch.origin.archive,
                Reference { volume, point, holder, mark, since: None },
                doubt,
            ));
        }
        Ok(found)
    }

    /// Returns the live branches of a volume, and then the other ones of its cluster in `archived`.
    fn branches_of(&self, key: VolumeKey, archived: &[ArchivedVolume]) -> Vec<Branch> {
        let live = self.live.into_iter().flat_map(|live| live.branches());
        let mut branches: Vec<_> = live.filter(|branch| key_of(&branch.origin) == key).collect();
        for volume in archived.iter().filter(|volume| is_same_cluster(volume.cluster, key.0)) {
            let Some(origin) = volume.origin.as_ref().filter(|origin| key_of(origin) == key) else {
                continue;
            };
            let branch =
                Branch::new((volume.cluster, volume.id), volume.name.as_deref().unwrap_or(""), origin);
            if !branches.iter().any(|known| known.is_same(&branch)) {
                branches.push(branch);
            }
        }
        branches
    }
}
