//! Binds INSERT, UPDATE and DELETE on views with INSTEAD OF triggers. A query produces the rows that are passed to the triggers.

use std::sync::Arc;

use sextant_catalog::{
    ColumnInfo, PrivilegeSet, Relation, TriggerEventSet, TriggerFiringTime, ViewInfo, stored_expr,
};
use sextant_parser::ast;
use sextant_parser::ast::{Assignment, ExprKind, FromItem, Literal, QueryBody};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult};

use super::dml::{Returning, undefined_column_in};
use super::from::joined;
use super::locking::Locks;
use super::privileges::WritePath;
use super::rel::Rel;
use super::select::returning_columns;
use super::{Binder, BoundQuery, Scope, Triggers, TypedExpr};
use crate::expr::Expr;

/// A bound statement that INSTEAD OF triggers carry out.
#[derive(Debug)]
pub struct BoundInsteadOf {
    pub triggers: Arc<Triggers>,
    pub event: TriggerEventSet,
    /// Produces the old row and then the new row, each only if the event has one, followed by any joined columns.
    pub rel: Rel,
    /// RETURNING, over the row that the triggers returned and any joined columns.
    pub returning: Returning,
}

/// A view with INSTEAD OF triggers, those triggers, and the statement's privilege requirements on the view.
type Triggered = (Arc<ViewInfo>, Arc<Triggers>, WritePath);

impl Binder<'_> {
    /// Returns the named view and its triggers, if the view has an INSTEAD OF trigger for `event`.
    fn instead_of_target(
        &mut self,
        name: &ast::ObjectName,
        event: TriggerEventSet,
    ) -> SqlResult<Option<Triggered>> {
        if !self.view.has_triggers() {
            return Ok(None);
        }
        let Some(Relation::View(view)) = self.find_relation(name)? else { return Ok(None) };
        let Some(triggers) = self.triggers_of_view(&view)? else { return Ok(None) };
        if triggers.matching_triggers(TriggerFiringTime::Instead, true, event, None).next().is_none() {
            return Ok(None);
        }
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
    pub fn bind_instead_of_insert(&mut self, insert: &ast::Insert) -> SqlResult<Option<BoundInsteadOf>> {
        let Some((view, triggers, way)) = self.instead_of_target(&insert.table, TriggerEventSet::INSERT)?
        else {
            return Ok(None);
        };
        self.with(insert.with.as_ref(), |binder| {
            let defaults = view.columns.iter().map(|column| binder.bind_column_default(column));
            let (mut row, mut rel) = (defaults.collect::<SqlResult<Vec<Expr>>>()?, Rel::SingleRow);
            if let Some(source) = &insert.source {
                let places: Vec<usize> = match insert.columns.is_empty() {
                    true => (0..view.columns.len()).collect(),
                    false => {
                        let place = |column: &ast::ColumnTarget| place(&view, &column.name);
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
            let returning = binder.returning_row(&insert.returning, &view, insert.alias.as_deref(), &[])?;
            Ok(Some(BoundInsteadOf { triggers, event: TriggerEventSet::INSERT, rel, returning }))
        })
    }

    /// Binds an UPDATE of a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_update(&mut self, update: &ast::Update) -> SqlResult<Option<BoundInsteadOf>> {
        let Some((view, triggers, way)) =
            self.instead_of_target(&update.table.name, TriggerEventSet::UPDATE)?
        else {
            return Ok(None);
        };
        let alias = update.alias.as_ref().map_or(&view.name, |alias| &alias.name).clone();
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
                    return Err(SqlError::unsupported("assigning to a field or element of a view's column"));
                }
                let place = place(&view, &column.name)?;
                self.use_written(&way, place, PrivilegeSet::UPDATE);
                values[place] = Some(value);
            }
        }
        let own = |n: usize| {
            let kind = ExprKind::Column(vec![alias.clone(), view.columns[n].name.clone()]);
            ast::Expr { kind, at: ast::SourcePosition(0) }
        };
        let values = values.into_iter().enumerate().map(|(n, value)| match value {
            Some(value) if matches!(value.kind, ExprKind::Default) => {
                ast::Expr { kind: ExprKind::Literal(Literal::Null), ..value }
            }
            value => value.unwrap_or_else(|| own(n)),
        });
        let values: Vec<ast::Expr> = values.collect();
        let table = (&update.table, update.alias.as_ref());
        let query = affected_rows_query(table, &alias, values, &update.from, update.filter.as_ref());
        self.with(update.with.as_ref(), |binder| {
            let bound = binder.query(&query)?;
            let (width, mut row) = (view.columns.len(), Vec::new());
            row.extend((0..width).map(Expr::Column));
            for (n, column) in view.columns.iter().enumerate() {
                let given = TypedExpr::new(Expr::Column(width + n), bound.columns[width + n].ty);
                row.push(binder.coerce_for_variable(given, column.ty)?);
            }
            // The trailing `*` repeats the view's own columns, so skip them.
            row.extend((3 * width..bound.columns.len()).map(Expr::Column));
            let rel = Rel::Project(Box::new(bound.rel), row);
            let returning = binder.returning_row(&update.returning, &view, Some(&alias), &update.from)?;
            Ok(Some(BoundInsteadOf { triggers, event: TriggerEventSet::UPDATE, rel, returning }))
        })
    }

    /// Binds a DELETE from a view with an INSTEAD OF trigger. Returns `None` for any other target.
    pub fn bind_instead_of_delete(&mut self, delete: &ast::Delete) -> SqlResult<Option<BoundInsteadOf>> {
        let Some((view, triggers, _)) =
            self.instead_of_target(&delete.table.name, TriggerEventSet::DELETE)?
        else {
            return Ok(None);
        };
        let alias = delete.alias.as_ref().map_or(&view.name, |alias| &alias.name).clone();
        let table = (&delete.table, delete.alias.as_ref());
        let query = affected_rows_query(table, &alias, Vec::new(), &delete.using, delete.filter.as_ref());
        self.with(delete.with.as_ref(), |binder| {
            let bound = binder.query(&query)?;
            let width = view.columns.len();
            let row = (0..width).chain(2 * width..bound.columns.len()).map(Expr::Column);
            let rel = Rel::Project(Box::new(bound.rel), row.collect());
            let returning = binder.returning_row(&delete.returning, &view, Some(&alias), &delete.using)?;
            Ok(Some(BoundInsteadOf { triggers, event: TriggerEventSet::DELETE, rel, returning }))
        })
    }

    /// Binds RETURNING over a row of the view.
    fn returning_row(
        &mut self,
        items: &[ast::Target],
        view: &ViewInfo,
        alias: Option<&str>,
        others: &[FromItem],
    ) -> SqlResult<Returning> {
        if items.is_empty() {
            return Ok(Returning::default());
        }
        let mut scope = Scope::of_columns(&view.columns, alias.unwrap_or(&view.name), view.oid);
        if !others.is_empty() {
            scope = joined(scope, self.from(others, &Locks::none())?.1)?;
        }
        let outputs = self.outputs(items, &scope)?;
        let columns = returning_columns(&outputs, &scope);
        Ok(Returning { exprs: outputs.into_iter().map(|output| output.typed.expr).collect(), columns })
    }
}

fn place(view: &ViewInfo, name: &str) -> SqlResult<usize> {
    let is_it = |column: &ColumnInfo| column.name == name && !column.dropped;
    view.columns.iter().position(is_it).ok_or_else(|| undefined_column_in(name, &view.name))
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

/// Builds `SELECT alias.*, values FROM table, others WHERE condition`.
fn affected_rows_query(
    (relation, alias): (&ast::RelationName, Option<&ast::Alias>),
    shown: &str,
    values: Vec<ast::Expr>,
    others: &[FromItem],
    condition: Option<&ast::Expr>,
) -> ast::Query {
    let all = ast::Expr { kind: ExprKind::Star(vec![shown.to_owned()]), at: ast::SourcePosition(0) };
    // RETURNING may use the columns of the other relations.
    let beside = ast::Expr { kind: ExprKind::Star(Vec::new()), at: ast::SourcePosition(0) };
    let beside = (!others.is_empty()).then_some(beside);
    let targets = std::iter::once(all).chain(values).chain(beside);
    let targets = targets.map(|value| ast::Target { value, alias: None });
    let table = FromItem::Table { relation: relation.clone(), alias: alias.cloned(), sample: None };
    let select = ast::Select {
        targets: targets.collect(),
        from: std::iter::once(table).chain(others.iter().cloned()).collect(),
        filter: condition.cloned(),
        ..ast::Select::default()
    };
    ast::Query {
        with: None,
        body: QueryBody::Select(Box::new(select)),
        order_by: Vec::new(),
        limit: None,
        offset: None,
        locking: Vec::new(),
        at: ast::SourcePosition(0),
    }
}
