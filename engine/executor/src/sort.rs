//! The sort node. Under a LIMIT, it retains only as many rows as the limit can return.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::{EvalCx, SortKey};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::spill::{SortedReader, Sorter};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlResult, key};

use super::ExecCx;
use super::node::{BATCH, Node};
use super::spill::{Row, budget};
use crate::eval::evaluate;
use crate::small_sort::{Entry, SmallSorter};
use crate::vectorized::{preselect_top_rows, tree};

/// The executor node for a sort.
pub struct SortNode {
    input: Node,
    keys: Arc<Vec<SortKey>>,
    sorted: Option<InOrder>,
    width: usize,
}

enum InOrder {
    Few(std::vec::IntoIter<Entry>),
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
        SortNode { input, keys, sorted: None, width: 0 }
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
            InOrder::Few(rows) => {
                out.reserve(rows.len().min(BATCH));
                rows.take(BATCH).for_each(|(_, row)| out.push(row));
            }
            InOrder::Many(sorted) => {
                while out.len() < BATCH
                    && let Some((_, Row(row))) = sorted.next().await?
                {
                    out.push(row);
                }
            }
        }
        Ok((!out.is_empty()).then_some(out))
    }

    async fn sort(&mut self, cx: &mut ExecCx<'_>, keep: usize) -> SqlResult<InOrder> {
        if keep < usize::MAX && tree::is_worthwhile(&mut self.input, cx).await? {
            Box::pin(preselect_top_rows(&mut self.input, &self.keys, keep, cx)).await?;
        }
        let mut taking = match cx.ctx.execution_paths().spill {
            ExecutionPathSwitch::Force => ActiveSorter::Many(Sorter::new(budget(cx), keep)),
            ExecutionPathSwitch::Auto | ExecutionPathSwitch::Off => {
                ActiveSorter::Few(SmallSorter::new(keep, budget(cx).limit()))
            }
        };
        let mut untold = 0;
        while !self.input.is_exhausted()
            && let Some(batch) = self.input.next_boxed(cx).await?
        {
            self.width = batch.width();
            untold += batch.len();
            let mut rows = batch.into_rows();
            loop {
                match push_some(&mut taking, &mut rows, &self.keys, cx).await? {
                    Pushed::All => break,
                    Pushed::Full => {
                        if let ActiveSorter::Few(few) = taking {
                            let mut sorter = Sorter::new(budget(cx), keep);
                            for (key, row) in few.into_unsorted() {
                                if sorter.push(key, Row(row)) {
                                    Box::pin(sorter.prune_or_spill()).await?;
                                }
                            }
                            taking = ActiveSorter::Many(sorter);
                        } else if let ActiveSorter::Many(sorter) = &mut taking {
                            Box::pin(sorter.prune_or_spill()).await?;
                            if let Some(Row(last)) = sorter.top_n_cutoff() {
                                self.input.discard_rows_after(last, &self.keys);
                            }
                        }
                    }
                    Pushed::Some => yielding::yield_if_due().await,
                }
            }
            if let (ActiveSorter::Few(few), true) = (&taking, untold > BOUND_UPDATE_ROWS)
                && let Some(last) = few.last_kept()
            {
                self.input.discard_rows_after(last, &self.keys);
                untold = 0;
            }
        }
        match taking {
            ActiveSorter::Few(few) => Ok(InOrder::Few(few.sorted().into_iter())),
            ActiveSorter::Many(sorter) => Box::pin(sorter.finish()).await.map(InOrder::Many),
        }
    }
}

/// The reason why `push_some` stopped adding rows.
enum Pushed {
    /// All rows were added.
    All,
    /// The sorter is full.
    Full,
    /// The time slice has ended.
    Some,
}

/// Adds rows to the sorter until they run out, the sorter is full or the time slice ends.
async fn push_some(
    taking: &mut ActiveSorter,
    rows: &mut (impl Iterator<Item = Vec<Datum>> + Send),
    keys: &[SortKey],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Pushed> {
    let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
    let mut usual = 16;
    loop {
        if pace.should_yield() {
            return Ok(Pushed::Some);
        }
        let Some(row) = rows.next() else { return Ok(Pushed::All) };
        let mut bytes = Vec::with_capacity(usual);
        put_sort_key(keys, &row, &eval, cx, &mut bytes).await?;
        usual = bytes.len();
        let is_full = match taking {
            ActiveSorter::Few(few) => !few.push(bytes, row),
            ActiveSorter::Many(sorter) => sorter.push(bytes, Row(row)),
        };
        if is_full {
            return Ok(Pushed::Full);
        }
    }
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
        key::encode(&value, key.ty, key.order, out);
    }
    Ok(())
}
