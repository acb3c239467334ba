//! Aggregates that fold their input with an operator: sums of intervals and money, the average of intervals, and the bitwise
//! aggregates of bit strings.

use sextant_values::{Datum, SqlResult, SqlType, function};

use super::{Aggregate, AggregateContext, Operator, TransitionState, any_order, operate};

pub(super) const ALL: &[Aggregate] = &[
    function!("sum", [INTERVAL] -> INTERVAL, any_order(|| OperatorFold::start("+", false))),
    function!("avg", [INTERVAL] -> INTERVAL, any_order(|| OperatorFold::start("+", true))),
    function!("bit_and", [BIT] -> BIT, any_order(|| OperatorFold::start("&", false))),
    function!("bit_or", [BIT] -> BIT, any_order(|| OperatorFold::start("|", false))),
    function!("bit_xor", [BIT] -> BIT, any_order(|| OperatorFold::start("#", false))),
    function!("sum", [MONEY] -> MONEY, any_order(|| OperatorFold::start("+", false))),
];

pub(super) struct OperatorFold {
    symbol: &'static str,
    /// The operator, once a second row has needed it.
    operator: Option<Operator>,
    average: bool,
    value: Datum,
    count: i64,
}

impl OperatorFold {
    pub(super) fn start(symbol: &'static str, average: bool) -> Box<dyn TransitionState> {
        Box::new(OperatorFold { symbol, operator: None, average, value: Datum::Null, count: 0 })
    }
}

impl TransitionState for OperatorFold {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        self.value = match std::mem::take(&mut self.value) {
            Datum::Null => value.clone(),
            so_far => {
                let operator = match &mut self.operator {
                    Some(operator) => operator,
                    None => self.operator.insert(Operator::find(self.symbol, [ty.without_modifier(); 2])?),
                };
                operator.apply([so_far, value.clone()], cx)?
            }
        };
        self.count += 1;
        Ok(0)
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        if !self.average || self.value.is_null() {
            return Ok(self.value.clone());
        }
        let count = Datum::Float8(self.count as f64);
        operate("/", [self.value.clone(), count], [cx.result, SqlType::FLOAT8], cx)
    }
}
