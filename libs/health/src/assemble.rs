//! Combines the facts of all processes into one report.

use std::collections::BTreeMap;

use sextant_meta::registry::{ProcessStatus, Role};
use sextant_meta::{MetaMember, NodeInfo, PgInfo, Standby, VolumeInfo, WriterInfo, recent_failover_counts};
use sextant_node::conditions;
use sextant_redo::{FeatureLevel, Lsn, NodeId, PgId, SegmentId, VolumeEpoch, VolumeId};
use sextant_volume::progress::CopyProgress;

use crate::facts::{Answer, EngineFacts, Facts, FurtherFacts, NodeFacts, ProcessFacts, Unanswered};
use crate::purge_facts::{EnginePurge, PurgeFacts};
use crate::report::{
    Leftover, Member, Node, Observations, Paused, PgStatus, Process, Report, Restorable, Segment, Volume,
    Writer,
};
use crate::{Limits, STALLED_AFTER_S, UNRESPONSIVE_AFTER_MS, demand, utc};

/// The copies that a writer waits for.
type Awaited<'a> = BTreeMap<(PgId, NodeId), &'a CopyProgress>;

impl Report {
    /// Builds the report, with its findings.
    #[must_use]
    pub fn new(facts: &Facts, limits: Limits) -> Report {
        Report::with_further_facts(facts, &FurtherFacts::default(), limits)
    }

    /// Like [`Report::new`], and also judges purge and the registry of processes.
    #[must_use]
    pub fn with_further_facts(facts: &Facts, further: &FurtherFacts, limits: Limits) -> Report {
        let FurtherFacts { purge, registered, .. } = further;
        let view = &facts.view;
        let mut report = Report {
            cluster: view.cluster,
            leader: view.leader,
            term: view.term,
            members: view.members.iter().map(|info| member(info, facts)).collect(),
            nodes: view.nodes.iter().map(|info| node(info, facts)).collect(),
            volumes: view.volumes.iter().map(|info| volume(info, facts)).collect(),
            standbys: view.standbys.clone(),
            leftovers: leftovers(facts),
            problems: Vec::new(),
            notices: Vec::new(),
            observations: Observations::default(),
        };
        let has_endpoints = facts.managed.by_name.values().any(|record| record.endpoint.is_some());
        let is_stale =
            |id: &NodeId| facts.node(*id).is_some_and(|told| has(told, conditions::Kind::StaleFolder));
        let has_data = view.volumes.iter().any(|volume| volume.epoch.0 > 0);
        let needs_hosts = has_endpoints && view.level >= FeatureLevel::DISASTER_RECOVERY;
        report.observations = Observations {
            processes: processes(&report, facts, further),
            failovers: recent_failover_counts(&facts.events, facts.now_ms),
            certificates: facts.certificates.clone(),
            controller_silent_s: if has_endpoints { facts.endpoints.controller_silent_s } else { 0 },
            controller_hosts: facts.endpoints.hosts.iter().copied().filter(|_| needs_hosts).collect(),
            stale_nodes: facts.nodes.keys().copied().filter(is_stale).collect(),
            replica_lags_s: view.standbys.iter().filter_map(|standby| replica_lag(standby, facts)).collect(),
            is_upgrade_unfinished: has_data && view.level < FeatureLevel::CURRENT,
            absences: facts.absences.clone(),
            registered: registered.clone(),
            purge: view.volumes.iter().flat_map(|volume| purge_of(volume, facts, purge)).collect(),
            on_one_disk: further.on_one_disk.clone(),
            now_s: facts.now_ms / 1000,
        };
        report.with_findings(limits)
    }
}

fn seconds(ms: u64) -> u64 {
    ms / 1000
}

fn error_of<T>(answer: Option<&Answer<T>>) -> Option<String> {
    answer?.as_ref().err().map(|error| error.why.clone())
}

/// Lists the processes that have answered, and the live ones that have not.
fn processes(report: &Report, facts: &Facts, further: &FurtherFacts) -> Vec<Process> {
    fn one<T>(
        (who, is_alive): (String, bool),
        answer: Option<&Answer<T>>,
        part: fn(&T) -> &ProcessFacts,
    ) -> Option<Process> {
        let facts = answer?.as_ref().map(|facts| part(facts).clone()).map_err(Clone::clone);
        (is_alive || facts.is_ok()).then_some(Process { who, facts })
    }
    let mut all = Vec::<Process>::new();
    for member in &report.members {
        all.extend(one((member.name(), member.alive), facts.members.get(&member.id), |of| &of.process));
    }
    for node in &report.nodes {
        let is_alive = node.alive && node.error.is_none();
        all.extend(one((node.name(), is_alive), facts.nodes.get(&node.id), |of| &of.process));
    }
    for volume in &report.volumes {
        let Some(writer) = &volume.writer else { continue };
        let who = (volume.name_of(writer), writer.alive);
        // Only the writer knows whether commits complete, so its port must not be private.
        let as_fault = |error: Unanswered| Unanswered { is_fault: true, ..error };
        let found = one(who, facts.engines.get(&writer.http), |of| &of.process);
        all.extend(found.map(|Process { who, facts }| Process { who, facts: facts.map_err(as_fault) }));
    }
    for standby in &report.standbys {
        let who = standby_name(standby);
        all.extend(one((who, true), facts.engines.get(&standby.http), |of| &of.process));
    }
    for (name, conditions) in &facts.endpoints.reported {
        let facts = Ok(ProcessFacts { conditions: conditions.clone(), clock_ahead_ms: None });
        all.push(Process { who: name.clone(), facts });
    }
    for ProcessStatus { process, conditions, .. } in
        further.registered.iter().filter(|one| !one.conditions.is_empty())
    {
        // A controller's conditions are among the reported ones.
        if process.role != Role::Controller && !has_answered(process, report, facts) {
            let facts = Ok(ProcessFacts { conditions: conditions.clone(), clock_ahead_ms: None });
            all.push(Process { who: process.to_string(), facts });
        }
    }
    // The observer may be one of the processes, or share its files.
    let known = || all.iter().flat_map(|process| &process.facts).flat_map(|facts| &facts.conditions);
    let mut conditions = further.own_certificates.clone();
    conditions.retain(|own| known().all(|other| other.what != own.what));
    if !conditions.is_empty() {
        let facts = Ok(ProcessFacts { conditions, clock_ahead_ms: None });
        all.push(Process { who: "this command".to_owned(), facts });
    }
    all
}

/// Whether a registered process is a writer or a standby that has answered on its HTTP port.
fn has_answered(process: &sextant_meta::registry::Process, report: &Report, facts: &Facts) -> bool {
    let volume = report.volumes.iter().find(|volume| Some(&volume.name) == process.volume.as_ref());
    let Some(volume) = volume.filter(|_| process.role == Role::Engine) else { return false };
    let standbys = report.standbys.iter().filter(|standby| standby.volume == volume.id);
    let writer = volume.writer.iter().map(|writer| (&writer.instance, &writer.http));
    let mut engines = writer.chain(standbys.map(|standby| (&standby.instance, &standby.http)));
    engines.any(|(instance, http)| *instance == process.name && facts.engine(http).is_some())
}

fn purge_of(volume: &VolumeInfo, facts: &Facts, purge: &BTreeMap<String, PurgeFacts>) -> Vec<EnginePurge> {
    let writer = volume.writer.iter().map(|one| (&one.instance, &one.advertise, &one.http, true));
    let standbys = facts.view.standbys.iter().filter(|one| one.volume == volume.id);
    let engines = writer.chain(standbys.map(|one| (&one.instance, &one.advertise, &one.http, false)));
    let described = engines.filter_map(|(instance, address, http, is_writer)| {
        let (instance, address, facts) = (instance.clone(), address.clone(), purge.get(http)?.clone());
        Some(EnginePurge { volume: volume.name.clone(), instance, address, is_writer, facts })
    });
    described.collect()
}

fn standby_name(standby: &Standby) -> String {
    format!("engine {} at {}", standby.instance, standby.advertise)
}

fn replica_lag(standby: &Standby, facts: &Facts) -> Option<(String, u64)> {
    let volume = facts.view.volumes.iter().find(|volume| volume.id == standby.volume)?;
    facts.engine(&volume.writer.as_ref()?.http).filter(|writer| writer.is_serving)?;
    Some((standby_name(standby), facts.engine(&standby.http)?.replica_lag_s?))
}

fn member(info: &MetaMember, facts: &Facts) -> Member {
    let answer = facts.members.get(&info.id);
    let told = answer.and_then(|answer| answer.as_ref().ok());
    Member {
        id: info.id,
        address: info.addr,
        joining: info.joining,
        // An older leader does not report `silent_ms`; then only the member's own response counts.
        alive: info.acknowledges_log().unwrap_or(told.is_some()),
        silent_s: info.silent_ms.map(seconds),
        lag_entries: info.lacks,
        disk: told.and_then(|told| told.disk),
        problem: told.and_then(|told| told.problem.clone()),
        error: error_of(answer),
    }
}

/// Finds copies that belong to no protection group, because their volume was dropped or their node replaced.
fn leftovers(facts: &Facts) -> Vec<Leftover> {
    let volumes: BTreeMap<_, _> = facts.view.volumes.iter().map(|volume| (volume.id, volume)).collect();
    let is_member = |node: NodeId, segment: SegmentId| {
        let pg = volumes.get(&segment.volume).and_then(|volume| volume.pgs.get(segment.pg.0 as usize));
        pg.is_some_and(|pg| pg.members.iter().any(|member| member.node == node))
    };
    let told = facts.segments.iter().filter_map(|(node, states)| Some((*node, states.as_ref().ok()?)));
    let copies = told.flat_map(|(node, states)| states.iter().map(move |state| (node, state.segment)));
    let left = copies.filter(|(node, segment)| !is_member(*node, *segment));
    left.map(|(node, segment)| Leftover { node, volume: segment.volume, pg: segment.pg }).collect()
}

fn has(node: &NodeFacts, kind: conditions::Kind) -> bool {
    node.process.conditions.iter().any(|condition| condition.kind == kind)
}

fn is_hung(node: &NodeFacts) -> bool {
    has(node, conditions::Kind::DiskHung)
}

fn takes_log(node: &NodeFacts) -> bool {
    !node.refuses_log && !is_hung(node)
}

fn node(info: &NodeInfo, facts: &Facts) -> Node {
    let told = facts.node(info.id);
    let archive = told.and_then(|told| told.archive.as_ref());
    Node {
        space: told.and_then(|told| told.space),
        disk: told.and_then(|told| told.disk),
        damaged_log_files: told.and_then(|told| told.damaged_log_files),
        has_archive: told.filter(|told| !told.is_starting).map(|_| archive.is_some()),
        archive_problems: archive.map(|archive| archive.problems.clone()).unwrap_or_default(),
        takes_log: told.map(takes_log),
        is_full: told.is_some_and(|told| told.is_full),
        is_hung: told.is_some_and(is_hung),
        drives_down: told.iter().flat_map(|facts| facts.drives_down.clone()).collect(),
        problem: told.and_then(|told| told.problem.clone()),
        problem_s: told.and_then(|told| told.problem_s),
        silent_s: info.silent_ms.map(seconds),
        id: info.id,
        az: info.az,
        address: info.addr,
        http: info.http,
        encrypted: facts.view.encryption.nodes.contains(&info.id),
        draining: info.draining,
        maintenance_s: info.maintenance_s,
        alive: info.alive,
        error: facts.segments.get(&info.id).and_then(|states| states.as_ref().err().cloned()),
    }
}

fn volume(info: &VolumeInfo, facts: &Facts) -> Volume {
    let unknown = EngineFacts::default();
    let engine = info.writer.as_ref().and_then(|writer| facts.engine(&writer.http)).unwrap_or(&unknown);
    let awaited: Awaited<'_> =
        engine.progress.copies.iter().map(|copy| ((copy.pg, copy.node), copy)).collect();
    let group = |pg: &PgInfo| {
        let status = protection_group(info.id, pg, facts, &awaited);
        // A group that has no segments yet is listed only if some of them could not be created.
        (has_segments(pg) || status.takes_log() < pg.members.len())
            .then(|| status.with_writer_problem(engine.blocked.get(&pg.pg).cloned()))
    };
    Volume {
        id: info.id,
        name: info.name.clone(),
        epoch: info.epoch,
        geometry_epoch: info.geometry_epoch,
        segments: info.segments,
        encrypted: facts.view.encryption.volumes.contains(&info.id),
        writer: info.writer.as_ref().map(|lease| writer(info, lease, engine, facts)),
        paused: info.paused.clone().map(|engine| Paused {
            instance: engine.instance,
            address: engine.advertise,
            http: engine.http,
        }),
        unserved: demand::unserved(info, facts),
        restorable: restorable(info.id, facts),
        pgs: info.pgs.iter().filter_map(group).collect(),
    }
}

/// Whether a writer has opened the group, which creates its segments.
fn has_segments(pg: &PgInfo) -> bool {
    pg.members.iter().any(|copy| copy.created)
}

fn writer(volume: &VolumeInfo, info: &WriterInfo, told: &EngineFacts, facts: &Facts) -> Writer {
    let silent_ms = facts.view.writers_silent_ms.get(&volume.id).copied();
    let is_alone = told.is_serving && !told.has_follower;
    Writer {
        instance: info.instance.clone(),
        address: info.advertise.clone(),
        http: info.http.clone(),
        epoch: info.epoch,
        tier: told.tier,
        // An older leader does not report `silent_ms`; then only the writer's own response counts.
        alive: facts.engine(&info.http).is_some() || silent_ms.is_some_and(|ms| ms < UNRESPONSIVE_AFTER_MS),
        is_caretaker: !demand::is_engine(info),
        silent_s: silent_ms.map(seconds),
        vdl: told.vdl,
        commit_wait_s: told.progress.commit_wait_s,
        region_wait_s: told.progress.region_wait_s,
        read_error: told.progress.read_error.clone(),
        lacks_follower: volume.region.rpo_ms.is_some() && is_alone,
        follower_gone_s: told.follower_left_s.filter(|_| is_alone && facts.followed.contains(&volume.id)),
        follower_lag_s: told.follower_lag_s,
        connections: told.connections,
        admission: told.admission,
        open_to_all: told.open_to_all.clone(),
        broken_definitions: told.broken_definitions.clone(),
        oldest_transaction: told.oldest_transaction.clone(),
        region_problem: told.region.as_ref().and_then(|region| region.problem.clone()),
        region_lag_s: told.region.as_ref().and_then(|region| region.lag_ms).map(seconds),
        error: error_of(facts.engines.get(&info.http)),
    }
}

/// Combines what the nodes know: a time can be restored only if every group has it.
fn restorable(volume: VolumeId, facts: &Facts) -> Option<Restorable> {
    let archives = facts.nodes.values().flatten().filter_map(|node| node.archive.as_ref());
    let spans = archives.flat_map(|archive| &archive.restorable).filter(|span| span.volume == volume);
    let (from, to) =
        spans.fold((None::<u64>, None::<u64>), |(from, to), span| (span.from_s.max(from), span.to_s.max(to)));
    let text = |seconds| utc(seconds, "%Y-%m-%d %H:%M:%S");
    let (from, to) = from.zip(to).filter(|(from, to)| from <= to)?;
    // The archived log begins at some moment within the first second.
    let from = from.saturating_add(1);
    Some(Restorable { from: text(from), to: text(to.max(from)) })
}

fn protection_group(volume: VolumeId, info: &PgInfo, facts: &Facts, awaited: &Awaited<'_>) -> PgStatus {
    let id = SegmentId { volume, pg: info.pg };
    let is_alive = |id: NodeId| facts.view.nodes.iter().any(|node| node.id == id && node.alive);
    let segment = |member: &sextant_meta::Member| {
        let state = match facts.segments.get(&member.node) {
            None => Err("the node is not registered".to_owned()),
            Some(Err(error)) => Err(error.clone()),
            Some(Ok(_)) if !has_segments(info) && is_alive(member.node) => Ok((VolumeEpoch(0), Lsn::ZERO)),
            Some(Ok(states)) => states
                .binary_search_by_key(&id, |state| state.segment)
                .map(|at| (states[at].epochs.volume, states[at].scl))
                .map_err(|_| "the node has no such segment".to_owned()),
        };
        Segment {
            node: member.node,
            az: member.az,
            kind: member.kind,
            epoch: state.as_ref().ok().map(|(epoch, _)| *epoch),
            scl: state.as_ref().ok().map(|(_, scl)| *scl),
            takes_log: state.is_ok() && facts.node(member.node).is_none_or(takes_log),
            stalled_s: None,
            is_copying: state.is_ok() && facts.node(member.node).is_some_and(|it| it.copying.contains(&id)),
            is_missing: member.created && state.is_err(),
            error: state.err(),
        }
    };
    let mut segments: Vec<Segment> = info.members.iter().map(segment).collect();
    let unchanged_s = |node| facts.node(node)?.unchanged_s.get(&id).copied();
    let mut settled: Vec<Lsn> = segments
        .iter()
        .filter(|copy| unchanged_s(copy.node) >= Some(STALLED_AFTER_S))
        .filter_map(|copy| copy.scl)
        .collect();
    settled.sort_unstable();
    // Four copies have had the log up to here for a while, so the others should have it too.
    let due = settled.iter().rev().nth(3).copied();
    for copy in &mut segments {
        // A new copy receives pages first, during which its SCL stands still.
        let is_filling = info.replacements.iter().any(|one| one.new == copy.node && !one.hydrated);
        if !is_filling {
            let awaited = awaited.get(&(info.pg, copy.node)).copied();
            copy.stalled_s = stalled_s(copy.scl, due, unchanged_s(copy.node), awaited);
            // A node copies a few segments at a time, and the SCLs of all that lag stand still meanwhile.
            let copied_s = facts.node(copy.node).and_then(|node| node.copied_s);
            let is_catching_up = copied_s.is_some_and(|seconds| seconds < STALLED_AFTER_S)
                && copy.scl.is_some()
                && awaited.is_none_or(|copy| copy.unreachable_s < STALLED_AFTER_S);
            if copy.stalled_s.is_some() {
                copy.is_copying = is_catching_up;
                copy.stalled_s = copy.stalled_s.filter(|_| !is_catching_up);
            }
            copy.takes_log &= copy.stalled_s.is_none() && !copy.is_copying;
        }
    }
    PgStatus::new(info, segments)
}

/// Returns how long a copy has been stalled. A copy that lags but advances is only slow.
fn stalled_s(
    scl: Option<Lsn>,
    due: Option<Lsn>,
    unchanged_s: Option<u64>,
    awaited: Option<&CopyProgress>,
) -> Option<u64> {
    let behind_writer = awaited
        .filter(|copy| scl < Some(copy.awaited))
        .map(|copy| copy.behind_s.min(unchanged_s.unwrap_or(u64::MAX)));
    let behind_peers = unchanged_s.filter(|_| scl < due);
    let longest = behind_writer.max(behind_peers).max(awaited.map(|copy| copy.unreachable_s));
    longest.filter(|seconds| *seconds >= STALLED_AFTER_S)
}
