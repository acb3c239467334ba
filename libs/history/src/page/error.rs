//! Errors from reconstructing a past version of a page from the archive.

use sextant_redo::{Lsn, PageId};

use super::ChainError;
use crate::archive::ArchiveError;
use crate::missing::MissingLog;
use crate::run::ReadError;

/// The reason why a past version of a page cannot be reconstructed from the archive. The live volume is unaffected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PageHistoryError {
    /// The log is not archived up to the requested LSN yet. Ask the archiving node to finish its run, then read the newest list.
    #[error("{page:?} as of {point:?} needs {last:?}, but the archive ends at {archived:?}")]
    NotArchived {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        /// The LSN of the group's last record at or below `point`.
        last: Lsn,
        /// The LSN up to which the group is archived.
        archived: Lsn,
    },
    /// The requested LSN is before the start of the archive.
    #[error("{page:?} as of {point:?} cannot be reconstructed: the archive begins at {first:?}")]
    BeforeHistory {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        /// The start LSN of the first run.
        first: Lsn,
    },
    /// Log that the page may need was never archived, or its runs have been deleted.
    #[error(
        "{page:?} as of {point:?} cannot be reconstructed: the archive lacks the log from {from:?} to {to:?}"
    )]
    Gap {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        /// The last LSN before the gap.
        from: Lsn,
        /// The LSN at which the archived log resumes.
        to: Lsn,
    },
    /// The archive has lost log that the page may need.
    #[error("{page:?} as of {point:?} cannot be read: {source}")]
    Missing {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        source: Box<MissingLog>,
    },
    /// The archive has records of the page, but no base image to apply them to.
    #[error(
        "{page:?} as of {point:?} cannot be reconstructed: the archive has records of it, but no image before them"
    )]
    NoImage {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
    },
    /// An object is missing or damaged, or the archive is unreachable.
    #[error("{page:?} as of {point:?} cannot be read: {source}")]
    Read {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        source: ReadError,
    },
    /// Like [`PageHistoryError::Read`], but during a scan of all pages.
    #[error("pages as of {point:?} cannot be read: {source}")]
    Scan {
        /// The requested LSN.
        point: Lsn,
        source: ReadError,
    },
    /// A scan of all pages found that the runs' entries for one page are inconsistent.
    #[error("{page:?} as of {point:?} cannot be reconstructed from the group's runs: {source}")]
    Unfit {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        source: ChainError,
    },
    /// The runs are intact, but their entries for the page are inconsistent.
    #[error("{page:?} as of {point:?} cannot be reconstructed from {object} and later runs: {source}")]
    Broken {
        page: PageId,
        /// The requested LSN.
        point: Lsn,
        /// The object name of the oldest run that was used.
        object: String,
        source: ChainError,
    },
}

impl PageHistoryError {
    /// Whether an object was missing, which suggests that the reader's run list is outdated. The caller
    /// should read the newest list and retry once.
    #[must_use]
    pub fn is_run_list_stale(&self) -> bool {
        matches!(self, PageHistoryError::Missing { .. })
            || matches!(self.unread(), Some(ReadError::Archive(ArchiveError::Missing { .. })))
    }

    /// Whether the error may be transient, so that a retry can succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self.unread() {
            Some(ReadError::Archive(error)) => error.is_retryable(),
            _ => matches!(self, PageHistoryError::NotArchived { .. }),
        }
    }

    fn unread(&self) -> Option<&ReadError> {
        match self {
            PageHistoryError::Read { source, .. } | PageHistoryError::Scan { source, .. } => Some(source),
            _ => None,
        }
    }
}
