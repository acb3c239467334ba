//! Checks the states of a cluster's copies by comparing two snapshots and then waiting for lagging copies to catch up.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use sextant_invariants::i08_membership::Membership;
use sextant_invariants::i10_metadata::{EpochOperation, ObservedEpoch, check_linearizable};
use sextant_invariants::{i01_durability, i02_points, i03_fencing, i05_convergence, i08_membership};
use sextant_meta::MetaError;
use sextant_node::http_get;
use sextant_redo::{AzId, Lsn, NodeId, VolumeId};
use tokio::time::sleep;

use super::TIMEOUT;
use super::report::Report;
use super::snapshot::{ClusterSnapshot, Group, Nodes, Scope};

/// Polling interval while waiting for convergence.
const PAUSE: Duration = Duration::from_millis(250);

/// Runs the checks and returns the last snapshot.
pub(crate) async fn check(
    scope: &Scope,
    max_wait: Duration,
    report: &mut Report,
) -> Result<ClusterSnapshot, MetaError> {
    let first = ClusterSnapshot::take(scope).await?;
    let durable = what_writers_say(&first).await;
    let second = ClusterSnapshot::take(scope).await?;
    two_looks(&first, &second, report);
    let mut nodes = Nodes::connect(&second.view).await;
    for group in second.groups() {
        let vdl = durable.iter().find(|(volume, _)| *volume == group.volume.id).map(|(_, vdl)| vdl.clone());
        match vdl.unwrap_or_else(|| Err("the volume is new".to_owned())) {
            Ok(vdl) => durability(&group, vdl, &mut nodes, report).await,
            Err(why) => report.unchecked("I1", format!("volume {}: {why}", group.volume.name)),
        }
    }
    convergence(scope, second, max_wait, report).await
}

/// Returns each volume's VDL as reported by its writer, or the reason that it is unavailable.
async fn what_writers_say(look: &ClusterSnapshot) -> Vec<(VolumeId, Result<Lsn, String>)> {
    let mut out = Vec::new();
    for volume in &look.view.volumes {
        let said = match &volume.writer {
            None if volume.paused.is_some() => Err("its writer is paused until a client connects".to_owned()),
            None => Err("the volume has no writer".to_owned()),
            Some(writer) => match http_get::health(&writer.http, TIMEOUT).await {
                Ok(health) => health["detail"]["vdl"]
                    .as_u64()
                    .map(Lsn)
                    .ok_or("the writer is still opening the volume".to_owned()),
                Err(error) => Err(format!("writer {}: {error}", writer.instance)),
            },
        };
        out.push((volume.id, said));
    }
    out
}

fn two_looks(first: &ClusterSnapshot, second: &ClusterSnapshot, report: &mut Report) {
    for group in first.groups() {
        // Compare with the second snapshot's metadata view, because it was taken after the first snapshot's segment states.
        let Some(volume) = second.view.volumes.iter().find(|volume| volume.id == group.volume.id) else {
            continue;
        };
        let Some(info) = volume.pgs.get(group.info.pg.0 as usize) else { continue };
        let (before, now) = (Membership::from_pg_info(group.info), Membership::from_pg_info(info));
        let zones: BTreeSet<AzId> = info.members.iter().map(|member| member.az).collect();
        let is_sound = match zones.len() {
            0..=2 => {
                let why = format!(
                    "group {} lies in {} zones, and cannot survive the loss of one",
                    info.pg,
                    zones.len()
                );
                report.unchecked("I8", why);
                Ok(())
            }
            _ => i08_membership::check_quorums(&now),
        };
        let mut membership = is_sound.and(i08_membership::check_membership_transition(&before, &now));
        for (node, state) in &group.copies {
            membership = membership.and(i08_membership::check_copy_epoch_not_ahead(&now, *node, state));
            match second.copy(*node, group.segment) {
                Some(later) => {
                    report.checked("I2", i02_points::check_segment_not_regressed(*node, state, later))
                }
                None => report.unchecked("I2", format!("node {node} did not answer both requests")),
            }
        }
        report.checked("I8", membership);
        report.checked("I3", i03_fencing::check_truncations_agree(volume.epoch, &group.copies));
        group.silent.iter().for_each(|why| report.unchecked("I3", why.clone()));
    }
    for volume in &first.view.volumes {
        let Some(later) = second.view.volumes.iter().find(|later| later.id == volume.id) else { continue };
        let asked = |look: &ClusterSnapshot, epoch| EpochOperation {
            sent: micros(first, look.asked),
            answered: micros(first, look.answered),
            said: ObservedEpoch::Current(epoch),
        };
        let history = [asked(first, volume.epoch), asked(second, later.epoch)];
        report.checked("I10", check_linearizable(&history));
    }
}

fn micros(first: &ClusterSnapshot, at: Instant) -> u64 {
    at.duration_since(first.asked).as_micros() as u64
}

/// Checks that the log up to `vdl`, which the writer reported before the copies were queried, is on a write quorum.
async fn durability(group: &Group<'_>, vdl: Lsn, nodes: &mut Nodes, report: &mut Report) {
    let name = format!("group {} of volume {}", group.info.pg, group.volume.name);
    let (Some(quorum_scl), Some((best, state))) = (group.quorum_scl(), group.best()) else {
        report.unchecked("I1", format!("{name}: too few copies answer: {}", group.silent.join("; ")));
        return;
    };
    let Some(client) = nodes.client(*best) else {
        report.unchecked("I1", format!("{name}: node {best} did not answer the second request"));
        return;
    };
    match client.read_chain(group.segment, state.epochs, quorum_scl, 1).await {
        Ok(links) => {
            let next = links.first().map(|links| links.lsn);
            let copies: Vec<Lsn> = group.copies.iter().map(|(_, state)| state.scl).collect();
            report.checked(
                "I1",
                i01_durability::check_reported_vdl_on_write_quorum(group.info.pg, vdl, next, &copies),
            );
        }
        Err(error) => {
            report.unchecked("I1", format!("{name}: node {best} did not return its log chain: {error}"))
        }
    }
}

/// Waits until every responding copy has reached the SCL that the most complete copy had initially.
async fn convergence(
    scope: &Scope,
    start: ClusterSnapshot,
    max_wait: Duration,
    report: &mut Report,
) -> Result<ClusterSnapshot, MetaError> {
    let deadline = Instant::now() + max_wait;
    let mut look = ClusterSnapshot::take(scope).await?;
    while !start.groups().all(|group| lagging(&group, &look).is_empty()) && Instant::now() < deadline {
        sleep(PAUSE).await;
        look = ClusterSnapshot::take(scope).await?;
    }
    for group in start.groups() {
        let Some((_, best)) = group.best() else { continue };
        let lagging = lagging(&group, &look);
        for (node, _) in &group.copies {
            let scl = lagging.iter().find(|(lags, _)| lags == node).map_or(best.scl, |(_, scl)| *scl);
            report.checked("I5", i05_convergence::check_copy_caught_up(group.info.pg, *node, best.scl, scl));
        }
        group.silent.iter().for_each(|why| report.unchecked("I5", why.clone()));
    }
    Ok(look)
}

/// Returns the nodes and SCLs of copies that have not yet reached the most complete copy's initial SCL.
fn lagging(group: &Group<'_>, now: &ClusterSnapshot) -> Vec<(NodeId, Lsn)> {
    let Some((_, best)) = group.best() else { return Vec::new() };
    let scl = |node| match now.copy(node, group.segment) {
        // A writer that opened the volume since then may have truncated the log that the most complete copy had.
        Some(state) if state.epochs.volume > best.epochs.volume => best.scl,
        Some(state) => state.scl,
        None => Lsn::ZERO,
    };
    let scls = group.copies.iter().map(|(node, _)| (*node, scl(*node)));
    scls.filter(|(_, scl)| *scl < best.scl).collect()
}
