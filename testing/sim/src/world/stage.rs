//! The conditions and actions that scenario scripts can use (see [`crate::scenario`]).

use std::collections::VecDeque;

use sextant_redo::{BranchCopyMode, Lsn, MembershipEpoch, PageId, PgId, SegmentId, VolumeEpoch};
use sextant_segment_store::disk::Disk;
use sextant_segment_store::pages::PageStoreEvent;

use super::network::{Filter, MetaCut};
use super::{Event, World};
use crate::disk::{CrashKind, PAGES, rot};
use crate::invariants::{CheckResult, Violation};
use crate::meta::{MetaRequest, node_at};
use crate::scenario::Step;
use crate::schedule::{MS, Time};

/// How long a run continues after the script's last step before all faults end.
const AFTER: Time = 500 * MS;

/// A script's remaining steps and saved values.
#[derive(Default)]
pub(super) struct ScriptState {
    pub(super) steps: VecDeque<Step>,
    pub(super) openings_died: u64,
    pub(super) all_ask_the_deposed: bool,
    /// A writer whose metadata requests are dropped.
    pub(super) cut_from_meta: Option<usize>,
    /// Nodes that reach neither the metadata service nor the other nodes.
    pub(super) apart: Vec<usize>,
    opening_death_seen: u64,
    answers: u64,
    moment: Time,
    acked: u64,
    ends: Vec<(usize, Vec<Lsn>)>,
    checkpoints: u64,
}

impl World {
    /// Executes the script's next steps while their conditions hold.
    pub(super) fn follow_script(&mut self) {
        while self.stage.steps.front().is_some_and(|step| (step.when)(self)) {
            let Some(step) = self.stage.steps.pop_front() else { return };
            self.note(|_| format!("SCRIPT {}", step.what));
            (step.act)(self);
            if self.stage.steps.is_empty() {
                self.schedule.schedule_after(AFTER, Event::Heal);
            }
        }
    }

    /// Checks that the script has finished by the end of the fault phase.
    pub(super) fn script_is_over(&self) -> CheckResult {
        let Some(step) = self.stage.steps.front() else { return Ok(()) };
        Err(Violation { invariant: "I11", what: format!("the script never reached the step: {}", step.what) })
    }

    /// Returns the number of acknowledged commits.
    pub(crate) fn acked_count(&self) -> u64 {
        self.stats.acked
    }

    /// Whether the volume under test is a branch that has not yet copied all pages from its source volume.
    pub(crate) fn has_origin(&self) -> bool {
        self.meta
            .info()
            .and_then(|info| info.origin)
            .is_some_and(|origin| origin.copying != BranchCopyMode::Done)
    }

    /// Returns the number of completed volume openings.
    pub(crate) fn openings(&self) -> u64 {
        self.stats.openings
    }

    /// Returns the peak number of pending records on any node.
    pub(crate) fn most_pending(&self) -> usize {
        self.nodes.iter().map(|node| node.most_pending).max().unwrap_or(0)
    }

    /// Returns how many appends have passed a record index that another volume had filled.
    pub(crate) fn passed_append_count(&self) -> u64 {
        self.nodes.iter().map(|node| node.passed_append_count()).sum()
    }

    /// Saves the current commit count for `acked_since`.
    pub(crate) fn remember_acked(&mut self) {
        self.stage.acked = self.stats.acked;
    }

    /// Returns the number of commits acknowledged since `remember_acked`.
    pub(crate) fn acked_since(&self) -> u64 {
        self.stats.acked - self.stage.acked
    }

    /// Saves the current time for `since_remembered`.
    pub(crate) fn remember_now(&mut self) {
        self.stage.moment = self.schedule.now();
    }

    /// Returns the time since `remember_now`.
    pub(crate) fn since_remembered(&self) -> Time {
        self.schedule.now() - self.stage.moment
    }

    fn ends(&self, node: usize) -> Vec<Lsn> {
        let groups = self.meta.info().map_or(0, |info| info.pgs.len() as u32);
        let segment = |pg| SegmentId { volume: self.meta.volume, pg: PgId(pg) };
        (0..groups).map(|pg| self.nodes[node].scl(segment(pg))).collect()
    }

    /// Saves the SCLs of `nodes` for `has_reached`.
    pub(crate) fn remember_ends(&mut self, nodes: &[usize]) {
        self.stage.ends = nodes.iter().map(|node| (*node, self.ends(*node))).collect();
    }

    /// Whether, in some group, all of `nodes` have log that no other node has. The result is stable once no messages to the other
    /// nodes are in flight.
    pub(crate) fn are_ahead(&self, nodes: &[usize]) -> bool {
        let (ahead, others): (Vec<usize>, Vec<usize>) =
            (0..self.nodes.len()).partition(|node| nodes.contains(node));
        let ends = |nodes: Vec<usize>| nodes.into_iter().map(|node| self.ends(node)).collect::<Vec<_>>();
        let (ahead, others) = (ends(ahead), ends(others));
        (0..others[0].len()).any(|group| {
            let reached = others.iter().map(|ends| ends[group]).max();
            ahead.iter().all(|ends| Some(ends[group]) > reached)
        })
    }

    /// Whether `node` has reached the SCLs that `remember_ends` saved.
    pub(crate) fn has_reached(&self, node: usize) -> bool {
        let here = self.ends(node);
        let reached = |before: &[Lsn]| before.iter().zip(&here).all(|(there, here)| here >= there);
        self.stage.ends.iter().all(|(_, before)| reached(before))
    }

    /// Whether the current writer has opened the volume.
    pub(crate) fn is_serving(&self) -> bool {
        self.writers.get(&self.current).is_some_and(|process| process.writer.is_serving())
    }

    /// Whether the node's latest truncation range for group 0 belongs to `epoch`.
    pub(crate) fn knows_range_of(&self, node: usize, epoch: VolumeEpoch) -> bool {
        let segment = SegmentId { volume: self.meta.volume, pg: PgId(0) };
        let known = self.nodes[node].copy(segment).and_then(|(state, _)| state.truncations.last().copied());
        known.is_some_and(|range| range.epoch == epoch)
    }

    /// Returns the length of the longest truncation list among the copies of group 0.
    pub(crate) fn most_ranges(&self) -> usize {
        let segment = SegmentId { volume: self.meta.volume, pg: PgId(0) };
        let copies = self.nodes.iter().filter_map(|node| node.copy(segment));
        copies.map(|(state, _)| state.truncations.len()).max().unwrap_or(0)
    }

    /// Whether the node has a log write in flight.
    pub(crate) fn is_writing(&self, node: usize) -> bool {
        self.nodes[node].up && self.nodes[node].is_writing()
    }

    /// Saves the node's checkpoint count for `has_written_checkpoints`.
    pub(crate) fn remember_checkpoints(&mut self, node: usize) {
        self.stage.checkpoints = self.nodes[node].disk.counters().checkpoints;
    }

    /// Whether the node has written `count` checkpoints since `remember_checkpoints`.
    pub(crate) fn has_written_checkpoints(&self, node: usize, count: u64) -> bool {
        self.nodes[node].disk.counters().checkpoints >= self.stage.checkpoints + count
    }

    /// Whether the node is down.
    pub(crate) fn is_down(&self, node: usize) -> bool {
        !self.nodes[node].up
    }

    /// Whether the node has discarded any log of group 0.
    pub(crate) fn has_given_up_log(&self, node: usize) -> bool {
        self.nodes[node].log_start(SegmentId { volume: self.meta.volume, pg: PgId(0) }) > Lsn::ZERO
    }

    /// Whether the node is up and still has all log of group 0.
    pub(crate) fn has_all_log(&self, node: usize) -> bool {
        self.nodes[node].up && !self.has_given_up_log(node)
    }

    /// Drops the requests to nodes that match `filter`, or none if it is `None`.
    pub(crate) fn lose_requests(&mut self, filter: Option<Filter>) {
        self.network.filter = filter;
    }

    /// Makes all reads from the node's disk fail until the faults end.
    pub(crate) fn fail_reads(&mut self, node: usize) {
        self.profile.reliability.read_errors_ppm = 1_000_000;
        self.nodes[node].disk.set_fault_rates(self.profile.reliability);
    }

    /// Returns the number of page images on the node's disk, including obsolete ones.
    pub(crate) fn page_images(&self, node: usize) -> usize {
        let bytes = self.nodes[node].disk.load(PAGES).ok().flatten().unwrap_or_default();
        rot::count_images(&bytes)
    }

    /// Whether the node's page store has done this since its last restart.
    pub(crate) fn has_stored(&self, node: usize, event: PageStoreEvent) -> bool {
        self.nodes[node].page_store_events(event) > 0
    }

    /// Flips a bit in every page image on the node's disk.
    pub(crate) fn rot_pages(&mut self, node: usize) {
        self.nodes[node].disk.edit_file(PAGES, rot::corrupt_images);
    }

    /// Whether the node can build the latest version of every page.
    pub(crate) fn has_good_pages(&self, node: usize) -> bool {
        let (Some(info), true) = (self.meta.info(), self.nodes[node].up) else { return false };
        info.pgs.iter().all(|pg| {
            let segment = SegmentId { volume: info.id, pg: pg.pg };
            let (first, end) = (info.geometry.first_page(pg.pg).0, self.nodes[node].scl(segment));
            let mut pages = (first..first + self.profile.pages_per_pg).map(PageId);
            pages.all(|page| self.nodes[node].page_at(segment, page, end).is_ok())
        })
    }

    /// Cuts the power of `nodes`.
    pub(crate) fn power_off(&mut self, nodes: &[usize]) {
        nodes.iter().for_each(|node| self.crash_node(*node, CrashKind::PowerLoss));
    }

    /// Starts all nodes that are down.
    pub(crate) fn power_on(&mut self) {
        for node in (0..self.nodes.len()).filter(|node| !self.nodes[*node].up) {
            self.schedule.schedule_after(MS, Event::Start { node });
        }
    }

    /// Kills the writer. The supervisor soon starts another.
    pub(crate) fn kill_writer(&mut self) {
        self.writers.remove(&self.current);
    }

    /// Pauses the writer for `length`.
    pub(crate) fn pause_writer(&mut self, length: Time) {
        let _ = self.pause_current_writer(length);
    }

    /// Stops the clients' workload.
    pub(crate) fn stop_work(&mut self) {
        self.writers.values_mut().for_each(|process| process.writer.working = false);
    }

    /// Whether everything that the writer logged is durable.
    pub(crate) fn is_idle(&self) -> bool {
        self.writers.get(&self.current).is_some_and(|process| process.writer.is_idle())
    }

    /// Starts a writer with the other instance name.
    pub(crate) fn start_other_writer(&mut self) {
        let other = self.writers.get(&self.current).map_or(0, |process| 1 - process.writer.instance);
        self.start_writer(other);
    }

    /// Kills the next writer during recovery, after it has received two more responses than the previous
    /// writer did.
    pub(crate) fn kill_openings_later_and_later(&mut self) {
        self.stage.answers += 2;
        self.opening_dies = Some(self.stage.answers);
        self.stage.opening_death_seen = self.stage.openings_died;
    }

    /// Stops killing writers during recovery.
    pub(crate) fn spare_openings(&mut self) {
        self.opening_dies = None;
    }

    /// Whether a writer has died during recovery since the last `kill_openings_later_and_later`.
    pub(crate) fn opening_died(&self) -> bool {
        self.stage.openings_died > self.stage.opening_death_seen
    }

    /// Makes the metadata service apply the next grant but lose its response.
    pub(crate) fn lose_the_next_grant(&mut self) {
        self.lose_grant = true;
    }

    /// Whether the response that `lose_the_next_grant` targeted has been lost.
    pub(crate) fn grant_was_lost(&self) -> bool {
        !self.lose_grant
    }

    /// Makes the next metadata member the leader.
    pub(crate) fn change_meta_leader(&mut self) {
        let next = (self.meta.leader() + 1) % crate::meta::MEMBERS;
        self.meta.elect(next, self.schedule.now());
    }

    /// Makes another member the leader, without the previous leader noticing for `length`.
    pub(crate) fn depose_meta_leader(&mut self, length: Time) {
        self.meta.depose(self.schedule.now());
        self.schedule.schedule_after(length, Event::EndDeposed);
    }

    /// Routes all writers' requests to the deposed leader while it believes that it leads.
    pub(crate) fn all_ask_the_deposed(&mut self) {
        self.stage.all_ask_the_deposed = true;
    }

    /// Drops all requests to and responses from the metadata service until the faults end.
    pub(crate) fn cut_meta_off(&mut self) {
        self.network.meta_cut = MetaCut { to: true, from: true };
    }

    /// Makes the metadata service reachable again.
    pub(crate) fn end_meta_cut(&mut self) {
        self.network.meta_cut = MetaCut::default();
    }

    /// Partitions the current writer from the metadata service, or ends that partition if `cuts` is false.
    pub(crate) fn cut_writer_from_meta(&mut self, cuts: bool) {
        self.stage.cut_from_meta = cuts.then_some(self.current);
    }

    /// Partitions `nodes` from the metadata service and from the other nodes, but not from writers.
    pub(crate) fn set_apart(&mut self, nodes: &[usize]) {
        self.stage.apart = nodes.to_vec();
    }

    /// Drops all requests between storage nodes, or stops doing so.
    pub(crate) fn silence_peers(&mut self, is_silent: bool) {
        self.network.peers_silent = is_silent;
    }

    /// Drops the volume. This is rejected while a lease is valid.
    pub(crate) fn drop_volume(&mut self) {
        self.operate(&MetaRequest::DropVolume);
    }

    /// Whether the volume was dropped.
    pub(crate) fn is_dropped(&self) -> bool {
        self.meta.dropped().contains(&self.meta.volume)
    }

    /// Whether the node is up, has no segments, and stores only what a checkpoint needs.
    pub(crate) fn has_freed(&self, node: usize) -> bool {
        self.nodes[node].up && self.nodes[node].is_empty()
    }

    /// Whether any writer process is running, even one that has not opened the volume.
    pub(crate) fn has_writer(&self) -> bool {
        !self.writers.is_empty()
    }

    /// Starts replacing the first member of group 0.
    pub(crate) fn begin_replacement(&mut self) {
        let Some(group) = self.meta.info().map(|info| info.pgs[0].clone()) else { return };
        let (pg, membership, old) = (group.pg, group.membership, group.members[0].node);
        self.operate(&MetaRequest::BeginReplacement { pg, membership, old });
    }

    /// Reverts the replacement in progress in group 0.
    pub(crate) fn revert_replacement(&mut self) {
        let Some(group) = self.meta.info().map(|info| info.pgs[0].clone()) else { return };
        let Some(under_way) = group.replacements.first() else { return };
        let (old, new) = (under_way.old, under_way.new);
        let (pg, membership) = (group.pg, group.membership);
        self.operate(&MetaRequest::RevertReplacement { pg, membership, old, new });
    }

    /// Whether the metadata service has recorded that the new copy of group 0 has all durable data.
    pub(crate) fn is_hydrated(&self) -> bool {
        let group = self.meta.info().map(|info| info.pgs[0].clone());
        group.is_some_and(|group| group.replacements.first().is_some_and(|r| r.hydrated))
    }

    /// Whether all members of group 0 have recorded its latest membership epoch, and that epoch is at least `membership`.
    pub(crate) fn have_recorded(&self, membership: MembershipEpoch) -> bool {
        let Some(info) = self.meta.info() else { return false };
        let segment = SegmentId { volume: info.id, pg: PgId(0) };
        let group = &info.pgs[0];
        group.membership >= membership
            && group.members.iter().all(|member| {
                let copy = self.nodes[node_at(member.addr)].copy(segment);
                copy.is_some_and(|(state, _)| state.epochs.membership == group.membership)
            })
    }
}
