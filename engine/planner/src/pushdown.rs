//! Determines which conditions can be pushed below a grouping, and which are implied by an equality.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::{Comparison, SqlType, oids};

/// Whether a condition has the same result for all rows of a group, so that it may be applied before the groups are formed.
/// `key_type` gives the type by which a column is grouped, or `None` for a column that is not a grouping key.
pub(super) fn keeps_groups_whole(filter: &Expr, key_type: &dyn Fn(usize) -> Option<SqlType>) -> bool {
    let mut columns = Vec::new();
    filter.collect_columns(&mut columns);
    !columns.is_empty() && !filter.is_volatile() && treats_equals_alike(filter, key_type)
}

/// Whether `expr` has the same result for keys that compare as equal. Equal values need not be identical (1.0 and 1.00), so a key
/// of such a type may appear only in comparisons that use the same equality as the grouping.
fn treats_equals_alike(expr: &Expr, key_type: &dyn Fn(usize) -> Option<SqlType>) -> bool {
    let compared = |side: &Expr, ty: SqlType| match side {
        Expr::Column(n) if key_type(*n).is_some_and(|key| key.oid == ty.oid && key.has_same_equality(ty)) => {
            true
        }
        _ => treats_equals_alike(side, key_type),
    };
    match expr {
        Expr::Column(n) => key_type(*n).is_some_and(has_one_spelling),
        Expr::Compare(_, ty, pair) | Expr::Distinct(_, ty, pair) => {
            compared(&pair.0, *ty) && compared(&pair.1, *ty)
        }
        Expr::In(needle, list, ty, _) => compared(needle, *ty) && list.iter().all(|item| compared(item, *ty)),
        _ => {
            let mut all = true;
            expr.for_each_child(&mut |part| all = all && treats_equals_alike(part, key_type));
            all
        }
    }
}

/// Whether equal values of a type are identical.
fn has_one_spelling(ty: SqlType) -> bool {
    match ty.oid {
        oids::BOOL | oids::INT2 | oids::INT4 | oids::INT8 | oids::OID | oids::UUID | oids::BYTEA => true,
        oids::DATE | oids::TIME | oids::TIMESTAMP | oids::TIMESTAMPTZ => true,
        oids::TEXT | oids::VARCHAR | oids::NAME => ty.text_order().is_deterministic(),
        _ => ty.is_enum(),
    }
}

/// If `condition` fixes column `from` to one value and `from` equals column `to` as type `ty`, returns the implied condition on
/// `to`.
pub(super) fn implied(condition: &Expr, (from, to): (usize, usize), ty: SqlType) -> Option<Expr> {
    let Expr::Compare(Comparison::Eq, compared, pair) = condition else { return None };
    let value = match &**pair {
        (Expr::Column(n), value) | (value, Expr::Column(n)) if *n == from && value.is_runtime_constant() => {
            value
        }
        _ => return None,
    };
    let is_integer = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
    let is_same = compared.oid == ty.oid && compared.has_same_equality(ty);
    let are_integers = is_integer(*compared) && is_integer(ty);
    let ty = if are_integers && compared.len() > ty.len() { *compared } else { ty };
    (is_same || are_integers)
        .then(|| Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(to), value.clone()))))
}

/// Returns the value that a column has in every row of `rel`, as in `SELECT 1` or a one-row VALUES.
pub(super) fn constant_column(rel: &Rel, column: usize) -> Option<&Expr> {
    let value = match rel {
        Rel::Values { rows, .. } if rows.len() == 1 => &rows[0][column],
        Rel::Project(input, exprs) => match &exprs[column] {
            Expr::Column(n) => return constant_column(input, *n),
            value => value,
        },
        Rel::Filter(input, _) => return constant_column(input, column),
        Rel::CteScan(cte, args) if args.is_empty() => return constant_column(cte.inlined()?, column),
        _ => return None,
    };
    value.is_runtime_constant().then_some(value)
}

/// If column `from` of `rel` is a constant and equals column `to` as type `ty`, returns the implied condition on `to`.
pub(super) fn implied_by_constant(rel: &Rel, (from, to): (usize, usize), ty: SqlType) -> Option<Expr> {
    let value = constant_column(rel, from)?.clone();
    Some(Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(to), value))))
}

/// If `condition` fixes `COALESCE(a, b)` to one value and a FULL JOIN equates `a` and `b` as type `ty`, returns the implied
/// conditions on `a` and on `b`. The rows that they remove can only have joined each other.
pub(super) fn implied_by_coalesce(
    condition: &Expr,
    (a, b): (usize, usize),
    ty: SqlType,
) -> Option<[Expr; 2]> {
    let Expr::Compare(Comparison::Eq, compared, pair) = condition else { return None };
    let ((Expr::Coalesce(columns), value) | (value, Expr::Coalesce(columns))) = &**pair else { return None };
    let keys = [Expr::Column(a), Expr::Column(b)];
    if columns.len() != 2 || !keys.iter().all(|key| columns.contains(key)) {
        return None;
    }
    let fixed = Expr::Compare(Comparison::Eq, *compared, Box::new((Expr::Column(a), value.clone())));
    Some([implied(&fixed, (a, a), ty)?, implied(&fixed, (a, b), ty)?])
}
