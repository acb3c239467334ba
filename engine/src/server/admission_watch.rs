//! Measures whether a new client would get a session and a thread to run on, for `/health`.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::Server;
use sextant_node::tick;

const INTERVAL: Duration = Duration::from_secs(2);

/// The times since which clients have been kept out.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Waits {
    slots_full: Option<Instant>,
    threads_asked: Option<Instant>,
}

impl Server {
    /// Measures until it is dropped.
    pub(crate) async fn watch_admission(&self) {
        let mut slots_full = None;
        loop {
            tick::next(INTERVAL).await;
            let now = Instant::now();
            slots_full = self.registry.is_full().then_some(slots_full.unwrap_or(now));
            *self.waits.lock() = Waits { slots_full, threads_asked: Some(now) };
            self.threads.visit_each().await;
            self.waits.lock().threads_asked = None;
        }
    }

    /// Returns the seconds for which no slot has been free, and for which a thread has run no new task.
    pub(crate) fn admission_waits(&self) -> Value {
        let waits = *self.waits.lock();
        let age = |since: Option<Instant>| since.map_or(0, |since| since.elapsed().as_secs());
        json!({ "slots_full_s": age(waits.slots_full), "thread_wait_s": age(waits.threads_asked) })
    }
}
