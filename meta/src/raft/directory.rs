//! Resolves the addresses of the other members. There are three sources, and any may be stale: the replicated record of members
//! that joined or moved, this member's configuration, and the address stored when the group was formed. Every message names its
//! target member and cluster, so a process at a wrong address rejects it, and the next address is tried.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use super::machine::Machine;

/// The address book of the metadata members. Clones share state.
#[derive(Clone)]
pub(super) struct Directory {
    pub(super) configured: Arc<BTreeMap<u64, SocketAddr>>,
    pub(super) machine: Machine,
}

impl Directory {
    /// Returns the possible addresses of member `id`, most likely first. `noted` is the address stored when the group was formed.
    pub(super) fn addresses(&self, id: u64, noted: Option<&str>) -> Vec<SocketAddr> {
        let recorded = self.machine.read(|state| state.roster.addresses.get(&id).copied());
        let configured = self.configured.get(&id).copied();
        let noted = noted.and_then(|noted| noted.parse().ok());
        let mut found: Vec<SocketAddr> = Vec::new();
        for addr in [recorded, configured, noted].into_iter().flatten() {
            if !found.contains(&addr) {
                found.push(addr);
            }
        }
        found
    }
}
