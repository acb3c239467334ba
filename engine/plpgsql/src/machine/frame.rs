//! The variables and the other state of one call.

use std::mem::{forget, replace, take};
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_session::SessionContext;
use sextant_values::{
    Array, Datum, RowShape, SqlError, SqlResult, SqlType, oids, operators, sqlstate, to_text,
};

use super::RowLoop;
use crate::code::{Address, Code, Slot};
use crate::options::Options;
use crate::step::{Action, Place};

/// The clock is read once in this many iterations or calls.
const STEPS_PER_CLOCK_READ: u32 = 64;
/// RETURN NEXT hands its rows to the driver when they have this many bytes.
const OUTPUT_BYTES_MAX: usize = 24 << 10;

pub struct Frame {
    pub slots: Vec<Datum>,
    /// The type of the value in each temporary.
    pub types: Vec<SqlType>,
    /// The current instruction.
    pub address: Address,
    /// The value of ROW_COUNT.
    pub row_count: u64,
    pub row_loops: Vec<RowLoop>,
    /// How many of the outermost `blocks` the driver has given a savepoint.
    pub savepoint_count: usize,
    /// The open blocks with handlers, each with its `Try` instruction and the length that `caught` had.
    pub(super) blocks: Vec<(Address, usize)>,
    /// The errors whose handlers are running, innermost last.
    pub(super) caught: Vec<SqlError>,
    /// The subscripts that the current step has computed so far.
    pub(super) subscripts: Vec<i32>,
    output: RowBatch,
    output_bytes: usize,
    steps: u32,
    /// The options, with the statement's start time and the number of changed settings when they were read.
    options: Option<((i64, u64), Options)>,
}

/// What a plan assumes about a slot whose type only its value shows.
#[derive(Debug, Clone)]
pub struct Guard {
    pub slot: Slot,
    /// The type of a temporary.
    pub ty: Option<SqlType>,
    /// The columns that a row in the slot must have.
    pub shape: Option<Arc<RowShape>>,
    /// Whether the slot must hold a row, because the plan uses a field of a `record`.
    pub needs_row: bool,
}

/// The routine that PostgreSQL names in errors about the columns of a row variable.
pub const RECORD_ERROR_ROUTINE: &str = "plpgsql_exec_get_datum_type_info";

#[must_use]
pub fn unassigned_record_error(name: &str) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, format!("record \"{name}\" is not assigned yet"))
        .detail("The tuple structure of a not-yet-assigned record is indeterminate.")
        .routine(RECORD_ERROR_ROUTINE)
}

#[cold]
fn adopt_if_equal(known: &mut Arc<RowShape>, found: &Arc<RowShape>) -> bool {
    let is_equal = **known == **found;
    if is_equal {
        known.clone_from(found);
    }
    is_equal
}

fn contains_row(value: &Datum) -> bool {
    match value {
        Datum::Record(_) => true,
        Datum::Array(array) => array.element.oid == oids::RECORD,
        _ => false,
    }
}

/// Builds a row. It checks the limits on rows within rows, which a loop can nest without end.
pub fn checked_row(shape: Arc<RowShape>, values: Vec<Datum>) -> SqlResult<Datum> {
    let is_nested = values.iter().any(contains_row);
    let row = Datum::record(shape, values);
    if is_nested { row.checked_size() } else { Ok(row) }
}

pub(super) fn subscript(value: &Datum) -> SqlResult<i32> {
    match value {
        Datum::Int4(subscript) => Ok(*subscript),
        _ => Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "array subscript in assignment must not be null")),
    }
}

/// Assigns a value, without the call of a destructor if the old one needs none.
#[inline(always)]
pub(crate) fn store(place: &mut Datum, value: Datum) {
    if place.is_plain() {
        forget(replace(place, value));
    } else {
        if let Datum::Array(array) = place {
            clear_unshared(array);
        }
        *place = value;
    }
}

/// Empties an array that is about to be freed, without the call of a destructor for each plain element.
#[inline(never)]
fn clear_unshared(array: &mut Arc<Array>) {
    if let Some(array) = Arc::get_mut(array)
        && array.items.iter().all(Datum::is_plain)
    {
        array.items.drain(..).for_each(forget);
    }
}

fn wrong_type() -> SqlError {
    SqlError::internal("a PL/pgSQL variable does not have the type for which its statement was bound")
}

#[inline(always)]
fn check_null(code: &Code, slot: Slot, value: &Datum) -> SqlResult<()> {
    if value.is_null() { require_nullable(code, slot) } else { Ok(()) }
}

#[inline(never)]
fn require_nullable(code: &Code, slot: Slot) -> SqlResult<()> {
    match &code.variables[slot].null_error {
        Some(message) => Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message.clone())),
        None => Ok(()),
    }
}

/// Returns the value of a place. A NULL row first becomes a row of NULLs.
fn value_at<'s>(slots: &'s mut [Datum], place: &Place) -> SqlResult<&'s mut Datum> {
    let variable = &mut slots[place.slot];
    let Some((field, shape)) = &place.field else { return Ok(variable) };
    if variable.is_null() {
        store(variable, Datum::record(shape.clone(), shape.fields.iter().map(|_| Datum::Null).collect()));
    }
    variable.record_mut().and_then(|row| row.values.get_mut(*field)).ok_or_else(wrong_type)
}

/// Changes an array in place. NULL counts as an empty array.
fn change_array(
    value: &mut Datum,
    element: SqlType,
    change: impl FnOnce(&mut Array) -> SqlResult<()>,
) -> SqlResult<()> {
    if let Some(array) = value.array_mut() {
        return change(array);
    }
    let mut array = Array::from_items(element, Vec::new());
    change(&mut array)?;
    *value = Datum::array(array);
    Ok(())
}

/// Like [`Array::set`], and faster for an existing element of a one-dimensional array.
fn set_element(array: &mut Array, subscripts: &[i32], value: Datum) -> SqlResult<()> {
    if let ([dimension], [subscript]) = (&array.dims[..], subscripts)
        && let Ok(position) = usize::try_from(i64::from(*subscript) - i64::from(dimension.lower))
        && let Some(item) = array.items.get_mut(position)
    {
        store(item, value);
        return Ok(());
    }
    array.set(subscripts, value)
}

/// Replaces an array by a slice of it, in place if it has one dimension and is not shared.
fn keep_slice(value: &mut Datum, low: i32, high: i32) {
    let Datum::Array(whole) = value else { return };
    if let Some(Array { dims, items, .. }) = Arc::get_mut(whole)
        && let [dimension] = &mut dims[..]
    {
        let (low, high) = (low.max(dimension.lower), high.min(dimension.upper()));
        // A much shorter slice is copied, which frees the memory of the rest.
        if low <= high && high.abs_diff(low) as usize >= items.capacity() / 8 {
            items.truncate(high.abs_diff(dimension.lower) as usize + 1);
            items.drain(..low.abs_diff(dimension.lower) as usize);
            (dimension.lower, dimension.len) = (1, high - low + 1);
            return;
        }
    }
    *whole = Arc::new(whole.slice(&[(Some(low), Some(high))]));
}

impl Frame {
    #[must_use]
    pub fn new(code: &Code) -> Frame {
        let mut frame = Frame {
            slots: vec![Datum::Null; code.variables.len()],
            types: vec![SqlType::TEXT; code.variables.len()],
            address: 0,
            row_count: 0,
            row_loops: (0..code.row_loop_count).map(|_| RowLoop::default()).collect(),
            savepoint_count: 0,
            blocks: Vec::new(),
            caught: Vec::new(),
            subscripts: Vec::new(),
            output: RowBatch::new(code.types.columns.as_ref().map_or(1, |shape| shape.fields.len())),
            output_bytes: 0,
            steps: 0,
            options: None,
        };
        frame.set_found(code, false);
        frame
    }

    pub(super) fn reset(&mut self, code: &Code) {
        self.slots.iter_mut().for_each(|value| store(value, Datum::Null));
        self.set_found(code, false);
        (self.address, self.row_count, self.savepoint_count) = (0, 0, 0);
        self.row_loops.fill_with(RowLoop::default);
        self.blocks.clear();
        self.caught.clear();
        self.subscripts.clear();
        if take(&mut self.output_bytes) > 0 {
            self.output.truncate(0);
        }
    }

    #[inline]
    pub fn set_found(&mut self, code: &Code, is_found: bool) {
        store(&mut self.slots[code.found], Datum::Bool(is_found));
    }

    #[inline]
    pub fn set_temporary(&mut self, slot: Slot, value: Datum, ty: SqlType) {
        store(&mut self.slots[slot], value);
        self.types[slot] = ty;
    }

    /// Removes the value of a temporary, and returns its text form.
    pub fn take_text(&mut self, slot: Slot, cx: &EvalCx<'_>) -> Option<String> {
        let value = take(&mut self.slots[slot]);
        (!value.is_null()).then(|| to_text(&value, self.types[slot], &cx.format_context()))
    }

    /// Returns the number of open blocks that have handlers.
    #[must_use]
    pub fn block_count(&self) -> usize {
        self.blocks.len()
    }

    pub fn options(&mut self, ctx: &SessionContext) -> Options {
        let now = (ctx.statement_start, ctx.changed_settings().change_count());
        match self.options {
            Some((read_at, options)) if read_at == now => options,
            _ => self.options.insert((now, Options::read(ctx))).1,
        }
    }

    #[inline]
    pub(super) fn should_yield(&mut self) -> bool {
        self.steps = self.steps.wrapping_add(1);
        self.steps.is_multiple_of(STEPS_PER_CLOCK_READ) && sextant_tables::yielding::should_yield()
    }

    /// Whether all guards hold. A guard adopts an equal list of columns, to compare only its address next
    /// time.
    #[inline(always)]
    pub fn passes(&self, guards: &mut [Guard]) -> bool {
        for guard in guards {
            let has_columns = match (&self.slots[guard.slot], &mut guard.shape) {
                (Datum::Record(row), Some(shape)) => {
                    Arc::ptr_eq(&row.shape, shape) || adopt_if_equal(shape, &row.shape)
                }
                (Datum::Record(_), None) => false,
                _ => !guard.needs_row,
            };
            if !has_columns || guard.ty.as_ref().is_some_and(|ty| *ty != self.types[guard.slot]) {
                return false;
            }
        }
        true
    }

    /// Finishes the current instruction with the value of its step.
    #[inline(always)]
    pub(super) fn apply(&mut self, code: &Code, action: &Action, value: Datum) -> SqlResult<()> {
        match action {
            Action::SetNullOrFail(_, error) if !value.is_null() => return Err(error.clone()),
            Action::Set(slot) | Action::SetFromCall(slot) | Action::SetNullOrFail(slot, _) => {
                check_null(code, *slot, &value)?;
                store(&mut self.slots[*slot], value);
            }
            Action::SetTemporary(slot, ty) => self.set_temporary(*slot, value, *ty),
            Action::Move { from, to, shape } => {
                let mut value = take(&mut self.slots[*from]);
                check_null(code, *to, &value)?;
                if let Some(shape) = shape
                    && let Some(row) = value.record_mut()
                {
                    row.shape.clone_from(shape);
                }
                store(&mut self.slots[*to], value);
            }
            Action::Branch { when, to } if value.is_true() == *when => {
                self.address = *to;
                return Ok(());
            }
            Action::Branch { .. } => {}
            Action::Discard | Action::SetQueryRow(_) => {
                if let Action::SetQueryRow(slot) = action {
                    self.set_temporary(*slot, value, SqlType::RECORD);
                }
                self.row_count = 1;
                self.set_found(code, true);
            }
            _ => self.change_in_place(code, action, value)?,
        }
        self.address += 1;
        Ok(())
    }

    #[inline(never)]
    fn change_in_place(&mut self, code: &Code, action: &Action, value: Datum) -> SqlResult<()> {
        let slots = &mut self.slots[..];
        match action {
            Action::SetField(place) => {
                let value = if contains_row(&value) { value.checked_size()? } else { value };
                store(value_at(slots, place)?, value);
            }
            Action::SetElement(place, element) => {
                change_array(value_at(slots, place)?, *element, |array| {
                    set_element(array, &self.subscripts, value)
                })?;
                self.subscripts.clear();
            }
            Action::AppendElement(place, element) => {
                change_array(value_at(slots, place)?, *element, |array| array.push(value))?;
            }
            Action::PrependElement(place, element) => {
                let prepend = |array: &mut Array| array.push(value).map(|()| array.items.rotate_right(1));
                change_array(value_at(slots, place)?, *element, prepend)?;
            }
            Action::KeepSlice(place) => match value.as_record().map(|bounds| &bounds.values[..]) {
                Some([Datum::Int4(high), Datum::Int4(low)]) => {
                    keep_slice(value_at(slots, place)?, *low, *high)
                }
                _ => {
                    if place.field.is_none() {
                        require_nullable(code, place.slot)?;
                    }
                    *value_at(slots, place)? = Datum::Null;
                }
            },
            Action::AppendArray(place) => {
                let target = value_at(slots, place)?;
                if let Some(more) = value.as_array() {
                    change_array(target, more.element, |array| array.append(more))?;
                }
            }
            Action::AppendText(place) => {
                if place.field.is_none() {
                    check_null(code, place.slot, &value)?;
                }
                match (value_at(slots, place)?, &value) {
                    (Datum::Text(text), Datum::Text(more)) => text.append(more)?,
                    (Datum::Null, _) => {}
                    (target, Datum::Null) => *target = Datum::Null,
                    (target, more) => {
                        sextant_resources::check_memory(
                            2 * (target.estimated_bytes() + more.estimated_bytes()),
                        )?;
                        *target = (operators::CONCAT.run)(target, more)?;
                    }
                }
            }
            Action::ChangeAndMove { change, from, to: (to, ty) } => {
                self.change_in_place(code, change, value)?;
                let changed = take(&mut self.slots[*from]);
                self.set_temporary(*to, changed, *ty);
            }
            _ => return Err(wrong_type()),
        }
        Ok(())
    }

    pub(super) fn take_result(&mut self, code: &Code) -> SqlResult<Datum> {
        match (&code.outputs[..], &code.types.columns) {
            ([], _) => Ok(take(&mut self.slots[code.result])),
            (outputs, Some(shape)) if code.has_output_columns => {
                checked_row(shape.clone(), outputs.iter().map(|slot| self.slots[*slot].clone()).collect())
            }
            ([only, ..], _) => Ok(self.slots[*only].clone()),
        }
    }

    /// Adds the result, or the output parameters, to the routine's rows. Returns whether the buffer is full.
    pub fn return_next(&mut self, code: &Code) -> SqlResult<bool> {
        let width = self.output.width();
        if code.has_output_columns {
            self.output.push(code.outputs.iter().map(|slot| self.slots[*slot].clone()));
        } else {
            match (self.take_result(code)?, &code.types.columns) {
                (value, None) => self.output.push([value]),
                (Datum::Record(row), Some(shape))
                    if row
                        .shape
                        .fields
                        .iter()
                        .map(|field| field.ty.oid)
                        .eq(shape.fields.iter().map(|field| field.ty.oid)) =>
                {
                    self.output.push(row.values.iter().cloned());
                }
                (Datum::Null, _) => self.output.push(std::iter::repeat_n(Datum::Null, width)),
                _ => {
                    let message = "returned record type does not match expected record type";
                    return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                }
            }
        }
        let row = self.output.row(self.output.len() - 1);
        self.output_bytes += 1 + size_of_val(row) + row.iter().map(Datum::estimated_bytes).sum::<usize>();
        Ok(self.output_bytes >= OUTPUT_BYTES_MAX)
    }

    /// Removes the rows that RETURN NEXT has collected.
    pub fn take_output(&mut self) -> RowBatch {
        let mut empty = RowBatch::new(self.output.width());
        if take(&mut self.output_bytes) >= OUTPUT_BYTES_MAX {
            empty.reserve(self.output.len());
        }
        replace(&mut self.output, empty)
    }
}
