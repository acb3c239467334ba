//! The registry of the routers, engines and controllers that should run. Storage nodes and metadata members
//! have records of their own.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | how a process is named and described |
//! | `entries` | the replicated entries, and the commands that change them |
//! | `watch` | decides on those commands from the reports that the leader gets: a pure core |
//! | `reporter` | sends the reports of one process |
//!
//! Invariants: a report writes to the Raft log only if a process has come, gone or returned. A silent process
//! stays in the registry until another takes its place, its volume is dropped, or an operator forgets it.

mod entries;
mod reporter;
#[cfg(test)]
mod tests;
mod watch;

use std::fmt::{self, Display, Formatter};
use std::net::SocketAddr;

pub(crate) use entries::{Registry, RegistryChange};
pub use reporter::Reporter;
use serde::{Deserialize, Serialize};
use sextant_node::conditions::Condition;
pub(crate) use watch::Watch;

/// The role of a registered process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Role {
    Router,
    Engine,
    Controller,
}

/// The identity of a process, which stays the same when the process restarts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Process {
    pub role: Role,
    /// The name of the volume that it serves, or `None` if it serves all.
    pub volume: Option<String>,
    /// An engine's instance name, or the address of a router or controller.
    pub name: String,
}

/// What the metadata leader knows about a process that should run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProcessStatus {
    /// The ID of its entry. The engine of an endpoint has none, because the endpoint says that it should run.
    pub id: Option<u64>,
    #[serde(flatten)]
    pub process: Process,
    /// Whether it has shut down cleanly.
    pub has_stopped: bool,
    /// Whether it has been silent for longer than a restart takes.
    pub is_gone: bool,
    /// The seconds since its last report, or `None` if the present leader has had none.
    pub silent_s: Option<u64>,
    /// The conditions in its last report, while it runs.
    pub conditions: Vec<Condition>,
}

/// A request about the registry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) enum RegistryRequest {
    Report(Report),
    List,
    Forget { id: u64, operator: Option<String> },
}

/// What a process says about itself every few seconds.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Report {
    pub(crate) process: Process,
    /// A random number, which tells this run of the process from earlier and later ones.
    pub(crate) run: u64,
    /// Whether this is the last report of a clean shutdown.
    pub(crate) is_stopping: bool,
    pub(crate) conditions: Vec<Condition>,
}

impl Process {
    /// Names the router that listens for writers at `listen`. It serves `volume`, or else all volumes.
    #[must_use]
    pub fn router(listen: SocketAddr, volume: Option<&str>) -> Process {
        Process { role: Role::Router, volume: volume.map(str::to_owned), name: unique_name(listen) }
    }

    #[must_use]
    pub fn engine(instance: &str, volume: &str) -> Process {
        Process { role: Role::Engine, volume: Some(volume.to_owned()), name: instance.to_owned() }
    }

    #[must_use]
    pub fn controller(http: SocketAddr) -> Process {
        Process { role: Role::Controller, volume: None, name: unique_name(http) }
    }

    /// Whether this is another process that does the work of `other`.
    #[must_use]
    pub fn can_stand_in_for(&self, other: &Process) -> bool {
        self != other && self.role == other.role && (self.volume.is_none() || self.volume == other.volume)
    }
}

/// Adds the host's name to an address that every host has.
fn unique_name(address: SocketAddr) -> String {
    let is_ambiguous = address.ip().is_loopback() || address.ip().is_unspecified();
    match std::fs::read_to_string("/proc/sys/kernel/hostname") {
        Ok(host) if is_ambiguous => format!("{address} on {}", host.trim()),
        _ => address.to_string(),
    }
}

impl Display for Role {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Router => "router",
            Role::Engine => "engine",
            Role::Controller => "controller",
        })
    }
}

impl Display for Process {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let at = if self.role == Role::Engine { "" } else { "at " };
        write!(f, "{} {at}{}", self.role, self.name)?;
        self.volume.iter().try_for_each(|volume| write!(f, " for volume \"{volume}\""))
    }
}
