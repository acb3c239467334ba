//! Builds the plan of a data-modifying statement from its bound form, and describes it for EXPLAIN.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_planner::{ExplainOutput, Plan, PlanShape};
use sextant_query::bind::{
    BoundCheck, BoundDelete, BoundInsert, BoundMerge, BoundModifyingCte, BoundUpdate, ForeignKeyGraph,
    InsertSource, LeafTables, OnConflict, Returning, RowSecurityChecks,
};
use sextant_session::session::debug_switches::RewriteMode;

use super::dml::{ModifyKind, ModifyTable, OnConflictPlan, SetClause};
use super::foreign_table::{ForeignChange, read_after_change};
use super::insert_source::with_defaults_in_select_list;
use super::leaves::TargetLeafTables;
use super::merge::Merge;
use super::target::{TargetRows, foreign_key_columns, sees_all};

/// Returns the columns that the assignments, indexes, constraints and checks of an update read.
fn columns_read_by_update(
    table: &TableInfo,
    foreign_keys: &ForeignKeyGraph,
    leaves: &TargetLeafTables,
    sets: &SetClause,
    (view_checks, policy_checks): (&[BoundCheck], &RowSecurityChecks),
) -> Vec<usize> {
    let mut columns = foreign_key_columns(table, foreign_keys);
    columns.extend(table.indexes.iter().flat_map(|index| index.store.reads.iter().copied()));
    leaves.as_slice().iter().for_each(|leaf| columns.extend(leaf.constraints.referenced_columns()));
    sets.collect_input_columns(&mut columns);
    view_checks.iter().for_each(|check| check.condition.collect_columns(&mut columns));
    policy_checks.collect_columns(&mut columns);
    columns
}

impl ModifyTable {
    pub fn from_modifying_cte(bound: BoundModifyingCte, rewrites: RewriteMode) -> ModifyTable {
        match bound {
            BoundModifyingCte::Insert(bound) => ModifyTable::plan_insert(bound, rewrites),
            BoundModifyingCte::Update(bound) => ModifyTable::plan_update(bound, rewrites),
            BoundModifyingCte::Delete(bound) => ModifyTable::plan_delete(bound, rewrites),
            BoundModifyingCte::Merge(bound) => ModifyTable::plan_merge(bound, rewrites),
        }
    }

    pub fn plan_insert(mut bound: BoundInsert, rewrites: RewriteMode) -> ModifyTable {
        let width = bound.table.columns.len();
        let source = match bound.source {
            InsertSource::Values(rows) => Plan::Values(Arc::new(rows), width),
            InsertSource::Query(rel) => with_defaults_in_select_list(sextant_planner::plan(rel, rewrites)),
        };
        if let Some(relation) = bound.foreign.take_if(|_| bound.table.is_foreign) {
            let read = read_after_change(&bound.returning, &bound.view_checks);
            let change = ForeignChange::insert(
                (relation, &bound.foreign_key_graph),
                source,
                bound.on_conflict.is_some(),
                read,
            );
            let target = (bound.table, bound.leaf_tables, bound.foreign_key_graph);
            return ModifyTable::of_foreign_table(target, change, bound.returning, bound.view_checks);
        }
        let leaves = TargetLeafTables::new(bound.leaf_tables).with_foreign_role(bound.foreign.as_deref());
        let conflict = bound.on_conflict.map(|OnConflict { arbiter_index_oids, has_target, do_update }| {
            let do_update = do_update.map(|(sets, filter)| (SetClause::new(&bound.table, sets), filter));
            let reads_all =
                bound.table.partitioning.is_some() || sees_all(&bound.table, &bound.foreign_key_graph);
            let fetched_columns = do_update.as_ref().filter(|_| !reads_all).map(|(sets, filter)| {
                let checks = (&bound.view_checks[..], &bound.policy_checks);
                let mut columns =
                    columns_read_by_update(&bound.table, &bound.foreign_key_graph, &leaves, sets, checks);
                bound.returning.collect_input_columns(width, &mut columns);
                filter.iter().for_each(|filter| filter.collect_columns(&mut columns));
                columns
            });
            OnConflictPlan {
                named_arbiters: has_target.then_some(arbiter_index_oids),
                do_update,
                fetched_columns,
            }
        });
        let row_id = if bound.returning.has_versions { 3 * width + 1 } else { width };
        let mut returns_row_id = false;
        for expr in &mut bound.returning.exprs {
            read_row_id(expr, row_id, &mut returns_row_id);
        }
        ModifyTable {
            returns_row_id,
            table: bound.table,
            kind: ModifyKind::Insert(source, conflict),
            leaf_tables: leaves,
            foreign_key_graph: bound.foreign_key_graph,
            foreign_key_cache: Default::default(),
            replaced: replaced(&bound.returning.exprs),
            returning: bound.returning.exprs,
            returns_versions: bound.returning.has_versions,
            view_checks: bound.view_checks,
            policy_checks: bound.policy_checks,
        }
    }

    pub fn plan_update(mut bound: BoundUpdate, rewrites: RewriteMode) -> ModifyTable {
        if let Some(relation) = bound.foreign.take_if(|_| bound.table.is_foreign) {
            let read = read_after_change(&bound.returning, &bound.view_checks);
            let change = ForeignChange::update_or_delete(
                (relation, &bound.foreign_key_graph),
                (bound.row_source, Some(bound.assignments)),
                read,
                rewrites,
            );
            let target = (bound.table, bound.leaf_tables, bound.foreign_key_graph);
            return ModifyTable::of_foreign_table(target, change, bound.returning, bound.view_checks);
        }
        let sees_all = sees_all(&bound.table, &bound.foreign_key_graph);
        let sets = SetClause::new(&bound.table, bound.assignments);
        let leaves = TargetLeafTables::new(bound.leaf_tables).with_foreign_role(bound.foreign.as_deref());
        let checks = (&bound.view_checks[..], &bound.policy_checks);
        let mut looked_at =
            columns_read_by_update(&bound.table, &bound.foreign_key_graph, &leaves, &sets, checks);
        bound.returning.collect_input_columns(bound.table.columns.len(), &mut looked_at);
        ModifyTable {
            kind: ModifyKind::Update(
                TargetRows::new(&bound.table, bound.row_source, (!sees_all).then_some(&looked_at), rewrites),
                sets,
            ),
            table: bound.table,
            leaf_tables: leaves,
            foreign_key_graph: bound.foreign_key_graph,
            foreign_key_cache: Default::default(),
            returning: bound.returning.exprs,
            returns_versions: bound.returning.has_versions,
            returns_row_id: false,
            replaced: Vec::new(),
            view_checks: bound.view_checks,
            policy_checks: bound.policy_checks,
        }
    }

    pub fn plan_delete(mut bound: BoundDelete, rewrites: RewriteMode) -> ModifyTable {
        if let Some(relation) = bound.foreign.take_if(|_| bound.table.is_foreign) {
            let read = read_after_change(&bound.returning, &[]);
            let change = ForeignChange::update_or_delete(
                (relation, &bound.foreign_key_graph),
                (bound.row_source, None),
                read,
                rewrites,
            );
            let target = (bound.table, bound.leaf_tables, bound.foreign_key_graph);
            return ModifyTable::of_foreign_table(target, change, bound.returning, Vec::new());
        }
        let sees_all = sees_all(&bound.table, &bound.foreign_key_graph);
        // A deletion leaves the row's index entries to purge, so it needs no keys.
        let mut looked_at = foreign_key_columns(&bound.table, &bound.foreign_key_graph);
        bound.returning.collect_input_columns(bound.table.columns.len(), &mut looked_at);
        ModifyTable {
            kind: ModifyKind::Delete(TargetRows::new(
                &bound.table,
                bound.row_source,
                (!sees_all).then_some(&looked_at),
                rewrites,
            )),
            table: bound.table,
            leaf_tables: TargetLeafTables::new(bound.leaf_tables).with_foreign_role(bound.foreign.as_deref()),
            foreign_key_graph: bound.foreign_key_graph,
            foreign_key_cache: Default::default(),
            returning: bound.returning.exprs,
            returns_versions: bound.returning.has_versions,
            returns_row_id: false,
            replaced: Vec::new(),
            view_checks: Vec::new(),
            policy_checks: RowSecurityChecks::default(),
        }
    }

    fn of_foreign_table(
        (table, leaves, foreign_key_graph): (Arc<TableInfo>, LeafTables, ForeignKeyGraph),
        change: Box<ForeignChange>,
        returning: Returning,
        view_checks: Vec<BoundCheck>,
    ) -> ModifyTable {
        ModifyTable {
            table,
            kind: ModifyKind::Foreign(change),
            leaf_tables: TargetLeafTables::new(leaves),
            foreign_key_graph,
            foreign_key_cache: Default::default(),
            returning: returning.exprs,
            returns_versions: false,
            returns_row_id: false,
            replaced: Vec::new(),
            view_checks,
            policy_checks: RowSecurityChecks::default(),
        }
    }

    pub fn plan_merge(mut bound: BoundMerge, rewrites: RewriteMode) -> ModifyTable {
        let mut returned = Vec::new();
        bound.returning.collect_input_columns(bound.table.columns.len(), &mut returned);
        let view_checks = bound.take_view_checks();
        view_checks.iter().for_each(|check| check.condition.collect_columns(&mut returned));
        let (found, whens) = (bound.row_source, bound.when_clauses);
        let merge = Merge::new(&bound.table, found, whens, bound.source_presence, returned, rewrites);
        ModifyTable {
            table: bound.table,
            kind: ModifyKind::Merge(Box::new(merge)),
            leaf_tables: TargetLeafTables::new(bound.leaf_tables),
            foreign_key_graph: bound.foreign_key_graph,
            foreign_key_cache: Default::default(),
            returning: bound.returning.exprs,
            returns_versions: bound.returning.has_versions,
            returns_row_id: false,
            replaced: Vec::new(),
            view_checks,
            policy_checks: bound.policy_checks,
        }
    }

    /// Adds this statement's plan to the EXPLAIN output.
    pub fn explain(&self, shown: &mut ExplainOutput<'_>) {
        let (verb, rows) = match &self.kind {
            ModifyKind::Insert(source, conflict) => {
                shown.add_modify_table("Insert", &self.table.name, self.place(), source);
                let Some(conflict) = conflict else { return };
                let arbiters = conflict.named_arbiters.iter().flatten();
                let arbiters =
                    arbiters.filter_map(|oid| self.table.indexes.iter().find(|index| index.oid == *oid));
                let (columns, width) = (&self.table.columns, self.table.columns.len().max(1));
                let name = |n: usize| {
                    let row = if n < width { &self.table.name } else { "excluded" };
                    format!("{row}.{}", columns.get(n % width).map_or("", |column| &column.name))
                };
                let condition = conflict.do_update.as_ref().and_then(|(_, condition)| condition.as_ref());
                return shown.add_conflict(
                    conflict.do_update.is_some(),
                    arbiters.map(|index| index.name.clone()).collect(),
                    condition.map(|condition| condition.to_text(&name)),
                );
            }
            ModifyKind::Update(rows, _) => ("Update", rows),
            ModifyKind::Delete(rows) => ("Delete", rows),
            ModifyKind::Merge(merge) => ("Merge", &merge.joined_rows),
            ModifyKind::Foreign(change) => return change.explain(self.place(), shown),
        };
        match rows {
            TargetRows::Scan(scan, _) | TargetRows::Current(scan, ..) => {
                shown.add_modify_table(verb, &self.table.name, self.place(), &Plan::Scan(scan.clone()));
            }
            TargetRows::Joined(plan, ..) => {
                shown.add_modify_table(verb, &self.table.name, self.place(), plan)
            }
        }
    }

    /// Adds the plan that supplies the statement's rows to `shape`.
    pub fn add_to_shape(&self, shape: &mut PlanShape) {
        let rows = match &self.kind {
            ModifyKind::Insert(source, _) => return shape.add(source),
            ModifyKind::Update(rows, _) | ModifyKind::Delete(rows) => rows,
            ModifyKind::Merge(merge) => &merge.joined_rows,
            ModifyKind::Foreign(change) => return change.add_to_shape(shape),
        };
        match rows {
            TargetRows::Scan(scan, _) => shape.add_scan(scan),
            TargetRows::Joined(plan, ..) => shape.add(plan),
            TargetRows::Current(..) => {}
        }
    }

    /// Returns an address that identifies this node in EXPLAIN ANALYZE. It is a field's address, because the struct's own address
    /// may equal that of its child plan.
    pub(super) fn place(&self) -> usize {
        std::ptr::from_ref(&self.table).addr()
    }
}

/// Makes an expression of an INSERT's RETURNING list read the row's `ctid` from `column`, and sets `is_read` if it does.
fn read_row_id(expr: &mut Expr, column: usize, is_read: &mut bool) {
    if matches!(&*expr, Expr::Call(call) if call.function.name == "_ctid_of_new_row") {
        (*expr, *is_read) = (Expr::Column(column), true);
    }
    expr.for_each_child_mut(&mut |child| read_row_id(child, column, is_read));
}

/// Rewrites the RETURNING list of an INSERT for rows updated by ON CONFLICT, whose `xmax` is the locking transaction. Returns an
/// empty list if `xmax` is not used.
fn replaced(returning: &[Expr]) -> Vec<Expr> {
    let is_asked = |part: &Expr| matches!(part, Expr::Call(call) if call.function.name == "_xmax_of_new_row");
    fn replace(expr: &mut Expr) {
        if let Expr::Call(call) = expr
            && call.function.name == "_xmax_of_new_row"
            && let Ok(locker) = sextant_functions::find("_xmin_of_new_row", &[])
        {
            call.function = locker.function;
        }
        expr.for_each_child_mut(&mut replace);
    }
    if !returning.iter().any(|expr| expr.any_subexpr(&mut |part| is_asked(part))) {
        return Vec::new();
    }
    let mut replaced = returning.to_vec();
    replaced.iter_mut().for_each(replace);
    replaced
}
