//! Remembers which archive a storage node has written to. Each archive has a marker that identifies it. The node stores that
//! marker in its data folder, so that it does not mistake an empty mount point for a new archive, even after a restart.

use std::cell::Cell;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{fs, io};

use sextant_history::archive::Archive;
use sextant_history::marker::{ArchiveMarker, verify_or_adopt_marker};
use sextant_redo::ClusterId;

use super::archive_writer::HistoryError;

/// The marker file, with two lines: the marker and the archive's address. If the configured address differs, the marker is
/// ignored.
const FILE: &str = "archive-marker";

/// The archive marker that this node expects.
#[derive(Debug, Default)]
pub(crate) struct Identity {
    known: Cell<Option<ArchiveMarker>>,
    /// The path of the marker file, and the archive's address.
    stored: Option<(PathBuf, String)>,
}

impl Identity {
    /// Loads the stored marker for the archive at `address` from the data folder.
    pub(crate) fn load(data: &Path, address: &str) -> io::Result<Identity> {
        let path = data.join(FILE);
        let text = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            bytes => String::from_utf8_lossy(&bytes?).into_owned(),
        };
        let marker = text.split_once('\n').filter(|(_, of)| of.trim_end() == address.trim_end());
        let known = Cell::new(marker.and_then(|(marker, _)| ArchiveMarker::parse(marker)));
        Ok(Identity { known, stored: Some((path, address.to_owned())) })
    }

    /// Whether this node has used the archive.
    pub(crate) fn is_known(&self) -> bool {
        self.known.get().is_some()
    }

    /// Checks that the archive has a marker that this node accepts. A node that knows no marker yet may create `fresh`.
    pub(crate) async fn check(
        &self,
        archive: &dyn Archive,
        cluster: ClusterId,
        fresh: ArchiveMarker,
    ) -> Result<(), HistoryError> {
        let found = verify_or_adopt_marker(archive, cluster, self.known.get(), fresh).await?;
        if self.known.get() != Some(found) {
            self.store(found).map_err(HistoryError::Marker)?;
            self.known.set(Some(found));
        }
        Ok(())
    }

    fn store(&self, marker: ArchiveMarker) -> io::Result<()> {
        let Some((path, address)) = &self.stored else { return Ok(()) };
        let new = path.with_extension("new");
        let mut file = File::create(&new)?;
        file.write_all(format!("{marker}\n{address}\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, path)?;
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    }
}
