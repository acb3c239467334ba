//! What a read replica needs in order to follow another engine's volume.
//!
//! | module | purpose |
//! | --- | --- |
//! | `message` | the messages between writer and replica |
//! | `order` | merges the groups' batches into complete mini-transactions in log order |
//! | `gap` | fetches missed log from storage |
//! | `store` | the volume as a replica's page cache sees it, with its applied and visible LSNs |

mod gap;
mod message;
mod order;
mod store;

use std::sync::Arc;

use bytes::Bytes;
use sextant_redo::excerpt::Selection;
use sextant_redo::groups::PgInfo;
use sextant_redo::{ClusterId, Geometry, Lsn, Page, PageId, PgId, VolumeEpoch, VolumeId};

use crate::{BoxFuture, FilteredPagesFuture, PageImage, VolumeError, images};

pub use gap::{GapError, LogGap};
pub use message::{
    DurablePoint, FetchReport, FollowRequest, FollowResponse, MemberListEncoding, Members, ReplayProgress,
    ToReplica, ToWriter, WriterState,
};
pub use order::{EncodedRecord, ReorderBuffer, ReorderError};
pub use store::ReplicaStore;

/// The source from which a replica reads pages.
pub trait PageSource: Send + Sync + 'static {
    /// Returns the mapping of pages to protection groups.
    fn geometry(&self) -> Geometry;

    /// See [`crate::LogStore::identity`].
    fn identity(&self) -> Option<(ClusterId, VolumeId)> {
        None
    }

    /// Sets the writer's epoch and the protection groups to use for subsequent reads.
    fn follow(&self, epoch: VolumeEpoch, groups: Vec<PgInfo>);

    /// Reads `page` as of `read_point`. `required_scl` is the last LSN of its protection group at or below that point. Fails with
    /// [`VolumeError::ReadPointGone`] if storage no longer retains that version.
    fn read(
        &self,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Result<Page, VolumeError>>;

    /// Starts reading several pages of one protection group immediately; see [`crate::LogStore::read_pages`].
    fn read_several(
        &self,
        pages: &[PageId],
        _read_point: Lsn,
        _required_scl: Lsn,
    ) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(std::future::ready(vec![None; pages.len()]))
    }

    /// Starts reading filtered versions of several pages of one protection group; see [`crate::LogStore::read_excerpts`].
    fn cut_several(
        &self,
        pages: &[PageId],
        _read_point: Lsn,
        _required_scl: Lsn,
        _: &Arc<Selection>,
    ) -> FilteredPagesFuture {
        images::no_excerpts(pages)
    }

    /// Starts reading a group's durable log in `(after, up_to]`, where `up_to` is one of its records. Yields
    /// whole batches, concatenated, up to the one that reaches `max_bytes`. Yields `None` if storage no longer
    /// has that log, or is too old to serve it.
    fn read_log(
        &self,
        _pg: PgId,
        _after: Lsn,
        _up_to: Lsn,
        _max_bytes: u32,
    ) -> BoxFuture<'_, Result<Option<Bytes>, VolumeError>> {
        Box::pin(std::future::ready(Ok(None)))
    }
}
