//! What an archive answers when it does not do what it was asked for.

/// Why an archive did not do something.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ArchiveError {
    /// The name is taken.
    #[error("{object} exists already in the archive")]
    Exists {
        /// The object.
        object: String,
    },
    /// There is no such object.
    #[error("{object} is not in the archive")]
    Missing {
        /// The object.
        object: String,
    },
    /// The object ends before the bytes that were asked for.
    #[error("{object} is cut short: it ends before byte {end}")]
    Short {
        /// The object.
        object: String,
        /// Where it should reach.
        end: u64,
    },
    /// The archive knows who asks and does not allow it, or does not know who asks.
    #[error("the archive refuses access to {object}, check credentials and rights: {why}")]
    Refused {
        /// The object.
        object: String,
        /// As the store says.
        why: String,
    },
    /// No answer, or one that does not tell whether it was done.
    #[error("the archive gave no clear answer for {object}: {why}")]
    Unclear {
        /// The object.
        object: String,
        /// As the store or its client says.
        why: String,
    },
    /// The volume is encrypted, and there is no key.
    #[error(
        "{folder} in the archive belongs to an encrypted volume, and this process has no key for the archive. Name it with \
         archive_key_file or archive_key_command, for a command with --archive-key-file. Nothing is lost: with its key all of it can be read"
    )]
    NoKey {
        /// The volume's folder.
        folder: String,
    },
    /// The volume is encrypted, and none of the keys is its own.
    #[error(
        "{folder} in the archive is protected by another key than the one that this process has for the archive. With its own all of it can \
         be read: name that, or add it to the file as a line of its own"
    )]
    WrongKey {
        /// The volume's folder.
        folder: String,
    },
    /// Objects are encrypted, and their key is not there.
    #[error(
        "objects of {folder} are encrypted, and the key in that folder of the archive is gone. Without it they cannot be read: bring it back from a copy"
    )]
    KeyGone {
        /// The volume's folder.
        folder: String,
    },
    /// It is there, but not what was written.
    #[error("{object} in the archive is damaged: {why}")]
    Damaged {
        /// The object.
        object: String,
        /// What is wrong.
        why: String,
    },
    /// An address that leads to no archive.
    #[error("{address:?} cannot be used as an archive: {why}")]
    Address {
        /// As given.
        address: String,
        /// What is wrong with it.
        why: String,
    },
    /// The place lacks the marker of the archive that was there before.
    #[error(
        "the archive is not where it was: {why}, so nothing is written there. Mount it again. If it is lost for good, \
         `sextant history init` begins a new one"
    )]
    Unidentified {
        /// What was found.
        why: &'static str,
    },
    /// The store works, but not as the history needs it.
    #[error("this store cannot keep a history: {why}")]
    Unsuitable {
        /// What it does.
        why: &'static str,
    },
}

impl ArchiveError {
    /// True when the same request may have another answer later, without anybody doing anything.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, ArchiveError::Unclear { .. })
    }

    /// True when another key would help.
    #[must_use]
    pub fn is_locked(&self) -> bool {
        matches!(self, ArchiveError::NoKey { .. } | ArchiveError::WrongKey { .. })
    }
}
