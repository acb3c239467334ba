//! The state of the model test (a volume, its archive and its archivers, or keepers), and the invariants that the test checks.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_redo::{Lsn, PageId};

use super::keeper::Keeper;
use crate::archive::{Fault, MemoryArchive};
use crate::list::{RunList, read_newest};
use crate::page::{GroupHistory, PastPage, VolumeStart};
use crate::retention::LIST_RETENTION_SECS;
use crate::testing::{Random, Volume, block_on, group};

/// The number of pages in the protection group.
pub(super) const PAGES: u64 = 24;

pub(super) struct World {
    pub(super) random: Random,
    pub(super) volume: Volume,
    pub(super) archive: Rc<MemoryArchive>,
    pub(super) now: u64,
    /// The LSN up to which a keeper considered the log archived, so that the segments have freed it.
    pub(super) freed: Lsn,
    pub(super) floor: Lsn,
    /// Individual LSNs below the retention floor that must remain restorable.
    pub(super) kept: Vec<Lsn>,
    /// The LSN ranges that were lost from all segments before they were archived.
    pub(super) gaps: Vec<(Lsn, Lsn)>,
    /// The time of each attempt to publish a list, whether or not its keeper received the response.
    made: Vec<u64>,
    /// The lists that were published successfully.
    lists: Vec<Counted>,
    failing: Rc<Cell<bool>>,
}

/// A successfully published list, and the retention guarantees at that time.
#[derive(Clone)]
struct Counted {
    list: RunList,
    floor: Lsn,
    kept: Vec<Lsn>,
    /// The number of publish attempts up to and including this list.
    made: usize,
}

impl World {
    /// Runs one random scenario of `steps` steps.
    pub(super) fn run(seed: u64, steps: usize) {
        let (archive, failing) = (Rc::new(MemoryArchive::new()), Rc::new(Cell::new(true)));
        let (faults, on) = (RefCell::new(Random(seed ^ 0xfa17)), failing.clone());
        archive.set_faults(move |_| {
            let mut faults = faults.borrow_mut();
            match faults.below(50) {
                0 if on.get() => Some(Fault::Away),
                1 if on.get() => Some(Fault::LostAnswer),
                2 => Some(Fault::Slow(Box::pin(std::future::ready(())))),
                _ => None,
            }
        });
        let mut world = World {
            random: Random(seed),
            volume: Volume::new(),
            archive,
            now: 1_000_000,
            freed: Lsn::ZERO,
            floor: Lsn::ZERO,
            kept: Vec::new(),
            gaps: Vec::new(),
            made: Vec::new(),
            lists: Vec::new(),
            failing,
        };
        let mut keepers = [Keeper::new(1), Keeper::new(2)];
        block_on(async {
            for _ in 0..steps {
                world.step(&mut keepers).await;
            }
            world.check().await;
        });
    }

    async fn step(&mut self, keepers: &mut [Keeper; 2]) {
        self.now += self.random.below(200);
        if self.random.one_in(30) {
            self.now += 2 * LIST_RETENTION_SECS;
        }
        self.archive.set_now(self.now);
        // The second keeper runs rarely, so it works from stale state.
        let keeper = &mut keepers[usize::from(self.random.one_in(8))];
        match self.random.below(12) {
            0..5 => {
                for _ in 0..self.random.below(12) {
                    let page = self.random.below(PAGES - 1);
                    let pages = [page, page + 1];
                    let pages = &pages[..1 + self.random.below(2) as usize];
                    self.volume.write(&mut self.random, pages);
                    if self.random.one_in(10) {
                        self.volume.deallocate(page..page + 1);
                    }
                }
            }
            5..8 => keeper.archive(self).await,
            8 => keeper.fold(self).await,
            9 => keeper.retain(self).await,
            10 => keeper.clean(self).await,
            _ => self.check().await,
        }
    }

    /// Records an attempt to publish a list.
    pub(super) fn makes_list(&mut self) {
        self.made.push(self.now);
    }

    /// Records that a keeper published `list` successfully.
    pub(super) fn counts(&mut self, list: &RunList) {
        self.freed = self.freed.max(list.archived);
        let (floor, kept, made) = (self.floor, self.kept.clone(), self.made.len());
        self.lists.push(Counted { list: list.clone(), floor, kept, made });
    }

    /// Checks reads through the newest list, and through an older list that a reader may have loaded within the last hour.
    async fn check(&mut self) {
        self.failing.set(false);
        if let Some(found) = read_newest::<RunList>(&*self.archive, &group()).await.expect("readable") {
            assert!(found.document.archived >= self.freed, "log was freed before it was archived");
            self.read(&found.document, self.floor, &self.kept.clone()).await;
        }
        let some = self.random.below(self.lists.len() as u64 + 1) as usize;
        if let Some(Counted { list, floor, kept, made }) = self.lists.get(some).cloned() {
            let followed_at = self.made.get(made).copied().unwrap_or(u64::MAX);
            if followed_at.saturating_add(LIST_RETENTION_SECS) > self.now {
                self.read(&list, floor, &kept).await;
            }
        }
        self.failing.set(true);
    }

    /// Checks a scan of all pages as of `point`, as a restore performs it.
    async fn scan(&self, history: &GroupHistory<'_>, point: Lsn) {
        let mut missing: BTreeSet<_> =
            self.volume.pages().filter(|page| self.volume.page(*page, point).lsn() > Lsn::ZERO).collect();
        let mut scan = match history.scan(point, self.volume.last(point)).await {
            Ok(scan) => scan,
            Err(error) => {
                return assert!(self.is_behind_gap(history.list(), point), "{error}");
            }
        };
        while let Some((page, found)) = scan.next().await.expect("all of it is there") {
            let PastPage::Whole(found) = found else { panic!("{page:?} has no origin") };
            assert!(found == self.volume.page(page, point), "{page:?} as of {point:?} is wrong in a scan");
            assert!(missing.remove(&page), "{page:?} comes twice");
        }
        assert!(missing.is_empty(), "pages {missing:?} are missing from the scan as of {point:?}");
    }

    /// Checks random pages at random retained LSNs.
    async fn read(&mut self, list: &RunList, floor: Lsn, kept: &[Lsn]) {
        let history = GroupHistory::new(&*self.archive, group(), list.clone(), VolumeStart::Empty);
        for _ in 0..20 {
            let point = match self.random.below(kept.len() as u64 + 4) as usize {
                at if at < kept.len() => kept[at],
                _ => Lsn(floor.0 + self.random.below(list.archived.bytes_since(floor) + 1)),
            };
            if self.random.one_in(20) {
                self.scan(&history, point).await;
            }
            let page = PageId(self.random.below(PAGES + 1));
            match history.reconstruct_page(page, point, self.volume.last(point)).await {
                Ok(PastPage::Whole(found)) => {
                    assert!(found == self.volume.page(page, point), "{page:?} as of {point:?} is wrong");
                }
                Ok(PastPage::OnOrigin(_)) => panic!("{page:?} has no origin"),
                // After a gap in the log, pages are unavailable until the next sweep completes.
                Err(error) => assert!(self.is_behind_gap(list, point), "{error}"),
            }
        }
    }

    /// Whether pages at `point` cannot be reconstructed solely because of gaps in the log that the test
    /// injected.
    fn is_behind_gap(&self, list: &RunList, point: Lsn) -> bool {
        let last = self.volume.last(point);
        if self.gaps.iter().any(|(from, to)| *from < last && last <= *to) {
            return true;
        }
        let begin = list.sweep_at(point).map_or(Lsn::ZERO, |sweep| sweep.from);
        let (mut reached, mut holes) = (begin, Vec::new());
        for run in list.runs.iter().filter(|run| run.to > begin || run.from >= begin) {
            if run.from > reached && reached < last {
                holes.push((reached, run.from));
            }
            reached = reached.max(run.to);
        }
        !holes.is_empty() && holes.iter().all(|hole| self.gaps.contains(hole))
    }
}
