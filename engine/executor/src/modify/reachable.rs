//! Lists the plans and expressions of a data-modifying statement, for the locks on the partitions that they read.

use sextant_planner::ReachableScans;
use sextant_query::bind::RowSecurityChecks;

use super::dml::{ModifyKind, ModifyTable, SetClause};
use super::target::TargetRows;

impl ModifyTable {
    pub fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        match &self.kind {
            ModifyKind::Insert(source, conflict) => {
                scans.add_plan(source);
                if let Some((sets, filter)) =
                    conflict.as_ref().and_then(|conflict| conflict.do_update.as_ref())
                {
                    sets.add_scans(scans);
                    scans.add_exprs(filter);
                }
            }
            ModifyKind::Update(rows, sets) => {
                rows.add_scans(scans);
                sets.add_scans(scans);
            }
            ModifyKind::Delete(rows) => rows.add_scans(scans),
            ModifyKind::Merge(merge) => merge.add_scans(scans),
            ModifyKind::Foreign(change) => change.add_scans(scans),
        }
        let RowSecurityChecks {
            inserted_row_checks,
            updated_row_checks,
            pre_update_checks,
            pre_delete_checks,
        } = &self.policy_checks;
        let policies = [inserted_row_checks, updated_row_checks, pre_update_checks, pre_delete_checks];
        scans.add_exprs(policies.into_iter().flatten().map(|check| &check.condition));
        scans.add_exprs(self.view_checks.iter().map(|check| &check.condition).chain(&self.returning));
    }
}

impl SetClause {
    pub(super) fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        scans.add_exprs(self.assignments.iter().map(|(_, value)| value));
    }
}

impl TargetRows {
    pub(super) fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        match self {
            TargetRows::Scan(scan, semi_joins) => {
                scans.add_conditions_of(scan);
                scans.add_recheck(semi_joins);
            }
            TargetRows::Current(_, _, condition) => scans.add_exprs(condition),
            TargetRows::Joined(plan, condition, _, semi_joins) => {
                scans.add_plan(plan);
                scans.add_exprs(condition);
                scans.add_recheck(semi_joins);
            }
        }
    }
}
