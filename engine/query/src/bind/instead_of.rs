//! Binds INSERT, UPDATE and DELETE on views with INSTEAD OF triggers. A query produces the rows that are passed to the triggers.

use std::sync::Arc;

use sextant_catalog::{PrivilegeSet, Relation, TriggerEventSet, TriggerFiringTime, ViewInfo, stored_expr};
use sextant_parser::ast;
use sextant_parser::ast::{Assignment, ExprKind, FromItem, Literal, QueryBody};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::dml::{Returning, ValueOrDefault, undefined_column_in};

use super::locking::Locks;
use super::privileges::WritePath;
use super::rel::Rel;
use super::select::returning_columns;
use super::{Binder, BoundQuery, Scope, Triggers, TypedExpr};
use crate::expr::Expr;

/// A bound statement that INSTEAD OF triggers carry out.
#[derive(Debug)]
pub struct BoundInsteadOfDml {
    pub triggers: Arc<Triggers>,
    pub event: TriggerEventSet,
    /// The columns that an UPDATE assigns.
    pub assigned_columns: Vec<usize>,
    /// Produces the old row and then the new row, each only if the event has one, followed by any joined columns.
    pub rel: Rel,
    /// RETURNING, over the row that the triggers returned and any joined columns.
    pub returning: Returning,
}

/// A view with INSTEAD OF triggers, those triggers, and the statement's privilege requirements on the view.
type Triggered = (Arc<ViewInfo>, Arc<Triggers>, WritePath);

impl Binder<'_> {
    /// Returns the named view and its triggers, if the view has an INSTEAD OF trigger for `event`. A rule action or function body that is
    /// only analyzed may also write to a view that is not updatable, because that view may have or get rules and triggers.
    fn instead_of_target(
        &mut self,
        name: &ast::ObjectName,
        event: TriggerEventSet,
    ) -> SqlResult<Option<Triggered>> {
        if !self.view.has_triggers() && !self.is_stored_action {
            return Ok(None);
        }
        let Some(Relation::View(view)) = self.find_relation(name)? else { return Ok(None) };
        let fires = |triggers: &Arc<Triggers>| {
            triggers.matching_triggers(TriggerFiringTime::Instead, true, event, None).next().is_some()
        };
        let triggers = match self.triggers_of_view(&view)?.filter(fires) {
            Some(triggers) => triggers,
            None if self.is_stored_action
                && self
                    .check_updatable(&view)
                    .is_err_and(|error| error.sqlstate == sqlstate::OBJECT_NOT_IN_STATE) =>
            {
                self.view_triggers(&view, Vec::new())?
            }
            None => return Ok(None),
        };
        self.tables.push((view.oid, TableLock::RowExclusive));
        let needs = match event {
            TriggerEventSet::INSERT => PrivilegeSet::INSERT,
            TriggerEventSet::UPDATE => PrivilegeSet::UPDATE,
            _ => PrivilegeSet::DELETE,
        };
        let way = WritePath(vec![(self.use_relation(view.oid, needs), None)]);
        Ok(Some((view, triggers, way)))
    }

    /// Binds an INSERT into a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_insert(&mut self, insert: &ast::Insert) -> SqlResult<Option<BoundInsteadOfDml>> {
        let Some((view, triggers, way)) = self.instead_of_target(&insert.table, TriggerEventSet::INSERT)?
        else {
            return Ok(None);
        };
        if insert.columns.iter().any(|column| !column.path.is_empty()) {
            return Err(partial_assignment_error());
        }
        self.with(insert.with.as_ref(), |binder| {
            let defaults = view.columns.iter().map(|column| binder.bind_column_default(column));
            let (mut row, mut rel) = (defaults.collect::<SqlResult<Vec<Expr>>>()?, Rel::SingleRow);
            if let Some(source) = &insert.source {
                let places: Vec<usize> = match insert.columns.is_empty() {
                    true => (0..view.columns.len()).collect(),
                    false => {
                        let place = |column: &ast::ColumnTarget| binder.view_column(&view, &column.name);
                        insert.columns.iter().map(place).collect::<SqlResult<_>>()?
                    }
                };
                let source = with_defaults(source, &view, &places)?;
                let bound: BoundQuery = binder.query(&source)?;
                if bound.columns.len() > places.len() {
                    return Err(SqlError::syntax("INSERT has more expressions than target columns"));
                }
                if bound.columns.len() < places.len() && !insert.columns.is_empty() {
                    return Err(SqlError::syntax("INSERT has more target columns than expressions"));
                }
                for (n, (column, place)) in bound.columns.iter().zip(places).enumerate() {
                    binder.use_written(&way, place, PrivilegeSet::INSERT);
                    let given = TypedExpr::new(Expr::Column(n), column.ty);
                    row[place] = binder.coerce_for_variable(given, view.columns[place].ty)?;
                }
                rel = bound.rel;
            }
            let rel = Rel::Project(Box::new(rel), row);
            let returning = binder.returning_row(
                &insert.returning,
                &binder.view_scope(&view, insert.alias.as_deref().unwrap_or(insert.table.name())),
            )?;
            Ok(Some(BoundInsteadOfDml {
                triggers,
                event: TriggerEventSet::INSERT,
                assigned_columns: Vec::new(),
                rel,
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

        let mut values: Vec<Option<ast::Expr>> = vec![None; view.columns.len()];
        for assignment in &update.assignments {
            let (columns, given) = match assignment {
                Assignment::Column(column, value) => (std::slice::from_ref(column), vec![value.clone()]),
                Assignment::Columns(columns, value) => match &value.kind {
                    ExprKind::Row { fields, .. } if fields.len() == columns.len() => {
                        (&columns[..], fields.clone())
                    }
                    _ => {
                        return Err(SqlError::unsupported(
                            "multiple-column SET without a matching list of values on a view with INSTEAD OF triggers",
                        ));
                    }
                },
            };
            for (column, value) in columns.iter().zip(given) {
                if !column.path.is_empty() {
                    return Err(partial_assignment_error());
                }
                let place = self.view_column(&view, &column.name)?;
                self.use_written(&way, place, PrivilegeSet::UPDATE);
                values[place] = Some(value);
            }
        }
        self.with(update.with.as_ref(), |binder| {
            let (rel, scope) = binder.affected_rows(
                (&update.table, update.alias.as_ref()),
                &update.from,
                update.filter.as_ref(),
            )?;
            let width = view.columns.len();
            let mut row: Vec<Expr> = (0..width).map(Expr::Column).collect();
            for (n, value) in values.iter().enumerate() {
                row.push(
                    match value.as_ref().map(|value| binder.value_or_default(value, &scope)).transpose()? {
                        Some(ValueOrDefault::Value(given)) => {
                            binder.coerce_for_variable(given, view.columns[n].ty)?
                        }
                        Some(ValueOrDefault::Default) => binder.bind_column_default(&view.columns[n])?,
                        None => Expr::Column(n),
                    },
                );
            }
            row.extend((width..scope.columns.len()).map(Expr::Column));
            let rel = Rel::Project(Box::new(rel), row);
            let returning = binder.returning_row(&update.returning, &scope)?;
            let assigned_columns = (0..width).filter(|n| values[*n].is_some()).collect();
            Ok(Some(BoundInsteadOfDml {
                triggers,
                event: TriggerEventSet::UPDATE,
                assigned_columns,
                rel,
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
                rel,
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
        let (rel, scope) = self.from(&[&[view], others].concat(), &Locks::none())?;
        let Some(condition) = condition else { return Ok((rel, scope)) };
        let outer = std::mem::replace(&mut self.no_aggregate, "aggregate functions are not allowed in WHERE");
        let typed = self.expr(condition, &scope)?;
        self.no_aggregate = outer;
        Ok((Rel::Filter(Box::new(rel), self.condition(typed, "WHERE")?), scope))
    }

    /// Returns the columns of a view under the names that the current definition uses.
    fn view_scope(&self, view: &ViewInfo, alias: &str) -> Scope {
        let mut scope = Scope::of_columns(&view.columns, alias, view.oid);
        self.apply_recorded_column_names(view.oid, &mut scope);
        scope
    }

    /// Resolves a column of the view that the statement assigns.
    fn view_column(&self, view: &ViewInfo, name: &str) -> SqlResult<usize> {
        let n =
            self.view_scope(view, "").find(None, name).map_err(|_| undefined_column_in(name, &view.name))?;
        self.note_used(view.oid, n);
        Ok(n)
    }

    /// Binds RETURNING over the row that the triggers return, followed by the columns of the other relations.
    fn returning_row(&mut self, items: &[ast::Target], scope: &Scope) -> SqlResult<Returning> {
        if items.is_empty() {
            return Ok(Returning::default());
        }
        let outputs = self.outputs(items, scope)?;
        let columns = returning_columns(&outputs, scope);
        Ok(Returning { exprs: outputs.into_iter().map(|output| output.typed.expr).collect(), columns })
    }
}

/// Replaces each DEFAULT in a VALUES list with the view column's default.
fn with_defaults(source: &ast::Query, view: &ViewInfo, places: &[usize]) -> SqlResult<ast::Query> {
    let mut source = source.clone();
    let QueryBody::Values(rows) = &mut source.body else { return Ok(source) };
    for (value, place) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(places)) {
        if matches!(value.kind, ExprKind::Default) {
            value.kind = match &view.columns[*place].default {
                Some(text) => stored_expr::parse_stored_expression(text)?.kind,
                None => ExprKind::Literal(Literal::Null),
            };
        }
    }
    Ok(source)
}

fn partial_assignment_error() -> SqlError {
    SqlError::unsupported("assigning to a field or element of a view's column")
}
