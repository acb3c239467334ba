//! Binds INSERT, UPDATE and DELETE on views with INSTEAD OF triggers. A query produces the rows that are passed to the triggers.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, PrivilegeSet, Relation, TriggerEventSet, TriggerFiringTime, ViewInfo};
use sextant_parser::ast;
use sextant_parser::ast::FromItem;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::assign::{AssignmentTarget, DmlScope};
use super::insert::InsertSource;
use super::locking::Locks;
use super::privileges::WritePath;
use super::rel::Rel;
use super::returning::Returning;
use super::select::returning_columns;
use super::view::DmlTarget;
use super::{Binder, Scope, Triggers, ValueDomain};
use crate::expr::Expr;

/// A bound statement that INSTEAD OF triggers carry out.
#[derive(Debug)]
pub struct BoundInsteadOfDml {
    pub triggers: Arc<Triggers>,
    pub event: TriggerEventSet,
    /// The columns that an UPDATE assigns.
    pub assigned_columns: Vec<usize>,
    /// Produces the old row and then the new row, each only if the event has one, followed by any joined columns.
    pub row_source: Rel,
    /// RETURNING, over the row that the triggers returned and any joined columns.
    pub returning: Returning,
}

/// A view with INSTEAD OF triggers, those triggers, and the statement's privilege requirements on the view.
type Triggered = (Arc<ViewInfo>, Arc<Triggers>, WritePath);

/// A view whose new rows are passed to INSTEAD OF triggers.
struct TriggerTarget {
    name: String,
    scope: Scope,
    write_path: WritePath,
    columns: Vec<ColumnInfo>,
}

impl AssignmentTarget for TriggerTarget {
    fn name(&self) -> &str {
        &self.name
    }

    fn scope(&self) -> &Scope {
        &self.scope
    }

    fn write_path(&self) -> &WritePath {
        &self.write_path
    }

    fn row_columns(&self) -> &[ColumnInfo] {
        &self.columns
    }

    fn as_updatable_view(&self) -> Option<&DmlTarget> {
        None
    }
}

impl Binder<'_> {
    /// Returns the named view and its triggers, if the view has an INSTEAD OF trigger for `event`. When a
    /// rule action or function body is only being validated, a view that is not updatable is accepted too,
    /// because rules or triggers may handle the write at run time.
    fn instead_of_target(
        &mut self,
        name: &ast::ObjectName,
        event: TriggerEventSet,
    ) -> SqlResult<Option<Triggered>> {
        if !self.catalog_snapshot.has_triggers() && !self.is_stored_action {
            return Ok(None);
        }
        let Some(Relation::View(view)) = self.find_relation(name)? else { return Ok(None) };
        let fires = |triggers: &Arc<Triggers>| {
            triggers.matching_triggers(TriggerFiringTime::Instead, true, event, None).next().is_some()
        };
        let triggers = match self.triggers_of_view(&view)?.filter(fires) {
            Some(triggers) => triggers,
            None if self.is_replaced_by_rules => self.view_triggers(&view, Vec::new())?,
            None if self.is_stored_action
                && self
                    .check_updatable(&view)
                    .is_err_and(|error| error.sqlstate == sqlstate::OBJECT_NOT_IN_STATE) =>
            {
                self.view_triggers(&view, Vec::new())?
            }
            None => return Ok(None),
        };
        self.table_locks.push((view.oid, TableLock::RowExclusive));
        let needs = match event {
            TriggerEventSet::INSERT => PrivilegeSet::INSERT,
            TriggerEventSet::UPDATE => PrivilegeSet::UPDATE,
            _ => PrivilegeSet::DELETE,
        };
        let way = WritePath(vec![(self.use_target(view.oid, needs), None)]);
        Ok(Some((view, triggers, way)))
    }

    /// Binds an INSERT into a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_insert(&mut self, insert: &ast::Insert) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some((view, triggers, way)) = self.instead_of_target(&insert.table, TriggerEventSet::INSERT)?
        else {
            return Ok(None);
        };
        if !self.is_stored_action
            && insert.on_conflict.as_ref().is_some_and(|conflict| conflict.target.is_some())
        {
            let message = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
        }
        let target = self.with_names_for(&insert.table, |binder| {
            binder.trigger_target(&view, insert.alias.as_deref().unwrap_or(insert.table.name()), way)
        })?;
        self.with(insert.with.as_ref(), |binder| {
            let rel = match binder.inserted_rows(insert, &target)? {
                InsertSource::Values(rows) => Rel::Values { rows, width: view.columns.len() },
                InsertSource::Query(rel) => rel,
            };
            let returning = binder.returning_row(&insert.returning, &target.scope)?;
            Ok(Some(BoundInsteadOfDml {
                triggers,
                event: TriggerEventSet::INSERT,
                assigned_columns: Vec::new(),
                row_source: rel,
                returning,
            }))
        })
    }

    /// Binds an UPDATE of a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_update(&mut self, update: &ast::Update) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some((view, triggers, way)) =
            self.instead_of_target(&update.table.name, TriggerEventSet::UPDATE)?
        else {
            return Ok(None);
        };

        let target =
            self.with_names_for(&update.table.name, |binder| binder.trigger_target(&view, "", way))?;
        self.with(update.with.as_ref(), |binder| {
            let (rel, scope) = binder.affected_rows(
                (&update.table, update.alias.as_ref()),
                &update.from,
                update.filter.as_ref(),
            )?;
            let width = view.columns.len();
            let mut row: Vec<Expr> = (0..width).chain(0..scope.columns.len()).map(Expr::Column).collect();
            let dml_scope = DmlScope { scope, extra_columns: Vec::new() };
            let mut assigned_columns = Vec::new();
            for (n, value) in binder.assignments(&update.assignments, &target, &dml_scope)? {
                row[width + n] = value;
                assigned_columns.push(n);
            }
            let rel = Rel::Project(Box::new(rel), row);
            let returning = binder.returning_row(&update.returning, &dml_scope.scope)?;
            Ok(Some(BoundInsteadOfDml {
                triggers,
                event: TriggerEventSet::UPDATE,
                assigned_columns,
                row_source: rel,
                returning,
            }))
        })
    }

    /// Binds a DELETE from a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_delete(&mut self, delete: &ast::Delete) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some((_, triggers, _)) = self.instead_of_target(&delete.table.name, TriggerEventSet::DELETE)?
        else {
            return Ok(None);
        };
        self.with(delete.with.as_ref(), |binder| {
            let (rel, scope) = binder.affected_rows(
                (&delete.table, delete.alias.as_ref()),
                &delete.using,
                delete.filter.as_ref(),
            )?;
            let returning = binder.returning_row(&delete.returning, &scope)?;
            Ok(Some(BoundInsteadOfDml {
                triggers,
                event: TriggerEventSet::DELETE,
                assigned_columns: Vec::new(),
                row_source: rel,
                returning,
            }))
        })
    }

    /// Binds the rows that an UPDATE or DELETE affects. Each has all columns of the view, followed by those of the other relations.
    fn affected_rows(
        &mut self,
        (relation, alias): (&ast::RelationName, Option<&ast::Alias>),
        others: &[FromItem],
        condition: Option<&ast::Expr>,
    ) -> SqlResult<(Rel, Scope)> {
        let view = FromItem::Table { relation: relation.clone(), alias: alias.cloned(), sample: None };
        let (rel, scope) = self.from(
            &[&[view], others].concat(),
            &Locks::none().with_system_columns(self.uses_system_columns),
        )?;
        let Some(condition) = condition else { return Ok((rel, scope)) };
        let outer = std::mem::replace(&mut self.no_aggregate, "aggregate functions are not allowed in WHERE");
        let typed = self.expr(condition, &scope)?;
        self.no_aggregate = outer;
        Ok((Rel::Filter(Box::new(rel), self.condition(typed, "WHERE")?), scope))
    }

    fn trigger_target(
        &self,
        view: &Arc<ViewInfo>,
        alias: &str,
        write_path: WritePath,
    ) -> SqlResult<TriggerTarget> {
        let mut columns = view.columns.clone();
        if let Some(db) = self.db.filter(|_| !self.is_stored_action) {
            // Only the view's query tells the domains of its columns. A separate binder keeps the query's locks and privileges out of
            // the statement.
            let mut binder = Binder::new(db, self.ctx, self.catalog_snapshot.clone(), &[])?;
            binder.describe_only = true;
            let (_, found) = binder.read_view(view, view.name.clone(), &Locks::none())?;
            for (column, found) in columns.iter_mut().zip(found.columns) {
                if let ValueDomain::Of(oid) = found.domain {
                    column.declared = self.catalog_snapshot.type_info(oid).cloned();
                }
            }
        }
        let mut scope = Scope::of_columns(&columns, alias, view.oid);
        self.apply_recorded_column_names(view.oid, &mut scope);
        scope.mark_as_target(write_path.named_target());
        Ok(TriggerTarget { name: view.name.clone(), scope, write_path, columns })
    }

    /// Binds RETURNING over the row that the triggers return, followed by the columns of the other relations.
    fn returning_row(&mut self, items: &[ast::Target], scope: &Scope) -> SqlResult<Returning> {
        if items.is_empty() {
            return Ok(Returning::default());
        }
        let outputs = self.outputs(items, scope)?;
        let columns = returning_columns(&outputs, scope);
        Ok(Returning {
            exprs: outputs.into_iter().map(|output| output.typed.expr).collect(),
            columns,
            has_versions: false,
        })
    }
}
