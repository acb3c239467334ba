//! Replaces the call of a scalar SQL function by its body, which is then planned and evaluated like a written
//! expression. A call that cannot be replaced evaluates its arguments first, and its bound body over them.

use sextant_expr::{Expr, RoutineCall};
use sextant_values::Datum;

use super::Binder;
use super::known_result::is_strict;

/// The largest expression that replaces a call. The limits on nesting do not count its levels.
const NODES_MAX: usize = 128;
/// The largest argument that is evaluated again for each use.
pub(super) const REPEATED_NODES_MAX: usize = 8;

impl Binder<'_> {
    /// Replaces an expression by the body of its function, if it is a call for which the two are equivalent.
    #[inline(never)]
    pub(super) fn substitute_body(&self, expr: &mut Expr) {
        // A bare column or constant has a meaning of its own in several clauses.
        if let Expr::Routine(call) = &*expr
            && let Some(body) = self.body_over_arguments(call).filter(|body| body.has_more_nodes_than(1))
        {
            *expr = body;
        }
    }

    fn substitute_all_bodies(&self, expr: &mut Expr) {
        expr.for_each_child_mut(&mut |part| self.substitute_all_bodies(part));
        self.substitute_body(expr);
    }

    fn body_over_arguments(&self, RoutineCall { callee, args }: &RoutineCall) -> Option<Expr> {
        let (routine, body) = (&callee.routine, callee.inlined_body.as_ref()?);
        if !self.may_inline(routine)
            || callee.for_each_element
            || callee.is_aggregate_support
            || callee.result_type.is_row()
        {
            return None;
        }
        let is_plain =
            |expr: &Expr| !expr.has_more_nodes_than(NODES_MAX) && !expr.can_wait() && !expr.is_volatile();
        let is_constant = |arg: &Expr| matches!(arg, Expr::Const(_));
        // An index is matched by the call, and the error of a constant call names the function.
        if self.catalog_snapshot.is_called_by_key(routine.oid)
            || !args.iter().chain([body]).all(is_plain)
            || args.iter().all(is_constant) && body.is_immutable()
        {
            return None;
        }
        let mut body = body.clone();
        self.substitute_all_bodies(&mut body);
        let untested = (0..args.len()).filter(|n| routine.strict && !is_null_with(&body, *n));
        let nulls: Vec<Expr> = untested.map(|n| Expr::IsNull(false, Box::new(Expr::Column(n)))).collect();
        if !nulls.is_empty() {
            body = Expr::Case(vec![(Expr::Or(nulls), Expr::Const(Datum::Null))], Box::new(body));
        }
        let mut uses = Vec::new();
        body.collect_columns(&mut uses);
        let fits = |(n, arg): (usize, &Expr)| match uses.iter().filter(|used| **used == n).count() {
            // The checks of grouping must still see an unused argument.
            0 => is_constant(arg),
            1 => true,
            _ => !arg.has_more_nodes_than(REPEATED_NODES_MAX),
        };
        if !args.iter().enumerate().all(fits) {
            return None;
        }
        body.substitute_columns(args);
        (!body.has_more_nodes_than(NODES_MAX)).then_some(body)
    }
}

/// Whether a body is NULL whenever argument `n` is.
fn is_null_with(body: &Expr, n: usize) -> bool {
    let mut is_null = *body == Expr::Column(n);
    if is_strict(body) {
        body.for_each_child(&mut |operand| is_null = is_null || is_null_with(operand, n));
    }
    is_null
}
