//! The leader's handling of metadata membership changes: an operator's request is validated, recorded, and then carried out step
//! by step ([`crate::reconfiguration`]). Also covers how a member reports a new address and learns that it was removed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::timeout;

use super::Member;
use crate::api::{MemberStatus, Reply};
use crate::raft::{Group, RaftMember};
use crate::reconfiguration::{Step, tolerated_failures, voters_after};
use crate::state::{Command, removed_member_message};
use crate::{MemberChange, MemberChangePlan, MetaError, Result, reconfiguration};

/// The timeout for a joining member to identify itself.
const ANSWER: Duration = Duration::from_secs(2);
/// The interval at which an isolated member checks whether it was removed.
const ASK_AGAIN: Duration = Duration::from_secs(2);

impl Member {
    /// Returns the members' addresses as known locally. Until this member is part of a group, they come from the configuration.
    pub(super) fn peers(&self) -> BTreeMap<u64, SocketAddr> {
        let members = self.group.get().map(Group::members).unwrap_or_default();
        match members.is_empty() {
            true => self.config.peers.clone(),
            false => members.into_iter().map(|(id, member)| (id, self.own_or(id, member.addr))).collect(),
        }
    }

    /// Returns this member's configured address if `id` is this member, and `addr` otherwise.
    fn own_or(&self, id: u64, addr: SocketAddr) -> SocketAddr {
        if id == self.config.id { self.own_address() } else { addr }
    }

    /// Validates a membership change, and records it unless it is a dry run.
    pub(super) async fn change_members(
        &self,
        group: &Group,
        change: MemberChange,
        dry_run: bool,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let plan = plan(&group.members(), &group.membership_status(), &change)?;
        let command = match change {
            MemberChange::Add { id, addr, replaces } => {
                let uuid = self.identify_joining_member(id, addr).await?;
                Command::AddMember { id, uuid, addr, replaces }
            }
            MemberChange::Remove { id } => Command::RemoveMember { id },
        };
        if !dry_run && plan.before != plan.after {
            group.propose(command).await?;
        }
        Ok(Reply::Members(plan))
    }

    /// Checks that the process at `addr` can join as member `id`, and returns the UUID of its data folder.
    async fn identify_joining_member(&self, id: u64, addr: SocketAddr) -> Result<String> {
        let refused = |why: String| Err(MetaError::refused(format!("{why}; nothing was changed")));
        let MemberStatus { id: theirs, cluster, uuid, .. } =
            match timeout(ANSWER, self.client.hello(addr, self.config.id)).await {
                Ok(Ok(hello)) => hello,
                Ok(Err(error)) => {
                    return refused(format!("the new member does not answer: {error}. Start it first"));
                }
                Err(_) => {
                    return refused(format!("no member answers at {addr} within {ANSWER:?}. Start it first"));
                }
            };
        if theirs != id {
            return refused(format!(
                "member {theirs} answers at {addr}, not {id}: see `id` in its configuration"
            ));
        }
        let ours = self.store.read(|state| state.cluster);
        if cluster.is_some() && cluster != ours {
            return refused(format!(
                "the process at {addr} belongs to another cluster: give it an empty data folder, and this group's members in `peer`"
            ));
        }
        match uuid {
            Some(uuid) => Ok(uuid),
            None => refused(format!(
                "the process at {addr} runs a build that cannot join a group: start it with a newer build"
            )),
        }
    }

    /// Performs the next step of a pending membership change.
    pub(super) async fn advance_membership_change(&self, group: &Group) {
        let grouped = group.membership_status();
        let Some(step) = self.store.read(|state| reconfiguration::next_step(&state.roster, &grouped)) else {
            return;
        };
        let done = match step {
            Step::RecordComplete => {
                let members = group.members().into_keys().collect();
                group.propose(Command::MembersSettled { members }).await.map(drop)
            }
            step => group.take_step(step).await,
        };
        match done {
            Ok(()) => tracing::info!(?step, "applied a membership change to the metadata group"),
            Err(error) => {
                tracing::warn!(?step, %error, "the members of the metadata group could not be changed yet")
            }
        }
    }

    /// Reports this member's address to the group, if other members have a different address on record.
    pub(super) async fn announce_address(&self) {
        let own = self.own_address();
        let others: BTreeSet<SocketAddr> =
            self.peers().into_iter().filter(|(id, _)| *id != self.config.id).map(|(_, addr)| addr).collect();
        let told = self.hello_all(others, self.config.id).await;
        // Do not announce an unspecified address, or a loopback address in place of a routable one.
        let is_news = |addr: SocketAddr| {
            addr != own && !own.ip().is_unspecified() && (addr.ip().is_loopback() || !own.ip().is_loopback())
        };
        if !told.iter().any(|(_, hello)| hello.your_addr.is_some_and(is_news)) {
            return;
        }
        match self.client.report_member_moved(self.config.id, &self.folder, own).await {
            Ok(()) => tracing::info!(%own, "the metadata group has recorded this member's new address"),
            Err(error) => {
                tracing::warn!(%own, %error, "the other members have a different address for this member: correct `peer` in their \
                configuration")
            }
        }
    }

    /// Waits until this member learns that it was removed from the group.
    pub(super) async fn wait_until_removed(&self) -> MetaError {
        loop {
            tokio::time::sleep(ASK_AGAIN).await;
            let leads = self.group.get().is_some_and(|group| group.leadership().leads);
            if self.isolation_reason(leads).is_none() {
                continue;
            }
            let others = self.peers().into_iter().chain(self.config.peers.clone());
            let others = others.filter(|(id, _)| *id != self.config.id).map(|(_, addr)| addr).collect();
            if let Err(removed) = self.check_not_removed(&self.hello_all(others, self.config.id).await) {
                return removed;
            }
        }
    }

    /// Fails if any peer reports that this member was removed.
    pub(super) fn check_not_removed(&self, told: &[(SocketAddr, MemberStatus)]) -> Result<()> {
        match told.iter().any(|(_, hello)| hello.you_left) {
            true => Err(MetaError::fatal(removed_member_message(self.config.id))),
            false => Ok(()),
        }
    }
}

/// Computes the effect of a membership change. Fails if the group would lose its quorum, or if the member to remove is unknown.
fn plan(
    members: &BTreeMap<u64, RaftMember>,
    grouped: &reconfiguration::MembershipStatus,
    change: &MemberChange,
) -> Result<MemberChangePlan> {
    let (new, old) = match change {
        MemberChange::Add { id, replaces, .. } => (Some(*id), *replaces),
        MemberChange::Remove { id } => (None, Some(*id)),
    };
    if let Some(unknown) = old.filter(|old| !members.contains_key(old)) {
        return Err(MetaError::refused(format!(
            "there is no metadata member {unknown}; nothing was changed. `sextant meta list` shows them"
        )));
    }
    let before = &grouped.voters;
    let after = voters_after(before, new, old);
    let mut alive = grouped.alive.clone();
    // The new member counts as alive, because it is contacted before anything changes.
    alive.extend(new);
    let silent: Vec<u64> = before.union(&after).filter(|id| !alive.contains(id)).copied().collect();
    let Some(may_fail_after) = tolerated_failures(&after, &alive) else {
        let silent: Vec<String> = silent.iter().map(u64::to_string).collect();
        return Err(MetaError::refused(format!(
            "unresponsive members: {}. \
             Without {} the remaining live members would not form a majority, and no engine could open a volume; nothing was \
             changed. Start the unresponsive ones, or replace them first",
            silent.join(", "),
            old.map_or_else(|| "more".to_owned(), |old| format!("member {old}"))
        )));
    };
    let may_fail_before = tolerated_failures(before, &grouped.alive).unwrap_or_default();
    let [before, after] = [before, &after].map(|ids| ids.iter().copied().collect());
    Ok(MemberChangePlan { before, after, silent, may_fail_before, may_fail_after })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(alive: &[u64]) -> (BTreeMap<u64, RaftMember>, reconfiguration::MembershipStatus) {
        let member = RaftMember { addr: ([10, 0, 0, 1], 5451).into(), is_voter: true, lag_entries: Some(0) };
        let grouped = reconfiguration::MembershipStatus {
            voters: [1, 2, 3].into(),
            alive: alive.iter().copied().collect(),
            ..reconfiguration::MembershipStatus::default()
        };
        ([1, 2, 3].map(|id| (id, member)).into(), grouped)
    }

    fn planned(alive: &[u64], change: MemberChange) -> Result<MemberChangePlan> {
        let (members, grouped) = group(alive);
        plan(&members, &grouped, &change)
    }

    #[test]
    fn what_would_stop_the_group_is_refused() {
        let refused = planned(&[1, 2], MemberChange::Remove { id: 2 }).expect_err("one of two would live");
        assert!(refused.to_string().contains("unresponsive members: 3."), "{refused}");
        let fewer = planned(&[1, 2, 3], MemberChange::Remove { id: 2 }).expect("two of two");
        assert_eq!((fewer.may_fail_before, fewer.may_fail_after), (1, 0));
        assert!(planned(&[1, 2], MemberChange::Remove { id: 3 }).is_ok(), "the lost one may go");
        assert!(planned(&[1, 2, 3], MemberChange::Remove { id: 9 }).is_err());
    }

    #[test]
    fn a_lost_member_can_be_replaced() {
        let addr = ([10, 0, 0, 4], 5451).into();
        let plan =
            planned(&[1, 2], MemberChange::Add { id: 4, addr, replaces: Some(3) }).expect("a majority");
        assert_eq!((plan.after, plan.silent, plan.may_fail_after), (vec![1, 2, 4], vec![3], 1));
    }
}
