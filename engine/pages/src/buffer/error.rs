//! The errors of the page layer, and whether the caller can retry.

use sextant_redo::PageId;
use sextant_volume_interface::VolumeError;

/// An error of the page layer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The storage driver failed.
    #[error(transparent)]
    Volume(#[from] VolumeError),
    /// A page has contents that no version of the engine writes. It was not modified, and other pages are unaffected.
    #[error("{page:?} is damaged: {what}. Nothing was changed; compare its copies with `sextant verify`")]
    Corrupt {
        page: PageId,
        /// A description of the damage.
        what: &'static str,
    },
    /// No cache frame became available in time, because all were in use or held changes that were not yet durable.
    #[error(
        "the page cache is full: all of its {frames} frames are in use or wait for the log to become durable. \
         Nothing is lost; try again, or give the cache more memory"
    )]
    CacheFull {
        /// The number of frames in the cache.
        frames: usize,
    },
    /// The volume has no free page, and its storage nodes have no space for a new one.
    #[error(
        "could not extend the volume: the disks of its storage nodes are full. Committed data is safe and can be \
         read; drop or truncate a table, or enlarge the disks"
    )]
    VolumeFull,
    /// The pages in use have reached the limit that an operator has set.
    #[error(
        "the volume has reached its size limit of {limit_mib} MiB. Committed data is safe and can be read; \
         drop or truncate a table, delete rows and run VACUUM, or raise the limit with `sextant volume limit`"
    )]
    SizeLimit { limit_mib: u64 },
    /// The engine's disk has no space for more local pages.
    #[error(
        "could not extend a temporary table: the engine's disk for temporary files is full. Committed rows are safe; \
         drop a temporary table, free disk space, or set temp_dir to a larger disk"
    )]
    LocalDiskFull,
    /// The local pages have reached the volume's size limit.
    #[error(
        "temporary tables have reached the volume's size limit of {limit_mib} MiB. Committed rows are safe; \
         drop or truncate a temporary table, or raise the limit with `sextant volume limit`"
    )]
    LocalSizeLimit { limit_mib: u64 },
    /// The file of local pages could not be created, written or read.
    #[error(
        "could not access the file of temporary tables: {reason}. Permanent tables are unaffected; check the \
         engine's temp_dir, then drop the temporary table and create it again"
    )]
    LocalDisk { reason: String },
    /// A local tree was dropped, or belongs to another engine.
    #[error("the rows of this temporary table are not on this engine; drop the table and create it again")]
    LocalTreeGone,
    /// A temporary file could not be written or read. No stored data is affected.
    #[error("{message}")]
    TempFile { sqlstate: &'static str, message: Box<str> },
    /// A key exceeds the B+tree's maximum key length.
    #[error("a key of {len} bytes is longer than the limit of {limit} bytes; nothing was changed")]
    KeyTooLarge {
        /// The key's length in bytes.
        len: usize,
        /// The maximum length in bytes.
        limit: usize,
    },
    /// A value exceeds the maximum length that a B+tree allows with its key.
    #[error("a row of {len} bytes is longer than the limit of {limit} bytes; nothing was changed")]
    ValueTooLarge {
        /// The value's length in bytes.
        len: usize,
        /// The maximum length in bytes for this key.
        limit: usize,
    },
    /// A value is too long for an index to compute keys from it.
    #[error(
        "a value of {len} bytes is too long to be indexed (the limit is {limit} bytes); nothing was changed"
    )]
    KeySourceTooLarge {
        /// The value's length in bytes.
        len: usize,
        /// The maximum length in bytes.
        limit: usize,
    },
    /// A mini-transaction's changes to one page exceed the maximum size of a redo record.
    #[error(
        "a mini-transaction needs {bytes} bytes of log for {page:?}, more than a redo record can hold; nothing was changed"
    )]
    RecordTooLarge {
        page: PageId,
        /// The total size of the page's patches in bytes.
        bytes: usize,
    },
    /// The volume has a page format that this engine does not support.
    #[error("the volume has page format {found}, but this engine supports {known}; use a matching release")]
    Format {
        /// The format version in the control page.
        found: u32,
        /// The highest format version that this engine supports.
        known: u32,
    },
    /// The memory of the page cache could not be mapped.
    #[error("cannot map {bytes} bytes for the page cache: {reason}; lower the cache size")]
    Arena {
        /// The requested size in bytes.
        bytes: usize,
        /// The operating system's error message.
        reason: String,
    },
}

impl StorageError {
    /// Whether the same call may succeed if it is retried later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            StorageError::Volume(error) => error.is_retryable(),
            StorageError::CacheFull { .. } | StorageError::SizeLimit { .. } => true,
            _ => self.is_out_of_space(),
        }
    }

    /// Whether a page could not be allocated, which the freeing of a dropped table may soon change.
    #[must_use]
    pub fn is_out_of_space(&self) -> bool {
        matches!(
            self,
            StorageError::VolumeFull | StorageError::LocalDiskFull | StorageError::LocalSizeLimit { .. }
        )
    }
}
