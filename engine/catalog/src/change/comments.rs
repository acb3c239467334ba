//! Catalog changes for COMMENT ON.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::model::Change;
use crate::objects::comment::{Commented, table_of};

impl Catalog {
    /// Sets the comment on an object, or removes it if `text` is `None`.
    pub async fn comment(&self, txn: &mut Transaction, on: Commented, text: Option<&str>) -> SqlResult<()> {
        let (class, oid, part) = on.place();
        let key = [Datum::Oid(oid), Datum::Oid(class), Datum::Int4(part)];
        let table = table_of(&self.view(Some(txn)), class);
        self.delete(txn, table, 0, &key).await?;
        if let Some(text) = text {
            let row = table.row(&[
                ("objoid", Datum::Oid(oid)),
                ("classoid", Datum::Oid(class)),
                ("objsubid", Datum::Int4(part)),
                ("description", Datum::text(text)),
            ]);
            self.add_again(txn, (table, row)).await?;
        }
        self.change(txn, Change::Comment(on.place(), text.map(Arc::from)));
        txn.begin_statement();
        Ok(())
    }

    /// Removes the comments, ownership and privileges of a dropped object and of its columns.
    pub async fn drop_comments(&self, txn: &mut Transaction, on: Commented) -> SqlResult<()> {
        self.drop_rights(txn, on).await?;
        let (class, oid, _) = on.place();
        let view = self.view(Some(txn));
        let parts = view.comments_on(class, oid);
        if parts.is_empty() {
            return Ok(());
        }
        self.delete(txn, table_of(&view, class), 0, &[Datum::Oid(oid), Datum::Oid(class)]).await?;
        for part in parts {
            self.change(txn, Change::Comment((class, oid, part), None));
        }
        Ok(())
    }
}
