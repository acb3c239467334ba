//! The tables of large objects, and who must know of these.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::{SqlError, SqlResult};

use crate::model::{CatalogView, TableInfo};
use crate::{Catalog, system_tables};

/// The table of their pages, and that of their owners.
pub fn large_objects(view: &CatalogView) -> SqlResult<(&Arc<TableInfo>, &Arc<TableInfo>)> {
    let pages = view.table(system_tables::PG_LARGEOBJECT.oid);
    let both = pages.zip(view.table(system_tables::PG_LARGEOBJECT_METADATA.oid));
    both.ok_or_else(|| SqlError::corrupt("the catalog has no pg_largeobject"))
}

impl Catalog {
    /// Before the first large object, or another thing that only builds of its time know, others are shut out.
    pub async fn allow_large_objects(&self) -> SqlResult<()> {
        if self.has_objects.load(Ordering::Relaxed) {
            return Ok(());
        }
        if let Some(others) = self.others.get() {
            others.adopt_large_objects().await?;
        }
        let raised = space::raise_format(self.system.pool(), space::WITH_LARGE_OBJECTS).await;
        raised.map_err(TxnError::from)?;
        self.has_objects.store(true, Ordering::Relaxed);
        Ok(())
    }
}
