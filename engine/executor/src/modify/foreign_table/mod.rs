//! Plans INSERT, UPDATE and DELETE on a foreign table. `run` executes them, and `partitions` those that reach it through its parent.
//!
//! An UPDATE or DELETE whose conditions and values the server can all evaluate is sent as one statement. Any other
//! locks its rows on the server while it reads them, and then changes each by its location. So does a
//! statement that fires row triggers.

mod partitions;
mod run;

use std::sync::Arc;

pub use partitions::refuse_transition_tables;
pub(super) use partitions::{PartitionQueues, merge_error};
pub use run::copy_to_foreign_table;
use sextant_catalog::{TriggerEventSet, TriggerFiringTime};
use sextant_expr::Expr;
use sextant_expr::foreign::{ForeignRelation, ForeignScan, RemoteSql};
use sextant_expr::rel::Rel;
use sextant_planner::{ExplainOutput, Plan, PlanShape, ReachableScans};
use sextant_query::bind::{BoundCheck, ForeignKeyGraph, Returning, TargetRowSource};
use sextant_session::session::debug_switches::RewriteMode;

/// The plan of a statement that changes a foreign table.
#[derive(Debug)]
pub struct ForeignChange {
    relation: Arc<ForeignRelation>,
    action: Action,
    method: Method,
    /// The zero-based columns that the server returns of each changed row, or `None` if only their number matters.
    returned: Option<Vec<usize>>,
    row_triggers: RowTriggers,
}

/// The kinds of row triggers that a statement fires.
#[derive(Debug, Clone, Copy)]
struct RowTriggers {
    before: bool,
    after: bool,
}

impl RowTriggers {
    fn of(relation: &ForeignRelation, graph: &ForeignKeyGraph, event: TriggerEventSet) -> RowTriggers {
        let triggers = graph.triggers.get(&relation.table.oid);
        let has = |time| {
            triggers.is_some_and(|all| all.matching_triggers(time, true, event, None).next().is_some())
        };
        RowTriggers { before: has(TriggerFiringTime::Before), after: has(TriggerFiringTime::After) }
    }

    fn any(self) -> bool {
        self.before || self.after
    }

    /// Returns the columns that the server must return. An AFTER trigger sees the row as it was stored.
    fn returned(self, relation: &ForeignRelation, read: Option<Vec<usize>>) -> Option<Vec<usize>> {
        if self.after { Some(relation.live_columns()) } else { read }
    }
}

#[derive(Debug)]
enum Action {
    Insert {
        skips_conflicts: bool,
    },
    /// Each assigned column with its value, over the old row, its location and the joined columns.
    Update(Vec<(usize, Expr)>),
    Delete,
}

impl Action {
    fn events(&self) -> &'static [TriggerEventSet] {
        match self {
            Action::Insert { .. } => &[TriggerEventSet::INSERT],
            Action::Update(_) => &[TriggerEventSet::UPDATE],
            Action::Delete => &[TriggerEventSet::DELETE],
        }
    }
}

#[derive(Debug)]
enum Method {
    /// The plan returns the new rows, or the old rows with their locations and the joined columns.
    Rows(Plan),
    /// The SET and WHERE clauses of the one statement.
    Direct(RemoteSql),
}

/// Returns the columns that RETURNING and WITH CHECK OPTION read, or `None` if the statement has neither.
pub(super) fn read_after_change(returning: &Returning, checks: &[BoundCheck]) -> Option<Vec<usize>> {
    let mut columns = Vec::new();
    let exprs = returning.exprs.iter().chain(checks.iter().map(|check| &check.condition));
    exprs.for_each(|expr| expr.collect_columns(&mut columns));
    columns.sort_unstable();
    columns.dedup();
    (!returning.exprs.is_empty() || !checks.is_empty()).then_some(columns)
}

impl ForeignChange {
    pub(super) fn insert(
        (relation, graph): (Arc<ForeignRelation>, &ForeignKeyGraph),
        source: Plan,
        skips_conflicts: bool,
        read: Option<Vec<usize>>,
    ) -> Box<ForeignChange> {
        let (action, method) = (Action::Insert { skips_conflicts }, Method::Rows(source));
        let row_triggers = RowTriggers::of(&relation, graph, TriggerEventSet::INSERT);
        let returned = row_triggers.returned(&relation, read);
        Box::new(ForeignChange { relation, action, method, returned, row_triggers })
    }

    /// Creates a change for rows that the caller supplies. `read` are the columns that it needs of each changed row.
    fn of_given_rows(
        (relation, graph): (Arc<ForeignRelation>, &ForeignKeyGraph),
        action: Action,
        read: Option<Vec<usize>>,
    ) -> ForeignChange {
        let row_triggers = RowTriggers::of(&relation, graph, action.events()[0]);
        let returned = row_triggers.returned(&relation, read);
        let method = Method::Rows(Plan::Values(Arc::default(), 0));
        ForeignChange { relation, action, method, returned, row_triggers }
    }

    /// Plans an UPDATE with these assignments, or a DELETE for `None`.
    pub(super) fn update_or_delete(
        (relation, graph): (Arc<ForeignRelation>, &ForeignKeyGraph),
        (source, assignments): (TargetRowSource, Option<Vec<(usize, Expr)>>),
        read: Option<Vec<usize>>,
        rewrites: RewriteMode,
    ) -> Box<ForeignChange> {
        let (width, values) = (relation.table.columns.len(), assignments.as_deref().unwrap_or_default());
        let event = if assignments.is_some() { TriggerEventSet::UPDATE } else { TriggerEventSet::DELETE };
        let row_triggers = RowTriggers::of(&relation, graph, event);
        let by_rows = |rel: Rel| {
            let mut used: Vec<usize> =
                read.iter().flatten().copied().filter(|n| *n > width).chain([width]).collect();
            values.iter().for_each(|(_, value)| value.collect_columns(&mut used));
            if row_triggers.any() {
                used.extend(relation.live_columns());
            }
            let needed = (0..rel.width()).map(|n| used.contains(&n)).collect();
            Method::Rows(sextant_planner::plan_for_needed_columns(rel, needed, rewrites))
        };
        let method = match source {
            TargetRowSource::Joined { rel, .. } => by_rows(rel),
            // The binder refuses WHERE CURRENT OF.
            TargetRowSource::CurrentOf { .. } => by_rows(Rel::Values { rows: Vec::new(), width: width + 1 }),
            TargetRowSource::SingleTable { alias, filter, .. } => {
                match direct_clauses(&relation, values, filter.as_ref()).filter(|_| !row_triggers.any()) {
                    Some(clauses) => Method::Direct(clauses),
                    None => {
                        let scan = ForeignScan::of_target(relation.clone(), alias).into_rel();
                        by_rows(
                            filter.into_iter().fold(scan, |scan, filter| Rel::Filter(Box::new(scan), filter)),
                        )
                    }
                }
            }
        };
        let read = read.map(|columns| columns.into_iter().filter(|n| *n < width).collect());
        let returned = row_triggers.returned(&relation, read);
        let action = assignments.map_or(Action::Delete, Action::Update);
        Box::new(ForeignChange { relation, action, method, returned, row_triggers })
    }

    pub(super) fn assigned_columns(&self) -> Vec<usize> {
        match &self.action {
            Action::Update(assignments) => assignments.iter().map(|(column, _)| *column).collect(),
            Action::Insert { .. } | Action::Delete => Vec::new(),
        }
    }

    pub(super) fn events(&self) -> &'static [TriggerEventSet] {
        self.action.events()
    }

    pub(super) fn add_scans(&self, scans: &mut ReachableScans<'_>) {
        match &self.method {
            Method::Rows(plan) => scans.add_plan(plan),
            Method::Direct(clauses) => scans.add_exprs(&clauses.args),
        }
        if let Action::Update(assignments) = &self.action {
            scans.add_exprs(assignments.iter().map(|(_, value)| value));
        }
    }

    pub(super) fn explain(&self, place: usize, shown: &mut ExplainOutput<'_>) {
        let verb = match self.action {
            Action::Insert { .. } => "Insert",
            Action::Update(_) => "Update",
            Action::Delete => "Delete",
        };
        let table = &self.relation.table.name;
        match &self.method {
            Method::Rows(plan) => shown.add_modify_table(verb, table, place, plan),
            Method::Direct(clauses) => {
                shown.add_foreign_change(verb, table, place, self.statement(&clauses.to_text()))
            }
        }
    }

    pub(super) fn add_to_shape(&self, shape: &mut PlanShape) {
        if let Method::Rows(plan) = &self.method {
            shape.add(plan);
        }
    }

    /// Returns the statement for the server that has these clauses after the table's name.
    fn statement(&self, clauses: &str) -> String {
        let command = match self.action {
            Action::Insert { .. } => "INSERT INTO",
            Action::Update(_) => "UPDATE",
            Action::Delete => "DELETE FROM",
        };
        let returning = self
            .returned
            .as_ref()
            .map(|columns| format!(" RETURNING {}", self.relation.remote_list(columns)));
        format!("{command} {}{clauses}{}", self.relation.remote_name(), returning.unwrap_or_default())
    }
}

/// Returns the SET and WHERE clauses of a statement, if the server can evaluate all of it.
fn direct_clauses(
    relation: &ForeignRelation,
    assignments: &[(usize, Expr)],
    filter: Option<&Expr>,
) -> Option<RemoteSql> {
    let (mut clauses, mut conditions) = (RemoteSql::default(), Vec::new());
    for (n, (column, value)) in assignments.iter().enumerate() {
        let is_pushed = !relation.table.columns[*column].generated
            && clauses.push_assignment(if n == 0 { " SET " } else { ", " }, (*column, value), relation);
        is_pushed.then_some(())?;
    }
    filter.into_iter().for_each(|filter| filter.clone().collect_conjuncts(&mut conditions));
    for (n, condition) in conditions.iter().enumerate() {
        clauses.push_condition(if n == 0 { " WHERE " } else { " AND " }, condition, relation).then_some(())?;
    }
    Some(clauses)
}
