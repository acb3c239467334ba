//! Cluster membership: a node registers with the metadata service and sends it two heartbeats per second.
//!
//! Storing and serving do not depend on the metadata service. After a restart, a node that knows its identity serves immediately
//! and registers when it can.

use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::{MetaClient, MetaError};
use sextant_node::tick;
use sextant_redo::{AzId, ClusterId, NodeId};

/// The heartbeat interval.
const HEARTBEAT: Duration = Duration::from_millis(500);
/// The maximum number of heartbeats between reports of the node's host, or that it is encrypted.
const ASK_AGAIN: u32 = 64;
/// The delay between registration attempts.
const REGISTER_RETRY: Duration = Duration::from_millis(500);

/// The details with which a node registers.
#[derive(Debug, Clone)]
pub(crate) struct Registration {
    pub(crate) meta: MetaClient,
    pub(crate) uuid: String,
    pub(crate) az: AzId,
    pub(crate) host: Option<String>,
    pub(crate) addr: SocketAddr,
    pub(crate) http: SocketAddr,
    /// Whether the node's data folder is encrypted.
    pub(crate) encrypts: bool,
}

impl Registration {
    /// Registers the node, retrying until the metadata service is reachable. Fails only if the service
    /// rejects the node.
    pub(crate) async fn register(
        &self,
        cluster: Option<ClusterId>,
    ) -> Result<(ClusterId, NodeId), MetaError> {
        let mut failures = 0u32;
        loop {
            // A new node reports its host first, because it may be given copies as soon as it is registered.
            let reported = if cluster.is_none() { self.report_host().await } else { Ok(()) };
            let asked = match reported {
                Err(error @ MetaError::Unavailable { .. }) => Err(error),
                _ => self.meta.register_node(&self.uuid, self.az, self.addr, self.http, cluster).await,
            };
            match asked {
                Ok((cluster, node)) => {
                    tracing::info!(%cluster, %node, az = %self.az, addr = %self.addr, "registered at the metadata service");
                    return Ok((cluster, node));
                }
                Err(error) if error.is_retryable() => {
                    // Log the first failure, then about every ten seconds.
                    if failures.is_multiple_of(10) {
                        tracing::warn!(%error, "cannot register at the metadata service yet; retrying");
                    }
                    failures += 1;
                    tokio::time::sleep(REGISTER_RETRY).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn report_host(&self) -> Result<(), MetaError> {
        let Some(host) = &self.host else { return Ok(()) };
        self.meta.report_host(&self.uuid, host).await
    }

    /// Sends heartbeats until the service rejects one, which means that another process has taken over this node's identity. Logs
    /// when the service becomes unreachable and when it returns. Sends none while `has_failed` is true.
    pub(crate) async fn heartbeats(&self, node: NodeId, has_failed: impl Fn() -> bool) -> MetaError {
        let (mut reachable, mut untold, mut beats) = (true, self.encrypts, 0u32);
        loop {
            while has_failed() {
                tick::next(HEARTBEAT).await;
            }
            match self.meta.heartbeat(node).await {
                Ok(()) => {
                    if !reachable {
                        tracing::info!("the metadata service is reachable again");
                        reachable = true;
                    }
                    // The encryption report is rejected while the cluster has an older build, so retry with backoff.
                    beats = beats.wrapping_add(1);
                    let is_due = beats.is_power_of_two() || beats.is_multiple_of(ASK_AGAIN);
                    // The host is repeated even after a success, because a rebuilt group may lack it.
                    if is_due && let Err(error) = self.report_host().await {
                        tracing::debug!(%error, "cannot report this node's host yet");
                    }
                    if untold && is_due {
                        untold = self.meta.report_node_encrypted(node).await.is_err();
                    }
                }
                Err(error @ MetaError::Refused { .. }) => return error,
                Err(error) if reachable => {
                    tracing::warn!(%error, "heartbeat failed; the node continues to serve requests");
                    reachable = false;
                }
                Err(_) => {}
            }
            tick::next(HEARTBEAT).await;
        }
    }
}
