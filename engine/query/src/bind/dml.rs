//! Binds UPDATE and DELETE.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, TableInfo, TriggerEventSet};
use sextant_expr::Expr;
use sextant_expr::foreign::{ForeignRelation, ForeignScan};
use sextant_expr::rel::{JoinKind, Rel};
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, FromItem};
use sextant_planner::{PartitionRecorder, SemiJoinRecheck};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::assign::DmlScope;
use super::foreign_keys::ForeignKeyGraph;
use super::from::joined;
use super::locking::{Locks, id_column, table_column};
use super::partition::LeafTables;
use super::returning::Returning;
use super::row_filter::RowFilter;
use super::view::{DmlKind, DmlTarget};
use super::volatile_conditions::factor_volatile_or;
use super::write_guards::{Write, WriteGuards};
use super::{Binder, BoundCheck, RowSecurityChecks, Scope, TypedExpr, undefined_column};

/// How a data-modifying statement finds its target rows.
#[derive(Debug)]
pub enum TargetRowSource {
    /// By scanning only the target table.
    SingleTable {
        alias: String,
        filter: Option<Expr>,
        semi_joins: SemiJoinRecheck,
        /// Whether a policy or a security barrier view hides rows.
        has_hidden_rows: bool,
    },
    /// WHERE CURRENT OF: the cursor's current row, if it passes `filter`.
    CurrentOf { cursor: String, alias: String, filter: Option<Expr> },
    /// By a query that returns the target's columns, the row ID, and then the columns of other relations. `condition` is over all
    /// of these. If `divided` is set, the OID of the partition or child table follows the row ID.
    Joined { rel: Rel, condition: Option<Expr>, semi_joins: SemiJoinRecheck, divided: bool },
}

#[derive(Debug)]
pub struct BoundUpdate {
    pub table: Arc<TableInfo>,
    /// The target if it is a foreign table, or else one of its foreign partitions, whose role applies to all.
    pub foreign: Option<Arc<ForeignRelation>>,
    pub leaf_tables: LeafTables,
    pub foreign_key_graph: ForeignKeyGraph,
    pub row_source: TargetRowSource,
    /// Each assigned column and its new value, as an expression over the old row and any joined columns.
    pub assignments: Vec<(usize, Expr)>,
    pub returning: Returning,
    /// The WITH CHECK OPTION conditions of the views that the statement writes through.
    pub view_checks: Vec<BoundCheck>,
    pub policy_checks: RowSecurityChecks,
}

#[derive(Debug)]
pub struct BoundDelete {
    pub table: Arc<TableInfo>,
    /// The target if it is a foreign table, or else one of its foreign partitions, whose role applies to all.
    pub foreign: Option<Arc<ForeignRelation>>,
    pub leaf_tables: LeafTables,
    pub foreign_key_graph: ForeignKeyGraph,
    pub row_source: TargetRowSource,
    pub returning: Returning,
}

/// The bound WHERE clause of an UPDATE or DELETE.
enum RowSelection {
    /// WHERE CURRENT OF the named cursor.
    Current(String),
    /// An ordinary condition, or none.
    Rows(Option<Expr>),
}

/// A column value in VALUES or SET: an expression or DEFAULT.
pub(super) enum ValueOrDefault {
    Default,
    Value(TypedExpr),
}

impl Binder<'_> {
    pub fn bind_update(&mut self, update: &ast::Update) -> SqlResult<BoundUpdate> {
        self.with(update.with.as_ref(), |binder| {
            let alias = update.alias.as_ref().map(|alias| alias.name.as_str());
            let mut target = binder.target(&update.table.name, alias, DmlKind::Update)?;
            target.apply_only(update.table.only);
            binder.uses_system_columns |= target.uses_system_columns();
            let (dml_scope, others) = binder.bind_extra_relations(&target, &update.from)?;
            let sets = binder.assignments(&update.assignments, &target, &dml_scope)?;
            let wanted = binder.wanted(update.filter.as_ref(), &target, &dml_scope, &others)?;
            let returning =
                binder.returning((&update.returning_names, &update.returning), &target, &dml_scope, false)?;
            let WriteGuards { row_filter, policy_checks, view_checks } =
                binder.guard_write(&target, Write::Update)?;
            let found = binder.found(wanted, (&target, &row_filter), others)?;
            let leaves = binder.bind_target_tables(&target.table, target.parts.clone())?;
            let foreign_key_graph = binder.foreign_key_graph(&target.table, None)?;
            let (foreign, table) = (target.foreign_target(&returning)?, target.table);
            binder.reject_bypass(&update.table.name, TriggerEventSet::UPDATE)?;
            Ok(BoundUpdate {
                table,
                foreign,
                leaf_tables: leaves,
                foreign_key_graph,
                row_source: found,
                assignments: sets,
                returning,
                view_checks,
                policy_checks,
            })
        })
    }

    pub fn bind_delete(&mut self, delete: &ast::Delete) -> SqlResult<BoundDelete> {
        self.with(delete.with.as_ref(), |binder| {
            let alias = delete.alias.as_ref().map(|alias| alias.name.as_str());
            let mut target = binder.target(&delete.table.name, alias, DmlKind::Delete)?;
            target.apply_only(delete.table.only);
            binder.uses_system_columns |= target.uses_system_columns();
            let (dml_scope, others) = binder.bind_extra_relations(&target, &delete.using)?;
            let wanted = binder.wanted(delete.filter.as_ref(), &target, &dml_scope, &others)?;
            let returning =
                binder.returning((&delete.returning_names, &delete.returning), &target, &dml_scope, false)?;
            let row_filter = binder.guard_write(&target, Write::Delete)?.row_filter;
            let found = binder.found(wanted, (&target, &row_filter), others)?;
            let leaves = binder.bind_target_tables(&target.table, target.parts.clone())?;
            let foreign_key_graph = binder.foreign_key_graph(&target.table, None)?;
            binder.reject_bypass(&delete.table.name, TriggerEventSet::DELETE)?;
            Ok(BoundDelete {
                foreign: target.foreign_target(&returning)?,
                table: target.table,
                leaf_tables: leaves,
                foreign_key_graph,
                row_source: found,
                returning,
            })
        })
    }

    /// Binds the additional relations of UPDATE ... FROM or DELETE ... USING.
    fn bind_extra_relations(
        &mut self,
        target: &DmlTarget,
        from: &[FromItem],
    ) -> SqlResult<(DmlScope, Option<Rel>)> {
        let (mut dml_scope, others) = match from.is_empty() {
            true => (DmlScope::for_target(target), None),
            false => {
                let (rel, others) =
                    self.from(from, &Locks::none().with_system_columns(self.uses_system_columns))?;
                (target.joined_with(others)?, Some(rel))
            }
        };
        self.add_target_row_id(target, &mut dml_scope);
        Ok((dml_scope, others))
    }

    /// Adds the hidden columns that the target's system columns need, if the statement may use them.
    pub(super) fn add_target_row_id(&self, target: &DmlTarget, dml_scope: &mut DmlScope) {
        if self.uses_system_columns && !target.is_view() {
            let alias = target.scope.columns.first().map_or("", |column| &column.table_alias);
            let width = target.table.columns.len();
            dml_scope.scope.columns.push(id_column(&target.table, alias));
            dml_scope.extra_columns.push(Expr::Column(width));
            if target.parts.is_some() {
                dml_scope.scope.columns.push(table_column(&target.table, alias));
                dml_scope.extra_columns.push(Expr::Column(width + 1));
            }
        }
    }

    fn wanted(
        &mut self,
        condition: Option<&ast::Expr>,
        target: &DmlTarget,
        dml_scope: &DmlScope,
        others: &Option<Rel>,
    ) -> SqlResult<RowSelection> {
        if let Some(ast::Expr { kind: ExprKind::CurrentOf(cursor), .. }) = condition {
            if others.is_some() {
                return Err(SqlError::unsupported("WHERE CURRENT OF with a join"));
            }
            return Ok(RowSelection::Current(cursor.clone()));
        }
        // The scan is bound after the condition, whose subqueries may fix its key.
        if target.table.partitioning.is_some() {
            PartitionRecorder::note_table(target.table.oid, TableLock::RowExclusive);
        }
        Ok(RowSelection::Rows(
            self.filter(condition, &dml_scope.scope)?.map(|own| dml_scope.to_runtime_row(target, own)),
        ))
    }

    fn found(
        &mut self,
        wanted: RowSelection,
        (target, row_filter): (&DmlTarget, &RowFilter),
        others: Option<Rel>,
    ) -> SqlResult<TargetRowSource> {
        let own = match wanted {
            RowSelection::Current(_) if target.table.is_foreign => {
                return Err(super::foreign_table::unsupported_for("WHERE CURRENT OF", &target.table));
            }
            RowSelection::Current(cursor) => {
                let (alias, mut filter) =
                    (target.alias.clone(), row_filter.levels_and(row_filter.unprotected_and(None)));
                if target.only && target.parts.is_some() {
                    filter = Some(Expr::Const(Datum::Bool(false)));
                }
                return Ok(TargetRowSource::CurrentOf { cursor, alias, filter });
            }
            RowSelection::Rows(own) => own,
        };
        let wanted = row_filter.unprotected_and(own);
        let (filter, has_hidden_rows) = (row_filter.levels_and(wanted.clone()), row_filter.hides_rows());
        let mut semi_joins = SemiJoinRecheck::default();
        let rechecked = semi_joins.add(wanted.clone(), &mut |column| column);
        let is_plain = target.parts.is_none()
            && !(target.table.is_foreign && has_hidden_rows)
            && row_filter.fits_one_scan(wanted.as_ref());
        let rel = match others {
            None if is_plain
                && !self.uses_system_columns
                && !filter.as_ref().is_some_and(|filter| filter.is_costly() || filter.has_side_effects()) =>
            {
                let alias = target.alias.clone();
                return Ok(TargetRowSource::SingleTable { alias, filter, semi_joins, has_hidden_rows });
            }
            None => match wanted {
                Some(filter) => Rel::Filter(Box::new(self.rows_to_change(target, row_filter)), filter),
                None => self.rows_to_change(target, row_filter),
            },
            Some(others) => {
                let (left, right) = (Box::new(self.rows_to_change(target, row_filter)), Box::new(others));
                Rel::Join { kind: JoinKind::Inner, left, right, on: wanted }
            }
        };
        let condition = row_filter.levels_and(rechecked);
        Ok(TargetRowSource::Joined { rel, condition, semi_joins, divided: target.parts.is_some() })
    }

    /// Returns the target rows that the statement may modify, after row-level security and security barriers.
    pub(super) fn rows_to_change(&mut self, target: &DmlTarget, row_filter: &RowFilter) -> Rel {
        let mut rows = self.with_ids(target);
        if row_filter.hides_rows() {
            rows.mark_hidden_rows();
        }
        row_filter.above_scan(rows)
    }

    /// Returns a scan of the target that includes each row's ID and, for a partitioned table, its partition.
    fn with_ids(&mut self, target: &DmlTarget) -> Rel {
        let mut foreign =
            target.foreign.iter().map(|one| ForeignScan::of_target(one.clone(), target.alias.clone()));
        if target.table.is_foreign
            && let Some(scan) = foreign.next()
        {
            return scan.into_rel();
        }
        let may_read_ctid = self.uses_system_columns;
        let read = |table: Arc<TableInfo>| {
            let table = if may_read_ctid { table.with_ctids() } else { table };
            Rel::Table { table, alias: target.alias.clone(), locking: None, with_id: true }
        };
        match &target.parts {
            Some(_) if target.only => Rel::Values { rows: Vec::new(), width: target.table.columns.len() + 2 },
            Some(partitions) => {
                let local = self.scan_partitions(partitions, TableLock::RowExclusive, true, &read);
                self.with_foreign_partitions(local, TableLock::RowExclusive, foreign)
            }
            None => read(target.table.clone()),
        }
    }

    pub(super) fn filter(&mut self, condition: Option<&ast::Expr>, scope: &Scope) -> SqlResult<Option<Expr>> {
        let Some(condition) = condition else { return Ok(None) };
        let first = self.subqueries.len();
        let typed = self.expr(condition, scope)?;
        let condition = self.where_condition(typed)?;
        let condition = self.with_fixed_keys(condition, first);
        Ok(Some(self.with_parameter_values(condition)))
    }

    pub(super) fn where_condition(&mut self, typed: super::TypedExpr) -> SqlResult<Expr> {
        let condition = factor_volatile_or(self.condition(typed, "WHERE")?);
        if self.may_be_stopped() && !self.is_conditional && self.recorder.is_none() && self.notes.is_none() {
            self.evaluate_constant_arithmetic(&condition)?;
        }
        Ok(condition)
    }

    /// Raises the error of arithmetic on constants that a condition always evaluates, even if no row reaches it.
    fn evaluate_constant_arithmetic(&self, expr: &Expr) -> SqlResult<()> {
        match expr {
            Expr::Binary(_, sides) if matches!(**sides, (Expr::Const(_), Expr::Const(_))) => {
                expr.eval(&[], &self.eval_cx()).map(drop)
            }
            Expr::Binary(_, sides) | Expr::Compare(_, _, sides) => {
                [&sides.0, &sides.1].into_iter().try_for_each(|side| self.evaluate_constant_arithmetic(side))
            }
            // A constant operand may decide the result before the others are evaluated.
            Expr::And(parts) => {
                let reached = parts.iter().position(Expr::is_runtime_constant).map_or(parts.len(), |n| n + 1);
                parts[..reached].iter().try_for_each(|part| self.evaluate_constant_arithmetic(part))
            }
            _ => Ok(()),
        }
    }
}

impl DmlTarget {
    /// Returns the scope of a statement whose run-time row holds the target's columns, the row's location, and then the columns of
    /// `others`.
    pub(super) fn joined_with(&self, others: Scope) -> SqlResult<DmlScope> {
        let first = self.table.columns.len() + if self.parts.is_some() { 2 } else { 1 };
        let behind = (0..others.columns.len()).map(|n| Expr::Column(first + n)).collect();
        Ok(DmlScope { scope: joined(self.scope.clone(), others)?, extra_columns: behind })
    }
}

pub(super) fn undefined_column_in(column: &str, table: &str) -> SqlError {
    let message = format!("column \"{column}\" of relation \"{table}\" does not exist");
    SqlError::new(undefined_column(column).sqlstate, message)
}

/// Rejects an explicit value for a generated column or a GENERATED ALWAYS identity column.
pub(super) fn reject_generated_always(column: &ColumnInfo, message: fn(&str) -> String) -> SqlResult<()> {
    let name = &column.name;
    let why = if column.generated {
        format!("Column \"{name}\" is a generated column.")
    } else if column.identity == Some('a') {
        format!("Column \"{name}\" is an identity column defined as GENERATED ALWAYS.")
    } else {
        return Ok(());
    };
    Err(SqlError::new(sqlstate::GENERATED_ALWAYS, message(name)).detail(why))
}
