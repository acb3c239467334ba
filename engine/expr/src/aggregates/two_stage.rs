//! Splits aggregate calls into two stages. The first aggregates rows into small groups, and the second combines the results of
//! those groups. Only calls whose result stays exactly the same are split, which excludes sums of floats.

use sextant_values::{Datum, Numeric, SqlResult, SqlType, function, oids};

use super::sums::Total;
use super::{Aggregate, AggregateContext, TransitionState, any_order, find};
use crate::Expr;
use crate::rel::AggregateCall;

static SUM_OF_COUNTS: Aggregate =
    function!("sum_of_counts", [INT8] -> INT8, any_order(|| Box::new(Counts(0))));
static AVERAGE_OF_SUMS: Aggregate =
    function!("avg_of_sums", [ANY, INT8] -> NUMERIC, any_order(|| Box::new(Sums(Total::new()))));

/// Returns the calls of the first and of the second stage, or `None` if a call cannot be split. The second stage has one call for
/// each of `calls`, and reads the results of the first from column `first_column` on.
pub fn in_two_stages(calls: &[AggregateCall], first_column: usize) -> Option<[Vec<AggregateCall>; 2]> {
    let (mut first, mut second) = (Vec::<AggregateCall>::new(), Vec::new());
    for call in calls {
        let (parts, aggregate) = split(call)?;
        let arg_types = match &parts[..] {
            // This keeps the collation by which `min` and `max` compare.
            [part] if std::ptr::eq(part.aggregate, aggregate) => part.arg_types.clone(),
            _ => parts.iter().map(|part| part.result_type).collect(),
        };
        let column = |part: AggregateCall| {
            let n = first.iter().position(|known| *known == part).unwrap_or(first.len());
            if n == first.len() {
                first.push(part);
            }
            Expr::Column(first_column + n)
        };
        let args = parts.into_iter().map(column).collect();
        second.push(AggregateCall { aggregate, args, arg_types, filter: None, ..call.clone() });
    }
    Some([first, second])
}

/// Returns the calls of the first stage for `call`, and the aggregate that combines their results.
fn split(call: &AggregateCall) -> Option<(Vec<AggregateCall>, &'static Aggregate)> {
    if call.user_defined.is_some()
        || call.distinct
        || !call.sort_keys.is_empty()
        || call.exprs().any(Expr::is_volatile)
    {
        return None;
    }
    let is_exact = |ty: &SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8 | oids::NUMERIC);
    let with = |name: &str| {
        let found = find(name, &call.arg_types).ok()?;
        Some(AggregateCall { aggregate: found.function, result_type: found.result, ..call.clone() })
    };
    Some(match call.aggregate.name {
        "count" => (vec![call.clone()], &SUM_OF_COUNTS),
        "min" | "max" | "bool_and" | "bool_or" | "every" => (vec![call.clone()], call.aggregate),
        "sum" if call.arg_types.iter().all(is_exact) => {
            (vec![call.clone()], find("sum", &[call.result_type]).ok()?.function)
        }
        "avg" if call.arg_types.iter().all(is_exact) => {
            (vec![with("sum")?, with("count")?], &AVERAGE_OF_SUMS)
        }
        _ => return None,
    })
}

struct Counts(i64);

impl TransitionState for Counts {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0 += args.first().and_then(Datum::as_i64).unwrap_or(0);
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(Datum::Int8(self.0))
    }
}

/// The state of an average over pairs of a sum and a count.
struct Sums(Total);

impl TransitionState for Sums {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        match args {
            [Datum::Numeric(sum), Datum::Int8(rows)] => self.0.add_sum(sum, *rows),
            [Datum::Int8(sum), Datum::Int8(rows)] => self.0.add_sum(&Numeric::from(*sum), *rows),
            _ => {}
        }
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        match self.0.count {
            0 => Ok(Datum::Null),
            rows => self.0.sum.div(&Numeric::from(rows)).map(Datum::numeric),
        }
    }
}
