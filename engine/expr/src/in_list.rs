//! Membership tests against lists: `IN (1, 2, ...)` and `= ANY ($1)`. A long list that is the same for all rows is hashed once per
//! execution.

use std::collections::{HashMap, HashSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_resources::sync::Mutex;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlResult, SqlType, key};

use super::constant_calls::ConstantCalls;
use super::eval::{first_operand, with_operands};
use super::repeated_shapes::RepeatedShapes;
use super::suspend::{Entry, Step};
use super::{EvalCx, Expr, FunctionImpl};

/// Lists up to this length are searched linearly.
pub(super) const SHORT: usize = 16;

/// The identity of a list in the cache of hashed lists. A clone shares the ID because it has the same values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct InListId(u64);

impl InListId {
    /// Returns an ID that no other list has.
    pub fn generate() -> InListId {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        InListId(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

/// The items of an IN list.
#[derive(Debug, Clone)]
pub struct InListItems {
    id: InListId,
    items: Vec<Expr>,
    /// Whether all items are evaluated before the first comparison. PostgreSQL does so unless they read
    /// columns, which can be observed only if they have effects.
    is_eager: bool,
}

impl From<Vec<Expr>> for InListItems {
    fn from(items: Vec<Expr>) -> InListItems {
        let reads_row = |item: &Expr| item.any_subexpr(&mut |part| matches!(part, Expr::Column(_)));
        let is_eager =
            items.iter().any(|item| item.can_wait() || item.is_volatile()) && !items.iter().any(reads_row);
        InListItems { id: InListId::generate(), items, is_eager }
    }
}

impl Deref for InListItems {
    type Target = Vec<Expr>;

    fn deref(&self) -> &Vec<Expr> {
        &self.items
    }
}

impl DerefMut for InListItems {
    fn deref_mut(&mut self) -> &mut Vec<Expr> {
        self.id = InListId::generate();
        &mut self.items
    }
}

impl PartialEq for InListItems {
    fn eq(&self, other: &InListItems) -> bool {
        self.items == other.items
    }
}

impl InListItems {
    /// Whether the list contains the value of `needle`. Returns `None` if a NULL makes the result unknown.
    pub(super) fn find(
        &self,
        needle: &Expr,
        ty: SqlType,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        let (_, needle) = first_operand(needle, row, cx, entry)?;
        let found = match self.items.len() > SHORT {
            true => self.find_in_long_list(&needle, ty, row, cx, entry),
            false => self.search(&needle, ty, row, cx, entry),
        };
        found.map_err(|stop| stop.holding(0, &needle))
    }

    /// Looks the value up in a hash set, if the list is the same for all rows.
    fn find_in_long_list(
        &self,
        needle: &Datum,
        ty: SqlType,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        if entry.position() == 0 {
            let set = cx.value_set(self.id, || match self.items.iter().all(Expr::is_row_invariant) {
                true => with_operands(&self.items, &[], cx, entry, |values, _| {
                    let mut set = ValueSet::default();
                    values.iter().for_each(|value| set.add(value, ty));
                    Ok(Some(set))
                }),
                false => Ok(None),
            });
            if let Some(set) = set.map_err(|stop| stop.at(0))? {
                return Ok(set.contains(needle, ty));
            }
        }
        self.search(needle, ty, row, cx, entry).map_err(|stop| stop.at(1))
    }

    fn search(
        &self,
        needle: &Datum,
        ty: SqlType,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Option<bool>> {
        if self.is_eager {
            return with_operands(&self.items, row, cx, entry, |values, _| {
                Ok(is_among(needle, values, ty, cx)?)
            });
        }
        let position = entry.position();
        let mut has_null = position % 2 == 1;
        for (n, item) in self.items.iter().enumerate().skip(position / 2) {
            let order = match item.run(row, cx, entry) {
                Ok(ref item) => super::operators::order(needle, item, &ty, cx)?,
                Err(stop) => return Err(stop.at(2 * n + usize::from(has_null))),
            };
            match order {
                Some(order) if order.is_eq() => return Ok(Some(true)),
                order => has_null |= order.is_none(),
            }
        }
        Ok((!has_null).then_some(false))
    }
}

/// Whether `values` contains `needle`. Returns `None` if a NULL makes the result unknown.
pub(super) fn is_among(
    needle: &Datum,
    values: &[Datum],
    ty: SqlType,
    cx: &EvalCx<'_>,
) -> SqlResult<Option<bool>> {
    let mut has_null = false;
    for (n, value) in values.iter().enumerate() {
        count_element(n)?;
        match super::operators::order(needle, value, &ty, cx)? {
            Some(order) if order.is_eq() => return Ok(Some(true)),
            order => has_null |= order.is_none(),
        }
    }
    Ok((!has_null).then_some(false))
}

/// Lets the statement be stopped during a loop that has reached element `n`.
pub(super) fn count_element(n: usize) -> SqlResult<()> {
    if (n + 1).is_multiple_of(64) {
        sextant_resources::count_call()?;
    }
    Ok(())
}

/// Returns an array's elements as a hash set, if the array is long and the same for all rows.
pub(super) fn set_of_array(
    id: InListId,
    (array, items): (&Expr, &[Datum]),
    ty: SqlType,
    cx: &EvalCx<'_>,
) -> SqlResult<Option<Arc<ValueSet>>> {
    if items.len() <= SHORT {
        return Ok(None);
    }
    cx.value_set(id, || {
        let mut set = ValueSet::default();
        let is_given = array.is_row_invariant();
        items.iter().filter(|_| is_given).for_each(|item| set.add(item, ty));
        Ok(is_given.then_some(set))
    })
}

/// A hash set of the values of a list.
#[derive(Debug, Default)]
pub(crate) struct ValueSet {
    pub(super) keys: HashSet<Vec<u8>>,
    has_null: bool,
    /// In a set of rows, those that have no key because a field is NULL.
    pub(super) rows_with_null: Vec<Datum>,
}

impl ValueSet {
    fn add(&mut self, value: &Datum, ty: SqlType) {
        if value.is_null() {
            self.has_null = true;
            return;
        }
        let mut bytes = Vec::new();
        key::encode_for_equality(value, ty, &mut bytes);
        self.keys.insert(bytes);
    }

    /// Whether the set contains `value`. Returns `None` if a NULL makes the result unknown.
    pub(super) fn contains(&self, value: &Datum, ty: SqlType) -> Option<bool> {
        if value.is_null() {
            return None;
        }
        let mut bytes = Vec::with_capacity(16);
        key::encode_for_equality(value, ty, &mut bytes);
        match self.keys.contains(&bytes) {
            true => Some(true),
            false => (!self.has_null).then_some(false),
        }
    }
}

/// What one execution computes once for all rows.
#[derive(Debug, Default)]
pub struct HashedInListCache {
    /// The hashed lists. A list that varies from row to row maps to `None`.
    lists: Mutex<HashMap<InListId, Option<Arc<ValueSet>>>>,
    pub(crate) constant_calls: ConstantCalls,
    pub(crate) repeated_shapes: RepeatedShapes,
}

impl EvalCx<'_> {
    pub(super) fn value_set<E>(
        &self,
        id: InListId,
        make: impl FnOnce() -> Result<Option<ValueSet>, E>,
    ) -> Result<Option<Arc<ValueSet>>, E> {
        let Some(sets) = self.subplan_cache.map(|of| of.value_sets()) else { return Ok(None) };
        if let Some(known) = sets.lists.lock().get(&id) {
            return Ok(known.clone());
        }
        let set = make()?.map(Arc::new);
        sets.lists.lock().insert(id, set.clone());
        Ok(set)
    }
}

impl Expr {
    /// Whether the expression is the same for all rows: it depends only on constants, parameters and uncorrelated subqueries.
    pub(super) fn is_row_invariant(&self) -> bool {
        match self {
            Expr::Const(_) | Expr::Param(_) | Expr::Subquery(_) => true,
            Expr::SubPlan(plan) => {
                plan.outer_refs.is_empty()
                    && !plan.query.is_volatile
                    && plan.query.outer_working_tables.is_empty()
            }
            Expr::Cast(cast) => cast.expr.is_row_invariant(),
            Expr::Call(call) => {
                call.function.volatility != Volatility::Volatile
                    && !matches!(call.function.run, FunctionImpl::Waiting(_))
                    && call.args.iter().all(Expr::is_row_invariant)
            }
            _ => false,
        }
    }
}
