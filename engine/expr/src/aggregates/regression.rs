//! Regression, covariance and correlation aggregates over (y, x) pairs of floats. They use the Youngs-Cramer algorithm, as in
//! PostgreSQL.

use sextant_values::{Datum, SqlResult, function};

use super::deviation::{float, overflow};
use super::{Aggregate, AggregateContext, TransitionState, in_order};

macro_rules! regressions {
    ($($name:literal $result:expr;)*) => {
        &[$(function!($name, [FLOAT8, FLOAT8] -> FLOAT8, in_order(|| Pairs::start($result)))),*]
    };
}

pub(super) const ALL: &[Aggregate] = regressions! {
    "regr_sxx" |p| Some(p.xx);
    "regr_syy" |p| Some(p.yy);
    "regr_sxy" |p| Some(p.xy);
    "regr_avgx" |p| Some(p.x / p.count);
    "regr_avgy" |p| Some(p.y / p.count);
    "covar_pop" |p| Some(p.xy / p.count);
    "covar_samp" |p| (p.count > 1.0).then(|| p.xy / (p.count - 1.0));
    "corr" |p| (p.xx != 0.0 && p.yy != 0.0).then(|| p.xy / (p.xx * p.yy).sqrt());
    "regr_r2" |p| (p.xx != 0.0).then(|| if p.yy == 0.0 { 1.0 } else { (p.xy * p.xy) / (p.xx * p.yy) });
    "regr_slope" |p| (p.xx != 0.0).then(|| p.xy / p.xx);
    "regr_intercept" |p| (p.xx != 0.0).then(|| (p.y - p.x * p.xy / p.xx) / p.count);
};

/// The regression state: the number of pairs, their sums, and the sums of products of deviations from the means.
#[derive(Clone)]
struct Pairs {
    count: f64,
    x: f64,
    y: f64,
    xx: f64,
    yy: f64,
    xy: f64,
    /// The final function. It is called only if there is at least one pair.
    result: fn(&Pairs) -> Option<f64>,
}

impl Pairs {
    fn start(result: fn(&Pairs) -> Option<f64>) -> Box<dyn TransitionState> {
        Box::new(Pairs { count: 0.0, x: 0.0, y: 0.0, xx: 0.0, yy: 0.0, xy: 0.0, result })
    }

    /// Raises an overflow error if finite inputs produced an infinite sum. If an input was infinite, the sums of products that it
    /// affects become NaN.
    fn check(&mut self, before: &Pairs, x: f64, y: f64) -> SqlResult<()> {
        let (finite_x, finite_y) =
            (before.x.is_finite() && x.is_finite(), before.y.is_finite() && y.is_finite());
        let over_x = self.x.is_infinite() || self.xx.is_infinite();
        let over_y = self.y.is_infinite() || self.yy.is_infinite();
        if (over_x && finite_x) || (over_y && finite_y) || (self.xy.is_infinite() && finite_x && finite_y) {
            return Err(overflow());
        }
        for sum in [&mut self.xx, &mut self.yy, &mut self.xy] {
            if sum.is_infinite() {
                *sum = f64::NAN;
            }
        }
        Ok(())
    }
}

impl TransitionState for Pairs {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let (y, x, before) = (float(args.first()), float(args.get(1)), self.clone());
        self.count += 1.0;
        self.x += x;
        self.y += y;
        if before.count > 0.0 {
            let (far_x, far_y) = (x * self.count - self.x, y * self.count - self.y);
            let scale = 1.0 / (self.count * before.count);
            self.xx += far_x * far_x * scale;
            self.yy += far_y * far_y * scale;
            self.xy += far_x * far_y * scale;
            self.check(&before, x, y)?;
            return Ok(0);
        }
        if !x.is_finite() {
            (self.xx, self.xy) = (f64::NAN, f64::NAN);
        }
        if !y.is_finite() {
            (self.yy, self.xy) = (f64::NAN, f64::NAN);
        }
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        let result = if self.count > 0.0 { (self.result)(self) } else { None };
        Ok(result.map_or(Datum::Null, Datum::Float8))
    }
}
