//! An open volume, which implements [`LogStore`] over six segments per protection group.

use std::sync::Arc;

use sextant_node::statement;
use sextant_redo::excerpt::Selection;
use sextant_redo::{AzId, Geometry, Lsn, Mtr, Page, PageId, VolumeEpoch, VolumeId};
use tokio::sync::{mpsc, oneshot};

use crate::driver::{Command, Shared};
use crate::past::PointInTimeReader;
use crate::reads::{ReadPoint, Reads};
use crate::status::{GroupStatus, NodeStatus, VolumeStatus};
use crate::{
    BoxFuture, Feed, FilteredPagesFuture, LogStore, OpenTransaction, PageImage, Reservation, VolumeError,
    images,
};

/// A volume that this process has open for writing. Dropping it stops the driver and lets the lease expire, whereas
/// [`Volume::close`] releases the lease.
pub struct Volume {
    pub(crate) shared: Arc<Shared>,
    pub(crate) commands: mpsc::UnboundedSender<Command>,
    pub(crate) reads: Reads,
    pub(crate) id: VolumeId,
    pub(crate) name: String,
    pub(crate) epoch: VolumeEpoch,
    pub(crate) geometry: Geometry,
    /// The source of the pages that a branch has not written itself. All of the branch's own log is above the origin's LSN.
    pub(crate) origin: Option<Arc<PointInTimeReader>>,
}

impl Volume {
    /// Returns this writer's epoch.
    #[must_use]
    pub fn epoch(&self) -> VolumeEpoch {
        self.epoch
    }

    /// Enforces the bound on loss between regions now, and not only from the next poll of the metadata. The
    /// opening does not, because no follower can connect while the engine starts.
    pub fn enforce_region_bound(&self) {
        let bound = self.shared.feed.lag_bound();
        if let Some(ms) = self.shared.granted_rpo_ms.lock().take().filter(|_| !bound.is_set()) {
            bound.set(Some(ms));
        }
    }

    /// Returns the mapping of pages to protection groups.
    #[must_use]
    pub fn geometry(&self) -> Geometry {
        self.geometry
    }

    /// Returns the volume's status. The LSNs are current, and members and nodes are as of the driver's last tick.
    #[must_use]
    pub fn status(&self) -> VolumeStatus {
        let (groups, nodes) = self.shared.members.lock().clone();
        self.status_with(groups, nodes)
    }

    /// Like [`Volume::status`], but omits the groups whose copies are all live and up to date.
    #[must_use]
    pub fn status_of_active_groups(&self) -> VolumeStatus {
        let active = self.shared.active.lock().clone();
        let members = self.shared.members.lock();
        let groups = active.iter().filter_map(|index| members.0.get(*index)).cloned().collect();
        self.status_with(groups, members.1.clone())
    }

    fn status_with(&self, groups: Vec<GroupStatus>, nodes: Vec<NodeStatus>) -> VolumeStatus {
        VolumeStatus {
            volume: self.id,
            name: self.name.clone(),
            epoch: self.epoch,
            vdl: self.vdl(),
            vcl: self.shared.vcl(),
            next_lsn: self.shared.log.next_lsn(),
            lost: self.shared.lost.reason().map(ToString::to_string),
            problem: groups.iter().find_map(|group| group.problem.clone()),
            groups,
            nodes,
        }
    }

    /// Returns the number of protection groups.
    #[must_use]
    pub fn group_count(&self) -> usize {
        self.shared.log.groups()
    }

    /// Returns a page for which [`LogStore::read_page`] has failed since the last call.
    pub fn take_unreadable_page(&self) -> Option<PageId> {
        self.shared.unreadable.lock().take()
    }

    /// Returns the volume complete LSN, up to which every record has met its quorum. It is at or above the VDL.
    #[must_use]
    pub fn vcl(&self) -> Lsn {
        self.shared.vcl()
    }

    /// Reads `page` as of `read_point`, which must be at or below the VDL. `required_scl` is the last LSN of the page's protection
    /// group at or below that point. The caller must keep the point readable with [`LogStore::set_read_floor`].
    ///
    /// # Errors
    /// [`VolumeError::ReadPointGone`] if the minimum read point was above `read_point`; otherwise as [`LogStore::read_page`].
    pub async fn read_page_at(
        &self,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> Result<Page, VolumeError> {
        self.reads.page(page, Some(ReadPoint { lsn: read_point, required_scl })).await
    }

    /// Reads pages from the copies in `zone`, unless they are slow or behind. With `None`, latency alone decides.
    pub fn prefer_zone(&self, zone: Option<AzId>) {
        self.reads.routes.write().zone = zone;
        // An error only means that the driver has stopped.
        let _ = self.commands.send(Command::PreferZone(zone));
    }

    /// Returns the end of the log if more of it is in flight than the storage nodes have room for.
    fn excess_backlog(&self) -> Option<Lsn> {
        let bytes_max = self.shared.room.backlog_bytes_max()?;
        let vdl = self.vdl();
        Some(self.last()).filter(|last| *last > vdl.advance(bytes_max))
    }

    /// Sends a command to the driver and waits for its result.
    async fn call_driver<T>(
        &self,
        command: impl FnOnce(oneshot::Sender<Result<T, VolumeError>>) -> Command,
    ) -> Result<T, VolumeError> {
        let (reply, answer) = oneshot::channel();
        if self.commands.send(command(reply)).is_ok()
            && let Ok(answer) = answer.await
        {
            return answer;
        }
        Err(self.shared.lost.reason().cloned().unwrap_or(VolumeError::Closed))
    }
}

impl std::fmt::Debug for Volume {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Volume").field("name", &self.name).field("epoch", &self.epoch).finish_non_exhaustive()
    }
}

impl LogStore for Volume {
    fn vdl(&self) -> Lsn {
        self.shared.commits.vdl()
    }

    fn last(&self) -> Lsn {
        self.shared.log.last()
    }

    fn second(&self) -> u32 {
        self.shared.second()
    }

    fn begins(&self) -> Lsn {
        self.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.point())
    }

    fn copies_origin(&self) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.needs_full_copy())
    }

    fn forget_origin(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(self.call_driver(|reply| Command::ForgetOrigin { reply }))
    }

    fn catalog_changes_at(&self, lsn: Lsn) {
        self.shared.feed.record_catalog_change(lsn);
    }

    fn feed(&self) -> Option<Arc<Feed>> {
        Some(Arc::clone(&self.shared.feed))
    }

    fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        let Shared { log, limits, .. } = &*self.shared;
        if self.excess_backlog().is_some() || !limits.admits(log, bytes) {
            None
        } else {
            log.quota.try_reserve(bytes)
        }
    }

    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        Box::pin(async move {
            self.shared.limits.pace(&self.shared.log, bytes, &self.shared.lost).await;
            if let Some(last) = self.excess_backlog() {
                self.shared.log.count_waiting_commit(last);
                self.shared.commits.durable(last).await?;
            }
            self.shared.log.quota.reserve(bytes).await
        })
    }

    fn release(&self, reservation: Reservation) {
        self.shared.log.quota.return_unused(&reservation, 0);
    }

    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn {
        self.shared.log.append(reservation, mtr, on_lsn)
    }

    fn open_transaction(&self) -> OpenTransaction {
        OpenTransaction::count(&self.shared.log.open)
    }

    fn holds_lease(&self) -> bool {
        self.shared.lease.is_running() && self.shared.lost.reason().is_none()
    }

    fn confirm_epoch(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(self.call_driver(|reply| Command::Confirm { reply }))
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.shared.log.count_waiting_commit(lsn);
        if !self.shared.feed.lag_bound().is_set() {
            return Box::pin(self.shared.commits.durable(lsn));
        }
        Box::pin(async move {
            self.shared.commits.durable(lsn).await?;
            tokio::select! {
                biased;
                () = self.shared.feed.lag_bound().wait_until_within(lsn, || self.shared.commits.vdl()) => Ok(()),
                error = self.shared.lost.wait() => Err(error),
            }
        })
    }

    fn batches_with(&self, lsn: Lsn) -> Option<String> {
        self.shared.rounds.with(lsn)
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        let read = self.reads.page(page, None);
        Box::pin(async move {
            let read = read.await;
            if read.is_err() {
                *self.shared.unreadable.lock() = Some(page);
            }
            read
        })
    }

    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        let asked: Vec<_> = images::requests(self.geometry, pages)
            .map(|some| images::request_pages(&self.reads, some, None))
            .collect();
        Box::pin(images::all(asked))
    }

    fn read_excerpts(&self, pages: &[PageId], selection: &Arc<Selection>) -> FilteredPagesFuture {
        let ask = |some| images::request_filtered_pages(&self.reads, some, None, selection);
        Box::pin(images::all(images::requests(self.geometry, pages).map(ask).collect()))
    }

    fn read_page_lsns(&self, pages: &[PageId]) -> BoxFuture<'_, Option<Vec<Lsn>>> {
        Box::pin(self.reads.page_lsns(pages))
    }

    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        let pg = self.geometry.pg_for_page(last);
        if (pg.0 as usize) < self.shared.log.groups() {
            return Box::pin(std::future::ready(Ok(())));
        }
        let statement = statement::current_id();
        Box::pin(self.call_driver(move |reply| Command::Grow { statement, pg, reply }))
    }

    fn has_room_for(&self, page: PageId) -> bool {
        !self.shared.room.is_full(self.geometry.pg_for_page(page))
    }

    fn size_limit(&self) -> Option<u64> {
        self.shared.limits.size_limit()
    }

    fn record_size(&self, bytes: u64) {
        self.shared.limits.record_size(bytes);
    }

    fn set_read_floor(&self, lsn: Lsn) {
        self.shared.set_read_floor(lsn);
    }

    fn asked_to_hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.shared.hand_over.wait())
    }

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        Box::pin(self.shared.lost.wait())
    }
}
