//! Loads the key that encrypts volumes in the archive.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use sextant_history::archive::{self, ArchiveKey, LocalFuture};
use sextant_node::config::{self, ConfigError};
use sextant_node::encryption::{KeyError, KeySource};

/// Name of the key file of a `sextant dev` cluster, stored next to its archive.
pub const FILE: &str = "archive.key";

/// The configured source of the archive key. The fields are also keys of configuration files.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct ArchiveKeys {
    pub archive_key_file: Option<PathBuf>,
    /// A shell command that prints the key.
    pub archive_key_command: Option<String>,
}

/// A failure to load the archive key.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveKeyError {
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
    /// Fails if two keys are named.
    pub fn check(&self) -> Result<(), ArchiveKeyError> {
        self.source().map(drop)
    }

    fn source(&self) -> Result<Option<KeySource>, ArchiveKeyError> {
        match (&self.archive_key_file, &self.archive_key_command) {
            (Some(_), Some(_)) => Err(ArchiveKeyError::Both),
            (Some(file), None) => Ok(Some(KeySource::File(file.clone()))),
            (None, Some(command)) => Ok(Some(KeySource::Command(command.clone()))),
            (None, None) => Ok(None),
        }
    }

    /// Installs the archive key given by the flags, or else by the configuration file or the environment.
    pub fn start<'a>(&'a self, file: Option<&'a Path>) -> LocalFuture<'a, Result<(), ArchiveKeyError>> {
        Box::pin(async move {
            let file: ArchiveKeys = file.map_or_else(|| Ok(ArchiveKeys::default()), config::load)?;
            let given = match self.source()? {
                None => file.source()?,
                given => given,
            };
            use_key(given.or_else(of_environment)).await
        })
    }

    /// Installs the archive key given by the flags or the environment, or else the key that `sextant dev` stores next to
    /// `archive`.
    pub fn start_for<'a>(&'a self, archive: &'a str) -> LocalFuture<'a, Result<(), ArchiveKeyError>> {
        Box::pin(async move {
            let beside = || Some(Path::new(archive).with_file_name(FILE)).filter(|file| file.is_file());
            let given = self.source()?.or_else(of_environment);
            use_key(given.or_else(|| beside().map(KeySource::File))).await
        })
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
pub fn read(source: &KeySource) -> LocalFuture<'_, Result<Vec<ArchiveKey>, KeyError>> {
    Box::pin(
        async move { Ok(source.read_all().await?.iter().map(|key| ArchiveKey::new(key.bytes())).collect()) },
    )
}
