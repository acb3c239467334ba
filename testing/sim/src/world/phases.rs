//! The phases of a run. First faults are injected. Then all faults end, and within the deadlines the volume must commit again and
//! its copies must converge. Finally a new writer opens the volume and verifies every page.

use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_redo::{Lsn, SegmentId};
use sextant_segment_store::peers::Membership;

use super::{Event, World};
use crate::invariants::{
    CheckResult, Violation, i04_page_truth, i05_convergence, i10_metadata, i11_liveness,
};
use crate::meta::{MetaCall, MetaRequest, node_at};
use crate::node::peers::MetaSnapshot;
use crate::schedule::{MS, SECOND, Time};
use crate::writer::Writer;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Faults,
    /// The faults ended at time `at`, when the log ended at `end`. The run waits for a new commit and then for convergence.
    Healed {
        at: Time,
        end: Lsn,
        /// Whether a commit above `end` was acknowledged.
        committed: bool,
        /// The time of the last acknowledgement of any commit.
        acked: Time,
    },
    /// The final writer is verifying all pages.
    Compare,
    Over,
}

/// How long the workload continues after the faults end.
const WORK_AFTER: Time = SECOND / 2;
/// The deadline for archiving all log. It allows for the minutes that it takes to detect a lost archiver.
const ARCHIVE_DEADLINE: Time = 900 * SECOND;
/// The shortest interval between convergence checks.
const POLL_INTERVAL: Time = 50 * MS;

impl World {
    /// Starts a writer if none is running, and performs the simulator's other periodic work.
    pub(super) fn supervise(&mut self) -> CheckResult {
        self.schedule.schedule_after(50 * MS + self.rng.below(100 * MS), Event::Supervise);
        if !self.writers.contains_key(&self.current) && !self.is_dropped() {
            let instance = usize::from(self.rng.chance_percent(50));
            let (instance, reach) = self.again.take().unwrap_or((instance, Lsn::ZERO));
            self.start_reaching(instance, reach);
        }
        self.close_orphans();
        self.tend_disaster();
        self.lead()?;
        self.check_health()?;
        self.broadcast_membership();
        self.tend_archive()?;
        self.tend_branches()?;
        self.copies_are_sound()
    }

    /// If the metadata service is reachable, sends every node the group memberships and collects its reports of deleted copies.
    fn broadcast_membership(&mut self) {
        if !self.is_meta_reachable() {
            return;
        }
        for node in 0..self.nodes.len() {
            for (segment, membership) in self.nodes[node].peers.take_gone() {
                let gone = MetaRequest::CopyGone { pg: segment.pg, membership, node: self.meta.nodes[node] };
                // The report of a deleted copy is rejected if the membership has changed since. The node then reports again.
                let _ = self.meta.handle_request(
                    self.schedule.now(),
                    &MetaCall::Of(segment.volume, gone),
                    BTreeSet::new(),
                );
            }
        }
        let infos = self.volumes();
        let volumes = Rc::new(infos.iter().map(|info| (info.id, self.about(info))).collect());
        let mut told =
            MetaSnapshot { volumes, dropped: self.meta.dropped().clone(), ..MetaSnapshot::default() };
        for (volume, pg) in infos.iter().flat_map(|info| info.pgs.iter().map(|pg| (info.id, pg))) {
            let segment = SegmentId { volume, pg: pg.pg };
            let members = pg.members.iter().map(|member| member.node).collect();
            let full = pg.members.iter().filter(|m| m.kind.is_full()).map(|m| m.node).collect();
            told.groups.insert(segment, Membership { epoch: pg.membership, members, full });
            told.former.insert(segment, pg.former.clone());
        }
        let told = Rc::new(told);
        let informed = self.nodes.iter().enumerate().filter(|(node, _)| !self.stage.apart.contains(node));
        informed.for_each(|(_, node)| node.peers.learn(told.clone()));
    }

    pub(super) fn heal(&mut self) -> CheckResult {
        if self.phase != Phase::Faults {
            return Ok(());
        }
        self.script_is_over()?;
        self.end_faults();
        self.resume_disks();
        self.set_archive_away(false);
        self.end_branching();
        let at = self.schedule.now();
        self.note(|_| "HEALED".to_owned());
        self.phase = Phase::Healed {
            at,
            end: self.tested_volume().model.highest_consistency_point(),
            committed: false,
            acked: at,
        };
        self.schedule.schedule_after(POLL_INTERVAL, Event::Look);
        Ok(())
    }

    /// Records an acknowledged commit for the liveness deadlines after the faults have ended.
    pub(super) fn acked_after_heal(&mut self, cpl: Lsn) {
        let now = self.schedule.now();
        if let Phase::Healed { at, end, committed, acked } = &mut self.phase {
            *acked = now;
            if cpl > *end && !*committed {
                *committed = true;
                self.stats.first_commit = self.stats.first_commit.max(now - *at);
            }
        }
    }

    /// Checks the progress of recovery against the deadlines, and starts the final verification once the cluster has converged.
    pub(super) fn check_convergence(&mut self) -> CheckResult {
        let now = self.schedule.now();
        let Phase::Healed { at, committed, acked, .. } = self.phase else { return Ok(()) };
        self.take_the_serving_writer();
        let since = now - at;
        // A look is costly, and replacing a lost archiver takes minutes.
        self.schedule.schedule_after((since / 100).clamp(POLL_INTERVAL, SECOND), Event::Look);
        if self.is_dropped() {
            return self.look_for_leftovers(since);
        }
        let deadline = if self.profile.self_healing {
            i11_liveness::REPAIR_DEADLINE
        } else {
            i11_liveness::COMMIT_DEADLINE
        };
        i11_liveness::check_deadline("a commit", committed, now - acked, deadline)?;
        i11_liveness::check_deadline("a new commit", committed, since, i11_liveness::CONVERGE_DEADLINE)?;
        if !committed || since < WORK_AFTER {
            return Ok(());
        }
        self.writers.values_mut().for_each(|process| process.writer.working = false);
        if self.has_zombie() {
            let what = "exit of the writer that a rewind replaced";
            return i11_liveness::check_deadline(what, false, since, i11_liveness::CONVERGE_DEADLINE);
        }
        let idle = self.writers.get(&self.current).is_some_and(|process| process.writer.is_idle());
        let converged = if idle { self.converged() } else { Ok(()) };
        let current = self.replicas_are_current();
        if idle && converged.is_ok() && current && !self.is_all_archived()? {
            self.archive_now()?;
            return i11_liveness::check_deadline("all log archived", false, since, ARCHIVE_DEADLINE);
        }
        if idle && converged.is_ok() && current {
            if self.awaits_gap_report()? {
                return Ok(());
            }
            self.stats.converged = self.stats.converged.max(since);
            return self.compare();
        }
        if since > i11_liveness::CONVERGE_DEADLINE {
            converged?;
            i11_liveness::check_deadline(
                "all replicas caught up",
                current || !idle,
                since,
                i11_liveness::CONVERGE_DEADLINE,
            )?;
        }
        i11_liveness::check_deadline("everything durable", false, since, i11_liveness::CONVERGE_DEADLINE)
    }

    /// Whether the archive, if there is one, has all durable log.
    fn is_all_archived(&self) -> Result<bool, Violation> {
        let Some(process) = self.writers.get(&self.current) else { return Ok(true) };
        self.has_archived(process.writer.epoch, process.writer.vdl())
    }

    /// Checks that a dropped volume's copies and writers disappear within the deadline.
    fn look_for_leftovers(&mut self, since: Time) -> CheckResult {
        let gone = self.writers.is_empty() && (0..self.nodes.len()).all(|node| self.has_freed(node));
        if gone {
            self.stats.converged = self.stats.converged.max(since);
            self.phase = Phase::Over;
        }
        i11_liveness::check_deadline(
            "removal of the dropped volume",
            gone,
            since,
            i11_liveness::CONVERGE_DEADLINE,
        )
    }

    /// Makes the newest serving writer the current one. A resumed writer may hold the lease while a newer process waits for it.
    fn take_the_serving_writer(&mut self) {
        let serves = |writer: &Writer| writer.is_serving() && writer.volume == self.meta.volume;
        let serving = self.writers.iter().filter(|(_, process)| serves(&process.writer));
        if let Some((number, _)) = serving.max_by_key(|(_, process)| process.writer.epoch) {
            self.current = *number;
        }
    }

    /// Checks that all copies are complete and equal, except those on a corrupted disk.
    fn converged(&self) -> CheckResult {
        self.check_six_copies()?;
        let Some(info) = self.meta.info() else { return Ok(()) };
        let Some(process) = self.writers.get(&self.current) else { return Ok(()) };
        let (epoch, vdl) = (process.writer.epoch, process.writer.vdl());
        for pg in &info.pgs {
            let segment = SegmentId { volume: info.id, pg: pg.pg };
            let last = self.tested_volume().model.last_record_lsn(pg.pg, vdl, epoch);
            let nodes = pg.members.iter().map(|m| node_at(m.addr));
            let sound = nodes.filter(|n| !self.nodes[*n].disk.is_damaged());
            let scls: Vec<Lsn> = sound.clone().map(|node| self.nodes[node].scl(segment)).collect();
            i05_convergence::check_copies_complete(pg.pg, last, &scls)?;
            let copy = |node: usize| Some((self.meta.nodes[node], self.nodes[node].copy(segment)?.0));
            let Some(copies) = sound.map(copy).collect::<Option<Vec<_>>>() else {
                let what = format!("{:?} lacks a segment on some members", pg.pg);
                return Err(Violation { invariant: "I5", what });
            };
            i05_convergence::check_copies_equal(pg.pg, &copies)?;
        }
        Ok(())
    }

    /// Compares the pages of every full segment with the model. A new writer then opens the volume and reads them through the
    /// driver.
    fn compare(&mut self) -> CheckResult {
        self.note(|_| "CONVERGED".to_owned());
        let Some(process) = self.writers.get(&self.current) else { return Ok(()) };
        let (epoch, vdl) = (process.writer.epoch, process.writer.vdl());
        let Some(info) = self.meta.info() else { return Ok(()) };
        for pg in &info.pgs {
            let segment = SegmentId { volume: info.id, pg: pg.pg };
            let first = info.geometry.first_page(pg.pg).0;
            let nodes = pg.members.iter().filter(|m| m.kind.is_full()).map(|m| node_at(m.addr));
            let sound: Vec<usize> = nodes.filter(|n| !self.nodes[*n].disk.is_damaged()).collect();
            for page in (first..first + self.profile.pages_per_pg).map(sextant_redo::PageId) {
                let mut images = Vec::new();
                for node in &sound {
                    let made = self.nodes[*node].page_at(segment, page, vdl);
                    let image =
                        made.map_err(|error| Violation { invariant: "I5", what: error.to_string() })?;
                    i04_page_truth::check_page_matches_log(
                        &self.tested_volume().model,
                        epoch,
                        page,
                        vdl,
                        &image,
                    )?;
                    self.stats.pages += 1;
                    images.push((self.meta.nodes[*node], image));
                }
                let bytes: Vec<_> = images.iter().map(|(node, image)| (*node, &image.0[..])).collect();
                i05_convergence::check_pages_equal(page, vdl, &bytes)?;
            }
        }
        self.check_archive()?;
        i10_metadata::check_metadata_replicas_equal(self.meta.members_agree())?;
        self.phase = Phase::Compare;
        let instance = process_instance(self);
        self.writers.clear();
        self.start_writer(instance);
        self.compare_when_open()
    }

    /// Runs until the final writer has opened the volume, then reads every page.
    fn compare_when_open(&mut self) -> CheckResult {
        let deadline = self.schedule.now() + 10 * SECOND;
        loop {
            let open = self.writers.get(&self.current).is_some_and(|p| p.writer.is_serving());
            if open {
                break;
            }
            if self.schedule.now() > deadline {
                return Err(Violation {
                    invariant: "I11",
                    what: "the final writer did not open the volume in time".into(),
                });
            }
            let Some(event) = self.schedule.pop() else { break };
            self.stats.events += 1;
            self.dispatch(event)?;
        }
        self.pages_left = self.profile.pages_per_pg * self.writable_groups();
        if self.pages_left == 0 {
            self.phase = Phase::Over;
        }
        self.with_writer(self.current, |writer, _, _, _| writer.read_all())
    }

    pub(crate) fn writable_groups(&self) -> u64 {
        self.writers.get(&self.current).map_or(0, |p| p.writer.groups())
    }

    /// Counts one verified page of the final verification.
    pub(super) fn compared(&mut self) {
        self.pages_left = self.pages_left.saturating_sub(1);
        if self.pages_left == 0 {
            self.phase = Phase::Over;
        }
    }

    /// Adds the network and disk counters to the run's statistics.
    pub(super) fn finish_stats(&mut self) {
        self.stats.time = self.schedule.now();
        self.stats.record_faults("message lost", self.network.lost);
        self.stats.record_faults("connection broken", self.network.broken);
        self.stats.record_faults("message twice", self.network.duplicated);
        for node in 0..self.nodes.len() {
            let counts = self.nodes[node].disk.counters();
            self.stats.record_faults("read error", counts.read_errors);
            self.stats.record_faults("bit flipped by a read", counts.read_flips);
            self.stats.record_faults("lost write", counts.lost_writes);
            self.stats.record_faults("torn write", counts.torn_writes);
            self.stats.record_faults("misdirected write", counts.misdirected);
            self.stats.record_faults("write error", counts.write_errors);
            self.stats.record_faults("no space", counts.refused_full);
            self.stats.record_faults("file operation interrupted", counts.interrupted);
            self.stats.images += counts.images;
            for event in sextant_segment_store::pages::PageStoreEvent::ALL {
                *self.stats.page_store.entry(*event).or_default() +=
                    self.nodes[node].page_store_events(*event);
            }
            self.stats.checkpoints += counts.checkpoints;
            self.stats.log_files_freed += counts.log_files_freed;
        }
    }
}

fn process_instance(world: &World) -> usize {
    world.writers.get(&world.current).map_or(0, |process| process.writer.instance)
}
