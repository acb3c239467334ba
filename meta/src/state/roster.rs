//! The requested membership of the metadata group. [`crate::reconfiguration`] brings the Raft group in line with it.
//!
//! Invariants:
//! - Only one change is in progress at a time.
//! - A member id is bound to one data folder permanently, before the member may vote. Another folder under that id would lack its
//!   votes.
//! - A removed member stays on record as removed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::Feature;

use super::nodes::check_name;
use super::{Applied, MetaState};
use crate::{MetaError, Result};

/// The pending and past membership changes of the metadata group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MembershipChanges {
    /// The members that are to become voters, each with the member that it replaces, if any.
    pub joining: BTreeMap<u64, Option<u64>>,
    /// The members that are to be removed.
    pub leaving: BTreeSet<u64>,
    /// The addresses of members that joined or moved after the group was formed.
    pub addresses: BTreeMap<u64, SocketAddr>,
    /// The removed members, with the UUIDs of their data folders if known.
    pub removed: BTreeMap<u64, Option<String>>,
}

impl MembershipChanges {
    /// Whether the membership has never changed, so that serialization can omit this value.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == MembershipChanges::default()
    }

    /// Describes the change in progress, if there is one.
    #[must_use]
    pub fn describe_pending_change(&self) -> Option<String> {
        let joining = self.joining.iter().next().map(|(id, replaces)| match replaces {
            Some(old) => format!("member {id} is taking the place of member {old}"),
            None => format!("member {id} is joining"),
        });
        joining.or_else(|| self.leaving.first().map(|id| format!("member {id} is leaving")))
    }
}

impl MetaState {
    /// Starts adding a member. `replaces` is removed once the new member is a voter.
    pub(super) fn add_member(
        &mut self,
        id: u64,
        uuid: &str,
        addr: SocketAddr,
        replaces: Option<u64>,
    ) -> Result<Applied> {
        check_name("uuid", uuid)?;
        if self.roster.joining.get(&id) == Some(&replaces)
            && self.members.get(&id).is_some_and(|known| known == uuid)
        {
            return Ok(Applied::Done);
        }
        self.check_settled()?;
        if self.members.contains_key(&id) || self.roster.removed.contains_key(&id) {
            return Err(MetaError::refused(format!(
                "{id} is, or was, another member's number, and numbers cannot be reused; nothing was changed. Give the new member a number \
                 of its own"
            )));
        }
        self.members.insert(id, uuid.to_owned());
        self.roster.addresses.insert(id, addr);
        self.roster.joining.insert(id, replaces);
        self.raise_for_members()
    }

    /// Starts removing a member. If the member is still joining, its addition is cancelled.
    pub(super) fn remove_member(&mut self, id: u64) -> Result<Applied> {
        if self.roster.removed.contains_key(&id) || self.roster.leaving.contains(&id) {
            return Ok(Applied::Done);
        }
        if self.roster.joining.remove(&id).is_none() {
            self.check_settled()?;
        }
        self.roster.leaving.insert(id);
        self.raise_for_members()
    }

    /// Records a member's new address.
    pub(super) fn member_moved(&mut self, id: u64, uuid: &str, addr: SocketAddr) -> Result<Applied> {
        if self.members.get(&id).is_none_or(|known| known != uuid) {
            return Err(MetaError::refused(format!(
                "the data folder {uuid} does not belong to metadata member {id}: nothing was changed"
            )));
        }
        self.roster.addresses.insert(id, addr);
        self.raise_for_members()
    }

    /// Completes the pending changes, now that the Raft group consists of `members`.
    pub(super) fn members_settled(&mut self, members: &BTreeSet<u64>) -> Result<Applied> {
        let joined: Vec<(u64, Option<u64>)> = self
            .roster
            .joining
            .iter()
            .filter(|(id, _)| members.contains(id))
            .map(|(a, b)| (*a, *b))
            .collect();
        let mut left: BTreeSet<u64> = self.roster.leaving.difference(members).copied().collect();
        for (id, replaces) in joined {
            self.roster.joining.remove(&id);
            left.extend(replaces.filter(|old| !members.contains(old)));
        }
        for id in left {
            self.roster.leaving.remove(&id);
            self.roster.addresses.remove(&id);
            let uuid = self.members.remove(&id);
            self.roster.removed.insert(id, uuid);
        }
        self.raise_for_members()
    }

    fn check_settled(&self) -> Result<()> {
        match self.roster.describe_pending_change() {
            Some(pending) => Err(MetaError::refused(format!(
                "{pending}, and only one membership change can run at a time; nothing was changed. `sextant meta list` shows the progress"
            ))),
            None => Ok(()),
        }
    }

    fn raise_for_members(&mut self) -> Result<Applied> {
        self.members_level = self.members_level.max(Feature::MetaMembers.level());
        Ok(Applied::Done)
    }
}
