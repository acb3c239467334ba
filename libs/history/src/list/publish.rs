//! The protocol for publishing a new run list or volume description. Several nodes may each believe that they are the group's
//! archiver (keeper); they coordinate only through document names.
//!
//! A writer numbers its document one above the newest that it knows, and creates it only if that name is free. The numbers of
//! deleted documents become free again, so after creating a document the writer checks that no higher number exists. If either
//! step fails, the writer continues from the newest document, which may turn out to be its own. A keeper may treat log records as
//! archived only after the list that covers them has been published in this way.

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use super::document::DOCUMENT_MAX;
use super::{DocumentFault, RunList, VolumeDescription, WrappedKey};
use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::name::{Group, ObjectName, volume_folder};

/// An error while reading or writing an archive document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    /// The archive operation failed.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The document is invalid.
    #[error("{object} {fault}")]
    Document { object: String, fault: DocumentFault },
}

impl DocumentError {
    /// Converts the error, reporting an invalid document as a damaged object.
    pub(crate) fn into_archive_error(self) -> ArchiveError {
        match self {
            DocumentError::Archive(error) => error,
            DocumentError::Document { object, fault } => {
                ArchiveError::Damaged { object, why: fault.to_string() }
            }
        }
    }

    /// Returns the version number of the corrupt document, if this error is about a run list, a volume
    /// description, `names-N.json` or `groups-N.json`.
    #[must_use]
    pub fn corrupt_version(&self) -> Option<u64> {
        let object = match self {
            DocumentError::Document {
                object,
                fault: DocumentFault::Foreign | DocumentFault::Damaged { .. },
            }
            | DocumentError::Archive(ArchiveError::Damaged { object, .. }) => object,
            _ => return None,
        };
        match ObjectName::parse(object.rsplit('/').next()?)? {
            ObjectName::List { number }
            | ObjectName::About { number }
            | ObjectName::Groups { number }
            | ObjectName::Names { number } => Some(number),
            _ => None,
        }
    }
}

/// A versioned archive document, where the version with the highest number is the current one.
pub trait VersionedDocument: Sized {
    /// The owner of the document: a protection group or a volume.
    type Of;

    /// Returns the folder that holds the owner's documents.
    fn folder(of: &Self::Of) -> String;

    /// Returns the object name of version `number`.
    fn name(number: u64) -> ObjectName;

    /// Serializes the document.
    fn encode(&self) -> Result<Vec<u8>, DocumentFault>;

    /// Parses a stored document.
    fn decode(bytes: &[u8]) -> Result<Self, DocumentFault>;
}

impl VersionedDocument for RunList {
    type Of = Group;

    fn folder(of: &Group) -> String {
        of.folder()
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::List { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        RunList::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<RunList, DocumentFault> {
        RunList::decode(bytes)
    }
}

impl VersionedDocument for VolumeDescription {
    type Of = (ClusterId, VolumeId);

    fn folder((cluster, volume): &Self::Of) -> String {
        volume_folder(*cluster, *volume)
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::About { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        VolumeDescription::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<VolumeDescription, DocumentFault> {
        VolumeDescription::decode(bytes)
    }
}

impl VersionedDocument for WrappedKey {
    type Of = (ClusterId, VolumeId);

    fn folder((cluster, volume): &Self::Of) -> String {
        volume_folder(*cluster, *volume)
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::Key { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        WrappedKey::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<WrappedKey, DocumentFault> {
        WrappedKey::decode(bytes)
    }
}

/// The current version of a numbered document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewestVersion<D> {
    /// The version number.
    pub number: u64,
    pub document: D,
}

/// Returns the highest version number of a document of type `D` in a folder listing.
fn highest<D: VersionedDocument>(folder: &[ObjectInfo]) -> Option<u64> {
    let number = |object: &ObjectInfo| match ObjectName::parse(&object.name)? {
        name @ (ObjectName::List { number }
        | ObjectName::About { number }
        | ObjectName::Key { number }
        | ObjectName::Groups { number }
        | ObjectName::Names { number }) => (D::name(number) == name).then_some(number),
        _ => None,
    };
    folder.iter().filter_map(number).max()
}

/// Reads the newest run list of a group, or the newest description or key of a volume. Returns `None` if there is none.
pub async fn read_newest<D: VersionedDocument>(
    archive: &dyn Archive,
    of: &D::Of,
) -> Result<Option<NewestVersion<D>>, DocumentError> {
    let folder = archive.list(&D::folder(of)).await?.objects;
    read_newest_in(archive, of, &folder).await
}

/// Like [`read_newest`], but uses an existing folder listing.
pub async fn read_newest_in<D: VersionedDocument>(
    archive: &dyn Archive,
    of: &D::Of,
    folder: &[ObjectInfo],
) -> Result<Option<NewestVersion<D>>, DocumentError> {
    let Some(number) = highest::<D>(folder) else { return Ok(None) };
    Ok(Some(NewestVersion { number, document: read(archive, of, number, folder).await? }))
}

/// Reads version `number` of a document, which must appear in the listing `folder`.
pub(crate) async fn read<D: VersionedDocument>(
    archive: &dyn Archive,
    of: &D::Of,
    number: u64,
    folder: &[ObjectInfo],
) -> Result<D, DocumentError> {
    let name = D::name(number).to_string();
    let object = format!("{}/{name}", D::folder(of));
    let Some(bytes) = folder.iter().find(|found| found.name == name).map(|found| found.bytes) else {
        return Err(ArchiveError::Missing { object }.into());
    };
    let document = if bytes > DOCUMENT_MAX {
        Err(DocumentFault::TooLong { bytes })
    } else if bytes == 0 {
        Err(DocumentFault::Foreign)
    } else {
        D::decode(&archive.whole(&object, bytes).await?)
    };
    document.map_err(|fault| DocumentError::Document { object, fault })
}

/// Creates version `number` of a document, which must be one above the newest version that the caller knows. Returns true if it
/// became the current version. After false or an error, the caller must continue from the result of [`read_newest`].
pub async fn publish<D: VersionedDocument>(
    archive: &dyn Archive,
    of: &D::Of,
    number: u64,
    document: &D,
) -> Result<bool, DocumentError> {
    let folder = D::folder(of);
    let object = format!("{folder}/{}", D::name(number));
    let bytes = match document.encode() {
        Ok(bytes) => Bytes::from(bytes),
        Err(fault) => return Err(DocumentError::Document { object, fault }),
    };
    match archive.create(&object, bytes).await {
        Ok(()) => {}
        Err(ArchiveError::Exists { .. }) => return Ok(false),
        Err(error) => return Err(error.into()),
    }
    Ok(highest::<D>(&archive.list(&folder).await?.objects) == Some(number))
}

#[cfg(test)]
mod tests {
    use sextant_redo::{Geometry, Lsn, NodeId, PgId, SegmentId, SegmentLayout};

    use super::*;
    use crate::archive::{Fault, MemoryArchive, Operation};
    use crate::list::DESCRIPTION_FORMAT;
    use crate::testing::block_on;

    fn group() -> Group {
        Group { cluster: ClusterId(1), segment: SegmentId { volume: VolumeId(2), pg: PgId(3) } }
    }

    fn list(keeper: u64) -> RunList {
        RunList::empty(NodeId(keeper), Lsn(0))
    }

    #[test]
    fn of_two_lists_with_one_number_one_counts() {
        let archive = MemoryArchive::new();
        block_on(async {
            assert_eq!(read_newest::<RunList>(&archive, &group()).await, Ok(None));
            assert_eq!(publish(&archive, &group(), 1, &list(5)).await, Ok(true));
            assert_eq!(publish(&archive, &group(), 1, &list(6)).await, Ok(false));
            assert_eq!(
                read_newest(&archive, &group()).await,
                Ok(Some(NewestVersion { number: 1, document: list(5) }))
            );
        });
    }

    #[test]
    fn a_number_that_is_free_again_does_not_count() {
        let archive = MemoryArchive::new();
        block_on(async {
            for number in 1..=4 {
                assert_eq!(publish(&archive, &group(), number, &list(5)).await, Ok(true));
            }
            archive.delete(&group().object(ObjectName::List { number: 2 })).await.expect("deleted");
            // Simulate a writer that was paused after it read list 1, and now tries to publish list 2.
            assert_eq!(publish(&archive, &group(), 2, &list(6)).await, Ok(false));
            let newest = read_newest::<RunList>(&archive, &group()).await;
            assert_eq!(newest.map(|newest| newest.map(|newest| newest.number)), Ok(Some(4)));
        });
    }

    #[test]
    fn a_list_without_an_answer_is_found_by_going_on_from_the_newest() {
        let archive = MemoryArchive::new();
        archive
            .set_faults(|operation| matches!(operation, Operation::Create(_)).then_some(Fault::LostAnswer));
        block_on(async {
            let lost = publish(&archive, &group(), 1, &list(5)).await;
            assert!(matches!(lost, Err(DocumentError::Archive(ArchiveError::Unclear { .. }))), "{lost:?}");
            assert_eq!(
                read_newest(&archive, &group()).await,
                Ok(Some(NewestVersion { number: 1, document: list(5) }))
            );
        });
    }

    #[test]
    fn descriptions_follow_the_same_rule() {
        let (archive, volume) = (MemoryArchive::new(), (ClusterId(1), VolumeId(2)));
        let about = |name: &str| VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name: name.to_owned(),
            geometry: Geometry::DEFAULT,
            segments: SegmentLayout::Full,
            window_h: 24,
            origin: None,
        };
        block_on(async {
            assert_eq!(publish(&archive, &volume, 1, &about("main")).await, Ok(true));
            assert_eq!(publish(&archive, &volume, 1, &about("late")).await, Ok(false));
            assert_eq!(publish(&archive, &volume, 2, &about("renamed")).await, Ok(true));
            assert_eq!(publish(&archive, &group(), 7, &list(5)).await, Ok(true));
            let document = about("renamed");
            assert_eq!(read_newest(&archive, &volume).await, Ok(Some(NewestVersion { number: 2, document })));
        });
    }

    #[test]
    fn a_damaged_list_is_named() {
        let archive = MemoryArchive::new();
        block_on(async {
            assert_eq!(publish(&archive, &group(), 1, &list(5)).await, Ok(true));
            let object = group().object(ObjectName::List { number: 1 });
            archive.corrupt(&object, |bytes| bytes[40] ^= 1);
            let error = read_newest::<RunList>(&archive, &group()).await.expect_err("damaged").to_string();
            assert!(error.contains(&object) && error.contains("damaged"), "{error}");
        });
    }
}
