//! Feature levels, which let different versions run side by side.
//!
//! Every [`crate::frame`] carries its sender's [`FeatureLevel`]. Builds that predate levels send zero, and so count as the oldest.
//!
//! Each new message, field, Raft command or stored format gets a new level, and is used only if every reader supports it. Levels up to
//! 26 are the variants of [`Feature`]. Release 0.2.0 exported that enum as exhaustive, so later levels are constants of [`FeatureLevel`].
//!
//! | what is new | when it may be used |
//! | --- | --- |
//! | a message or field between two processes | the other process's frames carry a level that includes the feature |
//! | anything stored or forwarded: Raft commands, log records, page contents | the cluster's level has reached the feature (`sextant_meta::MetaClient::enable_feature`) |

use std::fmt;

use serde::{Deserialize, Serialize};

/// A feature that builds with a lower level do not support. Its number is the first level that supports it, and numbers are never
/// reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u16)]
pub enum Feature {
    /// The metadata group agrees on a level for the whole cluster: `Request::Adopt` and `Command::RaiseLevel`.
    ClusterLevel = 1,
    /// Storage nodes send a process ID to the metadata group, so that it can detect two processes running on
    /// copies of one data folder. Adds `Reply::Heard`, and the `process` field of `Request::RegisterNode` and
    /// `Request::Heartbeat`.
    NodeProcess = 2,
    /// A metadata member can send another member a copy of its state: `Request::State`.
    StateCopy = 3,
    /// A writer confirms that it knows a protection group's current members (`Request::MembersKnown` and its
    /// Raft command). A former member can then rejoin the group without waiting for the next writer.
    MembersKnown = 4,
    /// The metadata group stores an event history: `Request::Events` and the command that records events. Only the metadata
    /// members must support it.
    History = 5,
    /// A storage node reports which truncation ranges no longer void anything in its log: `Request::ObsoleteRanges`. Opening a
    /// volume drops the ranges that all copies report.
    ObsoleteRanges = 6,
    /// Writer election and switchover. Engines register as candidates (`Request::Attend`), and the metadata leader chooses one.
    /// `Request::SwitchOver` asks the writer to hand over its volume. The `successor` field of `Request::Release` and of the reply to
    /// `Request::Renew` names the next writer.
    Attend = 7,
    /// Routers can list the engines and are notified immediately of a new writer: `Request::Engines`.
    Engines = 8,
    /// The metadata group stores an audit trail: `Request::Audited`, `Request::AuditTrail` and `Request::By`, and the command that
    /// stores records. Only the metadata members must support it.
    Audit = 9,
    /// Storage nodes report that they encrypt their disks, and volumes can be restricted to such nodes: `Request::NodeEncrypts`,
    /// `CreateEncrypted` and `EncryptVolume`, and the commands with these names.
    EncryptedVolumes = 10,
    /// Batches record the second in which they were sealed, and the control page records the current second,
    /// so that a time can be mapped to an LSN. Older builds ignore both.
    Seconds = 11,
    /// A volume can be created as a branch of another at a point in time. Adds the volume's `origin` field,
    /// the metadata service's `Request::CreateBranch` and related messages, and the storage nodes'
    /// `Request::Archive`. An older engine would treat a branch as empty.
    Branches = 12,
    /// A volume can have several databases. Only engines read these page contents, and older engines refuse the volume based on
    /// its control page.
    Databases = 13,
    /// An operator can decommission storage nodes: the metadata service's `Request::DrainNode` and `RemoveNode`, and the commands
    /// with these names. Only the metadata members must support it.
    NodesLeave = 14,
    /// The metadata group's membership can change: the metadata service's `Request::ChangeMembers` and `MemberMoved`, and their
    /// commands. Only the metadata members must support it.
    MetaMembers = 15,
    /// Storage nodes can be down for maintenance without being replaced: the metadata service's `Request::Maintain` and its
    /// command. Only the metadata members must support it.
    Maintenance = 16,
    /// Storage nodes report their disk usage, and the metadata leader reports where new copies are placed: the metadata service's
    /// `Request::Room` and `Places`.
    Room = 17,
    /// An operator can allow new volumes in fewer than three zones: the metadata service's `Request::RequireZones` and its
    /// command. Only the metadata members must support it.
    FewZones = 18,
    /// Cross-region replication: a volume's `region`, and the metadata service's `Request::CreateFollower` and `Region` with their
    /// commands. An older engine would write to a volume that is a copy of another.
    Regions = 19,
    /// Text can be ordered by language-specific collations. Only engines read these index keys, and older engines refuse the
    /// volume based on its control page.
    Collations = 20,
    /// The metadata group records which engine has paused as a volume's writer: the metadata service's `Request::VolumePaused` and
    /// its command. Only the metadata members must support it.
    PausedVolumes = 21,
    /// One request can read several pages of a segment: the storage nodes' `Request::ReadPages`. The pages in its reply carry
    /// their own checksums; see [`crate::frame`].
    ReadPages = 22,
    /// A volume can have large objects and other catalog objects that only engines read. Older engines refuse the volume based on
    /// its control page.
    LargeObjects = 23,
    /// Branches and cross-region copies can be encrypted from their creation. Adds the `encrypted` field to
    /// the metadata service's `Request::CreateBranch` and `CreateFollower`, and to their Raft commands.
    EncryptedBranches = 24,
    /// Storage nodes filter table leaves for scans (pushdown): `selection` in `Request::ReadPages`, and `Reply::Excerpts`.
    Excerpts = 25,
    /// Storage nodes tell the metadata leader that a writer is still committing (`Request::WriterCommits`).
    /// Messages no longer grow with the number of protection groups (`Request::AddGroup`,
    /// `Request::MarkCopy`, `Reply::Packed`, and packed member lists for replicas).
    HeavyLoad = 26,
}

impl Feature {
    /// Returns the lowest level that supports this feature.
    #[must_use]
    pub const fn level(self) -> FeatureLevel {
        FeatureLevel(self as u16)
    }
}

/// A build's feature level: it supports every [`Feature`] up to this number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FeatureLevel(pub u16);

impl FeatureLevel {
    /// Each kind of catalog object is stored in its own system table. Only engines read these tables, and older engines refuse the
    /// volume based on its control page.
    pub const CATALOG_TABLES: FeatureLevel = FeatureLevel(27);

    /// A writer adds many protection groups, and records many created segments, in one request: the metadata service's
    /// `Request::AddGroups` and `MarkCopies`, and the commands with these names.
    pub const GROUP_BATCHES: FeatureLevel = FeatureLevel(28);

    /// A volume has publications, subscriptions or replication slots. Only engines read them, and older engines refuse the volume
    /// based on its control page.
    pub const LOGICAL_REPLICATION: FeatureLevel = FeatureLevel(29);

    /// The metadata group stores endpoints, expiry times and protection: the metadata service's `Request::ManageVolume`,
    /// `ManagedVolumes` and `WakeEndpoint`, and the command `ManageVolume`. Only the metadata members must support it.
    pub const ENDPOINTS: FeatureLevel = FeatureLevel(30);

    /// A volume has prepared transactions, range types, virtual generated columns, or the privileges of PostgreSQL 16 and 17. Only
    /// engines read them, and older engines refuse the volume based on its control page.
    pub const PREPARED_TRANSACTIONS: FeatureLevel = FeatureLevel(31);

    /// A volume has GiST or vector indexes, text search configurations, or an extension such as `vector` or `ltree`. Only engines read
    /// them, and older engines refuse the volume based on its control page.
    pub const EXTENSIONS: FeatureLevel = FeatureLevel(32);

    /// A cluster can recover from permanent losses and from state that went backwards: the messages, commands
    /// and records of formats 22 and 23.
    pub const DISASTER_RECOVERY: FeatureLevel = FeatureLevel(33);

    /// Storage costs follow what changed instead of the size of a volume: the messages, commands and files of
    /// format 24.
    pub const LARGE_VOLUMES: FeatureLevel = FeatureLevel(34);

    /// Tables stay small as they age: the pages, rows and index keys of format 25. Only engines read them, and
    /// older engines refuse the volume based on its control page.
    pub const AGING: FeatureLevel = FeatureLevel(35);

    /// Schema changes run beside traffic: the catalog entries of format 26. Only engines read them, and older
    /// engines refuse the volume based on its control page.
    pub const ONLINE_DDL: FeatureLevel = FeatureLevel(36);

    /// Text search indexes serve prefixes: the index keys of format 27. Only engines read them, and older engines
    /// refuse the volume based on its control page.
    pub const PREFIX_SEARCH: FeatureLevel = FeatureLevel(37);

    /// Foreign tables, and extensions from SQL scripts: the catalog objects of format 28. Only engines read them, and
    /// older engines refuse the volume based on its control page.
    pub const FOREIGN_DATA: FeatureLevel = FeatureLevel(38);

    /// The registries of format 29: the metadata group stores the processes that should run, and storage nodes keep the log that a
    /// restore point needs from a volume's copy. Engines also know the foreign partitions of format 30.
    pub const REGISTRIES: FeatureLevel = FeatureLevel(39);

    /// The feature level of this build: the highest level defined in this module.
    pub const CURRENT: FeatureLevel = FeatureLevel::REGISTRIES;

    /// Whether a build of this level supports `feature`.
    #[must_use]
    pub const fn supports(self, feature: Feature) -> bool {
        self.0 >= feature.level().0
    }

    /// Whether this is level 0, which supports no feature. Serialization uses this to omit the field.
    #[must_use]
    pub const fn is_zero(&self) -> bool {
        self.0 == 0
    }
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FeatureLevel`")]
pub use self::FeatureLevel as Level;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_knows_its_own_features_and_a_silent_one_none() {
        assert!(
            FeatureLevel::CURRENT.supports(Feature::HeavyLoad)
                && FeatureLevel::CURRENT.supports(Feature::ClusterLevel)
        );
        assert!(!FeatureLevel::default().supports(Feature::ClusterLevel));
        assert!(
            FeatureLevel(u16::MAX).supports(Feature::HeavyLoad),
            "a later build knows what this one does"
        );
    }
}
