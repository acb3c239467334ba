//! Following another engine's volume: what a read replica needs of it.
//!
//! | module | idea |
//! | --- | --- |
//! | `message` | what a writer and a replica say to each other |
//! | `order` | from batches of all protection groups to whole mini-transactions in the order of the log |
//! | `reader` | pages from storage, at an earlier point than the writer's |
//! | `store` | the volume as a replica's page cache sees it: how far log is applied, and how far statements see |

mod message;
mod order;
mod reader;
mod store;

use std::sync::Arc;

use sextant_meta::PgInfo;
use sextant_redo::excerpt::Selection;
use sextant_redo::{Geometry, Lsn, Page, PageId, VolumeEpoch};

use crate::{BoxFuture, Excerpts, PageImage, VolumeError, images};

pub use message::{Durable, Follow, Members, Progress, ToReplica, ToWriter, Welcome, WriterState};
pub use order::{Located, Order, OrderError};
pub use reader::PageReader;
pub use store::ReplicaStore;

/// Where a replica reads pages.
pub trait PageSource: Send + Sync + 'static {
    /// How pages are spread over protection groups.
    fn geometry(&self) -> Geometry;

    /// From now on the volume is written under this epoch, and kept by these.
    fn follow(&self, epoch: VolumeEpoch, groups: Vec<PgInfo>);

    /// The image of `page` as of `read_point`; `required_scl` is the last record of its protection group at or below that. Fails with
    /// [`VolumeError::ReadPointGone`] when storage keeps no versions of that age any more.
    fn read(
        &self,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> BoxFuture<'_, Result<Page, VolumeError>>;

    /// Asks for several pages of one protection group, at once: see [`crate::LogStore::read_pages`].
    fn read_several(
        &self,
        pages: &[PageId],
        _read_point: Lsn,
        _required_scl: Lsn,
    ) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(std::future::ready(vec![None; pages.len()]))
    }

    /// The same for their excerpts: see [`crate::LogStore::read_excerpts`].
    fn cut_several(
        &self,
        pages: &[PageId],
        _read_point: Lsn,
        _required_scl: Lsn,
        _: &Arc<Selection>,
    ) -> Excerpts {
        images::no_excerpts(pages)
    }
}
