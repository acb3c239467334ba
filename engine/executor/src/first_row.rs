//! Runs queries of which only the first row is kept. A select list over a unique key or over no table needs
//! no executor nodes.

use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::scan::lookup;
use crate::{ExecCx, Node};

/// The first row of a statement's result.
pub struct FirstRow {
    pub first: Option<Vec<Datum>>,
    /// The number of rows processed.
    pub count: u64,
}

/// The only input row of a query, if it has one, and the select list that remains to be evaluated.
pub(crate) struct SingleRow<'p> {
    row: Option<Vec<Datum>>,
    outputs: Option<&'p [Expr]>,
}

impl<'p> SingleRow<'p> {
    /// Returns `None`, without any effect, if the plan needs nodes.
    pub(crate) fn read(mut plan: &'p Plan, cx: &ExecCx<'_>) -> Option<SingleRow<'p>> {
        let mut outputs = None;
        loop {
            match plan {
                Plan::Project(input, exprs) if outputs.is_none() => {
                    outputs = Some(&exprs[..]);
                    plan = input;
                }
                Plan::Limit(input, Some(count), None) if matches!(**count, Expr::Const(Datum::Int8(1..))) => {
                    plan = input;
                }
                Plan::One => return Some(SingleRow { row: Some(Vec::new()), outputs }),
                Plan::Scan(scan) => {
                    let row = lookup::unique_row(scan, cx)?.map(|(_, row)| row);
                    return Some(SingleRow { row, outputs });
                }
                _ => return None,
            }
        }
    }

    pub(crate) async fn project(self, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
        match (self.row, self.outputs) {
            (Some(row), Some(outputs)) => cx.values(outputs, &row).await.map(Some),
            (row, _) => Ok(row),
        }
    }
}

impl FirstRow {
    /// Runs a query to its end, or until it has returned `limit` rows.
    #[inline(never)]
    pub fn of_query<'a>(
        plan: &'a Plan,
        limit: Option<usize>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<FirstRow>> {
        if let Some(single) = SingleRow::read(plan, cx) {
            return Box::pin(async move {
                let first = single.project(cx).await?;
                Ok(FirstRow { count: u64::from(first.is_some()), first })
            });
        }
        Box::pin(async move {
            let mut node = Node::new(plan);
            if let Some(limit) = limit {
                node.expect_rows(limit);
            }
            let (mut first, mut count, limit) = (None, 0, limit.unwrap_or(usize::MAX));
            while let Some(batch) = node.fetch(cx).await? {
                count += batch.len();
                first = first.or_else(|| batch.into_first_row());
                if count >= limit || node.is_exhausted() {
                    break;
                }
            }
            Ok(FirstRow { first, count: count.min(limit) as u64 })
        })
    }
}
