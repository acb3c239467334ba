//! The rule by which a new list or description counts. Several keepers may believe that they are the one; they agree by the
//! names of their documents alone.
//!
//! A document has the number above that of the newest one that its maker knows, and is made only if that name is free.
//! Numbers of deleted ones are free again: who made one looks for a higher one before it counts. In every other case its
//! maker goes on from the newest, which may turn out to be its own. Only then may a keeper take log for archived.

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use super::document::DOCUMENT_MAX;
use super::{About, DocumentFault, List, WrappedKey};
use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::name::{Group, ObjectName, volume_folder};

/// Why a document could not be read or written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    /// The archive does not do it.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The document is wrong.
    #[error("{object} {fault}")]
    Document {
        /// The object.
        object: String,
        /// What is wrong with it.
        fault: DocumentFault,
    },
}

impl DocumentError {
    /// The number of the list or description whose bytes are damaged, if that is the error.
    #[must_use]
    pub fn damaged_number(&self) -> Option<u64> {
        let object = match self {
            DocumentError::Document {
                object,
                fault: DocumentFault::Foreign | DocumentFault::Damaged { .. },
            }
            | DocumentError::Archive(ArchiveError::Damaged { object, .. }) => object,
            _ => return None,
        };
        match ObjectName::parse(object.rsplit('/').next()?)? {
            ObjectName::List { number } | ObjectName::About { number } => Some(number),
            _ => None,
        }
    }
}

/// A document of which the one with the highest number counts.
pub trait Numbered: Sized {
    /// Whose it is.
    type Of;

    /// The folder in which it is.
    fn folder(of: &Self::Of) -> String;

    /// The last part of its name.
    fn name(number: u64) -> ObjectName;

    /// The bytes of the object.
    fn encode(&self) -> Result<Vec<u8>, DocumentFault>;

    /// Reads an object.
    fn decode(bytes: &[u8]) -> Result<Self, DocumentFault>;
}

impl Numbered for List {
    type Of = Group;

    fn folder(of: &Group) -> String {
        of.folder()
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::List { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        List::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<List, DocumentFault> {
        List::decode(bytes)
    }
}

impl Numbered for About {
    type Of = (ClusterId, VolumeId);

    fn folder((cluster, volume): &Self::Of) -> String {
        volume_folder(*cluster, *volume)
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::About { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        About::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<About, DocumentFault> {
        About::decode(bytes)
    }
}

impl Numbered for WrappedKey {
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

/// The document that counts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Newest<D> {
    /// Its number.
    pub number: u64,
    /// What it says.
    pub document: D,
}

/// The highest number of such a document in a folder.
fn highest<D: Numbered>(folder: &[ObjectInfo]) -> Option<u64> {
    let number = |object: &ObjectInfo| match ObjectName::parse(&object.name)? {
        name @ (ObjectName::List { number }
        | ObjectName::About { number }
        | ObjectName::Key { number }
        | ObjectName::Names { number }) => (D::name(number) == name).then_some(number),
        _ => None,
    };
    folder.iter().filter_map(number).max()
}

/// Reads the newest list of a group, or description or key of a volume; `None` where there is none.
pub async fn newest<D: Numbered>(
    archive: &dyn Archive,
    of: &D::Of,
) -> Result<Option<Newest<D>>, DocumentError> {
    let folder = archive.list(&D::folder(of)).await?.objects;
    newest_in(archive, of, &folder).await
}

/// The same for a folder that was listed already.
pub async fn newest_in<D: Numbered>(
    archive: &dyn Archive,
    of: &D::Of,
    folder: &[ObjectInfo],
) -> Result<Option<Newest<D>>, DocumentError> {
    let Some(number) = highest::<D>(folder) else { return Ok(None) };
    Ok(Some(Newest { number, document: read(archive, of, number, folder).await? }))
}

/// Reads a document that the folder has.
pub(crate) async fn read<D: Numbered>(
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

/// Makes document `number`, the one above the newest that its maker knows. True if it counts. Otherwise, and after an error,
/// its maker must go on from what [`newest`] says then.
pub async fn publish<D: Numbered>(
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
    use sextant_redo::{Geometry, Lsn, NodeId, PgId, SegmentId, Segments};

    use super::*;
    use crate::archive::{Fault, MemoryArchive, Operation};
    use crate::list::ABOUT_FORMAT;
    use crate::testing::block_on;

    fn group() -> Group {
        Group { cluster: ClusterId(1), segment: SegmentId { volume: VolumeId(2), pg: PgId(3) } }
    }

    fn list(keeper: u64) -> List {
        List::empty(NodeId(keeper), Lsn(0))
    }

    #[test]
    fn of_two_lists_with_one_number_one_counts() {
        let archive = MemoryArchive::new();
        block_on(async {
            assert_eq!(newest::<List>(&archive, &group()).await, Ok(None));
            assert_eq!(publish(&archive, &group(), 1, &list(5)).await, Ok(true));
            assert_eq!(publish(&archive, &group(), 1, &list(6)).await, Ok(false));
            assert_eq!(newest(&archive, &group()).await, Ok(Some(Newest { number: 1, document: list(5) })));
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
            // It slept since it had read list 1.
            assert_eq!(publish(&archive, &group(), 2, &list(6)).await, Ok(false));
            let newest = newest::<List>(&archive, &group()).await;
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
            assert_eq!(newest(&archive, &group()).await, Ok(Some(Newest { number: 1, document: list(5) })));
        });
    }

    #[test]
    fn descriptions_follow_the_same_rule() {
        let (archive, volume) = (MemoryArchive::new(), (ClusterId(1), VolumeId(2)));
        let about = |name: &str| About {
            format: ABOUT_FORMAT,
            name: name.to_owned(),
            geometry: Geometry::DEFAULT,
            segments: Segments::Full,
            window_h: 24,
            origin: None,
        };
        block_on(async {
            assert_eq!(publish(&archive, &volume, 1, &about("main")).await, Ok(true));
            assert_eq!(publish(&archive, &volume, 1, &about("late")).await, Ok(false));
            assert_eq!(publish(&archive, &volume, 2, &about("renamed")).await, Ok(true));
            assert_eq!(publish(&archive, &group(), 7, &list(5)).await, Ok(true));
            let document = about("renamed");
            assert_eq!(newest(&archive, &volume).await, Ok(Some(Newest { number: 2, document })));
        });
    }

    #[test]
    fn a_damaged_list_is_named() {
        let archive = MemoryArchive::new();
        block_on(async {
            assert_eq!(publish(&archive, &group(), 1, &list(5)).await, Ok(true));
            let object = group().object(ObjectName::List { number: 1 });
            archive.spoil(&object, |bytes| bytes[40] ^= 1);
            let error = newest::<List>(&archive, &group()).await.expect_err("damaged").to_string();
            assert!(error.contains(&object) && error.contains("damaged"), "{error}");
        });
    }
}
