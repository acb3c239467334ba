//! The aggregates `sum` and `avg` of the extension `vector`.

use sextant_values::extensions::vector::Vector;
use sextant_values::{DataType, Datum, SqlResult, function};

use super::{Aggregate, AggregateContext, TransitionState, in_order, operate};

pub(super) const ALL: &[Aggregate] = &[
    function!("sum", [VECTOR] -> VECTOR, in_order(|| Box::new(Sum(Datum::Null)))),
    function!("sum", [HALFVEC] -> HALFVEC, in_order(|| Box::new(Sum(Datum::Null)))),
    function!("avg", [VECTOR] -> VECTOR, in_order(|| Box::<Mean>::default())),
    function!("avg", [HALFVEC] -> HALFVEC, in_order(|| Box::<Mean>::default())),
];

/// The sum so far, in the precision of the type.
struct Sum(Datum);

impl TransitionState for Sum {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let retained = if self.0.is_null() { args[0].heap_bytes() } else { 0 };
        self.0 = match std::mem::take(&mut self.0) {
            Datum::Null => args[0].clone(),
            sum => operate("+", [sum, args[0].clone()], [cx.result; 2], cx)?,
        };
        Ok(retained)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}

#[derive(Default)]
struct Mean {
    sums: Vec<f64>,
    count: u64,
}

impl TransitionState for Mean {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let Some(vector) = args[0].downcast::<Vector>() else { return Ok(0) };
        if self.count == 0 {
            self.sums = vec![0.0; vector.elements().len()];
        }
        vector.check_has_dimensions(self.sums.len())?;
        self.sums.iter_mut().zip(vector.elements()).for_each(|(sum, element)| *sum += f64::from(*element));
        self.count += 1;
        Ok(if self.count == 1 { size_of_val(&self.sums[..]) } else { 0 })
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        if self.count == 0 {
            return Ok(Datum::Null);
        }
        Vector::new(self.sums.iter().map(|sum| (sum / self.count as f64) as f32).collect(), cx.result)
            .map(Vector::into_datum)
    }
}
