//! Builds the pushdown for a sequential scan. Storage nodes may omit unused columns, and rows that fail a comparison of a column
//! with constants.

use std::ops::RangeInclusive;
use std::sync::Arc;

use sextant_planner::Scan;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table::TableScan;
use sextant_tables::table::excerpt::{Column, Predicate, Selection};
use sextant_values::Comparison;
use sextant_values::row::fixed_len;

use super::code::VectorExpr;
use super::compile::{Compiler, LIST_MAX};
use super::filter::columns_of;
use super::pattern::Pattern;
use super::vector::{Values, Vector, VectorKind};
use crate::ExecCx;

/// Returns the columns and filters that a serial scan pushes down to storage, or `None` if storage must send whole pages.
pub(crate) fn storage_pushdown(scan: &Scan, cx: &ExecCx<'_>) -> Option<Arc<Selection>> {
    let mut conditions = Vec::new();
    scan.filter.iter().for_each(|filter| filter.clone().collect_conjuncts(&mut conditions));
    let compiler = Compiler { columns: &columns_of(scan), eval: &cx.eval_context(), is_exhaustive: false };
    let compiled: Vec<_> = conditions.iter().filter_map(|condition| compiler.condition(condition)).collect();
    selection(scan, &compiled, cx.ctx.execution_paths().storage_filters)
}

/// Returns the columns and filters to push down to storage, given compiled conditions that every row of the scan must satisfy.
/// Returns `None` if storage must send whole pages, because nothing can be omitted or because rows will be locked or modified.
pub(super) fn selection(
    scan: &Scan,
    conditions: &[VectorExpr],
    switch: ExecutionPathSwitch,
) -> Option<Arc<Selection>> {
    if switch == ExecutionPathSwitch::Off
        || scan.is_dml_target
        || scan.outputs_row_id
        || scan.locking.is_some()
    {
        return None;
    }
    let mut selection = of_columns(scan, |n| scan.needed_columns[n])?;
    add_predicates(&mut selection, scan, conditions);
    (!selection.is_unfiltered()).then(|| Arc::new(selection))
}

/// Returns the selection of some columns of all rows.
fn of_columns(scan: &Scan, is_wanted: impl Fn(usize) -> bool) -> Option<Selection> {
    let columns = scan.table.columns.iter().enumerate().map(|(n, column)| {
        Some(Column { size: fixed_len(column.ty).try_into().ok()?, is_wanted: is_wanted(n) })
    });
    Selection::new(columns.collect::<Option<_>>()?)
}

/// Makes a table scan count the rows that storage nodes filter out, for EXPLAIN ANALYZE.
pub(crate) fn count_omitted_rows(scan: &Scan, rows: &mut TableScan) {
    if scan.filter.is_some() {
        rows.count_omitted_rows(|| of_columns(scan, |_| false).map(Arc::new));
    }
}

/// Adds the predicates that storage nodes can evaluate for `conditions`, including those inside an AND.
fn add_predicates(selection: &mut Selection, scan: &Scan, conditions: &[VectorExpr]) {
    for condition in conditions {
        if let VectorExpr::All(parts) = condition {
            add_predicates(selection, scan, parts);
            continue;
        }
        let Some((column, tests)) = tests_of(condition) else { continue };
        // Storage compares only signed integers, and OIDs are unsigned.
        if !scan.table.columns[column].ty.is_oid() {
            tests.into_iter().for_each(|test| _ = selection.add_predicate(column, test));
        }
    }
}

/// Converts a condition to predicates on one column that storage nodes can evaluate. Every row that satisfies the condition also
/// passes the predicates.
fn tests_of(condition: &VectorExpr) -> Option<(usize, Vec<Predicate>)> {
    let (column, tests) = match condition {
        VectorExpr::Column(_, VectorKind::Bool) => (condition, vec![Predicate::Within(vec![1..=1])]),
        VectorExpr::Not(of) if matches!(**of, VectorExpr::Column(_, VectorKind::Bool)) => {
            (&**of, vec![Predicate::Within(vec![0..=0])])
        }
        VectorExpr::IsNull(not, of) => (&**of, vec![if *not { Predicate::NotNull } else { Predicate::Null }]),
        VectorExpr::Compare(op, pair) => match &**pair {
            (column, VectorExpr::Constant(value)) => (column, vec![within(*op, value)?]),
            (VectorExpr::Constant(value), column) => (column, vec![within(op.commutator(), value)?]),
            _ => return None,
        },
        VectorExpr::InInts(false, of, all) if all.len() <= LIST_MAX => {
            (&**of, vec![Predicate::Within(all.iter().map(|&n| n..=n).collect())])
        }
        VectorExpr::IsText(false, pair) => match &**pair {
            (column, VectorExpr::Text(text)) | (VectorExpr::Text(text), column) => {
                (column, vec![Predicate::Among(vec![text.clone()])])
            }
            _ => return None,
        },
        VectorExpr::InTexts(false, of, all) if all.len() <= LIST_MAX => {
            (&**of, vec![Predicate::Among(all.clone())])
        }
        VectorExpr::Like(false, of, Pattern::Pieces { start, end: None, .. }) => {
            (&**of, vec![Predicate::Among(vec![start.clone()])])
        }
        VectorExpr::Like(false, of, Pattern::Pieces { start, between, end }) => {
            let start = (!start.is_empty()).then(|| Predicate::StartsWith(start.clone()));
            let end = end.clone().filter(|end| !end.is_empty()).map(Predicate::EndsWith);
            let between = between.iter().cloned().map(Predicate::Contains);
            (&**of, start.into_iter().chain(end).chain(between).collect())
        }
        _ => return None,
    };
    if let VectorExpr::Column(n, _) = column { Some((*n, tests)) } else { None }
}

/// Returns a test for the integer ranges that satisfy a comparison with `constant`.
fn within(op: Comparison, constant: &Vector<'_>) -> Option<Predicate> {
    let Values::Ints(values) = &constant.values else { return None };
    let value = *values.first().filter(|_| !constant.is_null(0))?;
    let sides: [Option<RangeInclusive<i64>>; 3] = [
        value.checked_sub(1).map(|less| i64::MIN..=less),
        Some(value..=value),
        value.checked_add(1).map(|more| more..=i64::MAX),
    ];
    Some(Predicate::Within(
        sides.into_iter().flatten().filter(|side| op.is_satisfied_by(side.start().cmp(&value))).collect(),
    ))
}
