//! Binds INSERT.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, PrivilegeSet, TableInfo, TriggerEventSet};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, IndirectionStep, QueryBody};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::assign::{AssignmentTarget, DmlScope, partial_default_error};
use super::conflict::OnConflict;
use super::dml::{ValueOrDefault, reject_generated_always, undefined_column_in};
use super::foreign_keys::ForeignKeyGraph;
use super::operands::NodeKey;
use super::partition::LeafTables;
use super::privileges::WritePath;
use super::returning::Returning;
use super::set::{NO_SETS, is_bare, output_expr, output_position};
use super::set_returning::SetReturningCalls;
use super::view::DmlKind;
use super::view_stack::ViewDefault;
use super::write_guards::{Write, WriteGuards};
use super::{Binder, BoundCheck, RowSecurityChecks, Scope, TypedExpr};

/// The source rows of an INSERT. Each row has all of the table's columns, coerced to their types and with defaults filled in.
#[derive(Debug)]
pub enum InsertSource {
    Values(Vec<Vec<Expr>>),
    Query(Rel),
}

#[derive(Debug)]
pub struct BoundInsert {
    pub table: Arc<TableInfo>,
    /// The target if it is a foreign table, or else one of its foreign partitions, whose role applies to all.
    pub foreign: Option<Arc<sextant_expr::foreign::ForeignRelation>>,
    pub leaf_tables: LeafTables,
    pub foreign_key_graph: ForeignKeyGraph,
    pub source: InsertSource,
    pub on_conflict: Option<OnConflict>,
    pub returning: Returning,
    /// The WITH CHECK OPTION conditions of the views that the statement writes through.
    pub view_checks: Vec<BoundCheck>,
    pub policy_checks: RowSecurityChecks,
}

/// The target column list of an INSERT.
pub(super) struct InsertColumns<'a> {
    target: &'a dyn AssignmentTarget,
    /// Each column's position in the target's scope, with the path to the assigned element or field.
    columns: Vec<(usize, &'a [IndirectionStep])>,
    /// Whether the statement has an explicit column list.
    named: bool,
    /// `Some(true)` for OVERRIDING SYSTEM VALUE, `Some(false)` for OVERRIDING USER VALUE.
    overriding_system: Option<bool>,
    /// The default expression of each table column.
    pub(super) defaults: Vec<Expr>,
}

impl<'a> InsertColumns<'a> {
    pub(super) fn new(
        binder: &mut Binder<'_>,
        target: &'a dyn AssignmentTarget,
        columns: &'a [ast::ColumnTarget],
        overriding_system: Option<bool>,
    ) -> SqlResult<InsertColumns<'a>> {
        let first_lock = binder.table_locks.len();
        let mut defaults = binder.without_recording_calls(|binder| {
            target
                .row_columns()
                .iter()
                .map(|column| binder.bind_column_default(column))
                .collect::<SqlResult<Vec<_>>>()
        })?;
        // The sequence of a default is locked only if a row uses that default.
        let (locks, postponed) = (binder.table_locks.split_off(first_lock), sequence_locks(&defaults));
        binder.table_locks.extend(locks.into_iter().filter(|lock| !postponed.contains(lock)));
        for ViewDefault { base_column: n, value, .. } in
            target.as_updatable_view().into_iter().flat_map(|view| &view.defaults)
        {
            // A view's column default counts as an explicit value, which a generated column does not accept.
            if target.row_columns()[*n].generated {
                refuse_generated(&target.row_columns()[*n])?;
            }
            defaults[*n] = value.clone();
        }
        Ok(InsertColumns {
            columns: binder.insert_columns(target, columns)?,
            named: !columns.is_empty(),
            overriding_system,
            defaults,
            target,
        })
    }

    /// Stores the value of target column `at` in `row`, unless OVERRIDING USER VALUE discards it.
    fn set(
        &self,
        binder: &mut Binder<'_>,
        row: &mut [Expr],
        at: usize,
        typed: TypedExpr,
        dml_scope: &DmlScope,
    ) -> SqlResult<()> {
        let (place, path) = self.columns[at];
        let n = self.target.row_column(place)?;
        binder.note_written(self.target, place, PrivilegeSet::INSERT);
        let column = &self.target.row_columns()[n];
        if column.identity.is_some() && self.overriding_system == Some(false) {
            return Ok(());
        }
        if !(column.identity.is_some() && self.overriding_system == Some(true)) {
            refuse_generated(column)?;
        }
        if path.is_empty() {
            row[n] = binder.assign(typed, column)?;
            return Ok(());
        }
        let is_first = self.columns[..at].iter().all(|(other, _)| *other != place);
        let base = if is_first { Expr::Const(Datum::Null) } else { row[n].clone() };
        let base = TypedExpr::new(base, column.ty);
        let written_name = &self.target.scope().columns[place].name;
        let whole = binder.assign_at_path(base, path, typed, written_name, Some((self.target, dml_scope)))?;
        let whole = TypedExpr::new(whole, column.ty);
        row[n] = binder.coerce_to_domain(whole, column.declared.as_deref())?.expr;
        Ok(())
    }

    /// Binds `values`, resolving names in the given scope, and builds a full table row from them.
    pub(super) fn row(
        &self,
        binder: &mut Binder<'_>,
        values: &[ast::Expr],
        dml_scope: &DmlScope,
    ) -> SqlResult<Vec<Expr>> {
        let given = binder.all_given(values, &dml_scope.scope)?;
        self.row_of(binder, (values, given), dml_scope)
    }

    /// Builds a full table row from values that are already bound.
    fn row_of(
        &self,
        binder: &mut Binder<'_>,
        (values, given): (&[ast::Expr], Vec<ValueOrDefault>),
        dml_scope: &DmlScope,
    ) -> SqlResult<Vec<Expr>> {
        let at = values.get(self.columns.len()).map(ast::Expr::start_position);
        self.check_width(given.len()).map_err(|error| binder.with_position(error, at))?;
        let mut row = self.defaults.clone();
        for (at, value) in given.into_iter().enumerate() {
            match value {
                ValueOrDefault::Value(typed) => {
                    let expr = dml_scope.to_runtime_row(self.target, typed.expr);
                    self.set(binder, &mut row, at, TypedExpr { expr, ..typed }, dml_scope)?;
                }
                // Even for DEFAULT, a view column must map to a table column.
                ValueOrDefault::Default => match self.columns[at] {
                    (place, []) => {
                        self.target.row_column(place)?;
                        binder.note_written(self.target, place, PrivilegeSet::INSERT);
                    }
                    (_, [step, ..]) => return Err(partial_default_error(step)),
                },
            }
        }
        binder.use_inserted_row(&row);
        Ok(row)
    }

    /// Returns the source for several rows of VALUES. Where the order can matter, each row evaluates its values
    /// as they were written and then the defaults, as in PostgreSQL.
    fn in_written_order(&self, rows: Vec<Vec<Expr>>) -> InsertSource {
        if rows.iter().all(|row| row.iter().filter(|value| value.uses_session_state()).count() < 2) {
            return InsertSource::Values(rows);
        }
        let width = self.defaults.len();
        let written: Vec<_> =
            self.columns.iter().map(|(place, _)| self.target.row_column(*place).ok()).collect();
        let mut order: Vec<usize> = (0..width).collect();
        order.sort_by_cached_key(|n| {
            written.iter().position(|column| *column == Some(*n)).unwrap_or(usize::MAX)
        });
        let mut columns = vec![Expr::Const(Datum::Null); width];
        order.iter().enumerate().for_each(|(at, n)| columns[*n] = Expr::Column(at));
        let rows = rows.into_iter().map(|row| order.iter().map(|n| row[*n].clone()).collect()).collect();
        InsertSource::Query(Rel::Project(Box::new(Rel::Values { rows, width }), columns))
    }

    /// Rejects too many values, or too few for an explicit column list. Without a list, the remaining columns get their defaults.
    fn check_width(&self, given: usize) -> SqlResult<()> {
        let wanted = self.columns.len();
        if given > wanted {
            return Err(SqlError::syntax("INSERT has more expressions than target columns"));
        }
        if given < wanted && self.named {
            return Err(SqlError::syntax("INSERT has more target columns than expressions"));
        }
        if self.target.as_updatable_view().is_none() {
            return Ok(());
        }
        // Several view columns may map to the same table column, which must not be assigned twice.
        let mut known = Vec::new();
        let whole = self.columns[..given].iter().filter(|(_, path)| path.is_empty());
        for n in whole.filter_map(|(place, _)| self.target.row_column(*place).ok()) {
            if known.contains(&n) {
                let name = &self.target.row_columns()[n].name;
                return Err(SqlError::syntax(format!("multiple assignments to same column \"{name}\"")));
            }
            known.push(n);
        }
        Ok(())
    }
}

impl Binder<'_> {
    pub fn bind_insert(&mut self, insert: &ast::Insert) -> SqlResult<BoundInsert> {
        self.with(insert.with.as_ref(), |binder| binder.insert_body(insert))
    }

    fn insert_body(&mut self, insert: &ast::Insert) -> SqlResult<BoundInsert> {
        let target = self.target(&insert.table, insert.alias.as_deref(), DmlKind::Insert)?;
        let source = self.inserted_rows(insert, &target)?;
        let conflict = insert.on_conflict.as_ref().map(|conflict| self.on_conflict(conflict, &target));
        let conflict = conflict.transpose()?;
        self.sees_inserted = true;
        let returning = self.returning(
            (&insert.returning_names, &insert.returning),
            &target,
            &DmlScope::for_target(&target),
            false,
        );
        self.sees_inserted = false;
        let returning = returning?;
        let (table, foreign) = (target.table.clone(), target.foreign_target(&returning)?);
        let updates = conflict.as_ref().is_some_and(|conflict| conflict.do_update.is_some());
        let WriteGuards { policy_checks, view_checks, .. } =
            self.guard_write(&target, if updates { Write::Upsert } else { Write::Insert })?;
        let leaves = self.bind_target_tables(&table, target.parts.clone())?;
        let foreign_key_graph = self.foreign_key_graph(&table, None)?;
        self.reject_bypass(&insert.table, TriggerEventSet::INSERT)?;
        Ok(BoundInsert {
            table,
            foreign,
            leaf_tables: leaves,
            foreign_key_graph,
            source,
            on_conflict: conflict,
            returning,
            view_checks,
            policy_checks,
        })
    }

    /// Records the calls and the sequence locks of a complete row, which may contain defaults.
    pub(super) fn use_inserted_row(&mut self, row: &[Expr]) {
        row.iter().for_each(|value| self.use_calls(value));
        for lock in sequence_locks(row) {
            if !self.table_locks.contains(&lock) {
                self.table_locks.push(lock);
            }
        }
    }

    /// Binds the column list and the source of an INSERT.
    pub(super) fn inserted_rows(
        &mut self,
        insert: &ast::Insert,
        target: &dyn AssignmentTarget,
    ) -> SqlResult<InsertSource> {
        let into = InsertColumns::new(self, target, &insert.columns, insert.overriding_system)?;
        let source = match &insert.source {
            Some(query) => self.insert_source(query, &into)?,
            None => {
                self.use_inserted_row(&into.defaults);
                InsertSource::Values(vec![into.defaults])
            }
        };
        self.note_inserted(&source);
        Ok(source)
    }

    fn insert_source(&mut self, query: &ast::Query, into: &InsertColumns<'_>) -> SqlResult<InsertSource> {
        let nothing = DmlScope { scope: Scope::default(), extra_columns: Vec::new() };
        if let (QueryBody::Values(rows), true) = (&query.body, is_bare(query)) {
            if let [values] = &rows[..] {
                return self.insert_one(values, into, &nothing);
            }
            let mut width = None;
            let rows = rows.iter().map(|values| {
                let given = self.without_sets(NO_SETS, |binder| binder.all_given(values, &nothing.scope))?;
                if *width.get_or_insert(given.len()) != given.len() {
                    return Err(self.values_length_error(values));
                }
                into.row_of(self, (values, given), &nothing)
            });
            return Ok(into.in_written_order(rows.collect::<SqlResult<_>>()?));
        }
        let bound = self.query_with_unknowns(query)?;
        into.check_width(bound.columns.len())?;
        let mut row = into.defaults.clone();
        for (n, given) in bound.columns.iter().enumerate() {
            // Untyped literals and parameters take the type of the target column.
            let value = match open_output(&bound.rel, n) {
                Some(literal) if given.ty.oid == oids::UNKNOWN => TypedExpr {
                    at: output_position(query, n, bound.columns.len()),
                    ..TypedExpr::new(literal.clone(), given.ty)
                },
                _ if given.ty.oid == oids::UNKNOWN => TypedExpr::new(Expr::Column(n), SqlType::TEXT),
                _ => TypedExpr {
                    node: output_expr(query, n, bound.columns.len())
                        .map(|expr| (NodeKey::of(expr), given.ty.oid)),
                    ..TypedExpr::new(Expr::Column(n), given.ty)
                },
            };
            into.set(self, &mut row, n, value, &nothing)?;
        }
        self.use_inserted_row(&row);
        Ok(InsertSource::Query(Rel::Project(Box::new(bound.rel), row)))
    }

    /// Binds single-row VALUES, which acts as a select list and so may contain set-returning functions.
    fn insert_one(
        &mut self,
        values: &[ast::Expr],
        into: &InsertColumns<'_>,
        dml_scope: &DmlScope,
    ) -> SqlResult<InsertSource> {
        let outer = self.sets.replace(Vec::new());
        let row = into.row(self, values, dml_scope);
        let mut sets = SetReturningCalls::new(std::mem::replace(&mut self.sets, outer).unwrap_or_default());
        let mut row = row?;
        if sets.is_empty() {
            return Ok(InsertSource::Values(vec![row]));
        }
        let rel = sets.project_all_calls(Rel::SingleRow);
        row.iter_mut().for_each(|value| sets.replace_with_columns(value));
        Ok(InsertSource::Query(Rel::Project(Box::new(rel), row)))
    }

    /// Resolves the column list of an INSERT to positions in the target's scope. An empty list means all columns.
    fn insert_columns<'a>(
        &self,
        target: &dyn AssignmentTarget,
        named: &'a [ast::ColumnTarget],
    ) -> SqlResult<Vec<(usize, &'a [IndirectionStep])>> {
        // Assigning several elements or fields of one column does not count as a duplicate.
        let is_again = |n: usize| {
            let same = |other: &ast::ColumnTarget| other.name == named[n].name && !other.path.is_empty();
            !named[n].path.is_empty() && named[..n].iter().any(same)
        };
        let once: Vec<usize> = (0..named.len()).filter(|n| !is_again(*n)).collect();
        let names: Vec<&str> = once.iter().map(|n| named[*n].name.as_str()).collect();
        let live =
            target.scope().columns.iter().enumerate().filter(|(_, c)| !c.is_qualified_only).map(|(n, _)| n);
        let chosen = chosen(live, |name| target.find(name), target.name(), &names);
        let chosen = chosen.map_err(|(n, error)| self.with_position(error, named[once[n]].at))?;
        if named.is_empty() {
            return Ok(chosen.into_iter().map(|n| (n, &[][..])).collect());
        }
        let place = |column: &'a ast::ColumnTarget| {
            let found =
                target.find(&column.name).ok_or_else(|| undefined_column_in(&column.name, target.name()))?;
            Ok((found, &column.path[..]))
        };
        named.iter().map(place).collect()
    }

    /// Binds the defaults of the columns that COPY FROM omits, and requires the INSERT privilege on the `given` columns.
    pub fn bind_copy_defaults(
        &mut self,
        table: &TableInfo,
        given: &[usize],
    ) -> SqlResult<Vec<(usize, Expr)>> {
        let way = WritePath(vec![(self.use_target(table.oid, PrivilegeSet::INSERT), None)]);
        given.iter().for_each(|n| self.use_written(&way, *n, PrivilegeSet::INSERT));
        let others = table.columns.iter().enumerate().filter(|(n, _)| !given.contains(n));
        others.map(|(n, column)| Ok((n, self.bind_column_default(column)?))).collect()
    }

    /// Binds a column's DEFAULT and coerces it to the column's type.
    pub fn bind_column_default(&mut self, column: &ColumnInfo) -> SqlResult<Expr> {
        if column.dropped || column.generated {
            return Ok(Expr::Const(Datum::Null));
        }
        let of_domain = || column.domain()?.default.as_deref();
        let text = column.default.as_deref().or_else(of_domain);
        let bind = |binder: &mut Self| {
            let typed = match text {
                Some(text) => binder
                    .expr(&sextant_catalog::stored_expr::parse_stored_expression(text)?, &Scope::default())?,
                // NULL is coerced too, because a domain may reject it.
                None => TypedExpr::new(Expr::Const(Datum::Null), column.ty),
            };
            binder.assign(typed, column)
        };
        // An identity column needs no privileges on its sequence.
        let expr =
            self.without_recording_calls(|binder| binder.bind_stored(bind)).map_err(|error| match text {
                Some(_) => error.with_context_line(format!("default value of column \"{}\"", column.name)),
                None => error,
            })?;
        self.use_calls(&expr);
        Ok(expr)
    }

    /// Binds a new DEFAULT expression that a DDL statement specifies for a column.
    pub fn bind_new_default(&mut self, column: &ColumnInfo, value: &ast::Expr) -> SqlResult<Expr> {
        let subqueries = self.subqueries.len();
        self.no_aggregate = "aggregate functions are not allowed in DEFAULT expressions";
        let typed = self.expr(value, &Scope::default())?;
        self.reject_subqueries_and_params(subqueries, &typed.expr, "DEFAULT expression")?;
        self.assign(typed, column)
    }

    /// Binds a value that may be the keyword DEFAULT.
    pub(super) fn value_or_default(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<ValueOrDefault> {
        match expr.kind {
            ExprKind::Default => Ok(ValueOrDefault::Default),
            _ => self.expr(expr, scope).map(ValueOrDefault::Value),
        }
    }

    /// Binds a list of values that may include DEFAULT, expanding `row.*`.
    fn all_given(&mut self, values: &[ast::Expr], scope: &Scope) -> SqlResult<Vec<ValueOrDefault>> {
        let mut all = Vec::with_capacity(values.len());
        for value in values {
            match self.expand_star(value, scope)? {
                Some(fields) => all.extend(fields.into_iter().map(ValueOrDefault::Value)),
                None => all.push(self.value_or_default(value, scope)?),
            }
        }
        Ok(all)
    }
}

/// Returns the locks that the `nextval` calls in a row need.
fn sequence_locks(row: &[Expr]) -> Vec<(u32, TableLock)> {
    let mut locks = Vec::new();
    for value in row {
        value.any_subexpr(&mut |part| {
            if let Expr::NextVal(sequence) = part {
                locks.push((sequence.oid, TableLock::AccessShare));
            }
            false
        });
    }
    locks
}

/// Resolves column names to positions, in the order given. An empty list means all columns.
pub fn resolve_column_positions(table: &TableInfo, named: &[String]) -> SqlResult<Vec<usize>> {
    let names: Vec<&str> = named.iter().map(String::as_str).collect();
    let all = table.live_columns().map(|(n, _)| n);
    chosen(all, |name| table.column_position(name), &table.name, &names).map_err(|(_, error)| error)
}

/// Resolves column names and rejects duplicates. An error includes the index of the offending name in `named`.
fn chosen(
    all: impl Iterator<Item = usize>,
    find: impl Fn(&str) -> Option<usize>,
    relation: &str,
    named: &[&str],
) -> Result<Vec<usize>, (usize, SqlError)> {
    if named.is_empty() {
        return Ok(all.collect());
    }
    let mut found: Vec<usize> = Vec::with_capacity(named.len());
    for (place, name) in named.iter().enumerate() {
        let n = find(name).ok_or_else(|| (place, undefined_column_in(name, relation)))?;
        if found.contains(&n) {
            let message = format!("column \"{name}\" specified more than once");
            return Err((place, SqlError::new(sqlstate::DUPLICATE_COLUMN, message)));
        }
        found.push(n);
    }
    Ok(found)
}

/// Returns the literal or parameter that forms output column `n` of a query, so that the caller can assign its type.
fn open_output(rel: &Rel, n: usize) -> Option<&Expr> {
    match rel {
        Rel::Sort(input, _) | Rel::Limit { input, .. } | Rel::Filter(input, _) => open_output(input, n),
        Rel::Project(input, exprs) => match exprs.get(n)? {
            Expr::Column(below) => open_output(input, *below),
            literal @ (Expr::Const(_) | Expr::Param(_)) => Some(literal),
            _ => None,
        },
        _ => None,
    }
}

/// Rejects an inserted value for a generated column or a GENERATED ALWAYS identity column.
fn refuse_generated(column: &ColumnInfo) -> SqlResult<()> {
    let refused = reject_generated_always(column, |name| {
        format!("cannot insert a non-DEFAULT value into column \"{name}\"")
    });
    refused.map_err(|error| match column.identity {
        Some(_) => error.hint("Use OVERRIDING SYSTEM VALUE to override."),
        None => error,
    })
}
