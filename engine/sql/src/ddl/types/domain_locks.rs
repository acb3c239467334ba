//! Orders the validation of a domain with the statements that give a table its first column of that domain, whose values the
//! validation would miss. They lock the domain in ROW EXCLUSIVE mode. Views, routines and types that use it need not.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, TypeInfo, concurrent_ddl_error};
use sextant_tables::txn::TableLock;
use sextant_values::SqlResult;

use crate::ddl::Ddl;

/// Returns the OIDs of a domain and of the domains that it is based on.
fn domains_of(declared: Option<&Arc<TypeInfo>>) -> Vec<u32> {
    let line = std::iter::successors(declared, |info| info.domain()?.below.as_ref());
    line.filter(|info| info.domain().is_some()).map(|info| info.oid).collect()
}

fn stored_domains(view: &CatalogSnapshot, table: u32) -> BTreeSet<u32> {
    let columns = view.table(table).into_iter().flat_map(|table| &table.columns);
    columns.filter(|column| !column.dropped).flat_map(|column| domains_of(column.declared.as_ref())).collect()
}

impl Ddl<'_> {
    /// Keeps a type's domains from gaining valid constraints while a table is converted to it.
    pub(crate) async fn lock_domains_to_store(&mut self, declared: Option<&Arc<TypeInfo>>) -> SqlResult<()> {
        for oid in domains_of(declared) {
            self.lock_oid(oid, TableLock::RowExclusive).await?;
        }
        Ok(())
    }

    /// Locks the domains that the catalog changes from index `first` on have brought into a table of `before` or a new one. The
    /// statement starts again if one has changed since `committed`.
    pub(crate) async fn lock_newly_stored_domains(
        &mut self,
        first: usize,
        committed: &CatalogSnapshot,
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        let (view, mut domains) = (self.view(), BTreeSet::<u32>::new());
        for table in self.db.catalog.changed_oids(self.txn, first, before) {
            domains.extend(stored_domains(&view, table).difference(&stored_domains(before, table)));
        }
        for oid in domains {
            self.lock_oid(oid, TableLock::RowExclusive).await?;
            let now = self.db.catalog.view(None);
            if now.type_info(oid).map(Arc::as_ptr) != committed.type_info(oid).map(Arc::as_ptr) {
                return Err(concurrent_ddl_error());
            }
        }
        Ok(())
    }
}
