//! Replaces corrupt pages and log with a peer's copy. A page image is written to a new slot and a batch to the end of the log, so
//! that the corrupt bytes are no longer referenced.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::{Rc, Weak};

use bytes::Bytes;
use sextant_redo::wire::SegmentError;
use sextant_redo::{Batch, Lsn, NodeId, PAGE_SIZE, PageId, SegmentId};
use tokio::sync::oneshot;

use super::gossip::{PeerState, peer_state, take_batch};
use super::{Health, PeerSyncError, blocks, copy, wrong};
use crate::core::{Entry, LogAddress, PagePlan, StoredBatch};
use crate::metrics::METRICS;

/// A page of a segment.
pub(super) type RepairKey = (SegmentId, PageId);

/// The maximum number of concurrent repairs, so that a failing device does not flood the peers.
const REPAIRS_MAX: usize = 16;
/// The maximum number of failed repairs to remember.
const HOPELESS_MAX: usize = 1024;

/// The page repairs that are in progress or have failed.
#[derive(Debug, Default)]
pub(super) struct Repairs {
    running: RefCell<BTreeSet<RepairKey>>,
    /// Failed repairs, remembered so that each is logged only once.
    hopeless: RefCell<BTreeSet<RepairKey>>,
}

impl Repairs {
    /// Records a failed repair. Returns true if it should be logged.
    fn failed(&self, key: RepairKey) -> bool {
        let mut hopeless = self.hopeless.borrow_mut();
        hopeless.len() < HOPELESS_MAX && hopeless.insert(key)
    }
}

/// Forwards repair requests to the node's [`Health`] tasks, once they have started.
#[derive(Default)]
pub(crate) struct RepairRequests(RefCell<Weak<Health>>);

impl RepairRequests {
    pub(super) fn serve_by(&self, health: &Rc<Health>) {
        self.0.replace(Rc::downgrade(health));
    }

    /// Starts repairing a page that a read found corrupt. The receiver yields true if the page can be built again. Returns `None`
    /// if a repair of the page is in progress or none can start now.
    pub(crate) fn request(&self, segment: SegmentId, page: PageId) -> Option<oneshot::Receiver<bool>> {
        METRICS.scrub_bad.with_label_values(&["read"]).inc();
        start(&self.0.borrow().upgrade()?, (segment, page))
    }

    #[cfg(test)]
    pub(super) fn health(&self) -> Option<Rc<Health>> {
        self.0.borrow().upgrade()
    }
}

/// Spawns a task that repairs the page's corrupt image or log. The receiver yields true if the page can be built again. Returns
/// `None` if the page is already being repaired or too many repairs are running.
pub(super) fn start(health: &Rc<Health>, key: RepairKey) -> Option<oneshot::Receiver<bool>> {
    // The page stays listed until a repair succeeds.
    health.log.damage.add_page(key.0, key.1);
    {
        let mut running = health.repairs.running.borrow_mut();
        if running.len() >= REPAIRS_MAX || !running.insert(key) {
            return None;
        }
    }
    let (sender, done) = oneshot::channel();
    let task = health.clone();
    health.context.host.spawn(Box::pin(async move {
        let mended = repair_and_report(&task, key).await;
        task.repairs.running.borrow_mut().remove(&key);
        // Sending fails only if the caller is not waiting for the result.
        let _ = sender.send(mended);
    }));
    Some(done)
}

async fn repair_and_report(health: &Rc<Health>, key: RepairKey) -> bool {
    let (segment, number) = key;
    match repair_page(health, segment, number).await {
        Ok(()) => {
            health.repairs.hopeless.borrow_mut().remove(&key);
            health.log.damage.pages.borrow_mut().remove(&key);
            health.materializer.failed_pages.repaired(key);
            true
        }
        Err(error) => {
            METRICS.scrub_unrepairable.inc();
            if health.repairs.failed(key) {
                tracing::error!(
                    ?segment, page = %number, %error,
                    "a damaged page cannot be repaired yet; this node does not serve it, but other copies have it"
                );
            }
            false
        }
    }
}

async fn repair_page(health: &Rc<Health>, segment: SegmentId, number: PageId) -> Result<(), PeerSyncError> {
    let pin = health.pages.pins.pin();
    for record in plan_page(health, segment, number).await?.records {
        if health.log.read_record(&record).await.is_err()
            && let Err(error) = replace_batch(health, segment, record.batch).await
        {
            tracing::debug!(%error, "cannot fetch the damaged log from a peer; trying to fetch the page instead");
            replace_image(health, segment, number, record.lsn).await?;
        }
    }
    drop(pin);
    let _pin = health.pages.pins.pin();
    if let Some(base) = plan_page(health, segment, number).await?.base
        && health.pages.read_image(number, base).await.is_err()
    {
        replace_image(health, segment, number, base.lsn).await?;
    }
    Ok(())
}

/// Plans the newest version of the page, loading or rebuilding its map block if necessary. The caller must hold a pin, which
/// prevents freed disk space from being reused meanwhile.
async fn plan_page(
    health: &Rc<Health>,
    segment: SegmentId,
    number: PageId,
) -> Result<PagePlan, PeerSyncError> {
    let planned = || {
        let store = health.segments.borrow();
        let plan = store.segments().get(&segment).map(|slot| slot.pages.plan(number, Lsn::MAX));
        plan.ok_or(SegmentError::UnknownSegment { segment })
    };
    let mut plan = planned()?;
    let lost = plan.block;
    if health.pages.resolve_plan(segment, &mut plan).await.is_err()
        && let Some(lost) = lost
    {
        blocks::rebuild_block(health, segment, lost).await?;
        plan = planned()?;
        health.pages.resolve_plan(segment, &mut plan).await?;
    }
    Ok(plan)
}

/// Replaces the page's image with one from the first peer that has an intact image with every record at or
/// below `at`.
async fn replace_image(
    health: &Rc<Health>,
    segment: SegmentId,
    number: PageId,
    at: Lsn,
) -> Result<(), PeerSyncError> {
    let peers = health.full_in_turn(segment);
    let peer =
        health.with_a_peer(peers, async |peer| fetch_image(health, segment, number, at, peer).await).await?;
    METRICS.scrub_repaired.with_label_values(&["page"]).inc();
    tracing::warn!(?segment, page = %number, %peer, "a damaged page was replaced by a peer's copy");
    Ok(())
}

async fn fetch_image(
    health: &Rc<Health>,
    segment: SegmentId,
    number: PageId,
    at: Lsn,
    peer: NodeId,
) -> Result<(), PeerSyncError> {
    let Some(mine) = health.standing(segment) else { return Err(PeerSyncError::Stopping) };
    let of = (segment, mine.state.epochs);
    let (came, pages) = copy::request_images(health, peer, of, (at, number), PAGE_SIZE as u32).await?;
    let Some((_, image)) = pages.into_iter().next().filter(|(n, image)| *n == number && image.lsn() >= at)
    else {
        return Err(wrong(peer, format!("it has no image of page {number} at {at} or newer")));
    };
    copy::install_images(health, segment, &came, vec![(number, image)]).await
}

/// Fetches from a peer the batch that is corrupt at `at`, and appends it to the log again.
pub(super) async fn replace_batch(
    health: &Rc<Health>,
    segment: SegmentId,
    at: LogAddress,
) -> Result<(), PeerSyncError> {
    let stored = {
        let store = health.segments.borrow();
        let slot = store.segments().get(&segment);
        slot.and_then(|slot| slot.segment.chain().batches().find(|batch| batch.at == at).copied())
    };
    let Some(stored) = stored else {
        // Either another task has replaced the batch, or a page copy has moved the chain past it. In the
        // second case unchanged pages may still have records in it.
        return replace_pages(health, segment, at).await;
    };
    let peers = health.in_turn(segment);
    let peer =
        health.with_a_peer(peers, async |peer| fetch_batch(health, segment, &stored, peer).await).await?;
    METRICS.scrub_repaired.with_label_values(&["log"]).inc();
    tracing::warn!(
        ?segment, first = %stored.first, last = %stored.last, %peer,
        "damaged log was replaced by a peer's copy"
    );
    Ok(())
}

async fn fetch_batch(
    health: &Rc<Health>,
    segment: SegmentId,
    stored: &StoredBatch,
    peer: NodeId,
) -> Result<(), PeerSyncError> {
    let Some(mine) = health.standing(segment) else { return Err(PeerSyncError::Stopping) };
    let epochs = mine.state.epochs;
    let alike = match peer_state(health, peer, segment, epochs).await? {
        PeerState::Comparable(theirs) => {
            theirs.epochs == epochs && theirs.truncations == mine.state.truncations && mine.cleared
        }
        PeerState::NewerEpochs(_) => false,
    };
    if !alike {
        return Err(wrong(peer, "its copy has different epochs or truncation ranges"));
    }
    let mut batches = health.log_of(peer, (segment, epochs), (stored.prev, stored.last), 1).await?;
    let taken = take_batch(&mut batches).map_err(|what| wrong(peer, what))?;
    let bytes = taken.map_or_else(Bytes::new, |(_, bytes)| bytes);
    let batch = Batch::decode(&bytes).map_err(|error| wrong(peer, error.to_string()))?;
    let header = batch.header();
    if header.segment != segment || (header.first, header.last) != (stored.first, stored.last) {
        return Err(wrong(peer, "its copy of that log has different batch boundaries"));
    }
    // The batch is valid only under the epochs of the request, and the volume may have been reopened since.
    if health.standing(segment).is_none_or(|now| now.state.epochs != epochs) {
        return Err(wrong(peer, "the epoch changed during the repair"));
    }
    health.loopback.write(Entry::Batch(batch)).await?;
    Ok(())
}

/// Fetches a peer's images of the pages that have pending records in the corrupt batch at `at`. Used when no peer has that log any
/// more, which means that its records are old enough to be in page images.
pub(super) async fn replace_pages(
    health: &Rc<Health>,
    segment: SegmentId,
    at: LogAddress,
) -> Result<(), PeerSyncError> {
    let waiting = {
        let store = health.segments.borrow();
        store.segments().get(&segment).map_or_else(Vec::new, |slot| slot.pages.pages_pending_in_batch(at))
    };
    for (page, lsn) in waiting {
        replace_image(health, segment, page, lsn).await?;
    }
    Ok(())
}
