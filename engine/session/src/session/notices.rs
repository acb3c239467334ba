//! The notices that a statement has raised and that the session has not yet sent.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use sextant_resources::sync::Mutex;

use crate::{Notice, SessionContext};

/// A routine waits for its client while more than this many bytes of notices are queued.
const QUEUED_BYTES_MAX: usize = 256 << 10;
/// The memory of a notice without its texts.
const NOTICE_BYTES: usize = 256;

#[derive(Debug, Default)]
pub(super) struct NoticeQueue {
    notices: Mutex<Vec<Notice>>,
    bytes: AtomicUsize,
    /// Whether the session sends the notices while the statement runs.
    is_streamed: AtomicBool,
}

impl SessionContext {
    /// Whether `client_min_messages`, which a routine may have changed, admits a severity.
    #[must_use]
    pub fn wants_notice(&self, severity: &str) -> bool {
        let least = self.setting("client_min_messages").unwrap_or_default();
        match severity {
            "DEBUG" => least.starts_with("debug"),
            "LOG" => least.starts_with("debug") || least == "log",
            "NOTICE" => least != "warning" && least != "error",
            "WARNING" => least != "error",
            _ => true,
        }
    }

    /// Queues a notice, which is sent to the client when the statement next yields.
    pub fn queue_notice(&self, notice: Notice) {
        if !self.wants_notice(notice.severity) {
            return;
        }
        let (queue, fields) = (&self.own.notices, &notice.fields);
        let texts =
            [&fields.detail, &fields.hint].into_iter().flatten().map(|text| text.len()).sum::<usize>();
        queue.bytes.fetch_add(NOTICE_BYTES + fields.message.len() + texts, Relaxed);
        queue.notices.lock().push(notice);
    }

    /// Whether any notice is queued.
    #[inline]
    #[must_use]
    pub fn has_notices(&self) -> bool {
        self.own.notices.bytes.load(Relaxed) != 0
    }

    /// Removes and returns the queued notices.
    #[must_use]
    pub fn take_notices(&self) -> Vec<Notice> {
        if !self.has_notices() {
            return Vec::new();
        }
        let queue = &self.own.notices;
        queue.bytes.store(0, Relaxed);
        std::mem::take(&mut *queue.notices.lock())
    }

    /// Records whether the session takes the queued notices each time that the statement yields.
    pub fn set_streams_notices(&self, is_streamed: bool) {
        self.own.notices.is_streamed.store(is_streamed, Relaxed);
    }

    /// Waits until the client has caught up with the notices. The caller must hold no latch.
    pub async fn wait_for_notice_room(&self) {
        let queue = &self.own.notices;
        while queue.is_streamed.load(Relaxed) && queue.bytes.load(Relaxed) > QUEUED_BYTES_MAX {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}
