//! Retention marks: objects that keep one LSN of a volume restorable, however old it is, until the mark is deleted.

use bytes::Bytes;
use sextant_redo::{ClusterId, Lsn, VolumeId};

use crate::archive::{Archive, ArchiveError};
use crate::name::{ObjectName, volume_folder};

/// The maximum length to which a retention mark's reason is truncated when it is reported.
const WHY_MAX: usize = 4096;
/// The maximum number of bytes read from a retention mark.
const BYTES_MAX: u64 = 1024 * 1024;

/// An LSN that a retention mark keeps restorable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetentionMark {
    /// The retained LSN.
    pub point: Lsn,
    /// The human-readable reason for retaining the LSN.
    pub why: String,
    /// The object name of the mark.
    pub object: String,
}

impl RetentionMark {
    /// Returns the number that distinguishes the mark from others for the same LSN.
    pub(crate) fn tag(&self) -> Option<u64> {
        match ObjectName::parse(self.object.rsplit('/').next()?)? {
            ObjectName::Keep { random, .. } => Some(random),
            _ => None,
        }
    }
}

/// Creates a retention mark for `point`. `random` distinguishes it from other marks for the same LSN.
pub async fn create_retention_mark(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    point: Lsn,
    random: u64,
    why: &str,
) -> Result<RetentionMark, ArchiveError> {
    let object = format!("{}/{}", volume_folder(cluster, volume), ObjectName::Keep { point, random });
    archive.create(&object, Bytes::copy_from_slice(why.as_bytes())).await?;
    Ok(RetentionMark { point, why: why.to_owned(), object })
}

/// Returns a volume's retention marks, sorted by LSN.
pub async fn retention_marks(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
) -> Result<Vec<RetentionMark>, ArchiveError> {
    let folder = volume_folder(cluster, volume);
    let mut kept = Vec::new();
    for found in archive.list(&folder).await?.objects {
        if let Some(ObjectName::Keep { point, .. }) = ObjectName::parse(&found.name) {
            let object = format!("{folder}/{}", found.name);
            let why = match archive.whole(&object, found.bytes.min(BYTES_MAX)).await {
                // The mark was released or replaced after the listing, so that is out of date.
                Err(ArchiveError::Missing { .. })
                    if archive.list(&folder).await?.objects.iter().all(|it| it.name != found.name) =>
                {
                    return Box::pin(retention_marks(archive, (cluster, volume))).await;
                }
                why => why?,
            };
            let why = String::from_utf8_lossy(&why[..why.len().min(WHY_MAX)]).into_owned();
            kept.push(RetentionMark { point, why, object });
        }
    }
    kept.sort_by_key(|kept| kept.point);
    Ok(kept)
}

/// Deletes a retention mark. The LSN then remains restorable only while it is within the volume's retention window.
pub async fn delete_retention_mark(archive: &dyn Archive, kept: &RetentionMark) -> Result<(), ArchiveError> {
    archive.delete(&kept.object).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::MemoryArchive;
    use crate::retention::marked_lsns;
    use crate::testing::block_on;

    #[test]
    fn a_point_is_kept_until_it_is_released() {
        let (archive, of) = (MemoryArchive::new(), (ClusterId(1), VolumeId(2)));
        block_on(async {
            assert_eq!(retention_marks(&archive, of).await, Ok(Vec::new()));
            let later = create_retention_mark(&archive, of, Lsn(90), 1, "release 2").await.expect("kept");
            let earlier =
                create_retention_mark(&archive, of, Lsn(40), 1, "volume \"tést\"").await.expect("kept");
            assert_eq!(retention_marks(&archive, of).await, Ok(vec![earlier.clone(), later.clone()]));
            let objects = archive.list(&volume_folder(of.0, of.1)).await.expect("listed").objects;
            assert_eq!(marked_lsns(&objects), [Lsn(40), Lsn(90)]);
            delete_retention_mark(&archive, &earlier).await.expect("released");
            assert_eq!(retention_marks(&archive, of).await, Ok(vec![later]));
        });
    }
}
