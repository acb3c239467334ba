//! Binds INSERT, UPDATE and DELETE on views with INSTEAD OF triggers, and on updatable views above them. A query produces the rows
//! that are passed to the triggers.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Relation, TriggerEventSet, ViewInfo};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_parser::ast::FromItem;
use sextant_session::ValueDomain;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::assign::{AssignmentTarget, DmlScope};
use super::insert::InsertSource;
use super::locking::Locks;
use super::privileges::WritePath;
use super::returning::Returning;
use super::select::result_columns;
use super::view::DmlKind;
use super::view_stack::ViewStack;
use super::{Binder, BoundCheck, Scope, Triggers};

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
    /// The WITH CHECK OPTION conditions of the views above, over the row that the triggers returned.
    pub view_checks: Vec<BoundCheck>,
}

/// The target of a statement that INSTEAD OF triggers carry out.
struct Triggered {
    /// The view that the statement names.
    named: Arc<ViewInfo>,
    triggers: Arc<Triggers>,
    way: WritePath,
    /// The views down to the one with the triggers, if that is not the named one.
    through: Option<ViewStack>,
}

impl Triggered {
    fn bound(
        self,
        event: TriggerEventSet,
        (row_source, assigned_columns): (Rel, Vec<usize>),
        returning: Returning,
    ) -> BoundInsteadOfDml {
        let view_checks =
            self.through.filter(|_| event != TriggerEventSet::DELETE).map(|through| through.checks);
        let (triggers, view_checks) = (self.triggers, view_checks.unwrap_or_default());
        BoundInsteadOfDml { triggers, event, assigned_columns, row_source, returning, view_checks }
    }
}

/// A view whose new rows are passed to INSTEAD OF triggers.
struct TriggerTarget<'t> {
    of: &'t Triggered,
    scope: Scope,
    columns: Vec<ColumnInfo>,
}

impl AssignmentTarget for TriggerTarget<'_> {
    fn name(&self) -> &str {
        &self.of.named.name
    }

    fn scope(&self) -> &Scope {
        &self.scope
    }

    fn write_path(&self) -> &WritePath {
        &self.of.way
    }

    fn row_columns(&self) -> &[ColumnInfo] {
        &self.columns
    }

    fn as_updatable_view(&self) -> Option<&ViewStack> {
        self.of.through.as_ref()
    }
}

impl Binder<'_> {
    /// Returns the named view and its triggers, if it or a view below it has an INSTEAD OF trigger for `event`. When a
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
        let verb = DmlKind::from(event);
        let triggers = match self.triggers_of_view(&view, event)? {
            Some(triggers) => triggers,
            None if self.is_replaced_by_rules => self.view_triggers(&view, Vec::new())?,
            None if self.is_stored_action
                && self
                    .check_updatable(&view)
                    .is_err_and(|error| error.sqlstate == sqlstate::OBJECT_NOT_IN_STATE) =>
            {
                self.view_triggers(&view, Vec::new())?
            }
            None if self.is_stored_action => return Ok(None),
            None => {
                let last = self.relations_written(Relation::View(view.clone()), event)?.pop();
                let Some(Relation::View(last)) = last else { return Ok(None) };
                let Some(triggers) = self.triggers_of_view(&last, event)? else { return Ok(None) };
                let (through, way) = self.unfold_target(&view, (verb, verb.needs()), Some(last.oid))?;
                return Ok(Some(Triggered { named: view, triggers, way, through: Some(through) }));
            }
        };
        self.table_locks.push((view.oid, TableLock::RowExclusive));
        let way = WritePath(vec![(self.use_target(view.oid, verb.needs()), None)]);
        Ok(Some(Triggered { named: view, triggers, way, through: None }))
    }

    /// Binds an INSERT into a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_insert(&mut self, insert: &ast::Insert) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some(triggered) = self.instead_of_target(&insert.table, TriggerEventSet::INSERT)? else {
            return Ok(None);
        };
        if !self.is_stored_action
            && insert.on_conflict.as_ref().is_some_and(|conflict| conflict.target.is_some())
        {
            let message = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
        }
        let target = self.trigger_target(&triggered, &insert.table, insert.alias.as_deref())?;
        let (rel, returning) = self.with(insert.with.as_ref(), |binder| {
            let rel = match binder.inserted_rows(insert, &target)? {
                InsertSource::Values(rows) => Rel::Values { rows, width: target.columns.len() },
                InsertSource::Query(rel) => rel,
            };
            let dml_scope = DmlScope { scope: target.scope.clone(), extra_columns: Vec::new() };
            Ok((rel, binder.returning_row(&insert.returning, &target, &dml_scope)?))
        })?;
        Ok(Some(triggered.bound(TriggerEventSet::INSERT, (rel, Vec::new()), returning)))
    }

    /// Binds an UPDATE of a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_update(&mut self, update: &ast::Update) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some(triggered) = self.instead_of_target(&update.table.name, TriggerEventSet::UPDATE)? else {
            return Ok(None);
        };
        let alias = update.alias.as_ref();
        let target = self.trigger_target(&triggered, &update.table.name, alias.map(|alias| &*alias.name))?;
        let (rows, returning) = self.with(update.with.as_ref(), |binder| {
            let (rel, dml_scope) = binder.affected_rows(
                &target,
                (&update.table, alias),
                &update.from,
                update.filter.as_ref(),
            )?;
            let width = target.columns.len();
            let mut row: Vec<Expr> = (0..width).chain(0..rel.width()).map(Expr::Column).collect();
            let mut assigned_columns = Vec::new();
            for (n, value) in binder.assignments(&update.assignments, &target, &dml_scope)? {
                row[width + n] = value;
                assigned_columns.push(n);
            }
            let returning = binder.returning_row(&update.returning, &target, &dml_scope)?;
            Ok(((Rel::Project(Box::new(rel), row), assigned_columns), returning))
        })?;
        Ok(Some(triggered.bound(TriggerEventSet::UPDATE, rows, returning)))
    }

    /// Binds a DELETE from a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_delete(&mut self, delete: &ast::Delete) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some(triggered) = self.instead_of_target(&delete.table.name, TriggerEventSet::DELETE)? else {
            return Ok(None);
        };
        let alias = delete.alias.as_ref();
        let target = self.trigger_target(&triggered, &delete.table.name, alias.map(|alias| &*alias.name))?;
        let (rel, returning) = self.with(delete.with.as_ref(), |binder| {
            let (rel, dml_scope) = binder.affected_rows(
                &target,
                (&delete.table, alias),
                &delete.using,
                delete.filter.as_ref(),
            )?;
            Ok((rel, binder.returning_row(&delete.returning, &target, &dml_scope)?))
        })?;
        Ok(Some(triggered.bound(TriggerEventSet::DELETE, (rel, Vec::new()), returning)))
    }

    /// Binds the rows that an UPDATE or DELETE affects. Each has all columns of the view with the triggers, followed by those of the
    /// other relations.
    fn affected_rows(
        &mut self,
        target: &TriggerTarget<'_>,
        (relation, alias): (&ast::RelationName, Option<&ast::Alias>),
        others: &[FromItem],
        condition: Option<&ast::Expr>,
    ) -> SqlResult<(Rel, DmlScope)> {
        let locks = Locks::none().with_system_columns(self.uses_system_columns);
        let (rel, dml_scope) = match &target.of.through {
            None => {
                let view =
                    FromItem::Table { relation: relation.clone(), alias: alias.cloned(), sample: None };
                let (rel, scope) = self.from(&[&[view], others].concat(), &locks)?;
                (rel, DmlScope { scope, extra_columns: Vec::new() })
            }
            Some(through) => {
                let mut rows = (self.base_rows(through)?, target.scope.clone());
                if !others.is_empty() {
                    rows = super::from::cross(rows, self.from(others, &locks)?, Vec::new())?;
                }
                let extra_columns = (target.columns.len()..rows.0.width()).map(Expr::Column).collect();
                (rows.0, DmlScope { scope: rows.1, extra_columns })
            }
        };
        let Some(condition) = condition else { return Ok((rel, dml_scope)) };
        let outer = std::mem::replace(&mut self.no_aggregate, "aggregate functions are not allowed in WHERE");
        let typed = self.expr(condition, &dml_scope.scope)?;
        self.no_aggregate = outer;
        let condition = dml_scope.to_runtime_row(target, self.condition(typed, "WHERE")?);
        Ok((Rel::Filter(Box::new(rel), condition), dml_scope))
    }

    fn trigger_target<'t>(
        &mut self,
        of: &'t Triggered,
        name: &ast::ObjectName,
        alias: Option<&str>,
    ) -> SqlResult<TriggerTarget<'t>> {
        let view = match of.through.as_ref().map(|through| &through.base) {
            Some(Relation::View(base)) => base,
            _ => &of.named,
        };
        let mut columns = view.columns.clone();
        if let Some(db) = self.db.filter(|_| !self.is_stored_action) {
            // Only its query tells the domains of an old view. A separate binder keeps the query's locks and
            // privileges out of the statement.
            let mut binder = Binder::new(db, self.ctx, self.catalog_snapshot.clone(), &[])?;
            binder.describe_only = true;
            let (_, found) = binder.read_view(view, view.name.clone(), &Locks::none())?;
            for (column, found) in columns.iter_mut().zip(found.columns) {
                if let ValueDomain::Of(oid) = found.domain {
                    column.declared = self.catalog_snapshot.type_info(oid).cloned();
                }
            }
        }
        let shown = if of.through.is_some() { &of.named.columns } else { &columns };
        let mut scope = Scope::of_columns(shown, alias.unwrap_or(name.name()), of.named.oid);
        self.with_names_for(name, |binder| binder.apply_recorded_column_names(of.named.oid, &mut scope));
        scope.mark_as_target(of.way.named_target());
        Ok(TriggerTarget { of, scope, columns })
    }

    /// Binds RETURNING over the row that the triggers return, followed by the columns of the other relations.
    fn returning_row(
        &mut self,
        items: &[ast::Target],
        target: &TriggerTarget<'_>,
        dml_scope: &DmlScope,
    ) -> SqlResult<Returning> {
        if items.is_empty() {
            return Ok(Returning::default());
        }
        let outputs = self.outputs(items, &dml_scope.scope)?;
        let columns = result_columns(&outputs, &dml_scope.scope);
        self.result_domains = outputs.iter().map(|output| output.typed.domain).collect();
        Ok(Returning {
            exprs: outputs
                .into_iter()
                .map(|output| dml_scope.to_runtime_row(target, output.typed.expr))
                .collect(),
            columns,
            has_versions: false,
        })
    }
}
