//! Reads a volume's pages as of an LSN from its archive. A page that a branch had not logged in full by then is built from its
//! origin's page plus the branch's changes. The origin's archive is read only for pages that the branch has never logged, so it
//! may be deleted once the branch has all pages.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use sextant_history::archive::{Archive, open as open_archive};
use sextant_history::catalog::read_entry;
use sextant_history::page::{PageChain, PageHistoryError, PastPage};
use sextant_history::volume::VolumeHistory;
use sextant_redo::{BranchCopyMode, Geometry, Lsn, Origin, Page, PageId, page};
use tokio::sync::mpsc;

use super::{ArchivedPageRequest, PointInTimeReader};

/// The maximum number of concurrent page reads.
const AT_ONCE: usize = 32;
/// The readahead in an archive run when single pages are read, in bytes.
pub(super) const READAHEAD: u64 = 256 << 10;
/// The readahead for a volume that copies all pages of its origin, in bytes.
const READAHEAD_ALL: u64 = 2 << 20;

/// A function that returns the page reader for a branch's origin.
type Before<'a> = &'a dyn Fn(Origin, Geometry) -> Arc<PointInTimeReader>;

struct Archived<'a> {
    origin: &'a Origin,
    archive: &'a dyn Archive,
    /// The volume's archived history, as of the newest lists of archive runs.
    history: RefCell<Rc<VolumeHistory<'a>>>,
    /// The page reader for the volume's origin, if it is a branch.
    before: Option<Arc<PointInTimeReader>>,
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// Serves page requests until all senders are dropped. If the history cannot be opened, fails all waiting requests and returns,
/// and the next request starts a new thread.
pub(super) async fn serve(origin: Origin, mut wanted: mpsc::UnboundedReceiver<ArchivedPageRequest>) {
    let served = match open_archive(&origin.archive) {
        Ok(archive) => serve_requests(&origin, &archive, &PointInTimeReader::new, &mut wanted).await,
        Err(error) => Err(text(error)),
    };
    if let Err(why) = served {
        refuse(wanted, &why);
    }
}

/// Opens the history at the first request and serves requests until all senders are dropped. If opening fails, that first request
/// gets the error.
pub(super) async fn serve_requests(
    origin: &Origin,
    archive: &dyn Archive,
    before: Before<'_>,
    wanted: &mut mpsc::UnboundedReceiver<ArchivedPageRequest>,
) -> Result<(), String> {
    let Some(first) = wanted.recv().await else { return Ok(()) };
    // Send errors are ignored here and below, because the requester may have stopped waiting.
    let archived = &match Archived::open(origin, archive, before).await {
        Ok(archived) => archived,
        Err(why) => {
            let _ = first.reply.send(Err(why.clone()));
            return Err(why);
        }
    };
    let read = |ArchivedPageRequest { page, reply }| async move {
        if !reply.is_closed() {
            drop(reply.send(archived.page(page).await));
        }
    };
    let mut reading = FuturesUnordered::new();
    reading.push(read(first));
    loop {
        tokio::select! {
            biased;
            Some(()) = reading.next() => {}
            next = wanted.recv(), if reading.len() < AT_ONCE => {
                let Some(next) = next else { return Ok(()) };
                reading.push(read(next));
            }
        }
    }
}

fn refuse(mut wanted: mpsc::UnboundedReceiver<ArchivedPageRequest>, why: &str) {
    wanted.close();
    while let Ok(ArchivedPageRequest { reply, .. }) = wanted.try_recv() {
        let _ = reply.send(Err(why.to_owned()));
    }
}

async fn open<'a>(origin: &Origin, archive: &'a dyn Archive) -> Result<Rc<VolumeHistory<'a>>, String> {
    let history =
        VolumeHistory::open_for_pages(archive, (origin.cluster, origin.volume)).await.map_err(text)?;
    Ok(Rc::new(history.with_readahead(if origin.copying == BranchCopyMode::All {
        READAHEAD_ALL
    } else {
        READAHEAD
    })))
}

impl<'a> Archived<'a> {
    async fn open(
        origin: &'a Origin,
        archive: &'a dyn Archive,
        before: Before<'_>,
    ) -> Result<Archived<'a>, String> {
        let history = open(origin, archive).await?;
        let about = history.description();
        let mut earlier = about.origin.clone();
        // The origin may be recorded under an old archive address. If this archive contains the origin, read
        // it from here.
        if let Some(earlier) = earlier.as_mut().filter(|earlier| earlier.archive != origin.archive) {
            let of = (earlier.cluster, earlier.volume);
            if of != (origin.cluster, origin.volume) && matches!(read_entry(archive, of).await, Ok(Some(_))) {
                earlier.archive.clone_from(&origin.archive);
            }
        }
        let before = earlier.map(|origin| before(origin, about.geometry));
        Ok(Archived { origin, archive, history: RefCell::new(history), before })
    }

    async fn page(&self, page: PageId) -> Result<Page, String> {
        let history = Rc::clone(&self.history.borrow());
        let found = match history.reconstruct_page(page, self.origin.lsn).await {
            // Archive runs were merged since their lists were read, so reopen the history.
            Err(error) if error.is_run_list_stale() => {
                let history = open(self.origin, self.archive).await?;
                self.history.replace(Rc::clone(&history));
                history.reconstruct_page(page, self.origin.lsn).await
            }
            found => found,
        };
        let mut whole = match found.map_err(text)? {
            PastPage::Whole(whole) if whole.lsn() > Lsn::ZERO => return Ok(whole),
            PastPage::Whole(whole) => whole,
            PastPage::OnOrigin(changes) => {
                let ground = if changes.is_empty() {
                    self.unchanged_page(page).await?
                } else {
                    self.page_of_origin(page).await?
                };
                if changes.is_empty() { ground } else { self.build(page, changes, ground)? }
            }
        };
        page::set_checksum(&mut whole.0);
        Ok(whole)
    }

    /// Reads a page that the branch had not logged by the point, from its later log or else from its origin.
    async fn unchanged_page(&self, page: PageId) -> Result<Page, String> {
        let history = Rc::clone(&self.history.borrow());
        let failure = match history.own_copy_of_origin_page(page, self.origin.lsn).await {
            Ok(Some(own)) => return Ok(own),
            Ok(None) => match self.page_of_origin(page).await {
                Ok(found) => return Ok(found),
                Err(failure) => failure,
            },
            Err(error) if error.is_run_list_stale() => text(error),
            Err(error) => return Err(text(error)),
        };
        // Since the lists were read, the branch may have finished its copy and released its origin.
        let history = open(self.origin, self.archive).await?;
        self.history.replace(Rc::clone(&history));
        match history.own_copy_of_origin_page(page, self.origin.lsn).await.map_err(text)? {
            Some(own) => Ok(own),
            None => self.page_of_origin(page).await.map_err(|_| failure),
        }
    }

    async fn page_of_origin(&self, page: PageId) -> Result<Page, String> {
        match &self.before {
            Some(before) => before.read_page(page).await.map_err(text),
            None => Ok(Page::zero()),
        }
    }

    fn build(&self, page: PageId, changes: PageChain, ground: Page) -> Result<Page, String> {
        let point = self.origin.lsn;
        changes.build(ground).map_err(|source| text(PageHistoryError::Unfit { page, point, source }))
    }
}
