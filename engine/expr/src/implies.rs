//! Proves that a query's conditions imply the predicate of a partial index, so that the index contains every matching row. The
//! proof is purely syntactic and may miss true implications.

use std::cmp::Ordering;

use sextant_values::{Datum, SqlType, compare};

use super::{Comparison, Expr};

/// A longer list in a predicate must be repeated exactly, as in PostgreSQL.
const PREDICATE_ITEMS_MAX: usize = 100;

/// Whether every row that satisfies all `filters` also satisfies `predicate`.
pub fn implies(filters: &[Expr], predicate: &Expr) -> bool {
    match predicate {
        Expr::And(parts) => parts.iter().all(|part| implies(filters, part)),
        Expr::Or(parts) if parts.iter().any(|part| implies(filters, part)) => true,
        _ if filters.contains(predicate) => true,
        _ => match as_comparisons(predicate, PREDICATE_ITEMS_MAX) {
            Some(comparisons) => implies(filters, &comparisons),
            None => filters.iter().any(|filter| one_implies(filter, predicate)),
        },
    }
}

/// Rewrites a test against a list of one to `most` constants as an OR of equalities or, if it is negated, an AND of inequalities.
fn as_comparisons(test: &Expr, most: usize) -> Option<Expr> {
    let (needle, items, ty, is_negated): (_, Vec<&Datum>, _, _) = match test {
        Expr::In(needle, items, ty, is_negated) => {
            let constants =
                items.iter().map(|item| if let Expr::Const(value) = item { Some(value) } else { None });
            (&**needle, constants.collect::<Option<_>>()?, *ty, *is_negated)
        }
        Expr::Quantified(of) => {
            let Expr::Const(array) = &of.array else { return None };
            (
                &of.left_operand,
                array.as_array()?.items.iter().collect(),
                of.membership_test_type()?,
                of.requires_all,
            )
        }
        _ => return None,
    };
    let op = if is_negated { Comparison::Ne } else { Comparison::Eq };
    let compare =
        |item: &&Datum| Expr::Compare(op, ty, Box::new((needle.clone(), Expr::Const((*item).clone()))));
    let join = if is_negated { Expr::And } else { Expr::Or };
    ((1..=most).contains(&items.len()) && !ty.is_row()).then(|| join(items.iter().map(compare).collect()))
}

fn one_implies(filter: &Expr, predicate: &Expr) -> bool {
    if filter == predicate {
        return true;
    }
    match (filter, predicate) {
        // Every branch of the OR must imply the predicate.
        (Expr::Or(ways), _) => ways.iter().all(|way| implies(std::slice::from_ref(way), predicate)),
        (Expr::And(parts), _) => implies(parts, predicate),
        (_, Expr::IsNull(true, of)) if is_false_for_null(filter, of) => true,
        (Expr::IsBool(true, false, of), _) => **of == *predicate,
        (_, Expr::IsBool(true, false, of)) => *filter == **of,
        (Expr::In(..) | Expr::Quantified(_), _) => {
            as_comparisons(filter, usize::MAX).is_some_and(|comparisons| one_implies(&comparisons, predicate))
        }
        _ => match (against(filter), against(predicate)) {
            (Some(given), Some(wanted)) => compare_implies(given, wanted),
            _ => false,
        },
    }
}

/// Whether `filter` rejects every row in which `of` is NULL.
fn is_false_for_null(filter: &Expr, of: &Expr) -> bool {
    match filter {
        // Exclude composite types: a row with NULL fields can pass a comparison although IS NOT NULL is false
        // for it.
        Expr::Compare(_, ty, _) | Expr::In(_, _, ty, _) if ty.is_row() => false,
        Expr::Compare(_, _, pair) => pair.0 == *of || pair.1 == *of,
        Expr::In(needle, _, _, false) => **needle == *of,
        Expr::IsBool(_, false, inner) => **inner == *of,
        _ => false,
    }
}

/// A comparison with a constant: the operand, the operator, the constant and the comparison type.
type ConstComparison<'a> = (&'a Expr, Comparison, &'a Expr, SqlType);

fn against(condition: &Expr) -> Option<ConstComparison<'_>> {
    let Expr::Compare(op, ty, pair) = condition else { return None };
    match (&pair.0, &pair.1) {
        (_, Expr::Const(_)) => Some((&pair.0, *op, &pair.1, *ty)),
        (Expr::Const(_), _) => Some((&pair.1, op.commutator(), &pair.0, *ty)),
        _ => None,
    }
}

fn compare_implies(given: ConstComparison<'_>, wanted: ConstComparison<'_>) -> bool {
    use Comparison as C;
    let ((what, op, value, ty), (other, other_op, bound, other_ty)) = (given, wanted);
    let (Expr::Const(value), Expr::Const(bound)) = (value, bound) else { return false };
    // An equality under one collation also holds under any collation that treats the same strings as equal.
    let is_alike =
        ty.text_order() == other_ty.text_order() || (op == C::Eq && ty.has_same_equality(other_ty));
    if what != other || !is_alike || !same_kind(value, bound, ty, other_ty) {
        return false;
    }
    let Some(order) = compare(value, bound, other_ty) else { return false };
    match (op, other_op) {
        (C::Eq, wanted) => wanted.is_satisfied_by(order),
        (C::Ne, C::Ne) => order == Ordering::Equal,
        (C::Lt, C::Lt | C::Ne) | (C::Le, C::Le) | (C::Lt, C::Le) => order != Ordering::Greater,
        (C::Le, C::Lt | C::Ne) => order == Ordering::Less,
        (C::Gt, C::Gt | C::Ne) | (C::Ge, C::Ge) | (C::Gt, C::Ge) => order != Ordering::Less,
        (C::Ge, C::Gt | C::Ne) => order == Ordering::Greater,
        _ => false,
    }
}

fn same_kind(a: &Datum, b: &Datum, ty: SqlType, other: SqlType) -> bool {
    ty.oid == other.oid || (a.as_i64().is_some() && b.as_i64().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn condition(op: Comparison, n: i32) -> Expr {
        Expr::Compare(op, SqlType::INT4, Box::new((Expr::Column(0), Expr::Const(Datum::Int4(n)))))
    }

    #[test]
    fn what_compares_is_right_for_every_value() {
        use Comparison as C;
        let all = [C::Eq, C::Ne, C::Lt, C::Le, C::Gt, C::Ge];
        let holds = |op: C, n: i32, bound: i32| op.is_satisfied_by(n.cmp(&bound));
        for (op, other) in all.iter().flat_map(|op| all.iter().map(move |other| (*op, *other))) {
            for bound in -2..=2 {
                let reported = implies(&[condition(op, 0)], &condition(other, bound));
                let really = (-9..=9).filter(|n| holds(op, *n, 0)).all(|n| holds(other, n, bound));
                // Check only that every proved implication is true. For integers, some true implications cannot be proved
                // syntactically.
                assert!(really || !reported, "{op:?} 0 => {other:?} {bound}");
            }
        }
        assert!(implies(&[condition(C::Eq, 3)], &condition(C::Gt, 2)));
        assert!(implies(&[condition(C::Gt, 3)], &condition(C::Ge, 3)));
        assert!(!implies(&[condition(C::Ge, 3)], &condition(C::Gt, 3)));
    }

    #[test]
    fn a_list_is_implied_by_its_parts_in_any_order() {
        let list = |items: &[i32], is_negated| {
            let items: Vec<Expr> = items.iter().map(|n| Expr::Const(Datum::Int4(*n))).collect();
            Expr::In(Box::new(Expr::Column(0)), items.into(), SqlType::INT4, is_negated)
        };
        for (filter, of_in, of_not_in) in [
            (condition(Comparison::Eq, 2), true, false),
            (condition(Comparison::Eq, 3), false, true),
            (condition(Comparison::Ne, 2), false, false),
            (condition(Comparison::Gt, 2), false, true),
            (list(&[2, 1], false), true, false),
            (list(&[2, 3], false), false, false),
            (list(&[3, 2, 1], true), false, true),
            (list(&[3, 2], true), false, false),
        ] {
            let implied = [false, true]
                .map(|is_negated| implies(std::slice::from_ref(&filter), &list(&[1, 2], is_negated)));
            assert_eq!(implied, [of_in, of_not_in], "{filter:?}");
        }
    }

    #[test]
    fn null_is_refused_by_what_compares() {
        let not_null = Expr::IsNull(true, Box::new(Expr::Column(0)));
        assert!(implies(&[condition(Comparison::Lt, 3)], &not_null));
        let other = Expr::IsNull(true, Box::new(Expr::Column(1)));
        assert!(!implies(&[condition(Comparison::Lt, 3)], &other));
        let either = Expr::Or(vec![condition(Comparison::Lt, 3), condition(Comparison::Eq, 7)]);
        assert!(implies(std::slice::from_ref(&either), &not_null));
        assert!(!implies(&[either], &condition(Comparison::Lt, 5)));
    }
}
