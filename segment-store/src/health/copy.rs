//! Copies all pages of a segment from a peer, in parts, when no peer still has the log that the segment needs.

use std::rc::Rc;

use sextant_redo::wire::{Epochs, PagesReply, Reply, Request};
use sextant_redo::{Lsn, NodeId, PAGE_SIZE, Page, PageId, SegmentId, page};

use super::{Health, PeerSyncError, other_answer, wrong};
use crate::core::gossip::LocalState;
use crate::core::{CopyProgress, LogAddress, PageCopyState};
use crate::disk::{LocalFuture, join_all};
use crate::metrics::METRICS;

/// Bytes of page images per request.
const PART_BYTES: u32 = 1 << 20;
/// The number of images written concurrently.
const INSTALLED_AT_ONCE: usize = 32;
/// Progress is made durable after this many bytes, which bounds what is copied again after a crash.
const RECORD_BYTES: usize = 64 << 20;

/// The progress of a page copy since it was last made durable.
#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    copying: PageCopyState,
    bytes: usize,
}

/// Returns `mine` with the page copy's in-memory progress, which may be ahead of its durable progress.
pub(super) fn with_progress(health: &Health, segment: SegmentId, mine: LocalState) -> LocalState {
    let copies = health.copies.borrow();
    let ahead =
        mine.copying.zip(copies.get(&segment)).filter(|(known, ahead)| known.point == ahead.copying.point);
    LocalState { copying: ahead.map(|(_, ahead)| ahead.copying).or(mine.copying), ..mine }
}

/// Copies one part of the pages and returns the number of bytes received.
pub(super) async fn copy_part(
    health: &Rc<Health>,
    segment: SegmentId,
    epochs: Epochs,
    peer: NodeId,
    (at, from): (Lsn, PageId),
) -> Result<usize, PeerSyncError> {
    let born = health.birth(segment)?;
    let (came, images) = request_images(health, peer, (segment, epochs), (at, from), PART_BYTES).await?;
    if at == Lsn::ZERO {
        tracing::info!(?segment, point = %came.point, %peer, "no peer retains the missing log; copying pages instead");
        METRICS.copies_begun.inc();
        health.copies.borrow_mut().remove(&segment);
        // From now on the segment serves no reads, because its pages will be newer than its SCL.
        record_progress(health, (segment, born), &came, Some(PageId(0))).await?;
    } else if came.point != at {
        return Err(wrong(peer, "page images for a different LSN than requested"));
    }
    let bytes = came.images.len();
    install_images(health, segment, &came, images).await?;
    METRICS.copied_bytes.inc_by(bytes as u64);
    let done = {
        let mut copies = health.copies.borrow_mut();
        let start = Progress { copying: PageCopyState { point: came.point, next: from }, bytes: 0 };
        let progress = copies.entry(segment).or_insert(start);
        progress.bytes += bytes;
        progress.copying =
            PageCopyState { point: came.point, next: came.next.unwrap_or(progress.copying.next) };
        progress.bytes
    };
    if came.next.is_none() || done >= RECORD_BYTES {
        // Checkpoint first: the images that the progress entry covers must survive a crash.
        if !health.materializer.checkpointer.request_and_wait().await {
            return Err(PeerSyncError::NoSpace);
        }
        record_progress(health, (segment, born), &came, came.next).await?;
        health.copies.borrow_mut().remove(&segment);
    }
    if came.next.is_none() {
        tracing::info!(?segment, point = %came.point, "finished copying the segment's pages from peers");
        METRICS.copies_done.inc();
    }
    Ok(bytes)
}

/// Requests from a peer the page images starting at page `from`, with every record at or below `at`.
pub(super) async fn request_images(
    health: &Health,
    peer: NodeId,
    (segment, epochs): (SegmentId, Epochs),
    (at, from): (Lsn, PageId),
    max_bytes: u32,
) -> Result<(PagesReply, Vec<(PageId, Page)>), PeerSyncError> {
    let ask = Request::CopyPages { segment, epochs, at, from, max_bytes };
    let Reply::Pages(came) = health.call(peer, ask).await? else {
        return Err(other_answer(peer));
    };
    let images = verify_images(&came, from).map_err(|what| wrong(peer, what))?;
    Ok((came, images))
}

async fn record_progress(
    health: &Health,
    copy: (SegmentId, LogAddress),
    came: &PagesReply,
    next: Option<PageId>,
) -> Result<(), PeerSyncError> {
    let PagesReply { point, vdl, pgmrpl, .. } = *came;
    health.record_copied(copy, CopyProgress { point, vdl, pgmrpl, next }).await
}

/// Validates a reply and returns its pages. The images must be intact, in page order, and no newer than the sender's PGMRPL.
fn verify_images(came: &PagesReply, from: PageId) -> Result<Vec<(PageId, Page)>, String> {
    let mut expected = from;
    let mut pages = Vec::with_capacity(came.images.len() / PAGE_SIZE);
    for bytes in came.images.chunks_exact(PAGE_SIZE) {
        let mut image = Page::zero();
        image.0.copy_from_slice(bytes);
        let number = page::id(&image.0);
        page::verify(&image.0, number).map_err(|error| error.to_string())?;
        let behind = came.next.is_some_and(|next| number >= next);
        if number < expected || behind || image.lsn() == Lsn::ZERO || image.lsn() > came.pgmrpl {
            return Err(format!(
                "{image:?} is out of order or has an invalid LSN for a page copy as of {}",
                came.point
            ));
        }
        expected = PageId(number.0 + 1);
        pages.push((number, image));
    }
    if came.point > came.pgmrpl || came.next.is_some_and(|next| next < expected || next <= from) {
        return Err("invalid page copy reply: its LSN is above the sender's PGMRPL, or its next page does not advance".into());
    }
    Ok(pages)
}

/// Adopts the sender's VDL and PGMRPL. Must be called before any of its images is installed.
pub(super) fn learn_points(health: &Health, segment: SegmentId, came: &PagesReply) {
    if let Some(slot) = health.segments.borrow_mut().segment_mut(segment) {
        slot.segment.raise_vdl_and_pgmrpl(came.vdl, came.pgmrpl);
    }
}

/// Installs a peer's images. Afterwards the segment rejects reads below the sender's PGMRPL, because a page may be that new.
pub(super) async fn install_images(
    health: &Health,
    segment: SegmentId,
    came: &PagesReply,
    images: Vec<(PageId, Page)>,
) -> Result<(), PeerSyncError> {
    learn_points(health, segment, came);
    for images in images.chunks(INSTALLED_AT_ONCE) {
        let installs = images.iter().map(|(number, image)| -> LocalFuture<'_, _> {
            Box::pin(health.pages.install_peer_image(segment, *number, image))
        });
        for installed in join_all(installs.collect()).await {
            match installed {
                Ok(put) => put?,
                Err(error) => {
                    health.context.fail(error);
                    return Err(PeerSyncError::Stopping);
                }
            }
        }
    }
    Ok(())
}
