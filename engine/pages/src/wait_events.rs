//! Publishes what a session is waiting for, for `pg_stat_activity` and the load history. The waiting code finds its session's
//! slot through its task. The lock manager reports lock waits itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum WaitEvent {
    /// A page is read from storage or from the local cache.
    PageRead,
    /// A commit is written to a quorum.
    Commit,
    ClientRead,
    ClientWrite,
    Sleep,
    /// A replication connection has sent all changes.
    Changes,
}

/// All events, with PostgreSQL's `wait_event_type` and `wait_event` for the corresponding wait.
const NAMES: [(WaitEvent, &str, &str); 6] = [
    (WaitEvent::PageRead, "IO", "DataFileRead"),
    (WaitEvent::Commit, "IPC", "SyncRep"),
    (WaitEvent::ClientRead, "Client", "ClientRead"),
    (WaitEvent::ClientWrite, "Client", "ClientWrite"),
    (WaitEvent::Sleep, "Timeout", "PgSleep"),
    (WaitEvent::Changes, "Client", "WalSenderWaitForWAL"),
];

tokio::task_local! {
    static SLOT: WaitSlot;
}

impl WaitEvent {
    /// Returns the event's type and name.
    #[must_use]
    pub fn names(self) -> (&'static str, &'static str) {
        let (_, kind, name) = NAMES[self as usize];
        (kind, name)
    }

    /// Shows the current task's session as waiting, until the guard is dropped.
    pub fn begin(self) -> WaitEventGuard {
        let slot = SLOT.try_with(WaitSlot::clone).ok();
        if let Some(slot) = &slot {
            slot.0[self as usize].fetch_add(1, Relaxed);
        }
        WaitEventGuard { slot, event: self }
    }
}

/// The number of a session's waits in progress, for each event.
#[derive(Debug, Clone, Default)]
pub struct WaitSlot(Arc<[AtomicU32; NAMES.len()]>);

impl WaitSlot {
    /// Runs a session's future, whose waits this slot shows.
    pub fn scope<F: Future>(&self, session: F) -> impl Future<Output = F::Output> + use<F> {
        SLOT.scope(self.clone(), session)
    }

    #[must_use]
    pub fn current(&self) -> Option<WaitEvent> {
        NAMES.iter().map(|(event, ..)| *event).find(|event| self.0[*event as usize].load(Relaxed) > 0)
    }
}

#[derive(Debug)]
#[must_use]
pub struct WaitEventGuard {
    slot: Option<WaitSlot>,
    event: WaitEvent,
}

impl Drop for WaitEventGuard {
    fn drop(&mut self) {
        if let Some(slot) = &self.slot {
            slot.0[self.event as usize].fetch_sub(1, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slot_shows_an_event_until_its_last_wait_ends() {
        let slot = WaitSlot::default();
        for (event, kind, name) in NAMES {
            let (first, second) = slot.scope(async { (event.begin(), event.begin()) }).await;
            let _outside_a_session = event.begin();
            drop(first);
            assert_eq!(slot.current().map(WaitEvent::names), Some((kind, name)));
            drop(second);
            assert_eq!(slot.current(), None);
        }
    }
}
