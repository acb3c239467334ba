//! Binds reads of views, as subqueries under the view's name. A locking clause on a view locks the rows of its base tables.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Relation, ViewInfo};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_parser::ast::Alias;
use sextant_session::Column;
use sextant_tables::txn::TableLock;
use sextant_values::cast::Context;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Collation, Datum, PostgresVersion, SqlError, SqlResult, SqlType, sqlstate};

use super::from::scope_from_columns;
use super::locking::{Locks, is_hidden};
use super::privileges::read_privileges;
use super::select::result_columns;
use super::view::single_relation_query;
use super::{Binder, BoundQuery, Scope, ScopeColumn, undefined_table};

impl Binder<'_> {
    /// Binds a view in FROM.
    pub(super) fn read_view(
        &mut self,
        view: &Arc<ViewInfo>,
        alias: String,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let is_locked = locks.lock_for(&alias).is_some();
        let lock = if is_locked { TableLock::RowShare } else { TableLock::AccessShare };
        self.table_locks.push((view.oid, lock));
        self.use_relation(view.oid, read_privileges(is_locked));
        let mut scope = Scope::of_columns(&view.columns, &alias, view.oid);
        let no_rows = Rel::Values { rows: Vec::new(), width: scope.columns.len() };
        let depth_before = self.tree_depth;
        // Views that each read the next one twice take exponential time to expand.
        let will_run = self.db.is_some() && !self.describe_only;
        if let Some(domains) = self.described_views.get(&view.oid).filter(|_| !will_run) {
            scope.columns.iter_mut().zip(domains).for_each(|(own, domain)| own.domain = *domain);
            return Ok((no_rows, scope));
        }
        if self.db.is_some() {
            sextant_resources::count_call()?;
        }
        let bound = self
            .inside_view(view, |binder| binder.subquery_with_locks(view.definition.query()?, &alias, locks));
        if self.notes.is_some() {
            // The planner will not combine this view with the definition that is being printed.
            self.tree_depth = depth_before;
        }
        let (rel, found) = match bound {
            // A definition can be printed even if a view that it reads is part of a cycle or nested too deeply.
            Err(error)
                if self.notes.is_some()
                    && matches!(
                        error.sqlstate,
                        sqlstate::INVALID_OBJECT_DEFINITION | sqlstate::STATEMENT_TOO_COMPLEX
                    ) =>
            {
                return Ok((no_rows, scope));
            }
            bound => bound?,
        };
        scope.columns.iter_mut().zip(&found.columns).for_each(|(own, found)| own.domain = found.domain);
        if !will_run {
            self.described_views.insert(view.oid, scope.columns.iter().map(|own| own.domain).collect());
        }
        let ids = found.columns.iter().skip_while(|column| !is_hidden(column)).cloned();
        scope.columns.extend(ids);
        if rel.width() != scope.columns.len() {
            let message =
                format!("view \"{}\" no longer matches the columns that its query returns", view.name);
            let hint =
                "A type or function that the view uses has changed. Recreate it with CREATE OR REPLACE VIEW.";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message).hint(hint));
        }
        let rel = self.with_column_types(rel, &found, &scope);
        let shown = Expr::Const(Datum::Bool(true));
        Ok((if view.is_security_barrier() { Rel::SecurityBarrier(Box::new(rel), shown) } else { rel }, scope))
    }

    /// Returns a view's columns, each with the column of a table or view that it shows.
    pub(crate) fn view_column_origins(&mut self, view: &Arc<ViewInfo>) -> Vec<Column> {
        self.describe_only = true;
        let bound = self.inside_view(view, |binder| binder.bind_query(view.definition.query()?));
        let named =
            |(found, own): (Column, &sextant_catalog::ColumnInfo)| Column { name: own.name.clone(), ..found };
        bound
            .map(|bound| bound.columns.into_iter().zip(&view.columns).map(named).collect())
            .unwrap_or_default()
    }

    /// Converts a view's rows to the types that its columns were created with. An earlier release may have inferred other types.
    fn with_column_types(&mut self, rel: Rel, found: &Scope, declared: &Scope) -> Rel {
        let differs =
            |n: usize| found.columns.get(n).is_some_and(|column| column.ty.oid != declared.columns[n].ty.oid);
        if !(0..declared.columns.len()).any(differs) {
            return rel;
        }
        let column = |n: usize| {
            let converted = differs(n)
                .then(|| self.coerce(found.column_ref(n), declared.columns[n].ty, Context::Assignment).ok());
            converted.flatten().map_or(Expr::Column(n), |typed| typed.expr)
        };
        Rel::Project(Box::new(rel), (0..declared.columns.len()).map(column).collect())
    }

    /// Binds a query that returns all rows of a view.
    pub fn bind_view_scan(&mut self, view: &Arc<ViewInfo>) -> SqlResult<BoundQuery> {
        let (rel, scope) = self.read_view(view, view.name.clone(), &Locks::none())?;
        let column = |column: &sextant_catalog::ColumnInfo| Column::new(&*column.name, column.ty);
        Ok(BoundQuery {
            rel,
            columns: view.columns.iter().map(column).collect(),
            domains: scope.columns.iter().map(|column| column.domain).collect(),
        })
    }

    /// Binds a subquery in FROM and pushes down any locking clause for `alias`.
    pub(super) fn subquery_with_locks(
        &mut self,
        query: &ast::Query,
        alias: &str,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let plain =
            |bound: BoundQuery| (bound.rel, scope_from_columns(&bound.columns, &bound.domains, alias));
        if locks.requests_nothing() {
            return self.bind_query(query).map(plain);
        }
        if let Ok(parts) = single_relation_query(query)
            && query.order_by.is_empty()
            && query.locking.is_empty()
            && let Some(found) = self.rows_of_one(parts, alias, locks)?
        {
            return Ok(found);
        }
        if locks.is_empty() {
            return self.bind_query(query).map(plain);
        }
        let is_list = matches!(query.body, ast::QueryBody::Values(_));
        let found = match locks.clause_for(alias).filter(|_| !is_list) {
            None => self.bind_query(query),
            Some(clause) => {
                let mut query = query.clone();
                query.locking.push(clause);
                self.bind_query(&query)
            }
        };
        found.map(plain)
    }

    /// Binds a single-table subquery so that its row IDs reach the outer query. Returns `None` if its rows do not correspond to
    /// table rows.
    fn rows_of_one(
        &mut self,
        (select, relation, own_alias): (&ast::Select, &ast::RelationName, Option<&Alias>),
        alias: &str,
        locks: &Locks<'_>,
    ) -> SqlResult<Option<(Rel, Scope)>> {
        let (name, locks) = (&relation.name, &locks.with_system_columns(self.uses_system_columns));
        let found = self.find_relation(name)?;
        let common = !name.is_qualified() && self.is_cte(name.name());
        let local = self.local_relation_name(name)?;
        let is_system = self.system_relation(local).is_some();
        if common || is_system || matches!(found, Some(Relation::Sequence(_))) {
            return Ok(None);
        }
        let found = found.ok_or_else(|| self.with_position(undefined_table(name), name.at))?;
        // Scan under the outermost alias, which is unique in the locking query's FROM clause.
        let (rel, mut scope) = match &found {
            Relation::View(view) => self.read_view(view, alias.to_owned(), locks)?,
            _ => self.rows_of_table((name, relation.only), alias, locks)?,
        };
        self.apply_recorded_column_names(found.oid(), &mut scope);
        let ids: Vec<_> = scope.columns.iter().filter(|column| is_hidden(column)).cloned().collect();
        let inner = own_alias.map_or(name.name(), |alias| &alias.name);
        scope.columns.iter_mut().for_each(|column| inner.clone_into(&mut column.table_alias));
        let (mut rel, scope) = self.alias_relation((&found, name.at), (rel, scope), own_alias)?;
        let (aggregates, windows) = (self.aggregates.replace(Vec::new()), self.windows.take());
        self.windows = Some(super::window::Windows::default());
        let outputs = self.outputs(&select.targets, &scope)?;
        let grouped =
            std::mem::replace(&mut self.aggregates, aggregates).is_some_and(|calls| !calls.is_empty());
        let windowed = std::mem::replace(&mut self.windows, windows).is_some_and(|found| !found.is_empty());
        if grouped || windowed {
            return Ok(None);
        }
        if let Some(condition) = &select.filter {
            let typed = self.expr(condition, &scope)?;
            rel = Rel::Filter(Box::new(rel), self.condition(typed, "WHERE")?);
        }
        let columns = result_columns(&outputs, &scope);
        let domains: Vec<_> = outputs.iter().map(|output| output.typed.domain).collect();
        let mut exprs: Vec<Expr> = outputs.into_iter().map(|output| output.typed.expr).collect();
        exprs.extend((scope.columns.len() - ids.len()..scope.columns.len()).map(Expr::Column));
        let mut shown = scope_from_columns(&columns, &domains, alias);
        shown.columns.extend(ids.into_iter().map(|id| ScopeColumn { item_oid: 0, ..id }));
        Ok(Some((Rel::Project(Box::new(rel), exprs), shown)))
    }
}

/// Builds the column definitions of a view from its query's output and its optional column name list.
pub fn view_columns(bound: &[Column], named: &[String]) -> SqlResult<Vec<ColumnInfo>> {
    if named.len() > bound.len() {
        return Err(SqlError::syntax("CREATE VIEW specifies more column names than columns"));
    }
    let mut columns: Vec<ColumnInfo> = Vec::with_capacity(bound.len());
    for (n, column) in bound.iter().enumerate() {
        let name = named.get(n).unwrap_or(&column.name).clone();
        if columns.iter().any(|c| c.name == name) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        if column.ty.is_for_type_functions() {
            let message = format!("column \"{name}\" has pseudo-type {}", column.ty.name());
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        if column.ty.collation == Collation::INDETERMINATE {
            let message = format!("could not determine which collation to use for view column \"{name}\"");
            return Err(SqlError::new("42P22", message)
                .hint("Use the COLLATE clause to set the collation explicitly."));
        }
        columns.push(ColumnInfo::new(&name, storable_type(column.ty)));
    }
    Ok(columns)
}

/// Replaces the row type of a system catalog, which the catalog cannot store, by `record`.
fn storable_type(ty: SqlType) -> SqlType {
    let row = ty.element().unwrap_or(ty);
    let relation = row.oid.checked_sub(ROW_TYPE_OID_OFFSET);
    match relation.and_then(|oid| sextant_system_views::by_oid(PostgresVersion::LATEST, oid)).is_some() {
        true if ty.is_array() => SqlType::RECORD.array().unwrap_or(ty),
        true => SqlType::RECORD,
        false => ty,
    }
}
