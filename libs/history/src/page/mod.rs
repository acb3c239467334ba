//! Reconstructs a page as of any LSN from a protection group's archived runs.
//!
//! The search goes backwards from the run that contains the LSN until it finds an image or the page's first record. The records
//! are then applied by [`sextant_redo::apply()`], which rejects a record that does not follow its predecessor. Invariants:
//!
//! - The search follows runs only while each starts where the previous one ended, never across a gap.
//! - A page with no entries is taken to be the zero page only if no entry can be missing: the search reached the start of the
//!   volume, or covered a whole sweep that was complete at the LSN. In a branch, such a page comes from the origin instead.

mod before;
mod cache;
mod chain;
mod error;
mod links;
mod scan;
mod seconds;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use futures_util::future::join_all;
use futures_util::lock::Mutex;
use sextant_redo::{Lsn, Page, PageId, PgId};

pub(crate) use cache::ChunkCache;
pub use chain::{ChainError, PageChain};
pub use error::PageHistoryError;
pub use scan::Scan;

use crate::archive::Archive;
use crate::list::{RunInfo, RunList};
use crate::name::Group;
use crate::run::{ReadError, Run, RunId};

/// The maximum number of runs read concurrently while searching backwards for a page.
const PREFETCH_RUNS: usize = 32;
/// The backward search for a page starts prefetching after this many runs had records of the page but no
/// image to apply them to. Most pages need fewer runs.
const PREFETCH_AFTER_RUNS: usize = 3;
/// The maximum number of chunks read per request while searching a run for an image: about 1 MiB.
const CHUNKS: usize = 16;
/// The number of consecutive pages (16 MiB) that count as nearby when the readahead size is chosen.
const NEAR_PAGES: u64 = 2048;
/// The memory limit for the index tables of open runs.
const OPEN_BYTES: u64 = 64 * 1024 * 1024;

/// The starting point of a volume's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VolumeStart {
    /// The log starts at LSN 0, with all pages zero.
    Empty,
    /// The volume is a branch: the log starts at this LSN of its origin, with the origin's pages.
    Branch(Lsn),
}

impl VolumeStart {
    fn lsn(self) -> Lsn {
        match self {
            VolumeStart::Empty => Lsn::ZERO,
            VolumeStart::Branch(point) => point,
        }
    }
}

/// The base page to which records are applied if the page has no image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BasePage {
    Zero,
    Origin,
}

/// A page reconstructed from the archive as of an LSN.
#[derive(Debug, Clone)]
pub enum PastPage {
    /// The complete page, with its checksum set.
    Whole(Page),
    /// The branch's records for the page (possibly none), which still need a base page. Pass the origin's page as of the branch
    /// point to [`PageChain::build`].
    OnOrigin(PageChain),
}

type OpeningRun = Rc<Mutex<Option<Rc<Run>>>>;

/// A reader for the archive of one protection group, based on one run list.
pub struct GroupHistory<'a> {
    archive: &'a dyn Archive,
    group: Group,
    list: RunList,
    beginning: VolumeStart,
    open: RefCell<BTreeMap<String, Rc<Run>>>,
    /// The runs that are being opened, so that concurrent readers share one request.
    opening: RefCell<BTreeMap<usize, OpeningRun>>,
    cache: Option<Rc<ChunkCache>>,
}

impl std::fmt::Debug for GroupHistory<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GroupHistory({} with {} runs)", self.group, self.list.runs.len())
    }
}

impl<'a> GroupHistory<'a> {
    /// Creates a reader based on `list`. The runs that it names may be deleted an hour after the next list is published: see
    /// [`PageHistoryError::is_run_list_stale`].
    #[must_use]
    pub fn new(archive: &'a dyn Archive, group: Group, list: RunList, beginning: VolumeStart) -> Self {
        GroupHistory {
            archive,
            group,
            list,
            beginning,
            open: RefCell::default(),
            opening: RefCell::default(),
            cache: None,
        }
    }

    /// Routes all later page reads through `cache`.
    pub(crate) fn use_cache(&mut self, cache: Rc<ChunkCache>) {
        self.cache = Some(cache);
    }

    /// Returns the run list that this reader is based on.
    #[must_use]
    pub fn list(&self) -> &RunList {
        &self.list
    }

    pub(crate) fn archive(&self) -> &'a dyn Archive {
        self.archive
    }

    pub(crate) fn group(&self) -> Group {
        self.group
    }

    pub(crate) fn pg(&self) -> PgId {
        self.group.segment.pg
    }

    /// Reconstructs a page as of `point`. `last` is the LSN of the group's last record at or below `point`,
    /// according to a read quorum. If the whole volume is known to be archived up to `point`, the lower of
    /// `point` and the group's archived LSN also works as `last`.
    pub async fn reconstruct_page(
        &self,
        page: PageId,
        point: Lsn,
        last: Lsn,
    ) -> Result<PastPage, PageHistoryError> {
        let runs = self.runs_at(page, point, last)?;
        let mut chain = PageChain::new(page, point);
        let (mut runs_with_page, mut prefetched_from) = (0, runs.end);
        for at in runs.clone().rev() {
            let window = (at + 1).saturating_sub(PREFETCH_RUNS).max(runs.start)..at + 1;
            if runs_with_page >= PREFETCH_AFTER_RUNS && at < prefetched_from {
                prefetched_from = window.start;
                join_all(window.map(|at| self.prefetch_chunk(at, page, point))).await;
            } else if at + 1 < runs.end && !self.open.borrow().contains_key(&self.list.runs[at].object) {
                // Errors are ignored here: a run that is needed is opened again and reports its error then.
                join_all(window.map(|at| self.run(at))).await;
            }
            runs_with_page += usize::from(self.follow(&mut chain, at, page, point).await?);
            if chain.has_base() {
                return self.build(chain, page, point, at).map(PastPage::Whole);
            }
            self.joined(at, &runs, page, point)?;
        }
        match self.ground(&runs, page, point, last)? {
            BasePage::Origin => Ok(PastPage::OnOrigin(chain)),
            BasePage::Zero if chain.is_empty() => {
                self.build(chain, page, point, runs.start).map(PastPage::Whole)
            }
            BasePage::Zero => Err(PageHistoryError::NoImage { page, point }),
        }
    }

    /// Checks that every page can be reconstructed as of `point`. The whole volume must be archived up to `point`.
    pub fn check_restorable(&self, point: Lsn) -> Result<(), PageHistoryError> {
        // A gap affects every page, so errors name page 0.
        let (page, last) = (PageId(0), point.min(self.list.archived));
        let runs = self.runs_at(page, point, last)?;
        runs.clone().try_for_each(|at| self.joined(at, &runs, page, point))?;
        self.ground(&runs, page, point, last).map(drop)
    }

    /// Returns the result for a page whose protection group was never written.
    pub(crate) fn unwritten(&self, page: PageId, point: Lsn) -> PastPage {
        match self.beginning {
            VolumeStart::Empty => PastPage::Whole(Page::zero()),
            VolumeStart::Branch(_) => PastPage::OnOrigin(PageChain::new(page, point)),
        }
    }

    /// Checks that run `at` starts where the previous run ended, unless it is the first of `runs`.
    fn joined(
        &self,
        at: usize,
        runs: &Range<usize>,
        page: PageId,
        point: Lsn,
    ) -> Result<(), PageHistoryError> {
        let below = at.checked_sub(1).map(|below| self.list.runs[below].to);
        if at > runs.start && below != Some(self.list.runs[at].from) {
            return Err(self.gap(page, point, below, at));
        }
        Ok(())
    }

    /// Chooses the base page when `runs` hold neither an image of the page nor its first record.
    fn ground(
        &self,
        runs: &Range<usize>,
        page: PageId,
        point: Lsn,
        last: Lsn,
    ) -> Result<BasePage, PageHistoryError> {
        let reached = self.list.runs.get(runs.start).filter(|_| !runs.is_empty()).map(|run| run.from);
        let sweep = self.list.sweep_at(point);
        let is_swept = sweep.is_some_and(|sweep| reached.is_some_and(|reached| reached <= sweep.from));
        // Without a complete sweep (an image of every page), the runs must reach back to the start of the
        // volume. If there are no runs, the group must have no record up to `point`.
        if !is_swept && reached.unwrap_or(last) > self.beginning.lsn() {
            let below = runs.start.checked_sub(1).map(|below| self.list.runs[below].to);
            return Err(self.gap(page, point, below, runs.start));
        }
        Ok(match self.beginning {
            VolumeStart::Empty => BasePage::Zero,
            VolumeStart::Branch(_) => BasePage::Origin,
        })
    }

    /// Returns the range of runs that a page as of `point` may need: from the newest complete sweep (or the first run) up to the
    /// last record.
    fn runs_at(&self, page: PageId, point: Lsn, last: Lsn) -> Result<Range<usize>, PageHistoryError> {
        let runs = &self.list.runs;
        if last > self.list.archived {
            return Err(PageHistoryError::NotArchived { page, point, last, archived: self.list.archived });
        }
        let sweep = self.list.sweep_at(point);
        let upto = sweep.map_or(last, |sweep| sweep.to.max(last));
        let end = runs.partition_point(|run| run.is_needed_at(upto));
        if end > 0 && runs[end - 1].to < upto {
            return Err(self.gap(page, point, Some(runs[end - 1].to), end));
        }
        let start = sweep.map_or(0, |sweep| runs.partition_point(|run| !sweep.overlaps_run(run)).min(end));
        Ok(start..end)
    }

    /// Returns the error for a gap in the archived log just before the run at index `at`.
    fn gap(&self, page: PageId, point: Lsn, below: Option<Lsn>, at: usize) -> PageHistoryError {
        let to = self.list.runs.get(at).map_or(self.list.archived, |run| run.from);
        match below {
            Some(from) => PageHistoryError::Gap { page, point, from, to },
            None => PageHistoryError::BeforeHistory { page, point, first: to },
        }
    }

    /// Adds the page's entries in run `at` to `chain`, going backwards from `point` until it finds an image. Returns whether the
    /// run had to be read.
    async fn follow(
        &self,
        chain: &mut PageChain,
        at: usize,
        page: PageId,
        point: Lsn,
    ) -> Result<bool, PageHistoryError> {
        let run = self.run(at).await.map_err(|source| PageHistoryError::Read { page, point, source })?;
        let (chunks, mut span) = (run.chunks_for_page(page, point), 1);
        let mut end = chunks.end;
        while end > chunks.start && !chain.has_base() {
            let start =
                if self.cache.is_some() { end - 1 } else { end.saturating_sub(span).max(chunks.start) };
            let entries = match &self.cache {
                Some(cache) => cache.entries(self.archive, &run, start, || self.runs_near(&run, page)).await,
                None => run.read_entries(self.archive, start..end).await.map(Into::into),
            };
            let entries = entries.map_err(|source| PageHistoryError::Read { page, point, source })?;
            let broken = |source| self.broken(page, point, at, source);
            chain.add_older_entries(&entries).map_err(broken)?;
            (end, span) = (start, (span * 2).min(CHUNKS));
        }
        Ok(!chunks.is_empty())
    }

    /// Estimates how many runs a scan of the pages near `page` will read, which limits the readahead per run.
    /// Open runs without nearby pages are not counted. If `run` itself has hardly any nearby pages, returns
    /// the total number of runs, to keep its readahead small.
    fn runs_near(&self, run: &Run, page: PageId) -> usize {
        let start = page.0 - page.0 % NEAR_PAGES;
        let near = PageId(start)..PageId(start.saturating_add(NEAR_PAGES));
        let elsewhere = self.open.borrow().values().filter(|run| !run.has_chunk_in(&near)).count();
        self.list.runs.len() - if run.has_chunk_in(&near) { elsewhere } else { 0 }
    }

    fn build(&self, chain: PageChain, page: PageId, point: Lsn, at: usize) -> Result<Page, PageHistoryError> {
        chain.build(Page::zero()).map_err(|source| self.broken(page, point, at, source))
    }

    fn broken(&self, page: PageId, point: Lsn, at: usize, source: ChainError) -> PageHistoryError {
        let object = self.list.runs.get(at).map(|run| self.group.object(&run.object)).unwrap_or_default();
        PageHistoryError::Broken { page, point, object, source }
    }

    /// Returns run `at`, opening it if it is not open yet.
    pub(crate) async fn run(&self, at: usize) -> Result<Rc<Run>, ReadError> {
        let RunInfo { object, from, to, bytes, .. } = &self.list.runs[at];
        if let Some(run) = self.open.borrow().get(object) {
            return Ok(run.clone());
        }
        let id = RunId { group: self.group, from: *from, to: *to };
        let slot = self.opening.borrow_mut().entry(at).or_default().clone();
        let load =
            async { Run::open(self.archive, &self.group.object(object), id, *bytes).await.map(Rc::new) };
        let run = cache::get_or_load(&slot, load).await?;
        self.opening.borrow_mut().remove(&at);
        let mut open = self.open.borrow_mut();
        if open.values().map(|run| run.memory_bytes()).sum::<u64>() + run.memory_bytes() > OPEN_BYTES {
            open.clear();
        }
        open.insert(object.clone(), run.clone());
        Ok(run)
    }

    /// Opens run `at` and caches the chunk with the page's last entry up to `point`. Returns `None` if there
    /// is no such chunk, no cache, or an error. The search reports the error later if it needs the chunk.
    async fn prefetch_chunk(&self, at: usize, page: PageId, point: Lsn) -> Option<()> {
        let run = self.run(at).await.ok()?;
        let (cache, chunk) = (self.cache.as_ref()?, run.chunks_for_page(page, point).next_back()?);
        cache.compressed(self.archive, &run, chunk, self.runs_near(&run, page)).await.ok().map(drop)
    }
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `PageHistoryError`")]
pub use self::PageHistoryError as PastError;
#[deprecated(since = "0.3.0", note = "renamed to `VolumeStart`")]
pub use self::VolumeStart as Beginning;
