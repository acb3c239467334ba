//! Flags and configuration keys for the key that encrypts volumes in the archive.

use std::path::{Path, PathBuf};

use clap::Args;
use serde::Deserialize;
use sextant_history::archive::{self, ArchiveKey};
use sextant_node::config::{self, ConfigError};
use sextant_node::encryption::{KeyError, KeySource};

/// Name of the key file of a `sextant dev` cluster, stored next to its archive.
pub(crate) const FILE: &str = "archive.key";

/// Options that specify the archive encryption key.
#[derive(Debug, Clone, Default, Args, Deserialize)]
#[serde(default)]
// Skip clap's implicit argument group, whose name would clash with another group's.
#[group(skip)]
pub(crate) struct ArchiveKeys {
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

/// A failure to load the archive key.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ArchiveKeyError {
    #[error("cannot load the key for the archive: {0}")]
    Key(#[from] KeyError),
    #[error(transparent)]
    File(#[from] ConfigError),
    #[error(
        "archive_key_file and archive_key_command name two keys; set only one. To use several keys, list them in one file, one per line"
    )]
    Both,
}

impl ArchiveKeys {
    fn source(&self) -> Result<Option<KeySource>, ArchiveKeyError> {
        match (&self.archive_key_file, &self.archive_key_command) {
            (Some(_), Some(_)) => Err(ArchiveKeyError::Both),
            (Some(file), None) => Ok(Some(KeySource::File(file.clone()))),
            (None, Some(command)) => Ok(Some(KeySource::Command(command.clone()))),
            (None, None) => Ok(None),
        }
    }

    /// Installs the archive key given by the flags, or else by the configuration file or the environment.
    pub(crate) async fn start(&self, file: Option<&Path>) -> Result<(), ArchiveKeyError> {
        let file: ArchiveKeys = file.map_or_else(|| Ok(ArchiveKeys::default()), config::load)?;
        let given = match self.source()? {
            None => file.source()?,
            given => given,
        };
        use_key(given.or_else(of_environment)).await
    }

    /// Installs the archive key given by the flags or the environment, or else the key that `sextant dev` stores next to
    /// `archive`.
    pub(crate) async fn start_for(&self, archive: &str) -> Result<(), ArchiveKeyError> {
        let beside = || Some(Path::new(archive).with_file_name(FILE)).filter(|file| file.is_file());
        let given = self.source()?.or_else(of_environment);
        use_key(given.or_else(|| beside().map(KeySource::File))).await
    }
}

fn of_environment() -> Option<KeySource> {
    let file = std::env::var_os("SEXTANT_ARCHIVE_KEY_FILE").filter(|file| !file.is_empty());
    file.map(|file| KeySource::File(file.into()))
}

async fn use_key(source: Option<KeySource>) -> Result<(), ArchiveKeyError> {
    if let Some(source) = source {
        archive::set_keys(read(&source).await?);
    }
    Ok(())
}

/// Reads all archive keys from `source`.
pub(crate) async fn read(source: &KeySource) -> Result<Vec<ArchiveKey>, KeyError> {
    Ok(source.read_all().await?.iter().map(|key| ArchiveKey::new(key.bytes())).collect())
}
