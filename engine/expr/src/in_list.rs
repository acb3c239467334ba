//! Membership tests against lists: `IN (1, 2, ...)` and `= ANY ($1)`. A long list that is the same for all rows is hashed once per
//! execution.

use std::collections::{HashMap, HashSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlResult, SqlType, key};

use super::{EvalCx, Expr};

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
}

impl From<Vec<Expr>> for InListItems {
    fn from(items: Vec<Expr>) -> InListItems {
        InListItems { id: InListId::generate(), items }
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
    /// Returns the list as a hash set, if it is long and the same for all rows.
    pub(super) fn set(&self, ty: SqlType, cx: &EvalCx<'_>) -> SqlResult<Option<Arc<ValueSet>>> {
        if self.items.len() <= SHORT {
            return Ok(None);
        }
        cx.value_set(self.id, || {
            if !self.items.iter().all(Expr::is_row_invariant) {
                return Ok(None);
            }
            let mut set = ValueSet::default();
            for item in &self.items {
                set.add(&*item.eval(&[], cx)?, ty);
            }
            Ok(Some(set))
        })
    }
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

/// The hashed lists of one execution, by list ID. A list that varies from row to row maps to `None`.
#[derive(Debug, Default)]
pub struct HashedInListCache(Mutex<HashMap<InListId, Option<Arc<ValueSet>>>>);

impl EvalCx<'_> {
    pub(super) fn value_set(
        &self,
        id: InListId,
        make: impl FnOnce() -> SqlResult<Option<ValueSet>>,
    ) -> SqlResult<Option<Arc<ValueSet>>> {
        let Some(sets) = self.subplan_cache.map(|of| of.value_sets()) else { return Ok(None) };
        if let Some(known) = sets.0.lock().get(&id) {
            return Ok(known.clone());
        }
        let set = make()?.map(Arc::new);
        sets.0.lock().insert(id, set.clone());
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
                    && call.args.iter().all(Expr::is_row_invariant)
            }
            _ => false,
        }
    }
}
