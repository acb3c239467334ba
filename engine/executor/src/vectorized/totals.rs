//! The accumulators of vectorized aggregates, with one entry per group. They yield partial results, from which the row executor's
//! aggregate states compute the final ones.

use std::cmp::Ordering;

use sextant_expr::aggregates::{Moments, PartialAggregate};
use sextant_values::{Datum, compare, oids};

use super::VectorResult;
use super::calls::{Call, CallInput, Operation};
use super::codec::Codec;
use super::compare::{order_of, order_of_texts};
use super::decimal::Decimal;
use super::sums::DecimalSum;
use super::vector::{Values, VectorKind, float_datum, int_datum, place, text_datum};

/// The accumulators of one aggregate call.
pub(super) struct Accumulator {
    states: States,
    /// The bytes that the states hold on the heap.
    heap: usize,
}

/// The state of each group.
enum States {
    Count(Vec<i64>),
    /// The sum and the row count.
    Ints(Vec<(i128, i64)>),
    Floats(Vec<(f64, i64)>),
    Decimals(Vec<DecimalSum>),
    /// The sums of the values and of their squares.
    Squares(Vec<(DecimalSum, DecimalSum)>),
    Moments(Vec<Moments>),
    /// The minimum or maximum of integers or booleans.
    BestInt(Vec<Option<i64>>),
    BestFloat(Vec<Option<f64>>),
    BestDecimal(Vec<Option<Decimal>>),
    BestText(Vec<Option<Vec<u8>>>),
    BestDatum(Vec<Datum>),
}

/// Evaluates `$body` with `$all` bound to the vector of states, whatever their type.
macro_rules! with_states {
    ($states:expr, $all:ident => $body:expr) => {
        match $states {
            States::Count($all) => $body,
            States::Ints($all) => $body,
            States::Floats($all) => $body,
            States::Decimals($all) => $body,
            States::Squares($all) => $body,
            States::Moments($all) => $body,
            States::BestInt($all) => $body,
            States::BestFloat($all) => $body,
            States::BestDecimal($all) => $body,
            States::BestText($all) => $body,
            States::BestDatum($all) => $body,
        }
    };
}

impl Accumulator {
    pub(super) fn new(call: &Call) -> Accumulator {
        let states = match (call.operation, call.arg.kind) {
            (Operation::Count | Operation::CountDistinct, _) => States::Count(Vec::new()),
            (Operation::Sum | Operation::Average, VectorKind::Int) => States::Ints(Vec::new()),
            (Operation::Sum | Operation::Average, VectorKind::Float) => States::Floats(Vec::new()),
            (Operation::Sum | Operation::Average, _) => States::Decimals(Vec::new()),
            (Operation::Deviation, VectorKind::Float) => States::Moments(Vec::new()),
            (Operation::Deviation, _) => States::Squares(Vec::new()),
            (Operation::Extreme(_), VectorKind::Int | VectorKind::Bool) => States::BestInt(Vec::new()),
            (Operation::Extreme(_), VectorKind::Float) => States::BestFloat(Vec::new()),
            (Operation::Extreme(_), VectorKind::Decimal) => States::BestDecimal(Vec::new()),
            (Operation::Extreme(_), VectorKind::Text) => States::BestText(Vec::new()),
            (Operation::Extreme(_), _) => States::BestDatum(Vec::new()),
        };
        Accumulator { states, heap: 0 }
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn held(&self) -> usize {
        self.heap + with_states!(&self.states, all => size_of_val(&all[..]))
    }

    /// Adds empty states up to this number of groups.
    pub(super) fn grow(&mut self, groups: usize) {
        with_states!(&mut self.states, all => all.resize_with(groups, Default::default));
    }

    pub(super) fn clear(&mut self) {
        with_states!(&mut self.states, all => all.clear());
        self.heap = 0;
    }

    /// Adds each row's value to the state of its group.
    pub(super) fn add(&mut self, call: &Call, input: &CallInput<'_, '_>, groups: &[u32]) {
        fn at<T: Copy>(values: &[T], n: usize) -> T {
            values[place(values.len(), n)]
        }
        let (rows, heap) = ((input, groups), &mut self.heap);
        match (&mut self.states, &input.arg.values) {
            (States::Count(all), _) => update(all, rows, |count, _| *count += 1),
            (States::Ints(all), Values::Ints(v)) => {
                update(all, rows, |sum, n| add_ints(sum, (at(v, n).into(), 1)))
            }
            (States::Floats(all), Values::Floats(v)) => {
                update(all, rows, |sum, n| call.add_floats(sum, (at(v, n), 1)))
            }
            (States::Decimals(all), Values::Decimals(v)) => update(all, rows, |sum, n| sum.add(v.get(n), 1)),
            (States::Squares(all), Values::Decimals(v)) => update(all, rows, |(sum, squares), n| {
                sum.add(v.get(n), 1);
                squares.add(input.squares.get(n), 1);
            }),
            (States::Moments(all), Values::Floats(v)) => {
                update(all, rows, |moments, n| _ = moments.add(at(v, n)))
            }
            (States::BestInt(all), Values::Ints(v)) => {
                update(all, rows, |best, n| call.offer(best, Some(at(v, n)), order_of_ints))
            }
            (States::BestInt(all), Values::Bools(v)) => {
                update(all, rows, |best, n| call.offer(best, Some(at(v, n).into()), order_of_ints))
            }
            (States::BestFloat(all), Values::Floats(v)) => {
                update(all, rows, |best, n| call.offer(best, Some(at(v, n)), order_of))
            }
            (States::BestDecimal(all), Values::Decimals(v)) => {
                update(all, rows, |best, n| call.offer(best, Some(v.get(n)), Decimal::compare))
            }
            (States::BestText(all), Values::Texts(v)) => {
                update(all, rows, |best, n| call.offer_text(best, Some(at(v, n)), heap))
            }
            (States::BestDatum(all), Values::Datums(v)) => {
                update(all, rows, |best, n| call.offer_datum(best, &v[place(v.len(), n)], heap))
            }
            _ => debug_assert!(false, "the argument's type does not match the accumulator"),
        }
    }

    /// Encodes the states of these groups.
    pub(super) fn write(&self, groups: &[u32], out: &mut Vec<u8>) {
        with_states!(&self.states, all => groups.iter().for_each(|group| all[*group as usize].write(out)));
    }

    /// Merges encoded states into those of `groups`. Returns `None` if the bytes are damaged.
    pub(super) fn merge(&mut self, call: &Call, input: &mut &[u8], groups: &[u32]) -> Option<()> {
        fn each<T: Codec>(
            all: &mut [T],
            (input, groups): (&mut &[u8], &[u32]),
            mut f: impl FnMut(&mut T, T),
        ) -> Option<()> {
            groups
                .iter()
                .try_for_each(|group| T::read(input).map(|other| f(&mut all[*group as usize], other)))
        }
        let (from, heap) = ((input, groups), &mut self.heap);
        match &mut self.states {
            States::Count(all) => each(all, from, |count, other| *count += other),
            States::Ints(all) => each(all, from, add_ints),
            States::Floats(all) => each(all, from, |sum, other| call.add_floats(sum, other)),
            States::Decimals(all) => each(all, from, DecimalSum::merge),
            States::Squares(all) => each(all, from, |(sum, squares), other| {
                sum.merge(other.0);
                squares.merge(other.1);
            }),
            States::Moments(all) => each(all, from, Moments::merge),
            States::BestInt(all) => each(all, from, |best, other| call.offer(best, other, order_of_ints)),
            States::BestFloat(all) => each(all, from, |best, other| call.offer(best, other, order_of)),
            States::BestDecimal(all) => {
                each(all, from, |best, other| call.offer(best, other, Decimal::compare))
            }
            States::BestText(all) => {
                each(all, from, |best, other| call.offer_text(best, other.as_deref(), heap))
            }
            States::BestDatum(all) => each(all, from, |best, other| call.offer_datum(best, &other, heap)),
        }
    }

    /// Returns a group's partial result, or `None` if it has aggregated no rows.
    #[inline]
    pub(super) fn partial(&self, call: &Call, group: usize) -> VectorResult<Option<PartialAggregate>> {
        use PartialAggregate::{FloatMoments, Floats, Integers, NumericSquares, Numerics, Rows, Value};
        let ty = call.arg.ty;
        Ok(match &self.states {
            States::Count(all) => Some(Rows(all[group])),
            States::Ints(all) => Some(Integers(all[group].0, all[group].1)),
            States::Floats(all) => match all[group] {
                (_, 0) => None,
                (sum, rows) if call.operation == Operation::Average => Some(Floats(sum, rows)),
                (sum, _) => Some(Value(float_datum(sum, ty))),
            },
            States::Decimals(all) => Some(Numerics(all[group].total(), all[group].rows)),
            States::Squares(all) => {
                Some(NumericSquares(all[group].0.total(), all[group].1.total(), all[group].0.rows))
            }
            States::Moments(all) => Some(FloatMoments(all[group])),
            States::BestInt(all) => all[group].map(|best| int_datum(best, ty)).transpose()?.map(Value),
            States::BestFloat(all) => all[group].map(|best| Value(float_datum(best, ty))),
            States::BestDecimal(all) => all[group].map(|best| Value(Datum::numeric(best.numeric()))),
            States::BestText(all) => {
                all[group].as_ref().map(|best| text_datum(best, ty)).transpose()?.map(Value)
            }
            States::BestDatum(all) => (!all[group].is_null()).then(|| Value(all[group].clone())),
        })
    }
}

/// Calls `f` with the position of each row that counts, and with the state of its group.
#[inline(never)]
fn update<T>(all: &mut [T], (input, groups): (&CallInput<'_, '_>, &[u32]), mut f: impl FnMut(&mut T, usize)) {
    match all {
        [only] if input.skipped.is_empty() => (0..groups.len()).for_each(|n| f(only, n)),
        _ => groups
            .iter()
            .enumerate()
            .filter(|(n, _)| input.counts(*n))
            .for_each(|(n, group)| f(&mut all[*group as usize], n)),
    }
}

fn add_ints(total: &mut (i128, i64), (sum, rows): (i128, i64)) {
    *total = (total.0 + sum, total.1 + rows);
}

fn order_of_ints(a: i64, b: i64) -> Ordering {
    a.cmp(&b)
}

impl Call {
    #[inline]
    fn add_floats(&self, total: &mut (f64, i64), (sum, rows): (f64, i64)) {
        // An empty sum is not added, because 0 would change the sign of -0.
        total.0 = match (total.1, rows) {
            (0, _) => sum,
            (_, 0) => total.0,
            _ if self.arg.ty.oid == oids::FLOAT4 && self.operation == Operation::Sum => {
                (total.0 as f32 + sum as f32).into()
            }
            _ => total.0 + sum,
        };
        total.1 += rows;
    }

    /// Whether a value that compares like this with the best so far is better.
    #[inline]
    fn prefers(&self, order: Ordering) -> bool {
        self.operation == Operation::Extreme(order)
    }

    /// Keeps the better of two values. Among equal values, the last one wins.
    #[inline]
    fn offer<T: Copy>(&self, best: &mut Option<T>, value: Option<T>, order: impl Fn(T, T) -> Ordering) {
        if value.is_some_and(|value| best.is_none_or(|best| !self.prefers(order(best, value)))) {
            *best = value;
        }
    }

    #[inline]
    fn offer_text(&self, best: &mut Option<Vec<u8>>, value: Option<&[u8]>, heap: &mut usize) {
        if let Some(value) = value
            && best.as_ref().is_none_or(|best| self.prefers(order_of_texts(value, best, self.arg.ty)))
        {
            let best = best.get_or_insert_default();
            *heap -= best.capacity();
            value.clone_into(best);
            *heap += best.capacity();
        }
    }

    fn offer_datum(&self, best: &mut Datum, value: &Datum, heap: &mut usize) {
        // Among equal values of type bpchar, the first one wins.
        let wins = |order: Ordering| self.prefers(order) || order.is_eq() && self.arg.ty.oid != oids::BPCHAR;
        if !value.is_null() && compare(value, best, self.arg.ty).is_none_or(wins) {
            *heap = heap.saturating_sub(best.heap_bytes()) + value.heap_bytes();
            *best = value.clone();
        }
    }
}
