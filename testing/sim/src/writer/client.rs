//! The workload of a simulated writer. Like an engine, it logs mini-transactions across pages and groups from a page cache, reads
//! pages, and holds an old snapshot.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_redo::patch::Patch;
use sextant_redo::{Lsn, Mtr, PAGE_HEADER_SIZE, PAGE_SIZE, Page, PageId, PgId, VolumeEpoch, page};
use sextant_volume::host::Host;
use sextant_volume::{LogStore, OpenTransaction, Volume, VolumeError};

use super::machine::{DriverHost, Machine};
use super::{Timer, WriterOutput};
use crate::model::Model;
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::rng::Rng;
use crate::schedule::{MS, Time};

/// The maximum number of cached pages.
const CACHE_PAGES: usize = 24;
/// The maximum number of page reads in flight.
const READS_MAX: usize = 8;
/// The interval at which the minimum read point advances, as in the engine. A read that began an interval
/// earlier has either completed or will be retried.
const FLOOR_GAP: Time = 250 * MS;

/// The purpose of a page read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadKind {
    /// Loads the page into the cache in order to change it.
    Fill,
    /// Reads the page without caching it.
    Look,
    /// Reads the page for the final verification.
    Final,
}

/// A logged mini-transaction that is not durable yet.
struct Waiting {
    /// The LSN of the first record.
    first: Lsn,
    /// The LSN of the last record, which is a consistency point.
    cpl: Lsn,
    /// Index of the last record's group.
    group: usize,
}

struct Snapshot {
    at: Lsn,
    /// The last record of each group as of the snapshot.
    lasts: Vec<Lsn>,
    reads_left: u32,
    /// The number of the snapshot's reads in flight.
    reading: Rc<Cell<u32>>,
}

/// A finished page read: the page, the purpose, the VDL at the time of the request, the requested read point, and the image if the
/// read succeeded.
type PageRead = (PageId, ReadKind, Lsn, Option<Lsn>, Option<Page>);

/// Results from the client's tasks that have not been reported to the simulator's event loop yet.
#[derive(Default)]
struct PendingResults {
    acked: Vec<Lsn>,
    /// Statements for which storage has confirmed the epoch.
    confirmed: Vec<u64>,
    read: Vec<PageRead>,
    /// Uncached pages to deallocate, each with the LSN that storage reported, if it did.
    to_deallocate: Vec<(PageId, Option<Lsn>)>,
    lost: Option<VolumeError>,
}

/// The workload that runs on an open volume.
pub(super) struct Client {
    volume: Arc<Volume>,
    seam: DriverHost,
    profile: Profile,
    mutant: Option<Mutant>,
    rng: Rng,
    /// The number of writable groups.
    groups: Rc<Cell<u64>>,
    cache: BTreeMap<PageId, Page>,
    /// Pages that are being loaded into the cache.
    filling: BTreeSet<PageId>,
    reading: usize,
    waiting: VecDeque<Waiting>,
    /// Open transactions, which the driver expects to commit.
    open: Vec<OpenTransaction>,
    snapshot: Option<Snapshot>,
    statements: u64,
    /// The pages that a restored volume must still copy from its origin. Set once all groups exist.
    to_bring: Option<BTreeSet<PageId>>,
    /// When the minimum read point next advances, and to which LSN.
    floor: (Time, Lsn),
    told: Rc<RefCell<PendingResults>>,
}

impl Client {
    pub(super) fn new(
        volume: Arc<Volume>,
        machine: Rc<Machine>,
        profile: &Profile,
        mutant: Option<Mutant>,
        rng: Rng,
    ) -> Client {
        let client = Client {
            volume,
            seam: DriverHost(machine),
            profile: profile.clone(),
            mutant,
            rng,
            groups: Rc::default(),
            cache: BTreeMap::new(),
            filling: BTreeSet::new(),
            reading: 0,
            waiting: VecDeque::new(),
            open: Vec::new(),
            snapshot: None,
            statements: 0,
            to_bring: None,
            floor: (0, Lsn::ZERO),
            told: Rc::default(),
        };
        client.listen();
        client
    }

    /// Spawns a task that adds groups until the volume has as many as the profile specifies.
    pub(super) fn grow(&self) {
        let (volume, groups) = (Arc::clone(&self.volume), Rc::clone(&self.groups));
        let (wanted, pages) = (u64::from(self.profile.groups), self.profile.pages_per_pg);
        let seam = DriverHost(Rc::clone(&self.seam.0));
        self.seam.spawn(Box::pin(async move {
            while groups.get() < wanted {
                match volume.ensure_pages(PageId((groups.get() + 1) * pages - 1)).await {
                    Ok(()) => groups.set(groups.get() + 1),
                    Err(_) => seam.sleep(Duration::from_millis(100)).await,
                }
            }
        }));
    }

    /// Spawns a task that records the error when the writer loses the volume.
    fn listen(&self) {
        let (volume, told) = (Arc::clone(&self.volume), Rc::clone(&self.told));
        self.seam.spawn(Box::pin(async move {
            let error = volume.lost().await;
            told.borrow_mut().lost = Some(error);
        }));
    }

    pub(super) fn volume(&self) -> &Volume {
        &self.volume
    }

    pub(super) fn groups(&self) -> u64 {
        self.groups.get()
    }

    pub(super) fn lost(&self) -> Option<VolumeError> {
        self.told.borrow().lost.clone()
    }

    /// Whether everything logged is durable, no read is in flight, and the volume has all its groups.
    pub(super) fn is_idle(&self) -> bool {
        let grown = self.groups.get() >= u64::from(self.profile.groups);
        grown && self.waiting.is_empty() && self.reading == 0 && self.snapshot.is_none()
    }

    /// Returns the oldest read point in use. Reads at the VDL do not count, because they are retried if storage has discarded the
    /// page version that they need.
    pub(super) fn oldest_read(&self) -> Lsn {
        self.snapshot.as_ref().map_or(self.volume.vdl(), |snapshot| snapshot.at)
    }

    fn pages(&self) -> u64 {
        self.groups.get() * self.profile.pages_per_pg
    }

    /// Performs one step of the workload.
    pub(super) fn step(
        &mut self,
        now: Time,
        working: bool,
        epoch: VolumeEpoch,
        model: &Model,
        out: &mut Vec<WriterOutput>,
    ) {
        // An idle client only moves its minimum read point.
        let after = if working { self.rng.exponential(self.profile.commit_gap) + 1 } else { FLOOR_GAP / 5 };
        out.push(WriterOutput::Timer { after, timer: Timer::Client });
        self.move_floor(now);
        if !working {
            // Release the snapshot when idle: storage nodes may be out of memory until its read point is released.
            self.snapshot = None;
            self.open.clear();
        }
        if !working || self.pages() == 0 {
            return;
        }
        if self.waiting.len() < self.profile.commits_waiting {
            self.change(out);
            self.copy_origin_page(out);
            self.deallocate(out);
        }
        if self.reading < READS_MAX {
            self.look(epoch, model);
        }
        if self.rng.chance_percent(10) {
            self.read_newest(out);
        }
        match self.rng.below(20) {
            0 => self.open.push(self.volume.open_transaction()),
            1..3 => drop(self.open.pop()),
            _ => {}
        }
        self.evict();
    }

    fn move_floor(&mut self, now: Time) {
        if now < self.floor.0 {
            return;
        }
        let held = match self.mutant {
            Some(Mutant::FloorIgnoresSnapshots) => self.volume.vdl(),
            _ => self.oldest_read(),
        };
        self.volume.set_read_floor(held.min(self.floor.1));
        self.floor = (now + FLOOR_GAP, self.volume.vdl());
    }

    /// Logs a mini-transaction over random pages, or first loads those that are not cached.
    fn change(&mut self, out: &mut Vec<WriterOutput>) {
        let pages = self.pages();
        let wanted = self.rng.between(1, self.profile.mtr_pages as u64);
        // In a clone, leave every third page unchanged, so that reads of those pages always go to the origin
        // volume.
        let is_clone = self.volume.begins() > Lsn::ZERO && !self.volume.copies_origin();
        let spare = |page: u64| PageId(page - u64::from(is_clone && page % 3 == 2));
        let chosen: Vec<PageId> = (0..wanted).map(|_| spare(self.rng.below(pages))).collect();
        let missing: Vec<PageId> =
            chosen.iter().copied().filter(|page| !self.cache.contains_key(page)).collect();
        if !missing.is_empty() {
            return self.fill(missing);
        }
        let mut mtr = Mtr::new();
        for page in chosen {
            self.stage(&mut mtr, page);
        }
        self.log(&mut mtr, out);
    }

    /// Copies the next missing page from the origin into a restored volume's log, as an engine does in the
    /// background. Releases the origin after the last page.
    fn copy_origin_page(&mut self, out: &mut Vec<WriterOutput>) {
        let (pages, has_all) = (self.pages(), self.groups.get() >= u64::from(self.profile.groups));
        if !has_all || !self.volume.copies_origin() {
            return;
        }
        let left = self.to_bring.get_or_insert_with(|| (0..pages).map(PageId).collect());
        let Some(page) = left.first().copied() else { return };
        let Some(cached) = self.cache.get(&page) else { return self.fill(vec![page]) };
        if cached.lsn() != Lsn::ZERO && cached.lsn() <= self.volume.begins() {
            let mut mtr = Mtr::new();
            self.begin_record(&mut mtr, page);
            if !self.log(&mut mtr, out) {
                return;
            }
        }
        let Some(left) = &mut self.to_bring else { return };
        left.remove(&page);
        let enough = if self.mutant == Some(Mutant::EndOriginEarly) { pages / 2 } else { 0 };
        if left.len() as u64 == enough {
            // The injected bug releases the origin early and copies no more pages. If it kept copying, only a crash in the next
            // few milliseconds would expose it.
            left.clear();
            self.forget_origin();
        }
    }

    /// Occasionally deallocates an uncached page as an engine does, knowing only its LSN.
    fn deallocate(&mut self, out: &mut Vec<WriterOutput>) {
        let reported = self.told.borrow_mut().to_deallocate.pop();
        if let Some((page, lsn)) = reported {
            self.filling.remove(&page);
            let Some(lsn) = lsn.filter(|lsn| *lsn > self.volume.begins()) else { return };
            let mut mtr = Mtr::new();
            let record = mtr.add_page(page, lsn);
            mtr.patch(record, Patch::DEALLOCATE);
            self.cache.insert(page, Page::zero());
            match self.log(&mut mtr, out) {
                true => out.push(WriterOutput::Reached("page deallocated")),
                false => drop(self.cache.remove(&page)),
            }
        }
        let page = PageId(self.rng.below(self.pages()));
        let is_durable = self.cache.get(&page).is_none_or(|cached| cached.lsn() <= self.volume.vdl());
        if self.rng.chance_percent(10) && is_durable && self.filling.insert(page) {
            self.cache.remove(&page);
            let (volume, told) = (Arc::clone(&self.volume), Rc::clone(&self.told));
            self.seam.spawn(Box::pin(async move {
                let lsns = volume.read_page_lsns(&[page]).await;
                told.borrow_mut().to_deallocate.push((page, lsns.map(|lsns| lsns[0])));
            }));
        }
    }

    fn forget_origin(&self) {
        let volume = Arc::clone(&self.volume);
        self.seam.spawn(Box::pin(async move {
            if volume.durable(volume.last()).await.is_ok() {
                // Ignore a failure: the next writer repeats the request.
                let _ = volume.forget_origin().await;
            }
        }));
    }

    /// Logs a mini-transaction over cached pages. Returns false if no log space can be reserved now.
    fn log(&mut self, mtr: &mut Mtr, out: &mut Vec<WriterOutput>) -> bool {
        let Some(reservation) = self.volume.try_reserve(mtr.max_log_bytes() as u64) else {
            // With no log in flight, the allocation limit is not the reason.
            let is_throttled = self.profile.write_rate.is_some() && self.waiting.is_empty();
            self.seam.0.stats.borrow_mut().throttled += u64::from(is_throttled);
            return false;
        };
        let cpl = self.volume.append(reservation, mtr, &mut |_| ());
        let first = mtr.changes()[0].lsn;
        let mut changes = Vec::with_capacity(mtr.changes().len());
        for change in mtr.changes() {
            if let Some(cached) = self.cache.get_mut(&change.page) {
                apply(cached, change);
                changes.push((change.page, change.lsn, page::checksum(&cached.0)));
            }
        }
        let group = changes.last().map_or(0, |(page, ..)| (page.0 / self.profile.pages_per_pg) as usize);
        self.waiting.push_back(Waiting { first, cpl, group });
        out.push(WriterOutput::Logged { first, cpl, changes });
        self.await_durability(cpl);
        true
    }

    /// Adds a page to the mini-transaction. As in the engine, a branch's first record for a page includes the full page image.
    fn begin_record(&self, mtr: &mut Mtr, page: PageId) -> Option<usize> {
        let cached = self.cache.get(&page)?;
        let before = cached.lsn();
        if before == Lsn::ZERO || before > self.volume.begins() {
            return Some(mtr.add_page(page, before));
        }
        let index = mtr.add_page(page, Lsn::ZERO);
        mtr.patch(index, Patch::Image { body: &cached.0[PAGE_HEADER_SIZE..] });
        mtr.patch(index, Patch::ORIGIN_IMAGE_MARKER);
        Some(index)
    }

    fn await_durability(&self, cpl: Lsn) {
        let (volume, told) = (Arc::clone(&self.volume), Rc::clone(&self.told));
        self.seam.spawn(Box::pin(async move {
            if volume.durable(cpl).await.is_ok() {
                told.borrow_mut().acked.push(cpl);
            }
        }));
    }

    fn stage(&mut self, mtr: &mut Mtr, page: PageId) {
        if mtr.changes().iter().any(|change| change.page == page) {
            return;
        }
        let Some(index) = self.begin_record(mtr, page) else { return };
        let word = self.rng.next_u64().to_le_bytes();
        let at = |rng: &mut Rng, len: usize| PAGE_HEADER_SIZE + rng.index(PAGE_SIZE - PAGE_HEADER_SIZE - len);
        match self.rng.below(20) {
            0 => {
                let len = self.rng.between(100, 3000) as usize;
                mtr.patch(index, Patch::Image { body: &word.repeat(len / 8) });
            }
            1 => {
                let (source, offset) = (at(&mut self.rng, 64), at(&mut self.rng, 64));
                mtr.patch(index, Patch::Move { offset, source, len: 64 });
            }
            2 => {
                let offset = at(&mut self.rng, 200);
                mtr.patch(index, Patch::Fill { offset, len: 200, byte: word[0] });
            }
            _ => {
                let offset = at(&mut self.rng, 32);
                mtr.patch(index, Patch::Stamp { offset });
                mtr.patch(index, Patch::Set { offset: offset + 8, bytes: &word });
            }
        }
    }

    /// Occasionally evicts a page whose changes are durable, as an engine may.
    fn evict(&mut self) {
        let vdl = self.volume.vdl();
        let crowded = self.cache.len() > CACHE_PAGES;
        if (crowded || self.rng.chance_percent(3)) && !self.cache.is_empty() {
            let at = self.rng.index(self.cache.len());
            let page = self.cache.keys().nth(at).copied();
            if let Some(page) = page.filter(|page| self.cache[page].lsn() <= vdl) {
                self.cache.remove(&page);
            }
        }
    }

    fn look(&mut self, epoch: VolumeEpoch, model: &Model) {
        let page = PageId(self.rng.below(self.pages()));
        if self.rng.chance_percent(20) {
            self.read(vec![page], ReadKind::Look);
        }
        if !self.profile.snapshots {
            return;
        }
        match &mut self.snapshot {
            None if self.rng.chance_percent(5) => self.take_snapshot(epoch, model),
            Some(snapshot) if snapshot.reads_left == 0 && snapshot.reading.get() == 0 => self.snapshot = None,
            Some(snapshot) if snapshot.reads_left > 0 && self.rng.chance_percent(15) => {
                snapshot.reads_left -= 1;
                self.read_snapshot(page);
            }
            _ => {}
        }
    }

    /// Simulates a statement that must see every commit acknowledged before it arrived.
    fn read_newest(&mut self, out: &mut Vec<WriterOutput>) {
        if self.volume.holds_lease() {
            return out.push(WriterOutput::Newest { statement: None });
        }
        self.statements += 1;
        let (statement, volume, told) = (self.statements, Arc::clone(&self.volume), Rc::clone(&self.told));
        out.push(WriterOutput::ConfirmationRequested { statement });
        self.seam.spawn(Box::pin(async move {
            if volume.confirm_epoch().await.is_ok() {
                told.borrow_mut().confirmed.push(statement);
            }
        }));
    }

    fn take_snapshot(&mut self, epoch: VolumeEpoch, model: &Model) {
        let at = self.volume.vdl();
        let lasts =
            (0..self.groups.get() as u32).map(|pg| model.last_record_lsn(PgId(pg), at, epoch)).collect();
        let reads_left = self.rng.between(3, 20) as u32;
        self.snapshot = Some(Snapshot { at, lasts, reads_left, reading: Rc::default() });
    }

    fn read_snapshot(&self, page: PageId) {
        let Some(Snapshot { at, lasts, reading, .. }) = &self.snapshot else { return };
        let group = (page.0 / self.profile.pages_per_pg) as usize;
        let Some(last) = lasts.get(group).copied() else { return };
        let (volume, told) = (Arc::clone(&self.volume), Rc::clone(&self.told));
        let (at, reading) = (*at, Rc::clone(reading));
        reading.set(reading.get() + 1);
        self.seam.spawn(Box::pin(async move {
            let image = volume.read_page_at(page, at, last).await.ok();
            reading.set(reading.get() - 1);
            told.borrow_mut().read.push((page, ReadKind::Look, at, Some(at), image));
        }));
    }

    fn fill(&mut self, pages: Vec<PageId>) {
        let missing: Vec<PageId> = pages.into_iter().filter(|page| self.filling.insert(*page)).collect();
        if !missing.is_empty() {
            self.read(missing, ReadKind::Fill);
        }
    }

    /// Reads pages as an engine does: in one batch, falling back to single reads for pages that the batch did not return.
    fn read(&mut self, pages: Vec<PageId>, kind: ReadKind) {
        self.reading += pages.len();
        let (volume, told) = (Arc::clone(&self.volume), Rc::clone(&self.told));
        self.seam.spawn(Box::pin(async move {
            let since = volume.vdl();
            let together = if pages.len() > 1 { volume.read_pages(&pages).await } else { vec![None] };
            for (page, image) in pages.into_iter().zip(together) {
                let image = match image {
                    Some(image) => Some(Page::from_bytes(&image)),
                    None => volume.read_page(page).await.ok(),
                };
                told.borrow_mut().read.push((page, kind, since, None, image));
            }
        }));
    }

    /// Reads every page for the final verification.
    pub(super) fn read_all(&mut self) {
        self.snapshot = None;
        self.read((0..self.pages()).map(PageId).collect(), ReadKind::Final);
    }

    /// Reports the commits that became durable and the reads that completed.
    pub(super) fn report_results(&mut self, out: &mut Vec<WriterOutput>) {
        let told = {
            let mut told = self.told.borrow_mut();
            let confirmed = std::mem::take(&mut told.confirmed);
            out.extend(
                confirmed.into_iter().map(|statement| WriterOutput::Newest { statement: Some(statement) }),
            );
            (std::mem::take(&mut told.acked), std::mem::take(&mut told.read))
        };
        if matches!(self.mutant, Some(Mutant::AckAtPgcl | Mutant::AckBeforeMtrEnds)) {
            self.acknowledge_early(out);
        }
        for cpl in told.0 {
            if self.waiting.pop_front_if(|waiting| waiting.cpl == cpl).is_some() {
                out.push(WriterOutput::Acked { cpl });
            }
        }
        for (page, kind, since, at, image) in told.1 {
            self.reading -= usize::from(at.is_none());
            if kind == ReadKind::Fill {
                self.filling.remove(&page);
            }
            let Some(image) = image else {
                if kind == ReadKind::Final {
                    self.read(vec![page], kind);
                }
                continue;
            };
            if kind == ReadKind::Fill {
                self.cache.entry(page).or_insert_with(|| image.clone());
            }
            out.push(WriterOutput::Read { page, since, at, image, kind });
        }
    }

    /// Injects the deliberate bugs that acknowledge a commit before its mini-transaction is durable.
    fn acknowledge_early(&mut self, out: &mut Vec<WriterOutput>) {
        let (vcl, groups) = (self.volume.vcl(), self.volume.status().groups);
        let early = |waiting: &mut Waiting| match self.mutant {
            Some(Mutant::AckAtPgcl) => groups.get(waiting.group).is_some_and(|g| g.pgcl >= waiting.cpl),
            _ => waiting.first <= vcl,
        };
        while let Some(Waiting { cpl, .. }) = self.waiting.pop_front_if(early) {
            out.push(WriterOutput::Acked { cpl });
        }
    }
}

/// Applies a logged change to the cached page, using the redo crate's code.
fn apply(cached: &mut Page, change: &sextant_redo::PageChange) {
    for patch in sextant_redo::patch::Patches::new(&change.patches).flatten() {
        patch.apply(&mut cached.0, change.lsn);
    }
    page::set_lsn_and_id(&mut cached.0, change.page, change.lsn);
}
