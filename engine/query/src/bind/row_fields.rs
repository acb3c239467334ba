//! Fields of rows that are of a relation's type, or of a composite one, in views: those are known that were there when the view was
//! made, by the names of that time.

use sextant_catalog::{ColumnInfo, Relation, TypeKind};
use sextant_values::types::ROW_OF;
use sextant_values::{RowShape, SqlType};

use super::view::GivenField;
use super::{Binder, Scope};

/// A field of such a row.
#[derive(Debug, Clone)]
pub(super) struct KnownField {
    /// The relation or type, and the column of it from 0.
    origin: (u32, usize),
    /// Its name; `None` for one that the view being bound does not know.
    pub(super) name: Option<String>,
}

impl Binder<'_> {
    /// The fields of a row, in order; `None` where its type is no relation's, or has other fields than the row.
    pub(super) fn known_fields(&self, ty: SqlType, shape: &RowShape) -> Option<Vec<KnownField>> {
        let oid = ty.oid.checked_sub(ROW_OF).filter(|_| ty.is_composite())?;
        let columns = self.columns_of_rows(oid)?;
        let within = self.within.last().map(|view| view.definition.meant());
        let then = within.and_then(|meant| meant.iter().find(|m| m.oid == oid && !m.columns.is_empty()));
        let field = |(n, column): (usize, &ColumnInfo)| {
            let name = match then {
                Some(then) => then.columns.get(n).filter(|name| !name.is_empty()),
                None => Some(&column.name),
            };
            KnownField { origin: (oid, n), name: name.cloned() }
        };
        let live = columns.iter().enumerate().filter(|(_, column)| !column.dropped);
        let fields: Vec<KnownField> = live.map(field).collect();
        (fields.len() == shape.fields.len()).then_some(fields)
    }

    /// The columns, dropped ones too, of what has such rows.
    pub(super) fn columns_of_rows(&self, oid: u32) -> Option<&[ColumnInfo]> {
        match self.view.relation(oid) {
            Some(Relation::Table(table)) => Some(&table.columns),
            Some(Relation::View(view)) => Some(&view.columns),
            _ => match &self.view.type_of_values(SqlType::of(oid + ROW_OF))?.kind {
                TypeKind::Composite(fields) => Some(fields),
                _ => None,
            },
        }
    }

    /// Notes that fields are looked at, while a view is made.
    pub(super) fn note_fields<'f>(&self, fields: impl IntoIterator<Item = &'f KnownField>) {
        for KnownField { origin: (oid, n), .. } in fields {
            self.note(String::new(), *oid);
            self.note_used(*oid, *n);
        }
    }

    /// Notes which fields the columns of a function in FROM are. They count as looked at once the columns are.
    pub(super) fn note_function(&self, scope: &Scope, fields: &[Option<KnownField>]) {
        let given = scope.columns.iter().zip(fields).filter_map(|(column, field)| {
            let origin = field.as_ref()?.origin;
            Some(GivenField { table: column.table.clone(), name: column.name.clone(), origin })
        });
        self.note_given(given);
    }
}
