//! Supplies the types needed to decode values stored in catalog rows, while the relations that define row
//! types are still being loaded.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{EnumType, RowField, RowShape, SqlType, TypeCatalog};

use crate::{CatalogSnapshot, ColumnInfo, NameResolver};

/// The types of a partly loaded catalog.
pub(super) struct ValueTypes<'a> {
    /// The columns of the relations that are being loaded, by relation OID.
    pub(super) columns: &'a HashMap<u32, Vec<ColumnInfo>>,
    pub(super) view: &'a CatalogSnapshot,
}

impl TypeCatalog for ValueTypes<'_> {
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>> {
        NameResolver::new(Some(self.view), &[]).enum_type(oid)
    }

    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
        let Some(columns) = self.columns.get(&oid.checked_sub(ROW_TYPE_OID_OFFSET)?) else {
            return NameResolver::new(Some(self.view), &[]).row_shape(oid);
        };
        let live = columns.iter().filter(|column| !column.dropped);
        let fields = live.map(|column| RowField { name: column.name.clone(), ty: column.ty }).collect();
        Some(Arc::new(RowShape { ty: SqlType::from_oid_unchecked(oid), fields }))
    }
}
