//! What a build knows, so that builds of different age run side by side.
//!
//! Every [`crate::frame`] carries its sender's [`Level`]. Builds from before there were levels send zero, so a process that
//! says nothing counts as the oldest one.
//!
//! A new message, field, Raft command or stored format is one more [`Feature`], used only where every reader knows it:
//!
//! | what is new | when it may be used |
//! | --- | --- |
//! | a message, or a field of one, between two processes | the other process's frames say that it knows the feature |
//! | anything stored or passed on: Raft commands, log records, page contents | the cluster's level has reached the feature (`sextant_meta::MetaClient::adopt`) |

use std::fmt;

use serde::{Deserialize, Serialize};

/// Something that builds of a lower level do not know. Its number is the level that knows it; numbers are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u16)]
pub enum Feature {
    /// The metadata group agrees on a level for the whole cluster: `Request::Adopt` and `Command::RaiseLevel`.
    ClusterLevel = 1,
    /// Storage nodes tell the metadata group which process they are, so that two with copies of one data folder are told
    /// apart: `process` in `Request::RegisterNode` and `Request::Heartbeat`, and the answer `Reply::Heard`.
    NodeProcess = 2,
    /// A metadata member gives another one a copy of its state: `Request::State`.
    StateCopy = 3,
    /// A writer confirms that it knows a protection group's members, so that a node that left may return under the same
    /// writer: `Request::MembersKnown` and the command of that name.
    MembersKnown = 4,
    /// The metadata group keeps a history of events: `Request::Events` and the command that records them, which every metadata
    /// member must know and nobody else.
    History = 5,
    /// A storage node says which truncation ranges void nothing in its log any more: `Request::ObsoleteRanges`. An opening forgets
    /// those of which all copies say so.
    ObsoleteRanges = 6,
    /// Engines that want a volume attend at the metadata leader, which chooses one, and a writer hands its volume over on request:
    /// `Request::Attend` and `Request::SwitchOver`, `successor` in `Request::Release` and in the answer to `Request::Renew`.
    Attend = 7,
    /// Whoever leads clients to engines asks which engines there are, and hears at once of another writer: `Request::Engines`.
    Engines = 8,
    /// The metadata group keeps an audit trail: `Request::Audited`, `Request::AuditTrail` and `Request::By`, and the command that keeps
    /// records, which every metadata member must know and nobody else.
    Audit = 9,
    /// Storage nodes say that they encrypt their disks, and volumes lie on such alone: `Request::NodeEncrypts`, `CreateEncrypted` and
    /// `EncryptVolume`, and the commands of these names.
    EncryptedVolumes = 10,
    /// Batches say in which second they were sealed, and the control page which one it is, so that a time can be found in the log.
    /// Builds that do not know it pass over both.
    Seconds = 11,
    /// Volumes may begin as another one was at a point: `origin` of a volume, `Request::CreateBranch` of the metadata service and what
    /// belongs to it. An engine that does not know it would take such a volume for an empty one. Storage nodes archive what they have
    /// when they are asked: `Request::Archive`.
    Branches = 12,
    /// A volume has several databases: page contents that only engines read. Older ones refuse it by its control page.
    Databases = 13,
    /// An operator gives storage nodes up: `Request::DrainNode` and `RemoveNode` of the metadata service and the commands of these names,
    /// which every metadata member must know and nobody else.
    NodesLeave = 14,
    /// Members of the metadata group come and go: `Request::ChangeMembers` and `MemberMoved` of the metadata service and the commands
    /// that belong to them, which every metadata member must know and nobody else.
    MetaMembers = 15,
    /// Storage nodes are away for a while without being replaced: `Request::Maintain` of the metadata service and its command, which every
    /// metadata member must know and nobody else.
    Maintenance = 16,
    /// Storage nodes tell how full their disks are, and the metadata leader where new copies go: `Request::Room` and `Places` of the
    /// metadata service.
    Room = 17,
    /// An operator lets new volumes lie in fewer than three zones: `Request::RequireZones` of the metadata service and its command, which
    /// every metadata member must know and nobody else.
    FewZones = 18,
    /// Volumes follow others in other regions: `region` of a volume, `Request::CreateFollower` and `Region` of the metadata service and
    /// their commands. An engine that does not know it would write to a volume that is another's copy.
    Regions = 19,
    /// Text in a volume is ordered by the rules of languages: keys of indexes that only engines read. Older ones refuse the volume by its
    /// control page.
    Collations = 20,
    /// The metadata group knows which engine has its volume rest until a client comes: `Request::VolumePaused` of the metadata service
    /// and its command, which every metadata member must know and nobody else.
    PausedVolumes = 21,
    /// Several pages of a segment are read by one request: `Request::ReadPages` of storage nodes, whose answer has checksums of its own for
    /// its pages, see [`crate::frame`].
    ReadPages = 22,
    /// A volume has large objects, or others in its catalog that only engines read. Older ones refuse it by its control page.
    LargeObjects = 23,
    /// Volumes that begin as another one was, or follow one, are kept on storage nodes that encrypt from their beginning on: `encrypted` in
    /// `Request::CreateBranch` and `CreateFollower` of the metadata service and in the commands of these names.
    EncryptedBranches = 24,
    /// Storage nodes cut out of leaves what a scan wants: `selection` in `Request::ReadPages`, and `Reply::Excerpts`.
    Excerpts = 25,
    /// Storage nodes tell the metadata leader that a writer still commits (`Request::WriterCommits`), and messages do not grow with the
    /// number of protection groups (`Request::AddGroup`, `Request::MarkCopy`, `Reply::Packed`, packed members for replicas).
    HeavyLoad = 26,
}

impl Feature {
    /// The last one above.
    const NEWEST: Feature = Feature::HeavyLoad;

    /// The lowest level that knows it.
    #[must_use]
    pub const fn level(self) -> Level {
        Level(self as u16)
    }
}

/// What a build knows: every [`Feature`] up to this number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Level(pub u16);

impl Level {
    /// This build's.
    pub const OURS: Level = Feature::NEWEST.level();

    /// Whether a build of this level knows `feature`.
    #[must_use]
    pub const fn knows(self, feature: Feature) -> bool {
        self.0 >= feature.level().0
    }

    /// Level 0, which knows no feature; for serde.
    #[must_use]
    pub const fn is_zero(&self) -> bool {
        self.0 == 0
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_knows_its_own_features_and_a_silent_one_none() {
        assert!(Level::OURS.knows(Feature::NEWEST) && Level::OURS.knows(Feature::ClusterLevel));
        assert!(!Level::default().knows(Feature::ClusterLevel));
        assert!(Level(u16::MAX).knows(Feature::NEWEST), "a later build knows what this one does");
    }
}
