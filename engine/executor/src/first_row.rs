//! Runs queries of which only the first row is kept. A select list over a unique key or over no table needs
//! no executor nodes.

use sextant_expr::{Expr, Interrupt};
use sextant_planner::{AccessPath, Plan, Scan};
use sextant_session::session::fast_paths::FastPath;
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

/// The parts of a plan that may have a [`SingleRow`].
struct Parts<'p> {
    /// The scan, or `None` for a query without a table.
    scan: Option<&'p Scan>,
    outputs: Option<&'p [Expr]>,
}

impl<'p> Parts<'p> {
    fn of(mut plan: &'p Plan) -> Option<Parts<'p>> {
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
                Plan::One => return Some(Parts { scan: None, outputs }),
                Plan::Scan(scan) => return Some(Parts { scan: Some(&**scan), outputs }),
                _ => return None,
            }
        }
    }

    fn read(self, cx: &ExecCx<'_>) -> Option<SingleRow<'p>> {
        if !cx.ctx.allows_fast_path(FastPath::FirstRow) {
            return None;
        }
        let row = match self.scan {
            Some(scan) => lookup::unique_row(scan, cx)?.map(|(_, row)| row),
            None => Some(Vec::new()),
        };
        FastPath::FirstRow.count_use();
        Some(SingleRow { row, outputs: self.outputs })
    }
}

impl<'p> SingleRow<'p> {
    /// Returns `None`, without any effect, if the plan needs nodes.
    pub(crate) fn read(plan: &'p Plan, cx: &ExecCx<'_>) -> Option<SingleRow<'p>> {
        Parts::of(plan)?.read(cx)
    }

    pub(crate) async fn project(self, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
        match (self.row, self.outputs) {
            (Some(row), Some(outputs)) => cx.values(outputs, &row).await.map(Some),
            (row, _) => Ok(row),
        }
    }
}

impl FirstRow {
    /// Runs a query that has at most one row and never waits, and so needs no nodes and no subplan cache. Returns `None`,
    /// without any effect, for any other query.
    pub fn without_waiting(plan: &Plan, cx: &ExecCx<'_>) -> Option<SqlResult<FirstRow>> {
        let parts = Parts::of(plan)?;
        // An index-only scan must leave the table's pages alone.
        let is_index_only =
            |scan: &Scan| matches!(&scan.access, AccessPath::Index(access) if access.is_index_only);
        if parts.scan.is_some_and(is_index_only)
            || !parts.outputs.unwrap_or_default().iter().all(lookup::is_repeatable)
        {
            return None;
        }
        let SingleRow { row, outputs } = parts.read(cx)?;
        let (Some(input), Some(outputs)) = (&row, outputs) else {
            return Some(Ok(FirstRow { count: u64::from(row.is_some()), first: row }));
        };
        let (eval, mut values) = (cx.eval_context(), Vec::with_capacity(outputs.len()));
        for expr in outputs {
            match expr.start(input, &eval) {
                Ok(value) => values.push(value.into_owned()),
                Err(Interrupt::Failed(error)) => return Some(Err(error)),
                Err(Interrupt::Waiting(_)) => return None,
            }
        }
        Some(Ok(FirstRow { first: Some(values), count: 1 }))
    }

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
