//! Functions that give rows, in FROM and in select lists.

use std::sync::Arc;

use sextant_values::functions::{Rows, RowsFunction, Volatility};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, functions};

use super::{EvalCx, Expr, RoutineCall};

/// A call of a function that gives rows.
#[derive(Debug, Clone)]
pub struct RowsCall {
    pub function: &'static RowsFunction,
    pub args: Vec<Expr>,
    /// The types of the arguments.
    pub types: Vec<SqlType>,
    pub result: SqlType,
    /// The columns that the statement declares.
    pub declared: Option<Arc<RowShape>>,
}

/// Where rows come from.
#[derive(Debug, Clone)]
pub enum RowsSource {
    Call(RowsCall),
    /// A routine that a user made, with the columns that the statement declares.
    Routine(RoutineCall, Option<Arc<RowShape>>),
    /// One row of this value.
    Value(Expr),
}

/// How many columns are made of what a source gives.
#[derive(Debug, Clone)]
pub(crate) enum RowsForm {
    /// As many values as it gives.
    Values(usize),
    /// The fields of the one row that it gives as a value.
    Fields(usize),
    /// The same where nothing but the statement says what they are.
    Declared(Arc<RowShape>),
    /// One row as a value of the several that it gives.
    Record(Arc<RowShape>),
}

/// Rows in their form.
#[derive(Debug, Clone)]
pub struct RowsItem {
    pub source: RowsSource,
    pub(crate) form: RowsForm,
}

impl RowsCall {
    /// Its rows for one row of the input.
    fn begin(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Rows> {
        let mut values = Vec::with_capacity(self.args.len());
        for arg in &self.args {
            values.push(arg.eval(row, cx)?.into_owned());
        }
        let function = &self.function.function;
        if function.strict && values.iter().any(Datum::is_null) {
            return Ok(Box::new(std::iter::empty()));
        }
        let call = functions::Call {
            formatting: cx.formatting(),
            types: &self.types,
            result: self.result,
            declared: self.declared.as_ref(),
        };
        (function.run)(&call, &values)
    }
}

impl PartialEq for RowsCall {
    fn eq(&self, other: &RowsCall) -> bool {
        std::ptr::eq(self.function, other.function) && self.args == other.args && self.types == other.types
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
    /// The expressions in it.
    pub fn exprs(&self) -> &[Expr] {
        match self {
            RowsSource::Call(call) => &call.args,
            RowsSource::Routine(call, _) => &call.args,
            RowsSource::Value(value) => std::slice::from_ref(value),
        }
    }

    /// The same, to change them.
    pub(crate) fn exprs_mut(&mut self) -> &mut [Expr] {
        match self {
            RowsSource::Call(call) => &mut call.args,
            RowsSource::Routine(call, _) => &mut call.args,
            RowsSource::Value(value) => std::slice::from_mut(value),
        }
    }

    /// As EXPLAIN calls it.
    pub fn name(&self) -> &str {
        match self {
            RowsSource::Call(call) => call.function.function.name,
            RowsSource::Routine(call, _) => &call.callee.routine.name,
            RowsSource::Value(Expr::Call(call)) => call.function.name,
            RowsSource::Value(_) => "value",
        }
    }

    /// True when each run may give other rows.
    pub fn is_volatile(&self) -> bool {
        let is_volatile = match self {
            RowsSource::Call(call) => call.function.function.volatility == Volatility::Volatile,
            RowsSource::Routine(call, _) => call.volatility() == Volatility::Volatile,
            RowsSource::Value(_) => false,
        };
        is_volatile || self.exprs().iter().any(Expr::is_volatile)
    }
}

impl RowsItem {
    /// The number of columns.
    pub fn width(&self) -> usize {
        match &self.form {
            RowsForm::Values(count) | RowsForm::Fields(count) => *count,
            RowsForm::Declared(shape) => shape.fields.len(),
            RowsForm::Record(_) => 1,
        }
    }

    /// Its rows for one row of the input.
    pub fn begin(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Rows> {
        match &self.source {
            RowsSource::Call(call) => call.begin(row, cx),
            RowsSource::Routine(..) => Err(SqlError::internal("a routine that nothing waits for")),
            RowsSource::Value(value) => {
                let value = value.eval(row, cx)?.into_owned();
                Ok(Box::new(std::iter::once(Ok(vec![value]))))
            }
        }
    }

    /// Appends the columns of a row.
    pub fn put(&self, values: Vec<Datum>, out: &mut Vec<Datum>) -> SqlResult<()> {
        match &self.form {
            RowsForm::Values(_) => out.extend(values),
            RowsForm::Record(shape) => out.push(Datum::record(shape.clone(), values)),
            RowsForm::Fields(_) | RowsForm::Declared(_) => {
                let record = values.first().and_then(Datum::as_record);
                if let (RowsForm::Declared(declared), Some(record)) = (&self.form, record) {
                    record.shape.must_be(declared)?;
                }
                let fields = record.into_iter().flat_map(|record| record.values.iter().cloned());
                out.extend(fields.chain(std::iter::repeat(Datum::Null)).take(self.width()));
            }
        }
        Ok(())
    }
}
