//! Which archive a storage node has written to. The node remembers the archive's marker in its data folder, so that it does not take an
//! empty mount point for a new archive after a restart either.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use sextant_history::archive::Archive;
use sextant_history::marker::{Marker, identify};
use sextant_redo::ClusterId;

use super::desk::HistoryError;

/// Two lines: the marker, and the address of the archive. Another address in the configuration is another archive.
const FILE: &str = "archive-marker";

/// The marker that a node knows.
#[derive(Debug, Default)]
pub(crate) struct Identity {
    known: Cell<Option<Marker>>,
    /// Where it is remembered, and the archive's address.
    stored: Option<(PathBuf, String)>,
}

impl Identity {
    /// Reads what a data folder remembers of the archive at `address`.
    pub(crate) fn load(data: &Path, address: &str) -> io::Result<Identity> {
        let path = data.join(FILE);
        let text = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            bytes => String::from_utf8_lossy(&bytes?).into_owned(),
        };
        let marker = text.split_once('\n').filter(|(_, of)| of.trim_end() == address.trim_end());
        let known = Cell::new(marker.and_then(|(marker, _)| Marker::parse(marker)));
        Ok(Identity { known, stored: Some((path, address.to_owned())) })
    }

    /// Fails unless the archive has a marker that this node accepts. A node that knows none may create `fresh`.
    pub(crate) async fn check(
        &self,
        archive: &dyn Archive,
        cluster: ClusterId,
        fresh: Marker,
    ) -> Result<(), HistoryError> {
        let found = identify(archive, cluster, self.known.get(), fresh).await?;
        if self.known.get() != Some(found) {
            self.store(found).map_err(HistoryError::Marker)?;
            self.known.set(Some(found));
        }
        Ok(())
    }

    fn store(&self, marker: Marker) -> io::Result<()> {
        let Some((path, address)) = &self.stored else { return Ok(()) };
        let new = path.with_extension("new");
        let mut file = File::create(&new)?;
        file.write_all(format!("{marker}\n{address}\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, path)?;
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    }
}
