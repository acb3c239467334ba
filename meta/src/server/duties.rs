//! The leader's background work. It generates the cluster ID once, starts tracking the writer leases when its term begins,
//! publishes and records liveness, keeps the registry of processes, replaces dead storage nodes, and carries out metadata membership changes.

use std::fs::File;
use std::io::Read;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use sextant_node::conditions::{self, Kind};
use sextant_node::tick;
use sextant_redo::{ClusterId, FeatureLevel};

use super::Member;
use super::history::{DowngradeWindow, EventRecorder};
use super::observe;
use crate::lease::MonotonicTime;
use crate::metrics::METRICS;
use crate::raft::Group;
use crate::rebalance::Rebalancer;
use crate::replacement;
use crate::state::Command;

/// The interval at which the leader's loop runs, and refreshes the gauges, if leadership does not change.
const REFRESH: Duration = Duration::from_millis(500);

/// The delay before retrying to commit the cluster ID. It is short because every process waits for that ID.
const NAME_AGAIN: Duration = Duration::from_millis(20);

/// The number of replacement steps that are proposed together, and share their flushes.
const STEPS_AT_ONCE: usize = 32;

/// How long a new leader listens for heartbeats before it takes their absence as a reason to cancel a move.
const HEARD_ALL: Duration = Duration::from_secs(3);

/// Runs forever: tracks leadership changes, and performs the leader's work while this member leads.
pub(super) async fn follow_leadership(member: &Member, group: &Group) {
    let mut led = None;
    let mut was_cut_off = false;
    let mut listens = None;
    let mut rebalancer = Rebalancer::default();
    let (mut recorder, mut audit) = (EventRecorder::default(), DowngradeWindow::default());
    loop {
        let now = group.leadership();
        // During an objection, renewals and heartbeats are refused, so their absence must not count later.
        let is_trusted = group.objection().is_none();
        if now.leads && is_trusted {
            member.leases().become_leader(now.term, member.now());
        } else {
            member.leases().step_down();
            member.promotions().step_down();
        }
        let leads = now.leads.then_some(now.term);
        if led != leads {
            tracing::info!(
                leader = now.leader,
                term = now.term,
                role = now.role,
                "the metadata leader changed"
            );
            led = leads;
            listens = None;
            rebalancer = Rebalancer::default();
            member.attending.notify_waiters();
        }
        let cut_off = member.isolation_reason(now.leads);
        if cut_off.is_some() != was_cut_off {
            match &cut_off {
                Some(problem) => tracing::error!("{problem}"),
                None => tracing::info!("other members can reach this member again"),
            }
            was_cut_off = cut_off.is_some();
        }
        // A leader without a quorum accepts no heartbeats, so it cannot judge liveness. Its observation period restarts when the
        // quorum returns.
        listens = listens.or_else(|| Some(member.now())).filter(|_| now.confirmed && is_trusted);
        METRICS.leader.set(i64::from(now.confirmed));
        METRICS.term.set(i64::try_from(now.term).unwrap_or(i64::MAX));
        METRICS.applied.set(i64::try_from(now.applied).unwrap_or(i64::MAX));
        let alive = listens.map_or(0, |_| member.alive().len());
        METRICS.nodes_alive.set(i64::try_from(alive).unwrap_or(i64::MAX));
        let mut pause = REFRESH;
        if now.leads && member.store.read(|state| state.cluster).is_none() {
            name_cluster(group).await;
            recorder.settled.begin();
            audit.begin();
            pause = NAME_AGAIN;
        }
        member.observe_endpoints(listens);
        observe::update_gauges(member, group, listens);
        member.watch_processes(group, listens).await;
        if let Some(since) = listens {
            rebalance(member, group, &mut rebalancer, since).await;
            replace_lost(member, group, since).await;
            report_repairs(member, since);
            member.end_maintenance(group).await;
            member.advance_membership_change(group).await;
            recorder.record(member, group, now.term, since).await;
            member.begin_audit(group, &mut audit).await;
        }
        tokio::select! {
            () = group.changed() => {}
            () = tick::next(pause) => {}
        }
    }
}

/// Generates and proposes the cluster's ID. If two leaders propose one, the first in the log wins.
async fn name_cluster(group: &Group) {
    let cluster = match random() {
        Ok(random) => ClusterId(random),
        Err(error) => return tracing::error!(%error, "could not generate a random cluster id; retrying"),
    };
    match group.propose(Command::InitCluster { cluster }).await {
        Ok(applied) => tracing::info!(?applied, "the cluster id is committed"),
        Err(error) => tracing::debug!(%error, "the cluster's id could not be committed yet"),
    }
}

/// Tells `sextant health` about the groups that are being repaired from a read quorum.
fn report_repairs(member: &Member, since: MonotonicTime) {
    let heard = member.node_liveness(since);
    match member.store.read(|state| replacement::groups_under_repair(state, &heard)) {
        0 => conditions::clear(Kind::QuorumRepair, ""),
        count => {
            let what = format!("protection groups that are being rebuilt from three copies: {count}");
            conditions::raise_for(Kind::QuorumRepair, "", what, REFRESH * 10);
        }
    }
}

/// Begins and reverts automatic replacements of storage nodes, based on how long they have been silent since `since`.
async fn replace_lost(member: &Member, group: &Group, since: MonotonicTime) {
    let after = match member.replace_after_s.load(Ordering::Relaxed) {
        0 => return,
        after => Duration::from_secs(after),
    };
    let heard = member.without_maintenance(member.node_liveness(since));
    let disks = member.presence().disk_usage();
    let mut steps = member.store.read(|state| replacement::plan_with_disks(state, &heard, after, &disks));
    if steps.is_empty() {
        let (exhausted, roomy) = member.exhausted_and_roomy_nodes();
        steps = member
            .store
            .read(|state| replacement::plan_around_full_disks(state, &heard, after, &exhausted, &roomy));
        steps = steps.into_iter().map(|step| member.with_best_successor(step)).collect();
    }
    propose_steps(group, &steps).await;
}

/// Begins and cancels the moves that spread copies over nodes and hosts.
async fn rebalance(member: &Member, group: &Group, rebalancer: &mut Rebalancer, since: MonotonicTime) {
    let now = member.now();
    if now < since + HEARD_ALL || member.store.read(|state| state.level) < FeatureLevel::LARGE_VOLUMES {
        return;
    }
    let (alive, settings) = (member.alive(), *member.rebalancing());
    let disks = member.presence().disk_usage();
    let steps = member.store.read(|state| rebalancer.plan(state, (&alive, &disks), settings, now));
    propose_steps(group, &steps).await;
}

async fn propose_steps(group: &Group, steps: &[Command]) {
    for round in steps.chunks(STEPS_AT_ONCE) {
        let mut proposals = Vec::new();
        for step in round {
            proposals.push(propose_step(group, step.clone()));
        }
        join_all(proposals).await;
    }
}

async fn propose_step(group: &Group, step: Command) {
    let what = step.to_string();
    match group.propose(step.clone()).await {
        Ok(_) => {
            METRICS.replacements.with_label_values(&[what.as_str()]).inc();
            match step {
                Command::BeginMove { .. } => tracing::info!(?step, "a copy is moving, to even out the nodes"),
                _ => tracing::warn!(what, ?step, "automatic replacement step applied to a protection group"),
            }
        }
        Err(error) => tracing::debug!(what, %error, "could not commit an automatic replacement step"),
    }
}

fn random() -> std::io::Result<u128> {
    let mut bytes = [0; 16];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(u128::from_le_bytes(bytes))
}
