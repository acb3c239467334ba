//! The record of which protection groups of a volume are archived, and how far. It is stored outside the groups' folders, so that
//! a reader can tell a group that was never written from one whose objects are lost.

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, Lsn, PgId, VolumeId};

use super::VersionedDocument;
use super::document::{self, DocumentFault};
use crate::name::{ObjectName, volume_folder};

const EXTENTS_FORMAT: u32 = 1;

/// The LSN range in which a group has archived log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupExtent {
    pub(crate) pg: PgId,
    /// The group has no record at or below this LSN.
    pub(crate) from: Lsn,
    /// The LSN up to which the group's log is archived.
    pub(crate) to: Lsn,
}

/// The archive document that lists the archived groups of a volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupExtents {
    format: u32,
    /// The groups that are not listed have no record at or below this LSN.
    whole: Lsn,
    /// The groups, sorted by number.
    groups: Vec<GroupExtent>,
}

impl GroupExtents {
    /// Returns a document without groups, for a volume whose log begins above `beginning`.
    pub(crate) fn new(beginning: Lsn) -> GroupExtents {
        GroupExtents { format: EXTENTS_FORMAT, whole: beginning, groups: Vec::new() }
    }

    pub(crate) fn get(&self, pg: PgId) -> Option<&GroupExtent> {
        self.groups.binary_search_by_key(&pg, |group| group.pg).ok().map(|at| &self.groups[at])
    }

    pub(crate) fn last_group(&self) -> Option<PgId> {
        self.groups.last().map(|group| group.pg)
    }

    /// Records each group's archived LSN. `whole` is the LSN up to which all groups were archived at that
    /// time. Recorded ranges never shrink, so a group stays listed even if its objects are lost.
    pub(crate) fn extend(&mut self, archived: impl Iterator<Item = (PgId, Lsn)>, whole: Lsn) {
        for (pg, to) in archived {
            match self.groups.binary_search_by_key(&pg, |group| group.pg) {
                Ok(at) => self.groups[at].to = self.groups[at].to.max(to),
                Err(at) => self.groups.insert(at, GroupExtent { pg, from: self.whole.min(to), to }),
            }
        }
        self.whole = self.whole.max(whole);
    }
}

impl VersionedDocument for GroupExtents {
    type Of = (ClusterId, VolumeId);

    fn folder((cluster, volume): &Self::Of) -> String {
        volume_folder(*cluster, *volume)
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::Groups { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        document::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<GroupExtents, DocumentFault> {
        document::decode(bytes, EXTENTS_FORMAT)
    }
}
