//! Tests the recovery state machine against model segments. Openings fail, crash and race with older writers that are still
//! sending, while the membership changes.

use std::collections::BTreeMap;

use proptest::prelude::*;
use sextant_redo::wire::Epochs;
use sextant_redo::{MembershipEpoch, PgId, SegmentId, SegmentLayout, VolumeId};

use super::*;
use crate::quorum::MemberSlot;
use crate::quorum::tests::seats_of;

const MEMBERS: usize = 6;
const LAL: u64 = 1000;

/// A small seeded generator that chooses event orders and failures.
struct Prng(u64);

impl Prng {
    fn below(&mut self, n: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % n.max(1) as u64) as usize
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }
}

#[derive(Clone, Default)]
struct Segment {
    epoch: VolumeEpoch,
    records: Vec<(RecordLinks, VolumeEpoch)>,
    ranges: Vec<TruncationRange>,
    vdl: Lsn,
}

impl Segment {
    fn put(&mut self, record: (RecordLinks, VolumeEpoch)) {
        if !self.records.contains(&record) {
            self.records.push(record);
        }
    }

    /// Returns the segment's chain of untruncated records.
    fn chain(&self) -> Vec<(RecordLinks, VolumeEpoch)> {
        let void =
            |r: &(RecordLinks, VolumeEpoch)| self.ranges.iter().any(|t| t.is_record_void(r.1, r.0.lsn));
        let mut chain: Vec<(RecordLinks, VolumeEpoch)> = Vec::new();
        loop {
            let at = chain.last().map_or(Lsn::ZERO, |r| r.0.lsn);
            match self.records.iter().find(|r| r.0.prev_pg == at && !void(r)) {
                Some(next) => chain.push(*next),
                None => return chain,
            }
        }
    }

    /// Frees the oldest log, including its truncated records. Valid records are assumed to be in page images.
    fn free_log(&mut self) {
        let ranges = &self.ranges;
        self.records.retain(|r| !ranges.iter().any(|t| t.is_record_void(r.1, r.0.lsn)));
    }

    /// Returns the ranges that cover no record still in the log.
    fn obsolete(&self) -> Vec<VolumeEpoch> {
        let voids_nothing =
            |t: &&TruncationRange| !self.records.iter().any(|r| t.is_record_void(r.1, r.0.lsn));
        self.ranges.iter().filter(voids_nothing).map(|t| t.epoch).collect()
    }

    fn scl(&self) -> Lsn {
        self.chain().last().map_or(Lsn::ZERO, |r| r.0.lsn)
    }

    fn state(&self, group: usize) -> SegmentState {
        let segment = SegmentId { volume: VolumeId(1), pg: PgId(group as u32) };
        SegmentState {
            segment,
            epochs: Epochs { volume: self.epoch, membership: MembershipEpoch(1) },
            scl: self.scl(),
            highest: self.scl(),
            vdl: self.vdl,
            log_start: Lsn::ZERO,
            truncations: self.ranges.clone(),
        }
    }
}

/// A writer, either current or fenced without knowing it yet.
struct Writer {
    epoch: VolumeEpoch,
    log: Vec<(usize, RecordLinks)>,
    /// The VDL that the writer's opening found.
    found: Lsn,
    /// The end of the writer's truncation range, above which new LSNs start.
    base: Lsn,
    scls: Vec<Vec<Lsn>>,
    /// The members of each group, which this writer never updates.
    seats: Vec<Vec<MemberSlot>>,
    quorums: Vec<QuorumSet>,
    /// The members that have the writer's truncation list. It sends only to these.
    joined: Vec<MemberSet>,
    undelivered: Vec<(SegmentIndex, RecordLinks)>,
}

impl Writer {
    /// Returns the SCL that a member needs in order to have all durable log of the group.
    fn needed(&self, group: usize) -> Lsn {
        let vdl = self.vdl();
        let durable = self.log.iter().filter(|(g, links)| *g == group && links.lsn <= vdl);
        durable.map(|(_, links)| links.lsn).max().unwrap_or(Lsn::ZERO)
    }

    /// Returns the VDL according to the acknowledgements.
    fn vdl(&self) -> Lsn {
        let mut vdl = self.found;
        for (group, links) in self.log.iter().filter(|(_, l)| l.lsn > self.found) {
            let have = (0..self.scls[*group].len()).filter(|m| self.scls[*group][*m] >= links.lsn).collect();
            if !self.quorums[*group].write.is_met_by(have) {
                break;
            }
            if links.is_cpl {
                vdl = links.lsn;
            }
        }
        vdl
    }
}

struct World {
    rng: Prng,
    segments: Vec<Vec<Segment>>,
    /// The member slots of each group, according to the metadata service.
    seats: Vec<Vec<MemberSlot>>,
    writers: Vec<Writer>,
    /// The records that some writer has acknowledged to its clients.
    acked: BTreeMap<Lsn, (usize, RecordLinks)>,
    epoch: u64,
    /// Openings look for truncation ranges to forget whenever the number of ranges is a multiple of this.
    few: usize,
    /// Whether segments wrongly report every range as obsolete.
    forgets_early: bool,
    /// The maximum number of a group's members that are down during an opening.
    away_max: usize,
}

impl World {
    fn new(seed: u64, groups: usize, segments: SegmentLayout) -> World {
        World {
            rng: Prng(seed | 1),
            segments: vec![vec![Segment::default(); MEMBERS]; groups],
            seats: vec![seats_of(segments, &[]); groups],
            writers: Vec::new(),
            acked: BTreeMap::new(),
            epoch: 0,
            few: 2,
            forgets_early: false,
            away_max: 2,
        }
    }

    /// Performs one replacement step. A replacement is finished only when the newest writer knows both members and sees that the
    /// successor has all durable log.
    fn change_members(&mut self) {
        let group = self.rng.below(self.segments.len());
        let seat = self.rng.below(MEMBERS);
        let pending = self.seats[group].iter().filter(|seat| seat.successor.is_some()).count();
        match self.seats[group][seat].successor {
            None if pending < 2 && self.segments[group].len() < 12 => {
                self.segments[group].push(Segment::default());
                self.seats[group][seat].successor = Some(self.segments[group].len() - 1);
            }
            Some(new) => {
                let newest = self.writers.last().filter(|w| w.epoch.0 == self.epoch);
                let hydrated = newest.is_some_and(|writer| {
                    let known = writer.seats[group][seat].successor == Some(new);
                    known && writer.scls[group][new] >= writer.needed(group)
                });
                if hydrated {
                    self.seats[group][seat] = self.seats[group][seat].with_holder(new);
                } else if self.rng.one_in(2) {
                    self.seats[group][seat].successor = None;
                }
            }
            None => {}
        }
    }

    fn is_member(&self, group: usize, member: usize) -> bool {
        self.seats[group].iter().any(|seat| seat.holder == member || seat.successor == Some(member))
    }

    /// Delivers one writer's message, unless the segment has fenced that writer.
    fn deliver(&mut self) {
        if self.writers.is_empty() {
            return;
        }
        let at = self.rng.below(self.writers.len());
        let writer = &mut self.writers[at];
        if writer.undelivered.is_empty() {
            return;
        }
        let message = self.rng.below(writer.undelivered.len());
        let (place, links) = writer.undelivered.swap_remove(message);
        let vdl = writer.vdl();
        let segment = &mut self.segments[place.group][place.member];
        if segment.epoch > writer.epoch {
            return;
        }
        segment.put((links, writer.epoch));
        segment.vdl = segment.vdl.max(vdl);
        let slot = &mut writer.scls[place.group][place.member];
        *slot = (*slot).max(segment.scl());
        let vdl = writer.vdl();
        for (group, links) in writer.log.iter().filter(|(_, l)| l.lsn <= vdl) {
            self.acked.insert(links.lsn, (*group, *links));
        }
    }

    fn write(&mut self) {
        let groups = self.segments.len();
        let Some(writer) = self.writers.last_mut() else { return };
        let mut next = writer.log.last().map_or(Lsn::ZERO, |(_, l)| l.lsn).max(writer.base);
        for _ in 0..self.rng.below(6) {
            let records = 1 + self.rng.below(4);
            for n in 0..records {
                let group = self.rng.below(groups);
                next = next.advance(1);
                let prev_pg =
                    writer.log.iter().rev().find(|(g, _)| *g == group).map_or(Lsn::ZERO, |(_, l)| l.lsn);
                let prev_volume = writer.log.last().map_or(Lsn::ZERO, |(_, l)| l.lsn);
                let links = RecordLinks { lsn: next, prev_volume, prev_pg, is_cpl: n + 1 == records };
                writer.log.push((group, links));
                for member in writer.joined[group].iter() {
                    writer.undelivered.push((SegmentIndex { group, member }, links));
                }
            }
        }
        for _ in 0..self.rng.below(60) {
            self.deliver();
        }
    }

    fn perform(&mut self, action: &Action) -> Option<Event> {
        let epoch = VolumeEpoch(self.epoch);
        let SegmentIndex { group, member } = action.target_segment();
        let source = match action {
            Action::Copy { from, .. } => Some(self.segments[from.group][from.member].chain()),
            _ => None,
        };
        let segment = &mut self.segments[group][member];
        Some(match action {
            Action::Open(place) => {
                segment.epoch = epoch;
                Event::State(*place, segment.state(group))
            }
            Action::Truncate(place, ranges) => {
                segment.ranges.clone_from(ranges);
                Event::State(*place, segment.state(group))
            }
            Action::AskObsolete(place) if self.forgets_early => {
                Event::Obsolete(*place, segment.ranges.iter().map(|range| range.epoch).collect())
            }
            Action::AskObsolete(place) => Event::Obsolete(*place, segment.obsolete()),
            Action::ReadChain { from, after } => {
                let after_all = segment.chain().into_iter().map(|r| r.0).filter(|l| l.lsn > *after);
                let links: Vec<RecordLinks> = after_all.take(3).collect();
                let complete = links.last().is_none_or(|l| l.lsn == segment.scl());
                Event::Chain { from: *from, after: *after, links, complete }
            }
            Action::Copy { to, after, up_to, .. } => {
                let wanted = |r: &(RecordLinks, VolumeEpoch)| r.0.lsn > *after && r.0.lsn <= *up_to;
                source?.into_iter().filter(wanted).for_each(|record| segment.put(record));
                Event::Copied { to: *to, scl: segment.scl() }
            }
        })
    }

    /// Performs one opening. Returns `None` if it crashed midway.
    fn open(&mut self) -> Option<Outcome> {
        self.epoch += 1;
        let groups = self.segments.len();
        let quorums =
            (0..groups).map(|g| (QuorumSet::from_slots(&self.seats[g]), self.segments[g].len())).collect();
        for segment in self.segments.iter_mut().flatten() {
            if self.rng.one_in(2) {
                segment.free_log();
            }
        }
        let mut recovery = Recovery::new(VolumeEpoch(self.epoch), LAL, self.few, quorums);
        let crash_after = if self.rng.one_in(2) { self.rng.below(60) } else { usize::MAX };
        let away: Vec<MemberSet> = (0..groups)
            .map(|group| {
                let members = self.segments[group].len();
                let left = (0..members).filter(|m| !self.is_member(group, *m)).collect::<Vec<_>>();
                (0..self.rng.below(self.away_max + 1)).map(|_| self.rng.below(members)).chain(left).collect()
            })
            .collect();
        let mut waiting: Vec<Action> = Vec::new();
        for step in 0..10_000 {
            if let Some(outcome) = recovery.outcome() {
                let joined = (0..groups).map(|group| {
                    let has = |m: &usize| self.segments[group][*m].ranges == outcome.ranges;
                    (0..self.segments[group].len()).filter(has).collect()
                });
                self.start_writer(&outcome, joined.collect());
                return Some(outcome);
            }
            if recovery.awaits_obsolete_range_reports() && self.rng.one_in(20) {
                recovery.keep_all_truncation_ranges().expect("no conflict");
            }
            if step == crash_after {
                return None;
            }
            waiting.extend(
                recovery
                    .take_actions()
                    .into_iter()
                    .filter(|a| !away[a.target_segment().group].contains(a.target_segment().member)),
            );
            if self.rng.one_in(4) {
                self.deliver();
            }
            if waiting.is_empty() {
                continue;
            }
            let pick = self.rng.below(waiting.len());
            let action = waiting.swap_remove(pick);
            let lost_answer = self.rng.one_in(12);
            let event = match self.perform(&action) {
                Some(event) if !lost_answer => event,
                _ => {
                    if let Action::Copy { from, .. } = action {
                        recovery.handle_event(Event::Suspect(from)).expect("no answer, no conflict");
                    }
                    Event::Failed(action.target_segment())
                }
            };
            recovery.handle_event(event).expect("no two lists from one opening");
        }
        panic!("an opening with a write quorum of every group comes to an end");
    }

    fn start_writer(&mut self, outcome: &Outcome, joined: Vec<MemberSet>) {
        let vdl = outcome.points.vdl;
        let mut log = BTreeMap::new();
        for (group, members) in self.segments.iter().enumerate() {
            let has = |s: &Segment| s.scl() >= outcome.points.last[group] && s.ranges == outcome.ranges;
            let holders: MemberSet = (0..members.len()).filter(|m| has(&members[*m])).collect();
            let quorums = QuorumSet::from_slots(&self.seats[group]);
            assert!(quorums.write.is_met_by(holders), "a write quorum has the log");
            let chains: Vec<Vec<_>> = holders
                .iter()
                .map(|m| members[m].chain().into_iter().map(|r| r.0).filter(|l| l.lsn <= vdl).collect())
                .collect();
            assert!(chains.iter().all(|c| *c == chains[0]), "and it is the same log");
            log.extend(chains[0].iter().map(|l: &RecordLinks| (l.lsn, (group, *l))));
        }
        for (lsn, record) in &self.acked {
            assert_eq!(log.get(lsn), Some(record), "what was acknowledged is there");
        }
        self.writers.push(Writer {
            epoch: VolumeEpoch(self.epoch),
            log: log.into_values().collect(),
            found: vdl,
            base: outcome.truncation_end(),
            scls: self.segments.iter().map(|group| vec![Lsn::ZERO; group.len()]).collect(),
            seats: self.seats.clone(),
            quorums: self.seats.iter().map(|seats| QuorumSet::from_slots(seats)).collect(),
            joined,
            undelivered: Vec::new(),
        });
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// Despite failures, crashes and late messages, nothing acknowledged is lost, the VDL never falls, and reopening without a
    /// write has the same result.
    #[test]
    fn openings_lose_nothing(
        seed in any::<u64>(),
        groups in 1usize..4,
        changes in any::<bool>(),
        segments in prop_oneof![Just(SegmentLayout::Full), Just(SegmentLayout::FullTail)],
    ) {
        let mut world = World::new(seed, groups, segments);
        let mut last: Option<Outcome> = None;
        for _ in 0..8 {
            let quiet = world.rng.one_in(3);
            if !quiet {
                world.write();
            }
            if quiet {
                world.writers.clear();
            }
            let steps = if changes { world.rng.below(4) } else { 0 };
            (0..steps).for_each(|_| world.change_members());
            let Some(outcome) = world.open() else { continue };
            let newest = world.acked.keys().next_back().copied().unwrap_or(Lsn::ZERO);
            prop_assert!(outcome.points.vdl >= newest);
            if let Some(before) = &last {
                prop_assert!(outcome.points.vdl >= before.points.vdl);
                prop_assert!(outcome.truncation_end() > before.truncation_end());
            }
            last = Some(outcome);
        }
    }
}

/// Returns the number of ranges left after twelve openings with writes.
fn ranges_left(seed: u64, few: usize, forgets_early: bool) -> usize {
    let of_seed = World::new(seed * 7919, 2, SegmentLayout::Full);
    let mut world = World { few, forgets_early, away_max: 0, ..of_seed };
    let mut left = 0;
    for _ in 0..12 {
        world.write();
        left = world.open().map_or(left, |outcome| outcome.ranges.len());
    }
    left
}

#[test]
fn ranges_are_forgotten_once_no_copy_needs_them() {
    let left = |few| (1..60).map(|seed| ranges_left(seed, few, false)).sum::<usize>();
    let (all, kept) = (left(usize::MAX), left(2));
    assert!(kept < all, "{kept} of {all} ranges are left");
    let is_caught = |seed: &u64| std::panic::catch_unwind(|| ranges_left(*seed, 2, true)).is_err();
    assert!((1..60).any(|seed| is_caught(&seed)), "what is void comes back where a range goes too early");
}

#[test]
fn a_range_is_forgotten_only_if_every_member_says_so() {
    let group = || (QuorumSet::from_slots(&seats_of(SegmentLayout::Full, &[])), MEMBERS);
    let range = |epoch: u64| TruncationRange {
        epoch: VolumeEpoch(epoch),
        from: Lsn(epoch * 100),
        to: Lsn(epoch * 100 + 50),
    };
    let list = [range(1), range(2), range(3)];
    // All members but one need only the second range. The last also needs the first, or has not responded.
    let ranges = |last: Option<&[u64]>| -> Vec<u64> {
        let mut recovery = Recovery::new(VolumeEpoch(9), LAL, 1, vec![group(), group()]);
        let (epoch, vdl) = (VolumeEpoch(9), Lsn(900));
        let segment = Segment { epoch, vdl, ranges: list.to_vec(), records: Vec::new() };
        for round in 0..10 {
            if round == 5 {
                assert_eq!(recovery.awaits_obsolete_range_reports(), last.is_none());
                recovery.keep_all_truncation_ranges().expect("no conflict");
            }
            for action in recovery.take_actions() {
                let place = action.target_segment();
                let is_last = place == SegmentIndex { group: 1, member: 5 };
                let obsolete = if is_last { last } else { Some(&[1, 3][..]) };
                let event = match (&action, obsolete) {
                    (_, None) => continue,
                    (Action::Open(_), _) => Event::State(place, segment.state(place.group)),
                    (Action::AskObsolete(_), Some(reported)) => {
                        Event::Obsolete(place, reported.iter().copied().map(VolumeEpoch).collect())
                    }
                    (Action::Truncate(_, ranges), _) => return ranges.iter().map(|r| r.epoch.0).collect(),
                    _ => panic!("there is no log: {action:?}"),
                };
                recovery.handle_event(event).expect("no conflict");
            }
        }
        Vec::new()
    };
    assert_eq!(ranges(Some(&[1, 3])), [2, 9]);
    assert_eq!(ranges(Some(&[3])), [1, 2, 9]);
    assert_eq!(ranges(Some(&[])), [1, 2, 3, 9]);
    assert_eq!(ranges(None), [1, 2, 3, 9]);
}

#[test]
fn opening_twice_without_a_write_changes_nothing() {
    for seed in 1..200 {
        let segments = if seed % 2 == 0 { SegmentLayout::Full } else { SegmentLayout::FullTail };
        let mut world = World { few: usize::MAX, ..World::new(seed * 7919, 2, segments) };
        while world.open().is_none() {}
        world.write();
        let first = loop {
            if let Some(outcome) = world.open() {
                break outcome;
            }
        };
        world.writers.clear();
        let again = loop {
            if let Some(outcome) = world.open() {
                break outcome;
            }
        };
        assert_eq!(first.points.vdl, again.points.vdl, "seed {seed}");
        assert_eq!(first.points.last, again.points.last, "seed {seed}");
        assert_eq!(first.ranges.len(), again.ranges.len(), "seed {seed}");
    }
}

/// The most complete segment of every group is on a node that cannot read its log but always reopens its segments.
#[test]
fn a_source_that_cannot_be_read_does_not_hold_up_the_opening_for_ever() {
    let groups = 3;
    let quorums = || QuorumSet::from_slots(&seats_of(SegmentLayout::Full, &[]));
    let mut recovery =
        Recovery::new(VolumeEpoch(1), LAL, 1, (0..groups).map(|_| (quorums(), MEMBERS)).collect());
    let (mut ranges, mut waiting) =
        (vec![vec![Vec::new(); MEMBERS]; groups], std::collections::VecDeque::new());
    let mut refused = 0;
    for _ in 0..1000 {
        if recovery.outcome().is_some() {
            assert!(refused >= groups, "each group tries its most complete segment");
            return;
        }
        waiting.extend(recovery.take_actions());
        // State requests complete before the next log read does.
        let quick = waiting.iter().position(|action| !matches!(action, Action::ReadChain { .. }));
        let action: Action = waiting.remove(quick.unwrap_or(0)).expect("an opening goes on");
        let place = action.target_segment();
        if let Action::Truncate(_, list) = &action {
            ranges[place.group][place.member].clone_from(list);
        }
        let event = match action {
            Action::ReadChain { from, .. } if from.member == 5 => {
                refused += 1;
                Event::Failed(from)
            }
            Action::ReadChain { from, after } => {
                Event::Chain { from, after, links: Vec::new(), complete: true }
            }
            Action::Copy { to, up_to, .. } => Event::Copied { to, scl: up_to },
            Action::AskObsolete(place) => Event::Obsolete(place, Vec::new()),
            Action::Open(_) | Action::Truncate(..) => {
                let segment = SegmentId { volume: VolumeId(1), pg: PgId(place.group as u32) };
                let scl = Lsn(90 + place.member as u64);
                let epochs = Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) };
                let truncations = ranges[place.group][place.member].clone();
                let (vdl, log_start) = (Lsn(90), Lsn::ZERO);
                Event::State(
                    place,
                    SegmentState { segment, epochs, scl, highest: scl, vdl, log_start, truncations },
                )
            }
        };
        recovery.handle_event(event).expect("no conflict");
    }
    panic!("the opening never ends");
}

/// Full segments have freed log that a log-only (tail) segment still retains, so lagging segments copy it
/// from that segment.
#[test]
fn log_is_copied_from_whom_has_it() {
    let quorums = QuorumSet::from_slots(&seats_of(SegmentLayout::FullTail, &[]));
    let mut recovery = Recovery::new(VolumeEpoch(1), LAL, 1, vec![(quorums, MEMBERS)]);
    let state = |ranges: &[TruncationRange], scl: u64, log_start: u64| SegmentState {
        segment: SegmentId { volume: VolumeId(1), pg: PgId(0) },
        epochs: Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) },
        scl: Lsn(scl),
        highest: Lsn(scl),
        vdl: Lsn(90),
        log_start: Lsn(log_start),
        truncations: ranges.to_vec(),
    };
    // Members 0 (full) and 1 (a tail) are complete; 2 (full) and 3 (a tail) lag.
    let stands = [(90, 80), (90, 40), (50, 0), (50, 0)];
    let tell = |recovery: &mut Recovery, member: usize, ranges: &[TruncationRange]| {
        let (scl, log_start) = stands[member];
        let event = Event::State(SegmentIndex { group: 0, member }, state(ranges, scl, log_start));
        recovery.handle_event(event).expect("no conflict");
    };
    recovery.take_actions();
    (0..4).for_each(|member| tell(&mut recovery, member, &[]));
    let ranges = recovery.take_actions().into_iter().find_map(|action| match action {
        Action::Truncate(_, ranges) => Some(ranges),
        _ => None,
    });
    let ranges = ranges.expect("the own range");
    (0..4).for_each(|member| tell(&mut recovery, member, &ranges));
    let copies: Vec<(usize, usize)> = recovery
        .take_actions()
        .into_iter()
        .filter_map(|action| match action {
            Action::Copy { from, to, .. } => Some((from.member, to.member)),
            _ => None,
        })
        .collect();
    assert_eq!(copies, [(1, 2), (1, 3)]);
}

#[test]
fn an_answer_costs_the_same_however_many_groups_there_are() {
    const GROUPS: usize = 13_000;
    let epoch = VolumeEpoch(2);
    let mut recovery = Recovery::new(epoch, LAL, 16, vec![(QuorumSet::four_of_six(), MEMBERS); GROUPS]);
    let state = |place: SegmentIndex, truncations| SegmentState {
        segment: SegmentId { volume: VolumeId(1), pg: PgId(place.group as u32) },
        epochs: Epochs { volume: epoch, membership: MembershipEpoch(1) },
        scl: Lsn(50),
        highest: Lsn(50),
        vdl: Lsn(50),
        log_start: Lsn::ZERO,
        truncations,
    };
    let before = TruncationRange { epoch: VolumeEpoch(1), from: Lsn::ZERO, to: Lsn(10) };
    let (mut due, mut answers) = (std::collections::VecDeque::from(recovery.take_actions()), 0);
    // This loop finishes quickly only if recovery does not scan all groups for each reply.
    while recovery.outcome().is_none() {
        let event = match due.pop_front().expect("the opening is not through") {
            Action::Open(place) => Event::State(place, state(place, vec![before])),
            Action::Truncate(place, ranges) => Event::State(place, state(place, ranges)),
            other => panic!("{other:?} for a group that has not changed"),
        };
        recovery.handle_event(event).expect("no conflict");
        due.extend(recovery.take_actions());
        answers += 1;
        assert!(!recovery.needs_unreachable_segment());
    }
    assert!(answers <= 2 * MEMBERS * GROUPS);
}

#[test]
fn unvouched_copies_decide_only_with_all_others_or_after_the_wait() {
    let opening = |unvouched: usize, answers: usize| {
        let mut recovery = Recovery::new(VolumeEpoch(2), LAL, 16, vec![(QuorumSet::four_of_six(), MEMBERS)]);
        for member in 0..answers {
            let place = SegmentIndex { group: 0, member };
            if member < unvouched {
                recovery.mark_unvouched(place);
            }
            recovery.handle_event(Event::State(place, Segment::default().state(0))).expect("no conflict");
        }
        recovery
    };
    for (unvouched, answers) in [(0, 4), (1, 4), (2, 5), (3, 6), (6, 6)] {
        assert!(opening(unvouched, answers).is_finishing(), "{unvouched} of {answers}");
    }
    for (unvouched, answers) in [(2, 4), (3, 5), (5, 5)] {
        let mut recovery = opening(unvouched, answers);
        assert!(recovery.is_in_doubt(), "{unvouched} of {answers}");
        recovery.dismiss_doubt();
        assert!(recovery.is_finishing());
    }
    assert!(!opening(3, 3).is_in_doubt(), "the wait begins only with a quorum");
}
