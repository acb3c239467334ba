//! Restores a write quorum from a read quorum while a volume is being opened (protocol.md, "Repair from a
//! read quorum").
//!
//! Invariant: an opening that reached no write quorum of some group never serves. It only finishes the
//! replacements that it has brought up to date, and the volume is opened again with the new members.

use super::members::Step;
use super::state::Core;
use crate::quorum::MemberSet;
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
            let quorum = group.membership.write_or_repair_quorum();
            can_finish &= quorum.is_met_by(connected);
            if !stale.is_empty() || !group.membership.replacements().is_empty() {
                repairs = true;
                recovery.relax(index, quorum, stale);
            }
        }
        repairs && can_finish && recovery.is_finishing()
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
            if let Some(ready) = group.membership.finishable_by(holders).next() {
                let (pg, membership) = (group.segment.pg, group.membership.epoch());
                first.push(Step::MarkHydrated { pg, new: ready.new });
                second.push(Step::Finish { pg, membership, pair: (ready.old, ready.new) });
            }
        }
        steps
    }
}
