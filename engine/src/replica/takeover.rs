//! A new writer's side of keeping the replicas' snapshots: it learns which replicas to wait for, and decides whose snapshots the
//! earlier writers have left intact.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use sextant_meta::vitals::VitalsRequest;
use sextant_meta::{MetaClient, MetaError};
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};
use sextant_tables::txn::{ReplicaIdentity, ReplicaRegistry};
use sextant_volume::{LogStore, OpenReport};

use super::lease::Claim;
use crate::config::EngineConfig;

/// How long the writer collects the names of replicas. A metadata leader that is new too has heard from all within this time.
const COLLECTING: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The point at which this engine became the writer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Takeover {
    epoch: VolumeEpoch,
    /// The end of the earlier writers' log.
    vdl: Lsn,
    /// A time by which the earlier writers were fenced.
    at: Instant,
}

impl Takeover {
    pub(crate) fn just_now(opened: &OpenReport) -> Takeover {
        Takeover { epoch: opened.epoch, vdl: opened.vdl, at: Instant::now() }
    }

    /// Whether the earlier writers have retained the row versions of a replica that has the log up to `has`. The replica made its
    /// claim after `connected`.
    pub(super) fn was_retained(&self, has: Lsn, claim: Claim, connected: Instant) -> bool {
        // A writer invalidates snapshots before it sends the log that removes their versions.
        let has_all_log = has >= self.vdl;
        let outlasted_writer = |(epoch, left_ms): (VolumeEpoch, i64)| {
            let since_ms = connected.saturating_duration_since(self.at).as_millis() as i128;
            epoch.0.saturating_add(1) >= self.epoch.0 && i128::from(left_ms) + since_ms > 0
        };
        has_all_log || claim.lease.is_some_and(outlasted_writer)
    }
}

/// Tells `replicas` which followers the metadata group knows. Never returns.
pub(crate) async fn expect_replicas(
    config: &EngineConfig,
    store: &dyn LogStore,
    replicas: &ReplicaRegistry,
) -> Infallible {
    if let Some(feed) = store.feed() {
        let (meta, mut first_answer) = (MetaClient::new(config.meta.clone()), None);
        while replicas.awaits_replicas() {
            match followers(&meta, config, feed.identity().1).await {
                Ok(None) => replicas.expect([], true),
                Ok(Some(known)) => {
                    let is_complete = first_answer.get_or_insert_with(Instant::now).elapsed() >= COLLECTING;
                    replicas.expect(known, is_complete);
                    if is_complete {
                        break;
                    }
                }
                Err(error) => tracing::debug!(%error, "cannot list the volume's replicas yet"),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    std::future::pending().await
}

/// Lists the volume's followers, or returns `None` if this engine is its first writer.
async fn followers(
    meta: &MetaClient,
    config: &EngineConfig,
    volume: VolumeId,
) -> Result<Option<Vec<ReplicaIdentity>>, MetaError> {
    let engines = meta.poll_engines(&config.volume, None).await?;
    if engines.epoch <= VolumeEpoch(1) {
        return Ok(None);
    }
    let has_region = match meta.vitals(VitalsRequest::Leader).await {
        Err(MetaError::NotKnownYet { .. }) => false,
        vitals => vitals?.followed.contains(&volume),
    };
    let others = engines.standbys.into_iter().filter(|standby| standby.instance != config.instance);
    let others = others.map(|standby| ReplicaIdentity::Instance(standby.instance.into()));
    Ok(Some(others.chain(has_region.then_some(ReplicaIdentity::Region)).collect()))
}

#[cfg(test)]
mod tests {
    use super::super::lease::Lease;
    use super::*;

    #[test]
    fn missed_log_is_harmless_only_under_a_lease_of_the_previous_writer() {
        let start = Instant::now();
        let at = |s| start + Duration::from_secs(s);
        let takeover = Takeover { epoch: VolumeEpoch(7), vdl: Lsn(100), at: at(20) };
        let was_retained = |has, lease: Option<(u64, u64)>| {
            let lease = lease.map(|(epoch, s)| Lease { epoch: VolumeEpoch(epoch), until: at(s) });
            takeover.was_retained(Lsn(has), Claim::at(at(40), lease), at(40))
        };
        assert!(was_retained(100, None));
        assert!(!was_retained(99, None));
        assert!(was_retained(99, Some((6, 21))));
        assert!(!was_retained(99, Some((6, 19))), "the lease ended while its writer could purge");
        assert!(!was_retained(99, Some((5, 21))), "another writer came in between");
    }
}
