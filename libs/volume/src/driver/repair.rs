//! Restores a write quorum from a read quorum while a volume is being opened (protocol.md, "Repair from a
//! read quorum").
//!
//! Invariant: an opening that reached no write quorum of some group never serves. It only finishes the
//! replacements that it has brought up to date, and the volume is opened again with the new members.

use sextant_meta::Replacement;

use super::members::Step;
use super::state::Core;
use crate::quorum::{MemberSet, Quorum};
use crate::recovery::Recovery;

impl Core {
    /// Lets the groups that hold up an opening count on their successors and stale members. Returns whether
    /// the opening now waits only for such copies to catch up.
    pub(super) fn allow_repairs(&self, recovery: &mut Recovery) -> bool {
        let (mut repairs, mut can_finish) = (false, true);
        for index in recovery.pending_groups() {
            let group = &self.groups[index];
            let is_connected = |member: &usize| self.nodes[group.members[*member].node].is_ready();
            let connected: MemberSet = group.membership.members().filter(is_connected).collect();
            let stale: MemberSet =
                connected.iter().filter(|member| group.members[*member].is_stale).collect();
            let mut quorum = group.membership.write_or_repair_quorum();
            can_finish &= quorum.is_met_by(connected);
            if recovery.is_finishing() && self.finishable(recovery, index).is_some() {
                let holders = recovery.holders_of(index);
                quorum = Quorum::AtLeast { needed: holders.len(), of: holders };
            }
            if !stale.is_empty() || !group.membership.replacements().is_empty() {
                repairs = true;
                recovery.relax(index, quorum, stale);
            }
        }
        repairs && can_finish && recovery.is_finishing()
    }

    /// Returns a replacement that can be finished, once the VDL is decided. Its successor must have the log.
    /// Other tail segments need only be fenced, because they may be unable to catch up while a lost full
    /// segment is a member.
    fn finishable(&self, recovery: &Recovery, index: usize) -> Option<&Replacement> {
        let (group, holders) = (&self.groups[index], recovery.holders_of(index));
        let counts = |member: &usize| holders.contains(*member) || !group.members[*member].kind.is_full();
        let counted: MemberSet = recovery.aligned_of(index).iter().filter(counts).collect();
        let has_log = |node| group.membership.index_of(node).is_some_and(|member| holders.contains(member));
        group.membership.finishable_by(counted).find(|replacement| has_log(replacement.new))
    }

    /// Returns the steps that give a write quorum to the groups in which a completed recovery reached none,
    /// or `None` if it reached one in every group. The steps come in two rounds.
    pub(super) fn repair_steps(&self, recovery: &Recovery) -> Option<[Vec<Step>; 2]> {
        let mut steps: Option<[Vec<Step>; 2]> = None;
        for (index, group) in self.groups.iter().enumerate() {
            let holders = recovery.holders_of(index);
            if group.membership.quorums().write.is_met_by(holders) {
                continue;
            }
            let [first, second] = steps.get_or_insert_default();
            if let Some(ready) = self.finishable(recovery, index) {
                let (pg, membership) = (group.segment.pg, group.membership.epoch());
                first.push(Step::MarkHydrated { pg, new: ready.new });
                second.push(Step::Finish { pg, membership, pair: (ready.old, ready.new) });
            }
        }
        steps
    }
}
