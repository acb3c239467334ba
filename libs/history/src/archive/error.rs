//! Errors of archive operations.

/// An error from an archive operation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ArchiveError {
    /// An object with this name already exists.
    #[error("{object} already exists in the archive")]
    Exists { object: String },
    /// The object does not exist.
    #[error("{object} is not in the archive")]
    Missing { object: String },
    /// The object ends before the end of the requested byte range.
    #[error("{object} is truncated: it ends before byte {end}")]
    Short {
        object: String,
        /// The end offset of the requested range.
        end: u64,
    },
    /// The object store rejected the credentials or denied permission.
    #[error("the archive refuses access to {object}, check credentials and permissions: {why}")]
    Refused {
        object: String,
        /// The object store's error message.
        why: String,
    },
    /// The request failed or timed out, and may or may not have taken effect.
    #[error("the archive request for {object} failed, and may or may not have taken effect: {why}")]
    Unclear {
        object: String,
        /// The error message from the object store or its client library.
        why: String,
    },
    /// The volume is encrypted, and this process has no archive key.
    #[error(
        "{folder} in the archive belongs to an encrypted volume, and this process has no key for the archive. Set it with \
         archive_key_file or archive_key_command, or pass --archive-key-file to a command. No data is lost: the volume is \
         readable with its key"
    )]
    NoKey {
        /// The volume's folder in the archive.
        folder: String,
    },
    /// The volume is encrypted, and none of this process's archive keys can unwrap its key.
    #[error(
        "{folder} in the archive is protected by another key, not this process's archive key. With the right key \
         the volume can be read: configure that key, or add it to the key file on a separate line"
    )]
    WrongKey {
        /// The volume's folder in the archive.
        folder: String,
    },
    /// The volume's objects are encrypted, but its wrapped key is missing from the archive.
    #[error(
        "objects of {folder} are encrypted, but their key is missing from that archive folder. Without it they cannot be read: \
         restore the key object from a backup"
    )]
    KeyGone {
        /// The volume's folder in the archive.
        folder: String,
    },
    /// The object exists but is corrupt.
    #[error("{object} in the archive is damaged: {why}")]
    Damaged {
        object: String,
        /// A description of the corruption.
        why: String,
    },
    /// The archive address is invalid or cannot be opened.
    #[error("{address:?} cannot be used as an archive: {why}")]
    Address {
        /// The address as the user specified it.
        address: String,
        /// The reason why the address cannot be used.
        why: String,
    },
    /// The location lacks the marker object of the expected archive, for example because a share is not mounted.
    #[error(
        "the configured location does not contain this cluster's archive: {why}, so nothing is written there. Mount it again. If it is lost for good, \
         `sextant history init` creates a new archive"
    )]
    Unidentified {
        /// Whether the marker is missing, damaged, or that of another archive.
        why: &'static str,
    },
    /// The object store is reachable but lacks a guarantee that archiving relies on.
    #[error("this object store cannot be used as an archive: {why}")]
    Unsuitable {
        /// The guarantee that the store violated.
        why: &'static str,
    },
}

impl ArchiveError {
    /// Whether the error may be transient, so that a retry can succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, ArchiveError::Unclear { .. })
    }

    /// Whether the error is caused by a missing or wrong archive key.
    #[must_use]
    pub fn is_key_error(&self) -> bool {
        matches!(self, ArchiveError::NoKey { .. } | ArchiveError::WrongKey { .. })
    }
}
