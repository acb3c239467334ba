//! Quorums as boolean expressions over member sets (P18 sections 4.1 and 4.2). A group writes to 4 of 6 copies and reads from 3 of 6.
//! If three copies are full and three are tails (log only), the three full ones also form a write quorum, and a read quorum
//! must include a full one. While members are being replaced, these rules must hold for *every* choice between old and new
//! members.
//!
//! P18 lets a read during a change use 3 of 6 of *either* choice, but that does not intersect the previous epoch's writes: with F
//! being replaced by G, {A, B, G} would miss a write to {C, D, E, F}. Reads therefore also need every choice here. This costs
//! nothing, because any three members that are not being replaced satisfy all choices.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use sextant_meta::{PgInfo, Replacement};
use sextant_redo::{Lsn, NodeId, SegmentKind};

/// The number of copies in a group (P17 2.1: V = 6).
pub const COPIES: usize = 6;
/// The number of copies that make a write durable (P17 2.1: Vw = 4).
pub const WRITE_QUORUM: usize = 4;
/// The number of copies that together have all durable log (P17 2.1: Vr = 3).
pub const READ_QUORUM: usize = 3;

/// In a group with log-only (tail) segments, this many full segments also form a write quorum (P18 4.2).
pub const FULL_COPY_QUORUM: usize = 3;

/// The maximum number of members of a group during membership changes.
pub const MAX_MEMBERS: usize = 32;

/// A set of members of one protection group, by their index in its member list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub struct MemberSet(u32);

impl MemberSet {
    /// The empty set.
    pub const EMPTY: MemberSet = MemberSet(0);

    /// Returns the set of members 0 to `n` - 1.
    #[must_use]
    pub fn first_n(n: usize) -> MemberSet {
        MemberSet((1u64 << n.min(MAX_MEMBERS)).wrapping_sub(1) as u32)
    }

    /// Adds `member` to the set.
    pub fn insert(&mut self, member: usize) {
        self.0 |= 1 << member;
    }

    /// Whether the set contains `member`.
    #[must_use]
    pub fn contains(self, member: usize) -> bool {
        member < MAX_MEMBERS && self.0 & 1 << member != 0
    }

    /// Returns the number of members.
    #[must_use]
    pub fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether the set is empty.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the intersection of the two sets.
    #[must_use]
    pub fn intersection(self, other: MemberSet) -> MemberSet {
        MemberSet(self.0 & other.0)
    }

    /// Iterates over the members in ascending order.
    pub fn iter(self) -> impl Iterator<Item = usize> + use<> {
        (0..MAX_MEMBERS - self.0.leading_zeros() as usize).filter(move |m| self.contains(*m))
    }
}

impl FromIterator<usize> for MemberSet {
    fn from_iter<I: IntoIterator<Item = usize>>(members: I) -> MemberSet {
        let mut set = MemberSet::EMPTY;
        members.into_iter().for_each(|m| set.insert(m));
        set
    }
}

/// A condition on which sets of members are sufficient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Quorum {
    /// At least `needed` of the members in `of`.
    AtLeast {
        /// The number of members required.
        needed: usize,
        /// The eligible members.
        of: MemberSet,
    },
    /// All of these quorums must be met.
    All(Vec<Quorum>),
    /// At least one of these quorums must be met.
    Any(Vec<Quorum>),
}

impl Quorum {
    /// Whether the members in `by` satisfy the quorum.
    #[must_use]
    pub fn is_met_by(&self, by: MemberSet) -> bool {
        match self {
            Quorum::AtLeast { needed, of } => by.intersection(*of).len() >= *needed,
            Quorum::All(parts) => parts.iter().all(|q| q.is_met_by(by)),
            Quorum::Any(parts) => parts.iter().any(|q| q.is_met_by(by)),
        }
    }

    /// Returns the highest LSN that a quorum has reached, given each member's SCL.
    #[must_use]
    pub fn quorum_lsn(&self, scls: &[Lsn]) -> Lsn {
        match self {
            Quorum::AtLeast { needed: 0, .. } => Lsn::MAX,
            Quorum::AtLeast { needed, of } => {
                let mut standing = [Lsn::ZERO; MAX_MEMBERS];
                let mut count = 0;
                for (_, scl) in scls.iter().enumerate().filter(|(m, _)| of.contains(*m)) {
                    standing[count] = *scl;
                    count += 1;
                }
                let standing = &mut standing[..count];
                standing.sort_unstable_by(|a, b| b.cmp(a));
                standing.get(needed - 1).copied().unwrap_or(Lsn::ZERO)
            }
            Quorum::All(parts) => parts.iter().map(|q| q.quorum_lsn(scls)).min().unwrap_or(Lsn::MAX),
            Quorum::Any(parts) => parts.iter().map(|q| q.quorum_lsn(scls)).max().unwrap_or(Lsn::ZERO),
        }
    }

    /// Returns all members that the quorum refers to.
    #[must_use]
    pub fn members(&self) -> MemberSet {
        match self {
            Quorum::AtLeast { of, .. } => *of,
            Quorum::All(parts) | Quorum::Any(parts) => {
                parts.iter().flat_map(|q| q.members().iter()).collect()
            }
        }
    }

    /// Returns a lower bound on the number of members that the quorum needs.
    #[must_use]
    pub fn min_member_count(&self) -> usize {
        match self {
            Quorum::AtLeast { needed, .. } => *needed,
            Quorum::All(parts) => parts.iter().map(Quorum::min_member_count).max().unwrap_or(0),
            Quorum::Any(parts) => parts.iter().map(Quorum::min_member_count).min().unwrap_or(usize::MAX),
        }
    }
}

/// The write and read quorums of one protection group. Every write quorum intersects every read quorum and every other write
/// quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumSet {
    /// The members whose acknowledgements make a record durable.
    pub write: Quorum,
    /// The members whose responses suffice to determine the durable log.
    pub read: Quorum,
}

impl QuorumSet {
    /// Returns the standard quorums: write 4/6, read 3/6 (P17 section 2.1).
    #[must_use]
    pub fn four_of_six() -> QuorumSet {
        QuorumSet::from_slots(&(0..COPIES).map(MemberSlot::new).collect::<Vec<_>>())
    }

    /// Returns the quorums for a group as the metadata service describes it. `index` maps a node to its member index.
    #[must_use]
    pub fn for_group(info: &PgInfo, index: impl Fn(NodeId) -> usize) -> QuorumSet {
        let successor = |old: NodeId| info.replacements.iter().find(|r| r.old == old).map(|r| index(r.new));
        let succeeds = |node: NodeId| info.replacements.iter().any(|r| r.new == node);
        let holders = info.members.iter().map(|member| member.node).filter(|node| !succeeds(*node));
        let kind = |node| info.members.iter().find(|m| m.node == node).map_or(SegmentKind::Full, |m| m.kind);
        let seat = |node| MemberSlot { holder: index(node), successor: successor(node), kind: kind(node) };
        QuorumSet::from_slots(&holders.map(seat).collect::<Vec<_>>())
    }

    /// Returns quorums that require 4 of 6 members to write and 3 of 6 to read, for every combination of
    /// current members and their replacements. In a group with log-only (tail) segments, the three full
    /// segments also form a write quorum, and a read quorum must include one of them.
    #[must_use]
    pub fn from_slots(seats: &[MemberSlot]) -> QuorumSet {
        let mut choices = vec![Choice::default()];
        for seat in seats {
            let with = |member: usize| choices.iter().map(move |choice| choice.with(member, seat.kind));
            choices = with(seat.holder).chain(seat.successor.into_iter().flat_map(with)).collect();
        }
        let every = |quorum: fn(&Choice) -> Quorum| all(choices.iter().map(quorum).collect());
        QuorumSet { write: every(Choice::write), read: every(Choice::read) }
    }

    /// Returns all members that the two quorums refer to.
    #[must_use]
    pub fn members(&self) -> MemberSet {
        [&self.write, &self.read].into_iter().flat_map(|q| q.members().iter()).collect()
    }

    /// Returns the quorums that require both `self` and `other`.
    #[must_use]
    pub fn and(&self, other: &QuorumSet) -> QuorumSet {
        let both = |a: &Quorum, b: &Quorum| if a == b { a.clone() } else { all(vec![a.clone(), b.clone()]) };
        QuorumSet { write: both(&self.write, &other.write), read: both(&self.read, &other.read) }
    }
}

/// Returns the members that suffice to finish `replacement`: a read quorum of the group, which has all
/// durable log and fences older writers, and a write quorum of the group that results. It makes nothing
/// durable, because the replacement can still be reverted.
pub(crate) fn repair_quorum(
    info: &PgInfo,
    replacement: &Replacement,
    index: impl Fn(NodeId) -> usize,
) -> Quorum {
    let mut finished = info.clone();
    finished.members.retain(|member| member.node != replacement.old);
    finished.replacements.retain(|other| other.old != replacement.old);
    all(vec![QuorumSet::for_group(info, &index).read, QuorumSet::for_group(&finished, &index).write])
}

fn all(mut parts: Vec<Quorum>) -> Quorum {
    match parts.len() {
        1 => parts.remove(0),
        _ => Quorum::All(parts),
    }
}

/// One possible member set: for each of the group's six positions, either the current member or its replacement.
#[derive(Debug, Clone, Copy, Default)]
struct Choice {
    members: MemberSet,
    full: MemberSet,
}

impl Choice {
    fn with(mut self, member: usize, kind: SegmentKind) -> Choice {
        self.members.insert(member);
        if kind.is_full() {
            self.full.insert(member);
        }
        self
    }

    fn has_tails(&self) -> bool {
        self.full != self.members
    }

    fn write(&self) -> Quorum {
        let four = Quorum::AtLeast { needed: WRITE_QUORUM, of: self.members };
        match self.has_tails() {
            // Require at least three full copies, as in P18. A write to only two would not intersect a read
            // quorum whose only full copy is the third.
            true => Quorum::Any(vec![
                four,
                Quorum::AtLeast { needed: self.full.len().max(FULL_COPY_QUORUM), of: self.full },
            ]),
            false => four,
        }
    }

    fn read(&self) -> Quorum {
        let three = Quorum::AtLeast { needed: READ_QUORUM, of: self.members };
        match self.has_tails() {
            true => Quorum::All(vec![three, Quorum::AtLeast { needed: 1, of: self.full }]),
            false => three,
        }
    }
}

/// One of a group's six positions: the member that holds it and, during a replacement, its successor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberSlot {
    /// The index of the current member.
    pub holder: usize,
    /// The index of the replacement member, if any.
    pub successor: Option<usize>,
    /// The segment kind, which is the same for the holder and its successor.
    pub kind: SegmentKind,
}

impl MemberSlot {
    /// Returns a slot with a full segment that is not being replaced.
    #[must_use]
    pub fn new(holder: usize) -> MemberSlot {
        MemberSlot { holder, successor: None, kind: SegmentKind::Full }
    }

    /// Returns this slot with `holder` as its member and no replacement in progress.
    #[must_use]
    pub fn with_holder(self, holder: usize) -> MemberSlot {
        MemberSlot { holder, successor: None, ..self }
    }
}

#[cfg(test)]
pub(crate) mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FULL_COPY_QUORUM`")]
pub use self::FULL_COPY_QUORUM as FULL;
#[deprecated(since = "0.3.0", note = "renamed to `MemberSlot`")]
pub use self::MemberSlot as Seat;
#[deprecated(since = "0.3.0", note = "renamed to `READ_QUORUM`")]
pub use self::READ_QUORUM as READ;
#[deprecated(since = "0.3.0", note = "renamed to `WRITE_QUORUM`")]
pub use self::WRITE_QUORUM as WRITE;
