//! The errors of the storage driver, and what a caller can do about each.

use sextant_redo::{Lsn, PageId, PgId, SegmentLayout, VolumeEpoch, VolumeId};

/// An error of the storage driver.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum VolumeError {
    /// A newer writer has opened the volume, and this instance must stop. Only previously acknowledged commits are known to be
    /// durable.
    #[error(
        "fenced: the volume was opened under epoch {current} and this writer has epoch {ours}; it must stop. \
         Acknowledged commits are safe; reconnect to the current writer"
    )]
    Fenced {
        /// This writer's epoch.
        ours: VolumeEpoch,
        /// The epoch that storage or metadata reported.
        current: VolumeEpoch,
    },
    /// The volume was dropped. This instance must stop.
    #[error("volume {volume} was dropped: it can no longer be read or written; this writer must stop")]
    Dropped {
        /// The dropped volume's ID. A new volume with the same name has a different ID.
        volume: VolumeId,
    },
    /// The volume exists, but its layout of full and log-only segments differs from the requested one.
    /// Nothing was changed.
    #[error(
        "volume \"{volume}\" was created with segments \"{made}\", not \"{wanted}\"; this cannot be changed after a volume is created. \
         Omit the option, or create a volume with another name"
    )]
    OtherSegments {
        /// The volume's name.
        volume: String,
        /// The segment kinds that the volume was created with.
        made: SegmentLayout,
        /// The segment kinds that were requested.
        wanted: SegmentLayout,
    },
    /// Another writer holds the lease.
    #[error(
        "the volume is open at {holder}, whose lease runs for another {remaining_ms} ms at most; try again then"
    )]
    LeaseHeld {
        /// The instance that holds the lease.
        holder: String,
        /// The maximum remaining time of the lease, in milliseconds.
        remaining_ms: u64,
    },
    /// A write was attempted on a read replica.
    #[error("this engine is a replica: it can only read. Nothing was changed; send changes to the writer")]
    ReadOnly,
    /// Too few copies respond. No data is lost, and the operation works again when nodes return.
    #[error(
        "{pg:?} has {answered} of {needed} copies needed to {what}; the operation can succeed once storage nodes return"
    )]
    NoQuorum {
        /// The protection group that lacks a quorum.
        pg: PgId,
        /// The operation that needed the quorum, such as "write" or "open".
        what: &'static str,
        /// The number of copies that responded.
        answered: usize,
        /// The number of copies needed.
        needed: usize,
    },
    /// No copy could serve a page in time.
    #[error("{page:?} could not be read from any copy: {last}")]
    Unreadable {
        page: PageId,
        /// The error from the last copy that was tried.
        last: String,
    },
    /// Storage no longer retains the page version, because the read point is below the minimum read point.
    #[error("{page:?} cannot be read as of {read_point}: storage keeps no versions below {oldest} any more")]
    ReadPointGone {
        page: PageId,
        /// The requested read point.
        read_point: Lsn,
        /// The oldest LSN that can still be read.
        oldest: Lsn,
    },
    /// A page exists only in an archive (a branch's origin, or the target of a time-travel query), and reading it from there
    /// failed.
    #[error(
        "{page:?} is only in the archive {archive}, and reading it from there failed: {why}. Nothing is lost; try again when the archive is available"
    )]
    NoOrigin {
        page: PageId,
        /// The archive's name.
        archive: String,
        /// The archive's error.
        why: String,
    },
    /// The metadata service is unreachable or rejected the request.
    #[error("metadata service: {0}")]
    Meta(String),
    /// The driver was closed.
    #[error("the volume is closed")]
    Closed,
    /// A protocol rule was violated, which indicates a bug or corruption that must not be hidden.
    #[error("protocol violation: {0}")]
    Protocol(String),
}

impl VolumeError {
    /// Whether this writer has permanently lost the volume.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        matches!(self, VolumeError::Fenced { .. } | VolumeError::Dropped { .. })
    }

    /// Whether the same call may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            VolumeError::LeaseHeld { .. }
                | VolumeError::NoQuorum { .. }
                | VolumeError::Unreadable { .. }
                | VolumeError::NoOrigin { .. }
                | VolumeError::Meta(_)
        )
    }
}
