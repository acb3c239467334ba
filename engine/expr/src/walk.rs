//! Traversal, rewriting, volatility analysis and comparison of expressions.

use std::sync::Arc;

use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlType, TypeCategory, oids};

use super::{Expr, FunctionImpl};

/// Volatile functions that have no side effects.
const VOLATILE_WITHOUT_EFFECTS: &[&str] = &["random", "clock_timestamp"];

/// The built-in functions that read or change a value of the session.
const WITH_SESSION_STATE: &[&str] =
    &["current_setting", "currval", "lastval", "nextval", "set_config", "setval"];

impl Expr {
    /// Returns the height of the expression tree.
    pub fn depth(&self) -> usize {
        let mut deepest = 0;
        self.for_each_child(&mut |part| deepest = deepest.max(part.depth()));
        deepest + 1
    }

    pub fn has_more_nodes_than(&self, limit: usize) -> bool {
        let mut count = 0;
        self.any_subexpr(&mut |_| {
            count += 1;
            count > limit
        })
    }

    /// Calls `f` on each direct child expression.
    pub fn for_each_child<'a>(&'a self, f: &mut dyn FnMut(&'a Expr)) {
        sextant_resources::checkpoint();
        match self {
            Expr::Const(_)
            | Expr::Column(_)
            | Expr::Param(_)
            | Expr::Aggregate(_)
            | Expr::SetReturning(_)
            | Expr::Window(_)
            | Expr::Grouping(_)
            | Expr::Outer(_)
            | Expr::Subquery(_)
            | Expr::NextVal(_) => {}
            Expr::Unary(_, a) | Expr::Not(a) | Expr::IsNull(_, a) | Expr::IsBool(_, _, a) => f(a),
            Expr::InSubquery(a, ..) | Expr::Domain(a, _) | Expr::Field(a, _) => f(a),
            Expr::Binary(_, ab) | Expr::Compare(_, _, ab) | Expr::Distinct(_, _, ab) => {
                f(&ab.0);
                f(&ab.1);
            }
            Expr::And(parts) | Expr::Or(parts) | Expr::Coalesce(parts) => parts.iter().for_each(f),
            Expr::MinMax(_, _, parts) | Expr::Row(_, parts) => parts.iter().for_each(f),
            Expr::Call(call) => call.args.iter().for_each(f),
            Expr::Routine(call) => call.args.iter().for_each(f),
            Expr::SubPlan(plan) => plan.outer_refs.iter().for_each(f),
            // `test` is not visited, because it does not read the input row.
            Expr::Quantified(of) => {
                f(&of.left_operand);
                f(&of.array);
            }
            Expr::In(a, list, ..) => {
                f(a);
                list.iter().for_each(f);
            }
            Expr::Case(whens, otherwise) => {
                for (when, then) in whens {
                    f(when);
                    f(then);
                }
                f(otherwise);
            }
            Expr::Switch(switch) => switch.parts().for_each(f),
            Expr::Cast(cast) => f(&cast.expr),
        }
    }

    /// Calls `f` on each direct child expression, mutably.
    pub fn for_each_child_mut(&mut self, f: &mut dyn FnMut(&mut Expr)) {
        sextant_resources::checkpoint();
        match self {
            Expr::Const(_)
            | Expr::Column(_)
            | Expr::Param(_)
            | Expr::Aggregate(_)
            | Expr::SetReturning(_)
            | Expr::Window(_)
            | Expr::Grouping(_)
            | Expr::Outer(_)
            | Expr::Subquery(_)
            | Expr::NextVal(_) => {}
            Expr::Unary(_, a) | Expr::Not(a) | Expr::IsNull(_, a) | Expr::IsBool(_, _, a) => f(a),
            Expr::InSubquery(a, ..) | Expr::Domain(a, _) | Expr::Field(a, _) => f(a),
            Expr::Binary(_, ab) | Expr::Compare(_, _, ab) | Expr::Distinct(_, _, ab) => {
                f(&mut ab.0);
                f(&mut ab.1);
            }
            Expr::And(parts) | Expr::Or(parts) | Expr::Coalesce(parts) => parts.iter_mut().for_each(f),
            Expr::MinMax(_, _, parts) | Expr::Row(_, parts) => parts.iter_mut().for_each(f),
            Expr::Call(call) => call.args.iter_mut().for_each(f),
            Expr::Routine(call) => call.args.iter_mut().for_each(f),
            Expr::SubPlan(plan) => plan.outer_refs.iter_mut().for_each(f),
            Expr::Quantified(of) => {
                f(&mut of.left_operand);
                f(&mut of.array);
            }
            Expr::In(a, list, ..) => {
                f(a);
                list.iter_mut().for_each(f);
            }
            Expr::Case(whens, otherwise) => {
                for (when, then) in whens {
                    f(when);
                    f(then);
                }
                f(otherwise);
            }
            Expr::Switch(switch) => switch.parts_mut().for_each(f),
            Expr::Cast(cast) => f(&mut cast.expr),
        }
    }

    /// Whether this expression or any subexpression satisfies `test`.
    pub fn any_subexpr(&self, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
        if test(self) {
            return true;
        }
        let mut found = false;
        self.for_each_child(&mut |part| found = found || part.any_subexpr(test));
        found
    }

    /// Appends the input columns that the expression reads to `out`.
    pub fn collect_columns(&self, out: &mut Vec<usize>) {
        if let Expr::Column(n) = self {
            out.push(*n);
        }
        self.for_each_child(&mut |part| part.collect_columns(out));
    }

    /// Renumbers the column references: column `n` becomes column `to(n)`.
    pub fn shift_columns(&mut self, to: &dyn Fn(usize) -> usize) {
        if let Expr::Column(n) = self {
            *n = to(*n);
        }
        self.for_each_child_mut(&mut |part| part.shift_columns(to));
    }

    /// Replaces each reference to column `n` with `by[n]`.
    pub fn substitute_columns(&mut self, by: &[Expr]) {
        if let Expr::Column(n) = self {
            *self = by[*n].clone();
            return;
        }
        self.for_each_child_mut(&mut |part| part.substitute_columns(by));
    }

    /// Replaces each volatile subexpression that equals one of `columns` with a reference to the first such column.
    pub fn reuse_volatile_columns(&mut self, columns: &[Expr]) {
        match columns.iter().position(|column| column == self && column.is_volatile()) {
            Some(n) => *self = Expr::Column(n),
            None => self.for_each_child_mut(&mut |part| part.reuse_volatile_columns(columns)),
        }
    }

    /// Whether this condition is true only if a test of column `n` with `=`, IN or `= ANY` is true.
    pub fn requires_equality_on(&self, n: usize) -> bool {
        fn is_equality(test: &Expr) -> bool {
            match test {
                Expr::And(fields) => fields.iter().all(is_equality),
                _ => matches!(test, Expr::Compare(super::Comparison::Eq, ..)),
            }
        }
        let column = Expr::Column(n);
        let has_column =
            |side: &Expr| *side == column || matches!(side, Expr::Row(_, fields) if fields.contains(&column));
        match self {
            Expr::And(parts) => parts.iter().any(|part| part.requires_equality_on(n)),
            Expr::Or(parts) => parts.iter().all(|part| part.requires_equality_on(n)),
            Expr::Compare(super::Comparison::Eq, _, sides) => has_column(&sides.0) != has_column(&sides.1),
            Expr::In(left, .., false) | Expr::InSubquery(left, .., false) => has_column(left),
            Expr::Quantified(any) => {
                !any.requires_all && has_column(&any.left_operand) && is_equality(&any.comparison)
            }
            _ => false,
        }
    }

    /// Replaces each outer reference with the subquery's corresponding argument in `args`.
    pub fn substitute_outer_refs(&mut self, args: &[Expr]) {
        if let Expr::Outer(n) = self {
            *self = args[*n].clone();
            return;
        }
        self.for_each_child_mut(&mut |part| part.substitute_outer_refs(args));
    }

    /// Whether an evaluation can be suspended, and so needs a running statement.
    pub fn can_wait(&self) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::SubPlan(_) | Expr::Subquery(_) | Expr::InSubquery(..) | Expr::NextVal(_) => true,
            Expr::Routine(call) => call.callee.can_wait(),
            Expr::Call(call) => matches!(call.function.run, FunctionImpl::Waiting(_)),
            _ => part.has_inner_test(&Expr::can_wait),
        })
    }

    /// Whether each evaluation may cost as much as a query: it runs a correlated subquery, a routine that is not
    /// inlined, or a built-in function that reads storage or sleeps.
    pub fn is_costly(&self) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::SubPlan(_) => true,
            Expr::Routine(call) => call.callee.is_costly(),
            Expr::Call(call) => matches!(call.function.run, FunctionImpl::Waiting(_)),
            _ => part.has_inner_test(&Expr::is_costly),
        })
    }

    /// Whether `predicate` holds for an expression that this node evaluates over its operands instead of the row.
    fn has_inner_test(&self, predicate: &dyn Fn(&Expr) -> bool) -> bool {
        match self {
            Expr::Domain(_, rules) => rules.has_check(predicate),
            Expr::Quantified(of) => predicate(&of.comparison),
            Expr::Switch(switch) => switch.arms.iter().any(|arm| predicate(&arm.converted)),
            _ => false,
        }
    }

    /// Whether the expression contains a correlated subquery.
    pub fn has_subquery(&self) -> bool {
        self.any_subexpr(&mut |part| matches!(part, Expr::SubPlan(_)))
    }

    /// Whether the value is the same for every row of an execution and can be computed in advance: the expression reads no columns
    /// and calls nothing volatile.
    pub fn is_runtime_constant(&self) -> bool {
        !self.any_subexpr(&mut |part| match part {
            Expr::SubPlan(_) => true,
            Expr::Routine(call) => call.is_volatile(),
            Expr::Column(_) | Expr::Aggregate(_) | Expr::Window(_) | Expr::Grouping(_) => true,
            Expr::SetReturning(_) | Expr::NextVal(_) => true,
            Expr::Domain(_, rules) => rules.has_check(&Expr::can_see_earlier_row_changes),
            Expr::Call(call) => call.function.volatility == Volatility::Volatile,
            Expr::Quantified(of) => of.comparison.calls_volatile_function(),
            _ => false,
        })
    }

    /// Whether a condition has the same result for every row, so that it can be evaluated once before the rows are produced.
    pub fn is_one_time_condition(&self) -> bool {
        let mut columns = Vec::new();
        self.collect_columns(&mut columns);
        columns.is_empty() && !self.is_volatile()
    }

    /// Whether repeated evaluation over the same row may return different values.
    pub fn is_volatile(&self) -> bool {
        self.is_volatile_except(&[])
    }

    /// Whether the expression may call a volatile routine that runs statements. Such a routine sees the statement's changes to
    /// earlier rows, so each row must be finished before the expression is evaluated for the next.
    pub fn can_see_earlier_row_changes(&self) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::Routine(call) => call.callee.is_costly() && call.is_volatile(),
            Expr::SubPlan(plan) => plan.query.is_volatile,
            Expr::Domain(_, rules) => rules.has_check(&Expr::can_see_earlier_row_changes),
            _ => false,
        })
    }

    /// Whether the expression may have side effects, such as taking a lock, advancing a sequence or writing. If so, the number of
    /// rows it is evaluated for matters.
    pub fn has_side_effects(&self) -> bool {
        self.is_volatile_except(VOLATILE_WITHOUT_EFFECTS)
    }

    /// Whether the expression may read or change a sequence, a setting or a table. Its result can then depend on
    /// how many rows another operator has processed.
    pub fn uses_session_state(&self) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::NextVal(_) => true,
            Expr::SubPlan(plan) => plan.query.is_volatile,
            Expr::Call(call) => {
                call.function.run.needs_session() && WITH_SESSION_STATE.contains(&call.function.name)
            }
            Expr::Routine(call) => match &call.callee.inlined_body {
                Some(body) => body.uses_session_state(),
                None => call.volatility() != Volatility::Immutable,
            },
            _ => false,
        })
    }

    /// Whether the expression is volatile, ignoring calls of the listed functions.
    fn is_volatile_except(&self, functions: &[&str]) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::NextVal(_) => true,
            Expr::SubPlan(plan) => plan.query.is_volatile,
            Expr::Routine(call) => call.is_volatile(),
            Expr::Call(call) => {
                call.function.volatility == Volatility::Volatile && !functions.contains(&call.function.name)
            }
            Expr::Quantified(of) => of.comparison.calls_volatile_function(),
            _ => false,
        })
    }

    /// Whether the value depends only on the input row, so that it can be computed without a session.
    pub fn is_immutable(&self) -> bool {
        let mut needs_session = |part: &Expr| match part {
            // The domain's constraints can be altered.
            Expr::Domain(..) => true,
            Expr::Cast(cast) => cast.has_session_format,
            Expr::Call(_) => part.is_call_with_settings(),
            // A function may be declared IMMUTABLE although its body is not.
            Expr::Routine(call) => call.callee.inlined_body.as_ref().is_some_and(|body| !body.is_immutable()),
            _ => false,
        };
        self.has_immutable_value() && !self.any_subexpr(&mut needs_session)
    }

    /// Whether this call counts as IMMUTABLE, as in PostgreSQL, but reads the time zone or output settings.
    pub(crate) fn is_call_with_settings(&self) -> bool {
        let Expr::Call(call) = self else { return false };
        call.function.name == "age" && call.function.args.contains(&SqlType::TIMESTAMPTZ)
            || call.result_type.oid == oids::CSTRING
    }

    /// Whether the value depends only on the input row. This allows checks of domain constraints, which can reject a value but never change it.
    pub fn has_immutable_value(&self) -> bool {
        !self.any_subexpr(&mut |part| match part {
            Expr::Aggregate(_) | Expr::Window(_) | Expr::Grouping(_) | Expr::SetReturning(_) => true,
            Expr::NextVal(_) | Expr::Subquery(_) | Expr::Param(_) => true,
            Expr::Outer(_) | Expr::SubPlan(_) => true,
            Expr::Call(call) => call.function.volatility != Volatility::Immutable,
            Expr::Routine(call) => call.volatility() != Volatility::Immutable,
            Expr::Quantified(of) => !of.comparison.has_immutable_value(),
            Expr::Cast(cast) => cast.depends_on_session(),
            _ => false,
        })
    }

    fn calls_volatile_function(&self) -> bool {
        self.any_subexpr(&mut |part| match part {
            Expr::Call(call) => call.function.volatility == Volatility::Volatile,
            Expr::Routine(call) => call.is_volatile(),
            _ => false,
        })
    }

    /// Combines conditions with AND. Returns `None`, meaning TRUE, if there are none.
    pub fn from_conjuncts(mut parts: Vec<Expr>) -> Option<Expr> {
        match parts.len() {
            0 => None,
            1 => parts.pop(),
            _ => Some(Expr::And(parts)),
        }
    }

    /// Splits a condition into its conjuncts and appends them to `out`.
    pub fn collect_conjuncts(self, out: &mut Vec<Expr>) {
        match self {
            Expr::And(parts) => parts.into_iter().for_each(|p| p.collect_conjuncts(out)),
            Expr::Const(Datum::Bool(true)) => {}
            other => out.push(other),
        }
    }
}

impl PartialEq for Expr {
    /// Structural equality, used to match GROUP BY and ORDER BY expressions with the select list.
    fn eq(&self, other: &Expr) -> bool {
        use Expr as E;
        match (self, other) {
            (E::Const(a), E::Const(b)) => a == b,
            (E::Column(a), E::Column(b))
            | (E::Param(a), E::Param(b))
            | (E::Aggregate(a), E::Aggregate(b))
            | (E::SetReturning(a), E::SetReturning(b))
            | (E::Window(a), E::Window(b))
            | (E::Outer(a), E::Outer(b))
            | (E::Subquery(a), E::Subquery(b)) => a == b,
            (E::Grouping(a), E::Grouping(b)) => a == b,
            (E::Unary(f, a), E::Unary(g, b)) => std::ptr::eq(*f, *g) && a == b,
            (E::Binary(f, a), E::Binary(g, b)) => std::ptr::eq(*f, *g) && a == b,
            (E::Compare(f, t, a), E::Compare(g, u, b)) => f == g && t == u && a == b,
            (E::Distinct(f, t, a), E::Distinct(g, u, b)) => f == g && t == u && a == b,
            (E::And(a), E::And(b)) | (E::Or(a), E::Or(b)) | (E::Coalesce(a), E::Coalesce(b)) => a == b,
            (E::Not(a), E::Not(b)) => a == b,
            (E::IsNull(n, a), E::IsNull(m, b)) => n == m && a == b,
            (E::IsBool(v, n, a), E::IsBool(w, m, b)) => v == w && n == m && a == b,
            (E::In(a, l, t, n), E::In(b, k, u, m)) => a == b && l == k && t == u && n == m,
            (E::Case(w, o), E::Case(v, p)) => w == v && o == p,
            (E::Switch(a), E::Switch(b)) => a == b,
            (E::NextVal(a), E::NextVal(b)) => a.oid == b.oid,
            (E::MinMax(g, t, a), E::MinMax(h, u, b)) => g == h && t == u && a == b,
            (E::Cast(a), E::Cast(b)) => {
                a.target_type == b.target_type
                    && a.source_type == b.source_type
                    && a.explicit == b.explicit
                    && a.has_session_format == b.has_session_format
                    && a.expr == b.expr
            }
            (E::Call(a), E::Call(b)) => {
                std::ptr::eq(a.function, b.function) && a.args == b.args && a.arg_types == b.arg_types
            }
            (E::Quantified(a), E::Quantified(b)) => {
                a.requires_all == b.requires_all
                    && a.left_operand == b.left_operand
                    && a.array == b.array
                    && a.comparison == b.comparison
            }
            (E::Routine(a), E::Routine(b)) => a.args == b.args && a.callee.is_equivalent_to(&b.callee),
            (E::SubPlan(a), E::SubPlan(b)) => Arc::ptr_eq(&a.query, &b.query) && a.outer_refs == b.outer_refs,
            (E::Row(s, a), E::Row(t, b)) => s == t && a == b,
            (E::Field(a, n), E::Field(b, m)) => n == m && a == b,
            (E::Domain(a, r), E::Domain(b, s)) => r.oid == s.oid && a == b,
            _ => false,
        }
    }
}

impl super::Cast {
    /// Whether the cast depends on the time zone, on output format settings or on catalog names.
    pub fn depends_on_session(&self) -> bool {
        depends_on_session(self.source_type, self.target_type)
    }
}

fn depends_on_session(from: SqlType, to: SqlType) -> bool {
    if let (Some(from), Some(to)) = (from.element(), to.element()) {
        return depends_on_session(from, to);
    }
    let is_styled = |ty: SqlType| {
        use TypeCategory as C;
        let ty = ty.element().unwrap_or(ty);
        matches!(ty.category(), C::DateTime | C::Timespan | C::Range)
            || ty.is_row()
            || ty.oid == oids::MONEY
            || is_printed_as_name(ty)
    };
    let written = |a: SqlType, b: SqlType| is_styled(a) && b.category() == TypeCategory::String;
    let zoned = |ty: SqlType| ty.oid == oids::TIMESTAMPTZ;
    let gets_zone = zoned(from) != zoned(to) || to.oid == oids::TIMETZ && from.oid != to.oid;
    // A cast to or from an enum is not immutable, because a label can be renamed.
    let is_enum = |ty: SqlType| ty.element().unwrap_or(ty).is_enum();
    let named = is_enum(from) != is_enum(to);
    named || gets_zone || written(from, to) || written(to, from)
}

/// Whether values of a type are printed as names that depend on the catalog. Casts of regconfig and regdictionary are
/// exempt, because generated columns of earlier releases use them.
pub fn is_printed_as_name(ty: SqlType) -> bool {
    ty.is_oid_alias() && !matches!(ty.oid, oids::REGCONFIG | oids::REGDICTIONARY)
}
