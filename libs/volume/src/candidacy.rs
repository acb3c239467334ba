//! The status that a standby engine reports so that the metadata leader can rank it as a failover candidate.
//! The engine updates the status while it runs as a replica, and each request to the metadata leader includes
//! the latest values ([`sextant_meta::promotion`]).

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sextant_meta::promotion::CandidateStatus;
use sextant_redo::Lsn;

/// An engine's current status as a failover candidate. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Candidacy(Arc<Mutex<CandidateStatus>>);

impl Candidacy {
    /// Creates the status of an engine that follows no writer yet. `capacity` is the size of its page cache
    /// in bytes.
    #[must_use]
    pub fn without_writer(tier: u8, capacity: u64) -> Candidacy {
        Candidacy(Arc::new(Mutex::new(CandidateStatus::not_following(tier, capacity))))
    }

    /// Returns the current status, to be sent to the metadata leader.
    #[must_use]
    pub fn status(&self) -> CandidateStatus {
        *self.0.lock()
    }

    /// Records that the engine has all log up to `received`. `unheard` is the time since it last heard from a writer that can
    /// commit, or `None` if it is not listening to a writer.
    pub fn record_progress(&self, received: Lsn, unheard: Option<Duration>) {
        let mut standing = self.0.lock();
        standing.received = received;
        standing.unheard_ms = unheard.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
    }
}
