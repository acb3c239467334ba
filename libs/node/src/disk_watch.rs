//! Detects a disk that no longer completes writes. Such a disk reports no error, and an idle process would not
//! even wait for it, so a thread writes to it regularly.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use crate::conditions::{self, Kind};
use crate::identity::LOCK;
use crate::tick;

/// A disk counts as failed while a write has taken longer than this.
pub const HUNG_AFTER: Duration = Duration::from_secs(10);
const PROBE_INTERVAL: Duration = Duration::from_secs(3);
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// The file in the data folder that the probes overwrite. Its contents have no meaning.
const PROBE_FILE: &str = "probe";

static WATCHED: Mutex<Vec<Weak<WatchedFile>>> = Mutex::new(Vec::new());

/// An open file that a restart needs. If it is deleted while this value exists, its folder's probes fail.
#[derive(Debug)]
pub struct WatchedFile {
    dir: PathBuf,
    pub file: Arc<File>,
}

impl WatchedFile {
    /// Starts to watch a file. `dir` is its folder, as given to [`WriteTimer::probe`].
    #[must_use]
    pub fn new(dir: &Path, file: File) -> Arc<WatchedFile> {
        let watched = Arc::new(WatchedFile { dir: dir.to_owned(), file: Arc::new(file) });
        let mut all = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&watched));
        watched
    }
}

fn has_deleted_file(dir: &Path) -> bool {
    // The lock must not be held while a hung disk is asked.
    let all = WATCHED.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let mut own = all.iter().filter_map(Weak::upgrade).filter(|watched| watched.dir == dir);
    own.any(|watched| watched.file.metadata().is_ok_and(|found| found.nlink() == 0))
}

/// The start of the write that one thread is waiting for. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct WriteTimer(Arc<Mutex<Option<Instant>>>);

impl WriteTimer {
    /// Starts a thread that writes to the folder `dir` until the returned timer is dropped.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn probe(dir: &Path) -> io::Result<WriteTimer> {
        let timer = WriteTimer::default();
        let (dir, lock, shared) = (dir.to_owned(), lock_file_id(dir), Arc::downgrade(&timer.0));
        std::thread::Builder::new()
            .name("disk-probe".to_owned())
            .spawn(move || run_probes(&dir, lock, &shared))?;
        Ok(timer)
    }

    fn since(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the start of a write, unless an earlier one has not succeeded.
    pub fn begin(&self) {
        self.since().get_or_insert_with(Instant::now);
    }

    /// Records that the write has completed.
    pub fn end(&self) {
        *self.since() = None;
    }

    /// Whether a write has been outstanding for [`HUNG_AFTER`].
    #[must_use]
    pub fn is_hung(&self) -> bool {
        self.since().is_some_and(|since| since.elapsed() >= HUNG_AFTER)
    }
}

/// Returns the device and the inode of a folder's lock file. They stay unique while the process has it open.
fn lock_file_id(dir: &Path) -> Option<(u64, u64)> {
    dir.join(LOCK).metadata().ok().map(|file| (file.dev(), file.ino()))
}

/// Whether a folder is still the one with the lock file `lock`, and takes a write. Open files accept writes
/// even after they or their folder were deleted or replaced, but a restart would not find them.
fn is_working(dir: &Path, lock: Option<(u64, u64)>) -> bool {
    if (lock.is_some() && lock_file_id(dir) != lock) || has_deleted_file(dir) {
        return false;
    }
    let file = File::options().write(true).create(true).truncate(false).open(dir.join(PROBE_FILE));
    let written = file.and_then(|file| file.write_all_at(&[0; 512], 0).and_then(|()| file.sync_data()));
    // A shortage does not show that the device has failed.
    let shortages = [libc::ENOSPC, libc::EDQUOT, libc::EMFILE, libc::ENFILE, libc::ENOMEM].map(Some);
    written.err().is_none_or(|error| shortages.contains(&error.raw_os_error()))
}

fn run_probes(dir: &Path, lock: Option<(u64, u64)>, timer: &Weak<Mutex<Option<Instant>>>) {
    loop {
        std::thread::sleep(tick::until_next(PROBE_INTERVAL));
        let Some(timer) = timer.upgrade().map(WriteTimer) else { return };
        timer.begin();
        if is_working(dir, lock) {
            timer.end();
        }
    }
}

/// Tells the log and `sextant health` when the disk hangs and when it recovers. Never returns.
pub async fn report(is_hung: impl Fn() -> bool) {
    let mut was_hung = false;
    loop {
        tick::next(REPORT_INTERVAL).await;
        if is_hung() == was_hung {
            continue;
        }
        was_hung = !was_hung;
        if was_hung {
            let limit_s = HUNG_AFTER.as_secs();
            let what =
                format!("a write to its disk has not completed within {limit_s} s, or its files are gone");
            tracing::error!("this process counts as failed, because {what}. Check or replace the disk");
            conditions::raise(Kind::DiskHung, "", what);
        } else {
            tracing::info!("the disk completes writes again");
            conditions::clear(Kind::DiskHung, "");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_has_failed_while_a_file_in_use_is_deleted() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path();
        let watched = WatchedFile::new(dir, File::create(dir.join("log-1")).expect("a file"));
        std::fs::rename(dir.join("log-1"), dir.join("log-2")).expect("recycled");
        assert!(is_working(dir, None));
        std::fs::remove_file(dir.join("log-2")).expect("deleted");
        assert!(!is_working(dir, None));
        drop(watched);
        assert!(is_working(dir, None));
    }

    #[test]
    fn a_deleted_or_replaced_folder_has_failed() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path();
        let _held = File::create(dir.join(LOCK)).expect("a lock file");
        let lock = lock_file_id(dir);
        assert!(is_working(dir, lock));
        std::fs::remove_dir_all(dir).expect("deleted");
        assert!(!is_working(dir, lock) && !is_working(dir, None));
        std::fs::create_dir(dir).and_then(|()| File::create(dir.join(LOCK))).expect("replaced");
        assert!(!is_working(dir, lock));
    }
}
