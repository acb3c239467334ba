//! Calls of user-defined routines.
//!
//! A function whose body is a single expression is evaluated inline. Any other routine runs asynchronously, like a correlated
//! subquery: evaluation requests the call ([`PendingCall::Routine`](super::PendingCall::Routine)) and is retried when the result
//! is available.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{ObjectAddress, PrivilegeSet, RoutineInfo, is_name_type};
use sextant_values::functions::Volatility;
use sextant_values::{
    Array, Collation, Datum, FormatSettings, RowShape, SqlError, SqlResult, SqlType, sqlstate,
};

use super::{EvalCx, Expr, PendingCall, encode_values};

/// A user-defined routine with its types resolved for one call site.
#[derive(Debug, Clone)]
pub struct Callee {
    pub routine: Arc<RoutineInfo>,
    /// The type of each input parameter.
    pub arg_types: Vec<SqlType>,
    pub input_collation: InputCollation,
    pub result_type: SqlType,
    /// The row type of the result, if it has several columns.
    pub result_shape: Option<Arc<RowShape>>,
    /// The inlined body, if it is a single expression over the arguments.
    pub inlined_body: Option<Expr>,
    /// For a function that only index expressions inline, its body with the literals as the session reads them.
    pub body_in_index: Option<Expr>,
    /// The settings of the session that bound the call.
    pub settings: FormatSettings,
    /// Whether the routine runs asynchronously in the middle of expression evaluation.
    pub may_suspend: bool,
    /// Whether the first argument is an array, and the routine is a cast that converts each of its elements.
    pub for_each_element: bool,
    /// Whether the routine is a support function of an aggregate, for which the privilege on the aggregate suffices.
    pub is_aggregate_support: bool,
}

impl Callee {
    /// Whether two call sites of one routine give the same result for the same arguments, which depends on their collations.
    pub(super) fn is_equivalent_to(&self, other: &Callee) -> bool {
        let collation = |ty: &SqlType| if ty.collation.is_default() { 0 } else { ty.collation.oid };
        self.routine.oid == other.routine.oid
            && (self.arg_types.iter().map(collation).eq(other.arg_types.iter().map(collation))
                || self.inlined_body.is_some() && self.inlined_body == other.inlined_body)
    }
}

/// The collation that a call's arguments have in common, which the routine's parameters and variables take. There is none if no
/// argument is collatable, or if their collations conflict.
#[derive(Debug, Clone, Copy, Default)]
pub struct InputCollation(pub Option<Collation>);

impl InputCollation {
    /// Returns the type of a parameter or variable that is declared as `ty`.
    pub fn apply_to(self, ty: SqlType) -> SqlType {
        match self.0 {
            None => ty,
            // Only `name` needs the default spelled out, because it otherwise sorts by bytes.
            Some(input) if input.is_default() && (input.order.is_byte_order() || !is_name_type(ty)) => {
                ty.with_collation(Collation::NONE)
            }
            Some(input) => ty.with_collation(input),
        }
    }
}

/// A call of a user-defined routine.
#[derive(Debug, Clone)]
pub struct RoutineCall {
    pub callee: Arc<Callee>,
    /// One argument for each input parameter.
    pub args: Vec<Expr>,
}

impl RoutineCall {
    pub fn volatility(&self) -> Volatility {
        self.callee.routine.volatility
    }

    pub fn eval_args(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Vec<Datum>> {
        self.args.iter().map(|arg| arg.eval(row, cx).map(Cow::into_owned)).collect()
    }

    pub(super) fn eval(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Datum> {
        let args = self.eval_args(row, cx)?;
        if !self.callee.for_each_element {
            return self.call(args, cx);
        }
        let Some(array) = args.first().and_then(Datum::as_array) else { return Ok(Datum::Null) };
        let converted = |item: &Datum| self.call([std::slice::from_ref(item), &args[1..]].concat(), cx);
        let items = array.items.iter().map(converted).collect::<SqlResult<_>>()?;
        let element = SqlType::from_oid_unchecked(self.callee.result_type.oid);
        Ok(Datum::array(Array { element, dims: array.dims.clone(), items }))
    }

    fn call(&self, args: Vec<Datum>, cx: &EvalCx<'_>) -> SqlResult<Datum> {
        let callee = &self.callee;
        if !callee.is_aggregate_support {
            cx.require_privilege(ObjectAddress::Routine(callee.routine.oid), PrivilegeSet::EXECUTE)?;
        }
        if callee.routine.strict && args.iter().any(Datum::is_null) {
            return Ok(Datum::Null);
        }
        if let Some(direct) = &callee.inlined_body {
            // Functions that call each other twice need exponential time.
            sextant_resources::count_call()?;
            return direct.eval(&args, cx).map(Cow::into_owned);
        }
        let call = (callee.routine.oid, encode_values(&args));
        if let Some(value) = cx.volatile_memo.borrow_mut().replay_call(&call) {
            return Ok(value);
        }
        *cx.pending_call.borrow_mut() = Some(PendingCall::Routine(callee.clone(), args));
        // A caller that can wait for the routine discards this error.
        Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            "only a function that is a single SQL expression can be called here",
        ))
    }
}
