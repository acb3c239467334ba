//! Plans Raft membership changes. A pure function compares the current members with the requested ones
//! ([`crate::state::MembershipChanges`]) and returns the next step. The leader calls it repeatedly, so a new
//! leader finishes a change that its predecessor left incomplete.
//!
//! Invariants:
//! - A new member votes only once it has the log, and the member that it replaces votes until then.
//! - No step leaves the group without a live majority.
//! - A leader that is being removed transfers leadership first.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeSet;

use crate::state::MembershipChanges;

/// The leader's view of the Raft group's membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MembershipStatus {
    pub(crate) leader: u64,
    /// The voters. During a Raft joint configuration, this includes both the old and the new voters.
    pub(crate) voters: BTreeSet<u64>,
    /// The members that receive the log but do not vote.
    pub(crate) learners: BTreeSet<u64>,
    /// Whether the group is in a joint configuration, that is, a change of voters is unfinished.
    pub(crate) is_joint: bool,
    /// The members that have nearly all of the log.
    pub(crate) up_to_date: BTreeSet<u64>,
    /// The members that acknowledged the log recently, including the leader.
    pub(crate) alive: BTreeSet<u64>,
}

/// One step of a Raft membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Finish the change of voters that is in progress.
    Finish,
    /// Add a joining member as a learner, so that it receives the log.
    AddLearner(u64),
    /// Promote `new` to voter, replacing `old` if given.
    PromoteToVoter { new: u64, old: Option<u64> },
    /// Transfer leadership to this member.
    HandOver(u64),
    /// Remove this member.
    Drop(u64),
    /// The membership is as requested; record that the change is complete.
    RecordComplete,
}

/// Returns the next step, if one can be taken now.
pub(crate) fn next_step(roster: &MembershipChanges, group: &MembershipStatus) -> Option<Step> {
    roster.describe_pending_change()?;
    if group.is_joint {
        return Some(Step::Finish);
    }
    for (new, old) in &roster.joining {
        let old = old.filter(|old| group.voters.contains(old));
        if group.voters.contains(new) && old.is_none() {
            continue;
        }
        if !group.voters.contains(new) && !group.learners.contains(new) {
            return Some(Step::AddLearner(*new));
        }
        if !group.up_to_date.contains(new) || !group.alive.contains(new) {
            return None;
        }
        let after = voters_after(&group.voters, Some(*new), old);
        return step_if_safe(group, &after, old, Step::PromoteToVoter { new: *new, old });
    }
    for old in &roster.leaving {
        if group.learners.contains(old) {
            return Some(Step::Drop(*old));
        }
        if group.voters.contains(old) {
            let after = voters_after(&group.voters, None, Some(*old));
            return step_if_safe(group, &after, Some(*old), Step::Drop(*old));
        }
    }
    Some(Step::RecordComplete)
}

/// Returns the voters after adding `new` and removing `old`.
pub(crate) fn voters_after(voters: &BTreeSet<u64>, new: Option<u64>, old: Option<u64>) -> BTreeSet<u64> {
    voters.iter().copied().chain(new).filter(|id| Some(*id) != old).collect()
}

/// Whether a majority of `voters` is alive.
pub(crate) fn has_quorum(voters: &BTreeSet<u64>, alive: &BTreeSet<u64>) -> bool {
    tolerated_failures(voters, alive).is_some()
}

/// Returns how many more voters may fail without losing the quorum, or `None` if it is already lost.
pub(crate) fn tolerated_failures(voters: &BTreeSet<u64>, alive: &BTreeSet<u64>) -> Option<usize> {
    voters.intersection(alive).count().checked_sub(voters.len() / 2 + 1)
}

/// Returns `step` if a majority of the resulting voters (`after`) is alive. If the member being removed
/// (`leaves`) is the leader, returns a leadership transfer instead.
fn step_if_safe(
    group: &MembershipStatus,
    after: &BTreeSet<u64>,
    leaves: Option<u64>,
    step: Step,
) -> Option<Step> {
    if !has_quorum(after, &group.alive) {
        return None;
    }
    if leaves != Some(group.leader) {
        return Some(step);
    }
    let stays =
        |id: &&u64| **id != group.leader && group.alive.contains(*id) && group.up_to_date.contains(*id);
    group.voters.iter().find(stays).map(|id| Step::HandOver(*id))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(ids: &[u64]) -> BTreeSet<u64> {
        ids.iter().copied().collect()
    }

    /// A simulated Raft group that applies the steps, and the requested membership that it should reach.
    struct Play {
        roster: MembershipChanges,
        group: MembershipStatus,
    }

    impl Play {
        fn new(voters: &[u64], leader: u64) -> Play {
            let all = ids(&[1, 2, 3, 4, 5]);
            let group = MembershipStatus {
                leader,
                voters: ids(voters),
                alive: all.clone(),
                up_to_date: all,
                ..MembershipStatus::default()
            };
            Play { roster: MembershipChanges::default(), group }
        }

        fn run(&mut self) -> Vec<Step> {
            let mut steps = Vec::new();
            while let Some(step) = next_step(&self.roster, &self.group) {
                assert!(steps.len() < 10, "it ends: {steps:?}");
                steps.push(step);
                let MembershipStatus { voters, learners, leader, .. } = &mut self.group;
                match step {
                    Step::Finish => self.group.is_joint = false,
                    Step::AddLearner(new) => _ = learners.insert(new),
                    Step::PromoteToVoter { new, old } => {
                        learners.remove(&new);
                        *voters = voters_after(voters, Some(new), old);
                    }
                    Step::HandOver(to) => *leader = to,
                    Step::Drop(old) => {
                        learners.remove(&old);
                        voters.remove(&old);
                    }
                    Step::RecordComplete => self.roster = MembershipChanges::default(),
                }
                assert!(has_quorum(&self.group.voters, &self.group.alive));
            }
            steps
        }
    }

    #[test]
    fn a_member_takes_the_place_of_a_lost_one_in_one_change_of_votes() {
        let mut play = Play::new(&[1, 2, 3], 1);
        play.roster.joining.insert(4, Some(2));
        play.group.alive.remove(&2);
        assert_eq!(
            play.run(),
            [Step::AddLearner(4), Step::PromoteToVoter { new: 4, old: Some(2) }, Step::RecordComplete]
        );
        assert_eq!(play.group.voters, ids(&[1, 3, 4]));
    }

    #[test]
    fn a_leader_that_leaves_hands_over_first() {
        let mut play = Play::new(&[1, 2, 3], 1);
        play.roster.leaving.insert(1);
        assert_eq!(play.run(), [Step::HandOver(2), Step::Drop(1), Step::RecordComplete]);
        let mut play = Play::new(&[1, 2, 3], 2);
        play.roster.joining.insert(4, Some(2));
        assert_eq!(play.run()[1..3], [Step::HandOver(1), Step::PromoteToVoter { new: 4, old: Some(2) }]);
    }

    #[test]
    fn nobody_leaves_whom_the_rest_needs_and_who_lacks_log_does_not_vote() {
        let mut play = Play::new(&[1, 2, 3], 1);
        play.group.alive.remove(&3);
        play.roster.leaving.insert(2);
        assert_eq!(play.run(), []);
        play.group.alive.insert(3);
        assert_eq!(play.run(), [Step::Drop(2), Step::RecordComplete]);
        let mut play = Play::new(&[1, 2, 3], 1);
        play.group.up_to_date.remove(&4);
        play.roster.joining.insert(4, None);
        assert_eq!(play.run(), [Step::AddLearner(4)]);
    }

    #[test]
    fn what_a_dead_leader_began_is_finished() {
        let mut play = Play::new(&[1, 2, 3, 4], 3);
        play.group.is_joint = true;
        play.roster.joining.insert(4, None);
        assert_eq!(play.run(), [Step::Finish, Step::RecordComplete]);
        assert_eq!(next_step(&MembershipChanges::default(), &play.group), None, "nothing is wanted");
    }

    #[test]
    fn how_many_may_fail_is_counted_over_those_that_live() {
        let (three, all) = (ids(&[1, 2, 3]), ids(&[1, 2, 3]));
        assert_eq!(tolerated_failures(&three, &all), Some(1));
        assert_eq!(tolerated_failures(&three, &ids(&[1, 2])), Some(0));
        assert_eq!(tolerated_failures(&ids(&[1, 2]), &ids(&[1])), None);
    }
}
