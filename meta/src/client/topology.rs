//! Client calls with which storage nodes report their hosts and learn their peers.

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::topology::{Topology, TopologyVersion};
use crate::{MetaError, Result};

impl MetaClient {
    /// Returns the storage nodes, and the groups that have changed since `known`. The read is linearizable.
    /// A leader of an older build returns all groups.
    pub async fn topology(&self, known: Option<TopologyVersion>) -> Result<Topology> {
        match self.call(&Request::Topology { known }).await {
            Ok(Reply::Topology(topology)) => {
                self.record_cluster_level(topology.level);
                Ok(topology)
            }
            Ok(other) => Err(unexpected(&other)),
            Err(MetaError::NotKnownYet { .. }) => self.cluster().await.map(Topology::from),
            Err(error) => Err(error),
        }
    }

    /// Records the host label of the storage node with data folder `uuid`, which need not be registered yet.
    /// Fails with [`MetaError::NotKnownYet`] until an upgrade is finished.
    pub async fn report_host(&self, uuid: &str, host: &str) -> Result<()> {
        self.call_expecting_done(&Request::NodeHost { uuid: uuid.to_owned(), host: host.to_owned() }).await
    }
}
