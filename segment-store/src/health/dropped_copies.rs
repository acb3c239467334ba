//! Drops segments that are no longer needed and frees their space. This happens on a node that was replaced or whose role as a
//! replacement was cancelled, and on all nodes when a volume is dropped.
//!
//! Invariants:
//! - A segment is dropped if the metadata service lists members that exclude this node, under an epoch at least as high as the
//!   segment's own. Epochs never go back, so no quorum counts this copy. It is also dropped if the service explicitly reports the
//!   volume as dropped. A volume that is merely not listed is left alone.
//! - A member's kind, full or tail, never changes. A segment whose kind differs from this node's assignment was created by a
//!   delayed request of a superseded writer. It blocks the correct segment, so it is dropped too.
//! - The node reports a copy as gone only when it has none. If it becomes a member again, it does so under a higher epoch and with
//!   a new copy.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::{SegmentId, VolumeId};

use super::Health;
use crate::metrics::METRICS;

/// The interval between checks.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of segments per check. A node with more checks them round-robin.
const SEGMENTS_PER_POLL: usize = 1024;

/// Drops obsolete segments periodically until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    let mut after = None;
    while !health.context.has_failed() {
        health.context.host.sleep(POLL_INTERVAL).await;
        let mut segments = health.segments();
        let first = segments.partition_point(|segment| Some(*segment) <= after);
        segments.rotate_left(first);
        segments.truncate(SEGMENTS_PER_POLL);
        after = segments.last().copied().filter(|_| segments.len() == SEGMENTS_PER_POLL);
        for segment in &segments {
            if let Some(why) = why_obsolete(&health, *segment) {
                drop_copies(&health, &[*segment], why).await;
            }
        }
        drop_volumes(&health, &segments).await;
        report_dropped(&health).await;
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
        health.copies.borrow_mut().remove(&segment);
        health.heard.borrow_mut().remove(&segment);
        health.materializer.forget_segment(segment, held);
        METRICS.segments_dropped.inc();
        tracing::info!(?segment, why, "dropped this node's segment; freeing its disk space");
    }
}
