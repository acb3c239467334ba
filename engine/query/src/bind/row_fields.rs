//! Resolves fields of composite values inside views. A view sees only the fields that existed when it was created, under the names
//! that they had then.

use sextant_catalog::{ColumnInfo, Relation, TypeKind};
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{RowShape, SqlType};

use super::Binder;

/// A field of a table's row type or of a composite type, as the view being bound sees it.
#[derive(Debug, Clone)]
pub(super) struct VisibleField {
    /// The OID of the relation or type, and the 0-based column index.
    pub(super) origin: (u32, usize),
    /// The field's name, or `None` if the view being bound does not see the field.
    pub(super) name: Option<String>,
}

impl Binder<'_> {
    /// Returns the fields of a composite value in order. Returns `None` if its type is not a named composite type, or if the field
    /// counts differ.
    pub(super) fn known_fields(&self, ty: SqlType, shape: &RowShape) -> Option<Vec<VisibleField>> {
        let oid = ty.oid.checked_sub(ROW_TYPE_OID_OFFSET).filter(|_| ty.is_composite())?;
        let columns = self.columns_of_rows(oid)?;
        let then = self.recorded_columns(oid);
        let field = |(n, column): (usize, &ColumnInfo)| {
            let name = match then {
                Some(then) => then.get(n).filter(|name| !name.is_empty()),
                None => Some(&column.name),
            };
            if let Some(name) = name.filter(|name| **name != column.name) {
                self.note_in(|notes| {
                    _ = notes.renamed_fields.insert((ty.oid, name.clone()), column.name.clone())
                });
            }
            VisibleField { origin: (oid, n), name: name.cloned() }
        };
        let live = columns.iter().enumerate().filter(|(_, column)| !column.dropped);
        let fields: Vec<VisibleField> = live.map(field).collect();
        (fields.len() == shape.fields.len()).then_some(fields)
    }

    /// Looks up a field by the name that the current definition uses, and records it as a dependency.
    pub(super) fn field_position(&self, ty: SqlType, shape: &RowShape, name: &str) -> Option<usize> {
        let Some(known) = self.known_fields(ty, shape) else {
            return shape.fields.iter().position(|field| field.name == name);
        };
        let n = known.iter().position(|field| field.name.as_deref() == Some(name))?;
        self.note_fields(known.get(n));
        Some(n)
    }

    /// Returns the columns of a table, view or composite type, including dropped ones.
    pub(super) fn columns_of_rows(&self, oid: u32) -> Option<&[ColumnInfo]> {
        match self.catalog_snapshot.relation(oid) {
            // The rows of a stored system table are shown with other columns.
            Some(Relation::Table(table)) if table.is_system() => None,
            Some(Relation::Table(table)) => Some(&table.columns),
            Some(Relation::View(view)) => Some(&view.columns),
            _ => {
                match &self
                    .catalog_snapshot
                    .user_type_info(SqlType::from_oid_unchecked(oid + ROW_TYPE_OID_OFFSET))?
                    .kind
                {
                    TypeKind::Composite(fields) => Some(fields),
                    _ => None,
                }
            }
        }
    }

    /// Records that the view being created depends on these fields.
    pub(super) fn note_fields<'f>(&self, fields: impl IntoIterator<Item = &'f VisibleField>) {
        for VisibleField { origin: (oid, n), .. } in fields {
            self.note(String::new(), *oid);
            self.note_used(*oid, *n);
        }
    }
}
