//! A simulated read replica. It orders log with the engines' real code and reads pages with the driver's real readers. Its cache
//! is a naive one, maintained by the same rules as `engine/pages/src/buffer/replay.rs`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_redo::{ApplyError, Geometry, Lsn, Page, PageId, Record, VolumeEpoch, VolumeId, apply};
use sextant_volume::follow::{
    DurablePoint, EncodedRecord, FollowResponse, GapError, LogGap, PageReader, PageSource, ReorderBuffer,
    ReorderError, ReplicaStore, ToReplica,
};
use sextant_volume::host::Host;
use sextant_volume::{LogStore, Tuning, VolumeError};
use tokio::sync::oneshot;

use super::directory::SimDirectory;
use super::machine::DriverHost;
use super::{Timer, WriterOutput};
use crate::meta::{CLUSTER, NAME};
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::rng::Rng;
use crate::schedule::{MS, Time};

/// The maximum number of cached pages.
const CACHE_PAGES: usize = 12;
/// The maximum number of page loads in flight.
const LOADS_MAX: usize = 4;
/// Mean time between two loads.
const LOAD_GAP: Time = 4 * MS;

/// The replica's state since it last started with an empty cache.
struct Follower {
    order: ReorderBuffer,
    store: Arc<ReplicaStore>,
    cache: BTreeMap<PageId, Page>,
    /// Records buffered for pages that are being loaded.
    beside: BTreeMap<PageId, Vec<EncodedRecord>>,
    /// Whether pages can be read. That requires the log to be durable up to `begins`, the start of this
    /// replica's stream.
    is_ready: bool,
    begins: Lsn,
    missed: Option<Missed>,
}

/// Missed log, which must be applied before the stream.
enum Missed {
    /// The log is not known to be durable yet.
    Waiting(LogGap),
    /// A task is fetching a part. The writer's latest report takes effect when the gap is closed.
    Fetching(oneshot::Receiver<Result<LogGap, GapError>>, DurablePoint),
}

/// A finished page load: the cache generation, the page, and its image if the read succeeded.
type Loaded = (u64, PageId, Option<Page>);

/// A simulated read replica.
pub(super) struct Replica {
    seam: DriverHost,
    reader: PageReader,
    geometry: Geometry,
    groups: u64,
    mutant: Option<Mutant>,
    rng: Rng,
    epoch: VolumeEpoch,
    follower: Option<Follower>,
    /// The cache generation, raised whenever the replica starts with an empty cache.
    life: u64,
    loaded: Rc<RefCell<Vec<Loaded>>>,
}

impl Replica {
    pub(super) fn new(
        seam: DriverHost,
        directory: Rc<SimDirectory>,
        volume: VolumeId,
        profile: &Profile,
        mutant: Option<Mutant>,
        rng: Rng,
    ) -> Replica {
        let geometry = Geometry { pages_per_pg: profile.pages_per_pg };
        let host: Rc<dyn Host> = Rc::new(DriverHost(Rc::clone(&seam.0)));
        let tuning = Tuning { stalled_ticks: 1, ..Tuning::default() };
        let volume = (volume, NAME.to_owned());
        let reader = PageReader::start_on_host(&host, directory, CLUSTER, volume, geometry, tuning);
        Replica {
            seam,
            reader,
            geometry,
            groups: 0,
            mutant,
            rng,
            epoch: VolumeEpoch(0),
            follower: None,
            life: 0,
            loaded: Rc::default(),
        }
    }

    /// Returns the epoch of the writer that this replica follows.
    pub(super) fn epoch(&self) -> VolumeEpoch {
        self.epoch
    }

    /// Returns how many times the replica has started with an empty cache.
    pub(super) fn caches(&self) -> u64 {
        self.life
    }

    /// Returns the LSN up to which all log has arrived, or `None` if the replica has no state.
    pub(super) fn newest(&self) -> Option<Lsn> {
        self.follower.as_ref().map(|follower| match follower.missed {
            Some(_) => follower.store.applied_lsn(),
            None => follower.order.complete_lsn(),
        })
    }

    /// Returns the LSN of the last mini-transaction applied to the cache.
    pub(super) fn applied(&self) -> Option<Lsn> {
        self.follower
            .as_ref()
            .filter(|follower| follower.is_ready)
            .map(|follower| follower.store.applied_lsn())
    }

    /// Handles a message from the writer.
    pub(super) fn on_message(&mut self, news: ToReplica, out: &mut Vec<WriterOutput>) {
        let heard = match news {
            ToReplica::Welcome(welcome) => {
                self.begin(welcome);
                Ok(())
            }
            ToReplica::Batch(batch) => {
                self.follower.as_mut().map_or(Ok(()), |follower| follower.order.push(&batch))
            }
            ToReplica::Members(members) => {
                self.groups = members.groups.len() as u64;
                self.reader.follow(self.epoch, members.groups);
                Ok(())
            }
            ToReplica::Durable(durable) => self.replay(durable, out),
            ToReplica::Void(_) | ToReplica::Writer(_) => Ok(()),
        };
        if heard.is_err() {
            // The log is inconsistent, so the replica must start over with an empty cache.
            self.forget();
        }
    }

    fn forget(&mut self) {
        if let Some(follower) = self.follower.take() {
            follower.store.stop_with_error(VolumeError::Closed);
        }
    }

    fn begin(&mut self, welcome: FollowResponse) {
        let is_other = std::mem::replace(&mut self.epoch, welcome.epoch) != welcome.epoch;
        self.groups = welcome.members.groups.len() as u64;
        self.reader.follow(welcome.epoch, welcome.members.groups);
        match &mut self.follower {
            Some(follower) if welcome.goes_on => {
                if follower.missed.take().is_some() {
                    follower.order = ReorderBuffer::new(follower.store.applied_lsn());
                }
                if is_other && self.mutant != Some(Mutant::ReplicaKeepsVoidLog) {
                    follower.order.truncate_after(welcome.begins);
                }
            }
            Some(follower) if follower.is_ready => {
                let gap = LogGap::new(follower.store.applied_lsn(), welcome.begins, &welcome.last_of);
                follower.missed = (!gap.is_closed()).then_some(Missed::Waiting(gap));
                follower.order = ReorderBuffer::new(welcome.begins);
            }
            _ => {
                self.forget();
                self.life += 1;
                let source = Arc::new(self.reader.clone());
                self.follower = Some(Follower {
                    order: ReorderBuffer::new(welcome.begins),
                    store: ReplicaStore::new(source, welcome.begins, welcome.last_of),
                    cache: BTreeMap::new(),
                    beside: BTreeMap::new(),
                    is_ready: false,
                    begins: welcome.begins,
                    missed: None,
                });
            }
        }
    }

    /// Applies the log that has become durable.
    fn replay(&mut self, durable: DurablePoint, out: &mut Vec<WriterOutput>) -> Result<(), ReorderError> {
        let Some(follower) = &mut self.follower else { return Ok(()) };
        if let Some(missed) = follower.missed.take() {
            follower.missed = Some(match missed {
                Missed::Waiting(gap) if durable.vdl < gap.end() => Missed::Waiting(gap),
                Missed::Waiting(gap) => {
                    Missed::Fetching(fetch(&self.seam, self.reader.clone(), gap), durable)
                }
                Missed::Fetching(task, _) => Missed::Fetching(task, durable),
            });
            return Ok(());
        }
        let mut order = std::mem::replace(&mut follower.order, ReorderBuffer::new(Lsn::ZERO));
        let changed = follower.apply((&mut order, durable.vdl), self.mutant, out)?;
        follower.order = order;
        follower.store.mark_caught_up(durable);
        follower.is_ready |= durable.vdl >= follower.begins;
        out.push(WriterOutput::ReplicaAdvanced { vdl: durable.vdl });
        changed.into_iter().for_each(|page| follower.show(page, out));
        Ok(())
    }

    /// Applies the missed log that has arrived from storage, and fetches more.
    fn apply_fetched(&mut self, out: &mut Vec<WriterOutput>) -> Result<(), GapError> {
        let Some(follower) = &mut self.follower else { return Ok(()) };
        let Some(Missed::Fetching(task, durable)) = &mut follower.missed else { return Ok(()) };
        let (Ok(fetched), durable) = (task.try_recv(), *durable) else { return Ok(()) };
        let mut gap = fetched?;
        let changed = follower.apply(gap.ready(), self.mutant, out)?;
        changed.into_iter().for_each(|page| follower.show(page, out));
        if gap.is_closed() {
            out.push(WriterOutput::Reached("missed log fetched"));
        }
        follower.missed = (!gap.is_closed()).then_some(Missed::Waiting(gap));
        Ok(self.replay(durable, out)?)
    }

    /// Starts loading some random pages, and schedules the next step.
    pub(super) fn step(&mut self, out: &mut Vec<WriterOutput>) {
        out.push(WriterOutput::Timer { after: self.rng.exponential(LOAD_GAP) + 1, timer: Timer::Client });
        let Some(follower) = self.follower.as_mut().filter(|follower| follower.is_ready) else { return };
        if self.groups == 0 || follower.beside.len() >= LOADS_MAX {
            return;
        }
        let all = self.groups * self.geometry.pages_per_pg;
        let page = self.rng.below(all);
        // Also load the following pages, as an engine's prefetch does.
        let known = |page: &PageId| follower.cache.contains_key(page) || follower.beside.contains_key(page);
        let pages: Vec<PageId> = (page..all.min(page + 3)).map(PageId).filter(|page| !known(page)).collect();
        pages.iter().for_each(|page| drop(follower.beside.insert(*page, Vec::new())));
        let (store, life, loaded) = (Arc::clone(&follower.store), self.life, Rc::clone(&self.loaded));
        self.seam.spawn(Box::pin(async move {
            let together = store.read_pages(&pages).await;
            for (page, image) in pages.into_iter().zip(together) {
                let image = match image {
                    Some(image) => Some(Page::from_bytes(&image)),
                    None => store.read_page(page).await.ok(),
                };
                loaded.borrow_mut().push((life, page, image));
            }
        }));
    }

    /// Adds the loaded pages to the cache, after applying the records buffered for them.
    pub(super) fn install_loaded_pages(&mut self, out: &mut Vec<WriterOutput>) {
        if self.apply_fetched(out).is_err() {
            self.forget();
        }
        for (life, page, image) in self.loaded.take() {
            let Some(follower) = self.follower.as_mut().filter(|_| life == self.life) else { continue };
            let beside = follower.beside.remove(&page).unwrap_or_default();
            let Some(mut image) = image else { continue };
            for record in beside.iter().flat_map(EncodedRecord::record) {
                if let Err(error) = bring_up(&mut image, &record) {
                    out.push(WriterOutput::ApplyFailed { page, error });
                }
            }
            while follower.cache.len() >= CACHE_PAGES {
                let at = self.rng.index(follower.cache.len());
                let gone = follower.cache.keys().nth(at).copied();
                gone.and_then(|page| follower.cache.remove(&page));
            }
            follower.cache.insert(page, image);
            follower.show(page, out);
        }
    }
}

/// Starts a task that fetches the next part of `gap`, for as long as its result is awaited.
fn fetch(
    seam: &DriverHost,
    reader: PageReader,
    mut gap: LogGap,
) -> oneshot::Receiver<Result<LogGap, GapError>> {
    let ((done, result), host) = (oneshot::channel(), DriverHost(Rc::clone(&seam.0)));
    seam.spawn(Box::pin(async move {
        let mut fetched = gap.fetch(&reader).await;
        while matches!(fetched, Err(GapError::Unavailable(_))) && !done.is_closed() {
            host.sleep(Duration::from_millis(100)).await;
            fetched = gap.fetch(&reader).await;
        }
        let _ = done.send(fetched.map(|_| gap));
    }));
    result
}

impl Follower {
    /// Applies the log in `order` up to `vdl`, and returns the cached pages that it changed.
    fn apply(
        &mut self,
        (order, vdl): (&mut ReorderBuffer, Lsn),
        mutant: Option<Mutant>,
        out: &mut Vec<WriterOutput>,
    ) -> Result<BTreeSet<PageId>, ReorderError> {
        let forgets = mutant == Some(Mutant::ReplicaLosesRecords);
        let latches_singly = mutant == Some(Mutant::ReplicaLatchesSingly);
        let (mut mtr, mut changed) = (Vec::new(), BTreeSet::new());
        while order.next_mtr(vdl, &mut mtr)? {
            self.store.begin_apply(&mtr);
            for located in &mtr {
                let record = located.record()?;
                if let Some(cached) = self.cache.get_mut(&record.page) {
                    if let Err(error) = bring_up(cached, &record) {
                        out.push(WriterOutput::ApplyFailed { page: record.page, error });
                    }
                    changed.insert(record.page);
                    if latches_singly {
                        self.show(record.page, out);
                    }
                } else if let Some(beside) = self.beside.get_mut(&record.page)
                    && !forgets
                {
                    beside.push(located.clone());
                }
            }
            self.store.mark_applied(order.last_returned_lsn());
        }
        Ok(changed)
    }

    /// Reports a cached page to the invariant checks.
    fn show(&self, page: PageId, out: &mut Vec<WriterOutput>) {
        if let Some(image) = self.cache.get(&page) {
            out.push(WriterOutput::Cached { page, applied: self.store.applied_lsn(), image: image.clone() });
        }
    }
}

/// Applies a record unless the page already contains it.
fn bring_up(page: &mut Page, record: &Record<'_>) -> Result<(), ApplyError> {
    match apply(record, &mut page.0) {
        Ok(()) | Err(ApplyError::AlreadyApplied { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}
