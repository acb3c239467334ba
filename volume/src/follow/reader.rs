//! Reads pages of a volume that another engine writes. It speaks to storage under the epochs that the writer told, so it never makes
//! a segment refuse the writer.

use std::rc::Rc;
use std::sync::Arc;

use sextant_meta::promotion::TIER_DEFAULT;
use sextant_meta::{MetaClient, PgInfo, VolumeInfo};
use sextant_node::statement;
use sextant_redo::excerpt::Selection;
use sextant_redo::{ClusterId, Geometry, Lsn, Page, PageId, VolumeEpoch, VolumeId};
use tokio::sync::{mpsc, oneshot};

use super::PageSource;
use crate::directory::{Directory, Instance};
use crate::driver::{Command, Driver, PageRead, ReadPoint, Setup};
use crate::host::{Host, TokioHost};
use crate::past::Past;
use crate::{BoxFuture, Candidacy, Excerpts, LAL_BYTES, PageImage, Tuning, VolumeError, images};

/// See the module.
#[derive(Debug, Clone)]
pub struct PageReader {
    commands: mpsc::UnboundedSender<Command>,
    geometry: Geometry,
}

fn setup(
    cluster: ClusterId,
    volume: (VolumeId, String),
    geometry: Geometry,
    origin: Option<Arc<Past>>,
    tuning: Tuning,
) -> Setup {
    let nobody = Instance {
        name: String::new(),
        advertise: String::new(),
        http: String::new(),
        standing: Candidacy::waiting(TIER_DEFAULT, 0),
    };
    let (volume, name) = volume;
    Setup {
        cluster,
        volume,
        name,
        geometry,
        instance: nobody,
        lal: LAL_BYTES,
        reach: Lsn::ZERO,
        tuning,
        reads_only: true,
        origin,
    }
}

/// Reads pages until nobody can ask any more.
async fn serve(
    host: Rc<dyn Host>,
    directory: Rc<dyn Directory>,
    setup: Setup,
    mut commands: mpsc::UnboundedReceiver<Command>,
) {
    let driver = Driver::new(host, directory, setup);
    driver.serve_reads(&mut commands).await;
    driver.lose(VolumeError::Closed);
}

impl PageReader {
    /// Starts the thread that keeps the connections to storage. It ends when the last clone of this is dropped.
    ///
    /// # Errors
    /// [`VolumeError::Protocol`] when there is no thread to be had.
    pub fn start(
        meta: MetaClient,
        cluster: ClusterId,
        volume: VolumeInfo,
    ) -> Result<PageReader, VolumeError> {
        let origin = Past::of_branch(&volume);
        let VolumeInfo { id, name, geometry, .. } = volume;
        let (commands, receiver) = mpsc::unbounded_channel();
        let setup = setup(cluster, (id, name), geometry, origin, Tuning::default());
        let start = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            std::thread::Builder::new().name("volume-reader".to_owned()).spawn(move || {
                let local = tokio::task::LocalSet::new();
                local.block_on(&runtime, serve(Rc::new(TokioHost), Rc::new(meta), setup, receiver));
            })
        };
        start().map_err(|error| {
            VolumeError::Protocol(format!("the thread that reads pages could not be started: {error}"))
        })?;
        Ok(PageReader { commands, geometry })
    }

    /// The same as a task of `host`.
    #[must_use]
    pub fn on(
        host: &Rc<dyn Host>,
        directory: Rc<dyn Directory>,
        cluster: ClusterId,
        volume: (VolumeId, String),
        geometry: Geometry,
        tuning: Tuning,
    ) -> PageReader {
        let (commands, receiver) = mpsc::unbounded_channel();
        let setup = setup(cluster, volume, geometry, None, tuning);
        host.spawn(Box::pin(serve(Rc::clone(host), directory, setup, receiver)));
        PageReader { commands, geometry }
    }

    async fn ask(&self, page: PageId, at: ReadPoint) -> Result<Page, VolumeError> {
        let (reply, answer) = oneshot::channel();
        let wanted = PageRead { page, at: Some(at), statement: statement::current() };
        if self.commands.send(Command::Read { wanted, reply }).is_ok()
            && let Ok(answer) = answer.await
        {
            return answer;
        }
        Err(VolumeError::Closed)
    }
}

impl PageSource for PageReader {
    fn geometry(&self) -> Geometry {
        self.geometry
    }

    fn follow(&self, epoch: VolumeEpoch, groups: Vec<PgInfo>) {
        // The thread ends after this only.
        let _ = self.commands.send(Command::Follow { epoch, groups });
    }

    fn read(
        &self,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.ask(page, ReadPoint { lsn: read_point, required_scl }))
    }

    fn read_several(
        &self,
        pages: &[PageId],
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(images::ask(&self.commands, pages, Some(ReadPoint { lsn: read_point, required_scl })))
    }

    fn cut_several(
        &self,
        pages: &[PageId],
        read_point: Lsn,
        required_scl: Lsn,
        selection: &Arc<Selection>,
    ) -> Excerpts {
        images::ask_excerpts(
            &self.commands,
            pages,
            Some(ReadPoint { lsn: read_point, required_scl }),
            selection,
        )
    }
}
