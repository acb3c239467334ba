//! Detects a disk that no longer completes writes. Such a disk reports no error, and an idle process would not
//! even wait for it, so a thread writes to it regularly.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use crate::conditions::{self, Kind};

/// A disk counts as failed while a write has taken longer than this.
pub const HUNG_AFTER: Duration = Duration::from_secs(10);
const PROBE_INTERVAL: Duration = Duration::from_secs(3);
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// The file in the data folder that the probes overwrite. Its contents have no meaning.
const PROBE_FILE: &str = "probe";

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
        let (path, shared) = (dir.join(PROBE_FILE), Arc::downgrade(&timer.0));
        std::thread::Builder::new()
            .name("disk-probe".to_owned())
            .spawn(move || run_probes(&path, &shared))?;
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

fn run_probes(path: &Path, timer: &Weak<Mutex<Option<Instant>>>) {
    loop {
        std::thread::sleep(PROBE_INTERVAL);
        let Some(timer) = timer.upgrade().map(WriteTimer) else { return };
        timer.begin();
        let file = File::options().write(true).create(true).truncate(false).open(path);
        let written = file.and_then(|file| file.write_all_at(&[0; 512], 0).and_then(|()| file.sync_data()));
        // Other errors, such as a lack of space or of file descriptors, do not show that the device has failed.
        if !written.is_err_and(|error| matches!(error.raw_os_error(), Some(libc::EIO | libc::EROFS))) {
            timer.end();
        }
    }
}

/// Tells the log and `sextant health` when the disk hangs and when it recovers. Never returns.
pub async fn report(is_hung: impl Fn() -> bool) {
    let mut was_hung = false;
    loop {
        tokio::time::sleep(REPORT_INTERVAL).await;
        if is_hung() == was_hung {
            continue;
        }
        was_hung = !was_hung;
        if was_hung {
            let what = format!("a write to its disk has not completed within {} s", HUNG_AFTER.as_secs());
            tracing::error!("this process counts as failed, because {what}. Check or replace the disk");
            conditions::raise(Kind::DiskHung, "", what);
        } else {
            tracing::info!("the disk completes writes again");
            conditions::clear(Kind::DiskHung, "");
        }
    }
}
