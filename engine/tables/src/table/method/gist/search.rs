//! What a scan of a GiST index searches for. A serializable transaction keeps it as a predicate lock.

use std::sync::OnceLock;

use sextant_values::gist::{BoundsDistance, BoundsRef, BoundsTest, Operation};
use sextant_values::inverted::KeyCondition;
use sextant_values::{Datum, SqlResult};

use super::super::{IndexCondition, IndexOperation, IndexQuery};
use super::{Gist, bounds_of};
use crate::txn::KeyPredicate;

/// A condition on the bounds of all columns.
#[derive(Debug)]
enum Test {
    Column(usize, BoundsTest),
    All(Vec<Test>),
    Any(Vec<Test>),
}

impl Test {
    fn passes(&self, bounds: &[u8]) -> bool {
        match self {
            Test::Column(column, test) => test.passes(BoundsRef::of_column(bounds, *column)),
            Test::All(tests) => tests.iter().all(|test| test.passes(bounds)),
            Test::Any(tests) => tests.iter().any(|test| test.passes(bounds)),
        }
    }
}

impl Gist {
    fn operation<'a>(
        &self,
        one: &'a IndexOperation<Datum>,
        query: &IndexQuery<'_>,
    ) -> SqlResult<Operation<'a>> {
        let threshold = (query.threshold)(one.operator)?;
        Ok(Operation { operator: one.operator, operand: &one.operand, ty: self.0[one.column].1, threshold })
    }

    fn test(&self, condition: &IndexCondition<Datum>, query: &IndexQuery<'_>) -> SqlResult<Test> {
        let each = |parts: &[_]| parts.iter().map(|part| self.test(part, query)).collect::<SqlResult<_>>();
        Ok(match condition {
            IndexCondition::One(one) if one.operand.is_null() => Test::Any(Vec::new()),
            IndexCondition::One(one) => {
                Test::Column(one.column, (self.0[one.column].0.test)(&self.operation(one, query)?))
            }
            IndexCondition::All(parts) => Test::All(each(parts)?),
            IndexCondition::Any(ways) => Test::Any(each(ways)?),
        })
    }
}

#[derive(Debug)]
pub(super) struct Search {
    test: Test,
    order: Option<(usize, BoundsDistance)>,
    /// The distance at which the scan has ended. A farther row would not have changed its result.
    radius: OnceLock<f64>,
}

impl Search {
    /// Returns `None` if the scan would return every row in no order.
    pub(super) fn new(index: &Gist, query: &IndexQuery<'_>) -> SqlResult<Option<Search>> {
        let test = index.test(&query.condition, query)?;
        let excludes_nothing = |test: &Test| matches!(test, Test::Column(_, BoundsTest::Always));
        if query.order.is_none() && matches!(&test, Test::All(tests) if tests.iter().all(excludes_nothing)) {
            return Ok(None);
        }
        let order = match query.order.as_ref().filter(|by| !by.operand.is_null()) {
            Some(by) => Some((by.column, (index.0[by.column].0.distance)(&index.operation(by, query)?))),
            None => None,
        };
        Ok(Some(Search { test, order, radius: OnceLock::new() }))
    }

    /// Returns the least distance of a value within `bounds`, or `None` if they contain no match.
    #[inline]
    pub(super) fn distance(&self, bounds: &[u8]) -> Option<f64> {
        let to = |(column, by): &(usize, BoundsDistance)| by.to(BoundsRef::of_column(bounds, *column));
        (!bounds.is_empty() && self.test.passes(bounds))
            .then(|| self.order.as_ref().map_or(f64::INFINITY, to))
    }

    pub(super) fn end_at(&self, radius: f64) {
        self.radius.get_or_init(|| radius);
    }
}

impl KeyPredicate for Search {
    fn matches(&self, keys: &[Vec<u8>]) -> bool {
        let radius = self.radius.get().copied().unwrap_or(f64::INFINITY);
        keys.iter().filter_map(|key| self.distance(bounds_of(key)?)).any(|distance| distance <= radius)
    }

    fn memory_bytes(&self) -> usize {
        test_bytes(&self.test) + self.order.as_ref().map_or(0, |(_, by)| distance_bytes(by))
    }
}

fn test_bytes(test: &Test) -> usize {
    match test {
        Test::Column(_, test) => bounds_test_bytes(test),
        Test::All(tests) | Test::Any(tests) => {
            size_of::<Test>() + tests.iter().map(test_bytes).sum::<usize>()
        }
    }
}

fn bounds_test_bytes(test: &BoundsTest) -> usize {
    let owned: usize = match test {
        BoundsTest::Always | BoundsTest::HasEmpty => 0,
        BoundsTest::Interval(low, high) => low.iter().chain(high).map(Vec::len).sum(),
        BoundsTest::Box(limits) => size_of_val(limits.as_slice()),
        BoundsTest::Keys(keys) => key_count(keys) * size_of_val(keys),
        BoundsTest::Within(distance, _) => distance_bytes(distance),
        BoundsTest::Any(tests) => tests.iter().map(bounds_test_bytes).sum(),
    };
    size_of::<BoundsTest>() + owned
}

fn distance_bytes(distance: &BoundsDistance) -> usize {
    match distance {
        BoundsDistance::Box(extents, _) => size_of_val(extents.as_slice()),
        BoundsDistance::Coordinate { .. } => 0,
        BoundsDistance::Trigrams { keys, .. } => size_of_val(keys.as_slice()),
    }
}

/// Returns the number of keys in a condition.
fn key_count(condition: &KeyCondition) -> usize {
    match condition {
        KeyCondition::Everything | KeyCondition::Nothing => 0,
        KeyCondition::Key(_) => 1,
        KeyCondition::All(parts) | KeyCondition::Any(parts) => parts.iter().map(key_count).sum(),
    }
}
