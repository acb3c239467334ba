//! Rebuilds a page map block that is corrupt on disk and not cached. Without the block, the images of its
//! pages cannot be located. A peer sends images of all those pages, and a new block refers to them. The old
//! images' slots are freed at the next startup.
//!
//! Invariant: each received image contains every record that is not pending locally. Such records are at or below
//! [`Segment::gc_horizon`], so the images are requested as of that LSN.
//!
//! [`Segment::gc_horizon`]: crate::core::Segment::gc_horizon

use std::rc::Rc;

use sextant_redo::wire::{Epochs, SegmentError};
use sextant_redo::{Lsn, NodeId, PageId, SegmentId};

use super::{Health, PeerSyncError, copy, wrong};
use crate::core::{MapBlock, PAGES_PER_BLOCK, PageBase};
use crate::metrics::METRICS;

/// Bytes of page images per request.
const PART_BYTES: u32 = 1 << 20;

/// Rebuilds the lost block from the first peer that can supply its pages.
pub(super) async fn rebuild_block(
    health: &Rc<Health>,
    segment: SegmentId,
    lost: MapBlock,
) -> Result<(), PeerSyncError> {
    let first = PageId(lost.number.saturating_mul(PAGES_PER_BLOCK));
    if health.pages.load_block_of(segment, first).await.is_ok() {
        // The block was readable on the second attempt.
        return Ok(());
    }
    let key = (segment, lost.number);
    if !health.rebuilding.borrow_mut().insert(key) {
        let what = format!("block {} of the page map is being rebuilt", lost.number);
        return Err(PeerSyncError::Own(SegmentError::Damaged { what }));
    }
    let rebuilt = rebuild_from_peers(health, segment, lost).await;
    health.rebuilding.borrow_mut().remove(&key);
    rebuilt
}

async fn rebuild_from_peers(
    health: &Rc<Health>,
    segment: SegmentId,
    lost: MapBlock,
) -> Result<(), PeerSyncError> {
    let mut failed =
        PeerSyncError::Own(SegmentError::Damaged { what: "no peer is available to repair from".into() });
    for peer in health.full_in_turn(segment) {
        let mut images = Vec::new();
        let got = fetch_images(health, segment, lost, peer, &mut images).await;
        if got.is_ok() && install(health, segment, lost, &images) {
            METRICS.scrub_repaired.with_label_values(&["map"]).inc();
            tracing::warn!(
                ?segment, number = lost.number, pages = images.len(), %peer,
                "a lost block of the page map was rebuilt from a peer's pages"
            );
            return Ok(());
        }
        let slots = images.into_iter().map(|(_, base)| base.slot);
        health.pages.release(slots);
        match got {
            // Another task has already restored the block.
            Ok(()) => return Ok(()),
            Err(error) => failed = error,
        }
    }
    Err(failed)
}

/// Fetches the peer's image of every existing page of the block and writes it to the page store.
async fn fetch_images(
    health: &Rc<Health>,
    segment: SegmentId,
    lost: MapBlock,
    peer: NodeId,
    images: &mut Vec<(PageId, PageBase)>,
) -> Result<(), PeerSyncError> {
    let (epochs, at) = copy_point(health, segment)?;
    let first = lost.number.saturating_mul(PAGES_PER_BLOCK);
    let end = first.saturating_add(PAGES_PER_BLOCK);
    let mut next = Some(PageId(first));
    while let Some(from) = next.filter(|from| from.0 < end) {
        let (came, pages) =
            copy::request_images(health, peer, (segment, epochs), (at, from), PART_BYTES).await?;
        if came.point != at {
            return Err(wrong(peer, "page images for a different LSN than requested"));
        }
        copy::learn_points(health, segment, &came);
        for (number, image) in pages.into_iter().filter(|(number, _)| number.0 < end) {
            match health.pages.write_peer_image(&image).await {
                Ok(Some(slot)) => images.push((number, PageBase::new(image.lsn(), slot))),
                Ok(None) => return Err(PeerSyncError::NoSpace),
                Err(error) => {
                    health.context.fail(error);
                    return Err(PeerSyncError::Stopping);
                }
            }
        }
        let pause = Health::pace(came.images.len(), health.options.copy_rate());
        health.context.host.sleep(pause).await;
        next = came.next;
    }
    Ok(())
}

/// Returns the epochs for a request for page images, and the LSN up to which the images must include all
/// records.
fn copy_point(health: &Health, segment: SegmentId) -> Result<(Epochs, Lsn), PeerSyncError> {
    let store = health.segments.borrow();
    let slot = store.segments().get(&segment).ok_or(SegmentError::UnknownSegment { segment })?;
    Ok((slot.segment.state().epochs, slot.segment.gc_horizon()))
}

fn install(health: &Health, segment: SegmentId, lost: MapBlock, images: &[(PageId, PageBase)]) -> bool {
    let mut store = health.segments.borrow_mut();
    let rebuilt = store.segment_mut(segment).is_some_and(|slot| slot.pages.rebuild_block(lost, images));
    if rebuilt {
        health.materializer.failed_pages.block_repaired(segment, lost.number);
    }
    rebuilt
}
