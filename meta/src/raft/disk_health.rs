//! Keeps a member running when something else fills its disk, and takes it out of the group while its disk hangs.

use std::io;
use std::path::Path;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};
use sextant_node::disk_reserve::DiskReserve;
use sextant_node::disk_watch::WriteTimer;

/// The smallest reserve. A larger file gets one of its own size, because redb grows a file by doubling it.
const RESERVE_BYTES_MIN: u64 = 16 << 20;
/// How often an idle member adjusts its reserve.
pub(super) const IDLE_CHECK: Duration = Duration::from_secs(3);

/// The reserve and the write timers of a member's disk. Clones share the timers.
#[derive(Clone, Default)]
pub(super) struct DiskHealth {
    reserve: Option<DiskReserve>,
    probes: WriteTimer,
    pub(super) commits: WriteTimer,
}

impl DiskHealth {
    /// Starts to watch the disk of the metadata file at `path`.
    pub(super) fn watch(path: &Path) -> io::Result<DiskHealth> {
        let dir = path.parent().unwrap_or(Path::new("."));
        let bytes = std::fs::metadata(path).map_or(0, |file| file.len()).max(RESERVE_BYTES_MIN);
        let (reserve, probes) = (Some(DiskReserve::new(dir, bytes)), WriteTimer::probe(dir)?);
        let health = DiskHealth { reserve, probes, commits: WriteTimer::default() };
        health.adjust_reserve();
        Ok(health)
    }

    /// Releases or restores the reserve. Call this before each write, because a failed write ends the member.
    pub(super) fn adjust_reserve(&self) {
        if let Some(Ok(space)) = self.reserve.as_ref().map(DiskReserve::adjust) {
            let what = || format!("its disk is full, but for a reserve of {} MiB", space.reserve_bytes >> 20);
            conditions::set(Kind::DiskFull, "reserve", space.is_in_use.then(what));
        }
    }

    pub(super) fn is_hung(&self) -> bool {
        self.commits.is_hung() || self.probes.is_hung()
    }
}
