//! The error of the operations that read a volume's history.

use sextant_history::archive::ArchiveError;
use sextant_history::list::DocumentError;
use sextant_history::references::EnterError;
use sextant_history::volume::VolumeHistoryError;
use sextant_meta::MetaError;
use sextant_redo::VolumeId;
use sextant_volume::past::PointError;

use crate::archive_key::ArchiveKeyError;
use crate::moment::{time, truncate_to_seconds};

/// A failed clone, restore or rewind. Existing volumes are unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BranchError {
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Key(#[from] ArchiveKeyError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error(transparent)]
    Point(PointError),
    #[error(transparent)]
    Reference(#[from] EnterError),
    #[error("specify the archive with --archive; only a `sextant dev` cluster has a default location")]
    NoArchive,
    #[error(
        "the archive does not cover that time: it covers {first} to {last} (UTC) in the nearest volume. `sextant history status` lists the times of all volumes"
    )]
    NoSuchTime { first: String, last: String },
    #[error("the archive has no volume \"{name}\". It has: {names}")]
    NotArchived { name: String, names: String },
    #[error("the archive has no timeline {number} of volume \"{name}\": see `sextant history status`")]
    NoTimeline { name: String, number: u32 },
    #[error(
        "that point reads pages from volume {volume}, whose archive no longer has them; nothing was changed: {source}"
    )]
    OriginGone { volume: VolumeId, source: VolumeHistoryError },
    #[error("there is no restore point named \"{name}\": see `sextant history kept`")]
    NoRestorePoint { name: String },
    #[error(
        "restore point \"{name}\" belongs to volume \"{owner}\", and is not in the history of \"{volume}\"; nothing was changed"
    )]
    ForeignRestorePoint { name: String, owner: String, volume: String },
    #[error(
        "at that time, \"{name}\" was the name of volume {dropped}, which has been dropped; nothing was changed. Use `sextant restore \
         id:{dropped}` for its data, or `sextant restore id:{origin}` for that of the volume from which the present \"{name}\" was made"
    )]
    ReusedName { name: String, dropped: VolumeId, origin: VolumeId },
    #[error("volume \"{name}\" was not rewound, so there is nothing to undo")]
    NotRewound { name: String },
    #[error(
        "the volume that was called \"{name}\" before the last rewind has been dropped; nothing was changed. \
         `sextant restore id:{id} --to NAME` restores it from the archive"
    )]
    PreviousVolumeDropped { name: String, id: VolumeId },
    #[error("nothing was changed: pass --yes to rewind volume \"{name}\"")]
    NotConfirmed { name: String },
}

impl From<PointError> for BranchError {
    fn from(error: PointError) -> BranchError {
        let text = |at: u32| truncate_to_seconds(&time(u64::from(at) * 1000));
        match error {
            PointError::History(VolumeHistoryError::NoSuchTime { first, last }) => {
                BranchError::NoSuchTime { first: text(first), last: text(last) }
            }
            error => BranchError::Point(error),
        }
    }
}
