//! Counts, for each thread and lock, the acquisitions and the time held. The count covers the whole process.

use std::backtrace::Backtrace;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::ThreadId;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

static IS_COUNTING: AtomicBool = AtomicBool::new(false);
static USES: Mutex<Option<HashMap<(ThreadId, usize), LockUse>>> = Mutex::new(None);

/// One thread's use of one lock.
#[derive(Debug)]
pub struct LockUse {
    pub thread_name: String,
    /// The lock's address.
    pub lock: usize,
    pub acquisitions: u64,
    pub held: Duration,
    /// The call stack of the first acquisition.
    pub first: Backtrace,
    since: Option<Instant>,
}

/// Counts the uses of all locks while `work` runs. Calls must not overlap.
pub async fn count_locks(work: impl Future<Output = ()>) -> Vec<LockUse> {
    *USES.lock() = Some(HashMap::new());
    IS_COUNTING.store(true, Relaxed);
    work.await;
    IS_COUNTING.store(false, Relaxed);
    USES.lock().take().into_iter().flat_map(HashMap::into_values).collect()
}

#[inline]
pub(super) fn is_counting() -> bool {
    IS_COUNTING.load(Relaxed)
}

#[cold]
pub(super) fn acquired(lock: usize) {
    let thread = std::thread::current();
    let mut uses = USES.lock();
    let Some(uses) = uses.as_mut() else { return };
    let used = uses.entry((thread.id(), lock)).or_insert_with(|| LockUse {
        thread_name: thread.name().unwrap_or_default().to_owned(),
        lock,
        acquisitions: 0,
        held: Duration::ZERO,
        first: Backtrace::force_capture(),
        since: None,
    });
    used.acquisitions += 1;
    used.since = Some(Instant::now());
}

#[cold]
pub(super) fn released(lock: usize) {
    let (now, thread) = (Instant::now(), std::thread::current().id());
    if let Some(used) = USES.lock().as_mut().and_then(|uses| uses.get_mut(&(thread, lock))) {
        used.held += used.since.take().map_or(Duration::ZERO, |since| now - since);
    }
}
