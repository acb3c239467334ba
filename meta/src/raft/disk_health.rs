//! Keeps a member running when something else fills its disk, and takes it out of the group while its disk hangs.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};
use sextant_node::disk_reserve::{DiskReserve, hold_space};
use sextant_node::disk_watch::{WatchedFile, WriteTimer};

/// The smallest reserve. A larger file gets one of its own size, because redb grows a file by doubling it.
const RESERVE_BYTES_MIN: u64 = 16 << 20;
/// How often an idle member adjusts its reserve.
pub(super) const IDLE_CHECK: Duration = Duration::from_secs(3);

/// The reserve and the write timers of a member's disk. Clones share the timers.
#[derive(Clone, Default)]
pub(super) struct DiskHealth {
    file: PathBuf,
    reserve: Option<DiskReserve>,
    probes: WriteTimer,
    _watched: Option<Arc<WatchedFile>>,
    pub(super) commits: WriteTimer,
}

impl DiskHealth {
    /// Starts to watch the disk of the metadata file at `path`.
    pub(super) fn watch(path: &Path) -> io::Result<DiskHealth> {
        let dir = path.parent().unwrap_or(Path::new("."));
        let bytes = std::fs::metadata(path).map_or(0, |file| file.len()).max(RESERVE_BYTES_MIN);
        let (reserve, probes) = (Some(DiskReserve::new(dir, bytes)), WriteTimer::probe(dir)?);
        let health = DiskHealth { file: path.to_owned(), reserve, probes, ..DiskHealth::default() };
        health.adjust_reserve();
        Ok(health)
    }

    /// Also watches for the deletion of the metadata file, which must exist by now.
    pub(super) fn with_watched_file(self) -> io::Result<DiskHealth> {
        let watched = WatchedFile::new(self.file.parent().unwrap_or(Path::new(".")), File::open(&self.file)?);
        Ok(DiskHealth { _watched: Some(watched), ..self })
    }

    /// Releases or restores the reserve. Call this before each write, because a failed write ends the member.
    /// Returns whether the reserve is in use.
    pub(super) fn adjust_reserve(&self) -> bool {
        let Some(Ok(space)) = self.reserve.as_ref().map(DiskReserve::adjust) else { return false };
        if space.is_in_use {
            // The program that has filled the disk would take the released space too. After a failure,
            // the write may still fit into the space that the file has.
            let _ = hold_space(&self.file, space.reserve_bytes / 2);
        }
        let what = || "its disk is full, and it is using up its reserve".to_owned();
        conditions::set(Kind::DiskFull, "reserve", space.is_in_use.then(what));
        space.is_in_use
    }

    pub(super) fn is_hung(&self) -> bool {
        self.commits.is_hung() || self.probes.is_hung()
    }
}
