//! Reads past page versions from an archive, for the pages that a branch has not written itself and for time-travel queries.
//!
//! | module | purpose |
//! | --- | --- |
//! | `archived` | reads a volume's pages from its archive and, where needed, its origin's |
//! | `copied` | the archive reads of a follower in another region |
//! | `origin_reference` | ends a full copy's reference to its origin's archive |
//! | `point` | resolves a name and a time to a volume and an LSN |
//! | `catch_up` | waits until the archive has a volume's current log |
//! | `fork` | notices that the archive has another history than the copies |
//! | `settle` | finds the VDL without opening the volume |
//! | `nodes` | the storage node requests of `catch_up` and `settle` |
//! | [`salvage`] | rebuilds a volume that has lost its read quorum |
//! | `store` | a read-only volume frozen at an LSN |
//!
//! The archive is read on a dedicated thread, started at the first page request. Decompressing log and waiting for a slow archive
//! must not block a shared thread.

mod archived;
mod catch_up;
mod copied;
mod fork;
mod nodes;
mod origin_reference;
mod point;
pub mod salvage;
mod settle;
mod store;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sextant_history::archive::Archive;
use sextant_meta::{PgInfo, VolumeInfo};
use sextant_redo::{BranchCopyMode, Geometry, Lsn, Origin, Page, PageId, VolumeEpoch};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::follow::PageSource;
use crate::host::Host;
use crate::{BoxFuture, VolumeError};

pub use catch_up::{LiveCluster, send_vdl_without_writer};
pub use copied::{has_later_timeline, log_after, pages_as_of, read_log, read_pages};
pub use origin_reference::{
    OriginNeed, follower_branch, live_volumes, update_origin_reference, update_origin_reference_for_engine,
};
pub use point::{
    PointError, RecoveryTarget, VolumeHistoryError, now_micros, restore_point_at_lsn, restore_point_at_time,
    restore_point_for_engine, restore_point_of_live_volume, wait_until, wait_until_by,
};
pub use sextant_history::timeline::is_same_cluster;
pub use store::point_in_time_store;

/// The timeout for reading one page. A slow page does not delay other pages.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// A function that returns the archive with the given name.
pub type ArchiveResolver = Rc<dyn Fn(&str) -> Rc<dyn Archive>>;

/// A pending request for an archived page.
pub(super) struct ArchivedPageRequest {
    page: PageId,
    reply: oneshot::Sender<Result<Page, String>>,
}

/// The channel to the reader of archived pages.
enum Pages {
    /// The channel to a dedicated reader thread, once that is started.
    Archived(Mutex<Option<mpsc::UnboundedSender<ArchivedPageRequest>>>),
    /// The channel to a reader task on the host.
    Beside(mpsc::UnboundedSender<ArchivedPageRequest>),
}

/// A reader for a volume's archived pages as of one LSN.
pub struct PointInTimeReader {
    origin: Origin,
    geometry: Geometry,
    pages: Pages,
}

impl std::fmt::Debug for PointInTimeReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Past({:?})", self.origin)
    }
}

impl PointInTimeReader {
    /// Creates a reader for the volume and LSN that `origin` names. Nothing is read yet.
    #[must_use]
    pub fn new(origin: Origin, geometry: Geometry) -> Arc<PointInTimeReader> {
        Arc::new(PointInTimeReader { origin, geometry, pages: Pages::Archived(Mutex::default()) })
    }

    /// Like `new`, but reads in a task of `host` and without a timeout. This is for the simulator, which has no threads.
    #[must_use]
    pub fn on_host(
        origin: Origin,
        geometry: Geometry,
        host: &Rc<dyn Host>,
        archives: &ArchiveResolver,
    ) -> Arc<PointInTimeReader> {
        let (task, mut wanted) = mpsc::unbounded_channel();
        let (of, on, archives) = (origin.clone(), Rc::clone(host), Rc::clone(archives));
        host.spawn(Box::pin(async move {
            let archive = archives(&of.archive);
            let before = |origin, geometry| PointInTimeReader::on_host(origin, geometry, &on, &archives);
            while archived::serve_requests(&of, &*archive, &before, &mut wanted).await.is_err() {}
        }));
        Arc::new(PointInTimeReader { origin, geometry, pages: Pages::Beside(task) })
    }

    /// Returns a reader for the pages that a branch has only in its origin, or `None` if the volume has all its pages.
    #[must_use]
    pub fn for_branch(volume: &VolumeInfo) -> Option<Arc<PointInTimeReader>> {
        let origin = volume.origin.clone().filter(|origin| origin.copying != BranchCopyMode::Done)?;
        Some(PointInTimeReader::new(origin, volume.geometry))
    }

    /// Returns the LSN as of which pages are read.
    #[must_use]
    pub fn point(&self) -> Lsn {
        self.origin.lsn
    }

    /// Whether the branch that uses this reader must copy all of its origin's pages, instead of copying on
    /// write.
    #[must_use]
    pub fn needs_full_copy(&self) -> bool {
        self.origin.copying == BranchCopyMode::All
    }

    /// Returns the page with a valid checksum, or the zero page if it had not been written by this LSN.
    ///
    /// # Errors
    /// [`VolumeError::NoOrigin`] if the archive does not return the page in time.
    pub async fn read_page(&self, page: PageId) -> Result<Page, VolumeError> {
        let fail = |why: String| VolumeError::NoOrigin { page, archive: self.origin.archive.clone(), why };
        let (reply, answer) = oneshot::channel();
        let answer = match &self.pages {
            Pages::Archived(thread) => {
                self.ask(thread, ArchivedPageRequest { page, reply })
                    .map_err(|error| fail(error.to_string()))?;
                timeout(READ_TIMEOUT, answer).await
            }
            Pages::Beside(task) => {
                // If the task has ended, the dropped reply channel reports the error.
                let _ = task.send(ArchivedPageRequest { page, reply });
                Ok(answer.await)
            }
        };
        match answer {
            Ok(Ok(answer)) => answer.map_err(fail),
            Ok(Err(_)) => Err(fail("the archive reader thread has exited".to_owned())),
            Err(_) => Err(fail(format!("no answer within {READ_TIMEOUT:?}"))),
        }
    }

    fn ask(
        &self,
        thread: &Mutex<Option<mpsc::UnboundedSender<ArchivedPageRequest>>>,
        wanted: ArchivedPageRequest,
    ) -> std::io::Result<()> {
        let mut thread = thread.lock();
        let wanted = match thread.as_ref() {
            None => wanted,
            Some(running) => match running.send(wanted) {
                Ok(()) => return Ok(()),
                // The thread has exited, so start another one.
                Err(unsent) => unsent.0,
            },
        };
        let (sender, receiver) = mpsc::unbounded_channel();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let origin = self.origin.clone();
        std::thread::Builder::new()
            .name("past".to_owned())
            .spawn(move || runtime.block_on(archived::serve(origin, receiver)))?;
        // This cannot fail, because the new thread owns the receiver.
        let _ = sender.send(wanted);
        *thread = Some(sender);
        Ok(())
    }
}

impl PageSource for PointInTimeReader {
    fn geometry(&self) -> Geometry {
        self.geometry
    }

    fn follow(&self, _: VolumeEpoch, _: Vec<PgInfo>) {}

    fn read(&self, page: PageId, _: Lsn, _: Lsn) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.read_page(page))
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ArchiveResolver`")]
pub use self::ArchiveResolver as Archives;
#[deprecated(since = "0.3.0", note = "renamed to `PointInTimeReader`")]
pub use self::PointInTimeReader as Past;
#[deprecated(since = "0.3.0", note = "renamed to `log_after`")]
pub use self::log_after as log_behind;
#[allow(deprecated)]
pub use self::point::point_at;
#[deprecated(since = "0.3.0", note = "renamed to `point_in_time_store`")]
pub use self::point_in_time_store as standing_still;
