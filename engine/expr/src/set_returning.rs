//! Set-returning function calls in FROM and in select lists.

use std::sync::Arc;

use sextant_values::functions::{Rows, SetReturningFunction, Volatility};
use sextant_values::{Datum, RowShape, SqlResult, SqlType};

use super::pure_call::{self, Signature};
use super::{EvalCx, Expr, RoutineCall};

/// A call of a built-in set-returning function.
#[derive(Debug, Clone)]
pub struct SetReturningCall {
    pub function: &'static SetReturningFunction,
    pub args: Vec<Expr>,
    /// The types of the arguments.
    pub arg_types: Vec<SqlType>,
    pub result_type: SqlType,
    /// The column definition list that the statement supplies, if any.
    pub column_definitions: Option<Arc<RowShape>>,
}

/// The source of the rows of a function scan or set-returning select list item.
#[derive(Debug, Clone)]
pub enum RowsSource {
    Call(SetReturningCall),
    /// A user-defined routine, with the statement's column definition list, if any.
    Routine(RoutineCall, Option<Arc<RowShape>>),
    /// A scalar expression, which produces a single row.
    Value(Expr),
    /// The rows of a foreign table.
    Foreign(Box<crate::foreign::ForeignScan>),
}

/// How the values that a source returns are mapped to output columns.
#[derive(Debug, Clone)]
pub enum ColumnMapping {
    /// Each of this many values becomes a column.
    Values(usize),
    /// The source returns one composite value, which is expanded into this many columns.
    Fields(usize),
    /// The source returns one `record` value, which is expanded according to the statement's column definition list.
    Declared(Arc<RowShape>),
    /// The source's values are packed into a single composite column.
    Record(Arc<RowShape>),
}

/// A row source together with the mapping of its values to columns.
#[derive(Debug, Clone)]
pub struct FunctionScanItem {
    pub source: RowsSource,
    pub form: ColumnMapping,
}

impl SetReturningCall {
    /// Starts the function with the values of its arguments and returns its rows.
    pub fn begin(&self, values: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Rows> {
        let function = &self.function.function;
        if function.strict && values.iter().any(Datum::is_null) {
            return Ok(Box::new(std::iter::empty()));
        }
        let signature = Signature {
            types: &self.arg_types,
            result: self.result_type,
            declared: self.column_definitions.as_ref(),
        };
        pure_call::call((function.run as usize, function.run), cx, signature, values)
    }
}

impl PartialEq for SetReturningCall {
    fn eq(&self, other: &SetReturningCall) -> bool {
        std::ptr::eq(self.function, other.function)
            && self.args == other.args
            && self.arg_types == other.arg_types
    }
}

impl PartialEq for RowsSource {
    fn eq(&self, other: &RowsSource) -> bool {
        match (self, other) {
            (RowsSource::Call(a), RowsSource::Call(b)) => a == b,
            (RowsSource::Routine(a, _), RowsSource::Routine(b, _)) => {
                a.callee.routine.oid == b.callee.routine.oid && a.args == b.args
            }
            (RowsSource::Value(a), RowsSource::Value(b)) => a == b,
            _ => false,
        }
    }
}

impl RowsSource {
    /// Returns the argument expressions of the source.
    pub fn exprs(&self) -> &[Expr] {
        match self {
            RowsSource::Call(call) => &call.args,
            RowsSource::Routine(call, _) => &call.args,
            RowsSource::Value(value) => std::slice::from_ref(value),
            RowsSource::Foreign(scan) => &scan.clauses.args,
        }
    }

    /// Returns the argument expressions of the source, mutably.
    pub fn exprs_mut(&mut self) -> &mut [Expr] {
        match self {
            RowsSource::Call(call) => &mut call.args,
            RowsSource::Routine(call, _) => &mut call.args,
            RowsSource::Value(value) => std::slice::from_mut(value),
            RowsSource::Foreign(scan) => &mut scan.clauses.args,
        }
    }

    /// Returns the name that EXPLAIN shows for the source.
    pub fn name(&self) -> &str {
        match self {
            RowsSource::Call(call) => call.function.function.name,
            RowsSource::Routine(call, _) => &call.callee.routine.name,
            RowsSource::Value(Expr::Call(call)) => call.function.name,
            RowsSource::Value(_) => "value",
            RowsSource::Foreign(_) => "foreign table",
        }
    }

    /// Whether the source may return different rows on each run.
    pub fn is_volatile(&self) -> bool {
        let is_volatile = match self {
            RowsSource::Call(call) => call.function.function.volatility == Volatility::Volatile,
            RowsSource::Routine(call, _) => call.volatility() == Volatility::Volatile,
            RowsSource::Value(_) => false,
            RowsSource::Foreign(scan) => scan.locking.is_some() && !scan.with_id,
        };
        is_volatile || self.exprs().iter().any(Expr::is_volatile)
    }
}

impl FunctionScanItem {
    /// Returns the number of output columns.
    pub fn width(&self) -> usize {
        match &self.form {
            ColumnMapping::Values(count) | ColumnMapping::Fields(count) => *count,
            ColumnMapping::Declared(shape) => shape.fields.len(),
            ColumnMapping::Record(_) => 1,
        }
    }

    /// Maps one row of the source to output columns and appends them to `out`.
    pub fn append_output_columns(&self, values: Vec<Datum>, out: &mut Vec<Datum>) -> SqlResult<()> {
        match &self.form {
            ColumnMapping::Values(_) => out.extend(values),
            ColumnMapping::Record(shape) => out.push(Datum::record(shape.clone(), values).checked_size()?),
            ColumnMapping::Fields(_) | ColumnMapping::Declared(_) => {
                let end = out.len() + self.width();
                if let Some(Datum::Record(record)) = values.into_iter().next() {
                    if let ColumnMapping::Declared(declared) = &self.form
                        && !Arc::ptr_eq(&record.shape, declared)
                    {
                        record.shape.check_column_definitions(declared)?;
                    }
                    match Arc::try_unwrap(record) {
                        Ok(record) => out.extend(record.values),
                        Err(shared) => out.extend_from_slice(&shared.values),
                    }
                }
                out.resize_with(end, Datum::default);
            }
        }
        Ok(())
    }
}
