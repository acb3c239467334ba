//! Keeps a data folder usable for its service when root runs a command that writes to it.

use std::io::{ErrorKind, Result};
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

const ROOT: u32 = 0;

/// When it is dropped, gives the files that root has made in a folder to the folder's owner.
pub(crate) struct KeepOwner(PathBuf);

impl KeepOwner {
    pub(crate) fn of(folder: &Path) -> KeepOwner {
        KeepOwner(folder.to_owned())
    }

    fn hand_over(&self) -> Result<()> {
        let folder = match self.0.metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            Ok(folder) if folder.uid() == ROOT => return Ok(()),
            other => other?,
        };
        for entry in self.0.read_dir()? {
            let path = entry?.path();
            // A running service deletes files. A link may lead to a file that is not the folder's.
            let is_made = |file: std::fs::Metadata| file.uid() == ROOT && file.is_file() && file.nlink() == 1;
            if path.symlink_metadata().is_ok_and(is_made) {
                lchown(path, Some(folder.uid()), Some(folder.gid()))?;
            }
        }
        Ok(())
    }
}

impl Drop for KeepOwner {
    fn drop(&mut self) {
        if let Err(error) = self.hand_over() {
            tracing::warn!(
                "cannot give the files in {} to the folder's owner: {error}. Do so with chown before the \
                 service starts",
                self.0.display()
            );
        }
    }
}
