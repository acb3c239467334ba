//! A writer's view of one protection group's members during changes (P18 section 4.1). This pure state machine derives the quorums
//! from the metadata service's updates and the epochs that segments have recorded.
//!
//! A writer that learns of a newer membership immediately uses the newer epoch in all requests. Until a write quorum of the newer
//! membership has recorded it, both the old *and* the new quorums apply. After that only the new ones do.
//!
//! Invariants:
//! - the quorums in use are never weaker than the newest recorded quorum;
//! - the old quorums are dropped only after a write quorum of the new membership has recorded its epoch.
//!   Those segments reject older epochs, and quorums of consecutive epochs intersect, so a writer with the
//!   old membership can no longer reach a quorum;
//! - a member keeps its index while it is a member, so that calls in flight stay valid. An index is reused only when no quorum
//!   refers to it and no task uses it.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use sextant_meta::{PgInfo, Replacement};
use sextant_redo::{MembershipEpoch, NodeId};

use crate::quorum::{MAX_MEMBERS, MemberSet, Quorum, QuorumSet, repair_quorum};

#[derive(Debug, Clone)]
struct Slot {
    node: NodeId,
    /// Whether the node is currently a member.
    present: bool,
    /// The latest membership epoch that the segment has reported as recorded.
    recorded: MembershipEpoch,
}

/// A writer's view of one protection group's members and quorums.
#[derive(Debug, Clone)]
pub struct Membership {
    epoch: MembershipEpoch,
    slots: Vec<Slot>,
    replacements: Vec<Replacement>,
    /// The quorums currently in effect.
    quorums: QuorumSet,
    /// The quorums that take effect once their write quorum has recorded the new epoch.
    next: Option<QuorumSet>,
    /// The [`repair_quorum`] of each of `replacements`.
    repairs: Vec<Quorum>,
}

/// The members that joined and left in a newer membership.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MembershipChange {
    /// The indices of new members. An index may have belonged to another member before.
    pub joined: Vec<usize>,
    /// Indices of former members.
    pub left: Vec<usize>,
}

impl Membership {
    /// Creates the initial membership when a volume is opened. Recovery then records its epoch at a write
    /// quorum.
    #[must_use]
    pub fn new(info: &PgInfo) -> Membership {
        let slot = |member: &sextant_meta::Member| Slot {
            node: member.node,
            present: true,
            recorded: MembershipEpoch(0),
        };
        let mut membership = Membership {
            epoch: info.membership,
            slots: info.members.iter().map(slot).collect(),
            replacements: info.replacements.clone(),
            quorums: QuorumSet::four_of_six(),
            next: None,
            repairs: Vec::new(),
        };
        membership.quorums = membership.quorums_of(info);
        membership.repairs = membership.repairs_of(info);
        membership
    }

    fn quorums_of(&self, info: &PgInfo) -> QuorumSet {
        QuorumSet::for_group(info, |node| self.index_of(node).unwrap_or(MAX_MEMBERS - 1))
    }

    fn repairs_of(&self, info: &PgInfo) -> Vec<Quorum> {
        let index = |node| self.index_of(node).unwrap_or(MAX_MEMBERS - 1);
        info.replacements.iter().map(|replacement| repair_quorum(info, replacement, index)).collect()
    }

    /// Returns the members that either form a write quorum or suffice to finish some replacement.
    pub(crate) fn write_or_repair_quorum(&self) -> Quorum {
        Quorum::Any(self.repairs.iter().chain([&self.quorums.write]).cloned().collect())
    }

    /// Returns the replacements that `members` suffice to finish.
    pub(crate) fn finishable_by(&self, members: MemberSet) -> impl Iterator<Item = &Replacement> {
        self.replacements.iter().zip(&self.repairs).filter_map(move |(replacement, quorum)| {
            let has_successor = members.contains(self.index_of(replacement.new)?);
            (has_successor && quorum.is_met_by(members)).then_some(replacement)
        })
    }

    /// Returns the members whose segments have recorded the latest membership epoch.
    pub(crate) fn members_with_epoch(&self) -> MemberSet {
        self.members().filter(|member| self.has_recorded(*member)).collect()
    }

    /// Adopts a newer membership. `busy` reports which indices a task still uses. Returns `None` if the membership is not newer,
    /// or if no index is free for a new member, in which case the caller should retry later.
    pub fn update(&mut self, info: &PgInfo, busy: impl Fn(usize) -> bool) -> Option<MembershipChange> {
        if info.membership == self.epoch {
            // The epoch is unchanged, but update the replacements anyway: a new copy may have caught up
            // (become hydrated).
            self.replacements.clone_from(&info.replacements);
        }
        if info.membership <= self.epoch {
            return None;
        }
        let is_member = |node: NodeId| info.members.iter().any(|member| member.node == node);
        let mut slots = self.slots.clone();
        let mut change = MembershipChange::default();
        for (index, slot) in slots.iter_mut().enumerate().filter(|(_, slot)| slot.present) {
            if !is_member(slot.node) {
                slot.present = false;
                change.left.push(index);
            }
        }
        let counted = self.quorums.members();
        for member in &info.members {
            if slots.iter().any(|slot| slot.present && slot.node == member.node) {
                continue;
            }
            let slot = Slot { node: member.node, present: true, recorded: MembershipEpoch(0) };
            let free = |index: &usize| !slots[*index].present && !counted.contains(*index) && !busy(*index);
            let index = match (0..slots.len()).find(free) {
                Some(index) => {
                    slots[index] = slot;
                    index
                }
                None if slots.len() < MAX_MEMBERS => {
                    slots.push(slot);
                    slots.len() - 1
                }
                None => return None,
            };
            change.joined.push(index);
        }
        self.slots = slots;
        self.epoch = info.membership;
        self.replacements.clone_from(&info.replacements);
        let next = self.quorums_of(info);
        self.quorums = self.quorums.and(&next);
        self.next = Some(next);
        self.repairs = self.repairs_of(info);
        Some(change)
    }

    /// Notes that a member's segment has durably recorded a membership epoch. Returns whether the quorums changed.
    pub fn mark_epoch_recorded(&mut self, member: usize, epoch: MembershipEpoch) -> bool {
        let slot = &mut self.slots[member];
        slot.recorded = slot.recorded.max(epoch);
        let told = self.members_with_epoch();
        match self.next.take_if(|next| next.write.is_met_by(told)) {
            Some(next) => {
                self.quorums = next;
                true
            }
            None => false,
        }
    }

    /// Returns the latest known membership epoch, which is sent with every request.
    #[must_use]
    pub fn epoch(&self) -> MembershipEpoch {
        self.epoch
    }

    /// Returns the quorums currently in effect.
    #[must_use]
    pub fn quorums(&self) -> &QuorumSet {
        &self.quorums
    }

    /// Whether a write quorum has recorded the latest membership.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.next.is_none()
    }

    /// Whether the member's segment has recorded the latest membership epoch.
    #[must_use]
    pub fn has_recorded(&self, index: usize) -> bool {
        self.slots.get(index).is_some_and(|slot| slot.recorded >= self.epoch)
    }

    /// Returns the indices of the current members.
    pub fn members(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.slots.len()).filter(|index| self.slots[*index].present)
    }

    /// Whether `index` belongs to a current member.
    #[must_use]
    pub fn is_member(&self, index: usize) -> bool {
        self.slots.get(index).is_some_and(|slot| slot.present)
    }

    /// Returns the index of the member on `node`.
    #[must_use]
    pub fn index_of(&self, node: NodeId) -> Option<usize> {
        self.slots.iter().position(|slot| slot.present && slot.node == node)
    }

    /// Returns one more than the highest index ever used.
    #[must_use]
    pub fn index_count(&self) -> usize {
        self.slots.len()
    }

    /// Returns the replacements in progress.
    #[must_use]
    pub fn replacements(&self) -> &[Replacement] {
        &self.replacements
    }
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MembershipChange`")]
pub use self::MembershipChange as Change;
