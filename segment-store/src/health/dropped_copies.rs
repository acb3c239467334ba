//! Drops segments that are no longer needed and frees their space. This happens on a node that was replaced or whose role as a
//! replacement was cancelled, and on all nodes when a volume is dropped.
//!
//! Invariants:
//! - A segment is obsolete if the metadata service lists members that exclude this node, under an epoch at least as high as the
//!   segment's own. Epochs never go back, so no quorum counts this copy. A segment is dropped at once if the service explicitly reports the
//!   volume as dropped. A volume that is merely not listed is left alone.
//! - A member's kind, full or tail, never changes. A segment whose kind differs from this node's assignment was created by a
//!   delayed request of a superseded writer. It blocks the correct segment, so it is obsolete too.
//! - The metadata is only one witness. An obsolete segment with any log stays in [`super::quarantine`] until
//!   a write quorum of the members has that log, or until its term has ended and such a quorum exists.
//!   A read quorum with that log suffices if no more members answer, because their repair may need this node.
//! - The node reports a copy as gone only when it has none. If it becomes a member again, it does so under a higher epoch and with
//!   a new copy.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, MembershipEpoch, NodeId, SegmentId, VolumeId};

use super::gossip::{PeerState, peer_state};
use super::quarantine::Quarantine;
use super::{Health, PeerSyncError};
use crate::disk::{LocalFuture, join_all};
use crate::metrics::METRICS;
use crate::peers::PeerError;

/// The interval between checks.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of segments per check. A node with more checks them round-robin.
const SEGMENTS_PER_POLL: usize = 1024;
/// The number of segments per check once all were found in order, until the metadata changes.
const SEGMENTS_PER_IDLE_POLL: usize = 8;
const WRITE_QUORUM: usize = 4;
const READ_QUORUM: usize = 3;

/// Drops obsolete segments periodically until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    let (mut after, mut seen, mut unchecked) = (None, None, 0usize);
    let mut quarantine = Quarantine::load(&*health.context.disk);
    while !health.context.has_failed() {
        health.context.host.tick(POLL_INTERVAL).await;
        let count = health.segments.borrow().segments().len();
        let now = health.peers.membership_changes().map(|changes| (changes, count));
        if now.is_none() || now != seen {
            (seen, unchecked) = (now, count);
        }
        let segments =
            segments_after(&health, after, unchecked.clamp(SEGMENTS_PER_IDLE_POLL, SEGMENTS_PER_POLL));
        after = segments.last().copied().filter(|_| segments.len() < count);
        let are_listed = segments.iter().all(|segment| is_listed(&health, *segment));
        unchecked = if are_listed { unchecked.saturating_sub(segments.len()) } else { count };
        drop_replaced(&health, &segments, &mut quarantine).await;
        drop_volumes(&health, &segments).await;
        report_dropped(&health).await;
        quarantine.tick(|segment| health.birth(segment).is_ok() && !is_listed(&health, segment));
        quarantine.publish(&*health.context.disk).await;
    }
}

/// Returns up to `count` segments that follow `after`, continuing with the first after the last.
fn segments_after(health: &Health, after: Option<SegmentId>, count: usize) -> Vec<SegmentId> {
    let store = health.segments.borrow();
    let (all, from) = (store.segments(), after.map_or(Bound::Unbounded, Bound::Excluded));
    all.range((from, Bound::Unbounded)).chain(all).take(count.min(all.len())).map(|(id, _)| *id).collect()
}

fn is_listed(health: &Health, segment: SegmentId) -> bool {
    health.peers.members(segment).is_some() && why_obsolete(health, segment).is_none()
}

/// Drops the obsolete segments that the members of their groups can do without, and quarantines the others.
async fn drop_replaced(health: &Health, segments: &[SegmentId], quarantine: &mut Quarantine) {
    let mut silent = BTreeSet::new();
    for &segment in segments {
        if why_obsolete(health, segment).is_none() || !quarantine.admit(segment) {
            continue;
        }
        let (Some(mine), Some(told)) = (health.standing(segment), health.peers.members(segment)) else {
            continue;
        };
        let (mine, mut others) = (mine.state, told.members.clone());
        others.retain(|node| *node != health.context.identity.node);
        if mine.highest.max(mine.scl) > Lsn::ZERO {
            // A segment of the wrong kind blocks one seat of the quorum.
            let has_seat = others.len() < told.members.len();
            let needed = (WRITE_QUORUM - usize::from(has_seat)).min(others.len());
            // A group that the metadata forgot and placed anew reaches higher LSNs without this log.
            let is_same_group = has_seat || told.epoch > MembershipEpoch(1);
            let mut shown = states_of(health, &mine, others, &mut silent).await;
            let needs_spare = shown.len() == READ_QUORUM && quarantine.has_waited_for_quorum(segment);
            let (needed, needs_log) = match needs_spare && needed > READ_QUORUM {
                true => (READ_QUORUM, true),
                false => (needed, !quarantine.has_expired(segment)),
            };
            if needs_log {
                shown.retain(|(_, theirs)| is_same_group && has_log_of(health, theirs, &mine));
            }
            if shown.len() < needed || !shown.iter().any(|(node, _)| told.full.contains(node)) {
                continue;
            }
        }
        // The node may have become a member again while it was asking.
        if let Some(why) = why_obsolete(health, segment) {
            drop_copies(health, &[segment], why).await;
        }
    }
}

/// Asks `nodes` for their states of a segment. It skips the `silent` ones, and adds those that do not answer.
async fn states_of(
    health: &Health,
    mine: &SegmentState,
    mut nodes: Vec<NodeId>,
    silent: &mut BTreeSet<NodeId>,
) -> Vec<(NodeId, SegmentState)> {
    nodes.retain(|node| !silent.contains(node));
    let asked = nodes.iter().map(|node| -> LocalFuture<'_, Result<Option<SegmentState>, PeerSyncError>> {
        Box::pin(state_of(health, mine, *node))
    });
    let answers = join_all(asked.collect()).await;
    let mut states = Vec::new();
    for (node, answer) in nodes.into_iter().zip(answers) {
        match answer {
            Ok(state) => states.extend(state.map(|state| (node, state))),
            Err(PeerSyncError::Peer(PeerError::Refused { .. })) => {}
            Err(_) => _ = silent.insert(node),
        }
    }
    states
}

async fn state_of(
    health: &Health,
    mine: &SegmentState,
    node: NodeId,
) -> Result<Option<SegmentState>, PeerSyncError> {
    let mut epochs = mine.epochs;
    // A peer names one newer epoch at a time: that of the volume, then that of the membership.
    for _ in 0..3 {
        match peer_state(health, node, mine.segment, epochs).await? {
            PeerState::Comparable(state) => return Ok(Some(state)),
            PeerState::NewerEpochs(newer) => epochs = newer,
        }
    }
    Ok(None)
}

/// Whether a member has this node's log, apart from the unacknowledged end that a later opening has voided.
fn has_log_of(health: &Health, theirs: &SegmentState, mine: &SegmentState) -> bool {
    let known = mine.truncations.iter().map(|range| range.epoch).max();
    let later = theirs.truncations.iter().filter(|range| Some(range.epoch) > known && range.to >= mine.scl);
    match later.map(|range| range.from).min().filter(|from| *from < mine.scl) {
        None => theirs.scl >= mine.scl,
        Some(from) => {
            let store = health.segments.borrow();
            let kept = store.segments().get(&mine.segment).map(|slot| slot.segment.chain().last_record(from));
            from >= mine.vdl.min(mine.scl) && kept.is_some_and(|kept| theirs.scl >= kept)
        }
    }
}

/// Returns the reason why the segment no longer counts toward any quorum, if that is the case.
fn why_obsolete(health: &Health, segment: SegmentId) -> Option<&'static str> {
    let store = health.segments.borrow();
    let (copy, told) = (&store.segments().get(&segment)?.segment, health.peers.members(segment)?);
    let me = health.context.identity.node;
    if told.epoch < copy.admission_epochs().membership {
        None
    } else if !told.members.contains(&me) {
        Some("this node is no longer a member of the protection group")
    } else if told.full.contains(&me) != copy.kind().is_full() {
        Some("a delayed request created it with the wrong kind (full or tail) for this node")
    } else {
        None
    }
}

async fn drop_volumes(health: &Health, segments: &[SegmentId]) {
    let unknown = |segment: &SegmentId| health.peers.members(*segment).is_none();
    let volumes: BTreeSet<VolumeId> =
        segments.iter().copied().filter(unknown).map(|segment| segment.volume).collect();
    if volumes.is_empty() {
        return;
    }
    let dropped = health.peers.dropped(volumes.into_iter().collect()).await;
    let mut segments = health.segments();
    segments.retain(|segment| dropped.contains(&segment.volume));
    for some in segments.chunks(SEGMENTS_PER_POLL) {
        drop_copies(health, some, "the volume was dropped").await;
    }
}

async fn report_dropped(health: &Health) {
    let me = health.context.identity.node;
    for (segment, epoch) in health.peers.left(me) {
        if !health.segments.borrow().segments().contains_key(&segment) {
            health.peers.copy_is_gone(me, segment, epoch).await;
        }
    }
}

/// Drops segments together, so that they share log writes and one checkpoint.
pub(super) async fn drop_copies(health: &Health, segments: &[SegmentId], why: &str) {
    let write = |segment: &SegmentId| {
        let entry = health.segments.borrow_mut().drop_segment(*segment)?;
        Some((*segment, health.loopback.write(entry)))
    };
    let mut dropped = Vec::new();
    for (segment, written) in segments.iter().filter_map(write).collect::<Vec<_>>() {
        // Ignore the reply. It is an error even on success, because the segment then no longer exists.
        let _ = written.await;
        if !health.segments.borrow().segments().contains_key(&segment) {
            dropped.push(segment);
        }
    }
    let held = health.segments.borrow().oldest_file_held();
    let held = held.unwrap_or_else(|| health.log.hot.borrow().position().file);
    for segment in dropped {
        health.gossip.borrow_mut().remove(&segment);
        super::copy::end(health, segment);
        health.copy_turns.borrow_mut().release(segment);
        health.heard.borrow_mut().remove(&segment);
        health.materializer.forget_segment(segment, held);
        METRICS.segments_dropped.inc();
        tracing::info!(?segment, why, "dropped this node's segment; freeing its disk space");
    }
}
