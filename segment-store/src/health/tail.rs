//! Uses the states of peers to let a log-only (tail) segment discard or skip log that all full segments have.

use sextant_redo::wire::SegmentState;
use sextant_redo::{NodeId, SegmentId};

use super::{Health, PeerSyncError};
use crate::core::CopyProgress;
use crate::core::gossip::LocalState;
use crate::metrics::METRICS;
use crate::peers::Membership;

/// Returns the membership from the metadata service, if its epoch matches the segment's.
fn agreed_members(health: &Health, segment: SegmentId, mine: &LocalState) -> Option<Membership> {
    let told = health.peers.members(segment)?;
    (told.epoch == mine.state.epochs.membership).then_some(told)
}

/// For a log-only (tail) segment, records a peer's state and discards the log that is no longer needed. The
/// log files are freed later, when the node needs space.
pub(super) fn trim_log(
    health: &Health,
    segment: SegmentId,
    mine: &LocalState,
    peer: NodeId,
    theirs: &SegmentState,
) {
    if mine.kind.is_full() {
        return;
    }
    let mut heard = health.heard.borrow_mut();
    let heard = heard.entry(segment).or_default();
    heard.record(mine, peer, theirs);
    if let Some(members) = agreed_members(health, segment, mine)
        && let Some(slot) = health.segments.borrow_mut().segment_mut(segment)
    {
        slot.segment.discard_tail_log(heard.safe_discard_lsn(members.epoch, &members.full));
    }
}

/// Moves a log-only (tail) segment past log that no peer retains. Returns false if the full segments are not
/// yet known to have the skipped log.
pub(super) async fn skip_ahead(
    health: &Health,
    segment: SegmentId,
    mine: &LocalState,
) -> Result<bool, PeerSyncError> {
    let beginning = {
        let (heard, members) = (health.heard.borrow(), agreed_members(health, segment, mine));
        heard.get(&segment).zip(members).and_then(|(heard, members)| {
            let point = heard.restart_lsn(members.epoch, &members.full, mine.reach)?;
            Some((point, heard.vdl()))
        })
    };
    let Some((point, vdl)) = beginning else { return Ok(false) };
    tracing::info!(?segment, %point, "no peer retains the missing log; the log-only (tail) segment skips to an LSN that all full segments have reached");
    // The peer's PGMRPL is not needed, because it only limits page reads and a log-only segment has no pages.
    let copied = CopyProgress { point, vdl, pgmrpl: sextant_redo::Lsn::ZERO, next: None };
    health.record_copied((segment, health.birth(segment)?), copied).await?;
    METRICS.tails_begun.inc();
    Ok(true)
}
