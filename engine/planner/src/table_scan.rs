//! Plans the scan of a table in a query.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::rel::RowLocking;

use super::access::{self, Output};
use super::folding::with_folded_operands;
use super::placement::{guards_first, runs_last};
use super::{Plan, PlannerContext, Request, Scan, filtered, or_expansion, security};

pub(super) fn build(
    cx: &PlannerContext,
    table: Arc<TableInfo>,
    alias: String,
    (locking, with_id): (Option<RowLocking>, bool),
    mut request: Request,
) -> Plan {
    let width = table.columns.len();
    // The scan's filter runs before the row ID is appended, so conditions on the ID stay above.
    let names_id = |filter: &Expr| with_id && filter.any_subexpr(&mut |part| *part == Expr::Column(width));
    let is_above = |filter: &Expr| {
        filter.is_costly() || names_id(filter) || locking.is_none() && filter.has_side_effects()
    };
    // Costly conditions stay above the scan, whose filter can then be vectorized, unless an index may answer one.
    let is_stable_call = |filter: &Expr| filter.is_costly() && !runs_last(filter) && !names_id(filter);
    let has_key = request.filters.iter().any(|one| is_stable_call(one) && access::may_use_index(&table, one));
    let (above, mut filters): (Vec<Expr>, Vec<Expr>) = std::mem::take(&mut request.filters)
        .into_iter()
        .partition(|filter| is_above(filter) && !(has_key && is_stable_call(filter)));
    filters.sort_by_key(Expr::is_costly);
    above.iter().for_each(|filter| request.mark(width + usize::from(with_id), filter));
    let of_id: Vec<Expr> = above.iter().filter(|filter| names_id(filter)).cloned().collect();
    let target = Target { table, alias, locking, with_id };
    let plan = |filters| target.scan(cx, (filters, &of_id), &request);
    let with_or = filters.iter().any(|filter| matches!(filter, Expr::Or(_))).then(|| filters.clone());
    let scan = Arc::new(plan(filters));
    let expanded = with_or.and_then(|filters| or_expansion::expanded(cx, &scan, &filters, plan));
    filtered(expanded.unwrap_or(Plan::Scan(scan)), above)
}

/// A table as a query reads it.
struct Target {
    table: Arc<TableInfo>,
    alias: String,
    locking: Option<RowLocking>,
    with_id: bool,
}

impl Target {
    /// Plans a scan that applies `filters`. The conditions `of_id` only select its access path.
    fn scan(
        &self,
        cx: &PlannerContext,
        (mut filters, of_id): (Vec<Expr>, &[Expr]),
        request: &Request,
    ) -> Scan {
        let table = &self.table;
        let mut needed = request.needed_flags(table.columns.len());
        let columns = (self.locking.is_none() && of_id.is_empty()).then_some(&needed[..]);
        let output = Output { order: Some(&request.order), columns };
        let proven = security::proven_predicates(table, &filters, &request.later);
        let access = match of_id.is_empty() && proven.is_empty() {
            true => access::choose(cx, table, &filters, output),
            false => access::choose(cx, table, &[of_id, &filters, &proven].concat(), output),
        };
        guards_first(&mut filters);
        let covering = access.index().filter(|access| access.is_index_only);
        let remaining_filter = access.remaining_filter(&filters);
        let entry_decoder = covering.map(|access| access.decoder(table, remaining_filter.as_ref(), &needed));
        // A fetched row also needs the columns of the filter, and the key columns to check the index entry against it.
        let mut read: Vec<usize> = access.indexes().iter().flat_map(|of| &of.index.inputs).copied().collect();
        filters.iter().for_each(|filter| filter.collect_columns(&mut read));
        read.into_iter().for_each(|n| needed[n] = true);
        Scan {
            table: table.clone(),
            alias: self.alias.clone(),
            remaining_filter,
            entry_decoder,
            may_fetch_in_table_order: !request.order.is_served_by(access.sorted_prefix(&request.order.keys)),
            access,
            filter: Expr::from_conjuncts(filters).map(with_folded_operands),
            detoasted_columns: needed.clone(),
            needed_columns: needed,
            locking: self.locking,
            outputs_row_id: self.with_id,
            is_dml_target: false,
        }
    }
}
