//! Finds `aclitem` values in users' tables that name a role. Such a value stores the role's name and not its OID, so it would
//! come to mean another role if this one were renamed or dropped.

use std::sync::Arc;

use sextant_catalog::{AclItem, CatalogSnapshot, ColumnInfo, Relation, TableInfo, stored};
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::{Isolation, Snapshot};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use crate::ddl::Ddl;

impl Ddl<'_> {
    /// Fails with 2BP01 if a table in any database has an `aclitem` that names the role. `action` is "renamed" or "dropped".
    pub(super) async fn refuse_stored_acl_items(&mut self, role: &str, action: &str) -> SqlResult<()> {
        let view = self.view();
        let own = table_naming(&view, self.txn.unbounded_snapshot(), role).await?;
        let mut place = own.map(|table| format!("table {}.{}", table.schema, table.name));
        for other in view.databases().filter(|other| other.oid != view.current_database_oid()) {
            let db = self.db.open_sibling(other).await?;
            let mut txn = db.txns.begin(Isolation::ReadCommitted);
            txn.begin_statement();
            if place.is_none() && table_naming(&db.catalog.view(None), txn.snapshot(), role).await?.is_some()
            {
                place = Some(format!("a table in database {}", other.name));
            }
        }
        let Some(place) = place else { return Ok(()) };
        let message =
            format!("role \"{role}\" cannot be {action} because an aclitem value in {place} names it");
        Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
            .hint("Delete or change these values, or alter their column to type text or text[]."))
    }
}

async fn table_naming(
    view: &CatalogSnapshot,
    snapshot: Snapshot,
    role: &str,
) -> SqlResult<Option<Arc<TableInfo>>> {
    let with_items = |relation: &Relation| match relation {
        Relation::Table(table) if !table.is_system() && table.columns.iter().any(has_items) => {
            Some(table.clone())
        }
        _ => None,
    };
    let tables: Vec<_> = view.relations().filter_map(with_items).collect();
    for table in tables {
        let wanted: Vec<bool> = table.columns.iter().map(has_items).collect();
        let (mut scan, mut batch) = (TableScan::new(snapshot.clone()), RowBatch::new());
        while scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                let row = stored::decode(&table, id, bytes, |n| wanted[n]).await?;
                if row.iter().zip(&table.columns).any(|(value, column)| names(value, column.ty, role)) {
                    return Ok(Some(table));
                }
            }
        }
    }
    Ok(None)
}

/// Whether a column's type is or contains `aclitem`.
fn has_items(column: &ColumnInfo) -> bool {
    let (mut enums, mut rows) = (Vec::new(), Vec::new());
    column.declared.iter().for_each(|declared| declared.collect_decoding_types(&mut enums, &mut rows));
    let fields = rows.iter().flat_map(|row| &row.fields).map(|field| field.ty);
    !column.dropped && fields.chain([column.ty]).any(|ty| ty.element().unwrap_or(ty).oid == oids::ACLITEM)
}

fn names(value: &Datum, ty: SqlType, role: &str) -> bool {
    const THE_ROLE: u32 = u32::MAX;
    match value {
        Datum::Array(array) => array.items.iter().any(|item| names(item, array.element, role)),
        Datum::Record(row) => {
            row.values.iter().zip(&row.shape.fields).any(|(value, field)| names(value, field.ty, role))
        }
        Datum::Text(text) if ty.oid == oids::ACLITEM => {
            AclItem::from_text(text, |name| Some(if name == role { THE_ROLE } else { 1 }))
                .is_some_and(|item| item.grantee == THE_ROLE || item.grantor == THE_ROLE)
        }
        _ => false,
    }
}
