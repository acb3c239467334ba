//! What the constraints of a table prove about each of its rows.
//!
//! A CHECK constraint also accepts a row for which it is NULL, whereas [`implies`] reasons from conditions that
//! are true. So `CHECK (a < 5)` becomes the fact `a < 5 OR a IS NULL`.

use sextant_values::{Comparison, Datum, SqlType, USECS_PER_DAY, oids};

use super::immutable::constant;
use super::{Expr, implies};

/// A longer list in a constraint proves nothing, because a proof compares each item with each wanted value.
const LIST_ITEMS_MAX: usize = 1000;

/// Conditions that are true for every row of a table.
#[derive(Debug)]
pub struct RowFacts(Vec<Expr>);

impl RowFacts {
    /// Derives the facts from the conditions of the valid CHECK constraints and the NOT NULL columns.
    #[must_use]
    pub fn new(checks: &[Expr], not_null: &[usize]) -> RowFacts {
        let columns = not_null.iter().map(|n| Expr::IsNull(true, Box::new(Expr::Column(*n))));
        let derive = |known: RowFacts| {
            RowFacts(checks.iter().map(|check| known.unless(check, false)).chain(columns.clone()).collect())
        };
        // The first pass finds the operands that are never NULL.
        derive(derive(RowFacts(Vec::new())))
    }

    /// Whether `condition` is known to be true for every row. Build its comparisons with [`RowFacts::comparison`].
    #[must_use]
    pub fn prove(&self, condition: &Expr) -> bool {
        implies(&self.0, condition)
    }

    /// Returns a comparison with a constant in the form that the facts have.
    #[must_use]
    pub fn comparison(operand: &Expr, op: Comparison, value: Datum, ty: SqlType) -> Expr {
        let (op, value) = match (op, value) {
            (Comparison::Ne, Datum::Bool(value)) => (Comparison::Eq, Datum::Bool(!value)),
            other => other,
        };
        let ty = if ty.oid == oids::VARCHAR { SqlType { oid: oids::TEXT, ..ty } } else { ty };
        Expr::Compare(op, ty, Box::new((without_widening(operand).clone(), Expr::Const(value))))
    }

    /// Returns `IS NULL` or `IS NOT NULL` in the form that the facts have.
    #[must_use]
    pub fn null_test(operand: &Expr, is_null: bool) -> Expr {
        Expr::IsNull(!is_null, Box::new(without_widening(operand).clone()))
    }

    /// Returns a fact that holds unless `condition` has the value `excluded`.
    fn unless(&self, condition: &Expr, excluded: bool) -> Expr {
        let join = |needs_all: bool, parts| if needs_all { Expr::And(parts) } else { Expr::Or(parts) };
        let each = |parts: &[Expr]| parts.iter().map(|part| self.unless(part, excluded)).collect::<Vec<_>>();
        match condition {
            Expr::And(parts) => join(!excluded, each(parts)),
            Expr::Or(parts) => join(excluded, each(parts)),
            Expr::Not(inner) => self.unless(inner, !excluded),
            // For a composite value, only the proof that it is not NULL is right.
            Expr::IsNull(is_negated, operand) => RowFacts::null_test(operand, *is_negated == excluded),
            Expr::IsBool(value, is_negated, operand) if *is_negated == excluded => {
                RowFacts::comparison(operand, Comparison::Eq, Datum::Bool(*value), SqlType::BOOL)
            }
            _ => {
                let Some(ConstantTest { operand, op, values, ty }) = ConstantTest::of(condition) else {
                    return Expr::And(Vec::new());
                };
                let op = if excluded { negator(op) } else { op };
                let parts = values.into_iter().map(|value| RowFacts::comparison(operand, op, value, ty));
                let fact = join(op != Comparison::Eq, parts.collect());
                match self.prove(&RowFacts::null_test(operand, false)) {
                    true => fact,
                    false => Expr::Or(vec![fact, RowFacts::null_test(operand, true)]),
                }
            }
        }
    }
}

/// A comparison with constants that is NULL only if its operand is. With several values, it is IN or NOT IN.
struct ConstantTest<'a> {
    operand: &'a Expr,
    op: Comparison,
    values: Vec<Datum>,
    ty: SqlType,
}

impl ConstantTest<'_> {
    fn of(condition: &Expr) -> Option<ConstantTest<'_>> {
        let membership = |is_negated: bool| if is_negated { Comparison::Ne } else { Comparison::Eq };
        let (operand, op, values, ty): (&Expr, _, Vec<Datum>, _) = match condition {
            Expr::Compare(op, ty, pair) => match constant(&pair.1) {
                Some(value) => (&pair.0, *op, vec![value], *ty),
                None => (&pair.1, op.commutator(), vec![constant(&pair.0)?], *ty),
            },
            Expr::In(operand, items, ty, is_negated) => {
                (&**operand, membership(*is_negated), items.iter().map(constant).collect::<Option<_>>()?, *ty)
            }
            Expr::Quantified(test) => {
                let values = constant(&test.array)?.as_array()?.items.to_vec();
                (&test.left_operand, membership(test.requires_all), values, test.membership_test_type()?)
            }
            _ => (condition, Comparison::Eq, vec![Datum::Bool(true)], SqlType::BOOL),
        };
        // A date is compared with a timestamp in `day < date '2024-01-01' + interval '1 month'`.
        if let (Expr::Cast(cast), [Datum::Timestamp(at)]) = (operand, &values[..])
            && cast.source_type.oid == oids::DATE
            && at % USECS_PER_DAY == 0
        {
            let values = vec![Datum::Date((at / USECS_PER_DAY).try_into().ok()?)];
            return Some(ConstantTest { operand: &cast.expr, op, values, ty: SqlType::DATE });
        }
        let is_strict = !ty.is_row() && !values.iter().any(Datum::is_null);
        (is_strict && (1..=LIST_ITEMS_MAX).contains(&values.len())).then_some(ConstantTest {
            operand,
            op,
            values,
            ty,
        })
    }
}

pub fn negator(op: Comparison) -> Comparison {
    match op {
        Comparison::Eq => Comparison::Ne,
        Comparison::Ne => Comparison::Eq,
        Comparison::Lt => Comparison::Ge,
        Comparison::Le => Comparison::Gt,
        Comparison::Gt => Comparison::Le,
        Comparison::Ge => Comparison::Lt,
    }
}

/// Removes the casts that change neither a value nor its order.
fn without_widening(mut operand: &Expr) -> &Expr {
    use oids::{INT2, INT4, INT8, TEXT, VARCHAR};
    while let Expr::Cast(cast) = operand
        && matches!(
            (cast.source_type.oid, cast.target_type.oid),
            (INT2, INT4) | (INT2 | INT4, INT8) | (VARCHAR, TEXT)
        )
    {
        operand = &cast.expr;
    }
    operand
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::immutable::eval_immutable;

    /// Returns conditions on one integer column, with and without NULL constants.
    fn atoms() -> Vec<Expr> {
        use Comparison as C;
        let (column, values) = (Expr::Column(0), [Datum::Int4(1), Datum::Int4(3), Datum::Null]);
        let mut all = Vec::new();
        for value in &values {
            let compare = |op| RowFacts::comparison(&column, op, value.clone(), SqlType::INT4);
            all.extend([C::Eq, C::Ne, C::Lt, C::Le, C::Gt, C::Ge].map(compare));
        }
        for flag in [false, true] {
            all.push(RowFacts::null_test(&column, flag));
            for list in values.windows(2) {
                let items: Vec<Expr> = list.iter().cloned().map(Expr::Const).collect();
                all.push(Expr::In(Box::new(column.clone()), items.into(), SqlType::INT4, flag));
            }
        }
        all
    }

    #[test]
    fn what_is_proved_holds_for_every_row_that_the_constraint_accepts() {
        let (atoms, mut proved) = (atoms(), 0);
        let pairs = atoms.iter().flat_map(|a| atoms.iter().map(move |b| vec![a.clone(), b.clone()]));
        let joined = pairs.flat_map(|pair| [Expr::And(pair.clone()), Expr::Or(pair)]);
        for check in joined.flat_map(|check| [Expr::Not(Box::new(check.clone())), check]) {
            for not_null in [&[][..], &[0][..]] {
                let facts = RowFacts::new(std::slice::from_ref(&check), not_null);
                let values = (0..5).map(Datum::Int4).chain(not_null.is_empty().then_some(Datum::Null));
                let mut rows: Vec<[Datum; 1]> = values.map(|value| [value]).collect();
                rows.retain(|row| eval_immutable(&check, row) != Some(Datum::Bool(false)));
                for wanted in atoms.iter().filter(|wanted| facts.prove(wanted)) {
                    proved += 1;
                    for row in &rows {
                        assert_eq!(
                            eval_immutable(wanted, row),
                            Some(Datum::Bool(true)),
                            "{check:?} {wanted:?}"
                        );
                    }
                }
            }
        }
        assert!(proved > 3000, "{proved}");
    }
}
