//! How a join computes the keys of its input rows and builds its output rows.

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::Join;
use sextant_values::{Datum, SqlResult, SqlType, key};

/// The row operations of a join, which all its algorithms share.
pub(super) trait JoinRows {
    /// Returns the number of output columns.
    fn width(&self) -> usize;

    /// Whether a left row is output without a right row, given whether it found a match.
    fn gives_alone(&self, matched: bool) -> bool;

    /// Whether two rows pass the residual join condition. If so, appends them to `out`, except in semi and anti joins.
    fn meet(
        &self,
        rows: (&[Datum], &[Datum]),
        eval: &EvalCx<'_>,
        scratch: &mut RowBatch,
        out: &mut RowBatch,
    ) -> SqlResult<bool>;

    /// Creates an empty batch that is wide enough for a left row followed by a right row.
    fn scratch(&self) -> RowBatch;

    /// Appends the encoded join key of a left row. Returns false if a key column is NULL, because NULL matches nothing.
    fn left_key(&self, row: &[Datum], eval: &EvalCx<'_>, out: &mut Vec<u8>) -> SqlResult<bool>;

    /// Appends the encoded join key of a right row. Returns false if a key column is NULL.
    fn right_key(&self, row: &[Datum], eval: &EvalCx<'_>, out: &mut Vec<u8>) -> SqlResult<bool>;

    /// Appends the concatenation of two rows if it passes the residual join condition.
    fn pair(&self, rows: (&[Datum], &[Datum]), eval: &EvalCx<'_>, out: &mut RowBatch) -> SqlResult<bool>;

    /// Appends an unmatched right row, with NULLs in the left columns.
    fn right_alone(&self, right: &[Datum], out: &mut RowBatch);

    /// Appends a left row, with NULLs in the right columns if the join has any.
    fn alone(&self, left: &[Datum], out: &mut RowBatch);
}

impl JoinRows for Join {
    fn width(&self) -> usize {
        self.left_width + if self.kind.outputs_left_only() { 0 } else { self.right_width }
    }

    fn gives_alone(&self, matched: bool) -> bool {
        match self.kind {
            JoinKind::Inner => false,
            JoinKind::Left | JoinKind::Full | JoinKind::Anti => !matched,
            JoinKind::Semi => matched,
        }
    }

    fn meet(
        &self,
        rows: (&[Datum], &[Datum]),
        eval: &EvalCx<'_>,
        scratch: &mut RowBatch,
        out: &mut RowBatch,
    ) -> SqlResult<bool> {
        if !self.kind.outputs_left_only() {
            return self.pair(rows, eval, out);
        }
        if self.filter.is_none() {
            return Ok(true);
        }
        let found = self.pair(rows, eval, scratch)?;
        if found {
            scratch.pop();
        }
        Ok(found)
    }

    fn scratch(&self) -> RowBatch {
        RowBatch::new(self.left_width + self.right_width)
    }

    fn left_key(&self, row: &[Datum], eval: &EvalCx<'_>, out: &mut Vec<u8>) -> SqlResult<bool> {
        join_key(self.hash_keys.iter().map(|(left, _, ty)| (left, *ty)), row, eval, out)
    }

    fn right_key(&self, row: &[Datum], eval: &EvalCx<'_>, out: &mut Vec<u8>) -> SqlResult<bool> {
        join_key(self.hash_keys.iter().map(|(_, right, ty)| (right, *ty)), row, eval, out)
    }

    fn pair(
        &self,
        (left, right): (&[Datum], &[Datum]),
        eval: &EvalCx<'_>,
        out: &mut RowBatch,
    ) -> SqlResult<bool> {
        out.push_with(|data| {
            let start = data.len();
            data.extend(left.iter().chain(right).cloned());
            match &self.filter {
                Some(filter) => filter.is_true(&data[start..], eval),
                None => Ok(true),
            }
        })
    }

    fn right_alone(&self, right: &[Datum], out: &mut RowBatch) {
        let nulls = std::iter::repeat_n(Datum::Null, self.left_width);
        out.push(nulls.chain(right.iter().cloned()));
    }

    fn alone(&self, left: &[Datum], out: &mut RowBatch) {
        let nulls = std::iter::repeat_n(Datum::Null, self.width() - self.left_width);
        out.push(left.iter().cloned().chain(nulls));
    }
}

pub(crate) fn join_key<'e>(
    keys: impl Iterator<Item = (&'e Expr, SqlType)>,
    row: &[Datum],
    eval: &EvalCx<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<bool> {
    for (expr, ty) in keys {
        let value = expr.eval(row, eval)?;
        if value.is_null() {
            return Ok(false);
        }
        key::encode_for_equality(&value, ty, out);
    }
    Ok(true)
}
