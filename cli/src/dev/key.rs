//! Creates the storage and archive keys of an encrypted development cluster. They are stored next to the data, so they are only
//! suitable for testing.

use std::path::{Path, PathBuf};

use sextant_control::archive_key;

use super::DevError;
use crate::private_file;

const FILE: &str = "encryption.key";

/// Returns the path of the storage key of the cluster in `dir`.
pub(crate) fn path(dir: &Path) -> PathBuf {
    dir.join(FILE)
}

/// Generates a key unless the file exists.
pub(crate) fn make(path: &Path) -> Result<(), DevError> {
    let io = |source| DevError::Io { what: "write", path: path.to_owned(), source };
    if path.exists() {
        return Ok(());
    }
    let mut key = [0; 32];
    getrandom::fill(&mut key).map_err(|error| io(std::io::Error::other(error.to_string())))?;
    let mut text: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    text.push('\n');
    private_file::write(path, &text).map_err(io)
}

/// Generates the archive key. A follower cluster copies its primary's key, because each reads the other's archive.
pub(crate) fn make_for_archive(path: &Path, follows: Option<&Path>) -> Result<(), DevError> {
    let theirs = follows.map(|other| other.join(archive_key::FILE)).filter(|key| key.is_file());
    let Some(theirs) = theirs.filter(|_| !path.exists()) else { return make(path) };
    let io = |what, path: &Path| {
        let path = path.to_owned();
        move |source| DevError::Io { what, path, source }
    };
    let text = std::fs::read_to_string(&theirs).map_err(io("read", &theirs))?;
    private_file::write(path, &text).map_err(io("write", path))
}
