//! Gives the real health rules the facts of the simulated cluster, and compares their findings with what
//! clients experience (invariant I17).

use std::time::Duration;

use sextant_health::{ArchiveFacts, EngineFacts, Facts, Limits, NodeFacts, ProcessFacts, Report, Severity};
use sextant_history::volume::VolumeHistory;
use sextant_meta::{ClusterView, NodeInfo};
use sextant_redo::Lsn;
use sextant_segment_store::core::Store;

use super::World;
use crate::archive::expect_ready;
use crate::invariants::{CheckResult, Violation, i17_truth};
use crate::meta::CLUSTER;
use crate::mutant::Mutant;
use crate::schedule::{SECOND, Time};

/// The times at which things were last seen.
#[derive(Default)]
pub(super) struct HealthWatch {
    looked: Time,
    /// No client wanted to commit.
    idle: Time,
    /// Health reported a critical problem.
    reported: Time,
    /// When an unreported gap in the archive was first seen.
    gap_since: Option<Time>,
}

impl World {
    /// Looks at the cluster's health once a second while commits are stalled.
    pub(super) fn check_health(&mut self) -> CheckResult {
        let now = self.schedule.now();
        let writer = self.writers.get(&self.current).map(|process| &process.writer);
        if self.is_dropped() || writer.is_some_and(|writer| !writer.working || writer.source().is_some()) {
            self.health.idle = now;
        }
        let stalled = now - self.last_ack.max(self.health.idle);
        if stalled < SECOND || now < self.health.looked + SECOND {
            return Ok(());
        }
        self.health.looked = now;
        let report = Report::new(&self.facts(), Limits::default());
        let critical = report.problems.iter().find(|problem| problem.severity == Severity::Critical);
        self.note(|_| format!("HEALTH {critical:?}"));
        // `sextant health` fails by itself if it cannot reach the metadata group.
        if critical.is_some() || !self.is_meta_reachable() {
            self.health.reported = now;
        }
        self.stats.record_faults(
            "second of an outage beyond 30 s",
            u64::from(stalled >= i17_truth::REPORT_DEADLINE),
        );
        i17_truth::check_outage_reported(stalled, now - self.health.reported)
    }

    /// Returns whether health has yet to report a gap in the archive. That is a violation after a while.
    pub(super) fn awaits_gap_report(&mut self) -> Result<bool, Violation> {
        let Some(point) = self.first_gap() else { return Ok(false) };
        let (report, now) = (Report::new(&self.facts(), Limits::default()), self.schedule.now());
        if report.problems.iter().chain(&report.notices).any(|problem| problem.kind.concerns_backups()) {
            self.stats.record_fault("reported gap in the archive");
            return Ok(false);
        }
        i17_truth::check_gap_reported(point, now - *self.health.gap_since.get_or_insert(now)).map(|()| true)
    }

    /// Returns a point in the retention window that cannot be restored, although an earlier commit can.
    fn first_gap(&self) -> Option<Lsn> {
        let (archive, line) = (self.archive.as_ref()?, self.tested_volume());
        let history =
            expect_ready(VolumeHistory::open(&archive.objects, (CLUSTER, self.meta.volume))).ok()?;
        let floor = self.floor(archive, line);
        let is_lost = |point: &Lsn| history.check_restorable(*point).is_err();
        line.moments
            .iter()
            .map(|(_, vdl)| *vdl)
            .filter(|point| *point > floor)
            .skip_while(is_lost)
            .find(is_lost)
    }

    fn facts(&mut self) -> Facts {
        let (now, mut facts) = (self.schedule.now(), Facts::new(self.view()));
        for (index, node) in self.nodes.iter().enumerate() {
            let states = self.answers(index).then(|| node.with_store(Store::status));
            facts.segments.insert(node.identity.node, states.ok_or_else(|| "no answer".to_owned()));
            if self.answers(index) {
                let mut conditions = node.conditions.at(Duration::from_micros(now));
                conditions.retain(|_| self.mutant != Some(Mutant::HealthByReplies));
                let process = ProcessFacts { conditions, ..ProcessFacts::default() };
                let archive = self.archive.as_ref().map(|_| ArchiveFacts::default());
                facts
                    .nodes
                    .insert(node.identity.node, Ok(NodeFacts { process, archive, ..NodeFacts::default() }));
            }
        }
        let Some(holder) = self.meta.info().and_then(|info| info.writer) else { return facts };
        for process in self.writers.values_mut().filter(|process| process.writer.resume_at <= now) {
            let holds = (process.writer.volume, process.writer.epoch) == (self.meta.volume, holder.epoch);
            if let Some((status, last)) = process.writer.status().filter(|_| holds) {
                let clock = Duration::from_micros(process.clock.read(now));
                let engine = match self.mutant {
                    Some(Mutant::HealthByReplies) => {
                        EngineFacts { is_serving: true, ..EngineFacts::default() }
                    }
                    _ => EngineFacts::of_writer(&status, process.progress.observe(clock, &status, last)),
                };
                facts.engines.insert(holder.http.clone(), Ok(engine));
            } else if process.writer.is_opening() {
                facts.engines.entry(holder.http.clone()).or_insert_with(|| Ok(EngineFacts::default()));
            }
        }
        facts
    }

    /// Returns the metadata leader's view of the nodes and of the volume under test.
    fn view(&self) -> ClusterView {
        let (state, now) = (self.meta.state(), self.schedule.now());
        let node = |index: usize| {
            let (id, alive) = (self.meta.nodes[index], self.answers(index));
            let record = &state.nodes[&id];
            NodeInfo {
                id,
                uuid: record.uuid.clone(),
                az: record.az,
                addr: record.addr,
                http: record.http,
                alive,
                silent_ms: None,
                draining: false,
                maintenance_s: None,
            }
        };
        let volumes = Vec::from_iter(self.meta.info());
        ClusterView {
            cluster: CLUSTER,
            leader: Some(self.meta.leader() as u64),
            term: 1,
            level: state.level,
            members: Vec::new(),
            nodes: (0..self.nodes.len()).map(node).collect(),
            writers_silent_ms: volumes
                .iter()
                .map(|volume| (volume.id, self.meta.writer_silence(volume, now).as_millis() as u64))
                .collect(),
            volumes,
            standbys: Vec::new(),
            encryption: state.encryption.clone(),
        }
    }
}
