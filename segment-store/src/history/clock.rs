//! The archiver's clocks. The node's own wall clock only paces its work, and never decides what is deleted.

use std::cell::Cell;
use std::time::{Duration, Instant};

use sextant_history::archive::LocalFuture;
use sextant_history::run::MICROS_PER_SECOND;
use sextant_meta::MetaClient;
use sextant_meta::clock::ClusterTime;

/// How long an agreed time is extrapolated before the members are asked again.
const AGREED_FOR: Duration = Duration::from_secs(60);

/// The source of the cluster's agreed time ([`sextant_meta::clock`]).
pub trait AgreedClock {
    /// Returns the Unix time in microseconds for timestamps, if it is known.
    fn now_micros(&self) -> LocalFuture<'_, Option<u64>>;

    /// Returns the Unix time in seconds for decisions to delete, if it is known.
    fn expiry_second(&self) -> LocalFuture<'_, Option<u64>>;
}

/// The time on which the metadata members agree.
pub(super) struct MembersClock {
    meta: MetaClient,
    last: Cell<Option<(Instant, ClusterTime)>>,
}

impl MembersClock {
    pub(super) fn new(meta: MetaClient) -> MembersClock {
        MembersClock { meta, last: Cell::new(None) }
    }
}

impl AgreedClock for MembersClock {
    fn now_micros(&self) -> LocalFuture<'_, Option<u64>> {
        Box::pin(async {
            if self.last.get().is_none_or(|(at, _)| at.elapsed() >= AGREED_FOR) {
                let time = self.meta.cluster_time().await;
                self.last.set(time.is_agreed().then(|| (Instant::now(), time)).or(self.last.get()));
            }
            self.last.get().map(|(_, time)| time.now_micros())
        })
    }

    fn expiry_second(&self) -> LocalFuture<'_, Option<u64>> {
        Box::pin(async { self.meta.expiry_time_ms().await.ok().map(|ms| ms / 1000) })
    }
}

pub(super) struct Clocks {
    /// Returns the node's own Unix time in seconds.
    pub(super) own: Box<dyn Fn() -> u64>,
    /// `None` for a node without a cluster, whose caller vouches for its clock.
    pub(super) agreed: Option<Box<dyn AgreedClock>>,
}

impl Clocks {
    /// Whether `seconds` have passed since the own clock showed `at`. A jump in either direction counts.
    pub(super) fn has_passed(&self, at: Option<u64>, seconds: u64) -> bool {
        at.is_none_or(|at| (self.own)().abs_diff(at) >= seconds)
    }

    /// Returns the agreed Unix time in microseconds, or else the node's own.
    pub(super) async fn agreed_micros(&self) -> u64 {
        let agreed = match &self.agreed {
            Some(agreed) => agreed.now_micros().await,
            None => None,
        };
        agreed.unwrap_or_else(|| (self.own)() * MICROS_PER_SECOND)
    }

    /// Returns the Unix time in seconds up to which things have expired. With `None`, nothing is deleted.
    pub(super) async fn expiry_second(&self) -> Option<u64> {
        match &self.agreed {
            Some(agreed) => agreed.expiry_second().await,
            None => Some((self.own)()),
        }
    }
}
