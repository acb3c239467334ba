//! Vectorized hash join, in which a chunk of left rows probes the in-memory right rows. Without keys, all right rows have the same one.

use std::sync::Arc;

use sextant_expr::rel::JoinKind;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::Join;
use sextant_values::{Datum, SqlType, key};

use super::code::VectorExpr;
use super::eval::{Chunk, Joined, positions};
use super::join_table::{ColumnarJoinTable, Key, NONE, PipelineColumn};
use super::load::bare;
use super::nested_loop::NestedLoop;
use super::vector::{Values, VectorKind, VectorRef, int_of, place};
use super::{ROWS, RowFallback, VectorResult};

/// The maximum number of output rows per chunk. A join with a higher fan-out falls back to the row executor.
pub(super) const FOUND_MAX: usize = 32 * ROWS;

/// The cost of looking a key up in a hash table, in vectorized operations.
const PROBE_COST: u64 = 8;

/// The left side of a join key.
pub(super) struct JoinKey {
    pub(super) code: VectorExpr,
    /// The type of a key that is not an integer, a `uuid` column or a text that compares by its bytes. Such a key is encoded as in the
    /// row executor.
    pub(super) encoded_as: Option<SqlType>,
}

/// A vectorized hash join and its hash table.
pub(crate) struct VectorJoin {
    pub(super) join: Arc<Join>,
    /// The columns of the left input, as expressions over the pipeline's columns.
    pub(super) left: Vec<Expr>,
    /// The left-side expressions of the join keys.
    keys: Vec<JoinKey>,
    /// Whether the join has a single integer key.
    is_int: bool,
    /// The residual condition, over the columns of both sides.
    filter: Option<VectorExpr>,
    /// How a join without keys tests `filter`.
    nested_loop: Option<NestedLoop>,
    /// The pipeline's column number for the first right column.
    first: usize,
    pub(super) right: ColumnarJoinTable,
    bytes: Vec<u8>,
}

/// The error for a right row that the columnar hash table cannot store.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UnsupportedRow;

impl VectorJoin {
    /// Creates a join with an empty hash table. The pipeline has the columns `before` so far.
    pub(super) fn new(
        join: Arc<Join>,
        (keys, filter): (Vec<JoinKey>, Option<VectorExpr>),
        before: &[PipelineColumn],
        (left, right): (Vec<Expr>, &[PipelineColumn]),
    ) -> VectorJoin {
        let is_int = keys.iter().all(|key| key.encoded_as.is_none())
            && matches!(&join.hash_keys[..], [(_, _, ty)] if VectorKind::of(*ty) == Some(VectorKind::Int));
        let right = ColumnarJoinTable::new(right);
        let nested_loop = filter.as_ref().filter(|_| keys.is_empty()).map(|on| NestedLoop::new(on, before));
        let first = before.len();
        VectorJoin { join, left, keys, is_int, filter, nested_loop, first, right, bytes: Vec::new() }
    }

    /// Adds a right row to the hash table.
    pub(crate) fn push(&mut self, row: &[Datum], eval: &EvalCx<'_>) -> Result<(), UnsupportedRow> {
        let mut key = None;
        self.bytes.clear();
        for ((_, expr, ty), left) in self.join.hash_keys.iter().zip(&self.keys) {
            // On an error, fall back to the row executor, which evaluates the key again and reports the
            // error.
            let value = expr.eval(row, eval).map_err(|_| UnsupportedRow)?;
            match (&*value, int_of(&value)) {
                // A NULL key matches nothing, so the row need not be stored.
                (Datum::Null, _) => return Ok(()),
                (value, _) if left.encoded_as.is_some() => {
                    key::encode_for_equality(value, *ty, &mut self.bytes)
                }
                (Datum::Text(text), _) => put_text(bare(text, ty.is_bpchar_or_citext()), &mut self.bytes),
                (Datum::Uuid(id), _) => put_text(id, &mut self.bytes),
                (_, Some((n, _))) if self.is_int => key = Some(n),
                (_, Some((n, _))) => self.bytes.extend_from_slice(&n.to_le_bytes()),
                (_, None) => return Err(UnsupportedRow),
            }
        }
        let key = key.map_or_else(|| Key::encoded(&self.bytes), Key::int);
        self.right.push(row, key).map_err(|RowFallback| UnsupportedRow)
    }

    /// Returns the size of the hash table, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.right.bytes()
    }

    /// Estimates the work for one left row, in vectorized operations.
    pub(super) fn row_cost(&self) -> u64 {
        let codes = self.keys.iter().map(|key| &key.code).chain(&self.filter);
        PROBE_COST + codes.map(VectorExpr::cost).sum::<u64>()
    }

    /// Returns the number of right rows against which each left row is tested, or 0 if the join probes by a key.
    pub(super) fn pairs_per_row(&self) -> usize {
        if self.nested_loop.is_some() { self.right.len() } else { 0 }
    }

    /// Removes and returns the hash table.
    pub(crate) fn take_table(&mut self) -> ColumnarJoinTable {
        std::mem::take(&mut self.right)
    }

    /// Whether the join drops each left row whose value in one of the first `width` columns, an integer, is not among its keys.
    pub(super) fn can_filter_source(&self, width: usize) -> bool {
        self.is_int
            && matches!(self.join.kind, JoinKind::Inner | JoinKind::Semi)
            && matches!(self.keys[..], [JoinKey { code: VectorExpr::Column(n, _), .. }] if n < width)
    }

    /// Removes most of the rows whose key the hash table lacks from a chunk that has not been joined yet.
    pub(super) fn filter_source<'a>(&'a self, chunk: &mut Chunk<'a>) -> VectorResult<()> {
        let key = &self.keys[0].code;
        chunk.load(key)?;
        let kept = match &key.eval(chunk)?.values {
            Values::Ints(values) if values.len() == chunk.len() => {
                positions(values.iter().map(|key| self.right.may_have(*key)))
            }
            _ => return Ok(()),
        };
        if kept.len() < chunk.len() {
            chunk.join(&kept, None);
        }
        Ok(())
    }

    /// Replaces the rows of a chunk with the join's output for them. Returns the number of pairs that the residual condition removed.
    pub(super) fn apply<'a>(&'a self, chunk: &mut Chunk<'a>) -> VectorResult<usize> {
        if chunk.len() == 0 {
            return Ok(0);
        }
        if let (Some(nested_loop), Some(filter)) = (&self.nested_loop, &self.filter) {
            return self.apply_without_keys(chunk, nested_loop, filter);
        }
        for key in &self.keys {
            chunk.load(&key.code)?;
        }
        let (kind, mut removed) = (self.join.kind, 0);
        let (places, found) = match &self.filter {
            Some(filter) if kind != JoinKind::Inner => self.find_passing(chunk, filter, &mut removed)?,
            _ => self.find(chunk, kind)?,
        };
        chunk.join(&places, (!kind.outputs_left_only()).then(|| self.right_rows(found)));
        if let Some(filter) = self.filter.as_ref().filter(|_| kind == JoinKind::Inner) {
            chunk.sift(filter)?;
            removed = places.len() - chunk.len();
        }
        Ok(removed)
    }

    /// Like [`VectorJoin::apply`], for an inner or left join whose condition has no equality.
    fn apply_without_keys<'a>(
        &'a self,
        chunk: &mut Chunk<'a>,
        nested_loop: &'a NestedLoop,
        filter: &'a VectorExpr,
    ) -> VectorResult<usize> {
        let matches = nested_loop.matches(chunk, (&self.right, self.first), filter)?;
        let (mut places, mut found, mut removed) = (Vec::new(), Vec::new(), 0);
        for n in 0..chunk.len() {
            let before = found.len();
            found.extend_from_slice(matches.of(n));
            removed += self.right.len() - matches.of(n).len();
            end_left_row(self.join.kind, &mut found, before);
            places.resize(found.len(), n as u32);
            if found.len() > FOUND_MAX {
                return Err(RowFallback);
            }
        }
        chunk.join(&places, Some(self.right_rows(found)));
        Ok(removed)
    }

    fn right_rows(&self, rows: Vec<u32>) -> Joined<'_> {
        Joined { first: self.first, held: &self.right, rows }
    }

    /// Like [`VectorJoin::find`], for a left, semi or anti join, in which `filter` decides whether a left row has a match.
    fn find_passing<'a>(
        &'a self,
        chunk: &Chunk<'a>,
        filter: &'a VectorExpr,
        removed: &mut usize,
    ) -> VectorResult<(Vec<u32>, Vec<u32>)> {
        let (left, right) = self.find(chunk, JoinKind::Inner)?;
        let mut passes = vec![false; left.len()];
        for pair in chunk.passing_pairs((&left[..], self.right_rows(right.clone())), filter)? {
            passes[pair as usize] = true;
        }
        let (mut places, mut found, mut pair) = (Vec::new(), Vec::new(), 0);
        for n in 0..chunk.len() as u32 {
            let before = found.len();
            while left.get(pair) == Some(&n) {
                // The row executor ends a semi or anti join's search at the first match.
                let is_needed = found.len() == before || !self.join.kind.outputs_left_only();
                *removed += usize::from(is_needed && !passes[pair]);
                found.extend(passes[pair].then_some(right[pair]));
                pair += 1;
            }
            end_left_row(self.join.kind, &mut found, before);
            places.resize(found.len(), n);
        }
        Ok((places, found))
    }

    /// Probes the hash table. For each output row, returns its position in the chunk and the index of its right row.
    fn find<'a>(&'a self, chunk: &Chunk<'a>, kind: JoinKind) -> VectorResult<(Vec<u32>, Vec<u32>)> {
        let keys: Vec<VectorRef<'_, 'a>> =
            self.keys.iter().map(|key| key.code.eval(chunk)).collect::<VectorResult<_>>()?;
        let ints = match &keys[..] {
            [one] if self.is_int => match &one.values {
                Values::Ints(values) => Some(values),
                _ => return Err(RowFallback),
            },
            _ => None,
        };
        let (mut places, mut found) = (Vec::with_capacity(chunk.len()), Vec::with_capacity(chunk.len()));
        let candidates = match ints {
            Some(values)
                if values.len() == chunk.len() && matches!(kind, JoinKind::Inner | JoinKind::Semi) =>
            {
                positions(values.iter().map(|key| self.right.may_have(*key)))
            }
            _ => (0..chunk.len() as u32).collect(),
        };
        let (mut bytes, has_nulls) = (Vec::new(), keys.iter().any(|key| !key.nulls.is_empty()));
        let is_one_enough = kind.outputs_left_only();
        for n in candidates.into_iter().map(|n| n as usize) {
            let before = found.len();
            // A NULL key matches nothing.
            if !(has_nulls && keys.iter().any(|key| key.is_null(n))) {
                let key = match ints {
                    Some(values) => Key::int(values[place(values.len(), n)]),
                    None => {
                        bytes.clear();
                        for (vector, own) in keys.iter().zip(&self.keys) {
                            match own.encoded_as {
                                Some(ty) => key::encode_for_equality(&vector.datum(n, ty)?, ty, &mut bytes),
                                None => put_key(&vector.values, n, &mut bytes)?,
                            }
                        }
                        Key::encoded(&bytes)
                    }
                };
                self.right.find(key, is_one_enough, &mut found);
            }
            end_left_row(kind, &mut found, before);
            places.resize(found.len(), n as u32);
            if found.len() > FOUND_MAX {
                return Err(RowFallback);
            }
        }
        Ok((places, found))
    }
}

/// Turns the matches of one left row, which start at `before`, into its output rows.
#[inline]
fn end_left_row(kind: JoinKind, found: &mut Vec<u32>, before: usize) {
    match (kind, found.len() > before) {
        (JoinKind::Semi, true) => found.truncate(before + 1),
        (JoinKind::Anti, true) => found.truncate(before),
        (JoinKind::Anti | JoinKind::Left, false) => found.push(NONE),
        _ => {}
    }
}

/// Appends the value of row `n` to an encoded join key.
fn put_key(values: &Values<'_>, n: usize, out: &mut Vec<u8>) -> VectorResult<()> {
    match values {
        Values::Ints(values) => out.extend_from_slice(&values[place(values.len(), n)].to_le_bytes()),
        Values::Texts(values) => put_text(values[place(values.len(), n)], out),
        Values::Datums(values) if let Datum::Uuid(id) = &values[place(values.len(), n)] => put_text(id, out),
        _ => return Err(RowFallback),
    }
    Ok(())
}

fn put_text(text: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(&(text.len() as u32).to_le_bytes());
    out.extend_from_slice(text);
}
