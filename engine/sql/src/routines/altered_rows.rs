//! Keeps the rows in a routine's variables in step with DDL that runs during the call, in this session or in another.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver};
use sextant_plpgsql::code::{Code, Destination, Evaluation, Source, VariableKind};
use sextant_plpgsql::{CallTypes, Frame};
use sextant_values::row::encode_value;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use crate::PreparedPlan;
use crate::row_layouts::{RowConverter, changed_row_type, has_current_columns, has_unknown_slots};

/// The number of former catalog snapshots that a call keeps.
const FORMER_MAX: usize = 16;
/// The number of converted values that a call keeps.
const CONVERSIONS_MAX: usize = 64;

/// The catalog snapshots that describe the rows of one call.
#[derive(Default)]
pub(super) struct RowCatalogs {
    /// The snapshot whose columns the variables have.
    current: Option<Arc<CatalogSnapshot>>,
    /// The snapshots in which a variable had other columns, oldest first. A loop or cursor may still return such rows.
    former: Vec<Arc<CatalogSnapshot>>,
    /// The conversions of the variables' values, oldest first, so that a rollback of the DDL can bring a dropped column back.
    conversions: Vec<Conversion>,
    /// Whether a variable could not be converted. Its fields stay readable, but it cannot be used as a whole.
    has_stale_row: bool,
}

/// A variable's value before and after DDL.
struct Conversion {
    before: Datum,
    after: Datum,
}

/// Whether two values are the same allocation, so that the variable has not been assigned in between.
fn is_same_value(a: &Datum, b: &Datum) -> bool {
    match (a, b) {
        (Datum::Record(a), Datum::Record(b)) => Arc::ptr_eq(a, b),
        (Datum::Array(a), Datum::Array(b)) => Arc::ptr_eq(a, b),
        _ => false,
    }
}

/// Whether values of `types` contain a row with a field that has another type in `now` than in `before`.
fn has_retyped_field(
    types: impl Iterator<Item = SqlType>,
    before: &CatalogSnapshot,
    now: &CatalogSnapshot,
) -> bool {
    let is_retyped =
        |row: u32| before.field_types(row).zip(now.field_types(row)).any(|(old, new)| old.oid != new.oid);
    before.version != now.version && before.row_types_in(types).into_iter().any(is_retyped)
}

/// Fails with 42804 if the caller, which is `bound` earlier, might store the fields of a call's result in the wrong slots.
pub(super) fn refuse_unknown_slots(
    types: &CallTypes,
    bound: &CatalogSnapshot,
    now: &CatalogSnapshot,
) -> SqlResult<()> {
    let columns = types.columns.iter().flat_map(|shape| &shape.fields).map(|field| field.ty);
    if columns.chain([types.result]).any(|ty| has_unknown_slots(ty, bound, now)) {
        let message = "a field was added to a row type while the statement used the type";
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint("Run the statement again."));
    }
    Ok(())
}

/// Adapts the result of a call during which fields were dropped to its caller, which is `bound` with the former fields. A trigger's
/// row gets them back as NULL. Any other result with a composite type that another transaction has changed is refused (42804).
pub(super) fn adapt_result(
    result: &mut Datum,
    types: &CallTypes,
    [bound, now, committed]: [&CatalogSnapshot; 3],
) -> SqlResult<()> {
    let columns = || types.columns.iter().flat_map(|shape| &shape.fields).map(|field| field.ty);
    let lost_in =
        |later: &CatalogSnapshot| bound.row_types_with_lost_fields(later, columns().chain([types.result]));
    let lost = lost_in(now);
    if types.trigger_row.is_none() {
        // The caller watches the row types of tables itself.
        let refused =
            lost.iter().find(|oid| bound.table(**oid).is_none() && lost_in(committed).contains(*oid));
        return refused.map_or(Ok(()), |oid| Err(bound.lost_field_error(*oid)));
    }
    let (Some(oid), Some(row)) = (lost.first(), result.record_mut()) else { return Ok(()) };
    let (mut back, mut forth) = (RowConverter::new(now, bound), RowConverter::new(bound, now));
    for (value, ty) in row.values.iter_mut().zip(columns()) {
        let Some(former) = back.convert(value, ty)? else { continue };
        // The former fields have no room for a value in a field that was added too.
        if forth
            .convert(&former, ty)?
            .is_some_and(|again| encode_value(&again, ty) != encode_value(value, ty))
        {
            return Err(bound.lost_field_error(*oid));
        }
        *value = former;
    }
    Ok(())
}

impl RowCatalogs {
    pub(super) fn new(current: Option<Arc<CatalogSnapshot>>) -> RowCatalogs {
        RowCatalogs { current, ..RowCatalogs::default() }
    }

    /// Fails with 42804 if one of a statement's parameters is a row that could not be converted.
    pub(super) fn refuse_stale(&self, params: &[Datum]) -> SqlResult<()> {
        match self.current.as_ref().filter(|_| self.has_stale_row) {
            Some(view) if !params.iter().all(|value| has_current_columns(value, view)) => {
                Err(changed_row_type())
            }
            _ => Ok(()),
        }
    }

    /// Converts a value that was built before a change of its row type. Returns `None` if it needs no change.
    pub(super) fn convert_former(&self, value: &Datum) -> SqlResult<Option<Datum>> {
        let Some(current) = self.current.as_ref().filter(|_| !self.former.is_empty()) else {
            return Ok(None);
        };
        if has_current_columns(value, current) {
            return Ok(None);
        }
        let mut converted = self
            .former
            .iter()
            .rev()
            .map(|former| RowConverter::new(former, current).convert(value, SqlType::RECORD));
        converted.find_map(Result::transpose).transpose()
    }

    /// Whether a row type has changed during the call, so that every step must be checked for old rows.
    pub(super) fn has_altered_rows(&self) -> bool {
        self.has_stale_row || !self.former.is_empty()
    }

    /// Converts the temporary that an instruction reads. A query's row is converted for a row variable if it
    /// has the former columns of the variable's type.
    pub(super) fn convert_source(
        &self,
        evaluation: &Evaluation,
        code: &Code,
        frame: &mut Frame,
    ) -> SqlResult<()> {
        let (Source::Value(slot) | Source::Row(slot) | Source::Column(slot, _)) = evaluation.source else {
            return Ok(());
        };
        let mut converted = None;
        if !self.former.is_empty()
            && let (Source::Row(_), Destination::Variable(target)) =
                (&evaluation.source, &evaluation.destination)
            && let (VariableKind::Row(to), Datum::Record(row)) =
                (&code.variables[target.slot].kind, &frame.slots[slot])
        {
            let shape = Arc::new(RowShape { ty: to.ty, fields: row.shape.fields.clone() });
            converted = self.convert_former(&Datum::record(shape, row.values.clone()))?;
        }
        if let Some(value) = converted.or(self.convert_former(&frame.slots[slot])?) {
            frame.slots[slot] = value;
        }
        Ok(())
    }

    /// Gives the variables the columns that their row types have in `now`. Returns whether any type changed.
    pub(super) fn adopt(&mut self, now: &Arc<CatalogSnapshot>, code: &Code, frame: &mut Frame) -> bool {
        let Some(before) = self.current.replace(now.clone()) else { return false };
        let mut converter = RowConverter::new(&before, now);
        // A query that is still open may return rows with a dropped or retyped field, even if no variable holds one yet.
        let looped = frame.row_loops.iter().flat_map(|state| &state.shape).flat_map(|shape| &shape.fields);
        let mut is_changed = !before.has_same_dropped_fields(now)
            || has_retyped_field(looped.map(|field| field.ty), &before, now);
        for (variable, value) in code.variables.iter().zip(&mut frame.slots) {
            if let VariableKind::Row(declared) = &variable.kind
                && let Some(shape) = NameResolver::new(Some(&before), &[]).row_shape(declared.ty.oid)
            {
                is_changed |= converter.shape(&shape).is_some();
            }
            let ty = if let VariableKind::Scalar(ty) = variable.kind { ty } else { SqlType::RECORD };
            match converter.convert(value, ty) {
                Ok(None) => continue,
                Ok(Some(converted)) => self.replace_value(value, converted, now),
                Err(_) => self.has_stale_row = true,
            }
            is_changed = true;
        }
        if is_changed {
            self.former.drain(..self.former.len().saturating_sub(FORMER_MAX - 1));
            self.former.push(before);
        }
        is_changed
    }

    fn replace_value(&mut self, value: &mut Datum, converted: Datum, now: &CatalogSnapshot) {
        let after =
            self.earlier_value(value, now).filter(|_| !has_current_columns(value, now)).unwrap_or(converted);
        let before = std::mem::replace(value, after.clone());
        self.conversions.drain(..self.conversions.len().saturating_sub(CONVERSIONS_MAX - 1));
        self.conversions.push(Conversion { before, after });
    }

    /// Returns the value from which `value` was converted, if it has the columns of `now`.
    fn earlier_value<'v>(&'v self, mut value: &'v Datum, now: &CatalogSnapshot) -> Option<Datum> {
        for conversion in self.conversions.iter().rev() {
            if is_same_value(&conversion.after, value) {
                value = &conversion.before;
                if has_current_columns(value, now) {
                    return Some(value.clone());
                }
            }
        }
        None
    }

    /// Converts a row of a cursor, which may have been opened before the call and before a field was dropped or retyped.
    pub(super) fn convert_fetched(&self, values: &mut [Datum], query: &PreparedPlan) -> SqlResult<()> {
        if !values.iter().any(|value| matches!(value, Datum::Record(_) | Datum::Array(_))) {
            return Ok(());
        }
        let opened = query.catalog_snapshot();
        let Some(now) = self.current.as_ref() else { return Ok(()) };
        let types = || query.columns.iter().map(|column| column.ty);
        if now.has_same_dropped_fields(&opened) && !has_retyped_field(types(), &opened, now) {
            return Ok(());
        }
        RowConverter::new(&opened, now).convert_all(values, types()).map(drop)
    }

    /// Converts the values of a USING clause, which were computed before their statement waited for its locks.
    pub(super) fn convert_arguments(&self, values: &mut [Datum], prepared: &PreparedPlan) -> SqlResult<()> {
        let now = prepared.catalog_snapshot();
        match self.current.as_ref().filter(|before| before.version != now.version) {
            Some(before) => RowConverter::new(before, &now)
                .convert_all(values, prepared.parameters.iter().copied())
                .map(drop),
            None => Ok(()),
        }
    }
}
