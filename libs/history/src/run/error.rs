//! Errors from reading and writing runs.

use sextant_redo::{DecodeError, Lsn, PageError, PageId};

use super::RunId;

/// An invalid run: its object name and the fault found in it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{object} {fault}")]
pub struct RunError {
    pub object: String,
    pub fault: RunFault,
}

/// The reason why a run's bytes are invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RunFault {
    /// The magic is missing: the object is not a run, or is truncated.
    #[error("is not a complete archive run: at byte {at}, found {found:02x?} instead of the magic")]
    Magic {
        /// The offset at which the magic was expected.
        at: u64,
        /// The bytes found instead.
        found: [u8; 4],
    },
    /// The run was written by a newer build, in an unknown format version.
    #[error("has format {version}, which this build does not support: use a newer version of Sextant")]
    Version {
        /// The format version in the run's header.
        version: u32,
    },
    /// The object is a valid run, but not the requested one.
    #[error("is not the requested run: it has {found} where {wanted} was expected")]
    Another {
        /// The identity in the run's header.
        found: Box<RunId>,
        /// The expected identity.
        wanted: Box<RunId>,
    },
    /// The run is corrupt.
    #[error("is damaged at byte {at}: {what}")]
    Damaged {
        /// The byte offset in the object.
        at: u64,
        /// A description of the corruption.
        what: &'static str,
    },
}

impl RunFault {
    pub(crate) fn damaged(at: u64, what: &'static str) -> RunFault {
        RunFault::Damaged { at, what }
    }

    pub(crate) fn of(self, object: &str) -> RunError {
        RunError { object: object.to_owned(), fault: self }
    }
}

/// The reason why the given entries cannot be written as a valid run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// An entry is a duplicate, or is out of order by page and LSN.
    #[error("entry {lsn:?} of {page:?} is out of order or duplicated")]
    Order { page: PageId, lsn: Lsn },
    /// A record lies outside the run's LSN range.
    #[error("record {lsn:?} of {page:?} is not in ({from:?}, {to:?}]")]
    Outside {
        page: PageId,
        lsn: Lsn,
        /// The run's start LSN (exclusive).
        from: Lsn,
        /// The run's end LSN (inclusive).
        to: Lsn,
    },
    /// A record of the page is missing from the run, or an image lacks records from before the run.
    #[error(
        "{page:?} is at LSN {at:?}, but its entry {lsn:?} requires LSN {needs:?}: log is missing, or an image is too old"
    )]
    Hole {
        page: PageId,
        /// The LSN of the entry whose predecessor is missing.
        lsn: Lsn,
        /// The LSN that the page has reached before this entry.
        at: Lsn,
        /// The page LSN that the entry requires.
        needs: Lsn,
    },
    /// An image is not known to be complete up to the run's start.
    #[error(
        "gap in the archived log: the image of {page:?} is complete up to {complete:?}, but the run begins at {from:?}"
    )]
    OldImage {
        page: PageId,
        /// The LSN up to which the image is known to include all of the page's records.
        complete: Lsn,
        /// The run's start LSN.
        from: Lsn,
    },
    /// A record entry cannot be decoded.
    #[error("record {lsn:?} of {page:?}: {source}")]
    Record { page: PageId, lsn: Lsn, source: DecodeError },
    /// An image entry is not a valid checksummed page.
    #[error("image {lsn:?} of {page:?}: {source}")]
    Image { page: PageId, lsn: Lsn, source: PageError },
    /// The run's index tables would be larger than a reader accepts.
    #[error("the run's tables would have {bytes} bytes, over the limit of {limit}: write a smaller run")]
    TooLarge {
        /// The size of the tables.
        bytes: u64,
        /// The maximum size of the tables.
        limit: u64,
    },
    /// The compressor failed, for lack of memory.
    #[error("compressing a part of the run failed: {why}")]
    Compression {
        /// The compressor's error message.
        why: String,
    },
}
