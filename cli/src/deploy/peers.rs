//! The file `peers.toml` of a planned host, which lists the cluster's processes.

use std::net::IpAddr;

use serde::Deserialize;

use crate::address::Address;
use crate::roles::Role;

/// A process of the cluster, or one drive of a storage host.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(crate) struct Process {
    pub(crate) host: String,
    pub(crate) role: Role,
    pub(crate) ports: Vec<Address>,
    pub(crate) http: Option<Address>,
}

#[derive(Deserialize)]
pub(crate) struct PeersFile {
    pub(crate) host: String,
    pub(crate) address: IpAddr,
    pub(crate) process: Vec<Process>,
}
