//! Copies the changed pages of a segment from a peer, in parts, when no peer has the log that it needs.

use std::rc::Rc;

use sextant_redo::wire::{Epochs, PagesReply, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{FeatureLevel, Lsn, NodeId, PAGE_SIZE, Page, PageId, SegmentId, page};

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
/// The size of a deallocated page in a reply: its number and its LSN.
const DEALLOCATED_BYTES: usize = 16;

/// The progress of a page copy.
#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    copying: PageCopyState,
    /// The bytes received since the progress was last made durable.
    bytes: usize,
}

/// One verified part of a copy.
struct Part {
    came: PagesReply,
    images: Vec<(PageId, Page)>,
    deallocated: Vec<(PageId, Lsn)>,
}

/// Returns `mine` with the page copy's in-memory progress, which may be ahead of its durable progress.
pub(super) fn with_progress(health: &Health, segment: SegmentId, mine: LocalState) -> LocalState {
    let ahead = health.copies.borrow().get(&segment).map(|progress| progress.copying);
    if ahead.map(|it| it.point) == mine.copying.map(|it| it.point) {
        return LocalState { copying: ahead, ..mine };
    }
    // A copy also ends if the missing log arrives after all.
    end(health, segment);
    mine
}

/// Forgets the segment's copy, if it has one, and counts it as ended.
pub(super) fn end(health: &Health, segment: SegmentId) {
    if health.copies.borrow_mut().remove(&segment).is_some() {
        health.copy_turns.borrow_mut().on_copy_ended(segment);
        METRICS.copies_done.inc();
    }
}

/// Whether a segment may fetch more log during its copy. That log cannot be materialized before the copy
/// ends, so all copies together must leave half of the record index to the other segments.
pub(super) fn has_room_for_log(health: &Health, segment: SegmentId) -> bool {
    let (store, copies) = (health.segments.borrow(), health.copies.borrow());
    let copying = copies.keys().filter_map(|id| store.segments().get(id));
    let pending: usize = copying.map(|slot| slot.pages.pending_record_count()).sum();
    pending < health.context.options.pending_records_max / 2 && health.admission.can_admit_append(segment)
}

/// Copies one part of the pages that changed above the SCL, and returns the number of bytes received.
pub(super) async fn copy_part(
    health: &Rc<Health>,
    mine: &SegmentState,
    peer: NodeId,
    (at, from): (Lsn, PageId),
) -> Result<usize, PeerSyncError> {
    let segment = mine.segment;
    let copy = (segment, health.birth(segment)?);
    let Part { came, images, deallocated } = request_changes(health, peer, mine, (at, from)).await?;
    let point = came.point;
    if point <= mine.scl || (at != Lsn::ZERO && point != at) {
        return Err(wrong(peer, format!("page images as of {point}, which this copy cannot use")));
    }
    if at == Lsn::ZERO {
        tracing::info!(?segment, since = %mine.scl, %point, %peer,
            "no peer retains the missing log; copying pages instead");
        // From now on the segment serves no reads, because its pages will be newer than its SCL.
        record_progress(health, copy, &came, Some(PageId(0))).await?;
        health.log.hold.on_progress(segment);
    }
    advance(health, copy, PageCopyState { point, next: from }, 0)?;
    // On a full disk, the deallocations make room for the images.
    for some in deallocated.chunks(INSTALLED_AT_ONCE) {
        let images = some.iter().map(|(page, lsn)| (*page, Page::deallocated(*page, *lsn))).collect();
        install_images(health, segment, &came, images).await?;
        tokio::task::yield_now().await;
    }
    install_images(health, segment, &came, images).await?;
    let bytes = came.images.len() + deallocated.len() * DEALLOCATED_BYTES;
    health.pages.copied_at.set(Some(health.context.host.now()));
    METRICS.copied_bytes.inc_by(bytes as u64);
    let unrecorded = advance(health, copy, PageCopyState { point, next: came.next.unwrap_or(from) }, bytes)?;
    if came.next.is_none() || unrecorded >= RECORD_BYTES {
        // Checkpoint first: the images that the progress entry covers must survive a crash.
        if !health.materializer.checkpointer.request_and_wait().await {
            return Err(PeerSyncError::NoSpace);
        }
        record_progress(health, copy, &came, came.next).await?;
        health.copies.borrow_mut().entry(segment).and_modify(|progress| progress.bytes = 0);
    }
    if came.next.is_none() {
        tracing::info!(?segment, %point, "finished copying the segment's pages from peers");
        end(health, segment);
    }
    Ok(bytes)
}

/// Notes progress in memory, unless the segment was dropped. Returns the bytes that are not recorded durably.
fn advance(
    health: &Health,
    (segment, born): (SegmentId, LogAddress),
    copying: PageCopyState,
    bytes: usize,
) -> Result<usize, PeerSyncError> {
    if health.birth(segment)? != born {
        return Err(SegmentError::UnknownSegment { segment }.into());
    }
    let mut copies = health.copies.borrow_mut();
    let bytes = bytes + copies.get(&segment).map_or(0, |progress| progress.bytes);
    if copies.insert(segment, Progress { copying, bytes }).is_none() {
        METRICS.copies_begun.inc();
    }
    Ok(bytes)
}

/// Requests the pages from `from` on that have a record above the SCL. A peer of an older build sends all.
async fn request_changes(
    health: &Health,
    peer: NodeId,
    mine: &SegmentState,
    (at, from): (Lsn, PageId),
) -> Result<Part, PeerSyncError> {
    let (segment, epochs, since) = (mine.segment, mine.epochs, mine.scl);
    if health.peers.level_of(peer) < FeatureLevel::LARGE_VOLUMES {
        let (came, mut images) =
            request_images(health, peer, (segment, epochs), (at, from), PART_BYTES).await?;
        images.retain(|(_, image)| image.lsn() > since);
        return Ok(Part { came, images, deallocated: Vec::new() });
    }
    let ask = Request::CopyChanges { segment, epochs, since, at, from, max_bytes: PART_BYTES };
    let Reply::Changes { part: came, deallocated } = health.call(peer, ask).await? else {
        return Err(other_answer(peer));
    };
    let images = verify_images(&came, from).map_err(|what| wrong(peer, what))?;
    let is_of_part = |&(page, lsn): &(PageId, Lsn)| {
        page >= from && came.next.is_none_or(|next| page < next) && since < lsn && lsn <= came.pgmrpl
    };
    if !deallocated.iter().all(is_of_part) {
        return Err(wrong(peer, "a deallocated page outside the requested pages or LSNs"));
    }
    Ok(Part { came, images, deallocated })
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
