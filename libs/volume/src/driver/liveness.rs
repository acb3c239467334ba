//! Periodically checks for stalls: segments with a gap in their log, connections that have outstanding
//! requests but receive nothing, and segments that have not received the current VDL. Also publishes the
//! state for `/health`.
//!
//! Only active groups are checked. A group is inactive, and costs nothing, while all its members are live and up to date.

use std::rc::Rc;
use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use sextant_redo::statement::request_id;
use sextant_redo::wire::Request;
use sextant_redo::{Feature, Lsn, VolumeEpoch, frame};

use super::state::{Core, Group, Outgoing};
use super::{Driver, TICK};
use crate::metrics::METRICS;
use crate::outages::OutageMessage;
use crate::recovery::SegmentIndex;
use crate::status::{GroupStatus, MemberStatus, NodeStatus};
use crate::tracker::Tracker;

/// The maximum number of VDL updates sent per tick to groups that this writer has not written to. It spreads
/// out the burst after the volume is opened, when every segment needs an update.
const UNWRITTEN_TOLD_MAX: usize = 1536;

impl Driver {
    /// Runs the periodic checks once. `check_stalls` is true once a second.
    pub(crate) fn tick(self: &Rc<Self>, check_stalls: bool) {
        // A change of members or connections makes the affected groups active.
        if !self.core.borrow().active.is_empty() {
            self.publish_room();
        }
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
        self.publish_routes();
        let mut core = self.core.borrow_mut();
        let Some(shared) = self.shared.get() else { return };
        // A follower's records keep the source volume's LSNs, so `next_lsn` does not mark the end of its log.
        let end = if shared.feed.is_relayed() { shared.log.last() } else { shared.log.next_lsn() };
        METRICS.vdl_distance.set(end.bytes_since(shared.commits.vdl()) as i64);
        core.active.sort_unstable();
        // Groups whose segments are just being created are not reported yet, because they would look like an outage.
        let known = shared.log.groups().max(shared.members.lock().0.len());
        let is_new =
            |index: &usize| *index >= known && core.groups[*index].members.iter().any(|m| m.is_opening);
        let reported = core.active.iter().position(is_new).unwrap_or(core.active.len());
        let new = core.active.split_off(reported);
        let (mut groups, nodes) = (core.group_statuses(), core.node_statuses());
        let second = if core.know_seconds() { self.commit_second() } else { 0 };
        core.retire_groups_at_rest();
        shared.active.lock().clone_from(&core.active);
        core.active.extend(new);
        drop(core);
        shared.second.store(second, SeqCst);
        if groups.iter().all(|group| group.writable) {
            // Mark the write quorum as available for several ticks, so that one late tick does not make the
            // writer appear unable to commit.
            shared.feed.record_write_quorum(self.host.now(), 3 * TICK);
        }
        for line in self.outages.borrow_mut().note(&mut groups, &nodes, self.host.now()) {
            match line {
                OutageMessage::Error(text) => tracing::error!("{text}"),
                OutageMessage::Warning(text) => tracing::warn!("{text}"),
                OutageMessage::Info(text) => tracing::info!("{text}"),
            }
        }
        if check_stalls {
            self.update_alert_metrics();
            shared.limits.report(&self.setup.name);
        }
        let mut published = shared.members.lock();
        published.1 = nodes;
        // `published` is indexed by group number. The groups are sorted and a new group is always active, so
        // `push` puts each new group at the right index.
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

    /// Updates the metrics that alerts depend on.
    fn update_alert_metrics(&self) {
        METRICS.epoch.set(self.epoch.get().0 as i64);
        METRICS.lease_age.set(self.lease.age().as_secs_f64());
        let Some(shared) = self.shared.get() else { return };
        let (waiting, oldest) = shared.commits.waiting();
        METRICS.commits_waiting.set(waiting as i64);
        METRICS.oldest_commit_wait.set(oldest.as_secs_f64());
    }
}

/// Returns the number of a group's live copies and whether the group is writable.
fn gauges_of(group: &GroupStatus) -> (usize, bool) {
    (group.members.iter().filter(|member| member.live).count(), group.writable)
}

impl Group {
    /// Whether the group needs no periodic work until something changes.
    fn is_at_rest(&self) -> bool {
        let rests = |member: usize| {
            let member = &self.members[member];
            let is_told = !member.kind.is_full() || member.last_advance.1 >= self.last;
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

    /// Whether every connected storage node supports batch timestamps. A disconnected node is ignored, so that its outage leaves
    /// no gap in the archive's timestamps.
    fn know_seconds(&self) -> bool {
        self.nodes.iter().all(|node| !node.is_ready() || node.knows(Feature::Seconds))
    }

    /// Resends log to segments that respond but whose SCL is stuck below what they were sent, which indicates
    /// a gap. Returns the segments that need log which is no longer retained.
    fn fill_holes(&mut self) -> Vec<SegmentIndex> {
        let mut lagging = Vec::new();
        for group in self.active.clone() {
            for member in 0..self.groups[group].members.len() {
                let at = SegmentIndex { group, member };
                let member = self.member(at);
                let node = member.node;
                let (scl, acks) = (member.scl, member.acks);
                let (scl_then, acks_then) = std::mem::replace(&mut member.seen, (scl, acks));
                if !member.live || member.sent_to <= scl || scl > scl_then || acks == acks_then {
                    continue;
                }
                tracing::debug!(node = %self.nodes[node].id, group = at.group, %scl, "a segment has a gap in its log; resending");
                if !self.go_live(at, scl) {
                    self.mark_not_live(at);
                    lagging.push(at);
                }
            }
        }
        (0..self.nodes.len()).for_each(|node| self.flush(node));
        lagging
    }

    /// Sends the current VDL and PGMRPL to the segments that need them to materialize their log. Batches
    /// carry both values too, but an idle volume sends none, and a node under back-pressure may be delaying
    /// them.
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
                // Always update a member that is catching up: it may have missed earlier updates and may be waiting for this one.
                let knows =
                    member.live && (member.last_advance == points || member.last_advance.1 >= group.last);
                let can_wait = is_unwritten && member.live && unwritten >= UNWRITTEN_TOLD_MAX;
                let is_due =
                    free[member.node] && member.kind.is_full() && !knows && !can_wait && !member.is_opening;
                let Some(link) = self.nodes[member.node].link.as_mut().filter(|_| is_due) else { continue };
                unwritten += usize::from(is_unwritten);
                let id = request_id(None, self.next_request);
                self.next_request = self.next_request.wrapping_add(1);
                member.last_advance = points;
                let advance =
                    Request::Advance { segment: group.segment, epochs, vdl: points.0, pgmrpl: points.1 };
                let mut frame = Vec::new();
                frame::encode(&mut frame, advance.kind(), id, &advance.payload());
                link.push(Outgoing(frame, Bytes::new()));
            }
        }
        (0..self.nodes.len()).for_each(|node| self.flush(node));
    }

    fn break_stalled(&mut self, limit: u32) {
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
                node.last_error = Some("the node stopped responding to requests".to_owned());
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
            writable: g.membership.quorums().write.is_met_by(g.live()),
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
            read_latency_us: n.read_latency_us.load(SeqCst),
            last_error: n.last_error.clone(),
        };
        self.nodes.iter().filter(|n| n.is_used).map(node).collect()
    }
}
