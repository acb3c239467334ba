//! Pins: the retention marks that protect a branch point in the origin's archive, and their release when the branch is dropped.
//!
//! A pin's name is derived from its branch, so releasing it twice is harmless. A dropped branch stays
//! restorable until its retention window has passed, and such a restore reads the origin. Releasing a pin
//! therefore leaves a hold, which is a mark that expires.

use bytes::Bytes;
use sextant_redo::{ClusterId, Origin, VolumeId};

use super::{RetentionMark, create_retention_mark, retention_marks};
use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::name::{ObjectName, volume_folder};

/// The start of the reason text stored in a pin (the retention mark for a branch point). The branch's name
/// and a closing quote follow.
pub const PIN_TEXT_PREFIX: &str = "beginning of volume \"";

/// Returns the reason text of the pin of the branch `name`.
#[must_use]
pub fn pin_text(name: &str) -> String {
    format!("{PIN_TEXT_PREFIX}{name}\"")
}

/// Returns the number in the name of a branch's pin. It is the same on all timelines.
pub(crate) fn pin_tag((cluster, volume): (ClusterId, VolumeId)) -> u64 {
    cluster.0 as u64 ^ volume.0
}

/// Pins the branch point in the origin's archive, so that it stays restorable.
pub async fn pin_branch_point(
    archive: &dyn Archive,
    origin: &Origin,
    branch: (ClusterId, VolumeId),
    name: &str,
) -> Result<(), ArchiveError> {
    match create_retention_mark(
        archive,
        (origin.cluster, origin.volume),
        origin.lsn,
        pin_tag(branch),
        &pin_text(name),
    )
    .await
    {
        Ok(_) | Err(ArchiveError::Exists { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Whether a branch lacks its pin, given the listing of its origin's folder. Another branch's pin at the same LSN does not count,
/// because it may be released first. An expiring mark does count: the branch may just have been dropped.
pub async fn is_pin_lost(
    archive: &dyn Archive,
    origin: &Origin,
    (branch, name): ((ClusterId, VolumeId), &str),
    folder: &[ObjectInfo],
) -> Result<bool, ArchiveError> {
    let counts = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::Keep { point, random }) => point == origin.lsn && random == pin_tag(branch),
        Some(ObjectName::Hold { point, .. }) => point == origin.lsn,
        _ => false,
    };
    if folder.iter().any(counts) {
        return Ok(false);
    }
    // The pins of older builds are identified by their text.
    let (marks, text) = (retention_marks(archive, (origin.cluster, origin.volume)).await?, pin_text(name));
    Ok(!marks.iter().any(|mark| mark.point == origin.lsn && mark.why == text))
}

/// Replaces the permanent retention mark (pin) of a dropped branch with one that expires at `until` (Unix
/// time in seconds). Pins from older builds are found by the branch's `name`, if given. Returns whether a pin
/// existed.
pub async fn unpin_branch_point(
    archive: &dyn Archive,
    origin: &Origin,
    (branch, name): ((ClusterId, VolumeId), Option<&str>),
    until: u64,
) -> Result<bool, ArchiveError> {
    let (folder, point) = (volume_folder(origin.cluster, origin.volume), origin.lsn);
    let marks = retention_marks(archive, (origin.cluster, origin.volume)).await?;
    let own = format!("{folder}/{}", ObjectName::Keep { point, random: pin_tag(branch) });
    let is_named =
        |mark: &&RetentionMark| mark.point == point && name.is_some_and(|name| mark.why == pin_text(name));
    let Some(mark) = marks.iter().find(|mark| mark.object == own).or_else(|| marks.iter().find(is_named))
    else {
        return Ok(false);
    };
    match archive.create(&format!("{folder}/{}", ObjectName::Hold { point, until }), Bytes::new()).await {
        Ok(()) | Err(ArchiveError::Exists { .. }) => archive.delete(&mark.object).await.map(|()| true),
        Err(error) => Err(error),
    }
}

/// Deletes the time-limited retention marks (holds) in a volume's folder listing that have expired by `now`
/// (Unix time in seconds).
pub async fn delete_expired_marks(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    folder: &[ObjectInfo],
    now: u64,
) -> Result<(), ArchiveError> {
    for object in folder {
        if matches!(ObjectName::parse(&object.name), Some(ObjectName::Hold { until, .. }) if until < now) {
            archive.delete(&format!("{}/{}", volume_folder(cluster, volume), object.name)).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use sextant_redo::{BranchCopyMode, Lsn};

    use super::*;
    use crate::archive::MemoryArchive;
    use crate::retention::marked_lsns;
    use crate::testing::block_on;

    #[test]
    fn a_released_pin_holds_its_point_for_a_while_and_leaves_other_pins() {
        let (archive, cluster, volume) = (MemoryArchive::new(), ClusterId(5), VolumeId(1));
        let origin = Origin {
            archive: "here".into(),
            cluster,
            volume,
            lsn: Lsn(70),
            copying: BranchCopyMode::OnWrite,
        };
        let [one, other] = [2, 3].map(|id| (cluster, VolumeId(id)));
        block_on(async {
            let folder =
                async || archive.list(&volume_folder(cluster, volume)).await.expect("listed").objects;
            pin_branch_point(&archive, &origin, one, "one").await.expect("pinned");
            for (branch, is_lost) in [((one, "renamed"), false), ((other, "other"), true)] {
                assert_eq!(is_pin_lost(&archive, &origin, branch, &folder().await).await, Ok(is_lost));
            }
            pin_branch_point(&archive, &origin, other, "other").await.expect("pinned");
            for was_pinned in [true, false] {
                assert_eq!(
                    unpin_branch_point(&archive, &origin, (one, Some("one")), 100).await,
                    Ok(was_pinned)
                );
            }
            assert_eq!(retention_marks(&archive, (cluster, volume)).await.expect("listed").len(), 1);
            for (now, left) in [(100, 2), (101, 1)] {
                delete_expired_marks(&archive, (cluster, volume), &folder().await, now).await.expect("done");
                assert_eq!(marked_lsns(&folder().await), vec![Lsn(70); left]);
            }
        });
    }
}
