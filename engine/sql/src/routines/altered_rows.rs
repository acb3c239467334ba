//! Keeps the rows in a routine's variables in step with DDL that runs during the call, in this session or in another.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver};
use sextant_session::{ParsedStatement, Variables};
use sextant_values::{Datum, RowShape, SqlResult, SqlType, TypeCatalog};

use super::frame::{Slot, SlotType};
use super::runner::Runner;
use crate::PreparedPlan;
use crate::prepare::prepare_again;
use crate::row_layouts::{RowConverter, changed_row_type, has_current_columns};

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

    /// Converts the columns of a query's row for a variable of the row type `to`, if they are the type's former columns.
    pub(super) fn convert_former_columns(
        &self,
        from: &RowShape,
        values: &[Datum],
        to: &RowShape,
    ) -> SqlResult<Option<Datum>> {
        if self.former.is_empty() {
            return Ok(None);
        }
        let shape = Arc::new(RowShape { ty: to.ty, fields: from.fields.clone() });
        self.convert_former(&Datum::record(shape, values.to_vec()))
    }

    /// Returns the columns with which a variable that holds `declared` receives a new row.
    pub(super) fn columns_for_assignment(&self, declared: &Arc<RowShape>) -> Arc<RowShape> {
        let view = self.current.as_deref().filter(|_| self.has_stale_row);
        NameResolver::new(view, &[]).row_shape(declared.ty.oid).unwrap_or_else(|| declared.clone())
    }

    /// Converts a variable to the columns of `now`, and returns whether it changed.
    fn convert_slot(
        &mut self,
        slot: &mut Slot,
        converter: &mut RowConverter<'_>,
        now: &CatalogSnapshot,
    ) -> SqlResult<bool> {
        let mut is_changed = false;
        let ty = if let SlotType::Value(ty, _) = slot.holds { ty } else { SqlType::RECORD };
        if let Some(converted) = converter.convert(&slot.value, ty)? {
            let earlier =
                self.earlier_value(&slot.value, now).filter(|_| !has_current_columns(&slot.value, now));
            let after = earlier.unwrap_or(converted);
            let before = std::mem::replace(&mut slot.value, after.clone());
            self.conversions.drain(..self.conversions.len().saturating_sub(CONVERSIONS_MAX - 1));
            self.conversions.push(Conversion { before, after });
            is_changed = true;
        }
        let shape = match &mut slot.holds {
            SlotType::Row(shape) => Some(shape),
            _ => slot.shape.as_mut(),
        };
        if let Some(shape) = shape
            && let Some(new) = converter.shape(shape)
        {
            (*shape, is_changed) = (new, true);
        }
        Ok(is_changed)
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
}

impl Runner<'_> {
    /// Gives the variables the columns that their row types have now. Returns whether any of them changed.
    pub(super) fn adopt_row_types(&mut self) -> bool {
        let version = self.db.catalog.version(Some(self.txn));
        if self.row_catalogs.current.as_ref().is_some_and(|view| view.version == version) {
            return false;
        }
        let (now, catalogs) = (self.db.catalog.view(Some(self.txn)), &mut self.row_catalogs);
        let Some(before) = catalogs.current.replace(now.clone()) else { return false };
        let (mut converter, mut is_changed) = (RowConverter::new(&before, &now), false);
        for slot in &mut self.frame.slots {
            match catalogs.convert_slot(slot, &mut converter, &now) {
                Ok(changed) => is_changed |= changed,
                Err(_) => catalogs.has_stale_row = true,
            }
        }
        if is_changed {
            catalogs.former.drain(..catalogs.former.len().saturating_sub(FORMER_MAX - 1));
            catalogs.former.push(before);
        }
        is_changed
    }

    /// Plans a statement over `variables`. It is planned again if they change while it waits for a lock.
    pub(super) async fn prepare_with_variables(
        &mut self,
        mut statement: ParsedStatement,
        variables: Variables,
        first_catalog: Option<Arc<CatalogSnapshot>>,
    ) -> SqlResult<Arc<PreparedPlan>> {
        loop {
            let types = self.frame.slots.iter().map(Slot::of_type).collect();
            statement.variables = Some(Arc::new(Variables { types, ..variables.clone() }));
            let first = first_catalog.clone();
            let prepared = prepare_again(self.db, &self.ctx, Some(self.txn), &statement, &[], first).await;
            if !self.adopt_row_types() {
                return prepared;
            }
        }
    }

    /// Converts the values of a USING clause, which were computed before their statement waited for its locks.
    pub(super) fn convert_arguments(&self, values: &mut [Datum], prepared: &PreparedPlan) -> SqlResult<()> {
        let now = prepared.catalog_snapshot();
        match self.row_catalogs.current.as_ref().filter(|before| before.version != now.version) {
            Some(before) => RowConverter::new(before, &now)
                .convert_all(values, prepared.parameters.iter().copied())
                .map(drop),
            None => Ok(()),
        }
    }
}
