//! A page as of any point, made of a group's runs alone.
//!
//! From the run that has the point down to the first image, or to the page's first record, then forward by
//! [`sextant_redo::apply()`], which refuses a record that does not follow. What must hold:
//!
//! - Runs are followed as long as each begins where the one below it ended, never across a gap.
//! - A page of which nothing is found is the zero page only if nothing can be missing: down to where the volume began, or
//!   through a whole sweep that was complete at the point. In a branch it is the origin's page then.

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
pub use error::PastError;
pub use scan::Scan;

use crate::archive::Archive;
use crate::list::{List, RunInfo};
use crate::name::Group;
use crate::run::{ReadError, Run, RunId};

/// Runs that are opened at once, at most, when a page is looked for further and further down.
const AHEAD: usize = 16;
/// Chunks that are read at once, at most, when an image is looked for in a run: about 1 MiB.
const CHUNKS: usize = 16;
/// Memory for tables of open runs.
const OPEN_BYTES: u64 = 64 * 1024 * 1024;

/// Where the log of a volume begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Beginning {
    /// At LSN 0: all pages were zero.
    Empty,
    /// At this point of its origin: pages were as the origin had them.
    Branch(Lsn),
}

impl Beginning {
    fn lsn(self) -> Lsn {
        match self {
            Beginning::Empty => Lsn::ZERO,
            Beginning::Branch(point) => point,
        }
    }
}

/// What the records of a page begin from where there is no image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ground {
    Zero,
    Origin,
}

/// A page as of a point.
#[derive(Debug, Clone)]
pub enum PastPage {
    /// Here it is, sealed.
    Whole(Page),
    /// The branch has these records of it, or none; what they begin from is the origin's page as of the branch's
    /// beginning, with which [`PageChain::build`] makes it.
    OnOrigin(PageChain),
}

type OpeningRun = Rc<Mutex<Option<Rc<Run>>>>;

/// The history of a group, as a list has it.
pub struct GroupHistory<'a> {
    archive: &'a dyn Archive,
    group: Group,
    list: List,
    beginning: Beginning,
    open: RefCell<BTreeMap<String, Rc<Run>>>,
    /// Runs that are being opened, for others who want them meanwhile.
    opening: RefCell<BTreeMap<usize, OpeningRun>>,
    cache: Option<Rc<ChunkCache>>,
}

impl std::fmt::Debug for GroupHistory<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GroupHistory({} with {} runs)", self.group, self.list.runs.len())
    }
}

impl<'a> GroupHistory<'a> {
    /// Reads by this list. Runs that it names may be deleted an hour after the next list: see [`PastError::is_stale`].
    #[must_use]
    pub fn new(archive: &'a dyn Archive, group: Group, list: List, beginning: Beginning) -> Self {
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

    /// Has pages read through a cache from now on.
    pub(crate) fn use_cache(&mut self, cache: Rc<ChunkCache>) {
        self.cache = Some(cache);
    }

    /// The list.
    #[must_use]
    pub fn list(&self) -> &List {
        &self.list
    }

    pub(crate) fn archive(&self) -> &'a dyn Archive {
        self.archive
    }

    pub(crate) fn group(&self) -> Group {
        self.group
    }

    /// Which group it is.
    pub(crate) fn pg(&self) -> PgId {
        self.group.segment.pg
    }

    /// A page as of `point`. `last` is the group's last record at or below the point, as a read quorum knows it; who
    /// knows that the whole volume is archived up to the point gives the lower of point and archived point.
    pub async fn page(&self, page: PageId, point: Lsn, last: Lsn) -> Result<PastPage, PastError> {
        let runs = self.runs_at(page, point, last)?;
        let mut chain = PageChain::new(page, point);
        for at in runs.clone().rev() {
            self.open_from(at, runs.clone()).await;
            self.follow(&mut chain, at, page, point).await?;
            if chain.is_grounded() {
                return self.build(chain, page, point, at).map(PastPage::Whole);
            }
            self.joined(at, &runs, page, point)?;
        }
        match self.ground(&runs, page, point, last)? {
            Ground::Origin => Ok(PastPage::OnOrigin(chain)),
            Ground::Zero if chain.is_empty() => {
                self.build(chain, page, point, runs.start).map(PastPage::Whole)
            }
            Ground::Zero => Err(PastError::NoImage { page, point }),
        }
    }

    /// Fails if not every page can be had as of `point`, up to which the whole volume is archived.
    pub fn check(&self, point: Lsn) -> Result<(), PastError> {
        // What is missing is missing for every page: the first one stands for them in errors.
        let (page, last) = (PageId(0), point.min(self.list.archived));
        let runs = self.runs_at(page, point, last)?;
        runs.clone().try_for_each(|at| self.joined(at, &runs, page, point))?;
        self.ground(&runs, page, point, last).map(drop)
    }

    /// A page that no group of the volume has.
    pub(crate) fn unwritten(&self, page: PageId, point: Lsn) -> PastPage {
        match self.beginning {
            Beginning::Empty => PastPage::Whole(Page::zero()),
            Beginning::Branch(_) => PastPage::OnOrigin(PageChain::new(page, point)),
        }
    }

    /// Fails if run `at`, unless it is the first of `runs`, does not begin where the one below it ended.
    fn joined(&self, at: usize, runs: &Range<usize>, page: PageId, point: Lsn) -> Result<(), PastError> {
        let below = at.checked_sub(1).map(|below| self.list.runs[below].to);
        if at > runs.start && below != Some(self.list.runs[at].from) {
            return Err(self.gap(page, point, below, at));
        }
        Ok(())
    }

    /// What a page was of which `runs`, all that matter, have neither an image nor the first record.
    fn ground(&self, runs: &Range<usize>, page: PageId, point: Lsn, last: Lsn) -> Result<Ground, PastError> {
        let reached = self.list.runs.get(runs.start).filter(|_| !runs.is_empty()).map(|run| run.from);
        let sweep = self.list.sweep_at(point);
        let is_swept = sweep.is_some_and(|sweep| reached.is_some_and(|reached| reached <= sweep.from));
        // Without any run the group has no record up to the point.
        if !is_swept && reached.unwrap_or(last) > self.beginning.lsn() {
            let below = runs.start.checked_sub(1).map(|below| self.list.runs[below].to);
            return Err(self.gap(page, point, below, runs.start));
        }
        Ok(match self.beginning {
            Beginning::Empty => Ground::Zero,
            Beginning::Branch(_) => Ground::Origin,
        })
    }

    /// The runs that a page as of the point can need: from the newest sweep, or the first run, up to the last record.
    fn runs_at(&self, page: PageId, point: Lsn, last: Lsn) -> Result<Range<usize>, PastError> {
        let runs = &self.list.runs;
        if last > self.list.archived {
            return Err(PastError::NotArchived { page, point, last, archived: self.list.archived });
        }
        let sweep = self.list.sweep_at(point);
        let upto = sweep.map_or(last, |sweep| sweep.to.max(last));
        let end = runs.partition_point(|run| run.serves(upto));
        if end > 0 && runs[end - 1].to < upto {
            return Err(self.gap(page, point, Some(runs[end - 1].to), end));
        }
        let start = sweep.map_or(0, |sweep| runs.partition_point(|run| !sweep.reaches(run)).min(end));
        Ok(start..end)
    }

    /// What is missing below run `at`.
    fn gap(&self, page: PageId, point: Lsn, below: Option<Lsn>, at: usize) -> PastError {
        let to = self.list.runs.get(at).map_or(self.list.archived, |run| run.from);
        match below {
            Some(from) => PastError::Gap { page, point, from, to },
            None => PastError::BeforeHistory { page, point, first: to },
        }
    }

    /// Takes what run `at` has of the page up to the point, from its end down to an image.
    async fn follow(
        &self,
        chain: &mut PageChain,
        at: usize,
        page: PageId,
        point: Lsn,
    ) -> Result<(), PastError> {
        let run = self.run(at).await.map_err(|source| PastError::Read { page, point, source })?;
        let (chunks, mut span) = (run.chunks_of(page, point), 1);
        let mut end = chunks.end;
        while end > chunks.start && !chain.is_grounded() {
            let start =
                if self.cache.is_some() { end - 1 } else { end.saturating_sub(span).max(chunks.start) };
            let entries = match &self.cache {
                Some(cache) => cache.entries(self.archive, &run, start, self.list.runs.len()).await,
                None => run.entries(self.archive, start..end).await.map(Into::into),
            };
            let entries = entries.map_err(|source| PastError::Read { page, point, source })?;
            let broken = |source| self.broken(page, point, at, source);
            chain.take(&entries).map_err(broken)?;
            (end, span) = (start, (span * 2).min(CHUNKS));
        }
        Ok(())
    }

    fn build(&self, chain: PageChain, page: PageId, point: Lsn, at: usize) -> Result<Page, PastError> {
        chain.build(Page::zero()).map_err(|source| self.broken(page, point, at, source))
    }

    fn broken(&self, page: PageId, point: Lsn, at: usize, source: ChainError) -> PastError {
        let object = self.list.runs.get(at).map(|run| self.group.object(&run.object)).unwrap_or_default();
        PastError::Broken { page, point, object, source }
    }

    /// Opens a run, or gives the open one.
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
        if open.values().map(|run| run.memory()).sum::<u64>() + run.memory() > OPEN_BYTES {
            open.clear();
        }
        open.insert(object.clone(), run.clone());
        Ok(run)
    }

    /// Where run `at` is not open yet, opens it and some below it at once: the more, the further down the search is. What
    /// fails here is tried again if it is needed, and says so then.
    async fn open_from(&self, at: usize, runs: Range<usize>) {
        if !self.open.borrow().contains_key(&self.list.runs[at].object) {
            let ahead = (runs.end - at).min(AHEAD);
            join_all((at.saturating_sub(ahead - 1).max(runs.start)..=at).map(|at| self.run(at))).await;
        }
    }
}

#[cfg(test)]
mod tests;
