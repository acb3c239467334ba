//! How a join computes the keys of its input rows and builds its output rows.

use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_expr::rel::JoinKind;
use sextant_planner::Join;
use sextant_values::{Datum, SqlResult, key};

use crate::ExecCx;
use crate::eval::{evaluate, keep_last_if};

/// The row operations of a join, which all its algorithms share.
pub(super) trait JoinRows {
    /// Returns the number of output columns.
    fn width(&self) -> usize;

    /// Whether a left row is output without a right row, given whether it found a match.
    fn gives_alone(&self, matched: bool) -> bool;

    /// Creates an empty batch that is wide enough for a left row followed by a right row.
    fn scratch(&self) -> RowBatch;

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

    fn scratch(&self) -> RowBatch {
        RowBatch::new(self.left_width + self.right_width)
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

/// A row of one input of a join.
#[derive(Clone, Copy)]
pub(super) enum InputRow<'r> {
    Left(&'r [Datum]),
    Right(&'r [Datum]),
}

/// Appends the encoded join key of a row. Returns false if a key column is NULL, which matches nothing.
#[inline]
pub(super) async fn join_key(
    join: &Join,
    row: InputRow<'_>,
    eval: &EvalCx<'_>,
    cx: &mut ExecCx<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<bool> {
    for (left, right, ty) in &join.hash_keys {
        let (expr, row) = match row {
            InputRow::Left(row) => (left, row),
            InputRow::Right(row) => (right, row),
        };
        let value = evaluate!(cx, eval, expr, row);
        if value.is_null() {
            return Ok(false);
        }
        key::encode_for_equality(&value, *ty, out);
    }
    Ok(true)
}

/// Whether two rows pass the residual join condition. If so, appends them to `out`, except in semi and anti joins.
#[inline]
pub(super) async fn meet(
    join: &Join,
    (left, right): (&[Datum], &[Datum]),
    eval: &EvalCx<'_>,
    cx: &mut ExecCx<'_>,
    (scratch, out): (&mut RowBatch, &mut RowBatch),
) -> SqlResult<bool> {
    let is_test = join.kind.outputs_left_only();
    if is_test && join.filter.is_none() {
        return Ok(true);
    }
    let rows = if is_test { scratch } else { out };
    rows.push(left.iter().chain(right).cloned());
    let found = keep_last_if!(cx, eval, &join.filter, rows);
    if found && is_test {
        rows.pop();
    }
    Ok(found)
}
