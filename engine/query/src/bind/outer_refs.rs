//! Resolves outer references: names in a subquery that refer to columns of an enclosing query.
//!
//! A query reads only its own rows and its arguments; [`Expr::Outer`] refers to an argument. Each value that a subquery uses from
//! an enclosing query becomes an argument of that subquery and of every query level in between. A plan therefore depends only on
//! the argument values that it is run with, however deeply it is nested.

use std::ops::Range;
use std::sync::Arc;

use sextant_catalog::{FIRST_USER_OID, Relation, row_shape};
use sextant_expr::Expr;
use sextant_expr::rel::AggregateCall;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use super::grouping::invalid_grouping_argument;
use super::locking::is_hidden;
use super::select::{Output, all_columns};
use super::system_columns::is_system_column;
use super::{Binder, Scope, ScopeColumn, TypedExpr};

/// An enclosing query level, or the FROM items that precede a LATERAL item.
pub(super) struct OuterLevel {
    pub(super) scope: Scope,
    /// The values that the inner query uses from this level, as expressions over this level's columns or arguments.
    args: Vec<Expr>,
    /// Whether name resolution currently skips this level.
    hidden: bool,
    /// Whether this level's system columns belong to a row that is being inserted.
    sees_inserted: bool,
    /// The aggregate calls of this level, or `None` if none are allowed here. An aggregate in a subquery belongs to this level if
    /// it references only this level's columns.
    pub(super) aggregates: Option<Vec<AggregateCall>>,
}

/// Whether an expression reads a column of its own query or of one of the enclosing `levels`.
fn reads_level(expr: &Expr, levels: &[OuterLevel]) -> bool {
    expr.any_subexpr(&mut |part| match (part, levels) {
        (Expr::Outer(n), [outer @ .., level]) => reads_level(&level.args[*n], outer),
        _ => matches!(part, Expr::Column(_)),
    })
}

impl Binder<'_> {
    /// Runs `f` with `scope` as an enclosing query level. Returns the result of `f` and the outer references that it made.
    pub(super) fn with_outer_scope<T>(
        &mut self,
        scope: &Scope,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<(T, Vec<Expr>)> {
        let aggregates = self.aggregates.take();
        let sees_inserted = std::mem::take(&mut self.sees_inserted);
        self.around.push(OuterLevel {
            scope: scope.clone(),
            args: Vec::new(),
            hidden: false,
            sees_inserted,
            aggregates,
        });
        let result = f(self);
        self.sees_inserted = sees_inserted;
        let around = self.around.pop();
        let (args, aggregates) = around.map(|around| (around.args, around.aggregates)).unwrap_or_default();
        self.aggregates = aggregates;
        Ok((result?, args))
    }

    /// Returns the current number of arguments of each enclosing level.
    pub(super) fn outer_argument_counts(&self) -> Vec<usize> {
        self.around.iter().map(|around| around.args.len()).collect()
    }

    /// Assigns an aggregate call to the innermost query level whose columns it references. Returns the outer reference that
    /// replaces the call, or the call itself if it belongs to the current query. `before` holds the argument counts from before
    /// the call was bound.
    pub(super) fn assign_aggregate_level(
        &mut self,
        mut call: AggregateCall,
        before: &[usize],
    ) -> SqlResult<Result<Expr, AggregateCall>> {
        let Some(level) = self.level_of(call.all_exprs_mut(), before) else { return Ok(Err(call)) };
        // An aggregate in an argument was an outer reference until now.
        let mut is_aggregate = |part: &Expr| matches!(part, Expr::Aggregate(_) | Expr::Grouping(_));
        if call.exprs().any(|expr| expr.any_subexpr(&mut is_aggregate)) {
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, "aggregate function calls cannot be nested"));
        }
        let Some(calls) = &mut self.around[level].aggregates else {
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, self.no_aggregate));
        };
        let n = calls.iter().position(|known| *known == call).unwrap_or_else(|| {
            calls.push(call);
            calls.len() - 1
        });
        Ok(Ok(self.outer_reference(level, Expr::Aggregate(n))))
    }

    /// Returns an outer reference for a GROUPING call that belongs to an enclosing query, or the arguments unchanged if the call
    /// belongs to the current query.
    pub(super) fn assign_grouping_level(
        &mut self,
        mut args: Vec<Expr>,
        before: &[usize],
    ) -> SqlResult<Result<Expr, Vec<Expr>>> {
        let Some(level) = self.level_of(args.iter_mut().collect(), before) else { return Ok(Err(args)) };
        if self.around[level].aggregates.is_none() {
            return Err(invalid_grouping_argument());
        }
        Ok(Ok(self.outer_reference(level, Expr::Grouping(args))))
    }

    /// Finds the innermost enclosing level whose columns `exprs` reference, and rewrites `exprs` for that level. Returns `None` if
    /// they reference the current query's columns or have no outer references. `before` holds the argument counts from before
    /// `exprs` were bound.
    fn level_of(&mut self, mut exprs: Vec<&mut Expr>, before: &[usize]) -> Option<usize> {
        let looks = |exprs: &[&mut Expr], at: fn(&Expr) -> bool| {
            exprs.iter().any(|expr| expr.any_subexpr(&mut |part| at(part)))
        };
        let is_own: fn(&Expr) -> bool = |part| matches!(part, Expr::Column(_));
        let is_outer: fn(&Expr) -> bool = |part| matches!(part, Expr::Outer(_));
        if looks(&exprs, is_own) || !looks(&exprs, is_outer) {
            return None;
        }
        // The arguments of an inlined function belong to no level, like parameters.
        if self.inlined_arguments.is_some() && !exprs.iter().any(|expr| reads_level(expr, &self.around)) {
            return None;
        }
        let mut level = self.around.len();
        while level > 0 && !looks(&exprs, is_own) && looks(&exprs, is_outer) {
            level -= 1;
            let args = &self.around[level].args;
            exprs.iter_mut().for_each(|expr| expr.substitute_outer_refs(args));
        }
        // Drop the arguments that were added only for these expressions.
        for (around, count) in self.around.iter_mut().zip(before).skip(level) {
            around.args.truncate(*count);
        }
        Some(level)
    }

    /// Runs `f` with the sibling items of the FROM clause hidden, as required for an item without LATERAL.
    pub(super) fn without_lateral<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        self.with_levels_hidden(self.from_base..self.around.len(), f)
    }

    /// Runs `f` for a LATERAL item with all enclosing levels hidden except its sibling items.
    pub(super) fn with_only_siblings<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        self.with_levels_hidden(0..self.from_base, f)
    }

    /// Runs `f` with the given enclosing levels hidden.
    fn with_levels_hidden<T>(&mut self, levels: Range<usize>, f: impl FnOnce(&mut Self) -> T) -> T {
        let hidden: Vec<usize> =
            levels.filter(|n| !std::mem::replace(&mut self.around[*n].hidden, true)).collect();
        let result = f(self);
        hidden.into_iter().for_each(|n| self.around[n].hidden = false);
        result
    }

    /// Returns the enclosing query level that has the relation `schema.table`, if an inner level shadows it
    /// with another table of that name.
    fn shadowed_table_level(&self, qualifier: &[String], scope: &Scope) -> Option<usize> {
        let [.., _, table] = qualifier else { return None };
        let outer = self.around.iter().enumerate().rev().filter(|(_, level)| !level.hidden);
        let scopes =
            std::iter::once((self.around.len(), scope)).chain(outer.map(|(n, level)| (n, &level.scope)));
        let found: Vec<(usize, u32)> = scopes
            .filter_map(|(n, scope)| {
                Some((n, scope.columns.iter().find(|column| column.table_alias == *table)?.table_oid))
            })
            .collect();
        let [(_, closest), _, ..] = found[..] else { return None };
        let name = self.names_for(self.is_stored_node).local_relation_name(qualifier).ok()?;
        let oid = self.lookup_relation(name).ok()??.oid();
        let (level, _) = found.into_iter().find(|(_, own)| *own == oid && oid != closest)?;
        self.note_in(|notes| _ = notes.shadowed_tables.insert(qualifier.to_vec(), oid));
        Some(level)
    }

    /// Fails if the schema in a qualifier `schema.table` is not the schema of the table in scope, or follows
    /// another database. Stored text is exempt, because either may have been renamed.
    pub(super) fn check_qualifier(&self, qualifier: &[String], scope: &Scope) -> SqlResult<()> {
        if qualifier.len() < 2 || self.has_rule_text || self.is_in_stored_text() {
            return Ok(());
        }
        let name = self.names_for(self.is_stored_node).local_relation_name(qualifier)?;
        let (Some(schema), table) = (name.schema(), name.name()) else { return Ok(()) };
        let scopes = std::iter::once(scope).chain(self.around.iter().map(|level| &level.scope));
        let mut found = scopes
            .filter_map(|scope| scope.columns.iter().find(|column| column.table_alias == *table))
            .peekable();
        let namespace = self.catalog_snapshot.namespace(self.ctx.resolve_schema_alias(schema));
        let is_elsewhere = |column: &ScopeColumn| {
            let name = self.catalog_snapshot.relation(column.table_oid).map(Relation::name);
            name.is_some_and(|(own, name)| name == table && Some(own) != namespace)
        };
        if found.peek().is_none() || !found.all(is_elsewhere) {
            return Ok(());
        }
        let message = format!("invalid reference to FROM-clause entry for table \"{table}\"");
        let hint = format!(
            "There is an entry for table \"{table}\", but it cannot be referenced from this part of the query."
        );
        Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message).hint(hint))
    }

    /// Runs `f` to bind a name with this qualifier, and hides the levels whose table of that name is in another schema.
    pub(super) fn with_qualifier<T>(
        &mut self,
        qualifier: &[String],
        scope: &Scope,
        f: impl FnOnce(&mut Self, &Scope) -> T,
    ) -> T {
        match self.shadowed_table_level(qualifier, scope) {
            Some(level) => {
                self.with_levels_hidden(level + 1..self.around.len(), |binder| f(binder, &Scope::default()))
            }
            None => f(self, scope),
        }
    }

    /// Passes an expression of the enclosing `level` down as an argument of every level in between, and returns the outer
    /// reference to it.
    pub(super) fn outer_reference(&mut self, level: usize, mut expr: Expr) -> Expr {
        for around in &mut self.around[level..] {
            let known = around.args.iter().position(|arg| *arg == expr);
            let n = known.unwrap_or_else(|| {
                around.args.push(expr);
                around.args.len() - 1
            });
            expr = Expr::Outer(n);
        }
        expr
    }

    /// Resolves a name that is not a column of `scope`: first as an outer column, then as a whole-row reference. Returns `error`
    /// if it is neither.
    #[inline(never)]
    pub(super) fn resolve_outer_or_whole_row(
        &mut self,
        (table, name): (Option<&str>, &str),
        scope: &Scope,
        error: SqlError,
    ) -> SqlResult<TypedExpr> {
        let is_open = |error: &SqlError| match table {
            Some(_) => error.sqlstate == sqlstate::UNDEFINED_TABLE,
            None => error.sqlstate == sqlstate::UNDEFINED_COLUMN,
        };
        if !is_open(&error) {
            return self.call_on_whole_row((table, name), scope)?.ok_or(error);
        }
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            match self.around[level].scope.resolve_column(table, name) {
                Ok(n) => {
                    self.note_column(&self.around[level].scope.columns[n]);
                    let typed = self.around[level].scope.column_ref(n);
                    return Ok(TypedExpr { expr: self.outer_reference(level, typed.expr), ..typed });
                }
                Err(error) => {
                    if is_system_column(name) && error.sqlstate == sqlstate::UNDEFINED_COLUMN {
                        let outer = self.around[level].scope.clone();
                        let own =
                            std::mem::replace(&mut self.sees_inserted, self.around[level].sees_inserted);
                        let found = self.system_column((table, name), &outer);
                        self.sees_inserted = own;
                        if let Some(typed) = found.transpose()? {
                            return Ok(TypedExpr { expr: self.outer_reference(level, typed.expr), ..typed });
                        }
                    }
                    if !is_open(&error) {
                        if self.catalog_snapshot.routines_named(name).is_empty() {
                            return Err(error);
                        }
                        return self.call_on_whole_row((table, name), scope)?.ok_or(error);
                    }
                }
            }
        }
        let row = if table.is_none() { self.whole_row(name, scope) } else { None };
        row.ok_or(error)
    }

    /// Binds `t.f` as `f(t)`, if there is such a function.
    fn call_on_whole_row(
        &mut self,
        (table, name): (Option<&str>, &str),
        scope: &Scope,
    ) -> SqlResult<Option<TypedExpr>> {
        let row = table.and_then(|table| self.whole_row(table, scope));
        row.map_or(Ok(None), |row| self.field_as_function_call(&row, name))
    }

    /// Expands `t.*` in a select list, where `t` is a table of an enclosing query.
    pub(super) fn expand_outer_star(&mut self, table: &str) -> Vec<Output> {
        let mut found = Vec::new();
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            all_columns(&self.around[level].scope, Some(table), &mut found);
            if !found.is_empty() {
                for output in &found {
                    if let Expr::Column(n) = output.typed.expr {
                        self.note_column(&self.around[level].scope.columns[n]);
                    }
                }
                let passed = |output: Output| {
                    let typed =
                        TypedExpr { expr: self.outer_reference(level, output.typed.expr), ..output.typed };
                    Output { typed, ..output }
                };
                return found.into_iter().map(passed).collect();
            }
        }
        found
    }

    /// Binds a whole-row reference: `t` or `t.*`.
    pub(super) fn whole_row(&mut self, table: &str, scope: &Scope) -> Option<TypedExpr> {
        if let Some(row) = self.row_of(table, scope) {
            return Some(row);
        }
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            if let Some(mut row) = self.row_of(table, &self.around[level].scope) {
                self.register_record_type(&mut row);
                return Some(TypedExpr { expr: self.outer_reference(level, row.expr), ..row });
            }
        }
        None
    }

    /// Returns the row type of the table or view `oid` and its columns in `scope`, if the scope has its complete row under `alias`.
    /// The row includes the columns that were added or renamed after the current definition was created.
    fn whole_table_row<'s>(
        &self,
        alias: &str,
        oid: u32,
        scope: &'s Scope,
    ) -> Option<(RowShape, Vec<(usize, &'s ScopeColumn)>)> {
        let columns = match self.catalog_snapshot.relation(oid)? {
            Relation::Table(table) if !table.is_system() => &table.columns,
            Relation::View(view) => &view.columns,
            _ => return None,
        };
        let own = scope.columns.iter().enumerate().filter(|(_, c)| c.table_alias == alias && !is_hidden(c));
        let own: Vec<_> = own.collect();
        let is_in_place = |(n, (_, column)): (usize, &(usize, &ScopeColumn))| {
            // The columns of a subquery keep their names when the table's columns are renamed.
            (column.table_oid, column.attnum as usize) == (oid, n + 1)
                && (column.item_oid == oid || column.name.is_empty() || column.name == columns[n].name)
        };
        if own.len() != columns.len() || !own.iter().enumerate().all(is_in_place) {
            return None;
        }
        let shape = self.name_resolver().row_shape(oid + ROW_TYPE_OID_OFFSET)?;
        let live = own.into_iter().zip(columns).filter(|(_, column)| !column.dropped);
        Some((Arc::unwrap_or_clone(shape), live.map(|(own, _)| own).collect()))
    }

    /// Like `whole_table_row`, for a function in FROM that returns a composite type. `first` is its first column.
    fn whole_function_row<'s>(
        &self,
        first: &ScopeColumn,
        scope: &'s Scope,
    ) -> Option<(RowShape, Vec<(usize, &'s ScopeColumn)>)> {
        let oid = (first.table_oid == 0 && first.item_oid != 0).then_some(first.item_oid)?;
        let shape = self.name_resolver().row_shape(oid + ROW_TYPE_OID_OFFSET)?;
        let own: Vec<_> = scope
            .columns
            .iter()
            .enumerate()
            .filter(|(_, c)| c.table_alias == first.table_alias && !is_hidden(c))
            .collect();
        (own.len() == shape.fields.len()).then(|| (Arc::unwrap_or_clone(shape), own))
    }

    fn row_of(&self, table: &str, scope: &Scope) -> Option<TypedExpr> {
        let is_of_row =
            |c: &&(usize, &ScopeColumn)| c.1.table_alias == table && c.1.is_named() && !is_hidden(c.1);
        let columns: Vec<_> = scope.columns.iter().enumerate().filter(|c| is_of_row(&c)).collect();
        let (n, first) = columns.first()?;
        if first.is_function_value {
            self.note_column(first);
            return Some(scope.column_ref(*n));
        }
        let (shape, columns) = match self
            .whole_table_row(table, first.table_oid, scope)
            .or_else(|| self.whole_function_row(first, scope))
        {
            // The row has the table's current columns, so a definition does not depend on any single one of them.
            Some((shape, columns)) => {
                columns.iter().for_each(|(_, column)| self.use_column(column));
                (shape, columns)
            }
            None => {
                for (_, column) in &columns {
                    self.note_column(column);
                    self.note_in(|notes| {
                        notes.unlisted_columns.extend(self.origins_of(column).last().flatten())
                    });
                }
                let field = |(_, column): &(usize, &ScopeColumn)| RowField {
                    name: column.name.clone(),
                    ty: column.ty,
                };
                let mut shape = RowShape { ty: SqlType::RECORD, fields: columns.iter().map(field).collect() };
                let own = match first.table_oid < FIRST_USER_OID {
                    true => self.name_resolver().row_shape(first.table_oid + ROW_TYPE_OID_OFFSET),
                    false => {
                        self.catalog_snapshot.table(first.table_oid).map(|info| Arc::new(row_shape(info)))
                    }
                };
                shape.ty = own.filter(|own| own.fields == shape.fields).map_or(shape.ty, |own| own.ty);
                (shape, columns)
            }
        };
        let ty = shape.ty;
        let shape = self.with_field_domains(shape, columns.iter().map(|(_, column)| column.domain));
        let names = columns.iter().map(|(_, column)| &column.name);
        let column_aliases = names
            .clone()
            .ne(shape.fields.iter().map(|field| &field.name))
            .then(|| Arc::new(names.cloned().collect()));
        let typed = |expr| Some(TypedExpr { column_aliases, ..TypedExpr::new(expr, ty) });
        let fields = columns.iter().map(|(n, _)| scope.column_ref(*n).expr).collect();
        let row = Expr::Row(Arc::new(shape), fields);
        if !scope.nullable_tables.iter().any(|left_out| left_out == table) {
            return typed(row);
        }
        let witnesses = columns.iter().map(|(n, _)| *n).chain(scope.presence_of(table));
        let is_there = witnesses.map(|n| Expr::IsNull(true, Box::new(Expr::Column(n))));
        let there = vec![(Expr::Or(is_there.collect()), row)];
        typed(Expr::Case(there, Box::new(Expr::Const(Datum::Null))))
    }
}
