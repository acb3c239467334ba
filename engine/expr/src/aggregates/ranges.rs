//! Range aggregates: `range_agg` and `range_intersect_agg`.

use std::sync::Arc;

use sextant_values::{Datum, Multirange, Range, SqlResult, function};

use super::operator_fold::OperatorFold;
use super::{Aggregate, AggregateContext, TransitionState, any_order};

pub(super) const ALL: &[Aggregate] = &[
    function!("range_agg", [ANYRANGE] -> ANYMULTIRANGE, any_order(|| Box::new(Union(None)))),
    function!("range_agg", [ANYMULTIRANGE] -> ANYMULTIRANGE, any_order(|| Box::new(Union(None)))),
    function!("range_intersect_agg", [ANYRANGE] -> ANYRANGE, any_order(|| OperatorFold::start("*", false))),
    function!("range_intersect_agg", [ANYMULTIRANGE] -> ANYMULTIRANGE, any_order(|| OperatorFold::start("*", false))),
];

/// The state of `range_agg`: the ranges whose union is the result.
struct Union(Option<Vec<Range>>);

impl TransitionState for Union {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let ranges = self.0.get_or_insert_default();
        let before = ranges.len();
        match args.first() {
            Some(Datum::Range(range)) => ranges.push((**range).clone()),
            Some(Datum::Multirange(several)) => ranges.extend_from_slice(several.ranges()),
            _ => {}
        }
        Ok((ranges.len() - before) * size_of::<Range>())
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        let (Some(ranges), Some(element)) = (&self.0, cx.result.multirange_element()) else {
            return Ok(Datum::Null);
        };
        Ok(Datum::Multirange(Arc::new(Multirange::new(element, ranges.clone()))))
    }
}
