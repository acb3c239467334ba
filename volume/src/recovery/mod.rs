//! Opening a volume as a pure state machine: [`Recovery::actions`] says what to ask of which segment,
//! [`Recovery::on`] takes the answers (P18 section 2.4). No clock, socket or randomness; the driver repeats what fails.
//!
//! 1. **Open**: record the new volume epoch at every segment that can be reached. From a write quorum of a group on, no
//!    older writer can complete anything there.
//! 2. **Align**: give those segments the newest list of truncation ranges that any of them knows, so that none counts
//!    records that an earlier opening declared void.
//! 3. **Chain**: read the record links above the highest VDL that any segment heard of from each group's most complete
//!    segment; compute VCL, VDL and each group's last record.
//!    Each time the list has grown by some ranges, ask all segments which of them void nothing in their log any more, and wait a
//!    moment for the answers.
//! 4. **Finish**: give segments the list with the own range at its end, and bring those that lag up to their group's
//!    last record, until a write quorum of every group has both. Records that only one copy had may be kept or lost: no
//!    client was told that they are durable. Once an opening is through, what it kept is durable.
//!
//! What must hold:
//! - A range is decided once per epoch: when it is, nothing is computed again. If the only segment with some record
//!   dies then, the driver opens again under another epoch ([`Recovery::stuck`]).
//! - Only the VDLs in batch headers are known to be durable; the start of a range is not, its opening may have died
//!   before it had copied what it meant to keep.
//! - The newest list of ranges is *the* list: an older range that is missing in it belongs to an opening that never
//!   completed, and what it would void may have been kept since, or it was forgotten. A segment that has such a range must
//!   forget it: a list replaces, it is not added.
//! - A range is forgotten only when *every* member of *every* group has said, under this epoch and with this list, that it voids
//!   nothing in its log: then all older writers are fenced everywhere, and no copy has anything left that it could bring back.
//!   The own range ends behind all others, forgotten ones too, so no LSN is used twice.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::collections::BTreeSet;

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, RecordLinks, TruncationRange, VolumeEpoch};

use crate::quorum::{MemberSet, QuorumSet};
pub use sextant_redo::points::{GroupLog, Points, points};

/// A segment: index of its group, index in the group's members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// Group.
    pub group: usize,
    /// Member.
    pub member: usize,
}

/// What to ask of a segment. Each gets at most one at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Create the segment if it never existed, then record the epoch. Answer: [`Event::State`].
    Open(Place),
    /// Record these ranges. Answer: [`Event::State`].
    Truncate(Place, Vec<TruncationRange>),
    /// Ask which of the segment's truncation ranges void nothing in its log. Answer: [`Event::Obsolete`].
    AskObsolete(Place),
    /// Read record links above `after`. Answer: [`Event::Chain`].
    ReadChain {
        /// The segment that is asked.
        from: Place,
        /// Above what.
        after: Lsn,
    },
    /// Copy log in `(after, up_to]`. Answer: [`Event::Copied`].
    Copy {
        /// The segment to copy from; it has all of it.
        from: Place,
        /// The segment to copy to.
        to: Place,
        /// Above what.
        after: Lsn,
        /// To where.
        up_to: Lsn,
    },
}

impl Action {
    /// The segment that it occupies.
    #[must_use]
    pub fn place(&self) -> Place {
        match self {
            Action::Open(place) | Action::Truncate(place, _) | Action::AskObsolete(place) => *place,
            Action::ReadChain { from, .. } => *from,
            Action::Copy { to, .. } => *to,
        }
    }
}

/// What came of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The segment's state.
    State(Place, SegmentState),
    /// Epochs of the truncation ranges that the segment does not need.
    Obsolete(Place, Vec<VolumeEpoch>),
    /// Record links.
    Chain {
        /// The segment that is asked.
        from: Place,
        /// As asked: an answer to an older question is none to the current one.
        after: Lsn,
        /// In chain order.
        links: Vec<RecordLinks>,
        /// True when the chain ends here.
        complete: bool,
    },
    /// The segment is complete to there now.
    Copied {
        /// Which.
        to: Place,
        /// Its SCL.
        scl: Lsn,
    },
    /// It did not work: the segment starts again with [`Action::Open`].
    Failed(Place),
    /// A copy from it did not work: it may be gone, so it is asked again before it counts.
    Suspect(Place),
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
    /// Epochs of the truncation ranges that void nothing in its log, once it was asked.
    obsolete: Option<Vec<VolumeEpoch>>,
    busy: bool,
    /// How often its log was to be read, and could not be.
    unread: u32,
}

struct Group {
    quorums: QuorumSet,
    members: Vec<Member>,
    /// The most complete segment, whose log is taken.
    source: usize,
    log: GroupLog,
    read: bool,
    /// Its last record at or below the VDL, once known.
    last: Lsn,
}

/// What an opening found and made durable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    /// VCL, VDL, each group's last record.
    pub points: Points,
    /// All ranges, the own one last.
    pub ranges: Vec<TruncationRange>,
}

impl Outcome {
    /// The own range ends here; new LSNs start above.
    #[must_use]
    pub fn base(&self) -> Lsn {
        self.ranges.last().map_or(self.points.vdl, |r| r.to)
    }
}

/// Rules of the protocol that the answers break: damage that must not be hidden.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// Two different lists end with the range of one epoch.
    #[error("segments have different truncation ranges from one opening: {a:?} and {b:?}")]
    Conflict {
        /// One list.
        a: Vec<TruncationRange>,
        /// The other.
        b: Vec<TruncationRange>,
    },
}

/// See the module.
pub struct Recovery {
    epoch: VolumeEpoch,
    lal: u64,
    ranges_few: usize,
    /// Nothing is forgotten in this opening.
    keeps_ranges: bool,
    stage: Stage,
    groups: Vec<Group>,
    /// What every segment should know now.
    ranges: Vec<TruncationRange>,
    low: Lsn,
    /// All log lies above.
    begins: Lsn,
    /// The own range ends above.
    reach: Lsn,
    points: Points,
    /// Groups that have not done what the stage needs. With this and the next sets, an answer costs the same however many groups there are.
    pending: BTreeSet<usize>,
    /// Groups for which there may be an action.
    changed: BTreeSet<usize>,
    /// Groups with a member that has not said which ranges are obsolete.
    unasked: BTreeSet<usize>,
    /// See [`Recovery::stuck`].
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
    /// Opens under `epoch` a volume whose writers keep the LSN allocation limit `lal`. Looks for obsolete truncation ranges each
    /// time there are `ranges_few` more. One entry a group: quorums and number of members.
    #[must_use]
    pub fn new(epoch: VolumeEpoch, lal: u64, ranges_few: usize, groups: Vec<(QuorumSet, usize)>) -> Recovery {
        let group = |(quorums, members): (QuorumSet, usize)| Group {
            quorums,
            members: (0..members).map(|_| Member::default()).collect(),
            source: 0,
            log: GroupLog::default(),
            read: false,
            last: Lsn::ZERO,
        };
        let nothing = Points { vcl: Lsn::ZERO, vdl: Lsn::ZERO, last: Vec::new() };
        let mut recovery = Recovery {
            epoch,
            lal,
            ranges_few,
            keeps_ranges: false,
            stage: Stage::Collect,
            groups: groups.into_iter().map(group).collect(),
            ranges: Vec::new(),
            low: Lsn::ZERO,
            begins: Lsn::ZERO,
            reach: Lsn::ZERO,
            points: nothing,
            pending: BTreeSet::new(),
            changed: BTreeSet::new(),
            unasked: BTreeSet::new(),
            lost: BTreeSet::new(),
        };
        recovery.enter(Stage::Collect);
        recovery
    }

    /// The same for a branch, whose log begins above a point of its origin. Everything up to there is durable elsewhere.
    #[must_use]
    pub fn above(self, begins: Lsn) -> Recovery {
        Recovery { begins, ..self }
    }

    /// The same for a copy of another volume, whose log goes on at an LSN that may lie far above: the own range covers that, for what
    /// this writer sends there has to be void for the next one.
    #[must_use]
    pub fn reaching(self, reach: Lsn) -> Recovery {
        Recovery { reach, ..self }
    }

    /// Takes an answer. An error ends the opening.
    pub fn on(&mut self, event: Event) -> Result<(), RecoveryError> {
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

    /// Begins a stage, or begins it again with other ranges.
    fn enter(&mut self, stage: Stage) {
        self.stage = stage;
        (0..self.groups.len()).for_each(|index| self.review(index));
    }

    /// Notes where a group stands after a change.
    fn review(&mut self, index: usize) {
        let group = &self.groups[index];
        let is_aligned = || group.quorums.write.met(group.who(|s| s.truncations == self.ranges));
        let (is_done, is_lost) = match self.stage {
            Stage::Collect => (is_aligned(), false),
            Stage::Chain => (group.read, false),
            Stage::Finish => {
                let holders = self.holders(group);
                (group.quorums.write.met(holders), holders.is_empty() && is_aligned())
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

    /// Whether a change in this group may have changed which list is the newest: it has a newer or contradicting one, or no segment
    /// has the list any more.
    fn may_change_ranges(&self, index: usize) -> bool {
        let epoch = |list: &[TruncationRange]| list.last().map(|range| range.epoch);
        let is_news =
            |s: &SegmentState| epoch(&s.truncations) >= epoch(&self.ranges) && s.truncations != self.ranges;
        let has_list = |group: &Group| !group.who(|s| s.truncations == self.ranges).is_empty();
        let is_known =
            self.ranges.is_empty() || has_list(&self.groups[index]) || self.groups.iter().any(has_list);
        !self.groups[index].who(is_news).is_empty() || !is_known
    }

    /// How much is left to do. It falls while the opening makes progress, and rises when segments fail.
    #[must_use]
    pub fn remaining(&self) -> usize {
        (Stage::Done as usize - self.stage as usize) * (self.groups.len() + 1) + self.pending.len()
    }

    fn member(&mut self, place: Place) -> &mut Member {
        &mut self.groups[place.group].members[place.member]
    }

    fn set(&mut self, place: Place, state: Option<SegmentState>) {
        let member = self.member(place);
        (member.state, member.obsolete, member.busy) = (state, None, false);
    }

    fn on_chain(&mut self, from: Place, after: Lsn, links: Vec<RecordLinks>, complete: bool) {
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
        if self.stage == Stage::Chain && self.pending.is_empty() && !self.waits_for_obsolete() {
            let logs: Vec<GroupLog> = self.groups.iter_mut().map(|g| std::mem::take(&mut g.log)).collect();
            self.points = points(self.low, &logs);
            for (group, last) in self.groups.iter_mut().zip(&self.points.last) {
                group.last = *last;
            }
            let own = self.own_range();
            let obsolete = self.obsolete_everywhere();
            // What an older range inside it voids, it voids too: openings without a write in between add nothing.
            self.ranges.retain(|r| (r.from < own.from || r.to > own.to) && !obsolete.contains(&r.epoch));
            self.ranges.push(own);
            self.enter(Stage::Finish);
        }
        if self.stage == Stage::Finish && self.pending.is_empty() {
            self.stage = Stage::Done;
        }
    }

    /// True when it is time to ask which ranges are obsolete.
    fn asks_for_obsolete(&self) -> bool {
        let count = self.ranges.len();
        self.stage == Stage::Chain && !self.keeps_ranges && count > 0 && count.is_multiple_of(self.ranges_few)
    }

    /// True while the opening waits for nothing but members that have not said which ranges are obsolete. One of them may be away
    /// for long, so this is to be ended soon, by [`Recovery::keep_ranges`].
    #[must_use]
    pub fn waits_for_obsolete(&self) -> bool {
        self.asks_for_obsolete() && self.pending.is_empty() && !self.unasked.is_empty()
    }

    /// Goes on without them: no range is forgotten this time.
    pub fn keep_ranges(&mut self) -> Result<(), RecoveryError> {
        self.keeps_ranges = true;
        self.advance();
        Ok(())
    }

    /// Epochs of the ranges that no member of any group needs; none when only one of them has not said so.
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

    /// The members that have the group's log up to the VDL. A segment that lacks a range may count records that are void.
    fn holders(&self, group: &Group) -> MemberSet {
        group.who(|s| s.scl >= group.last && s.truncations == self.ranges)
    }

    /// The list of the newest opening that truncated anything. It was made from a write quorum, so every range that is
    /// missing in it belongs to an opening that never completed.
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
        TruncationRange { epoch: self.epoch, from, to: base.advance(self.lal) }
    }

    /// What to ask now. Each action is handed out once.
    pub fn actions(&mut self) -> Vec<Action> {
        if self.stage == Stage::Done {
            return Vec::new();
        }
        let places: Vec<Place> = std::mem::take(&mut self.changed)
            .into_iter()
            .flat_map(|group| {
                (0..self.groups[group].members.len()).map(move |member| Place { group, member })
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

    fn action(&self, place: Place) -> Option<Action> {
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
                // One whose log reaches back, if there is one: full segments free log that tails still keep.
                let holders = self.holders(group);
                let reaches = |holder: &usize| {
                    let known = group.members[*holder].state.as_ref();
                    known.is_some_and(|holder| holder.log_start <= state.scl)
                };
                let holder = holders.iter().find(reaches).or_else(|| holders.iter().next())?;
                let from = Place { group: place.group, member: holder };
                Some(Action::Copy { from, to: place, after: state.scl, up_to })
            }
            _ => None,
        }
    }

    /// The result, once everything is durable.
    #[must_use]
    pub fn outcome(&self) -> Option<Outcome> {
        (self.stage == Stage::Done)
            .then(|| Outcome { points: self.points.clone(), ranges: self.ranges.clone() })
    }

    /// The state of a segment, if it answered.
    #[must_use]
    pub fn state(&self, place: Place) -> Option<&SegmentState> {
        self.groups[place.group].members[place.member].state.as_ref()
    }

    /// A group that cannot be finished although enough of its segments answer: none of them has the records that were
    /// chosen. It may pass when a segment comes back; opening again under another epoch chooses again.
    #[must_use]
    pub fn stuck(&self) -> bool {
        self.stage == Stage::Finish && !self.lost.is_empty()
    }

    /// The first group that holds the opening up: its index, how many segments answered, how many are needed.
    #[must_use]
    pub fn lacking(&self) -> Option<(usize, usize, usize)> {
        self.groups.iter().enumerate().find_map(|(index, group)| {
            let answered = group.who(|_| true);
            (!group.quorums.write.met(answered)).then(|| (index, answered.len(), group.quorums.write.size()))
        })
    }
}

impl Group {
    fn read_to(&self, low: Lsn) -> Lsn {
        self.log.links.last().map_or(low, |l| l.lsn)
    }

    /// The most complete segment of a read quorum, which is one of those whose log could be read so far, if these suffice. One
    /// with damaged log is back soon, and would hold up the opening for ever where it is the most complete one of several groups.
    fn choose_source(&self, ranges: &[TruncationRange]) -> usize {
        let aligned = self.who(|s| s.truncations == ranges);
        let unread = |member: &usize| self.members[*member].unread;
        let mut limits: Vec<u32> = aligned.iter().map(|member| unread(&member)).collect();
        limits.sort_unstable();
        let sets =
            limits.iter().map(|limit| aligned.iter().filter(|member| unread(member) <= *limit).collect());
        let able = sets.into_iter().find(|able: &MemberSet| self.quorums.read.met(*able)).unwrap_or(aligned);
        able.iter().max_by_key(|m| self.members[*m].state.as_ref().map(|s| s.scl)).unwrap_or(0)
    }

    fn who(&self, is: impl Fn(&SegmentState) -> bool) -> MemberSet {
        let answered = |(n, m): (usize, &Member)| m.state.as_ref().filter(|s| is(s)).map(|_| n);
        self.members.iter().enumerate().filter_map(answered).collect()
    }
}
