//! Catalog changes that create, alter and drop views.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::{name_taken, rows};
use crate::model::{Change, ColumnInfo, Relation};
use crate::objects::view::{ViewDefinition, ViewInfo};
use crate::{Catalog, ObjectAddress, system_tables};

impl Catalog {
    pub async fn create_view(
        &self,
        txn: &mut Transaction,
        (namespace, name): (u32, String),
        columns: Vec<ColumnInfo>,
        (definition, options): (ViewDefinition, Vec<String>),
    ) -> SqlResult<()> {
        let view = ViewInfo {
            oid: self.allocate_oid(),
            namespace,
            schema: self.view(Some(txn)).namespace_name(namespace).unwrap_or_default().to_owned(),
            name,
            columns,
            definition: Arc::new(definition),
            options,
        };
        let added = self.add(txn, rows::view_rows(&view)).await;
        added.map_err(|e| name_taken(e, &view.name))?;
        let (oid, namespace) = (view.oid, view.namespace);
        self.put(txn, Relation::View(Arc::new(view)));
        self.init_owner_and_acl(txn, ObjectAddress::Relation(oid, 0), namespace).await
    }

    /// Replaces a view's name, columns and query with those of `changed`.
    pub async fn alter_view(&self, txn: &mut Transaction, changed: ViewInfo) -> SqlResult<()> {
        self.delete_view_rows(txn, changed.oid).await?;
        txn.begin_statement();
        let added = self.add(txn, rows::view_rows(&changed)).await;
        added.map_err(|e| name_taken(e, &changed.name))?;
        self.put(txn, Relation::View(Arc::new(changed)));
        Ok(())
    }

    pub async fn drop_view(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Relation(oid, 0)).await?;
        self.drop_triggers(txn, oid).await?;
        self.delete_view_rows(txn, oid).await?;
        self.change(txn, Change::Remove(oid));
        txn.begin_statement();
        Ok(())
    }

    async fn delete_view_rows(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        let key = [Datum::Oid(oid)];
        self.delete(txn, &system_tables::PG_REWRITE, 0, &key).await?;
        self.delete(txn, &system_tables::PG_ATTRDEF, 0, &key).await?;
        self.delete(txn, &system_tables::PG_ATTRIBUTE, 0, &key).await?;
        self.delete(txn, &system_tables::PG_CLASS, 0, &key).await
    }
}
