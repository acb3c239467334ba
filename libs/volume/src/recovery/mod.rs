//! Volume recovery (opening) as a pure state machine (P18 section 2.4). [`Recovery::take_actions`] returns the requests to send to
//! segments, and [`Recovery::handle_event`] takes their results. It uses no clock, socket or randomness, and the driver retries failures.
//!
//! 1. **Open**: record the new volume epoch on every reachable segment. Once a write quorum of a group has it, no older writer can
//!    complete a write there.
//! 2. **Align**: send those segments the newest truncation list that any of them has, so that none counts records that an earlier
//!    opening truncated.
//! 3. **Chain**: from each group's most complete segment, read the record links above the highest VDL that any segment has
//!    received. Compute the VCL, the VDL and each group's last record. Whenever the list has grown by several ranges, also ask all
//!    segments which ranges no longer cover any of their log, and wait briefly for the replies.
//! 4. **Finish**: send segments the list with this opening's range appended, and bring lagging segments up to their group's last
//!    record, until a write quorum of every group has both. Records that only one copy had may be kept or lost, because they were
//!    never acknowledged. Once an opening completes, everything that it kept is durable.
//!
//! Invariants:
//! - A range is decided once per epoch and never recomputed. If the only segment with some record dies after that, the driver
//!   reopens under another epoch ([`Recovery::needs_unreachable_segment`]).
//! - Only the VDLs in batch headers are known to be durable. The start of a truncation range is not, because
//!   the opening that wrote the range may have died before it copied the preceding log to a write quorum.
//! - The newest truncation list is authoritative. An older range that it lacks was either forgotten, or belongs to an opening that
//!   never completed and covers log that may have been kept since. A segment must drop such a range, so a new list replaces the
//!   old one instead of being merged.
//! - A range is forgotten only when *every* member of *every* group has reported, under this epoch and with this list, that it
//!   covers none of its log. All older writers are then fenced everywhere, and no copy can bring truncated log back. This
//!   opening's range ends after all others, including forgotten ones, so no LSN is used twice.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(test)]
mod tests;
mod witnesses;

use std::cmp::Ordering;
use std::collections::BTreeSet;

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, RecordLinks, TruncationRange, VolumeEpoch};

use self::witnesses::Doubt;
use crate::quorum::{MemberSet, Quorum, QuorumSet};
pub use sextant_redo::points::{GroupLog, RecoveryPoints, compute_recovery_points};

/// Identifies a segment by its group index and member index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentIndex {
    /// The index of the protection group.
    pub group: usize,
    /// The index of the member within the group.
    pub member: usize,
}

/// A request that recovery needs sent to a segment. Each segment has at most one outstanding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Create the segment if it never existed, then record the epoch. Answer: [`Event::State`].
    Open(SegmentIndex),
    /// Record these ranges. Answer: [`Event::State`].
    Truncate(SegmentIndex, Vec<TruncationRange>),
    /// Ask which of the segment's truncation ranges cover none of its log. Answer: [`Event::Obsolete`].
    AskObsolete(SegmentIndex),
    /// Read record links above `after`. Answer: [`Event::Chain`].
    ReadChain {
        /// The segment to read from.
        from: SegmentIndex,
        /// The LSN above which to read.
        after: Lsn,
    },
    /// Copy log in `(after, up_to]`. Answer: [`Event::Copied`].
    Copy {
        /// The segment to copy from, which has the whole range.
        from: SegmentIndex,
        /// The segment to copy to.
        to: SegmentIndex,
        /// The exclusive start of the range.
        after: Lsn,
        /// The inclusive end of the range.
        up_to: Lsn,
    },
}

impl Action {
    /// Returns the segment that is busy while the action runs.
    #[must_use]
    pub fn target_segment(&self) -> SegmentIndex {
        match self {
            Action::Open(place) | Action::Truncate(place, _) | Action::AskObsolete(place) => *place,
            Action::ReadChain { from, .. } => *from,
            Action::Copy { to, .. } => *to,
        }
    }
}

/// The result of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The segment's state.
    State(SegmentIndex, SegmentState),
    /// The epochs of the truncation ranges that the segment no longer needs.
    Obsolete(SegmentIndex, Vec<VolumeEpoch>),
    /// Record links that were read from a segment.
    Chain {
        /// The segment that was read.
        from: SegmentIndex,
        /// The request's `after`, used to ignore replies to older requests.
        after: Lsn,
        /// The links, in chain order.
        links: Vec<RecordLinks>,
        /// Whether the chain ends with these links.
        complete: bool,
    },
    /// Log was copied to a segment.
    Copied {
        /// The target segment.
        to: SegmentIndex,
        /// The target's new SCL.
        scl: Lsn,
    },
    /// The action failed, so the segment starts over with [`Action::Open`].
    Failed(SegmentIndex),
    /// Copying from this segment failed. It may be down, so it must be reopened before it counts toward a
    /// quorum again.
    Suspect(SegmentIndex),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Collect,
    Chain,
    Finish,
    Done,
}

#[derive(Default)]
struct Member {
    state: Option<SegmentState>,
    /// The epochs of the truncation ranges that cover none of this member's log, once it has reported them.
    obsolete: Option<Vec<VolumeEpoch>>,
    busy: bool,
    /// The number of failed attempts to read this member's log.
    unread: u32,
}

struct Group {
    quorums: QuorumSet,
    members: Vec<Member>,
    /// The members that answer but cannot be opened until they have caught up with their peers.
    stale: MemberSet,
    /// The members that may have forgotten their last log; see [`witnesses`].
    unvouched: MemberSet,
    /// The most complete segment, whose log is used.
    source: usize,
    log: GroupLog,
    read: bool,
    /// The group's last record at or below the VDL, once known.
    last: Lsn,
}

/// The log positions and truncation ranges that a completed opening made durable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    /// The VCL, the VDL and each group's last record.
    pub points: RecoveryPoints,
    /// All truncation ranges, ending with this opening's.
    pub ranges: Vec<TruncationRange>,
}

impl Outcome {
    /// Returns the end of this opening's truncation range, above which new LSNs start.
    #[must_use]
    pub fn truncation_end(&self) -> Lsn {
        self.ranges.last().map_or(self.points.vdl, |r| r.to)
    }
}

/// A protocol violation in the segments' replies, which indicates corruption that must not be hidden.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// Two different truncation lists end with a range of the same epoch.
    #[error("segments have conflicting truncation ranges for the same volume epoch: {a:?} and {b:?}")]
    Conflict {
        /// The first truncation list.
        a: Vec<TruncationRange>,
        /// The conflicting truncation list.
        b: Vec<TruncationRange>,
    },
}

/// The state machine that recovers a volume when it is opened for writing.
pub struct Recovery {
    epoch: VolumeEpoch,
    lal: u64,
    ranges_few: usize,
    /// Whether this opening keeps all truncation ranges, because it stopped waiting for members to report which ones they no
    /// longer need.
    keeps_ranges: bool,
    doubt: Doubt,
    stage: Stage,
    groups: Vec<Group>,
    /// The truncation list that every segment should have at this stage.
    ranges: Vec<TruncationRange>,
    low: Lsn,
    /// The LSN after which the volume's own log begins.
    begins: Lsn,
    /// The LSN that this opening's truncation range must extend beyond.
    reach: Lsn,
    /// The random length by which that range is extended.
    nonce: u64,
    points: RecoveryPoints,
    /// The groups that have not completed the current stage. Tracking them avoids scanning all groups on
    /// every event.
    pending: BTreeSet<usize>,
    /// The groups that may have a new action.
    changed: BTreeSet<usize>,
    /// The groups with a member that has not yet reported which truncation ranges it no longer needs.
    unasked: BTreeSet<usize>,
    /// The groups in which no reachable segment has all log up to the recovered VDL; see [`Recovery::needs_unreachable_segment`].
    lost: BTreeSet<usize>,
}

impl Event {
    fn group(&self) -> usize {
        match self {
            Event::State(place, _)
            | Event::Obsolete(place, _)
            | Event::Failed(place)
            | Event::Suspect(place) => place.group,
            Event::Chain { from, .. } => from.group,
            Event::Copied { to, .. } => to.group,
        }
    }
}

impl Recovery {
    /// Starts the recovery under `epoch` of a volume whose writers respect the LSN allocation limit `lal`. Whenever the number of
    /// truncation ranges is a multiple of `ranges_few`, it asks the segments which ranges no longer cover any log. `groups` has
    /// each group's quorums and member count.
    #[must_use]
    pub fn new(epoch: VolumeEpoch, lal: u64, ranges_few: usize, groups: Vec<(QuorumSet, usize)>) -> Recovery {
        let group = |(quorums, members): (QuorumSet, usize)| Group {
            quorums,
            members: (0..members).map(|_| Member::default()).collect(),
            stale: MemberSet::EMPTY,
            unvouched: MemberSet::EMPTY,
            source: 0,
            log: GroupLog::default(),
            read: false,
            last: Lsn::ZERO,
        };
        let nothing = RecoveryPoints { vcl: Lsn::ZERO, vdl: Lsn::ZERO, last: Vec::new() };
        let mut recovery = Recovery {
            epoch,
            lal,
            ranges_few,
            keeps_ranges: false,
            doubt: Doubt::None,
            stage: Stage::Collect,
            groups: groups.into_iter().map(group).collect(),
            ranges: Vec::new(),
            low: Lsn::ZERO,
            begins: Lsn::ZERO,
            reach: Lsn::ZERO,
            nonce: 0,
            points: nothing,
            pending: BTreeSet::new(),
            changed: BTreeSet::new(),
            unasked: BTreeSet::new(),
            lost: BTreeSet::new(),
        };
        recovery.enter(Stage::Collect);
        recovery
    }

    /// Configures the recovery of a branch, whose log starts above `begins`. Everything up to that LSN is durable in its origin.
    #[must_use]
    pub fn with_branch_point(self, begins: Lsn) -> Recovery {
        Recovery { begins, ..self }
    }

    /// Configures the recovery of a follower volume, whose next record may have an LSN as high as `reach`.
    /// The new truncation range is extended past `reach`, so that a later recovery can still truncate
    /// everything that this writer sends.
    #[must_use]
    pub fn with_truncation_beyond(self, reach: Lsn) -> Recovery {
        Recovery { reach, ..self }
    }

    /// Extends the truncation range by up to 1 MiB. If all disks return to a snapshot, the epoch and the VDL
    /// repeat, and only this tells the two openings apart ([`sextant_history::timeline`]).
    #[must_use]
    pub fn with_nonce(self, random: u64) -> Recovery {
        Recovery { nonce: random % (1 << 20), ..self }
    }

    /// Handles the result of an action. An error ends the opening.
    pub fn handle_event(&mut self, event: Event) -> Result<(), RecoveryError> {
        let (index, stage) = (event.group(), self.stage);
        match event {
            Event::State(place, state) => self.set(place, Some(state)),
            Event::Obsolete(place, epochs) => {
                let member = self.member(place);
                (member.obsolete, member.busy) = (Some(epochs), false);
            }
            Event::Chain { from, after, links, complete } => self.on_chain(from, after, links, complete),
            Event::Copied { to, scl } => {
                let member = self.member(to);
                member.busy = false;
                if let Some(state) = &mut member.state {
                    state.scl = state.scl.max(scl);
                }
            }
            Event::Suspect(place) => self.member(place).state = None,
            Event::Failed(place) => {
                self.set(place, None);
                let is_source = self.groups[place.group].source == place.member;
                if is_source && self.stage == Stage::Chain {
                    self.member(place).unread += 1;
                    self.stage = Stage::Collect;
                }
            }
        }
        if self.stage == Stage::Collect && (stage != Stage::Collect || self.may_change_ranges(index)) {
            let ranges = self.known_ranges()?;
            if stage != Stage::Collect || ranges != self.ranges {
                self.ranges = ranges;
                self.enter(Stage::Collect);
            }
        }
        self.review(index);
        self.advance();
        Ok(())
    }

    /// Lets a group proceed with `quorum` instead of its write quorum. Until the VDL is decided, it must
    /// include a read quorum. The outcome is durable only if [`Recovery::holders_of`] the group still form a
    /// write quorum.
    pub(crate) fn relax(&mut self, index: usize, quorum: Quorum, stale: MemberSet) {
        (self.groups[index].quorums.write, self.groups[index].stale) = (quorum, stale);
        self.review(index);
        self.advance();
    }

    /// Returns the groups that have not completed the current stage.
    pub(crate) fn pending_groups(&self) -> Vec<usize> {
        self.pending.iter().copied().collect()
    }

    /// Whether a group has not completed the current stage.
    pub(crate) fn is_pending(&self, index: usize) -> bool {
        self.pending.contains(&index)
    }

    /// Whether the VDL is decided, and only copying remains.
    pub(crate) fn is_finishing(&self) -> bool {
        self.stage == Stage::Finish
    }

    /// Returns the members of a group that have its log up to the VDL and this opening's truncation list.
    pub(crate) fn holders_of(&self, index: usize) -> MemberSet {
        self.holders(&self.groups[index])
    }

    /// Returns the members of a group that have this opening's epochs and its current truncation list.
    pub(crate) fn aligned_of(&self, index: usize) -> MemberSet {
        self.groups[index].members_where(|s| s.truncations == self.ranges)
    }

    /// Enters a stage, or restarts it with a different truncation list.
    fn enter(&mut self, stage: Stage) {
        self.stage = stage;
        (0..self.groups.len()).for_each(|index| self.review(index));
    }

    /// Updates the per-stage sets after a change in group `index`.
    fn review(&mut self, index: usize) {
        let group = &self.groups[index];
        let aligned = || group.members_where(|s| s.truncations == self.ranges);
        let is_aligned = || group.can_decide(aligned());
        let (is_done, is_lost) = match self.stage {
            Stage::Collect if is_aligned() => {
                let is_credible = group.is_credible(aligned());
                if !is_credible || group.may_insist_on_unreadable_log() {
                    self.doubt = Doubt::Raised;
                }
                (is_credible, false)
            }
            Stage::Collect => (false, false),
            Stage::Chain => (group.read, false),
            Stage::Finish => {
                let holders = self.holders(group);
                (group.quorums.write.is_met_by(holders), holders.is_empty() && is_aligned())
            }
            Stage::Done => (true, false),
        };
        let is_unasked =
            self.asks_for_obsolete() && group.members.iter().any(|member| member.obsolete.is_none());
        for (set, is_in) in
            [(&mut self.pending, !is_done), (&mut self.lost, is_lost), (&mut self.unasked, is_unasked)]
        {
            if is_in {
                set.insert(index);
            } else {
                set.remove(&index);
            }
        }
        self.changed.insert(index);
    }

    /// Whether a change in this group may have changed which truncation list is the newest: the group has a newer or conflicting
    /// list, or no segment has the current one any more.
    fn may_change_ranges(&self, index: usize) -> bool {
        let epoch = |list: &[TruncationRange]| list.last().map(|range| range.epoch);
        let is_news =
            |s: &SegmentState| epoch(&s.truncations) >= epoch(&self.ranges) && s.truncations != self.ranges;
        let has_list = |group: &Group| !group.members_where(|s| s.truncations == self.ranges).is_empty();
        let is_known =
            self.ranges.is_empty() || has_list(&self.groups[index]) || self.groups.iter().any(has_list);
        !self.groups[index].members_where(is_news).is_empty() || !is_known
    }

    /// Returns a measure of the remaining work. It falls as the opening progresses, and rises when segments fail.
    #[must_use]
    pub fn remaining_work(&self) -> usize {
        (Stage::Done as usize - self.stage as usize) * (self.groups.len() + 1) + self.pending.len()
    }

    fn member(&mut self, place: SegmentIndex) -> &mut Member {
        &mut self.groups[place.group].members[place.member]
    }

    fn set(&mut self, place: SegmentIndex, state: Option<SegmentState>) {
        let member = self.member(place);
        (member.state, member.obsolete, member.busy) = (state, None, false);
    }

    fn on_chain(&mut self, from: SegmentIndex, after: Lsn, links: Vec<RecordLinks>, complete: bool) {
        self.member(from).busy = false;
        let low = self.low;
        let group = &mut self.groups[from.group];
        if self.stage != Stage::Chain
            || group.source != from.member
            || group.read
            || group.read_to(low) != after
        {
            return;
        }
        for link in links {
            let linked = match group.log.links.last() {
                Some(before) => link.prev_pg == before.lsn,
                None => link.prev_pg <= low && link.lsn > low,
            };
            if linked {
                group.log.links.push(link);
            }
        }
        group.read = complete;
    }

    fn advance(&mut self) {
        if self.stage == Stage::Collect && self.pending.is_empty() {
            self.start_chain();
        }
        if self.stage == Stage::Chain && self.pending.is_empty() && !self.awaits_obsolete_range_reports() {
            let logs: Vec<GroupLog> = self.groups.iter_mut().map(|g| std::mem::take(&mut g.log)).collect();
            self.points = compute_recovery_points(self.low, &logs);
            for (group, last) in self.groups.iter_mut().zip(&self.points.last) {
                group.last = *last;
            }
            let own = self.own_range();
            let obsolete = self.obsolete_everywhere();
            // Drop older ranges that lie inside the new one, so that openings without writes in between do not grow the list.
            self.ranges.retain(|r| (r.from < own.from || r.to > own.to) && !obsolete.contains(&r.epoch));
            self.ranges.push(own);
            self.enter(Stage::Finish);
        }
        if self.stage == Stage::Finish && self.pending.is_empty() {
            self.stage = Stage::Done;
        }
    }

    /// Whether this opening should ask the segments which truncation ranges no longer cover any of their log.
    fn asks_for_obsolete(&self) -> bool {
        let count = self.ranges.len();
        self.stage == Stage::Chain && !self.keeps_ranges && count > 0 && count.is_multiple_of(self.ranges_few)
    }

    /// Whether the only thing that recovery still waits for is the members' reports of which truncation ranges they no longer
    /// need. A member may be down for a long time, so the caller should soon end the wait with [`Recovery::keep_all_truncation_ranges`].
    #[must_use]
    pub fn awaits_obsolete_range_reports(&self) -> bool {
        self.asks_for_obsolete() && self.pending.is_empty() && !self.unasked.is_empty()
    }

    /// Stops waiting for members to report which truncation ranges they no longer need. This opening then keeps all ranges.
    pub fn keep_all_truncation_ranges(&mut self) -> Result<(), RecoveryError> {
        self.keeps_ranges = true;
        self.advance();
        Ok(())
    }

    /// Returns the epochs of the ranges that no member of any group needs. The result is empty if any member has not reported.
    fn obsolete_everywhere(&self) -> BTreeSet<VolumeEpoch> {
        let mut obsolete: BTreeSet<VolumeEpoch> = self.ranges.iter().map(|range| range.epoch).collect();
        for group in &self.groups {
            for member in &group.members {
                let is_aligned = member.state.as_ref().is_some_and(|s| s.truncations == self.ranges);
                let said = member.obsolete.as_ref().filter(|_| is_aligned);
                let Some(said) = said else { return BTreeSet::new() };
                let said: BTreeSet<VolumeEpoch> = said.iter().copied().collect();
                obsolete.retain(|epoch| said.contains(epoch));
            }
        }
        obsolete
    }

    /// Returns the members that have the group's log up to the VDL and the current truncation list. A segment that lacks a range
    /// might be counting truncated records.
    fn holders(&self, group: &Group) -> MemberSet {
        group.members_where(|s| s.scl >= group.last && s.truncations == self.ranges)
    }

    /// Returns the truncation list of the newest opening that truncated anything. That list was built from a write quorum, so any
    /// range missing from it belongs to an opening that never completed.
    fn known_ranges(&self) -> Result<Vec<TruncationRange>, RecoveryError> {
        let mut newest: &[TruncationRange] = &[];
        let states = self.groups.iter().flat_map(|g| &g.members).filter_map(|m| m.state.as_ref());
        for list in states.map(|s| &s.truncations[..]) {
            let (known, offered) = (newest.last(), list.last());
            match offered.map(|r| r.epoch).cmp(&known.map(|r| r.epoch)) {
                Ordering::Greater => newest = list,
                Ordering::Equal if newest != list => {
                    let (a, b) = (newest.to_vec(), list.to_vec());
                    return Err(RecoveryError::Conflict { a, b });
                }
                _ => {}
            }
        }
        Ok(newest.to_vec())
    }

    fn start_chain(&mut self) {
        let states = self.groups.iter().flat_map(|g| &g.members).filter_map(|m| m.state.as_ref());
        self.low = states.map(|s| s.vdl).max().unwrap_or(Lsn::ZERO).max(self.begins);
        for group in &mut self.groups {
            group.source = group.choose_source(&self.ranges);
            let end = group.members[group.source].state.as_ref().map_or(Lsn::ZERO, |s| s.scl);
            group.read = end <= self.low;
            group.log = GroupLog { links: Vec::new(), end };
        }
        self.enter(Stage::Chain);
    }

    fn own_range(&self) -> TruncationRange {
        let from = self.points.vdl;
        let base = self.ranges.iter().map(|r| r.to).max().unwrap_or(from).max(from).max(self.reach);
        TruncationRange { epoch: self.epoch, from, to: base.advance(self.lal + self.nonce) }
    }

    /// Returns the actions to start now. Each action is returned once.
    pub fn take_actions(&mut self) -> Vec<Action> {
        if self.stage == Stage::Done {
            return Vec::new();
        }
        let places: Vec<SegmentIndex> = std::mem::take(&mut self.changed)
            .into_iter()
            .flat_map(|group| {
                (0..self.groups[group].members.len()).map(move |member| SegmentIndex { group, member })
            })
            .collect();
        let mut actions = Vec::new();
        for place in places {
            if !self.member(place).busy
                && let Some(action) = self.action(place)
            {
                self.member(place).busy = true;
                actions.push(action);
            }
        }
        actions
    }

    fn action(&self, place: SegmentIndex) -> Option<Action> {
        let group = &self.groups[place.group];
        let Some(state) = &group.members[place.member].state else {
            return Some(Action::Open(place));
        };
        if state.truncations != self.ranges {
            return Some(Action::Truncate(place, self.ranges.clone()));
        }
        match self.stage {
            Stage::Chain if group.source == place.member && !group.read => {
                Some(Action::ReadChain { from: place, after: group.read_to(self.low) })
            }
            Stage::Chain if self.asks_for_obsolete() && group.members[place.member].obsolete.is_none() => {
                Some(Action::AskObsolete(place))
            }
            Stage::Finish => {
                let up_to = group.last;
                if state.scl >= up_to {
                    return None;
                }
                // Prefer a source whose log reaches back far enough: a full segment may have freed log that a
                // log-only (tail) segment still retains.
                let holders = self.holders(group);
                let reaches = |holder: &usize| {
                    let known = group.members[*holder].state.as_ref();
                    known.is_some_and(|holder| holder.log_start <= state.scl)
                };
                let holder = holders.iter().find(reaches).or_else(|| holders.iter().next())?;
                let from = SegmentIndex { group: place.group, member: holder };
                Some(Action::Copy { from, to: place, after: state.scl, up_to })
            }
            _ => None,
        }
    }

    /// Returns the result, once everything is durable.
    #[must_use]
    pub fn outcome(&self) -> Option<Outcome> {
        (self.stage == Stage::Done)
            .then(|| Outcome { points: self.points.clone(), ranges: self.ranges.clone() })
    }

    /// Returns a segment's state, if it has responded.
    #[must_use]
    pub fn state(&self, place: SegmentIndex) -> Option<&SegmentState> {
        self.groups[place.group].members[place.member].state.as_ref()
    }

    /// Whether some group has a quorum, but no reachable segment with all log up to the recovered VDL.
    /// Recovery then needs such a segment to return, or must restart under a new epoch, which determines the
    /// VDL again.
    #[must_use]
    pub fn needs_unreachable_segment(&self) -> bool {
        self.stage == Stage::Finish && !self.lost.is_empty()
    }

    /// Returns the first group without a write quorum: its index, the number of segments that responded, and the number needed.
    #[must_use]
    pub fn first_group_without_quorum(&self) -> Option<(usize, usize, usize)> {
        self.groups.iter().enumerate().find_map(|(index, group)| {
            let answered = group.members_where(|_| true);
            (!group.quorums.write.is_met_by(answered))
                .then(|| (index, answered.len(), group.quorums.write.min_member_count()))
        })
    }
}

impl Group {
    /// Whether the states of `aligned` suffice to determine the durable log. Stale members can catch up only
    /// after that, so a read quorum suffices if they will complete a write quorum.
    fn can_decide(&self, aligned: MemberSet) -> bool {
        let QuorumSet { write, read } = &self.quorums;
        write.is_met_by(aligned)
            || (read.is_met_by(aligned) && write.is_met_by(aligned.iter().chain(self.stale.iter()).collect()))
    }

    fn read_to(&self, low: Lsn) -> Lsn {
        self.log.links.last().map_or(low, |l| l.lsn)
    }

    /// Chooses the segment to read the log from: the most complete one of a read quorum. Segments with fewer
    /// read failures are preferred, so that a node with a corrupt log cannot block recovery forever.
    fn choose_source(&self, ranges: &[TruncationRange]) -> usize {
        let aligned = self.members_where(|s| s.truncations == ranges);
        let unread = |member: &usize| self.members[*member].unread;
        let mut limits: Vec<u32> = aligned.iter().map(|member| unread(&member)).collect();
        limits.sort_unstable();
        let sets =
            limits.iter().map(|limit| aligned.iter().filter(|member| unread(member) <= *limit).collect());
        let suffices = |able: &MemberSet| self.quorums.read.is_met_by(*able) && self.is_credible(*able);
        let able = sets.into_iter().find(suffices).unwrap_or(aligned);
        able.iter().max_by_key(|m| self.members[*m].state.as_ref().map(|s| s.scl)).unwrap_or(0)
    }

    fn members_where(&self, is: impl Fn(&SegmentState) -> bool) -> MemberSet {
        let answered = |(n, m): (usize, &Member)| m.state.as_ref().filter(|s| is(s)).map(|_| n);
        self.members.iter().enumerate().filter_map(answered).collect()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `RecoveryPoints`")]
pub use self::RecoveryPoints as Points;
#[deprecated(since = "0.3.0", note = "renamed to `SegmentIndex`")]
pub use self::SegmentIndex as Place;
#[deprecated(since = "0.3.0", note = "renamed to `compute_recovery_points`")]
pub use self::compute_recovery_points as points;
