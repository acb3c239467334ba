//! Turns an outer join into an inner join if a condition above it rejects the rows that it would pad with NULL.

use std::ops::Range;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::Datum;

use super::PassContext;
use super::lift_nullable_columns::has_movable_column;
use super::tree::{conjuncts, map_inputs, with_filter};
use crate::fallibility::may_fail;
use crate::join::{Side, side};
use crate::system_join::is_catalog;

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    reduce_trees(rel)
}

/// Reduces each tree of joins by the conditions above it and by its own.
fn reduce_trees(rel: Rel) -> Rel {
    // Clients rely on the row order of catalog queries, which have their own join order.
    let is_reducible = |rel: &Rel| has_outer_join(rel) && !is_catalog(rel);
    let (mut join, mut filters) = match rel {
        Rel::Filter(input, condition) if is_reducible(&input) => (*input, conjuncts(condition)),
        join if is_reducible(&join) => (join, Vec::new()),
        other => return map_inputs(other, &mut reduce_trees),
    };
    let above = rewrite(&mut join, &mut filters);
    let rel = with_filter(reduce_below_tree(join), filters);
    match above.is_empty() {
        true => rel,
        // Only leakproof conditions pass a barrier, and those cannot fail.
        false => with_filter(Rel::SecurityBarrier(Box::new(rel), Expr::Const(Datum::Bool(true))), above),
    }
}

/// Continues with the inputs that [`reduce`] has not reached.
fn reduce_below_tree(rel: Rel) -> Rel {
    match rel {
        Rel::Join { kind: JoinKind::Full, .. } => map_inputs(rel, &mut reduce_trees),
        Rel::Join { .. } => map_inputs(rel, &mut reduce_below_tree),
        other => reduce_trees(other),
    }
}

fn has_outer_join(rel: &Rel) -> bool {
    let Rel::Join { kind, left, right, .. } = rel else { return false };
    matches!(kind, JoinKind::Left | JoinKind::Full) || has_outer_join(left) || has_outer_join(right)
}

/// What the conditions above a relation do with some of its columns.
#[derive(Clone, Copy, Default)]
struct Use {
    /// A row in which all of the columns are NULL is discarded.
    rejects_nulls: bool,
    /// A condition on them can fail. An inner join might evaluate it for rows without a match, so the outer join stays.
    may_fail: bool,
}

impl Use {
    fn by(conditions: &[Expr], columns: &Range<usize>) -> Use {
        let reads = |condition: &Expr| {
            condition.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if columns.contains(n)))
        };
        Use {
            rejects_nulls: conditions.iter().any(|condition| rejects_nulls(condition, columns)),
            may_fail: conditions
                .iter()
                .any(|one| !crate::placement::runs_last(one) && reads(one) && may_fail(one)),
        }
    }

    /// Adds another use, whose rejection of NULLs counts only if `discards_rows` is set.
    fn and(self, other: Use, discards_rows: bool) -> Use {
        Use {
            rejects_nulls: self.rejects_nulls || discards_rows && other.rejects_nulls,
            may_fail: self.may_fail || other.may_fail,
        }
    }

    fn allows_reduction(self) -> bool {
        self.rejects_nulls && !self.may_fail
    }
}

/// Reduces the outer joins in a join tree whose rows must satisfy `filters`. Where filters that cannot fail suffice for that, the
/// others on the same side are removed and returned. They must be evaluated above the join, which spares them rows without a match.
fn rewrite(rel: &mut Rel, filters: &mut Vec<Expr>) -> Vec<Expr> {
    reduce(rel, &|columns| Use::by(filters, &columns));
    let before = if filters.iter().any(may_fail) { padding_joins(rel) } else { Vec::new() };
    if before.iter().all(|joins| *joins == 0) {
        return Vec::new();
    }
    let infallible: Vec<Expr> = filters.iter().filter(|filter| !may_fail(filter)).cloned().collect();
    reduce(rel, &|columns| Use::by(&infallible, &columns));
    let after = padding_joins(rel);
    let is_reduced = |part: &Expr| matches!(part, Expr::Column(n) if before.get(*n) != after.get(*n));
    filters
        .extract_if(.., |filter| may_fail(filter) && filter.any_subexpr(&mut |part| is_reduced(part)))
        .collect()
}

/// Returns for each column of a join tree the number of outer joins that can pad it with NULL.
fn padding_joins(rel: &Rel) -> Vec<usize> {
    let Rel::Join { kind, left, right, .. } = rel else { return vec![0; rel.width()] };
    let side = |input: &Rel, is_padded| {
        padding_joins(input).into_iter().map(move |joins| joins + usize::from(is_padded))
    };
    let mut all: Vec<usize> = side(left, *kind == JoinKind::Full).collect();
    if !kind.outputs_left_only() {
        all.extend(side(right, *kind != JoinKind::Inner));
    }
    all
}

/// Turns a full join whose rows must have a right side into a left join with its sides exchanged.
fn exchange_sides(rel: &mut Rel, above: &dyn Fn(Range<usize>) -> Use) {
    let Rel::Join { kind, left, right, on } = rel else { return };
    let (left_width, right_width) = (left.width(), right.width());
    let exchanged = |n: usize| n.checked_sub(left_width).unwrap_or(right_width + n);
    on.iter_mut().for_each(|on| on.shift_columns(&exchanged));
    std::mem::swap(left, right);
    *kind = JoinKind::Left;
    reduce(rel, &|columns| {
        let first = columns.start.checked_sub(right_width).unwrap_or(left_width + columns.start);
        above(first..first + columns.len())
    });
    let columns = (0..left_width + right_width).map(exchanged).map(Expr::Column).collect();
    *rel = Rel::Project(Box::new(std::mem::replace(rel, Rel::SingleRow)), columns);
}

fn reduce(rel: &mut Rel, above: &dyn Fn(Range<usize>) -> Use) {
    let Rel::Join { kind, left, right, on } = rel else { return };
    let left_width = left.width();
    let mut conditions = Vec::new();
    on.iter().for_each(|on| on.clone().collect_conjuncts(&mut conditions));
    let may_fail_on =
        |wanted: Side| conditions.iter().any(|one| side(one, left_width) == wanted && may_fail(one));
    if *kind == JoinKind::Full && !may_fail_on(Side::Right) && above(0..left_width).allows_reduction() {
        *kind = JoinKind::Left;
    }
    if *kind == JoinKind::Full
        && !may_fail_on(Side::Left)
        && above(left_width..left_width + right.width()).allows_reduction()
    {
        return exchange_sides(rel, above);
    }
    // Computed columns that can fail are first moved above the join, which is then reduced.
    if *kind == JoinKind::Left
        && above(left_width..left_width + right.width()).allows_reduction()
        && !may_fail_on(Side::Left)
        && !has_movable_column(right)
    {
        *kind = JoinKind::Inner;
    }
    let kind = *kind;
    if kind == JoinKind::Full {
        return;
    }
    let needs_match = matches!(kind, JoinKind::Inner | JoinKind::Semi);
    reduce(left, &|columns| above(columns.clone()).and(Use::by(&conditions, &columns), needs_match));
    reduce(right, &|columns| {
        let columns = columns.start + left_width..columns.end + left_width;
        let own = Use::by(&conditions, &columns);
        if kind.outputs_left_only() { own } else { own.and(above(columns), kind == JoinKind::Inner) }
    });
}

/// Whether a condition is false or NULL when all of `columns` are NULL.
fn rejects_nulls(condition: &Expr, columns: &Range<usize>) -> bool {
    match condition {
        Expr::And(parts) => parts.iter().any(|part| rejects_nulls(part, columns)),
        Expr::Or(parts) => parts.iter().all(|part| rejects_nulls(part, columns)),
        Expr::IsNull(true, of) | Expr::IsBool(_, false, of) | Expr::InSubquery(of, _, _, false) => {
            is_null(of, columns)
        }
        Expr::Quantified(of) if !of.requires_all && of.membership_test_type().is_some() => {
            is_null(&of.left_operand, columns)
        }
        _ => is_null(condition, columns),
    }
}

/// Whether an expression is NULL when all of `columns` are NULL.
fn is_null(expr: &Expr, columns: &Range<usize>) -> bool {
    match expr {
        Expr::Column(n) => columns.contains(n),
        Expr::Not(of) | Expr::Unary(_, of) | Expr::Field(of, _) | Expr::In(of, ..) => is_null(of, columns),
        Expr::Cast(cast) => is_null(&cast.expr, columns),
        Expr::Binary(_, pair) | Expr::Compare(_, _, pair) => {
            is_null(&pair.0, columns) || is_null(&pair.1, columns)
        }
        Expr::Call(call) => call.function.strict && call.args.iter().any(|arg| is_null(arg, columns)),
        _ => false,
    }
}
