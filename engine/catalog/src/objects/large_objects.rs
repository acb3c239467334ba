//! The system tables for large objects, and the format upgrade that they require.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::{SqlError, SqlResult};

use crate::model::{CatalogSnapshot, TableInfo};
use crate::{Catalog, system_tables};

/// Returns pg_largeobject, which holds the data, and pg_largeobject_metadata, which holds the owners.
pub fn large_object_tables(view: &CatalogSnapshot) -> SqlResult<(&Arc<TableInfo>, &Arc<TableInfo>)> {
    let pages = view.table(system_tables::PG_LARGEOBJECT.oid);
    let both = pages.zip(view.table(system_tables::PG_LARGEOBJECT_METADATA.oid));
    both.ok_or_else(|| SqlError::corrupt("system table pg_largeobject is missing from the catalog"))
}

impl Catalog {
    /// Raises the volume format to exclude builds without large objects. Call it before the first use of a large object or of
    /// another feature from the same format level.
    pub async fn enable_large_objects(&self) -> SqlResult<()> {
        if self.large_objects_supported.load(Ordering::Relaxed) {
            return Ok(());
        }
        if let Some(others) = self.replication.get() {
            others.adopt_large_objects().await?;
        }
        let raised = space::raise_format(self.system.pool(), space::FORMAT_WITH_LARGE_OBJECTS).await;
        raised.map_err(TxnError::from)?;
        self.large_objects_supported.store(true, Ordering::Relaxed);
        Ok(())
    }
}
