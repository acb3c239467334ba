//! Binds scans of partitioned tables, and the partitions that writes are routed to.

use std::sync::Arc;

use sextant_catalog::{PartitionColumnMap, Partitions, TableInfo, TriggerFiringTime, is_identity_mapping};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_planner::PartitionRecorder;
use sextant_tables::txn::TableLock;
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::constraints::{PartitionAncestor, PartitionConstraint, RowConstraints};
use super::{Binder, Scope};

/// The leaf tables that store the rows of a statement's target table.
#[derive(Debug)]
pub struct LeafTables {
    pub partitions: Option<Arc<Partitions>>,
    /// The bounds of a partitioned table that is itself a partition.
    pub partition_constraint: Option<PartitionConstraint>,
    /// Each leaf table, with its row constraints and the positions of the target's columns in it. If the only entry is
    /// the parent of `partitions`, the executor binds each table when a row needs it.
    pub tables: Vec<(Arc<TableInfo>, RowConstraints, PartitionColumnMap)>,
}

impl Binder<'_> {
    /// Returns the partitions or child tables whose rows a statement sees, which excludes the temporary tables of other sessions.
    pub(super) fn visible_hierarchy(&self, table: &Arc<TableInfo>) -> Option<Arc<Partitions>> {
        let view = &self.catalog_snapshot;
        view.expand_hierarchy_except(table, &|child| {
            self.ctx.is_others_temporary_schema(view, child.namespace)
        })
    }

    /// Builds a scan of partitions or child tables, using `read` to scan a table. With `marks`, the row ID and the leaf's OID follow the
    /// columns.
    pub(super) fn scan_partitions(
        &mut self,
        of: &Arc<Partitions>,
        lock: TableLock,
        marks: bool,
        read: &dyn Fn(Arc<TableInfo>) -> Rel,
    ) -> Rel {
        let scan = |table: &Arc<TableInfo>, places: &[Option<usize>]| {
            let (rel, own) = (read(table.clone()), table.columns.len());
            if !marks && is_identity_mapping(places, own) {
                return rel;
            }
            let mut exprs: Vec<Expr> =
                places.iter().map(|at| at.map_or(Expr::Const(Datum::Null), Expr::Column)).collect();
            if marks {
                exprs.extend([Expr::Column(own), Expr::Const(Datum::Int8(table.oid.into()))]);
            }
            Rel::Project(Box::new(rel), exprs)
        };
        let root = &of.parent_table;
        let inputs = if of.is_inheritance {
            if !self.describe_only {
                self.table_locks.extend(of.children.iter().map(|child| (child.table.oid, lock)));
            }
            of.children.iter().map(|child| scan(&child.table, &child.column_map)).collect()
        } else {
            if !PartitionRecorder::note_table(root.oid, lock) && !self.describe_only {
                let all = self.catalog_snapshot.table_and_descendants(root.oid);
                self.table_locks.extend(all.into_iter().map(|oid| (oid, lock)));
            }
            vec![scan(root, &(0..root.columns.len()).map(Some).collect::<Vec<_>>())]
        };
        let width = of.parent_table.columns.len() + if marks { 2 } else { 0 };
        Rel::Partitions { of: of.clone(), inputs, width }
    }

    /// Binds the table that a statement writes. Its partitions or child tables are left to [`Binder::bind_hierarchy_member`].
    pub fn bind_target_tables(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<Arc<Partitions>>,
    ) -> SqlResult<LeafTables> {
        if self.db.is_some() && !self.is_stored_action {
            let view = &self.catalog_snapshot;
            let levels = view.partition_ancestors(table.oid).into_iter().filter_map(|oid| view.table(oid));
            for level in levels.filter(|level| level.partitioning.is_some()) {
                level.require_key_privileges(view, Some(self.ctx.role()))?;
            }
        }
        let mut constraints = self.bind_row_constraints(table)?;
        let mut partition_constraint = None;
        if let Some(parts) = &parts {
            partition_constraint = constraints.partition_constraint.take();
            let follows_cte = !self.modifying_ctes.is_empty();
            // No new row is routed to a child table, so only a CTE can run ahead of its constraints.
            let has_stateful_checks =
                (follows_cte || !parts.is_inheritance) && self.has_stateful_checks(parts)?;
            self.observes_modifying_ctes |= follows_cte && has_stateful_checks
                || parts
                    .row_triggers()
                    .iter()
                    .any(|one| one.time == TriggerFiringTime::Before || one.condition.is_some());
            // The plan keeps every binding of a partition, so it must not outlive them.
            parts.record_linked_tables(&self.catalog_snapshot);
        }
        let own = (0..table.columns.len()).map(Some).collect();
        Ok(LeafTables {
            partitions: parts,
            partition_constraint,
            tables: vec![(table.clone(), constraints, own)],
        })
    }

    /// Computes [`Partitions::has_stateful_checks`] once for each hierarchy, without locks or privileges. Any routine counts,
    /// because replacing it does not renew the hierarchy.
    fn has_stateful_checks(&self, parts: &Partitions) -> SqlResult<bool> {
        let known = parts.has_stateful_checks();
        let (None, Some(db)) = (known, self.db) else { return Ok(known.unwrap_or(true)) };
        let is_stateful = |check: Expr| {
            check.uses_session_state() || check.any_subexpr(&mut |part| matches!(part, Expr::Routine(_)))
        };
        let is_inherited =
            |name: &str| parts.parent_table.checks.iter().any(|check| !check.alone && check.name == name);
        let mut binder = Binder::new(db, self.ctx, self.catalog_snapshot.clone(), &[])?;
        let has_any = parts.leaves().iter().any(|leaf| {
            let mut own = leaf.checks.iter().filter(|check| !is_inherited(&check.name));
            own.any(|check| binder.bind_stored_check(leaf, check).ok().is_none_or(is_stateful))
        });
        parts.record_stateful_checks(has_any);
        Ok(has_any)
    }

    /// Binds a partition or child table of `target` for writing. The constraints lack the bounds, which a routed row satisfies.
    pub fn bind_hierarchy_member(
        &mut self,
        target: &TableInfo,
        oid: u32,
    ) -> SqlResult<(Arc<TableInfo>, RowConstraints, PartitionColumnMap)> {
        // The lock on the target stops other sessions, but not a routine that the statement calls.
        let altered = || {
            let message = format!(
                "cannot change \"{}\" because it is being used by active queries in this session",
                target.name
            );
            SqlError::new(sqlstate::OBJECT_IN_USE, message)
        };
        let table = self.catalog_snapshot.table(oid).cloned().ok_or_else(altered)?;
        let places = target.column_map_to(&table);
        if !target
            .live_columns()
            .all(|(n, column)| places[n].is_some_and(|at| table.columns[at].ty.oid == column.ty.oid))
        {
            return Err(altered());
        }
        if table.partitioning.is_some() {
            table.require_key_privileges(&self.catalog_snapshot, Some(self.ctx.role()))?;
            return Ok((table, RowConstraints::default(), places));
        }
        let constraints = self.rules_without_bound(&table)?;
        Ok((table, constraints, places))
    }

    /// Binds and locks all leaf tables that a write may modify.
    #[deprecated(since = "0.4.0", note = "use `bind_target_tables`")]
    pub fn bind_leaf_tables(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<Arc<Partitions>>,
    ) -> SqlResult<LeafTables> {
        let mut bound = self.bind_target_tables(table, parts.clone())?;
        if let Some(parts) = parts {
            let all = self.catalog_snapshot.table_and_descendants(table.oid);
            self.table_locks.extend(all.into_iter().map(|oid| (oid, TableLock::RowExclusive)));
            bound.tables.clear();
            for (leaf, _) in parts.leaf_partitions() {
                bound.tables.push(self.bind_hierarchy_member(table, leaf.oid)?);
            }
        }
        Ok(bound)
    }

    /// Evaluates one value of a partition bound, unless it calls a function that runs statements.
    #[deprecated(since = "0.4.0", note = "use `bind_partition_bound_value`")]
    pub fn eval_partition_bound_value(&mut self, value: &ast::Expr, ty: SqlType) -> SqlResult<Datum> {
        let bound = self.bind_partition_bound_value(value, ty)?;
        Ok(bound.eval(&[], &self.eval_cx())?.into_owned())
    }

    /// Binds one value of a partition bound.
    pub fn bind_partition_bound_value(
        &mut self,
        value: &ast::Expr,
        ty: SqlType,
    ) -> SqlResult<sextant_expr::Expr> {
        let subqueries = self.subqueries.len();
        let typed = self.expr(value, &Scope::default())?;
        self.reject_subqueries_and_params(subqueries, &typed.expr, "partition bound")?;
        let typed = self.coerce(typed, ty, Context::Assignment)?;
        self.require_calls(&typed.expr)?;
        Ok(typed.expr)
    }
}

impl RowConstraints {
    /// Whether a row satisfies the table's partition constraint. Always true if the table is not a partition.
    pub fn satisfies_partition_bounds(&self, row: &[Datum]) -> SqlResult<bool> {
        self.partition_constraint.as_ref().map_or(Ok(true), |membership| membership.is_satisfied_by(row))
    }

    /// Returns the topmost partitioned ancestor for which `counts` returns true.
    pub fn topmost_ancestor(&self, counts: impl Fn(&TableInfo) -> bool) -> Option<&PartitionAncestor> {
        let PartitionConstraint(levels) = self.partition_constraint.as_ref()?;
        levels.iter().rfind(|level| counts(&level.0.parent_table))
    }

    /// Routes a row to a leaf partition, starting at the topmost ancestor for which `counts` returns true. Returns the leaf's OID
    /// and the row in the leaf's column order.
    pub fn route_from_ancestor(
        &self,
        row: &[Datum],
        counts: impl Fn(&TableInfo) -> bool,
    ) -> SqlResult<Option<(u32, Vec<Datum>)>> {
        let Some((top, _, places)) = self.topmost_ancestor(counts) else { return Ok(None) };
        let shared = above(places, row);
        let leaf = top.leaf_for_row(&shared)?;
        let columns = top.parent_table.column_map_to(leaf);
        let mut own = vec![Datum::Null; leaf.columns.len()];
        for (value, at) in shared.into_iter().zip(columns.iter()) {
            if let Some(at) = at {
                own[*at] = value;
            }
        }
        Ok(Some((leaf.oid, own)))
    }
}

impl PartitionConstraint {
    /// Whether a row is within the partition bounds at every level.
    pub fn is_satisfied_by(&self, row: &[Datum]) -> SqlResult<bool> {
        for (partitions, own, places) in &self.0 {
            let (part, _) = partitions.route_row(&above(places, row))?;
            if part.is_none_or(|part| part.table.oid != *own) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Converts a partition's row to the column order of an ancestor.
fn above(places: &[Option<usize>], row: &[Datum]) -> Vec<Datum> {
    places.iter().map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect()
}
