//! Pages of the past, from an archive: what a branch has not written itself, and what sessions see that look back.
//!
//! | module | idea |
//! | --- | --- |
//! | `archived` | a volume, read from its archive, and from its origin's where it needs that |
//! | `copied` | what a copy of the volume in another region takes |
//! | `point` | which point of which volume a name and a time mean |
//! | `catch_up` | waits until the archive has what a volume has now |
//! | `settle` | finds the durable point without opening the volume |
//! | `nodes` | asks storage nodes for both |
//! | `store` | a volume that stands still at a point: nothing can be written |
//!
//! The archive is read on a thread of its own, which is started when the first page is asked for. Reading unpacks chunks of log, and an
//! archive may be slow: neither is for a thread that others wait for.

mod archived;
mod catch_up;
mod copied;
mod nodes;
mod point;
mod settle;
mod store;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sextant_history::archive::Archive;
use sextant_meta::{PgInfo, VolumeInfo};
use sextant_redo::{Copying, Geometry, Lsn, Origin, Page, PageId, VolumeEpoch};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::follow::PageSource;
use crate::host::Host;
use crate::{BoxFuture, VolumeError};

pub use catch_up::{Live, settle_unwritten};
pub use copied::{log_behind, pages_as_of, read_log, read_pages};
pub use point::{
    Located, PointError, VolumeHistoryError, locate, locate_live, now_micros, point_at, wait_for,
};
pub use store::standing_still;

/// How long a page may take. Others than the one that is missing are not held up.
const PATIENCE: Duration = Duration::from_secs(10);

/// Gives the archive that an origin names.
pub type Archives = Rc<dyn Fn(&str) -> Rc<dyn Archive>>;

/// Somebody waits for a page.
pub(super) struct Wanted {
    page: PageId,
    reply: oneshot::Sender<Result<Page, String>>,
}

/// Where the pages of the past are.
enum Pages {
    /// In the archive. To the thread that reads it, once there is one.
    Archived(Mutex<Option<mpsc::UnboundedSender<Wanted>>>),
    /// In the archive. To the task that reads it.
    Beside(mpsc::UnboundedSender<Wanted>),
}

/// The pages of a volume as of a point.
pub struct Past {
    origin: Origin,
    geometry: Geometry,
    pages: Pages,
}

impl std::fmt::Debug for Past {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Past({:?})", self.origin)
    }
}

impl Past {
    /// Those of the volume that `origin` names, as of its point. Nothing is read yet.
    #[must_use]
    pub fn new(origin: Origin, geometry: Geometry) -> Arc<Past> {
        Arc::new(Past { origin, geometry, pages: Pages::Archived(Mutex::default()) })
    }

    /// The same, read by a task of `host` and without a time limit: in a simulator, which has no threads.
    #[must_use]
    pub fn beside(origin: Origin, geometry: Geometry, host: &Rc<dyn Host>, archives: &Archives) -> Arc<Past> {
        let (task, mut wanted) = mpsc::unbounded_channel();
        let (of, on, archives) = (origin.clone(), Rc::clone(host), Rc::clone(archives));
        host.spawn(Box::pin(async move {
            let archive = archives(&of.archive);
            let before = |origin, geometry| Past::beside(origin, geometry, &on, &archives);
            while archived::answer(&of, &*archive, &before, &mut wanted).await.is_err() {}
        }));
        Arc::new(Past { origin, geometry, pages: Pages::Beside(task) })
    }

    /// Those that a volume may have from its origin alone; `None` if it has every page itself.
    #[must_use]
    pub fn of_branch(volume: &VolumeInfo) -> Option<Arc<Past>> {
        let origin = volume.origin.clone().filter(|origin| origin.copying != Copying::Done)?;
        Some(Past::new(origin, volume.geometry))
    }

    /// The point.
    #[must_use]
    pub fn point(&self) -> Lsn {
        self.origin.lsn
    }

    /// Whether the volume that began there is to get all of these pages itself.
    #[must_use]
    pub fn is_copied(&self) -> bool {
        self.origin.copying == Copying::All
    }

    /// The page, sealed; the zero page if it was never written up to the point.
    ///
    /// # Errors
    /// [`VolumeError::NoOrigin`] when the archive does not give it in time.
    pub async fn page(&self, page: PageId) -> Result<Page, VolumeError> {
        let fail = |why: String| VolumeError::NoOrigin { page, archive: self.origin.archive.clone(), why };
        let (reply, answer) = oneshot::channel();
        let answer = match &self.pages {
            Pages::Archived(thread) => {
                self.ask(thread, Wanted { page, reply }).map_err(|error| fail(error.to_string()))?;
                timeout(PATIENCE, answer).await
            }
            Pages::Beside(task) => {
                // Without the task no answer comes, which says it.
                let _ = task.send(Wanted { page, reply });
                Ok(answer.await)
            }
        };
        match answer {
            Ok(Ok(answer)) => answer.map_err(fail),
            Ok(Err(_)) => Err(fail("the thread that reads it has ended".to_owned())),
            Err(_) => Err(fail(format!("no answer within {PATIENCE:?}"))),
        }
    }

    fn ask(
        &self,
        thread: &Mutex<Option<mpsc::UnboundedSender<Wanted>>>,
        wanted: Wanted,
    ) -> std::io::Result<()> {
        let mut thread = thread.lock();
        let wanted = match thread.as_ref() {
            None => wanted,
            Some(running) => match running.send(wanted) {
                Ok(()) => return Ok(()),
                // It ended, and another one is tried.
                Err(unsent) => unsent.0,
            },
        };
        let (sender, receiver) = mpsc::unbounded_channel();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let origin = self.origin.clone();
        std::thread::Builder::new()
            .name("past".to_owned())
            .spawn(move || runtime.block_on(archived::serve(origin, receiver)))?;
        // The thread has the other end.
        let _ = sender.send(wanted);
        *thread = Some(sender);
        Ok(())
    }
}

impl PageSource for Past {
    fn geometry(&self) -> Geometry {
        self.geometry
    }

    fn follow(&self, _: VolumeEpoch, _: Vec<PgInfo>) {}

    fn read(&self, page: PageId, _: Lsn, _: Lsn) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.page(page))
    }
}
