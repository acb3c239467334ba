//! Evaluates compiled expressions over a chunk of rows.

use std::borrow::Cow;
use std::ops::Range;

use sextant_tables::table::RowId;
use sextant_values::UserTypes;

use super::calculate::calculate;
use super::choose::choose;
use super::code::VectorExpr;
use super::compare::{compare, is_among, is_text};
use super::datums::{DecodedRows, TextArena};
use super::decimal::Decimals;
use super::join_table::ColumnarJoinTable;
use super::load::Rows;
use super::vector::{Values, Vector, VectorKind, VectorRef, either, place};
use super::{RowFallback, VectorResult};

/// An expression that fewer than one in this many rows need is computed for a copy of those rows.
const SPARSE_SHARE: usize = 8;

/// The rows of a batch that have passed the filters so far, and the columns loaded for them.
#[derive(Clone)]
pub(super) struct Chunk<'a> {
    pub(super) rows: ChunkRows<'a>,
    /// The positions of these rows in the batch.
    pub(super) picked: Vec<u32>,
    columns: Vec<(usize, VectorKind, Vector<'a>)>,
    joined: Vec<Joined<'a>>,
}

/// The batch from which a chunk takes its rows.
#[derive(Clone, Copy)]
pub(super) struct ChunkRows<'a> {
    batch: Batch<'a>,
    /// Holds the texts that vectors cannot borrow from the batch.
    pub(super) texts: &'a TextArena,
}

impl<'a> ChunkRows<'a> {
    /// Returns the types with which the stored bytes of the rows are decoded.
    pub(super) fn user_types(&self) -> Option<&'a UserTypes> {
        match self.batch {
            Batch::Stored(rows) => Some(rows.layout.user_types()),
            Batch::Decoded(_) => None,
        }
    }
}

#[derive(Clone, Copy)]
enum Batch<'a> {
    Stored(Rows<'a>),
    Decoded(DecodedRows<'a>),
}

/// The right rows that a join matched to the rows of a chunk.
#[derive(Clone)]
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
        Chunk::of(ChunkRows { batch: Batch::Stored(rows), texts: rows.texts }, from..end)
    }

    /// Creates a chunk of some rows that another executor node has produced.
    pub(super) fn of_decoded(
        rows: DecodedRows<'a>,
        texts: &'a TextArena,
        positions: Range<usize>,
    ) -> Chunk<'a> {
        Chunk::of(ChunkRows { batch: Batch::Decoded(rows), texts }, positions)
    }

    fn of(rows: ChunkRows<'a>, positions: Range<usize>) -> Chunk<'a> {
        let picked = (positions.start as u32..positions.end as u32).collect();
        Chunk { rows, picked, columns: Vec::new(), joined: Vec::new() }
    }

    pub(super) fn len(&self) -> usize {
        self.picked.len()
    }

    /// Returns the id of the table row from which row `n` comes. A decoded row has only its position in the batch.
    pub(super) fn row_id(&self, n: usize) -> RowId {
        match self.rows.batch {
            Batch::Stored(rows) => rows.batch.get(self.picked[n] as usize).0,
            Batch::Decoded(_) => RowId(self.picked[n].into()),
        }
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
                None => match self.rows.batch {
                    Batch::Stored(rows) => rows.load(n, kind, &self.picked)?,
                    Batch::Decoded(rows) => rows.load(n, kind, &self.picked)?,
                },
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

    /// Returns a copy of the rows at these positions, with the loaded columns that `code` reads.
    fn subset(&self, kept: &[u32], code: &VectorExpr) -> Chunk<'a> {
        let mut read = Vec::new();
        code.columns(&mut |n, kind| read.push((n, kind)));
        let columns =
            self.columns.iter().filter(|(n, kind, _)| read.contains(&(*n, *kind))).cloned().collect();
        let mut subset = Chunk { rows: self.rows, picked: self.picked.clone(), columns, joined: Vec::new() };
        subset.pick(kept);
        subset
    }

    /// Returns the positions of the pairs that pass `condition`. A pair is the row at one of `places` and its row of `right`.
    pub(super) fn passing_pairs(
        &self,
        (places, right): (&[u32], Joined<'a>),
        condition: &'a VectorExpr,
    ) -> VectorResult<Vec<u32>> {
        // The positions follow the rows as if they were those of one more join, to which no column belongs.
        let positions =
            Joined { first: usize::MAX, held: right.held, rows: (0..places.len() as u32).collect() };
        let mut pairs = self.clone();
        pairs.join(places, Some(right));
        pairs.joined.push(positions);
        pairs.sift(condition)?;
        Ok(pairs.joined.pop().map(|positions| positions.rows).unwrap_or_default())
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
    Ok(match &vector.nulls[..] {
        [] if values.len() == len => positions(values.iter().copied()),
        _ => positions((0..len).map(|n| values[place(values.len(), n)] & !vector.is_null(n))),
    })
}

/// Returns the positions of the flags that are set. The loop is branch-free, to avoid mispredictions.
#[inline]
pub(super) fn positions(flags: impl ExactSizeIterator<Item = bool>) -> Vec<u32> {
    let (mut places, mut count) = (vec![0; flags.len()], 0);
    for (n, flag) in flags.enumerate() {
        places[count] = n as u32;
        count += usize::from(flag);
    }
    places.truncate(count);
    places
}

impl VectorExpr {
    /// Like [`VectorExpr::eval`], for an expression that SQL evaluates only for the `wanted` rows, such as a branch of CASE. The
    /// other rows get arbitrary values. Returns `None` if no row is wanted.
    pub(super) fn eval_where<'v, 'a>(
        &'a self,
        chunk: &'v Chunk<'a>,
        wanted: &[bool],
    ) -> VectorResult<Option<VectorRef<'v, 'a>>> {
        let count: usize = wanted.iter().map(|is_wanted| usize::from(*is_wanted)).sum();
        if count == 0 {
            return Ok(None);
        }
        if count == chunk.len() {
            return self.eval(chunk).map(Some);
        }
        // Computing a plain vector for all rows costs less than copying many of them.
        let is_sparse = count < chunk.len() / SPARSE_SHARE;
        if !is_sparse
            && !self.has_scalar()
            && let Ok(all) = self.eval(chunk)
        {
            return Ok(Some(all));
        }
        let (kept, mut places) = (positions(wanted.iter().copied()), vec![0; chunk.len()]);
        kept.iter().zip(0..).for_each(|(n, place)| places[*n as usize] = place);
        let mut some = self.eval(&chunk.subset(&kept, self))?.into_owned();
        some.pick(&places);
        Ok(Some(Cow::Owned(some)))
    }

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
                bools(texts.iter().map(|text| is_among(text, items) != *not).collect(), of.nulls.clone())
            }
            VectorExpr::InInts(not, of, items) => {
                let of = of.eval(chunk)?;
                let Values::Ints(values) = &of.values else { return Err(RowFallback) };
                bools(
                    values.iter().map(|n| items.binary_search(n).is_ok() != *not).collect(),
                    of.nulls.clone(),
                )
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
            VectorExpr::Function(function, of) => function.apply(&*of.eval(chunk)?).map(Cow::Owned),
            VectorExpr::Scalar(scalar) => scalar.eval(chunk).map(Cow::Owned),
        }
    }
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
        VectorKind::Datum | VectorKind::NullFlagOnly => Values::NullFlagOnly,
    }
}

/// Evaluates AND or OR. `decides` is the value that overrides NULL: false for AND, true for OR.
fn junction<'v, 'a>(
    parts: &'a [VectorExpr],
    chunk: &'v Chunk<'a>,
    decides: bool,
) -> VectorResult<VectorRef<'v, 'a>> {
    let len = chunk.len();
    let (mut undecided, mut unknown) = (vec![true; len], Vec::new());
    for part in parts {
        let Some(part) = part.eval_where(chunk, &undecided)? else { break };
        let Values::Bools(values) = &part.values else { return Err(RowFallback) };
        if part.nulls.is_empty() && values.len() == len {
            undecided.iter_mut().zip(values).for_each(|(undecided, value)| *undecided &= *value != decides);
            continue;
        }
        unknown.resize(len, false);
        for n in 0..len {
            let is_null = part.is_null(n);
            undecided[n] &= is_null | (values[place(values.len(), n)] != decides);
            unknown[n] |= is_null;
        }
    }
    let nulls = undecided.iter().zip(&unknown).map(|(undecided, unknown)| undecided & unknown).collect();
    let values = undecided.into_iter().map(|undecided| undecided != decides).collect();
    Ok(Cow::Owned(Vector::new(Values::Bools(values), nulls)))
}
