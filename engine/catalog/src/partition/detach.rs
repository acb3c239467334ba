//! The state of a partition between the two transactions of DETACH PARTITION CONCURRENTLY.
//!
//! The partition keeps its bound and its parent's columns, but its rows no longer count as the parent's. Only a transaction whose
//! snapshot is older than the mark still finds them there.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::object_tables::PROPERTIES;
use crate::snapshot::{LinkKind, Lookup};
use crate::{Catalog, CatalogSnapshot, fresh_version};

/// The `propkind` of the mark, which no [`crate::Property`] may use.
pub(crate) const PENDING_KIND: u8 = 12;

impl CatalogSnapshot {
    /// Whether a concurrent detach of this partition has begun and not ended, whatever the transaction's snapshot.
    pub fn is_detach_pending(&self, partition: u32) -> bool {
        self.links.targets(LinkKind::DetachPending, partition).next().is_some()
    }

    /// Whether statements on the partition's parent leave it out because of a pending detach.
    pub fn is_hidden_by_detach(&self, partition: u32) -> bool {
        self.is_detach_pending(partition)
            && self.links.targets(LinkKind::StillAttached, partition).next().is_none()
    }

    /// Like [`CatalogSnapshot::partition_ancestors`], but ends at a partition whose detach is pending.
    pub fn attached_ancestors(&self, relation: u32) -> Vec<u32> {
        let mut line = self.partition_ancestors(relation);
        if let Some(last) = line.iter().position(|oid| self.is_detach_pending(*oid)) {
            line.truncate(last + 1);
        }
        line
    }

    /// Returns a copy that does not hide the partitions whose detach began after `earlier`, or `None` if there are none.
    pub(crate) fn with_partitions_as_of(&self, earlier: &CatalogSnapshot) -> Option<Arc<CatalogSnapshot>> {
        let mut later = self
            .links
            .all(LinkKind::DetachPending)
            .filter(|(oid, _)| !earlier.is_detach_pending(*oid))
            .peekable();
        later.peek()?;
        let mut view = self.clone();
        later.for_each(|(oid, _)| view.links.set((LinkKind::StillAttached, oid, oid), true));
        view.stamps.touch(Lookup::Everything);
        view.version = fresh_version();
        Some(Arc::new(view))
    }
}

impl Catalog {
    /// Sets or clears the mark of a pending detach. The caller must hold self-conflicting locks on the partition and its parent.
    /// Setting it needs format 26.
    pub async fn set_detach_pending(
        &self,
        txn: &mut Transaction,
        partition: u32,
        is_pending: bool,
    ) -> SqlResult<()> {
        if !is_pending {
            return self.remove_object_rows(txn, &PROPERTIES, &[partition, 0, PENDING_KIND.into()]).await;
        }
        let row = PROPERTIES.build_row(&[
            ("proprelid", Datum::Oid(partition)),
            ("propattnum", Datum::Int2(0)),
            ("propkind", Datum::Int2(PENDING_KIND.into())),
            ("propvalue", Datum::text("t")),
        ]);
        self.put_object(txn, (&PROPERTIES, row)).await
    }
}
