//! The sort node. Under a LIMIT, it retains only as many rows as the limit can return, and under DISTINCT ON few rows of each group.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::row_codec::{decode_row_into, encode_row};
use sextant_expr::{EvalCx, Expr, SortKey};
use sextant_planner::Plan;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::spill::{SortedReader, Sorter};

use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlResult, SqlType, key};

use super::ExecCx;
use super::node::{BATCH, BATCH_BYTES, Node};
use super::spill::{Row, budget, hash_budget};
use crate::eval::{evaluate, yield_between_rows};
use crate::first_of_group::FirstOfGroups;
use crate::rescan::Rescan;
use crate::small_sort::{SmallSorter, SortedRows};
use crate::vectorized::{preselect_top_rows, run_ahead, tree};

/// The executor node for a sort.
pub struct SortNode {
    input: Node,
    keys: Arc<Vec<SortKey>>,
    /// The number of leading keys that define groups, if the consumer keeps at most the first row of each.
    group_keys: Option<usize>,
    sorted: Option<InOrder>,
    width: usize,
}

enum InOrder {
    Few(SortedRows),
    Many(SortedReader<Row>),
}

/// The active sorter: the one for small inputs, or the general external sorter.
enum ActiveSorter {
    Few(SmallSorter),
    Many(Sorter<Row>),
}

/// The number of input rows between updates of the top-N bound that is pushed down to the scan.
const BOUND_UPDATE_ROWS: usize = 256;

impl SortNode {
    pub(super) fn new(input: Node, keys: Arc<Vec<SortKey>>) -> SortNode {
        SortNode { input, keys, group_keys: None, sorted: None, width: 0 }
    }

    /// Hints that the consumer discards each row that equals the one before it in the expressions `on`.
    pub(super) fn hint_distinct_on(&mut self, on: &[(Expr, SqlType)]) {
        let keys = &self.keys;
        let count = on.iter().try_fold(0, |count: usize, (expr, ty)| {
            let sorts =
                |key: &SortKey| key.expr == *expr && key.ty.oid == ty.oid && key.ty.has_same_equality(*ty);
            keys.iter().position(sorts).map(|at| count.max(at + 1))
        });
        self.group_keys =
            count.filter(|count| keys[..*count].iter().all(|key| matches!(key.expr, Expr::Column(_))));
    }

    pub(super) fn rescan(&mut self, input: &Plan, keys: &Arc<Vec<SortKey>>, how: Rescan<'_>) {
        self.input.rescan(input, how);
        (self.keys, self.sorted) = (keys.clone(), None);
    }

    pub(super) fn is_exhausted(&self) -> bool {
        matches!(&self.sorted, Some(InOrder::Few(rows)) if rows.is_empty())
    }

    /// Returns the next batch of sorted rows. `keep` is the total number of rows that the consumer needs.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        let sorted = match &mut self.sorted {
            Some(sorted) => sorted,
            None => {
                let sorted = self.sort(cx, keep.unwrap_or(usize::MAX)).await?;
                self.sorted.insert(sorted)
            }
        };
        let mut out = RowBatch::new(self.width);
        match sorted {
            InOrder::Few(rows) => rows.move_to(&mut out, BATCH),
            InOrder::Many(sorted) => {
                let mut bytes = 0;
                out.reserve(BATCH);
                while out.len() < BATCH && bytes < BATCH_BYTES {
                    if sorted.needs_read() {
                        Box::pin(sorted.read()).await?;
                    }
                    let Some((_, row)) = sorted.next_buffered()? else { break };
                    bytes += row.len();
                    out.push_with(|data| decode_row_into(row, data).map(|()| true))?;
                }
            }
        }
        Ok((!out.is_empty()).then_some(out))
    }

    async fn sort(&mut self, cx: &mut ExecCx<'_>, keep: usize) -> SqlResult<InOrder> {
        if tree::has_join(&self.input) || tree::is_worthwhile(&mut self.input, cx).await? {
            // Without a join, the scan itself discards the rows that a LIMIT does not need.
            match keep < usize::MAX && !tree::has_join(&self.input) {
                true => Box::pin(preselect_top_rows(&mut self.input, &self.keys, keep, cx)).await?,
                false => run_ahead(&mut self.input, cx).await?,
            }
        }
        let mut taking = match cx.ctx.execution_paths().spill {
            ExecutionPathSwitch::Force => ActiveSorter::Many(Sorter::new(budget(cx), keep)),
            ExecutionPathSwitch::Auto | ExecutionPathSwitch::Off => {
                ActiveSorter::Few(SmallSorter::new(keep, budget(cx).limit()))
            }
        };
        // This reduces only the input of the general sorter.
        let mut first_rows = self
            .group_keys
            .filter(|_| cx.ctx.allows_fast_path(FastPath::FirstOfGroup))
            .map(|count| Box::new(FirstOfGroups::new(self.keys.clone(), count, hash_budget(cx))));
        let (mut untold, mut key, eval) = (0, Vec::new(), cx.eval_context());
        while !self.input.is_exhausted()
            && let Some(mut batch) = self.input.next_boxed(cx).await?
        {
            self.width = batch.width();
            untold += batch.len();
            let mut pace = YieldCheck::default();
            for n in 0..batch.len() {
                yield_between_rows!(pace);
                key.clear();
                if !put_column_keys(&self.keys, batch.row(n), &mut key) {
                    put_sort_key(&self.keys, batch.row(n), &eval, cx, &mut key).await?;
                }
                let is_full = match &mut taking {
                    ActiveSorter::Few(few) => !few.push(&key, &mut batch, n),
                    ActiveSorter::Many(sorter) if first_rows.is_some() => {
                        if let Some(rows) = first_rows.take_if(|rows| !rows.push(&key, &mut batch, n)) {
                            Box::pin(rows.move_to(sorter)).await?;
                        }
                        false
                    }
                    ActiveSorter::Many(sorter) => sorter.push_with(&key, |out| encode_row(batch.row(n), out)),
                };
                if is_full {
                    taking = ActiveSorter::Many(Box::pin(taking.make_room(keep, cx)).await?);
                }
            }
            if untold > BOUND_UPDATE_ROWS
                && let Some(last) = taking.cutoff()
            {
                self.input.discard_rows_after(last, &self.keys);
                untold = 0;
            }
        }
        match taking {
            ActiveSorter::Few(few) => Ok(InOrder::Few(few.sorted())),
            ActiveSorter::Many(mut sorter) => {
                if let Some(rows) = first_rows {
                    Box::pin(rows.move_to(&mut sorter)).await?;
                }
                Box::pin(sorter.finish()).await.map(InOrder::Many)
            }
        }
    }
}

impl ActiveSorter {
    /// Returns a row after which no row is needed, once one is known.
    fn cutoff(&self) -> Option<&[Datum]> {
        match self {
            ActiveSorter::Few(few) => few.last_kept(),
            ActiveSorter::Many(sorter) => sorter.top_n_cutoff().map(|Row(last)| last.as_slice()),
        }
    }

    /// Returns a general sorter with the same rows, and with room for more.
    async fn make_room(self, keep: usize, cx: &ExecCx<'_>) -> SqlResult<Sorter<Row>> {
        match self {
            ActiveSorter::Few(mut few) => {
                let mut sorter = Sorter::new(budget(cx), keep);
                for (key, row) in few.unsorted() {
                    if sorter.push_with(key, |out| encode_row(row, out)) {
                        sorter.prune_or_spill().await?;
                    }
                }
                Ok(sorter)
            }
            ActiveSorter::Many(mut sorter) => {
                sorter.prune_or_spill().await?;
                Ok(sorter)
            }
        }
    }
}

/// Like [`put_sort_key`] for an empty `out`, if all keys are columns. Otherwise it leaves `out` empty and returns false.
#[inline]
pub(super) fn put_column_keys(keys: &[SortKey], row: &[Datum], out: &mut Vec<u8>) -> bool {
    for key in keys {
        let Expr::Column(n) = key.expr else {
            out.clear();
            return false;
        };
        key::encode_for_sort(&row[n], key.ty, key.order, out);
    }
    true
}

/// Appends the encoded sort keys of a row to `out`.
#[inline]
pub(super) async fn put_sort_key(
    keys: &[SortKey],
    row: &[Datum],
    eval: &EvalCx<'_>,
    cx: &mut ExecCx<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    for key in keys {
        let value = evaluate!(cx, eval, &key.expr, row);
        key::encode_for_sort(&value, key.ty, key.order, out);
    }
    Ok(())
}
