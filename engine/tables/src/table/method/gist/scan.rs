//! Scans a GiST index from the top level down, entering the blocks whose summaries pass the test, nearest first.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::Direction;
use sextant_values::gist::{BoundsDistance, BoundsRef, BoundsTest, Operation};
use sextant_values::{Datum, SqlResult};

use super::super::{
    Candidate, Candidates, IndexCondition, IndexOperation, IndexQuery, IndexStorage, Pending,
};
use super::summaries::key_of;
use super::{ENTRIES, Gist, TOP, split_entry};
use crate::txn::TxnError;

/// A condition on the bounds of all columns.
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

/// A block that is still to be read, or an entry that is still to be returned.
struct Item {
    distance: f64,
    target: Target,
}

enum Target {
    /// The first key of a block, and the key at which it ends.
    Block(Vec<u8>, Vec<u8>),
    Row(crate::table::RowId),
}

impl Item {
    /// Among equally near items, rows come first and then the lowest blocks, so that the queue stays short.
    fn level(&self) -> Option<u8> {
        if let Target::Block(first, _) = &self.target { first.first().copied() } else { None }
    }
}

/// The nearest item is the greatest.
impl Ord for Item {
    fn cmp(&self, other: &Item) -> Ordering {
        other.distance.total_cmp(&self.distance).then_with(|| other.level().cmp(&self.level()))
    }
}

impl PartialOrd for Item {
    fn partial_cmp(&self, other: &Item) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Item {
    fn eq(&self, other: &Item) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Item {}

pub(super) struct GistScan {
    test: Test,
    order: Option<(usize, BoundsDistance)>,
    queue: BinaryHeap<Item>,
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

impl GistScan {
    /// Returns `None` if the scan would return every row in no order.
    pub(super) fn new(index: &Gist, query: &IndexQuery<'_>) -> SqlResult<Option<GistScan>> {
        let test = index.test(&query.condition, query)?;
        let excludes_nothing = |test: &Test| matches!(test, Test::Column(_, BoundsTest::Always));
        if query.order.is_none() && matches!(&test, Test::All(tests) if tests.iter().all(excludes_nothing)) {
            return Ok(None);
        }
        let order = match query.order.as_ref().filter(|by| !by.operand.is_null()) {
            Some(by) => Some((by.column, (index.0[by.column].0.distance)(&index.operation(by, query)?))),
            None => None,
        };
        let top = Item { distance: f64::NEG_INFINITY, target: Target::Block(vec![TOP], vec![TOP + 1]) };
        Ok(Some(GistScan { test, order, queue: BinaryHeap::from([top]) }))
    }

    /// Queues the keys of a block that pass the test.
    async fn read_block(&mut self, at: IndexStorage<'_>, first: &[u8], end: &[u8]) -> Result<(), TxnError> {
        let (level, GistScan { test, order, queue }) = (first[0], self);
        let distance = |bounds: &[u8]| {
            let to = |(column, by): &(usize, BoundsDistance)| by.to(BoundsRef::of_column(bounds, *column));
            (!bounds.is_empty() && test.passes(bounds)).then(|| order.as_ref().map_or(f64::INFINITY, to))
        };
        // A block that passed, whose end is the next boundary.
        let mut open: Option<(f64, Vec<u8>)> = None;
        at.visit(Bound::Included(first), Direction::Forward, |key, value| {
            if key >= end {
                return ControlFlow::Break(());
            }
            if level == ENTRIES {
                queue.extend(split_entry(key).and_then(|(bounds, row)| {
                    Some(Item { distance: distance(bounds)?, target: Target::Row(row) })
                }));
                return ControlFlow::Continue(());
            }
            let below = || key_of(level - 1, &key[1..]);
            queue.extend(
                open.take().map(|(distance, first)| Item { distance, target: Target::Block(first, below()) }),
            );
            open = distance(value).map(|distance| (distance, below()));
            ControlFlow::Continue(())
        })
        .await?;
        queue.extend(open.map(|(distance, first)| Item {
            distance,
            target: Target::Block(first, key_of(end[0] - 1, &end[1..])),
        }));
        Ok(())
    }
}

impl Candidates for GistScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            let earlier = out.len();
            while let Some(item) = self.queue.pop() {
                match &item.target {
                    Target::Row(row) => out.push(Candidate { row: *row, distance: item.distance }),
                    Target::Block(first, end) if out.len() == earlier => {
                        crate::yielding::yield_if_due_amortized().await;
                        self.read_block(at, first, end).await?;
                    }
                    Target::Block(..) => {
                        let distance = item.distance;
                        self.queue.push(item);
                        return Ok(Some(distance));
                    }
                }
            }
            Ok(None)
        })
    }
}
