//! Ordered-set aggregates: `percentile_cont`, `percentile_disc` and `mode`. The row count is known in advance, so only the rows
//! needed for the result are retained.

use std::collections::BTreeMap;

use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, compare, function, sqlstate};

use super::{Aggregate, AggregateContext, TransitionState, operate, sorted};

const FLOATS: SqlType = SqlType::from_oid_unchecked(1022);
const INTERVALS: SqlType = SqlType::from_oid_unchecked(1187);

pub(super) const ALL: &[Aggregate] = &[
    function!("percentile_cont", [FLOAT8, FLOAT8] -> FLOAT8, sorted(1, || Percentile::start(true))),
    function!("percentile_cont", [FLOAT8, INTERVAL] -> INTERVAL, sorted(1, || Percentile::start(true))),
    function!("percentile_disc", [FLOAT8, ANYELEMENT] -> ANYELEMENT, sorted(1, || Percentile::start(false))),
    Aggregate {
        args: &[FLOATS, SqlType::FLOAT8],
        result: FLOATS,
        ..function!("percentile_cont", [] -> FLOAT8, sorted(1, || Percentile::start(true)))
    },
    Aggregate {
        args: &[FLOATS, SqlType::INTERVAL],
        result: INTERVALS,
        ..function!("percentile_cont", [] -> INTERVAL, sorted(1, || Percentile::start(true)))
    },
    Aggregate {
        args: &[FLOATS, SqlType::ANYELEMENT],
        ..function!("percentile_disc", [] -> ANYARRAY, sorted(1, || Percentile::start(false)))
    },
    function!("mode", [ANYELEMENT] -> ANYELEMENT, sorted(0, || Box::new(Mode::default()))),
];

struct Percentile {
    /// True for `percentile_cont`, which interpolates between adjacent values.
    continuous: bool,
    /// The requested fraction, or an array of fractions.
    fractions: Datum,
    /// The total number of input rows.
    rows: u64,
    /// The number of rows seen so far.
    taken: u64,
    /// The values needed for the result, by zero-based row number.
    picked: BTreeMap<u64, Datum>,
}

impl Percentile {
    fn start(continuous: bool) -> Box<dyn TransitionState> {
        let (fractions, picked) = (Datum::Null, BTreeMap::new());
        Box::new(Percentile { continuous, fractions, rows: 0, taken: 0, picked })
    }

    /// Returns the two row numbers on either side of a fraction, and the interpolation weight of the second.
    fn place(&self, fraction: f64) -> (u64, u64, f64) {
        if self.continuous {
            let exact = fraction * (self.rows - 1) as f64;
            return (exact.floor() as u64, exact.ceil() as u64, exact - exact.floor());
        }
        let row = (fraction * self.rows as f64).ceil().max(1.0) as u64 - 1;
        (row, row, 0.0)
    }

    fn value(&self, fraction: &Datum, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        let Datum::Float8(fraction) = fraction else { return Ok(Datum::Null) };
        let (first, second, part) = self.place(*fraction);
        let picked = |row| self.picked.get(&row).cloned().unwrap_or_default();
        match (picked(first), picked(second)) {
            (Datum::Float8(low), Datum::Float8(high)) if first != second => {
                Ok(Datum::Float8(low + part * (high - low)))
            }
            (low, high) if first != second => {
                let ty = cx.types.last().map_or(SqlType::INTERVAL, |ty| ty.without_modifier());
                let distance = operate("-", [high, low.clone()], [ty; 2], cx)?;
                let distance = operate("*", [distance, Datum::Float8(part)], [ty, SqlType::FLOAT8], cx)?;
                operate("+", [low, distance], [ty; 2], cx)
            }
            (value, _) => Ok(value),
        }
    }
}

impl TransitionState for Percentile {
    fn expect(&mut self, direct: &[Datum], rows: u64, _: &AggregateContext<'_>) -> SqlResult<()> {
        self.rows = rows;
        self.fractions = direct.first().cloned().unwrap_or_default();
        let all = match &self.fractions {
            Datum::Array(array) => array.items.clone(),
            one => vec![one.clone()],
        };
        for fraction in all {
            let Datum::Float8(fraction) = fraction else { continue };
            if !(0.0..=1.0).contains(&fraction) {
                let message = format!("percentile value {fraction} is not between 0 and 1");
                return Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message));
            }
            if rows > 0 {
                let (first, second, _) = self.place(fraction);
                self.picked.extend([(first, Datum::Null), (second, Datum::Null)]);
            }
        }
        Ok(())
    }

    fn skip(&mut self) -> bool {
        let is_skipped = !self.picked.contains_key(&self.taken);
        self.taken += u64::from(is_skipped);
        is_skipped
    }

    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        if let (Some(place), Some(value)) = (self.picked.get_mut(&self.taken), args.first()) {
            *place = value.clone();
        }
        self.taken += 1;
        Ok(0)
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        if self.rows == 0 {
            return Ok(Datum::Null);
        }
        let (Datum::Array(array), Some(element)) = (&self.fractions, cx.result.element()) else {
            return self.value(&self.fractions, cx);
        };
        let items = array.items.iter().map(|fraction| self.value(fraction, cx)).collect::<SqlResult<_>>()?;
        Array::with_dims(element, array.dims.clone(), items).map(Datum::array)
    }
}

/// The state of `mode`, which returns the most frequent value, or the first one in a tie.
#[derive(Default)]
struct Mode {
    value: Datum,
    count: u64,
    most: Datum,
    most_count: u64,
}

impl TransitionState for Mode {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        if compare(value, &self.value, *ty).is_none_or(|order| order.is_ne()) {
            (self.value, self.count) = (value.clone(), 0);
        }
        self.count += 1;
        if self.count > self.most_count {
            (self.most, self.most_count) = (self.value.clone(), self.count);
        }
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.most.clone())
    }
}
