//! Plans for columns whose values differ much in frequency, when the value that is looked for comes from a subquery or an outer row.

use sextant_catalog::{ColumnStatistics, TableInfo};
use sextant_expr::Expr;
use sextant_values::{Datum, SqlType, compare};

use super::estimate::{Estimate, estimate};
use super::ordering::cost_of_first_rows;
use super::selectivity::TableColumn;
use super::{IndexAccess, KeyValues, Plan, Scan};

/// The highest factor by which skew counts against an index.
const RISK_MAX: f64 = 4.0;

/// The test of a [`Plan::Choice`].
#[derive(Debug)]
pub struct FrequentValues {
    pub value: Expr,
    ty: SqlType,
    frequent: Vec<Datum>,
}

impl FrequentValues {
    pub fn contains(&self, value: &Datum) -> bool {
        !value.is_null()
            && self.frequent.iter().any(|one| compare(one, value, self.ty).is_some_and(|order| order.is_eq()))
    }
}

/// Returns the statistics of an index's first column and the value that a scan looks up in it, if that value is not known yet.
fn unknown_key<'a>(
    table: &'a TableInfo,
    access: &'a IndexAccess,
) -> Option<(&'a ColumnStatistics, &'a Expr)> {
    let KeyValues::Values(values) = access.equality_prefix.first()? else { return None };
    let [value @ (Expr::Outer(_) | Expr::Subquery(_))] = &values[..] else { return None };
    Some((table.column_statistics(access.index.columns.first()?.column()?)?, value))
}

/// Returns the factor by which a scan may cost more than for an average value, because frequent values are also looked up often.
pub(super) fn risk(table: &TableInfo, access: &IndexAccess) -> f64 {
    let Some((known, _)) = unknown_key(table, access).filter(|_| access.equality_prefix.len() == 1) else {
        return 1.0;
    };
    let of_random_row: f64 = known.common.iter().map(|(_, share)| share * share).sum();
    (of_random_row * TableColumn { table, column: known.column }.distinct()).clamp(1.0, RISK_MAX)
}

fn only_scan(plan: &Plan) -> Option<&Scan> {
    match plan {
        Plan::Sort(input, _) | Plan::Project(input, _) => only_scan(input),
        Plan::Scan(scan) => Some(scan),
        _ => None,
    }
}

/// Whether a plan looks up a value that may be much more frequent than its estimate assumes.
pub(super) fn may_have_many_more_rows(plan: &Plan) -> bool {
    only_scan(plan)
        .is_some_and(|scan| scan.access.index().is_some_and(|access| risk(&scan.table, access) >= RISK_MAX))
}

/// Returns the values for which the first `goal` rows of `streaming` cost less than all rows of `lookup`, if there are any.
pub(super) fn values_for_streaming(lookup: &Plan, streaming: &Plan, goal: f64) -> Option<FrequentValues> {
    let scan = only_scan(lookup)?;
    let table = &*scan.table;
    let (known, value) = unknown_key(table, scan.access.index()?).filter(|_| !table.has_hidden_rows())?;
    let (Estimate { rows, total, .. }, distinct) =
        (estimate(lookup), TableColumn { table, column: known.column }.distinct());
    let gains =
        |share: f64| cost_of_first_rows(streaming, goal, rows * share * distinct) < total * share * distinct;
    let frequent: Vec<Datum> =
        known.common.iter().take_while(|(_, share)| gains(*share)).map(|(one, _)| one.clone()).collect();
    (!frequent.is_empty()).then(|| FrequentValues { value: value.clone(), ty: known.ty, frequent })
}
