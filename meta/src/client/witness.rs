//! Client calls with which storage nodes witness the metadata and help to rebuild it.

use std::net::SocketAddr;

use sextant_redo::ClusterId;

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::backup::LogPosition;
use crate::rebuild::NodeInventory;
use crate::witness::{WitnessPoll, WitnessReply};
use crate::{MetaError, Result};

/// The size of one part of an inventory. It fits in a frame even if every byte is escaped.
const PART_BYTES: usize = 1 << 20;

impl MetaClient {
    /// Delivers a storage node's verdict, and waits at most half a second for a newer backup.
    pub async fn poll_as_witness(&self, poll: WitnessPoll) -> Result<WitnessReply> {
        match self.call(&Request::Witness(poll)).await? {
            Reply::Witness(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        }
    }

    /// Sends a storage node's inventory to the command that rebuilds the group.
    pub async fn send_inventory(&self, inventory: &NodeInventory) -> Result<()> {
        let json = serde_json::to_string(inventory).map_err(MetaError::refused)?;
        let (cluster, node, total) = (inventory.cluster, inventory.node, json.len());
        let mut offset = 0;
        while offset < total {
            let end = (offset + PART_BYTES..total).find(|end| json.is_char_boundary(*end)).unwrap_or(total);
            let text = json[offset..end].to_owned();
            self.call_expecting_done(&Request::Inventory { cluster, node, offset, total, text }).await?;
            offset = end;
        }
        Ok(())
    }

    /// Returns the last entry that the member at `addr` knows to be committed. Does not retry.
    pub(crate) async fn committed(&self, addr: SocketAddr, cluster: ClusterId) -> Result<LogPosition> {
        match self.call_member(addr, &Request::Committed { cluster }).await? {
            Reply::Committed(position) => Ok(position),
            other => Err(unexpected(&other)),
        }
    }
}
