//! Catalog changes for COMMENT ON.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::model::Change;
use crate::objects::comment::{ObjectAddress, description_row, description_table_for};

impl Catalog {
    /// Sets the comment on an object, or removes it if `text` is `None`.
    pub async fn set_comment(
        &self,
        txn: &mut Transaction,
        on: ObjectAddress,
        text: Option<&str>,
    ) -> SqlResult<()> {
        let (class, oid, part) = on.object_key();
        let key = [Datum::Oid(oid), Datum::Oid(class), Datum::Int4(part)];
        let table = description_table_for(&self.view(Some(txn)), class);
        self.delete(txn, table, 0, &key).await?;
        if let Some(text) = text {
            let row = description_row(&self.view(Some(txn)), on.object_key(), text);
            self.add_again(txn, row).await?;
        }
        self.change(txn, Change::Comment(on.object_key(), text.map(Arc::from)));
        txn.begin_statement();
        Ok(())
    }

    /// Removes the comments, ownership and privileges of a dropped object and of its columns, and the rows
    /// that belong to it in other system tables, such as its statistics.
    pub async fn drop_comments_and_privileges(
        &self,
        txn: &mut Transaction,
        on: ObjectAddress,
    ) -> SqlResult<()> {
        self.drop_owner_and_acl(txn, on).await?;
        let (class, oid, _) = on.object_key();
        self.drop_object_rows(txn, class, oid).await?;
        let view = self.view(Some(txn));
        let parts = view.commented_subids(class, oid);
        if parts.is_empty() {
            return Ok(());
        }
        self.delete(txn, description_table_for(&view, class), 0, &[Datum::Oid(oid), Datum::Oid(class)])
            .await?;
        for part in parts {
            self.change(txn, Change::Comment((class, oid, part), None));
        }
        Ok(())
    }
}
