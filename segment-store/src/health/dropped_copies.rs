//! Drops copies that are no longer needed and frees their space: on a node that was replaced, or whose replacement was taken back,
//! and everywhere once the volume was dropped.
//!
//! What must hold:
//! - a copy is dropped only when the metadata service has named the members under an epoch that is not below the one that
//!   the copy goes by, and this node is none of them; that epoch never comes back, so no quorum counts the copy. Or when
//!   it has said in so many words that the volume was dropped: that it does not name a volume says nothing;
//! - a member's kind, full or tail, never changes. So a copy of another kind than this node's seat was not made for that seat,
//!   but by a request of a writer long superseded that came late, and stands in its way: it is dropped, too;
//! - this node says that a copy is gone only when it has none. Should it become a member again, it is as a new one, under a
//!   higher epoch and with a new copy.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::{SegmentId, VolumeId};

use super::Health;
use crate::metrics::METRICS;

/// Between two looks.
const LOOK: Duration = Duration::from_secs(1);
/// A node with more segments than this looks at them in turns.
const SEGMENTS_A_LOOK: usize = 1024;

/// Looks until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    let mut after = None;
    while !health.context.has_failed() {
        health.context.host.sleep(LOOK).await;
        let mut segments = health.segments();
        let first = segments.partition_point(|segment| Some(*segment) <= after);
        segments.rotate_left(first);
        segments.truncate(SEGMENTS_A_LOOK);
        after = segments.last().copied().filter(|_| segments.len() == SEGMENTS_A_LOOK);
        for segment in &segments {
            if let Some(why) = why_obsolete(&health, *segment) {
                drop_copy(&health, *segment, why).await;
            }
        }
        drop_volumes(&health, &segments).await;
        report_dropped(&health).await;
    }
}

/// Why no quorum counts the copy any more, if it is so.
fn why_obsolete(health: &Health, segment: SegmentId) -> Option<&'static str> {
    let store = health.segments.borrow();
    let (copy, told) = (&store.segments().get(&segment)?.segment, health.peers.members(segment)?);
    let me = health.context.identity.node;
    if told.epoch < copy.door().membership {
        None
    } else if !told.members.contains(&me) {
        Some("this node is no member of the group any more")
    } else if told.full.contains(&me) != copy.kind().is_full() {
        Some("it is of another kind than this node is to hold, made by a request that came late")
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
    for segment in health.segments() {
        if dropped.contains(&segment.volume) {
            drop_copy(health, segment, "the volume was dropped").await;
        }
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

async fn drop_copy(health: &Health, segment: SegmentId, why: &str) {
    let entry = health.segments.borrow_mut().drop_segment(segment);
    let Some(entry) = entry else { return };
    // The answer is that there is no such segment any more, or no space to write that.
    let _ = health.loopback.write(entry).await;
    if health.segments.borrow().segments().contains_key(&segment) {
        return;
    }
    health.gossip.borrow_mut().remove(&segment);
    health.copies.borrow_mut().remove(&segment);
    health.heard.borrow_mut().remove(&segment);
    let held = health.segments.borrow().oldest_file_held();
    let held = held.unwrap_or_else(|| health.log.hot.borrow().position().file);
    health.materializer.forget_segment(segment, held);
    METRICS.segments_dropped.inc();
    tracing::info!(?segment, why, "a copy was dropped; its space is being freed");
}
