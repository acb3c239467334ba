//! Evaluates comparisons with ANY or ALL elements of an array or a subquery.

use sextant_values::{Datum, SqlResult, SqlType, key};

use super::eval::first_operand;
use super::in_list::{self, ValueSet};
use super::suspend::{Entry, Start, Step};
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

    pub(super) fn run(&self, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Option<bool>> {
        if self.is_subquery && self.left_operand.is_volatile() {
            let (_, array) = first_operand(&self.array, row, cx, entry)?;
            return self.compare_volatile(&array, row, cx, entry).map_err(|stop| stop.holding(0, &array));
        }
        let (_, left) = first_operand(&self.left_operand, row, cx, entry)?;
        self.compare_with_array(&left, row, cx, entry).map_err(|stop| stop.holding(0, &left))
    }

    /// Evaluates a volatile left operand as PostgreSQL does: once if the rows of the subquery can be hashed,
    /// and otherwise for each of them.
    #[cold]
    fn compare_volatile(
        &self,
        array: &Datum,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        let Some(items) = array.as_array().map(|array| &array.items[..]) else { return Ok(None) };
        let is_equality = self.membership_test_type().is_some() || self.field_pairs().is_some();
        let is_correlated = matches!(&self.array, Expr::SubPlan(plan) if !plan.outer_refs.is_empty());
        if is_equality && !is_correlated && !items.is_empty() {
            let (_, left) = first_operand(&self.left_operand, row, cx, entry)?;
            return self.compare_with_array(&left, row, cx, entry).map_err(|stop| stop.holding(0, &left));
        }
        let position = entry.position();
        let mut has_null = position % 2 == 1;
        for (n, item) in items.iter().enumerate().skip(position / 2) {
            in_list::count_element(n)?;
            let position = 2 * n + usize::from(has_null);
            let (_, left) =
                first_operand(&self.left_operand, row, cx, entry).map_err(|stop| stop.at(position))?;
            let pair = [left.into_owned(), item.clone()];
            let holds = self.comparison.truth(&pair, cx, entry);
            match holds.map_err(|stop| stop.holding(0, &pair[0]).at(position))? {
                Some(holds) if holds != self.requires_all => return Ok(Some(holds)),
                holds => has_null |= holds.is_none(),
            }
        }
        Ok((!has_null).then_some(self.requires_all))
    }

    fn compare_with_array(
        &self,
        left: &Datum,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        let (_, array) = first_operand(&self.array, row, cx, entry)?;
        let Some(items) = array.as_array().map(|array| &array.items[..]) else { return Ok(None) };
        if let Some(ty) = self.membership_test_type() {
            let found = match in_list::set_of_array(self.in_list_id, (&self.array, items), ty, cx)? {
                Some(set) => set.contains(left, ty),
                None => in_list::is_among(left, items, ty, cx)?,
            };
            return Ok(found.map(|found| found != self.requires_all));
        }
        if items.len() > in_list::SHORT
            && self.array.is_row_invariant()
            && let Some(pairs) = self.field_pairs()
        {
            return sextant_resources::interruptible(|| self.compare_rows(&pairs, left, items, cx))?;
        }
        self.compare_each(left, items, cx, entry).map_err(|stop| stop.holding(0, &array))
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
    /// The fields are only cast and compared, so nothing waits.
    fn compare_rows(
        &self,
        pairs: &[FieldPair<'_>],
        left: &Datum,
        items: &[Datum],
        cx: &EvalCx<'_>,
    ) -> Step<Option<bool>> {
        let set = cx.value_set(self.in_list_id, || {
            let mut set = ValueSet::default();
            for item in items {
                sextant_resources::checkpoint();
                match row_key(pairs, 1, item, cx)? {
                    Some(key) => _ = set.keys.insert(key),
                    None => set.rows_with_null.push(item.clone()),
                }
            }
            SqlResult::Ok(Some(set))
        })?;
        match set.zip(row_key(pairs, 0, left, cx)?) {
            Some((set, key)) if set.keys.contains(&key) => Ok(Some(!self.requires_all)),
            Some((set, _)) => self.compare_each(left, &set.rows_with_null, cx, &mut Start),
            None => self.compare_each(left, items, cx, &mut Start),
        }
    }

    fn compare_each(
        &self,
        left: &Datum,
        items: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        let position = entry.position();
        let (mut pair, mut has_null) = ([left.clone(), Datum::Null], position % 2 == 1);
        for (n, item) in items.iter().enumerate().skip(position / 2) {
            in_list::count_element(n)?;
            pair[1] = item.clone();
            let holds = self.comparison.truth(&pair, cx, entry);
            match holds.map_err(|stop| stop.at(2 * n + usize::from(has_null)))? {
                Some(holds) if holds != self.requires_all => return Ok(Some(holds)),
                holds => has_null |= holds.is_none(),
            }
        }
        Ok((!has_null).then_some(self.requires_all))
    }
}
