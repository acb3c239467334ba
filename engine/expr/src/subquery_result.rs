//! The results of subqueries in expressions. An uncorrelated subquery runs once, when it is first needed.

use std::sync::OnceLock;

use sextant_tables::spill::{Budget, InsertOutcome, KeySet, KeySetBuilder};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, key};

use crate::eval::with_operands;
use crate::rel::SubPlan;
use crate::suspend::{Entry, Step, wait};
use crate::{EvalCx, Expr};

/// The distinct values are also retained as datums, for index lookups, up to `1 / FEW_PART` of the list's memory budget.
const FEW_PART: usize = 2;
/// The memory overhead of one retained datum, in bytes.
const OVERHEAD: usize = size_of::<Datum>();

/// The result of an uncorrelated subquery.
#[derive(Debug)]
pub enum SubqueryResult {
    Value(Datum),
    List(Box<SubqueryValueSet>),
    /// The subquery failed. If it ran ahead of the rows, the error is raised only when a row uses the result.
    Failed(Box<SqlError>),
}

/// The place for the result of an uncorrelated subquery, which is empty until the subquery has run.
pub type SubquerySlot = OnceLock<SubqueryResult>;

fn missing_result() -> SqlError {
    SqlError::internal("the result of a subquery is not available")
}

impl SubqueryResult {
    pub(crate) fn value(&self) -> SqlResult<&Datum> {
        match self {
            SubqueryResult::Value(value) => Ok(value),
            SubqueryResult::Failed(error) => Err(SqlError::clone(error)),
            SubqueryResult::List(_) => Err(missing_result()),
        }
    }
}

impl<'a> EvalCx<'a> {
    /// Returns the result of the uncorrelated subquery number `n`, and waits for it at the first use.
    pub(crate) fn subquery(&self, n: usize, entry: &mut impl Entry) -> Step<&'a SubqueryResult> {
        // The call leaves its result in the slot, from which it can be borrowed.
        entry.result();
        match self.subquery_results.get(n).ok_or_else(missing_result)?.get() {
            Some(result) => Ok(result),
            None => wait(move |host| host.run_subquery(n)),
        }
    }

    /// Returns the value set of the uncorrelated IN subquery number `n`, which must have run.
    pub fn subquery_values(&self, n: usize) -> SqlResult<&'a SubqueryValueSet> {
        match self.subquery_results.get(n).and_then(OnceLock::get) {
            Some(SubqueryResult::List(list)) => Ok(list),
            Some(SubqueryResult::Failed(error)) => Err(SqlError::clone(error)),
            _ => Err(missing_result()),
        }
    }
}

impl Expr {
    /// Whether the expression has an uncorrelated subquery that has not run yet.
    pub fn has_pending_subquery(&self, results: &[SubquerySlot]) -> bool {
        !results.is_empty()
            && self.any_subexpr(&mut |part| match part {
                Expr::Subquery(n) | Expr::InSubquery(_, n, ..) => {
                    results.get(*n).is_some_and(|slot| slot.get().is_none())
                }
                _ => false,
            })
    }
}

impl SubPlan {
    #[inline(never)]
    pub(crate) fn run(
        &self,
        field: Option<usize>,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Datum> {
        with_operands(&self.outer_refs, row, cx, entry, |args, entry| {
            if let Some(known) = entry.result().or_else(|| cx.subplan_cache?.answer(&self.query, args, field))
            {
                return Ok(known);
            }
            let (query, args) = (self.query.clone(), args.to_vec());
            wait(move |host| host.run_subplan(query, args, field))
        })
    }
}

/// A builder that collects the values of `IN (SELECT ...)`.
pub struct SubqueryValueSetBuilder {
    keys: KeySetBuilder,
    has_null: bool,
    few: RetainedValues,
}

/// The distinct values as datums, retained only while there are few of them.
struct RetainedValues {
    values: Option<Vec<Datum>>,
    budget: Budget,
}

/// The set of values returned by the subquery of `IN (SELECT ...)`.
#[derive(Debug)]
pub struct SubqueryValueSet {
    keys: KeySet,
    has_null: bool,
    retained_values: Option<Vec<Datum>>,
    _budget: Budget,
}

impl RetainedValues {
    fn add(&mut self, value: &Datum, bytes: usize) {
        let Some(values) = &mut self.values else { return };
        self.budget.charge(bytes + OVERHEAD);
        values.push(value.clone());
        if self.budget.is_full() {
            self.forget();
        }
    }

    fn forget(&mut self) {
        self.values = None;
        self.budget = self.budget.divided_by(1);
    }
}

impl SubqueryValueSetBuilder {
    pub fn new(budget: Budget) -> SubqueryValueSetBuilder {
        let few = RetainedValues { values: Some(Vec::new()), budget: budget.divided_by(FEW_PART) };
        SubqueryValueSetBuilder { keys: KeySetBuilder::new(budget), has_null: false, few }
    }

    /// Adds a value, which must have the subquery's result type.
    pub async fn add(&mut self, value: &Datum, ty: SqlType) -> SqlResult<()> {
        match value {
            Datum::Null => self.has_null = true,
            value => {
                let key = bytes(value, ty);
                let len = key.len();
                match self.keys.insert(key).await? {
                    InsertOutcome::New => self.few.add(value, len),
                    InsertOutcome::Known => {}
                    InsertOutcome::Unknown => self.few.forget(),
                }
            }
        }
        Ok(())
    }

    /// Finishes the set after the last value was added.
    pub async fn finish(self) -> SqlResult<SubqueryValueSet> {
        let RetainedValues { values, budget } = self.few;
        Ok(SubqueryValueSet {
            keys: self.keys.finish().await?,
            has_null: self.has_null,
            retained_values: values,
            _budget: budget,
        })
    }
}

impl SubqueryValueSet {
    /// Whether one of the values is NULL.
    pub fn has_null(&self) -> bool {
        self.has_null
    }

    /// Returns the distinct non-NULL values, or `None` if there were too many to retain.
    pub fn retained_values(&self) -> Option<&[Datum]> {
        self.retained_values.as_deref()
    }

    pub(super) fn has_no_rows(&self) -> bool {
        self.keys.is_empty() && !self.has_null
    }

    /// Whether the set contains `value`. Returns `None` if a NULL makes the result unknown.
    pub(super) fn contains(&self, value: &Datum, ty: SqlType) -> SqlResult<Option<bool>> {
        if self.has_no_rows() {
            return Ok(Some(false));
        }
        if !value.is_null() && self.keys.contains(&bytes(value, ty))? {
            return Ok(Some(true));
        }
        Ok((!self.has_null && !value.is_null()).then_some(false))
    }
}

fn bytes(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(16);
    key::encode_for_equality(value, ty, &mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use sextant_tables::spill::Spill;
    use sextant_values::oids;

    use super::*;

    async fn list(values: &[Datum], ty: SqlType) -> SubqueryValueSet {
        let mut list = SubqueryValueSetBuilder::new(Budget::new(&Spill::new(std::env::temp_dir()), 1 << 20));
        for value in values {
            list.add(value, ty).await.unwrap();
        }
        list.finish().await.unwrap()
    }

    #[tokio::test]
    async fn in_follows_sqls_logic_of_three_values() {
        let (int4, int8) = (SqlType::INT4, SqlType::INT8);
        let is_in = |list: &SubqueryValueSet, value: Datum| list.contains(&value, int4).unwrap();
        let nothing = list(&[], int4).await;
        assert_eq!(is_in(&nothing, Datum::Null), Some(false), "nothing is in an empty list");
        let seven = list(&[Datum::Int8(7), Datum::Int8(7)], int8).await;
        assert_eq!(is_in(&seven, Datum::Int4(7)), Some(true), "integers of different sizes");
        assert_eq!(is_in(&seven, Datum::Int4(8)), Some(false));
        assert_eq!(is_in(&seven, Datum::Null), None);
        let with_null = list(&[Datum::Int8(7), Datum::Null], int8).await;
        assert_eq!(is_in(&with_null, Datum::Int4(7)), Some(true));
        assert_eq!(is_in(&with_null, Datum::Int4(8)), None);
        let only_null = list(&[Datum::Null], int4).await;
        assert_eq!(is_in(&only_null, Datum::Int4(1)), None);
        let blank = SqlType { oid: oids::BPCHAR, ..SqlType::TEXT };
        let padded = list(&[Datum::text("a  ")], blank).await;
        assert_eq!(padded.contains(&Datum::text("a"), blank).unwrap(), Some(true));
    }
}
