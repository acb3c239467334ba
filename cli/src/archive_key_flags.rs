//! Flags for the key that encrypts volumes in the archive.

use std::path::PathBuf;

use clap::Args;
use sextant_control::archive_key::ArchiveKeys;

/// Options that specify the archive encryption key.
#[derive(Debug, Clone, Default, Args)]
// Skip clap's implicit argument group, whose name would clash with another group's.
#[group(skip)]
pub(crate) struct ArchiveKeyFlags {
    /// File with the key for encrypted volumes in the archive: 32 bytes, as printed by `openssl rand -hex 32`. With several keys,
    /// one per line, the first encrypts new volumes and each decrypts the volumes that it encrypted. Default: the environment
    /// variable SEXTANT_ARCHIVE_KEY_FILE. Without a key, only unencrypted volumes are archived and read
    #[arg(long, value_name = "FILE")]
    archive_key_file: Option<PathBuf>,
    /// Shell command that prints the archive key, for use with a key management service. It runs once at startup, for at most 30
    /// seconds; its output is not logged
    #[arg(long, value_name = "COMMAND")]
    archive_key_command: Option<String>,
}

impl ArchiveKeyFlags {
    pub(crate) fn to_keys(&self) -> ArchiveKeys {
        let ArchiveKeyFlags { archive_key_file, archive_key_command } = self.clone();
        ArchiveKeys { archive_key_file, archive_key_command }
    }
}
