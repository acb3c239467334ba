//! Client calls for reporting disk usage and for reading the placement order of storage nodes.

use std::time::Duration;

use sextant_node::disk_space;
use sextant_redo::NodeId;
use tokio::time::Instant;

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::room::{DiskUsage, PlacementCandidate};
use crate::{MetaError, Result};

/// The interval between disk usage reports. A disk takes hours to fill.
const MEASURE_EVERY: Duration = Duration::from_secs(10);

impl MetaClient {
    /// Reports the usage of this process's data disk to the leader, if a report is due.
    pub(super) async fn report_disk_usage(&self, node: NodeId) {
        {
            let mut told = self.pool.last_disk_report();
            if told.is_some_and(|told| told.elapsed() < MEASURE_EVERY) {
                return;
            }
            *told = Some(Instant::now());
        }
        // Measure on a blocking thread, so that a hung file system cannot delay heartbeats.
        let measured = tokio::task::spawn_blocking(|| disk_space::measure_registered("data"));
        let Ok(Ok(Some(space))) = tokio::time::timeout(MEASURE_EVERY / 10, measured).await else { return };
        let room = DiskUsage { total_bytes: space.total_bytes, free_bytes: space.free_bytes };
        match self.call(&Request::Room { node, room }).await {
            Ok(_) | Err(MetaError::NotKnownYet { .. }) => {}
            Err(error) => {
                tracing::debug!(%node, %error, "could not report disk usage to the metadata group")
            }
        }
    }

    /// Returns all storage nodes ranked for the placement of new segments, by zone and best first. Fails with
    /// [`MetaError::NotKnownYet`] if the leader's build does not rank nodes.
    pub async fn placement_candidates(&self) -> Result<Vec<PlacementCandidate>> {
        match self.call(&Request::Places).await? {
            Reply::Places(places) => Ok(places),
            other => Err(unexpected(&other)),
        }
    }
}
