//! Measures the size and free space of the file systems that a process writes to. The metrics are measured at each scrape.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntGauge, Opts};

use crate::drive_scope;

/// The size and free space of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    pub total_bytes: u64,
    /// The space available to unprivileged processes.
    pub free_bytes: u64,
}

/// Measures the file system that `path` is on.
pub fn measure(path: &Path) -> io::Result<DiskSpace> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    let mut found = MaybeUninit::<libc::statvfs>::uninit();
    // SAFETY: the call reads the NUL-terminated path and fills the structure, and both outlive the call.
    if unsafe { libc::statvfs(path.as_ptr(), found.as_mut_ptr()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call succeeded, so the structure is filled.
    let found = unsafe { found.assume_init() };
    Ok(DiskSpace {
        total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
        free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
    })
}

/// The watched paths, by purpose.
static WATCHED: Mutex<BTreeMap<String, PathBuf>> = Mutex::new(BTreeMap::new());

/// Measures the file system registered with [`register_metrics`] for the purpose `holds`. Returns `None` if there is none or measuring fails.
pub fn measure_registered(holds: &str) -> Option<DiskSpace> {
    if let Some(drive) = drive_scope::current().filter(|_| holds == "data") {
        return measure(&drive.data).ok();
    }
    let path = WATCHED.lock().unwrap_or_else(PoisonError::into_inner).get(holds).cloned()?;
    measure(&path).ok()
}

/// Exports `sextant_disk_bytes` and `sextant_disk_free_bytes` for the file system of `path`. `holds` labels what the process
/// stores there. Only the first path for each label is used.
pub fn register_metrics(holds: &str, path: &Path) {
    WATCHED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(holds.to_owned())
        .or_insert_with(|| path.to_owned());
    let gauge =
        |name: &str, help: &str| IntGauge::with_opts(Opts::new(name, help).const_label("holds", holds));
    let total = gauge("sextant_disk_bytes", "Size of the file system, by the kind of data stored on it");
    let free =
        gauge("sextant_disk_free_bytes", "Free bytes of the file system, by the kind of data stored on it");
    if let (Ok(total), Ok(free)) = (total, free) {
        // Registration fails if the label already exists, which is harmless.
        let _ = drive_scope::registry().register(Box::new(Watched { path: path.to_owned(), total, free }));
    }
}

struct Watched {
    path: PathBuf,
    total: IntGauge,
    free: IntGauge,
}

impl Collector for Watched {
    fn desc(&self) -> Vec<&Desc> {
        [self.total.desc(), self.free.desc()].concat()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        // If measuring fails, omit the metrics instead of reporting stale values.
        let Ok(space) = measure(&self.path) else { return Vec::new() };
        let number = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
        self.total.set(number(space.total_bytes));
        self.free.set(number(space.free_bytes));
        [self.total.collect(), self.free.collect()].concat()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `measure_registered`")]
pub use self::measure_registered as watched;
#[deprecated(since = "0.3.0", note = "renamed to `register_metrics`")]
pub use self::register_metrics as watch;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_system_is_measured_at_each_scrape() {
        let dir = tempfile::tempdir().expect("tempdir");
        let space = measure(dir.path()).expect("measured");
        assert!(space.total_bytes > 0 && space.free_bytes <= space.total_bytes, "{space:?}");
        assert!(measure(&dir.path().join("none")).is_err());
        let place = dir.path().join("data");
        std::fs::create_dir(&place).expect("made");
        register_metrics("test", &place);
        let shown = || {
            let families = prometheus::gather();
            let found = families.iter().filter(|family| family.name() == "sextant_disk_bytes");
            found
                .flat_map(|family| family.get_metric())
                .map(|metric| metric.get_gauge().get_value())
                .sum::<f64>()
        };
        assert_eq!(shown(), space.total_bytes as f64);
        std::fs::remove_dir(&place).expect("removed");
        assert_eq!(shown(), 0.0, "no old size of what is gone");
    }
}
