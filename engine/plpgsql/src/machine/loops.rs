//! The instructions of FOR and FOREACH.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_session::{Notice, SessionContext};
use sextant_values::{Array, Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::Frame;
use crate::code::{Code, Elements, Range, Slot};
use crate::options::ExtraCheck;

/// The state of a FOR loop over rows. The driver fetches them from the loop's cursor.
#[derive(Default)]
pub struct RowLoop {
    pub cursor: String,
    /// The variable of a declared cursor. The body can use it, so the loop fetches no row in advance.
    pub variable: Option<Slot>,
    /// Whether the variable was NULL before the loop.
    pub was_unnamed: bool,
    pub shape: Option<Arc<RowShape>>,
    pub rows: VecDeque<Datum>,
    pub is_exhausted: bool,
    pub has_had_rows: bool,
}

impl RowLoop {
    pub(super) fn needs_rows(&self) -> bool {
        self.rows.is_empty() && !self.is_exhausted
    }
}

impl Frame {
    /// Returns whether the loop has a first iteration.
    pub(super) fn start_range(&mut self, code: &Code, range: &Range) -> SqlResult<bool> {
        let [Datum::Int4(first), Datum::Int4(last), Datum::Int4(1..), ..] = self.slots[range.counter..]
        else {
            let message = "BY value of FOR loop must be greater than zero";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        };
        let has_any = if range.is_reverse { first >= last } else { first <= last };
        self.slots[range.variable] = Datum::Int4(first);
        if !has_any {
            self.set_found(code, false);
        }
        Ok(has_any)
    }

    /// Returns whether the loop has another iteration.
    #[inline]
    pub(super) fn advance_range(&mut self, range: &Range) -> bool {
        let [Datum::Int4(counter), Datum::Int4(last), Datum::Int4(step), ..] =
            &mut self.slots[range.counter..]
        else {
            return false;
        };
        let next = match range.is_reverse {
            true => counter.checked_sub(*step).filter(|next| *next >= *last),
            false => counter.checked_add(*step).filter(|next| *next <= *last),
        };
        let Some(next) = next else { return false };
        *counter = next;
        match &mut self.slots[range.variable] {
            Datum::Int4(variable) => *variable = next,
            variable => *variable = Datum::Int4(next),
        }
        true
    }

    pub(super) fn start_elements(&mut self, elements: &Elements) -> SqlResult<()> {
        let mismatch = |message: &str| Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        let dimensions = match &self.slots[elements.array] {
            Datum::Array(array) => array.dims.len(),
            Datum::Null => {
                return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "FOREACH expression must not be null"));
            }
            _ => {
                let ty = self.types[elements.array].name();
                return mismatch(&format!("FOREACH expression must yield an array, not type {ty}"));
            }
        };
        self.slots[elements.array + 1] = Datum::Int8(0);
        match (elements.slice, elements.is_target_array) {
            (slice, _) if slice as usize > dimensions => {
                let message = format!("slice dimension ({slice}) is out of the valid range 0..{dimensions}");
                Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message))
            }
            (0, Some(true)) => mismatch("FOREACH loop variable must not be of an array type"),
            (1.., Some(false)) => mismatch("FOREACH ... SLICE loop variable must be of an array type"),
            _ => Ok(()),
        }
    }

    /// Returns whether the array has another element or slice.
    pub(super) fn next_element(&mut self, code: &Code, elements: &Elements) -> SqlResult<bool> {
        let [Datum::Array(array), Datum::Int8(taken), ..] = &mut self.slots[elements.array..] else {
            return Ok(false);
        };
        let inner = &array.dims[array.dims.len() - elements.slice as usize..];
        let (start, size) =
            (*taken as usize, inner.iter().map(|dimension| dimension.len as usize).product::<usize>());
        let Some(items) = array.items.get(start..start + size.max(1)) else {
            self.set_found(code, start > 0);
            return Ok(false);
        };
        *taken += items.len() as i64;
        let (value, ty) = match elements.slice {
            0 => (items[0].clone(), array.element),
            _ => {
                let slice = Array::with_dims(array.element, inner.to_vec(), items.to_vec())?;
                (Datum::array(slice), self.types[elements.array])
            }
        };
        self.set_temporary(elements.into, value, ty);
        Ok(true)
    }

    /// Returns whether the loop's targets are to be assigned.
    pub(super) fn next_row(&mut self, number: usize, into: Slot) -> bool {
        let state = &mut self.row_loops[number];
        let row = match (state.rows.pop_front(), &state.shape) {
            (Some(row), _) => {
                state.has_had_rows = true;
                row
            }
            (None, Some(shape)) if !state.has_had_rows => {
                Datum::record(shape.clone(), vec![Datum::Null; shape.fields.len()])
            }
            (None, _) => return false,
        };
        self.set_temporary(into, row, SqlType::RECORD);
        true
    }

    #[inline]
    pub(super) fn has_width(&self, row: Slot, width: usize) -> bool {
        self.slots[row].as_record().is_none_or(|row| row.values.len() == width)
    }

    pub(super) fn report_wrong_width(&mut self, ctx: &SessionContext) -> SqlResult<Option<Notice>> {
        let check = self.options(ctx).strict_multi_assignment;
        let setting = match check {
            ExtraCheck::Off => return Ok(None),
            ExtraCheck::Warning => "extra_warnings",
            ExtraCheck::Error => "extra_errors",
        };
        let message = "number of source and target fields in assignment does not match";
        check.report(
            SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                .detail(format!("strict_multi_assignment check of {setting} is active."))
                .hint("Make sure the query returns the exact list of columns."),
        )
    }
}
