//! Prevents two processes from running as the same node. The data folder's lock excludes a second process on that folder, but not
//! one on a copy of it. The folder therefore records the node's last address, and a process that starts at a different address
//! first checks whether the node is still running there.
//!
//! The metadata service also rejects a second process, but a node can serve without that service.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_node::identity::write_atomically;

use crate::NodeError;
use crate::admin::AdminClient;
use crate::log::LogIdentity;

/// The file in the data folder that records the node's last address.
const NOTE: &str = "address.json";
/// A process that does not reply within this time is considered gone.
const TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize, Deserialize)]
struct Note {
    address: SocketAddr,
}

/// Checks that the node in `dir` is not still running at its last address, and records `address` as its new one.
pub(crate) async fn claim(dir: &Path, identity: LogIdentity, address: SocketAddr) -> Result<(), NodeError> {
    let last = last_address(dir);
    if last == Some(address) {
        return Ok(());
    }
    if let Some(elsewhere) = last
        && AdminClient::connect(elsewhere, identity.cluster, identity.node, TIMEOUT).await.is_ok()
    {
        return Err(NodeError::ServedElsewhere { dir: dir.to_owned(), node: identity.node, elsewhere });
    }
    let noting = NodeError::disk(format!("writing {NOTE}"));
    let note = serde_json::to_vec(&Note { address }).map_err(io::Error::from);
    note.and_then(|note| write_atomically(&dir.join(NOTE), &note)).map_err(noting)
}

/// Returns the node's last recorded address. A missing or unreadable file is ignored, because older builds wrote none.
fn last_address(dir: &Path) -> Option<SocketAddr> {
    let note: Note = serde_json::from_slice(&std::fs::read(dir.join(NOTE)).ok()?).ok()?;
    Some(note.address)
}
