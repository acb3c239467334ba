//! Looks every so often for what stands still: segments with a hole, connections on which answers are due but nothing comes,
//! segments that have not heard how far the volume is durable. Publishes the state for /health.
//!
//! Only active groups are looked at. A group is at rest, and costs nothing, while all its members are live and have been told everything.

use std::rc::Rc;
use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use sextant_redo::statement::request_id;
use sextant_redo::wire::Request;
use sextant_redo::{Feature, Lsn, VolumeEpoch, frame};

use super::state::{Core, Group, Outgoing};
use super::{Driver, TICK};
use crate::metrics::METRICS;
use crate::outages::Line;
use crate::recovery::Place;
use crate::status::{GroupStatus, MemberStatus, NodeStatus};
use crate::tracker::Tracker;

/// Messages in one tick about groups that this writer has not written. After an opening there is one for every segment.
const UNWRITTEN_TOLD_MAX: usize = 1536;

impl Driver {
    /// One look. `check_stalls` once a second.
    pub(crate) fn tick(self: &Rc<Self>, check_stalls: bool) {
        let mut core = self.core.borrow_mut();
        let lagging = core.fill_holes();
        if let Some(shared) = self.shared.get() {
            core.send_points(self.epoch.get(), shared.read_floor());
        }
        if check_stalls {
            core.break_stalled(self.setup.tuning.stalled_ticks);
        }
        drop(core);
        lagging.into_iter().for_each(|at| self.spawn_join(at));
        let mut core = self.core.borrow_mut();
        let Some(shared) = self.shared.get() else { return };
        // The log of a copy has the LSNs of another one.
        let end = if shared.feed.is_relayed() { shared.log.last() } else { shared.log.next_lsn() };
        METRICS.vdl_distance.set(end.since(shared.commits.vdl()) as i64);
        core.active.sort_unstable();
        let (mut groups, nodes) = (core.group_statuses(), core.node_statuses());
        let second = if core.know_seconds() { self.host.second() } else { 0 };
        core.retire_groups_at_rest();
        drop(core);
        shared.second.store(second, SeqCst);
        if groups.iter().all(|group| group.writable) {
            // The next look may come late.
            shared.feed.found_writable(self.host.now(), 3 * TICK);
        }
        for line in self.outages.borrow_mut().note(&mut groups, &nodes, self.host.now()) {
            match line {
                Line::Error(text) => tracing::error!("{text}"),
                Line::Warning(text) => tracing::warn!("{text}"),
                Line::Info(text) => tracing::info!("{text}"),
            }
        }
        if check_stalls {
            self.show();
        }
        let mut published = shared.members.lock();
        published.1 = nodes;
        // They are in order, and a new group is active.
        for group in groups {
            let (index, counts) = (group.pg.0 as usize, gauges_of(&group));
            if published.0.get(index).is_none_or(|known| gauges_of(known) != counts) {
                let pg = [group.pg.to_string()];
                METRICS.live_copies.with_label_values(&pg).set(counts.0 as i64);
                METRICS.writable.with_label_values(&pg).set(counts.1.into());
            }
            match published.0.get_mut(index) {
                Some(known) => *known = group,
                None => published.0.push(group),
            }
        }
    }

    /// Shows on /metrics what must wake somebody when it lasts.
    fn show(&self) {
        METRICS.epoch.set(self.epoch.get().0 as i64);
        METRICS.lease_age.set(self.lease.age().as_secs_f64());
        let Some(shared) = self.shared.get() else { return };
        let (waiting, oldest) = shared.commits.waiting();
        METRICS.commits_waiting.set(waiting as i64);
        METRICS.oldest_commit_wait.set(oldest.as_secs_f64());
    }
}

/// How many copies of a group are live, and whether it can be written.
fn gauges_of(group: &GroupStatus) -> (usize, bool) {
    (group.members.iter().filter(|member| member.live).count(), group.writable)
}

impl Group {
    /// True when nothing is to be done for the group until something changes.
    fn is_at_rest(&self) -> bool {
        let rests = |member: usize| {
            let member = &self.members[member];
            let is_told = !member.kind.is_full() || member.told.1 >= self.last;
            member.live && !member.joining && member.sent_to <= member.scl && is_told
        };
        let membership = &self.membership;
        let stands = membership.is_settled()
            && membership.replacements().is_empty()
            && membership.epoch() <= self.confirmed;
        stands && self.log.is_empty() && membership.members().all(rests)
    }
}

impl Core {
    fn retire_groups_at_rest(&mut self) {
        let Core { active, groups, .. } = self;
        active.retain(|index| {
            let group = &mut groups[*index];
            group.is_active = !group.is_at_rest();
            group.is_active
        });
    }

    /// True unless a storage node is connected whose build passes over the second of a batch. One that is away does not end the
    /// history's times.
    fn know_seconds(&self) -> bool {
        self.nodes.iter().all(|node| !node.is_ready() || node.knows(Feature::Seconds))
    }

    /// A segment that answers but whose SCL stands still below what it was sent has a hole: it is sent again what follows its
    /// SCL. Returns the segments that lack more than is kept.
    fn fill_holes(&mut self) -> Vec<Place> {
        let mut lagging = Vec::new();
        for group in self.active.clone() {
            for member in 0..self.groups[group].members.len() {
                let at = Place { group, member };
                let member = self.member(at);
                let node = member.node;
                let (scl, acks) = (member.scl, member.acks);
                let (scl_then, acks_then) = std::mem::replace(&mut member.seen, (scl, acks));
                if !member.live || member.sent_to <= scl || scl > scl_then || acks == acks_then {
                    continue;
                }
                tracing::debug!(node = %self.nodes[node].id, group = at.group, %scl, "a segment has a hole; sending again");
                if !self.go_live(at, scl) {
                    self.set_away(at);
                    lagging.push(at);
                }
            }
        }
        (0..self.nodes.len()).for_each(|node| self.flush(node));
        lagging
    }

    /// Tells VDL and PGMRPL to segments that do not know that their log is durable and old. Batches tell them too, but the
    /// next one may never come, or wait at a storage node for the pages that it makes because of this.
    fn send_points(&mut self, epoch: VolumeEpoch, read_floor: Lsn) {
        let Some(vdl) = self.tracker.as_ref().map(Tracker::vdl) else { return };
        let points = (vdl, read_floor.min(vdl));
        let is_free = |node: &super::state::Node| {
            node.is_ready() && node.link.as_ref().is_some_and(|link| link.out.is_empty())
        };
        let free: Vec<bool> = self.nodes.iter().map(is_free).collect();
        let mut unwritten = 0;
        for &index in &self.active {
            let epochs = self.epochs(index, epoch);
            let group = &mut self.groups[index];
            let is_unwritten = group.log_end() == 0;
            for member in group.membership.members() {
                let member = &mut group.members[member];
                // One that is being brought up to date may not listen yet, and may wait for this.
                let knows = member.live && (member.told == points || member.told.1 >= group.last);
                let can_wait = is_unwritten && member.live && unwritten >= UNWRITTEN_TOLD_MAX;
                let is_due = free[member.node] && member.kind.is_full() && !knows && !can_wait;
                let Some(link) = self.nodes[member.node].link.as_mut().filter(|_| is_due) else { continue };
                unwritten += usize::from(is_unwritten);
                let id = request_id(None, self.next_request);
                self.next_request = self.next_request.wrapping_add(1);
                member.told = points;
                let advance =
                    Request::Advance { segment: group.segment, epochs, vdl: points.0, pgmrpl: points.1 };
                let mut frame = Vec::new();
                frame::encode(&mut frame, advance.kind(), id, &advance.payload());
                link.push(Outgoing::Frame(frame, Bytes::new()));
            }
        }
        (0..self.nodes.len()).for_each(|node| self.flush(node));
    }

    pub(super) fn break_stalled(&mut self, limit: u32) {
        for index in 0..self.nodes.len() {
            let waits = self
                .active
                .iter()
                .flat_map(|group| &self.groups[*group].members)
                .any(|m| m.node == index && m.live && m.sent_to > m.scl);
            let node = &mut self.nodes[index];
            let Some(link) = &mut node.link else { continue };
            let silent = link.frames_received == link.frames_seen && (waits || !link.calls.is_empty());
            link.frames_seen = link.frames_received;
            link.idle_ticks = if silent { link.idle_ticks + 1 } else { 0 };
            if link.idle_ticks >= limit && !link.broken {
                node.last_error = Some("the node took requests but answered nothing".to_owned());
                link.broken = true;
                link.want_write.notify_one();
            }
        }
    }

    fn group_statuses(&self) -> Vec<GroupStatus> {
        let member = |m: &super::state::Member| MemberStatus {
            node: self.nodes[m.node].id,
            scl: m.scl,
            live: m.live,
            catching_up: m.joining && !m.refused && self.nodes[m.node].is_ready(),
            away_s: None,
        };
        let group = |(index, g): (usize, &Group)| GroupStatus {
            pg: g.segment.pg,
            pgcl: self.tracker.as_ref().map_or(Lsn::ZERO, |t| t.pgcl(index)),
            membership: g.membership.epoch(),
            settled: g.membership.is_settled(),
            replacements: g.membership.replacements().to_vec(),
            writable: g.membership.quorums().write.met(g.live()),
            problem: None,
            retained_batches: g.log.len(),
            members: g.membership.members().map(|m| member(&g.members[m])).collect(),
        };
        self.active.iter().map(|index| group((*index, &self.groups[*index]))).collect()
    }

    fn node_statuses(&self) -> Vec<NodeStatus> {
        let node = |n: &super::state::Node| NodeStatus {
            node: n.id,
            az: n.az,
            addr: n.addr,
            connected: n.is_ready(),
            read_latency_us: n.read_latency.map_or(0, |l| l.as_micros() as u64),
            last_error: n.last_error.clone(),
        };
        let used = (0..self.nodes.len()).filter(|index| self.is_used(*index));
        used.map(|index| node(&self.nodes[index])).collect()
    }
}
