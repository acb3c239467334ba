//! Decides whether an opening may rely on the copies that have answered (protocol.md, "Recent snapshots").
//!
//! A restarted node may run on a snapshot that lacks its last acknowledged log, until a writer vouches for it.
//! An opening therefore needs a read quorum of vouched copies, or else the answer of every copy.

use super::{Group, Recovery, SegmentIndex, Stage};
use crate::quorum::MemberSet;

/// Whether unvouched copies have held up an opening.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    None,
    Raised,
    /// The silent copies count as lost, and all others as vouched.
    Dismissed,
}

impl Recovery {
    /// Notes that no writer has vouched for a segment. Call this before reporting the segment's state.
    pub(crate) fn mark_unvouched(&mut self, place: SegmentIndex) {
        if self.doubt != Doubt::Dismissed {
            self.groups[place.group].unvouched.insert(place.member);
        }
    }

    /// Whether the VDL is undecided, and some group has needed more answers than its quorum. The other copies
    /// may be lost, so the caller must end the wait with [`Recovery::dismiss_doubt`].
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.doubt == Doubt::Raised && self.stage < Stage::Finish
    }

    /// Lets the ordinary quorums decide.
    pub(crate) fn dismiss_doubt(&mut self) {
        self.doubt = Doubt::Dismissed;
        self.groups.iter_mut().for_each(|group| group.unvouched = MemberSet::EMPTY);
        self.enter(self.stage);
        self.advance();
    }
}

impl Group {
    /// Whether the quorum `answered` has every commit that any copy still has.
    pub(super) fn is_credible(&self, answered: MemberSet) -> bool {
        let vouched = answered.iter().filter(|member| !self.unvouched.contains(*member));
        self.unvouched.is_empty()
            || self.quorums.read.is_met_by(vouched.collect())
            || (0..self.members.len()).all(|member| answered.contains(member) || self.stale.contains(member))
    }

    /// Whether the doubt may keep [`Group::choose_source`] from passing over a copy that cannot be read.
    pub(super) fn may_insist_on_unreadable_log(&self) -> bool {
        !self.unvouched.is_empty() && self.members.iter().any(|member| member.unread > 0)
    }
}
