//! Evaluates comparisons with ANY or ALL elements of an array or a subquery.

use sextant_values::{Datum, SqlResult, SqlType, key};

use super::in_list::{self, ValueSet};
use super::{Comparison, EvalCx, Expr, Quantified};

/// One equality of a membership test for rows: an expression over the left operand, one over the element, and their type.
type FieldPair<'a> = ([&'a Expr; 2], SqlType);

/// Returns the hash key of a row, which is the left operand for `side` 0 and an element for 1, or `None` if a field is NULL.
fn row_key(pairs: &[FieldPair<'_>], side: usize, row: &Datum, cx: &EvalCx<'_>) -> SqlResult<Option<Vec<u8>>> {
    let (mut operands, mut bytes) = ([Datum::Null, Datum::Null], Vec::with_capacity(32));
    operands[side] = row.clone();
    for (fields, ty) in pairs {
        let value = fields[side].eval(&operands, cx)?;
        if value.is_null() {
            return Ok(None);
        }
        key::encode_for_equality(&value, *ty, &mut bytes);
    }
    Ok(Some(bytes))
}

impl Quantified {
    /// Returns the comparison type if this is a membership test, that is `= ANY` or `<> ALL`.
    pub fn membership_test_type(&self) -> Option<SqlType> {
        let Expr::Compare(op, ty, pair) = &self.comparison else { return None };
        let wanted = if self.requires_all { Comparison::Ne } else { Comparison::Eq };
        let is_plain = matches!(**pair, (Expr::Column(0), Expr::Column(1)));
        (*op == wanted && is_plain).then_some(*ty)
    }

    pub(super) fn eval(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Option<bool>> {
        let array = self.array.eval(row, cx)?;
        let Some(array) = array.as_array() else { return Ok(None) };
        if let Some(ty) = self.membership_test_type()
            && let Some(set) = in_list::set_of_array(self.in_list_id, (&self.array, &array.items), ty, cx)?
        {
            let found = set.contains(&*self.left_operand.eval(row, cx)?, ty);
            return Ok(found.map(|found| found != self.requires_all));
        }
        let left = self.left_operand.eval(row, cx)?.into_owned();
        sextant_resources::interruptible(|| self.compare_rows(left, &array.items, cx))?
    }

    /// Returns the equalities of a membership test for rows, that is `(a, b) = ANY` or `(a, b) <> ALL`.
    pub(super) fn field_pairs(&self) -> Option<Vec<FieldPair<'_>>> {
        let (wanted, parts) = match (&self.comparison, self.requires_all) {
            (Expr::And(parts), false) => (Comparison::Eq, parts),
            (Expr::Or(parts), true) => (Comparison::Ne, parts),
            _ => return None,
        };
        let is_of = |field: &Expr, side: usize| {
            let is_foreign = &mut |part: &Expr| match part {
                Expr::Column(n) => *n != side,
                _ => !matches!(part, Expr::Field(..) | Expr::Cast(_)),
            };
            !field.any_subexpr(is_foreign)
        };
        let pairs = parts.iter().map(|part| match part {
            Expr::Compare(op, ty, pair)
                if *op == wanted && !ty.is_row() && is_of(&pair.0, 0) && is_of(&pair.1, 1) =>
            {
                Some(([&pair.0, &pair.1], *ty))
            }
            _ => None,
        });
        pairs.collect()
    }

    /// Looks a row up in a hash set if possible. Rows with a NULL can only make the result unknown, and are compared one by one.
    fn compare_rows(&self, left: Datum, items: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Option<bool>> {
        let is_hashable = items.len() > in_list::SHORT && self.array.is_row_invariant();
        let Some(pairs) = is_hashable.then(|| self.field_pairs()).flatten() else {
            return self.compare_each(left, items, cx);
        };
        let set = cx.value_set(self.in_list_id, || {
            let mut set = ValueSet::default();
            for item in items {
                sextant_resources::checkpoint();
                match row_key(&pairs, 1, item, cx)? {
                    Some(key) => _ = set.keys.insert(key),
                    None => set.rows_with_null.push(item.clone()),
                }
            }
            Ok(Some(set))
        })?;
        match set.zip(row_key(&pairs, 0, &left, cx)?) {
            Some((set, key)) if set.keys.contains(&key) => Ok(Some(!self.requires_all)),
            Some((set, _)) => self.compare_each(left, &set.rows_with_null, cx),
            None => self.compare_each(left, items, cx),
        }
    }

    fn compare_each(&self, left: Datum, items: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Option<bool>> {
        let mut pair = [left, Datum::Null];
        let mut result = Some(self.requires_all);
        for item in items {
            sextant_resources::checkpoint();
            pair[1] = item.clone();
            match self.comparison.eval(&pair, cx)?.as_ref() {
                Datum::Bool(holds) if *holds != self.requires_all => return Ok(Some(*holds)),
                Datum::Bool(_) => {}
                _ => result = None,
            }
        }
        Ok(result)
    }
}
