//! What the sessions of one volume share for `sextant.route_reads`: the position that no read may be behind, the remembered
//! refusals, and the replicas to avoid for now.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::conversation::placement::Refusals;
use crate::engines::{Engine, Engines};

/// How long an offer waits for a reply before the replica's health is checked, and how long that check counts.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(crate) struct ReadRouting {
    /// The newest volume ID under the name, and the highest LSN of it that any client has seen or committed.
    position: Mutex<(u64, u64)>,
    pub(crate) refusals: Mutex<Refusals>,
    /// The time until which a replica gets no offers, by its name.
    avoided: Mutex<BTreeMap<String, Instant>>,
    /// The time and the result of each replica's last health check.
    probes: tokio::sync::Mutex<BTreeMap<String, (Instant, bool)>>,
}

impl ReadRouting {
    /// Records an LSN before a client learns of it. A reset or a rewind gives the name a volume with a higher ID and its own LSNs.
    pub(crate) fn observe(&self, volume: Option<u64>, lsn: u64) {
        let mut position = self.position.lock();
        *position = (volume.unwrap_or(position.0), lsn).max(*position);
    }

    /// Returns the LSN that a read of `volume` must see, unless another volume has replaced that one.
    pub(crate) fn position_in(&self, volume: Option<u64>) -> Option<u64> {
        let (newest, lsn) = *self.position.lock();
        (volume == Some(newest)).then_some(lsn)
    }

    pub(crate) fn avoid(&self, replica: &Engine, time: Duration) {
        self.avoided.lock().insert(replica.instance.clone(), Instant::now() + time);
    }

    pub(crate) fn avoids(&self, replica: &Engine) -> bool {
        self.avoided.lock().get(&replica.instance).is_some_and(|until| Instant::now() < *until)
    }

    /// Resolves when a replica fails a health check. Its silence alone says nothing, because a query may take long.
    pub(crate) async fn until_unresponsive(&self, engines: &Engines, replica: &Engine) {
        loop {
            sleep(PROBE_INTERVAL).await;
            let mut probes = self.probes.lock().await;
            probes.retain(|_, (at, _)| at.elapsed() < PROBE_INTERVAL);
            if !probes.contains_key(&replica.instance) {
                let responds = engines.responds(replica).await;
                probes.insert(replica.instance.clone(), (Instant::now(), responds));
            }
            if probes.get(&replica.instance).is_some_and(|(_, responds)| !responds) {
                return;
            }
        }
    }

    /// Forgets what has expired. Call it once a second.
    pub(crate) fn sweep(&self) {
        self.refusals.lock().age();
        self.avoided.lock().retain(|_, until| Instant::now() < *until);
    }
}
