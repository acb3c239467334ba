//! Evaluates compiled expressions over a chunk of rows.

use std::borrow::Cow;

use sextant_values::{USECS_PER_DAY, date_parts};

use super::calculate::{calculate, float_of};
use super::choose::choose;
use super::code::VectorExpr;
use super::compare::{compare, is_text};
use super::decimal::Decimals;
use super::join_table::ColumnarJoinTable;
use super::load::Rows;
use super::vector::{Values, Vector, VectorKind, VectorRef, either, place};
use super::{RowFallback, VectorResult};

/// The rows of a batch that have passed the filters so far, and the columns loaded for them.
pub(super) struct Chunk<'a> {
    rows: Rows<'a>,
    /// The positions of these rows in the batch.
    pub(super) picked: Vec<u32>,
    columns: Vec<(usize, VectorKind, Vector<'a>)>,
    joined: Vec<Joined<'a>>,
}

/// The right rows that a join matched to the rows of a chunk.
pub(super) struct Joined<'a> {
    /// The pipeline's column number for the first right column.
    pub(super) first: usize,
    pub(super) held: &'a ColumnarJoinTable,
    /// For each row of the chunk, the index of its right row, or [`NONE`](super::join_table::NONE).
    pub(super) rows: Vec<u32>,
}

impl<'a> Chunk<'a> {
    /// Creates a chunk of at most `most` rows of a batch, starting at position `from`.
    pub(super) fn new(rows: Rows<'a>, from: usize, most: usize) -> Chunk<'a> {
        let end = rows.batch.len().min(from + most);
        Chunk { rows, picked: (from as u32..end as u32).collect(), columns: Vec::new(), joined: Vec::new() }
    }

    pub(super) fn len(&self) -> usize {
        self.picked.len()
    }

    /// Loads the columns that `code` reads, unless they are already loaded.
    pub(super) fn load(&mut self, code: &VectorExpr) -> VectorResult<()> {
        let mut missing = Vec::new();
        code.columns(&mut |n, kind| {
            if !self.columns.iter().any(|(m, other, _)| (*m, *other) == (n, kind))
                && !missing.contains(&(n, kind))
            {
                missing.push((n, kind));
            }
        });
        for (n, kind) in missing {
            let vector = match self.joined.iter().rfind(|joined| joined.first <= n) {
                Some(joined) => joined.held.gather(n - joined.first, &joined.rows)?,
                None => self.rows.load(n, kind, &self.picked)?,
            };
            self.columns.push((n, kind, vector));
        }
        Ok(())
    }

    /// Keeps only the rows for which `condition` is true. As in a scan's filter, later conjuncts are evaluated only for the rows
    /// that remain.
    pub(super) fn sift(&mut self, condition: &'a VectorExpr) -> VectorResult<()> {
        if let VectorExpr::All(parts) = condition {
            return parts.iter().try_for_each(|part| self.sift(part));
        }
        if self.picked.is_empty() {
            return Ok(());
        }
        self.load(condition)?;
        let kept = {
            let kept = condition.eval(self)?;
            true_at(&kept, self.len())?
        };
        if kept.len() < self.len() {
            self.pick(&kept);
        }
        Ok(())
    }

    /// Keeps only the rows at these positions, which may repeat.
    fn pick(&mut self, kept: &[u32]) {
        let pick = |from: &[u32]| kept.iter().map(|n| from[*n as usize]).collect();
        self.picked = pick(&self.picked);
        self.joined.iter_mut().for_each(|joined| joined.rows = pick(&joined.rows));
        self.columns.iter_mut().for_each(|(_, _, vector)| vector.pick(kept));
    }

    /// Keeps only the rows at `places`, and attaches the right rows that they matched.
    pub(super) fn join(&mut self, places: &[u32], found: Option<Joined<'a>>) {
        self.pick(places);
        self.joined.extend(found);
    }
}

/// Returns the positions at which a boolean vector is true.
pub(super) fn true_at(vector: &Vector<'_>, len: usize) -> VectorResult<Vec<u32>> {
    let Values::Bools(values) = &vector.values else { return Err(RowFallback) };
    // This loop is branch-free, to avoid mispredictions.
    let mut places = vec![0; len];
    let mut count = 0;
    for n in 0..len {
        places[count] = n as u32;
        count += usize::from(values[place(values.len(), n)] && !vector.is_null(n));
    }
    places.truncate(count);
    Ok(places)
}

impl VectorExpr {
    /// Evaluates the expression for all rows of a chunk. The columns that it reads must be loaded.
    pub(super) fn eval<'v, 'a>(&'a self, chunk: &'v Chunk<'a>) -> VectorResult<VectorRef<'v, 'a>> {
        let bools = |values, nulls| Ok(Cow::Owned(Vector::new(Values::Bools(values), nulls)));
        match self {
            VectorExpr::Column(n, kind) => {
                let found = chunk.columns.iter().find(|(m, other, _)| (m, other) == (n, kind));
                found.map(|(_, _, vector)| Cow::Borrowed(vector)).ok_or(RowFallback)
            }
            VectorExpr::Constant(vector) => Ok(Cow::Borrowed(vector)),
            VectorExpr::Text(text) => {
                Ok(Cow::Owned(Vector::new(Values::Texts(vec![text.as_slice()]), Vec::new())))
            }
            VectorExpr::Null(kind) => Ok(Cow::Owned(Vector::new(empty(*kind), vec![true]))),
            VectorExpr::Calculate(operator, ty, pair) => {
                let (a, b) = (pair.0.eval(chunk)?, pair.1.eval(chunk)?);
                calculate(*operator, *ty, &a, &b).map(Cow::Owned)
            }
            VectorExpr::Compare(op, pair) => {
                let (a, b) = (pair.0.eval(chunk)?, pair.1.eval(chunk)?);
                bools(compare(*op, &a, &b)?, either(&a.nulls, &b.nulls))
            }
            VectorExpr::IsText(not, pair) => {
                let (a, b) = (pair.0.eval(chunk)?, pair.1.eval(chunk)?);
                bools(is_text(*not, &a, &b)?, either(&a.nulls, &b.nulls))
            }
            VectorExpr::Like(not, of, pattern) => {
                let of = of.eval(chunk)?;
                let Values::Texts(texts) = &of.values else { return Err(RowFallback) };
                let matches = |text: &&[u8]| pattern.matches(text).map(|is| is != *not).ok_or(RowFallback);
                bools(texts.iter().map(matches).collect::<VectorResult<_>>()?, of.nulls.clone())
            }
            VectorExpr::InTexts(not, of, items) => {
                let of = of.eval(chunk)?;
                let Values::Texts(texts) = &of.values else { return Err(RowFallback) };
                let is_in = |text: &&[u8]| items.iter().any(|item| item == text) != *not;
                bools(texts.iter().map(is_in).collect(), of.nulls.clone())
            }
            VectorExpr::InInts(not, of, items) => {
                let of = of.eval(chunk)?;
                let Values::Ints(values) = &of.values else { return Err(RowFallback) };
                bools(values.iter().map(|n| items.contains(n) != *not).collect(), of.nulls.clone())
            }
            VectorExpr::All(parts) => junction(parts, chunk, false),
            VectorExpr::Any(parts) => junction(parts, chunk, true),
            VectorExpr::Not(of) => {
                let of = of.eval(chunk)?;
                let Values::Bools(values) = &of.values else { return Err(RowFallback) };
                bools(values.iter().map(|value| !value).collect(), of.nulls.clone())
            }
            VectorExpr::IsNull(not, of) => {
                let of = of.eval(chunk)?;
                bools((0..chunk.len()).map(|n| of.is_null(n) != *not).collect(), Vec::new())
            }
            VectorExpr::Case(whens, otherwise) => choose(whens, otherwise, chunk).map(Cow::Owned),
            VectorExpr::ToDecimal(of) => {
                let of = of.eval(chunk)?;
                let Values::Ints(values) = &of.values else { return Err(RowFallback) };
                let values = values.iter().map(|n| i128::from(*n)).collect();
                let values = Decimals { values, scale: 0, display_scale: vec![0] };
                Ok(Cow::Owned(Vector::new(Values::Decimals(values), of.nulls.clone())))
            }
            VectorExpr::ToFloat(of) => {
                let of = of.eval(chunk)?;
                let Values::Ints(values) = &of.values else { return Err(RowFallback) };
                let values = values.iter().map(|n| float_of(*n)).collect();
                Ok(Cow::Owned(Vector::new(Values::Floats(values), of.nulls.clone())))
            }
            VectorExpr::ToTimestamp(of) => {
                let of = of.eval(chunk)?;
                let Values::Ints(days) = &of.values else { return Err(RowFallback) };
                let values = days.iter().map(|day| usual_day(*day).map(|day| day * USECS_PER_DAY));
                let values = Values::Ints(values.collect::<VectorResult<_>>()?);
                Ok(Cow::Owned(Vector::new(values, of.nulls.clone())))
            }
            VectorExpr::Year(of) => {
                let of = of.eval(chunk)?;
                let Values::Ints(days) = &of.values else { return Err(RowFallback) };
                let year = |day: &i64| match date_parts(usual_day(*day)? as i32) {
                    (year @ 1.., _, _) => Ok(i128::from(year)),
                    // Years BC need an adjustment because there is no year 0, so they fall back to the row executor.
                    _ => Err(RowFallback),
                };
                let values = days.iter().map(year).collect::<VectorResult<_>>()?;
                let values = Decimals { values, scale: 0, display_scale: vec![0] };
                Ok(Cow::Owned(Vector::new(Values::Decimals(values), of.nulls.clone())))
            }
        }
    }
}

/// Returns `day` if it is finite and within the range of timestamps.
fn usual_day(day: i64) -> VectorResult<i64> {
    if day.abs() < 10_000_000 { Ok(day) } else { Err(RowFallback) }
}

/// Returns a placeholder value of the given kind, for use as NULL.
fn empty(kind: VectorKind) -> Values<'static> {
    match kind {
        VectorKind::Int => Values::Ints(vec![0]),
        VectorKind::Float => Values::Floats(vec![0.0]),
        VectorKind::Decimal => {
            Values::Decimals(Decimals { values: vec![0], scale: 0, display_scale: vec![0] })
        }
        VectorKind::Bool => Values::Bools(vec![false]),
        VectorKind::Text => Values::Texts(vec![&[][..]]),
        VectorKind::NullFlagOnly => Values::NullFlagOnly,
    }
}

/// Evaluates AND or OR. `decides` is the value that overrides NULL: false for AND, true for OR.
fn junction<'v, 'a>(
    parts: &'a [VectorExpr],
    chunk: &'v Chunk<'a>,
    decides: bool,
) -> VectorResult<VectorRef<'v, 'a>> {
    let len = chunk.len();
    let (mut decided, mut unknown) = (vec![false; len], vec![false; len]);
    for part in parts {
        let part = part.eval(chunk)?;
        let Values::Bools(values) = &part.values else { return Err(RowFallback) };
        for n in 0..len {
            let is_null = part.is_null(n);
            decided[n] |= !is_null & (values[place(values.len(), n)] == decides);
            unknown[n] |= is_null;
        }
    }
    let nulls = decided.iter().zip(&unknown).map(|(decided, unknown)| !decided & unknown).collect();
    let values = decided.into_iter().map(|decided| decided == decides).collect();
    Ok(Cow::Owned(Vector::new(Values::Bools(values), nulls)))
}
