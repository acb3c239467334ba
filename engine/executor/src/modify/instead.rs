//! Executes INSERT, UPDATE and DELETE on a view through its INSTEAD OF triggers.

use std::sync::Arc;

use sextant_catalog::{RowBatch, TriggerEventSet, TriggerFiringTime};
use sextant_expr::Expr;
use sextant_planner::{Plan, ReachableScans};
use sextant_query::bind::{BoundCheck, BoundInsteadOfDml, Triggers};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_tables::yielding;
use sextant_values::SqlResult;

use super::dml::ModifyResult;
use super::returned::ReturnedRowsBuilder;
use super::triggers::FireTriggers;
use super::write_checks::violated_check_option;
use crate::ExecCx;
use crate::node::Node;
use crate::projection::project;

/// The plan of a statement that modifies a view through INSTEAD OF triggers.
#[derive(Debug)]
pub struct InsteadOfPlan {
    triggers: Arc<Triggers>,
    event: TriggerEventSet,
    assigned_columns: Vec<usize>,
    rows: Plan,
    returning: Vec<Expr>,
    view_checks: Vec<BoundCheck>,
}

impl InsteadOfPlan {
    pub fn new(bound: BoundInsteadOfDml, rewrites: RewriteMode) -> InsteadOfPlan {
        let BoundInsteadOfDml { triggers, event, assigned_columns, row_source: rel, returning, view_checks } =
            bound;
        InsteadOfPlan {
            triggers,
            event,
            assigned_columns,
            rows: sextant_planner::plan(rel, rewrites),
            returning: returning.exprs,
            view_checks,
        }
    }

    pub fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        scans.add_plan(&self.rows);
        scans.add_exprs(self.view_checks.iter().map(|check| &check.condition).chain(&self.returning));
    }

    /// Runs the statement, firing the INSTEAD OF triggers for each row.
    pub async fn run(&self, cx: &mut ExecCx<'_>) -> SqlResult<ModifyResult> {
        let (triggers, event) = (&self.triggers, self.event);
        let (mut count, mut returned) = (0, ReturnedRowsBuilder::new(self.returning.len()));
        triggers
            .fire_statement_triggers(TriggerFiringTime::Before, event, Some(&self.assigned_columns), None, cx)
            .await?;
        let mut node = Node::new(&self.rows);
        if self.rows.has_ordered_effects() {
            node.hint_early_stop(false);
        }
        while let Some(batch) = node.next_boxed(cx).await? {
            for row in batch.rows() {
                yielding::yield_if_due().await;
                let width = triggers.column_count;
                let (old, new, beside) = match event {
                    TriggerEventSet::INSERT => (None, Some(row), &[][..]),
                    TriggerEventSet::DELETE => (Some(&row[..width]), None, &row[width..]),
                    _ => (Some(&row[..width]), Some(&row[width..2 * width]), &row[2 * width..]),
                };
                let Some(mut made) = triggers.fire_instead_of_row(event, old, new, cx).await? else {
                    continue;
                };
                if let Some(violation) = violated_check_option(&self.view_checks, &made, cx).await? {
                    return Err(violation);
                }
                count += 1;
                if !self.returning.is_empty() {
                    made.extend_from_slice(beside);
                    let mut one = RowBatch::new(made.len());
                    one.push(made);
                    let rows = project(&one, &mut 0, &self.returning, cx).await?;
                    returned.push_batch(rows, cx).await?;
                }
            }
        }
        triggers
            .fire_statement_triggers(TriggerFiringTime::After, event, Some(&self.assigned_columns), None, cx)
            .await?;
        Ok(ModifyResult { row_count: count, returned_rows: returned.finish().await? })
    }
}
