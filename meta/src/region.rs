//! The metadata of cross-region replication.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, Lsn, VolumeEpoch, VolumeId};

/// A volume's cross-region replication state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RegionState {
    /// The upstream volume whose log this volume replicates. `None` if the volume is writable in this region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows: Option<Upstream>,
    /// The upstream volume that this volume replicated until it was promoted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left: Option<FormerUpstream>,
    /// The recovery point objective in milliseconds. Commits are acknowledged only while some follower lags
    /// by no more than this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rpo_ms: Option<u64>,
}

impl RegionState {
    /// Whether the state is empty, so that serialization can omit it.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == RegionState::default()
    }
}

/// The source volume of cross-region replication, and how to reach it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upstream {
    /// The upstream cluster.
    pub cluster: ClusterId,
    /// The volume's ID in the upstream cluster.
    pub volume: VolumeId,
    /// The volume's name in the upstream cluster.
    pub name: String,
    /// The addresses of the upstream cluster's metadata members.
    pub meta: Vec<SocketAddr>,
    /// The address of the upstream cluster's archive.
    pub archive: String,
    /// The LSN at which replication starts. The follower already has the upstream's data up to this LSN.
    /// `None` while a former primary is becoming a follower, until its engine has verified that the upstream
    /// has all of its log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub begins: Option<Lsn>,
    /// Whether the follower is being promoted, so that its engine accepts no more log.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends: bool,
}

/// The point at which a promoted volume diverged from its former upstream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormerUpstream {
    /// The former upstream's cluster.
    pub cluster: ClusterId,
    /// The former upstream's volume ID.
    pub volume: VolumeId,
    /// The LSN up to which both volumes have the same log.
    pub lsn: Lsn,
}

/// A change to a volume's cross-region replication state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum RegionChange {
    /// Turns a writable volume into a follower of this upstream. The volume's current writer hands the volume
    /// over.
    Follow(Upstream),
    /// Reports that the following engine has verified that the upstream has all of this volume's log.
    Begins {
        /// The volume epoch granted to the engine.
        epoch: VolumeEpoch,
        /// The end of this volume's log.
        lsn: Lsn,
    },
    /// Requests that the follower become writable in this region.
    Promote,
    /// Reports that the following engine has stopped replicating, so the volume is now writable.
    Leave {
        /// The volume epoch granted to the engine.
        epoch: VolumeEpoch,
        /// The end of this volume's log.
        lsn: Lsn,
    },
    /// Sets the recovery point objective, [`RegionState::rpo_ms`].
    Bound {
        /// The objective in milliseconds; `None` removes it.
        rpo_ms: Option<u64>,
    },
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FormerUpstream`")]
pub use self::FormerUpstream as Left;
#[deprecated(since = "0.3.0", note = "renamed to `RegionState`")]
pub use self::RegionState as Region;
