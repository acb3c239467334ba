//! Range aggregates: `range_agg` and `range_intersect_agg`.

use std::sync::Arc;

use sextant_values::{Datum, Multirange, Range, SqlResult, function};

use super::{Aggregate, AggregateContext, TransitionState, any_order, operate};

pub(super) const ALL: &[Aggregate] = &[
    function!("range_agg", [ANYRANGE] -> ANYMULTIRANGE, any_order(|| Box::new(Union(None)))),
    function!("range_agg", [ANYMULTIRANGE] -> ANYMULTIRANGE, any_order(|| Box::new(Union(None)))),
    function!("range_intersect_agg", [ANYRANGE] -> ANYRANGE, any_order(|| Box::new(Common(Datum::Null)))),
    function!("range_intersect_agg", [ANYMULTIRANGE] -> ANYMULTIRANGE, any_order(|| Box::new(Common(Datum::Null)))),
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

/// The state of `range_intersect_agg`: the intersection so far.
struct Common(Datum);

impl TransitionState for Common {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        self.0 = match std::mem::take(&mut self.0) {
            Datum::Null => value.clone(),
            so_far => operate("*", [so_far, value.clone()], [ty.without_modifier(); 2], cx)?,
        };
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}
