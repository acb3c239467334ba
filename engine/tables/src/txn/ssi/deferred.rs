//! Waiting for a safe snapshot.

use std::sync::Arc;

use sextant_redo::Lsn;

use super::core::{Deferred, Safety};
use super::tracked::Serializable;

/// A snapshot that is being judged, until dropped.
struct Judging {
    all: Arc<Serializable>,
    id: Deferred,
}

impl Drop for Judging {
    fn drop(&mut self) {
        self.all.core.lock().judge_no_more(self.id);
    }
}

impl Serializable {
    /// The snapshot that `take` gives, once it is known to be safe. The error: it is not, and the next one is taken when
    /// this LSN is durable.
    pub(crate) async fn judge<P>(self: &Arc<Self>, take: impl FnOnce() -> (Lsn, P)) -> Result<P, Lsn> {
        let (judging, pin) = {
            let mut core = self.core.lock();
            let (snapshot, pin) = take();
            (Judging { all: self.clone(), id: core.defer(snapshot) }, pin)
        };
        loop {
            // Under the core's mutex, so that an end right after the look is not missed.
            let (ended, round, safety) = {
                let core = self.core.lock();
                (self.ended.notified(), Arc::downgrade(&self.round.lock()), core.safety(judging.id))
            };
            match safety {
                Safety::Safe => return Ok(pin),
                Safety::Unsafe { until } => return Err(until),
                Safety::Open => {
                    let _waiting = round.upgrade();
                    ended.await;
                }
            }
        }
    }

    /// How many wait for a safe snapshot now. One that was woken does not count, even before it runs.
    pub(crate) fn waiting(&self) -> usize {
        Arc::strong_count(&self.round.lock()) - 1
    }
}
