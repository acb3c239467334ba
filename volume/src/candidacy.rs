//! How an engine that waits for a volume stands: its replica notes what it hears, and each request to the metadata leader tells the
//! latest of it ([`sextant_meta::promotion`]).

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sextant_meta::promotion::Standing;
use sextant_redo::Lsn;

/// See the module. Clones share what they know.
#[derive(Debug, Clone)]
pub struct Candidacy(Arc<Mutex<Standing>>);

impl Candidacy {
    /// Of an engine that follows no writer yet. `capacity` is the bytes of its page cache.
    #[must_use]
    pub fn waiting(tier: u8, capacity: u64) -> Candidacy {
        Candidacy(Arc::new(Mutex::new(Standing::waiting(tier, capacity))))
    }

    /// What the metadata leader is told now.
    #[must_use]
    pub fn standing(&self) -> Standing {
        *self.0.lock()
    }

    /// The engine has all log up to `received`, and has heard no writer that can commit for `unheard`; `None` while it listens to none.
    pub fn note(&self, received: Lsn, unheard: Option<Duration>) {
        let mut standing = self.0.lock();
        standing.received = received;
        standing.unheard_ms = unheard.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
    }
}
