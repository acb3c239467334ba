//! Reads pages of a volume that another engine writes. It uses the epochs that the writer reported, so it never causes a segment
//! to fence the writer.

use std::rc::Rc;
use std::sync::Arc;

use sextant_meta::promotion::TIER_DEFAULT;
use sextant_meta::{MetaClient, PgInfo, VolumeInfo};
use sextant_node::statement;
use sextant_redo::excerpt::Selection;
use sextant_redo::{AzId, ClusterId, Geometry, Lsn, Page, PageId, VolumeEpoch, VolumeId};
use tokio::sync::{mpsc, oneshot};

use super::PageSource;
use crate::directory::{Instance, MetadataService};
use crate::driver::{Command, Driver, PageRead, ReadPoint, Setup};
use crate::host::{Host, TokioHost};
use crate::past::PointInTimeReader;
use crate::{BoxFuture, Candidacy, FilteredPagesFuture, LAL_BYTES, PageImage, Tuning, VolumeError, images};

/// A handle for reading pages of a volume that another engine writes.
#[derive(Debug, Clone)]
pub struct PageReader {
    commands: mpsc::UnboundedSender<Command>,
    geometry: Geometry,
    identity: (ClusterId, VolumeId),
}

fn setup(
    cluster: ClusterId,
    volume: (VolumeId, String),
    geometry: Geometry,
    origin: Option<Arc<PointInTimeReader>>,
    tuning: Tuning,
) -> Setup {
    let nobody = Instance {
        name: String::new(),
        advertise: String::new(),
        http: String::new(),
        standing: Candidacy::without_writer(TIER_DEFAULT, 0),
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

/// Serves page reads until all handles are dropped.
async fn serve(
    host: Rc<dyn Host>,
    directory: Rc<dyn MetadataService>,
    setup: Setup,
    mut commands: mpsc::UnboundedReceiver<Command>,
) {
    let driver = Driver::new(host, directory, setup);
    driver.serve_reads(&mut commands).await;
    driver.lose(VolumeError::Closed);
}

impl PageReader {
    /// Starts the thread that maintains the connections to storage. It exits when the last clone of the reader is dropped.
    ///
    /// # Errors
    /// [`VolumeError::Protocol`] if the thread cannot be started.
    pub fn start(
        meta: MetaClient,
        cluster: ClusterId,
        volume: VolumeInfo,
    ) -> Result<PageReader, VolumeError> {
        let origin = PointInTimeReader::for_branch(&volume);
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
        Ok(PageReader { commands, geometry, identity: (cluster, id) })
    }

    /// Like `start`, but runs the reader as a task of `host` instead of a thread.
    #[must_use]
    pub fn start_on_host(
        host: &Rc<dyn Host>,
        directory: Rc<dyn MetadataService>,
        cluster: ClusterId,
        volume: (VolumeId, String),
        geometry: Geometry,
        tuning: Tuning,
    ) -> PageReader {
        let (commands, receiver) = mpsc::unbounded_channel();
        let identity = (cluster, volume.0);
        let setup = setup(cluster, volume, geometry, None, tuning);
        host.spawn(Box::pin(serve(Rc::clone(host), directory, setup, receiver)));
        PageReader { commands, geometry, identity }
    }

    /// Reads pages from the copies in `zone`, unless they are slow or behind. With `None`, latency alone decides.
    pub fn prefer_zone(&self, zone: Option<AzId>) {
        // An error only means that the driver has stopped.
        let _ = self.commands.send(Command::PreferZone(zone));
    }

    async fn ask(&self, page: PageId, at: ReadPoint) -> Result<Page, VolumeError> {
        let (reply, answer) = oneshot::channel();
        let wanted = PageRead { page, at: Some(at), statement: statement::current_id() };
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

    fn identity(&self) -> Option<(ClusterId, VolumeId)> {
        Some(self.identity)
    }

    fn follow(&self, epoch: VolumeEpoch, groups: Vec<PgInfo>) {
        // This cannot fail, because the thread outlives this handle.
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
        Box::pin(images::request_pages(
            &self.commands,
            pages,
            Some(ReadPoint { lsn: read_point, required_scl }),
        ))
    }

    fn cut_several(
        &self,
        pages: &[PageId],
        read_point: Lsn,
        required_scl: Lsn,
        selection: &Arc<Selection>,
    ) -> FilteredPagesFuture {
        images::request_filtered_pages(
            &self.commands,
            pages,
            Some(ReadPoint { lsn: read_point, required_scl }),
            selection,
        )
    }
}
