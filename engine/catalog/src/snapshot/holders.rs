//! Propagates a changed type definition to its holders, which are the definitions that embed a copy of it. A
//! column embeds its type, a domain its base type, and a relation's row type the relation's columns. Each
//! holder is updated once per change.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{UserTypes, row};

use super::{CatalogSnapshot, LinkKind, Lookup};
use crate::{ColumnInfo, IndexInfo, Relation, TableInfo, TypeInfo, TypeKind, ViewInfo};

/// The state of propagating one change to the definitions that embed the changed one.
#[derive(Default)]
pub(super) struct Cascade {
    /// The types that have been replaced.
    pub(super) altered_types: Vec<u32>,
}

/// Returns the OID of the user-defined type of a column, or of the relation whose row type it has.
pub(super) fn held_by(column: &ColumnInfo) -> Option<u32> {
    let oid = column.declared.as_ref().map_or(column.ty.element().unwrap_or(column.ty).oid, |info| info.oid);
    let is_user_defined = oid >= crate::FIRST_USER_OID && !column.dropped;
    is_user_defined.then(|| oid.checked_sub(ROW_TYPE_OID_OFFSET).unwrap_or(oid))
}

impl CatalogSnapshot {
    /// Returns a copy of the snapshot with the type `info` added or replaced.
    #[must_use]
    pub fn with_type(&self, info: TypeInfo) -> CatalogSnapshot {
        let mut view = self.clone();
        view.put_type(&info, &mut Cascade::default());
        view
    }

    /// Stores a relation, and updates the definitions that embed its row type.
    pub(super) fn put_relation(&mut self, relation: &Relation, cascade: &mut Cascade) {
        self.store_current_relation(relation);
        self.update_holders(relation.oid(), cascade);
    }

    /// Stores a type, and updates the definitions that embed it.
    pub(super) fn put_type(&mut self, info: &TypeInfo, cascade: &mut Cascade) {
        self.store_current_type(info, cascade);
        self.update_holders(info.oid, cascade);
    }

    /// Stores a relation with the current name of its schema and the current definitions of its column types.
    fn store_current_relation(&mut self, relation: &Relation) {
        let current = match (relation, self.with_current_types(relation.columns())) {
            (Relation::Table(table), Some(columns)) => {
                let layout = TableInfo::row_layout_for(&columns);
                // Update the indexes too. Each has its own copy of the row layout, and cannot compute keys
                // for rows that this layout does not decode.
                let current =
                    |index: &Arc<IndexInfo>| index.with_root_and_columns(index.store.tree.root, &columns);
                let indexes: Vec<_> = table.indexes.iter().map(current).collect();
                for index in &indexes {
                    // The removal of an index may be applied before the change of its table.
                    if self.relation(index.oid).is_some() {
                        self.store_relation(index.oid, Some(Relation::Index(index.clone())));
                    }
                }
                Relation::Table(Arc::new(TableInfo { columns, layout, indexes, ..TableInfo::clone(table) }))
            }
            (Relation::View(view), Some(columns)) => {
                Relation::View(Arc::new(ViewInfo { columns, ..ViewInfo::clone(view) }))
            }
            _ => relation.clone(),
        };
        self.store_relation(relation.oid(), Some(self.with_schema_name(current)));
    }

    /// Stores a type with the current definitions of its base type or field types.
    fn store_current_type(&mut self, info: &TypeInfo, cascade: &mut Cascade) {
        let mut info = info.with_current_base(&|oid| self.type_info(oid).cloned());
        if let TypeKind::Composite(fields) = &mut info.kind
            && let Some(current) = self.with_current_types(fields)
        {
            *fields = current.into();
        }
        let oid = info.oid;
        if self.store_type(oid, Some(Arc::new(info))) {
            self.stamps.touch(Lookup::Everything);
            cascade.altered_types.push(oid);
        }
    }

    fn update_holders(&mut self, oid: u32, cascade: &mut Cascade) {
        for holder in self.holders_in_order(oid) {
            self.count_work(1);
            if let Some(info) = self.type_info(holder).cloned() {
                self.store_current_type(&info, cascade);
            } else if let Some(relation) = self.relation(holder).cloned() {
                self.store_current_relation(&relation);
            }
        }
    }

    /// Returns the definitions that embed the definition `oid`, directly or indirectly, in dependency order.
    fn holders_in_order(&self, oid: u32) -> Vec<u32> {
        let (mut seen, mut postorder) = (HashSet::from([oid]), Vec::new());
        let mut path = vec![(oid, self.links.targets(LinkKind::HeldBy, oid))];
        while let Some((held, holders)) = path.last_mut() {
            match holders.find(|holder| seen.insert(*holder)) {
                Some(holder) => path.push((holder, self.links.targets(LinkKind::HeldBy, holder))),
                None => {
                    postorder.push(*held);
                    path.pop();
                }
            }
        }
        postorder.into_iter().rev().skip(1).collect()
    }

    /// Returns the columns with their types updated to this snapshot's definitions, or `None` if they are up
    /// to date.
    fn with_current_types(&self, columns: &[ColumnInfo]) -> Option<Vec<ColumnInfo>> {
        let mut changed: Option<Vec<ColumnInfo>> = None;
        for (n, column) in columns.iter().enumerate() {
            let current =
                held_by(column).and_then(|oid| self.type_info(oid).cloned().or_else(|| self.row_type(oid)));
            let is_held =
                |new: &Arc<TypeInfo>| column.declared.as_ref().is_some_and(|old| Arc::ptr_eq(old, new));
            let Some(new) = current.filter(|new| !is_held(new)) else { continue };
            let column = &mut changed.get_or_insert_with(|| columns.to_vec())[n];
            // The column's `attmissingval` may contain a renamed enum label, or lack a newly added field.
            if !column.missing.is_null() {
                let (mut enums, mut rows) = (Vec::new(), Vec::new());
                new.collect_decoding_types(&mut enums, &mut rows);
                let stored = row::encode_value(&column.missing, column.ty);
                if let Ok(value) = row::decode_value(&stored, column.ty, &UserTypes::new(enums, rows)) {
                    column.missing = value;
                }
            }
            column.declared = Some(new);
        }
        changed
    }
}
