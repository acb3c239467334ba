//! Keeps committed notifications until their listeners have received them.
//!
//! A notification is stored once, in a segment, and each listener's inbox refers to parts of segments. A segment is freed with the
//! last such reference. When the segments exceed their memory, the oldest move to temporary files.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock, Weak};

use sextant_resources::sync::Mutex;
use sextant_tables::spill::Spill;
use sextant_values::{SqlError, SqlResult, sqlstate};
use tokio::runtime::Handle;
use tokio::sync::Notify;

use super::segment::{Channel, Notification, Segment, SegmentFile};

/// The sizes of the queue and its parts, in bytes.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) segment: usize,
    /// Beyond this, segments move to files in the background. Beyond twice as much, notifying commits wait for that.
    pub(super) memory: usize,
    pub(super) file: usize,
    pub(super) total: usize,
}

impl Default for Limits {
    /// The total is PostgreSQL's.
    fn default() -> Limits {
        Limits { segment: 1 << 20, memory: 16 << 20, file: 64 << 20, total: 8 << 30 }
    }
}

/// The notifications that one listener has yet to receive.
#[derive(Default)]
pub(super) struct Inbox {
    /// A part may include notifications of other channels.
    parts: Mutex<VecDeque<(Arc<Segment>, Range<usize>)>>,
    news: Notify,
}

impl Inbox {
    fn add(&self, segment: &Arc<Segment>, position: usize) {
        let mut parts = self.parts.lock();
        match parts.back_mut() {
            Some((last, positions)) if Arc::ptr_eq(last, segment) => positions.end = position + 1,
            _ => {
                parts.push_back((segment.clone(), position..position + 1));
                self.news.notify_waiters();
            }
        }
    }

    pub(super) fn part_count(&self) -> usize {
        self.parts.lock().len()
    }

    /// Removes and returns the oldest part. It stays if it cannot be read.
    pub(super) fn take_part(&self) -> SqlResult<Vec<Arc<Notification>>> {
        let Some((segment, positions)) = self.parts.lock().pop_front() else { return Ok(Vec::new()) };
        let read = segment.read(positions.clone());
        read.inspect_err(|_| self.parts.lock().push_front((segment, positions)))
    }

    pub(super) fn clear(&self) {
        *self.parts.lock() = VecDeque::new();
    }

    /// Waits until the inbox has a notification.
    pub(super) async fn wait(&self) {
        loop {
            let news = self.news.notified();
            if self.part_count() > 0 {
                return;
            }
            news.await;
        }
    }
}

#[derive(Default)]
struct State {
    /// The inboxes of each channel's listeners, by process ID.
    listeners: BTreeMap<Channel, BTreeMap<i32, Arc<Inbox>>>,
    tail: Weak<Segment>,
    /// The full segments that are in memory, oldest first.
    full: VecDeque<Weak<Segment>>,
}

#[derive(Default)]
pub(super) struct Queue {
    pub(super) limits: Limits,
    state: Mutex<State>,
    pub(super) memory_bytes: Arc<AtomicUsize>,
    disk_bytes: Arc<AtomicUsize>,
    spill: OnceLock<Arc<Spill>>,
    /// The file that is being filled. The task that moves segments holds this lock.
    file: tokio::sync::Mutex<Weak<SegmentFile>>,
}

impl Queue {
    pub(super) fn listen(&self, channel: Channel, process: i32, inbox: &Arc<Inbox>) {
        self.state.lock().listeners.entry(channel).or_default().insert(process, inbox.clone());
    }

    pub(super) fn unlisten(&self, channel: &Channel, process: i32) {
        let mut state = self.state.lock();
        if let Some(inboxes) = state.listeners.get_mut(channel) {
            inboxes.remove(&process);
            if inboxes.is_empty() {
                state.listeners.remove(channel);
            }
        }
    }

    fn bytes(&self) -> usize {
        self.memory_bytes.load(Relaxed) + self.disk_bytes.load(Relaxed)
    }

    /// Returns the fraction of the queue that is in use.
    pub(super) fn usage(&self) -> f64 {
        (self.bytes() as f64 / self.limits.total as f64).min(1.0)
    }

    /// Makes room for the notifications of a transaction that has not committed yet. Fails if the queue or its disk is full.
    pub(super) async fn admit(self: &Arc<Self>, bytes: usize, spill: &Arc<Spill>) -> SqlResult<()> {
        const HINT: &str = "A listening session is not reading its notifications or is in a long transaction. Find it in pg_stat_activity and end it with pg_terminate_backend().";
        self.spill.get_or_init(|| spill.clone());
        if self.memory_bytes.load(Relaxed) > 2 * self.limits.memory {
            // In a task of its own, the files do not count toward this session's temp_file_limit.
            let moved = tokio::spawn(self.clone().move_to_files()).await;
            moved
                .map_err(|_| SqlError::internal("writing the NOTIFY queue was interrupted"))?
                .map_err(|error| error.hint(HINT))?;
        }
        if self.bytes() + bytes > self.limits.total {
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "too many notifications in the NOTIFY queue")
                .hint(HINT));
        }
        Ok(())
    }

    /// Adds notifications to the inboxes of their channels' listeners.
    pub(super) fn append(self: &Arc<Self>, notifications: Vec<Arc<Notification>>) {
        let mut state = self.state.lock();
        let State { listeners, tail, full } = &mut *state;
        let before = full.len();
        for one in notifications {
            let Some(inboxes) = listeners.get(&one.channel) else { continue };
            let segment = tail.upgrade().unwrap_or_else(|| Arc::new(Segment::new(&self.memory_bytes)));
            let (position, bytes) = segment.push(one);
            inboxes.values().for_each(|inbox| inbox.add(&segment, position));
            *tail = Arc::downgrade(&segment);
            if bytes >= self.limits.segment {
                full.push_back(std::mem::take(tail));
            }
        }
        if full.len() > before {
            full.retain(|segment| segment.strong_count() > 0);
            if self.exceeds_memory()
                && let Ok(runtime) = Handle::try_current()
            {
                // After a failure the segments stay in memory, and `admit` reports it.
                runtime.spawn(self.clone().move_to_files());
            }
        }
    }

    fn exceeds_memory(&self) -> bool {
        self.memory_bytes.load(Relaxed) > self.limits.memory
    }

    async fn move_to_files(self: Arc<Self>) -> SqlResult<()> {
        let Some(spill) = self.spill.get() else { return Ok(()) };
        let mut current = self.file.lock().await;
        // Later segments are left to later calls, so that this one ends.
        let count = self.state.lock().full.len();
        for _ in 0..count {
            let oldest = self.state.lock().full.iter().find_map(Weak::upgrade);
            let Some(oldest) = oldest.filter(|_| self.exceeds_memory()) else { break };
            let file = match current.upgrade().filter(|file| file.bytes() < self.limits.file) {
                Some(file) => file,
                None => Arc::new(SegmentFile::new(spill, &self.disk_bytes)?),
            };
            *current = Arc::downgrade(&file);
            oldest.move_to(file).await?;
            let moved = Arc::downgrade(&oldest);
            self.state.lock().full.retain(|segment| !segment.ptr_eq(&moved));
        }
        Ok(())
    }
}
