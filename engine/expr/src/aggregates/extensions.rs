//! Adapts the aggregates that extensions declare in [`sextant_values::extensions`].

use sextant_values::extensions::{Accumulator, ExtensionAggregate, SUPPORTED};
use sextant_values::{Datum, SqlError, SqlResult};

use super::{Aggregate, AggregateContext, Start, TransitionState, in_order};

struct Adapted(Option<Box<dyn Accumulator>>);

fn unknown() -> SqlError {
    SqlError::internal("an extension's aggregate has no state")
}

impl TransitionState for Adapted {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0.as_mut().ok_or_else(unknown)?.add(args, cx)
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        self.0.as_ref().ok_or_else(unknown)?.result(cx)
    }
}

fn declared() -> impl Iterator<Item = &'static ExtensionAggregate> {
    SUPPORTED.iter().flat_map(|support| support.aggregates)
}

/// A [`Start`] cannot capture anything, so each aggregate has its own, for its position.
fn start<const POSITION: usize>() -> Box<dyn TransitionState> {
    Box::new(Adapted(declared().nth(POSITION).map(|aggregate| (aggregate.run)())))
}

macro_rules! starts {
    ($($position:literal)*) => { &[$(start::<$position>),*] };
}

const STARTS: &[Start] = starts!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19);

pub(super) fn all() -> impl Iterator<Item = Aggregate> {
    declared().zip(STARTS).map(|(aggregate, start)| aggregate.with_body(in_order(*start)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_aggregate_has_a_start() {
        assert_eq!(super::all().count(), super::declared().count());
    }
}
