//! Configuration of one metadata process.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;

use crate::MetaError;

/// The configuration of a metadata process. Unknown keys are rejected.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MetaConfig {
    /// This member's id, one of the keys of `peers`. Never reuse it for another machine or another data folder.
    pub id: u64,
    /// The address on which clients and peers connect. Port 0 is rejected, because peers must know the port.
    pub listen: SocketAddr,
    /// The address that serves `/metrics` and `/health`.
    pub http: SocketAddr,
    /// The token that a browser on another host needs to open the console. Default: none, so only this host has access. The
    /// console also sends it to engines when it asks for their running statements.
    #[serde(default)]
    pub http_token: Option<String>,
    /// The data folder. It is created if missing, and locked while the process runs.
    pub data: PathBuf,
    /// Every member of the group by id, including this one, with the address at which the others reach it. Read when the group
    /// first starts; afterwards the group's own record takes precedence.
    pub peers: BTreeMap<u64, SocketAddr>,
    /// The duration of a writer lease, in milliseconds. A shorter lease detects a dead writer sooner; a longer one tolerates
    /// pauses. Default 500: on two fully loaded processors, renewals due every 100 ms arrived up to 250 ms apart, and a writer
    /// needs as long again to find a new metadata leader. Safety does not depend on this setting.
    #[serde(default = "default_lease_ms")]
    pub lease_ms: u64,
    /// How long a storage node may be unresponsive before the leader replaces its segments automatically, in seconds; 0 leaves
    /// replacement to an operator. The default of five minutes is longer than a restart or reboot, after which a node still has
    /// its data, and short compared with the time to a second failure. A node that returns before its replacement is complete
    /// stays a member.
    #[serde(default = "default_replace_after_s")]
    pub replace_after_s: u64,
}

fn default_lease_ms() -> u64 {
    MetaConfig::DEFAULT_LEASE_MS
}

fn default_replace_after_s() -> u64 {
    300
}

impl MetaConfig {
    /// The default duration of a writer lease, in milliseconds.
    pub const DEFAULT_LEASE_MS: u64 = 500;

    /// Returns how long a node may be unresponsive before it is replaced, or `None` if automatic replacement is off.
    #[must_use]
    pub fn replace_after(&self) -> Option<Duration> {
        (self.replace_after_s > 0).then(|| Duration::from_secs(self.replace_after_s))
    }

    /// Returns the duration of a writer lease.
    #[must_use]
    pub fn lease_duration(&self) -> Duration {
        Duration::from_millis(self.lease_ms)
    }

    /// Validates the settings. [`MetaError::Refused`] names the invalid key.
    pub fn check(&self) -> Result<(), MetaError> {
        let wrong = |reason: String| Err(MetaError::Refused { reason });
        if !self.peers.contains_key(&self.id) {
            return wrong(format!(
                "`peers` must name every member with its address, and member {} (`id`) is not among {:?}",
                self.id,
                self.peers.keys().collect::<Vec<_>>()
            ));
        }
        let shared =
            |(id, addr): &(&u64, &SocketAddr)| self.peers.iter().any(|(other, at)| other > id && at == *addr);
        if let Some((id, addr)) = self.peers.iter().find(shared) {
            return wrong(format!(
                "`peers` says that member {id} and another one are both reached at {addr}"
            ));
        }
        if self.listen.port() == 0 {
            return wrong("`listen` needs a fixed port: the other members must know it".to_owned());
        }
        if (1..10).contains(&self.replace_after_s) {
            return wrong(format!(
                "`replace_after_s` is {}; below 10 s every restart of a storage node would start moving its copies. Set it to 0 \
                 to disable automatic replacement",
                self.replace_after_s
            ));
        }
        if self.lease_ms < 100 {
            return wrong(format!(
                "`lease_ms` is {}; below 100 ms a lease lapses between two renewals of a healthy writer",
                self.lease_ms
            ));
        }
        Ok(())
    }
}
