//! The membership of the Raft group: the members, their replication lag, and the steps that change them ([`crate::reconfiguration`]).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use openraft::{BasicNode, ChangeMembers};

use super::Group;
use super::group::WAIT;
use crate::reconfiguration::{MembershipStatus, Step};
use crate::{MetaError, MetaMember, Result};

/// The maximum number of log entries by which a member may lag and still count as up to date.
const BEHIND_MAX: u64 = 100;

/// A member of the Raft configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RaftMember {
    /// The member's most likely address.
    pub(crate) addr: SocketAddr,
    pub(crate) is_voter: bool,
    /// The number of log entries by which the member lags. Known only at the leader.
    pub(crate) lag_entries: Option<u64>,
}

impl Group {
    /// Returns the members by id. The result is empty until the group is formed and this member has been added to it.
    pub(crate) fn members(&self) -> BTreeMap<u64, RaftMember> {
        let metrics = self.metrics();
        let voters: BTreeSet<u64> = metrics.membership_config.voter_ids().collect();
        let last = metrics.last_log_index.unwrap_or(0);
        let lacks = |id: &u64| {
            let matched = metrics.replication.as_ref()?.get(id)?.as_ref().map_or(0, |matched| matched.index);
            Some(last.saturating_sub(matched))
        };
        let member = |(id, node): (&u64, &BasicNode)| {
            let addr = self.directory.addresses(*id, Some(&node.addr)).first().copied()?;
            Some((*id, RaftMember { addr, is_voter: voters.contains(id), lag_entries: lacks(id) }))
        };
        metrics.membership_config.nodes().filter_map(member).collect()
    }

    /// Returns the group's current membership in the form that [`crate::reconfiguration`] needs.
    pub(crate) fn membership_status(&self) -> MembershipStatus {
        let members = self.members();
        let those = |wanted: &dyn Fn(u64, &RaftMember) -> bool| {
            members
                .iter()
                .filter(|(id, member)| wanted(**id, member))
                .map(|(id, _)| *id)
                .collect::<BTreeSet<u64>>()
        };
        MembershipStatus {
            leader: self.id,
            voters: those(&|_, member| member.is_voter),
            learners: those(&|_, member| !member.is_voter),
            is_joint: self.metrics().membership_config.membership().get_joint_config().len() > 1,
            up_to_date: those(&|id, member| {
                id == self.id || member.lag_entries.is_some_and(|lacks| lacks <= BEHIND_MAX)
            }),
            alive: those(&|id, _| self.silence(id) < MetaMember::COUNTED_FOR),
        }
    }

    /// Performs one step of a membership change. [`Step::RecordComplete`] is left to the state machine.
    pub(crate) async fn take_step(&self, step: Step) -> Result<()> {
        // `retain` is false for removals, so that a removed voter does not stay on as a learner.
        let (change, retain) = match step {
            Step::Finish => (ChangeMembers::AddVoterIds(BTreeSet::new()), false),
            Step::AddLearner(id) => {
                let addresses = self.directory.addresses(id, None);
                let addr = addresses
                    .first()
                    .ok_or_else(|| MetaError::refused(format!("member {id} has no address")))?;
                (ChangeMembers::AddNodes(BTreeMap::from([(id, BasicNode::new(addr))])), true)
            }
            Step::PromoteToVoter { new, old } => {
                let voters =
                    crate::reconfiguration::voters_after(&self.membership_status().voters, Some(new), old);
                (ChangeMembers::ReplaceAllVoters(voters), false)
            }
            Step::Drop(id) if self.membership_status().voters.contains(&id) => {
                (ChangeMembers::RemoveVoters(BTreeSet::from([id])), false)
            }
            Step::Drop(id) => (ChangeMembers::RemoveNodes(BTreeSet::from([id])), false),
            Step::HandOver(to) => {
                return self.raft.trigger().transfer_leader(to).await.map_err(MetaError::unavailable);
            }
            Step::RecordComplete => return Ok(()),
        };
        self.change(change, retain).await
    }

    /// Submits a membership change to Raft. If it times out halfway, the next step finishes it.
    async fn change(&self, change: ChangeMembers<u64, BasicNode>, retain: bool) -> Result<()> {
        match tokio::time::timeout(WAIT, self.raft.change_membership(change, retain)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(self.write_error(error)),
            Err(_) => Err(MetaError::unavailable("no quorum of the metadata group answered in time")),
        }
    }
}
