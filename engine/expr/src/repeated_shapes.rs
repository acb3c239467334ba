//! Keeps the shapes that a statement has last computed from values that do not depend on the row.
//!
//! In `ST_Intersects(geom, ST_Buffer($1, 100))`, the buffer is then built once, and all rows get the same value with its index of edges.

use std::sync::Arc;

use sextant_resources::sync::Mutex;
use sextant_session::session::fast_paths::FastPath;
use sextant_values::{Datum, SqlResult, SqlType};

use crate::{Call, Cast, EvalCx, Expr, FunctionImpl};

/// A statement keeps this many results, and forgets the one that it has not used for the longest time.
const RESULTS_MAX: usize = 16;

/// What a result was computed with.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Operation {
    /// The address of a function's declaration.
    Call(usize),
    Cast {
        from: SqlType,
        to: SqlType,
    },
}

#[derive(Debug)]
struct Known {
    operation: Operation,
    args: Vec<Datum>,
    result: Datum,
}

/// The latest result is the last.
#[derive(Debug, Default)]
pub(crate) struct RepeatedShapes(Mutex<Vec<Known>>);

#[inline(always)]
pub(crate) fn is_shape(ty: SqlType) -> bool {
    ty.oid == SqlType::GEOMETRY.oid || ty.oid == SqlType::GEOGRAPHY.oid
}

/// Large shapes would take long to compare, and equal ones are nearly always the same value.
fn is_same(known: &Datum, given: &Datum) -> bool {
    match (known, given) {
        (Datum::Custom(known), Datum::Custom(given)) => Arc::ptr_eq(known, given),
        _ => known == given,
    }
}

fn reused(
    cx: &EvalCx<'_>,
    operation: Operation,
    args: &[Datum],
    compute: impl FnOnce() -> SqlResult<Datum>,
) -> SqlResult<Datum> {
    let Some(statement) = cx.subplan_cache.filter(|_| cx.ctx.allows_fast_path(FastPath::RepeatedShapes))
    else {
        return compute();
    };
    let shapes = &statement.value_sets().repeated_shapes.0;
    {
        let mut all = shapes.lock();
        let is_it = |known: &Known| {
            known.operation == operation && known.args.iter().zip(args).all(|(a, b)| is_same(a, b))
        };
        if let Some(at) = all.iter().rposition(is_it) {
            FastPath::RepeatedShapes.count_use();
            let result = all[at].result.clone();
            all[at..].rotate_left(1);
            return Ok(result);
        }
    }
    let result = compute()?;
    let mut all = shapes.lock();
    if all.len() == RESULTS_MAX {
        all.remove(0);
    }
    all.push(Known { operation, args: args.to_vec(), result: result.clone() });
    Ok(result)
}

impl Call {
    /// Calls a function that returns a shape. For a costly one, columns are worth a look too: those of a join's outer row
    /// repeat, and so do the arguments of an inlined routine.
    #[inline(never)]
    pub(crate) fn apply_for_shape(
        &self,
        types: &[SqlType],
        args: &[Datum],
        cx: &EvalCx<'_>,
    ) -> SqlResult<Datum> {
        let compute = || self.function.run.call(cx, (types, self.result_type), args);
        let may_repeat =
            self.args.iter().all(Expr::is_runtime_constant) || crate::builtin_cost(self.function.name) > 1.0;
        match self.function.run {
            FunctionImpl::Values(_) if may_repeat && !self.function.variadic => {
                reused(cx, Operation::Call(std::ptr::from_ref(self.function).addr()), args, compute)
            }
            _ => compute(),
        }
    }
}

impl Cast {
    #[inline(never)]
    pub(crate) fn apply_for_shape(
        &self,
        value: &Datum,
        cx: &EvalCx<'_>,
        compute: impl FnOnce() -> SqlResult<Datum>,
    ) -> SqlResult<Datum> {
        match self.expr.is_runtime_constant() {
            true => reused(
                cx,
                Operation::Cast { from: self.source_type, to: self.target_type },
                std::slice::from_ref(value),
                compute,
            ),
            false => compute(),
        }
    }
}
