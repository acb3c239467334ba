//! Derives the scan of one partition from the scan of its partitioned table, which the binder builds only once.
//!
//! That template is the first input of [`Rel::Partitions`]. Each further input is the scan of one foreign partition.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::{Partitions, TableInfo, is_identity_mapping};
use sextant_expr::Expr;
use sextant_expr::foreign::ForeignScan;
use sextant_expr::rel::Rel;
use sextant_values::Datum;

/// The most partitions that [`sample_scans`] returns.
const SAMPLE_MAX: usize = 32;

/// Returns the table node of an input of [`Rel::Partitions`].
pub(super) fn table_node(input: &Rel) -> &Rel {
    match input {
        Rel::Project(below, _) | Rel::Filter(below, _) => table_node(below),
        other => other,
    }
}

/// Whether the inputs of [`Rel::Partitions`] start with a template for all local partitions.
pub(crate) fn is_template(inputs: &[Rel]) -> bool {
    let Some(input) = inputs.first() else { return false };
    matches!(table_node(input), Rel::Table { table, .. } if table.partitioning.is_some())
}

/// The position of each foreign partition among the inputs of [`Rel::Partitions`], by OID.
#[derive(Debug)]
pub(super) struct ForeignInputs(HashMap<u32, usize>);

impl ForeignInputs {
    pub(super) fn of(inputs: &[Rel]) -> ForeignInputs {
        let entry = |(n, input)| match table_node(input) {
            Rel::Functions(items, _) => Some((ForeignScan::of(items)?.relation.table.oid, n)),
            _ => None,
        };
        ForeignInputs(inputs.iter().enumerate().filter_map(entry).collect())
    }
}

/// Returns the scan of a leaf partition, with the template's columns. A foreign partition without an input has no rows.
pub(super) fn scan_of(inputs: &[Rel], foreign: &ForeignInputs, leaf: &Arc<TableInfo>) -> Rel {
    match foreign.0.get(&leaf.oid) {
        Some(n) => inputs[*n].clone(),
        None if leaf.is_foreign => Rel::Values { rows: Vec::new(), width: inputs[0].width() },
        None => instantiate(&inputs[0], leaf),
    }
}

fn instantiate(template: &Rel, leaf: &Arc<TableInfo>) -> Rel {
    match template {
        Rel::Table { table: root, alias, locking, with_id } => {
            let table = if root.has_hidden_rows() { leaf.with_hidden_rows() } else { leaf.clone() };
            let table = if root.store.reports_ctids() { table.with_ctids() } else { table };
            let scan = Rel::Table { table, alias: alias.clone(), locking: *locking, with_id: *with_id };
            let (places, width) = (root.column_map_to(leaf), leaf.columns.len());
            if is_identity_mapping(&places, width) {
                return scan;
            }
            let columns = places.iter().map(|at| at.map_or(Expr::Const(Datum::Null), Expr::Column));
            Rel::Project(Box::new(scan), columns.chain(with_id.then_some(Expr::Column(width))).collect())
        }
        Rel::Project(input, exprs) => {
            let own = |expr: &Expr| match expr {
                Expr::Const(Datum::Int8(_)) => Expr::Const(Datum::Int8(leaf.oid.into())),
                other => other.clone(),
            };
            Rel::Project(Box::new(instantiate(input, leaf)), exprs.iter().map(own).collect())
        }
        Rel::Filter(input, condition) => Rel::Filter(Box::new(instantiate(input, leaf)), condition.clone()),
        other => other.clone(),
    }
}

/// Returns the scans of evenly spread leaf partitions, for estimates.
pub(crate) fn sample_scans(of: &Partitions, inputs: &[Rel]) -> Vec<Rel> {
    let foreign = ForeignInputs::of(inputs);
    of.sample_leaves(of.leaf_count().div_ceil(SAMPLE_MAX))
        .into_iter()
        .map(|leaf| scan_of(inputs, &foreign, leaf))
        .collect()
}
