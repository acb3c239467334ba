//! Opens an archive.

use std::path::Path;

use sextant_history::archive::{self, ArchiveError, EncryptedArchive, LocalFuture};

use super::BranchError;
use crate::archive_key::ArchiveKeys;
use crate::notices::Notices;

/// An open archive and the address under which engines find it.
pub struct ArchiveLocation {
    pub archive: EncryptedArchive,
    pub address: String,
    pub(super) notices: Notices,
}

impl ArchiveLocation {
    pub fn open(address: &str, notices: &Notices) -> Result<ArchiveLocation, ArchiveError> {
        let archive = archive::open(address)?;
        // Make the path absolute, because other processes have different working directories.
        let folder = Path::new(address).canonicalize().ok().filter(|_| !address.contains("://"));
        let address = folder.as_deref().and_then(Path::to_str).unwrap_or(address).to_owned();
        Ok(ArchiveLocation { archive, address, notices: notices.clone() })
    }

    /// Like [`ArchiveLocation::open`], but first installs the archive's key.
    pub fn open_with_keys<'a>(
        address: &'a str,
        keys: &'a ArchiveKeys,
        notices: &'a Notices,
    ) -> LocalFuture<'a, Result<ArchiveLocation, BranchError>> {
        Box::pin(async move {
            keys.start_for(address).await?;
            Ok(ArchiveLocation::open(address, notices)?)
        })
    }
}
