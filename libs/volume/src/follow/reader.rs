//! Reads pages of a volume that another engine writes. It uses the epochs that the writer reported, so it never causes a segment
//! to fence the writer.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use sextant_meta::{MetaClient, PgInfo, VolumeInfo};
use sextant_redo::excerpt::Selection;
use sextant_redo::{AzId, ClusterId, Geometry, Lsn, Page, PageId, PgId, VolumeEpoch, VolumeId};

use super::PageSource;
use crate::directory::MetadataService;
use crate::host::{Host, TokioHost};
use crate::past::PointInTimeReader;
use crate::reads::{GroupRoute, LogRead, NodeRoute, ReadPoint, ReadSetup, Reads};
use crate::{BoxFuture, FilteredPagesFuture, PageImage, Tuning, VolumeError, images};

/// A handle for reading pages of a volume that another engine writes.
#[derive(Debug, Clone)]
pub struct PageReader {
    reads: Reads,
}

fn setup(cluster: ClusterId, volume: VolumeId, geometry: Geometry, tuning: Tuning) -> ReadSetup {
    ReadSetup { cluster, volume, geometry, tuning, origin: None, lost: Arc::default(), refusals: None }
}

impl PageReader {
    /// Starts the threads that maintain the connections to storage. They exit when the last clone of the reader is dropped.
    ///
    /// # Errors
    /// [`VolumeError::Protocol`] if a thread cannot be started.
    pub fn start(
        _meta: MetaClient,
        cluster: ClusterId,
        volume: VolumeInfo,
    ) -> Result<PageReader, VolumeError> {
        let origin = PointInTimeReader::for_branch(&volume);
        let setup = ReadSetup { origin, ..setup(cluster, volume.id, volume.geometry, Tuning::default()) };
        Ok(PageReader { reads: Reads::on_threads(setup, TokioHost.read_threads())? })
    }

    /// Like `start`, but runs the reader as a task of `host` instead of a thread.
    #[must_use]
    pub fn start_on_host(
        host: &Rc<dyn Host>,
        _directory: Rc<dyn MetadataService>,
        cluster: ClusterId,
        volume: (VolumeId, String),
        geometry: Geometry,
        tuning: Tuning,
    ) -> PageReader {
        PageReader { reads: Reads::on_host(setup(cluster, volume.0, geometry, tuning), host) }
    }

    /// Reads pages from the copies in `zone`, unless they are slow or behind. With `None`, latency alone decides.
    pub fn prefer_zone(&self, zone: Option<AzId>) {
        self.reads.routes.write().zone = zone;
    }
}

impl PageSource for PageReader {
    fn geometry(&self) -> Geometry {
        self.reads.setup.geometry
    }

    fn identity(&self) -> Option<(ClusterId, VolumeId)> {
        Some((self.reads.setup.cluster, self.reads.setup.volume))
    }

    fn follow(&self, epoch: VolumeEpoch, groups: Vec<PgInfo>) {
        let (mut nodes, mut known) = (BTreeMap::new(), Vec::with_capacity(groups.len()));
        for group in &groups {
            let mut route = GroupRoute { membership: group.membership, ..GroupRoute::default() };
            for member in group.members.iter().filter(|member| member.kind.is_full()) {
                let (id, az, addr) = (member.node, member.az, member.addr);
                nodes.entry(id).or_insert_with(|| NodeRoute { id, az, addr, latency_us: Arc::default() });
                route.copies.push((id, Lsn::MAX));
            }
            known.push(route);
        }
        self.reads.set_nodes(&nodes.into_values().collect::<Vec<_>>());
        let mut routes = self.reads.routes.write();
        (routes.epoch, routes.groups) = (epoch, known);
    }

    fn read_log(
        &self,
        pg: PgId,
        after: Lsn,
        up_to: Lsn,
        max_bytes: u32,
    ) -> BoxFuture<'_, Result<Option<Bytes>, VolumeError>> {
        Box::pin(self.reads.log(LogRead { pg, after, up_to, max_bytes }))
    }

    fn read(
        &self,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.reads.page(page, Some(ReadPoint { lsn: read_point, required_scl })))
    }

    fn read_several(
        &self,
        pages: &[PageId],
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(images::request_pages(&self.reads, pages, Some(ReadPoint { lsn: read_point, required_scl })))
    }

    fn cut_several(
        &self,
        pages: &[PageId],
        read_point: Lsn,
        required_scl: Lsn,
        selection: &Arc<Selection>,
    ) -> FilteredPagesFuture {
        images::request_filtered_pages(
            &self.reads,
            pages,
            Some(ReadPoint { lsn: read_point, required_scl }),
            selection,
        )
    }
}
