//! The dropped fields of row types. They keep their slots in stored composite values, so that no value has to be rewritten.
//!
//! A composite type lists them among its fields. A table's dropped column has a slot only if `pg_relation_property` says so,
//! because formats before 26 stored the values of a row type without its dropped columns.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, EnumType, RowShape, SqlError, SqlResult, SqlType, UserTypes, sqlstate};

use crate::object_tables::PROPERTIES;
use crate::{Catalog, CatalogSnapshot, ColumnInfo, TableInfo, TypeInfo, TypeKind};

/// The `propkind` of a dropped column that keeps its slot, which no [`crate::Property`] may use.
pub(crate) const KEPT_SLOT_KIND: u8 = 16;

/// A hash of the set of all dropped fields that have slots. It spares running statements a search after other DDL.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct DroppedFieldsHash(u64);

impl DroppedFieldsHash {
    /// Adds a field to the set, or removes it if it is there.
    pub(crate) fn toggle(&mut self, owner: u32, field: usize) {
        let mut hasher = DefaultHasher::new();
        (owner, field).hash(&mut hasher);
        self.0 ^= hasher.finish();
    }
}

impl ColumnInfo {
    /// Returns the placeholder for the dropped zero-based field `n` of a row type.
    #[must_use]
    pub fn dropped_field(n: usize) -> ColumnInfo {
        let name = format!("........pg.dropped.{}........", n + 1);
        ColumnInfo { dropped: true, ..ColumnInfo::new(&name, SqlType::INT4) }
    }
}

impl TypeInfo {
    /// Returns the zero-based positions of the dropped fields of a composite type.
    #[must_use]
    pub fn dropped_slots(&self) -> Vec<usize> {
        let TypeKind::Composite(fields) = &self.kind else { return Vec::new() };
        (0..fields.len()).filter(|n| fields[*n].dropped).collect()
    }

    /// Collects the dropped slots of each row type in this type's values, unless `found` has that type already.
    pub(crate) fn collect_dropped_slots(&self, found: &mut Vec<(u32, Vec<usize>)>) {
        let oid = self.value_type().oid;
        match &self.kind {
            TypeKind::Composite(fields) if found.iter().all(|(known, _)| *known != oid) => {
                found.push((oid, self.dropped_slots()));
                let declared = fields.iter().filter_map(|field| field.declared.as_ref());
                declared.for_each(|declared| declared.collect_dropped_slots(found));
            }
            TypeKind::Domain(domain) => {
                domain.below.iter().for_each(|below| below.collect_dropped_slots(found))
            }
            _ => {}
        }
    }
}

impl CatalogSnapshot {
    /// Whether the dropped zero-based column `n` has a slot in the values of its table's row type.
    pub(crate) fn keeps_slot(&self, table: u32, n: usize) -> bool {
        self.object_row(&PROPERTIES, &[table, n as u32 + 1, KEPT_SLOT_KIND.into()]).is_some()
    }

    /// Whether all composite types and stored row types have the same dropped fields in both snapshots.
    #[must_use]
    pub fn has_same_dropped_fields(&self, other: &CatalogSnapshot) -> bool {
        self.dropped_fields == other.dropped_fields
    }

    /// Returns the composite types and tables whose rows occur in values of `types`, and that have lost a field in `later`.
    pub fn row_types_with_lost_fields(
        &self,
        later: &CatalogSnapshot,
        types: impl Iterator<Item = SqlType>,
    ) -> Vec<u32> {
        if self.has_same_dropped_fields(later) {
            return Vec::new();
        }
        let has_lost = |oid: &u32| {
            self.fields_of(*oid)
                .iter()
                .zip(later.fields_of(*oid))
                .any(|(then, now)| now.dropped && !then.dropped)
        };
        self.row_types_in(types).into_iter().filter(has_lost).collect()
    }

    /// Returns the error (42804) for a statement that cannot continue, because the composite type or table `oid` has lost a field.
    #[must_use]
    pub fn lost_field_error(&self, oid: u32) -> SqlError {
        let name = self.type_info(oid).map(|info| info.name.as_str());
        let name = name.or_else(|| self.relation(oid).map(|relation| relation.name().1)).unwrap_or_default();
        let message = format!("a field of type \"{name}\" was dropped while the statement used the type");
        SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint("Run the statement again.")
    }
}

/// The user-defined types with which the live columns of a table are decoded.
#[derive(Default)]
struct DecodingTypes {
    enums: Vec<Arc<EnumType>>,
    rows: Vec<Arc<RowShape>>,
    slots: Vec<(u32, Vec<usize>)>,
}

impl DecodingTypes {
    fn add<'c>(&mut self, columns: impl Iterator<Item = &'c ColumnInfo>) {
        for declared in columns.filter_map(|column| column.declared.as_ref()) {
            declared.collect_decoding_types(&mut self.enums, &mut self.rows);
            declared.collect_dropped_slots(&mut self.slots);
        }
    }

    fn of(table: &TableInfo) -> DecodingTypes {
        let mut types = DecodingTypes::default();
        types.add(table.columns.iter().filter(|column| !column.dropped));
        types
    }

    fn dropped_count(&self, row: &RowShape) -> usize {
        self.slots.iter().find(|(oid, _)| *oid == row.ty.oid).map_or(0, |(_, slots)| slots.len())
    }

    fn slot_count(&self, row: &RowShape) -> Option<usize> {
        let own = self.rows.iter().find(|own| own.ty.oid == row.ty.oid)?;
        Some(own.fields.len() + self.dropped_count(own))
    }
}

impl Catalog {
    /// Like [`Catalog::table_with_latest_types`], but fields that were dropped since keep the positions at which the statement
    /// expects them. Fails with 42804 if fields were added too, because the statement could not store their values again.
    pub fn table_for_newest_rows(
        &self,
        txn: &Transaction,
        table: &TableInfo,
    ) -> SqlResult<Option<Arc<TableInfo>>> {
        let Some(latest) = self.table_with_latest_types(txn, table) else { return Ok(None) };
        let (mut then, now) = (DecodingTypes::of(table), DecodingTypes::of(&latest));
        if now.rows.iter().all(|row| now.dropped_count(row) == then.dropped_count(row)) {
            return Ok(Some(latest));
        }
        if now.rows.iter().any(|row| now.slot_count(row) != then.slot_count(row)) {
            let message =
                format!("a row type in table \"{}\" changed its fields while the statement ran", table.name);
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint("Run the statement again."));
        }
        then.add(table.columns.iter().filter(|column| column.dropped));
        let types =
            UserTypes::new([now.enums, then.enums].concat(), then.rows).with_dropped_slots(then.slots);
        Ok(Some(Arc::new(TableInfo { layout: table.layout.clone().with_user_types(types), ..table.clone() })))
    }

    /// Makes the zero-based column `n` keep its slot in the values of its table's row type. Call this before the column is dropped.
    pub async fn keep_slot(&self, txn: &mut Transaction, table: u32, n: usize) -> SqlResult<()> {
        let row = PROPERTIES.build_row(&[
            ("proprelid", Datum::Oid(table)),
            ("propattnum", Datum::Int2(n as i16 + 1)),
            ("propkind", Datum::Int2(KEPT_SLOT_KIND.into())),
            ("propvalue", Datum::text("t")),
        ]);
        self.put_object(txn, (&PROPERTIES, row)).await
    }
}
