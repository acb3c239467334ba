//! Variance and standard deviation aggregates. For integers and numerics the result is exact to the digits shown. For floats it is
//! computed with the Youngs-Cramer algorithm, as in PostgreSQL.

use sextant_values::{Datum, Numeric, SqlError, SqlResult, function, sqlstate};

use super::sums::Total;
use super::{Aggregate, AggregateContext, PartialAggregate, TransitionState, any_order, in_order};

macro_rules! deviations {
    ($($name:literal $sample:literal $root:literal;)*) => {
        &[$(
            function!($name, [INT2] -> NUMERIC, any_order(|| Exact::start($sample, $root))),
            function!($name, [INT4] -> NUMERIC, any_order(|| Exact::start($sample, $root))),
            function!($name, [INT8] -> NUMERIC, any_order(|| Exact::start($sample, $root))),
            function!($name, [NUMERIC] -> NUMERIC, any_order(|| Exact::start($sample, $root))),
            function!($name, [FLOAT4] -> FLOAT8, in_order(|| Floats::start(|f| f.deviation($sample, $root)))),
            function!($name, [FLOAT8] -> FLOAT8, in_order(|| Floats::start(|f| f.deviation($sample, $root)))),
        )*]
    };
}

// The two flags are: sample (rather than population), and standard deviation (rather than variance).
pub(super) const ALL: &[Aggregate] = deviations! {
    "variance" true false;
    "var_samp" true false;
    "var_pop" false false;
    "stddev" true true;
    "stddev_samp" true true;
    "stddev_pop" false true;
};

/// The variance state for integers and numerics: the sum of the values and the sum of their squares.
struct Exact {
    sample: bool,
    root: bool,
    values: Total,
    squares: Total,
}

impl Exact {
    fn start(sample: bool, root: bool) -> Box<dyn TransitionState> {
        Box::new(Exact { sample, root, values: Total::new(), squares: Total::new() })
    }
}

fn with_numeric<T>(args: &[Datum], f: impl FnOnce(&Numeric) -> SqlResult<T>) -> SqlResult<Option<T>> {
    match args.first() {
        Some(Datum::Numeric(value)) => f(value).map(Some),
        Some(value) => value.as_i64().map(|n| f(&Numeric::from(n))).transpose(),
        None => Ok(None),
    }
}

impl TransitionState for Exact {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        with_numeric(args, |value| {
            self.values.add(value);
            self.squares.add(&value.mul(value)?);
            Ok(())
        })?;
        Ok(0)
    }

    fn remove(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        let removed = with_numeric(args, |value| {
            Ok(self.values.remove(value) && self.squares.remove(&value.mul(value)?))
        })?;
        Ok(removed.unwrap_or(true))
    }

    fn join(&mut self, part: PartialAggregate, _: &AggregateContext<'_>) -> SqlResult<()> {
        if let PartialAggregate::NumericSquares(sum, squares, rows) = part {
            self.values.add_sum(&sum, rows);
            self.squares.add_sum(&squares, rows);
        }
        Ok(())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        let count = self.values.count;
        if count == 0 || (self.sample && count == 1) {
            return Ok(Datum::Null);
        }
        let (n, sum) = (Numeric::from(count), &self.values.sum);
        let above = n.mul(&self.squares.sum)?.sub(&sum.mul(sum)?);
        if above.is_nan() {
            return Ok(Datum::numeric(Numeric::NAN));
        }
        if above.is_zero() || above.is_negative() {
            return Ok(Datum::numeric(Numeric::from(0i64)));
        }
        let variance = above.div(&n.mul(&Numeric::from(if self.sample { count - 1 } else { count }))?)?;
        Ok(Datum::numeric(if self.root { square_root(&variance)? } else { variance }))
    }
}

/// Returns the square root of a positive number, at the same scale.
fn square_root(of: &Numeric) -> SqlResult<Numeric> {
    /// Guard digits, so that the last digit of the result is correct.
    const MORE: i32 = 8;
    let scale = of.scale() as i32;
    Ok(of.round(scale + MORE).sqrt()?.round(scale))
}

/// The count of some floats, their sum, and the sum of their squared deviations from the mean.
#[derive(Debug, Clone, Copy, Default)]
pub struct Moments {
    pub count: f64,
    pub sum: f64,
    pub squares: f64,
}

impl Moments {
    /// Adds a value. Returns false if finite values have overflowed.
    #[inline]
    pub fn add(&mut self, value: f64) -> bool {
        let before = *self;
        self.count += 1.0;
        self.sum += value;
        if before.count > 0.0 {
            let distance = value * self.count - self.sum;
            self.squares += distance * distance / (self.count * before.count);
            if self.sum.is_infinite() || self.squares.is_infinite() {
                self.squares = f64::NAN;
                return !(before.sum.is_finite() && value.is_finite());
            }
        } else if !value.is_finite() {
            // Without this assignment, a single infinite input would have a variance of 0 instead of NaN.
            self.squares = f64::NAN;
        }
        true
    }

    /// Adds the values that `other` describes. They must be too small to overflow.
    pub fn merge(&mut self, other: Moments) {
        if self.count > 0.0 && other.count > 0.0 {
            let distance = self.sum / self.count - other.sum / other.count;
            self.squares += self.count * other.count * distance * distance / (self.count + other.count);
        }
        self.count += other.count;
        self.sum += other.sum;
        self.squares += other.squares;
    }
}

/// The state of the average or variance of floats.
pub(super) struct Floats {
    moments: Moments,
    result: fn(&Floats) -> Option<f64>,
}

impl Floats {
    pub(super) fn start(result: fn(&Floats) -> Option<f64>) -> Box<dyn TransitionState> {
        Box::new(Floats { moments: Moments::default(), result })
    }

    pub(super) fn mean(&self) -> Option<f64> {
        (self.moments.count > 0.0).then(|| self.moments.sum / self.moments.count)
    }

    fn deviation(&self, sample: bool, root: bool) -> Option<f64> {
        let of = if sample { self.moments.count - 1.0 } else { self.moments.count };
        let variance = (of > 0.0).then(|| self.moments.squares / of)?;
        Some(if root { variance.sqrt() } else { variance })
    }
}

/// Converts a float argument to `f64`. Returns NaN for any other value.
pub(super) fn float(value: Option<&Datum>) -> f64 {
    match value {
        Some(Datum::Float8(f)) => *f,
        Some(Datum::Float4(f)) => f64::from(*f),
        _ => f64::NAN,
    }
}

pub(super) fn overflow() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "value out of range: overflow")
}

impl TransitionState for Floats {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        if self.moments.add(float(args.first())) { Ok(0) } else { Err(overflow()) }
    }

    fn join(&mut self, part: PartialAggregate, _: &AggregateContext<'_>) -> SqlResult<()> {
        match part {
            // Only `avg` gets this form, and it does not read the squared deviations.
            PartialAggregate::Floats(sum, rows) => {
                self.moments.merge(Moments { count: rows as f64, sum, squares: 0.0 })
            }
            PartialAggregate::FloatMoments(moments) => self.moments.merge(moments),
            _ => {}
        }
        Ok(())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok((self.result)(self).map_or(Datum::Null, Datum::Float8))
    }
}
