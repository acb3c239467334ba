//! Converts row values to the columns, and enum values to the labels, that their type has after DDL.
//!
//! Expressions read the fields of a row by position. A value that outlives a change of its type, in a parameter or a variable, must
//! therefore be converted before a statement that is bound with the new columns reads it.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver};
use sextant_values::cast::{self, Context};
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{
    Array, Datum, EnumType, FormatContext, Record, RowField, RowShape, SqlError, SqlResult, SqlType,
    TypeCatalog, sqlstate,
};

/// The columns of one row type before and after a change.
struct Change {
    old: Arc<RowShape>,
    new: Arc<RowShape>,
    /// The old position of each new column, or `None` for an added one.
    sources: Vec<Option<usize>>,
}

/// Converts values from the row types of one catalog snapshot to those of another.
pub(crate) struct RowConverter<'a> {
    from: &'a CatalogSnapshot,
    to: &'a CatalogSnapshot,
    changes: HashMap<u32, Option<Arc<Change>>>,
}

/// Returns the error for a value that does not have the current columns of its type.
pub(crate) fn changed_row_type() -> SqlError {
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        "the columns of a row type changed after a value of it was built",
    )
    .hint("Build the value again, or run the statement again.")
}

/// Whether values of `ty` have gained a nested row type with dropped fields, whose slots a row layout from `bound` does not know.
pub(crate) fn has_unknown_slots(ty: SqlType, bound: &CatalogSnapshot, now: &CatalogSnapshot) -> bool {
    let (known, nested) = (bound.row_types_in([ty]), now.row_types_in([ty]));
    nested.difference(&known).any(|oid| now.fields_of(*oid).iter().any(|field| field.dropped))
}

fn shape_in(view: &CatalogSnapshot, ty: SqlType) -> Option<Arc<RowShape>> {
    if ty.is_composite() { NameResolver::new(Some(view), &[]).row_shape(ty.oid) } else { None }
}

fn labels_in(view: &CatalogSnapshot, ty: SqlType) -> Option<Arc<EnumType>> {
    NameResolver::new(Some(view), &[]).enum_type(ty.oid)
}

/// Whether two lists of fields have the same names and types, apart from modifiers and collations.
fn is_same_layout(a: &[RowField], b: &[RowField]) -> bool {
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.name == b.name && a.ty.oid == b.ty.oid)
}

/// Whether every row in a value has the columns that its type has in `view`.
pub(crate) fn has_current_columns(value: &Datum, view: &CatalogSnapshot) -> bool {
    let are_current = |values: &[Datum]| values.iter().all(|value| has_current_columns(value, view));
    match value {
        Datum::Array(array) if array.element.is_row() => are_current(&array.items),
        Datum::Record(row) => {
            shape_in(view, row.shape.ty).is_none_or(|shape| is_same_layout(&shape.fields, &row.shape.fields))
                && are_current(&row.values)
        }
        _ => true,
    }
}

impl<'a> RowConverter<'a> {
    pub(crate) fn new(from: &'a CatalogSnapshot, to: &'a CatalogSnapshot) -> RowConverter<'a> {
        RowConverter { from, to, changes: HashMap::new() }
    }

    /// Returns the new columns of a row type that had exactly the columns of `shape`, or `None` if they have not changed.
    pub(crate) fn shape(&mut self, shape: &RowShape) -> Option<Arc<RowShape>> {
        self.change_of(shape).map(|change| change.new.clone())
    }

    /// Converts values in place, and returns whether any of them changed.
    pub(crate) fn convert_all(
        &mut self,
        values: &mut [Datum],
        types: impl Iterator<Item = SqlType>,
    ) -> SqlResult<bool> {
        let mut is_changed = false;
        for (value, ty) in values.iter_mut().zip(types) {
            if let Some(converted) = self.convert(value, ty)? {
                (*value, is_changed) = (converted, true);
            }
        }
        Ok(is_changed)
    }

    /// Returns a value with the new columns, or `None` if it needs no change. Fails with 42804 if a field has got a type to which its
    /// value has no implicit cast.
    pub(crate) fn convert(&mut self, value: &Datum, ty: SqlType) -> SqlResult<Option<Datum>> {
        match value {
            Datum::Enum(label) => {
                let now = labels_in(self.to, ty).and_then(|labels| labels.label_by_oid(label.oid));
                Ok(now.filter(|now| now.name != label.name).map(Datum::Enum))
            }
            Datum::Record(row) => self.convert_row(row),
            Datum::Array(array) if self.may_differ(array.element) => {
                let mut items = array.items.clone();
                let is_changed = self.convert_all(&mut items, std::iter::repeat(array.element))?;
                let (element, dims) = (array.element, array.dims.clone());
                Ok(is_changed.then(|| Datum::array(Array { element, dims, items })))
            }
            _ => Ok(None),
        }
    }

    fn convert_row(&mut self, row: &Record) -> SqlResult<Option<Datum>> {
        let mut values = row.values.clone();
        let has_changed_field =
            self.convert_all(&mut values, row.shape.fields.iter().map(|field| field.ty))?;
        let Some(change) = self.change_of(&row.shape) else {
            return Ok(has_changed_field.then(|| Datum::record(row.shape.clone(), values)));
        };
        let field = |(field, source): (&RowField, &Option<usize>)| {
            let Some(n) = *source else { return Ok(Datum::Null) };
            let (value, ty) = (std::mem::take(&mut values[n]), change.old.fields[n].ty);
            if value.is_null() || ty.oid == field.ty.oid {
                Ok(value)
            } else if cast::context(ty, field.ty) == Some(Context::Implicit) {
                cast::cast(&value, ty, field.ty.without_modifier(), false, &FormatContext::default())
            } else {
                Err(changed_row_type())
            }
        };
        let values = change.new.fields.iter().zip(&change.sources).map(field).collect::<SqlResult<_>>()?;
        Ok(Some(Datum::record(change.new.clone(), values)))
    }

    /// Whether values of a type may contain a row or a label that has changed.
    fn may_differ(&mut self, ty: SqlType) -> bool {
        let ty = ty.element().unwrap_or(ty);
        match shape_in(self.from, ty) {
            Some(shape) => {
                self.change(ty).is_some() || shape.fields.iter().any(|field| self.may_differ(field.ty))
            }
            None => match (labels_in(self.from, ty), labels_in(self.to, ty)) {
                (Some(old), Some(new)) => !Arc::ptr_eq(&old, &new),
                _ => ty.is_row(),
            },
        }
    }

    fn change_of(&mut self, shape: &RowShape) -> Option<Arc<Change>> {
        self.change(shape.ty).filter(|change| is_same_layout(&change.old.fields, &shape.fields))
    }

    fn change(&mut self, ty: SqlType) -> Option<Arc<Change>> {
        let (from, to) = (self.from, self.to);
        let find = || {
            let (old, new) = (shape_in(from, ty)?, shape_in(to, ty)?);
            let sources =
                sources_by_number(from, to, ty).unwrap_or_else(|| sources_by_name(&old.fields, &new.fields));
            let is_unchanged = old == new && sources.iter().enumerate().all(|(n, source)| *source == Some(n));
            (!is_unchanged).then(|| Arc::new(Change { old, new, sources }))
        };
        self.changes.entry(ty.oid).or_insert_with(find).clone()
    }
}

/// Matches the fields of a row type by their numbers. Returns `None` if a drop may have renumbered them.
fn sources_by_number(
    from: &CatalogSnapshot,
    to: &CatalogSnapshot,
    ty: SqlType,
) -> Option<Vec<Option<usize>>> {
    let oid = ty.oid.checked_sub(ROW_TYPE_OID_OFFSET)?;
    let fields = [from.fields_of(oid), to.fields_of(oid)];
    let is_numbered = from.table(oid).is_some() || fields.into_iter().flatten().any(|field| field.dropped);
    let [old, new] = fields.map(|all| (0..all.len()).filter(|n| !all[*n].dropped).collect::<Vec<usize>>());
    is_numbered.then(|| new.iter().map(|n| old.binary_search(n).ok()).collect())
}

/// Matches the attributes of a composite type, which have no lasting numbers before format 26. They keep their positions unless one was dropped.
fn sources_by_name(old: &[RowField], new: &[RowField]) -> Vec<Option<usize>> {
    let position = |field: &RowField| old.iter().position(|known| known.name == field.name);
    let by_name: Vec<Option<usize>> = new.iter().map(position).collect();
    let has_moved = by_name.iter().enumerate().any(|(n, source)| source.is_some_and(|source| source != n));
    let has_lost_a_name = by_name.iter().flatten().count() < old.len();
    if new.len() < old.len() || has_moved && has_lost_a_name {
        return by_name;
    }
    let kept =
        |n: usize| old.get(n).is_some_and(|was| was.name == new[n].name || was.ty.oid == new[n].ty.oid);
    (0..new.len()).map(|n| kept(n).then_some(n)).collect()
}
