//! Binds SELECT: WHERE, grouping, the select list, DISTINCT, ORDER BY and LIMIT.

use std::borrow::Cow;

use sextant_catalog::limits::OUTPUT_COLUMNS_MAX;
use sextant_expr::rel::Rel;
use sextant_expr::{Expr, SortKey};
use sextant_parser::ast;
use sextant_parser::ast::{Distinct, ExprKind, Literal, SortBy, Target};
use sextant_planner::can_lock_in_scan;
use sextant_session::Column;
use sextant_session::parse::output_name;
use sextant_values::key::KeyOrder;
use sextant_values::{Collation, SqlError, SqlResult, SqlType, sqlstate};

use super::locking::{Locks, is_hidden, is_id, is_table, skip_updated_rows};
use super::operator::symbol_of;
use super::set_returning::SetReturningCalls;
use super::volatile_conditions::factor_volatile_or;
use super::{Binder, BoundQuery, Scope, ScopeColumn, TypedExpr};

/// A column of a select list.
pub(super) struct Output {
    pub(super) typed: TypedExpr,
    pub(super) name: String,
}

/// The unbound ORDER BY, LIMIT and OFFSET clauses of a query.
pub(super) struct TrailingClauses<'q> {
    pub(super) order: &'q [SortBy],
    pub(super) limit: Option<&'q ast::Expr>,
    pub(super) offset: Option<&'q ast::Expr>,
    /// Whether FETCH has WITH TIES.
    pub(super) ties: bool,
    /// Whether untyped literals and parameters in the select list stay unknown, to be resolved by an enclosing set operation or
    /// INSERT.
    pub(super) open: bool,
}

impl<'q> TrailingClauses<'q> {
    /// Extracts the trailing clauses of a query.
    pub(super) fn of(query: &'q ast::Query) -> SqlResult<TrailingClauses<'q>> {
        let ties = query.limit.as_ref().is_some_and(|limit| limit.with_ties);
        if ties && query.order_by.is_empty() {
            return Err(SqlError::syntax("WITH TIES cannot be specified without ORDER BY clause"));
        }
        let limit = query.limit.as_ref().and_then(|limit| limit.count.as_ref());
        Ok(TrailingClauses {
            order: &query.order_by,
            limit,
            offset: query.offset.as_deref(),
            ties,
            open: false,
        })
    }
}

impl Binder<'_> {
    pub(super) fn select(
        &mut self,
        select: &ast::Select,
        tail: &TrailingClauses<'_>,
        locks: &Locks<'_>,
    ) -> SqlResult<BoundQuery> {
        reject_select_into(select)?;
        let locks = &locks.with_system_columns(self.uses_system_columns);
        let (mut rel, scope) = self.from(&select.from, locks)?;
        locks.check_names(&scope)?;
        let outer = self.aggregates.take();
        if let Some(condition) = &select.filter {
            let why =
                std::mem::replace(&mut self.no_aggregate, "aggregate functions are not allowed in WHERE");
            let no_sets = "set-returning functions are not allowed in WHERE";
            let first = self.subqueries.len();
            let typed = self.without_sets(no_sets, |binder| binder.expr(condition, &scope))?;
            self.no_aggregate = why;
            let condition = self.where_condition(typed)?;
            let mut condition = self.with_fixed_keys(condition, first);
            if locks.is_empty() {
                self.prefer_semi_joins(&mut condition);
            }
            rel = Rel::Filter(Box::new(rel), self.with_parameter_values(condition));
        }
        self.aggregates = Some(Vec::new());
        self.sets = Some(Vec::new());
        self.windows = Some(self.named_windows(&select.windows, &scope)?);
        let mut targets = Cow::from(&select.targets[..]);
        if scope.columns.is_empty() && !select.from.is_empty() {
            // For tables without columns, `*` expands to nothing.
            targets
                .to_mut()
                .retain(|target| !matches!(&target.value.kind, ExprKind::Star(of) if of.is_empty()));
        }
        let mut outputs = match tail.open && select.distinct.is_none() {
            true => self.open_outputs(&targets, &scope)?,
            false => self.outputs(&targets, &scope)?,
        };
        let mut having = match &select.having {
            Some(condition) => {
                let typed =
                    self.without_sets("set-returning functions are not allowed in HAVING", |binder| {
                        let why = "window functions are not allowed in HAVING";
                        binder.without_windows(why, |binder| binder.expr(condition, &scope))
                    })?;
                Some(factor_volatile_or(self.condition(typed, "HAVING")?))
            }
            None => None,
        };
        let shown = outputs.len();
        let mut order = self.order(tail.order, &mut outputs, &scope)?;
        let on = match &select.distinct {
            Some(Distinct::On(keys)) => self.distinct_on(keys, &mut outputs, &scope)?,
            _ => Vec::new(),
        };
        let calls = std::mem::replace(&mut self.aggregates, outer).unwrap_or_default();
        let grouping = self.grouping(select.group_by.as_ref(), &outputs[..shown], &scope)?;
        outputs.iter_mut().for_each(|output| self.register_record_type(&mut output.typed));
        let mut windows = self.windows.take().unwrap_or_default();
        let mut sets = SetReturningCalls::new(self.sets.take().unwrap_or_default());
        let is_grouping =
            |output: &Output| output.typed.expr.any_subexpr(&mut |e| matches!(e, Expr::Grouping(_)));
        let is_grouped = select.group_by.is_some()
            || !calls.is_empty()
            || having.is_some()
            || outputs.iter().any(is_grouping);
        for (there, what) in [
            (is_grouped, "aggregate functions"),
            (!windows.is_empty(), "window functions"),
            (!sets.is_empty(), "set-returning functions in the target list"),
        ] {
            if there && !locks.is_empty() {
                let message = format!("{} is not allowed with {what}", locks.spelled());
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
        }
        let columns = result_columns(&outputs[..shown], &scope);
        if is_grouped {
            let exprs = exprs_of(&mut outputs).chain(&mut having).chain(windows.exprs_mut()).collect();
            rel = self.group(rel, (grouping, calls), exprs, &mut sets, &scope)?;
            if let Some(condition) = having {
                rel = Rel::Filter(Box::new(rel), condition);
            }
        }
        if !windows.is_empty() {
            self.tree_depth.add_relation_levels(windows.levels())?;
            // Set-returning functions are evaluated after window functions, except for those that the windows reference.
            rel = sets.project_calls_in(rel, windows.exprs());
            exprs_of(&mut outputs)
                .chain(windows.exprs_mut())
                .for_each(|expr| sets.replace_with_columns(expr));
            rel = windows.apply(rel, exprs_of(&mut outputs).chain(sets.args_mut()));
        }
        if !sets.is_empty() {
            rel = sets.project_all_calls(rel);
            exprs_of(&mut outputs).for_each(|expr| sets.replace_with_columns(expr));
        }
        let domains = outputs[..shown].iter().map(|output| output.typed.domain).collect();
        let is_distinct = select.distinct == Some(Distinct::Rows);
        if is_distinct && outputs.len() > shown {
            return Err(SqlError::new(
                sqlstate::INVALID_COLUMN_REFERENCE,
                "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
            ));
        }
        skip_updated_rows(&mut rel, &scope);
        let first_id = outputs.len();
        // After grouping or DISTINCT, an output row no longer corresponds to a single table row.
        let is_row = !is_grouped && select.distinct.is_none() && locks.needs_cursor_row_ids();
        let ids = scope
            .columns
            .iter()
            .enumerate()
            .filter(|(_, column)| is_row && (is_id(column) || is_table(column)));
        let table_of = |column: &ScopeColumn| if is_table(column) { 0 } else { column.table_oid };
        let places = locks.needs_cursor_row_ids().then(|| ids.clone().map(|(_, id)| table_of(id)).collect());
        let hidden = ids.map(|(n, _)| n);
        outputs.extend(hidden.map(|n| Output { typed: scope.column_ref(n), name: String::new() }));
        let types: Vec<SqlType> = outputs.iter().map(|o| o.typed.ty).collect();
        let exprs = outputs.into_iter().map(|o| o.typed.expr).collect();
        rel = project_for_sort(rel, exprs, if is_distinct { &[] } else { &order });
        if is_distinct {
            rel = Rel::Distinct(Box::new(rel), self.equality_types(&types)?);
        }
        // Rows with equal DISTINCT ON keys must be adjacent. The remaining ORDER BY keys decide which of them is kept.
        let sorts = |key: &SortKey, (n, ty): &(usize, SqlType)| {
            key.expr == Expr::Column(*n) && key.ty.has_same_equality(*ty)
        };
        let mut leading = order.iter().take_while(|key| on.iter().any(|one| sorts(key, one))).count();
        for one in &on {
            if !order[..leading].iter().any(|key| sorts(key, one)) {
                order.insert(leading, sort_key(one.0, one.1, KeyOrder::default()));
                leading += 1;
            }
        }
        if !order.is_empty() {
            rel = Rel::Sort(Box::new(rel), order);
        }
        if !on.is_empty() {
            let keys = on.iter().map(|(n, ty)| (Expr::Column(*n), ty.for_equality_comparison())).collect();
            rel = Rel::DistinctOn(Box::new(rel), keys);
        }
        if !locks.is_empty() && rel.locks_rows() && !can_lock_in_scan(&rel, &[]) {
            rel = Rel::Lock(Box::new(rel));
        }
        rel = self.limit(rel, tail)?;
        if types.len() > shown {
            let places = places.as_ref().map_or(0, Vec::len);
            let kept = (0..shown).chain(first_id..first_id + places);
            rel = Rel::Project(Box::new(rel), kept.map(Expr::Column).collect());
        }
        self.cursor_table_oids = places.unwrap_or_default();
        Ok(BoundQuery { rel, columns, domains })
    }

    /// Binds a select list. Literals and parameters that are still untyped become text.
    pub(super) fn outputs(&mut self, items: &[Target], scope: &Scope) -> SqlResult<Vec<Output>> {
        let outputs = self.open_outputs(items, scope)?;
        let known =
            |output: Output| Ok(Output { typed: self.unknown_to_text(output.typed)?, name: output.name });
        outputs.into_iter().map(known).collect()
    }

    /// Binds a select list, leaving untyped literals and parameters as type unknown.
    fn open_outputs(&mut self, items: &[Target], scope: &Scope) -> SqlResult<Vec<Output>> {
        let mut outputs = Vec::with_capacity(items.len());
        for Target { value, alias } in items {
            if outputs.len() >= OUTPUT_COLUMNS_MAX {
                let message = format!("target lists can have at most {OUTPUT_COLUMNS_MAX} entries");
                return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
            }
            if let ExprKind::AllFields(row) = &value.kind {
                let row = self.expr(row, scope)?;
                let fields = self.all_fields(&row).map_err(|error| self.with_position(error, value.at))?;
                self.note_in(|notes| {
                    notes.fields.insert(value.at.0, fields.iter().map(|(name, _)| name.clone()).collect());
                });
                outputs.extend(fields.into_iter().map(|(name, typed)| Output { typed, name }));
                continue;
            }
            let ExprKind::Star(table) = &value.kind else {
                let name = alias.clone().unwrap_or_else(|| output_name(&self.catalog_snapshot, value));
                outputs.push(Output { typed: self.expr(value, scope)?, name });
                continue;
            };
            self.check_qualifier(table, scope).map_err(|error| self.with_position(error, value.at))?;
            let before = outputs.len();
            self.with_qualifier(table, scope, |_, scope| {
                all_columns(scope, table.last().map(String::as_str), &mut outputs)
            });
            self.note_in(|notes| {
                let name = |output: &Output| match output.typed.expr {
                    Expr::Column(n) => {
                        scope.columns.get(n).map(|column| (column.table_alias.clone(), column.name.clone()))
                    }
                    _ => None,
                };
                let names: Option<Vec<_>> = outputs[before..].iter().map(name).collect();
                notes
                    .unlisted_columns
                    .extend(self.ambiguous_star_origins(names.as_deref().unwrap_or_default()));
                notes.stars.extend(names.filter(|names| !names.is_empty()).map(|names| (value.at.0, names)));
            });
            if outputs.len() == before
                && let Some(row) = self.variable(table)
            {
                self.record_argument_star(value, table);
                let fields = self.all_fields(&row?).map_err(|error| self.with_position(error, value.at))?;
                outputs.extend(fields.into_iter().map(|(name, typed)| Output { typed, name }));
                continue;
            }
            if outputs.len() == before
                && let Some(name) = table.last()
            {
                outputs.extend(self.with_qualifier(table, scope, |binder, _| binder.expand_outer_star(name)));
                if table.len() == 1 && outputs.len() > before {
                    let names = outputs[before..].iter().map(|output| (name.clone(), output.name.clone()));
                    self.note_in(|notes| _ = notes.stars.insert(value.at.0, names.collect()));
                }
            }
            if outputs.len() == before {
                let error = match table.last() {
                    None if !scope.columns.is_empty() => continue,
                    None => SqlError::syntax("SELECT * with no tables specified is not valid"),
                    Some(table) => {
                        let message = format!("missing FROM-clause entry for table \"{table}\"");
                        SqlError::new(sqlstate::UNDEFINED_TABLE, message)
                    }
                };
                return Err(self.with_position(error, value.at));
            }
        }
        let of_scope = outputs.iter().filter_map(|output| match output.typed.expr {
            Expr::Column(n) => scope.columns.get(n),
            _ => None,
        });
        of_scope.for_each(|column| self.note_column(column));
        Ok(outputs)
    }

    /// Binds ORDER BY. Sort expressions that are not in the select list are appended to `outputs`.
    fn order(
        &mut self,
        order: &[SortBy],
        outputs: &mut Vec<Output>,
        scope: &Scope,
    ) -> SqlResult<Vec<SortKey>> {
        let shown = outputs.len();
        let mut keys = Vec::with_capacity(order.len());
        for item in order {
            let (n, ty) = match self.output_reference(&item.value, &outputs[..shown], "ORDER BY")? {
                Some(n) => {
                    // A sort key needs a resolved type.
                    outputs[n].typed = self.unknown_to_text(outputs[n].typed.clone())?;
                    (n, outputs[n].typed.ty)
                }
                None => {
                    let typed = self.expr(&item.value, scope)?;
                    let typed = self.unknown_to_text(typed)?;
                    let ty = typed.ty;
                    // The sort key may have a different collation than the same column in the select list.
                    (find_or_add_output(typed, outputs), ty)
                }
            };
            if !ty.is_comparable() {
                let message = format!(
                    "could not identify an ordering operator for type {}",
                    self.type_display_name(ty)
                );
                let error = SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
                    .hint("Use an explicit ordering operator or modify the query.");
                return Err(self.with_position(error, item.value.at));
            }
            let ty = self.sort_key_type(ty).map_err(|error| self.with_position(error, item.value.at))?;
            keys.push(sort_key(n, ordered_by(item, ty), key_order(item)?));
        }
        Ok(keys)
    }

    /// Binds the DISTINCT ON keys. Returns each key's position in the select list and its comparison type.
    fn distinct_on(
        &mut self,
        keys: &[ast::Expr],
        outputs: &mut Vec<Output>,
        scope: &Scope,
    ) -> SqlResult<Vec<(usize, SqlType)>> {
        let shown = outputs.len();
        keys.iter()
            .map(|key| match self.output_reference(key, &outputs[..shown], "DISTINCT ON")? {
                Some(n) => Ok((n, self.sort_key_type(outputs[n].typed.ty)?)),
                None => {
                    let typed = self.expr(key, scope)?;
                    let typed = self.unknown_to_text(typed)?;
                    let ty = self.sort_key_type(typed.ty)?;
                    Ok((find_or_add_output(typed, outputs), ty))
                }
            })
            .collect()
    }

    /// Resolves an output column number or name, as used in ORDER BY and GROUP BY. Returns `None` for other expressions.
    pub(super) fn output_reference(
        &self,
        expr: &ast::Expr,
        outputs: &[Output],
        clause: &str,
    ) -> SqlResult<Option<usize>> {
        match &expr.kind {
            ExprKind::Literal(Literal::Integer(n)) => {
                let position = usize::try_from(*n).ok().filter(|n| (1..=outputs.len()).contains(n));
                position.map(|n| Some(n - 1)).ok_or_else(|| {
                    let message = format!("{clause} position {n} is not in select list");
                    self.with_position(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message), expr.at)
                })
            }
            ExprKind::Literal(literal) if !matches!(literal, Literal::Bool(_)) => {
                Err(self
                    .with_position(SqlError::syntax(format!("non-integer constant in {clause}")), expr.at))
            }
            ExprKind::Column(names) => {
                let [name] = &names[..] else { return Ok(None) };
                let mut found = outputs.iter().enumerate().filter(|(_, o)| o.name == *name);
                let Some((n, first)) = found.next() else { return Ok(None) };
                if found.any(|(_, other)| other.typed.expr != first.typed.expr) {
                    let message = format!("{clause} \"{name}\" is ambiguous");
                    return Err(
                        self.with_position(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message), expr.at)
                    );
                }
                Ok(Some(n))
            }
            _ => Ok(None),
        }
    }

    /// Binds LIMIT and OFFSET, which are bigint expressions without column references.
    pub(super) fn limit(&mut self, rel: Rel, tail: &TrailingClauses<'_>) -> SqlResult<Rel> {
        if tail.limit.is_none() && tail.offset.is_none() {
            return Ok(rel);
        }
        let no_sets = "set-returning functions are not allowed in LIMIT";
        let mut bind = |e: &ast::Expr, clause: &str| {
            let typed = self.without_sets(no_sets, |binder| binder.expr(e, &Scope::default()));
            let typed = typed.map_err(|e| match e.sqlstate {
                sqlstate::UNDEFINED_COLUMN => SqlError::new(
                    sqlstate::INVALID_COLUMN_REFERENCE,
                    format!("argument of {clause} must not contain variables"),
                ),
                _ => e,
            })?;
            let typed = self.coerce(typed, SqlType::INT8, sextant_values::cast::Context::Assignment)?;
            let count = self.fold(typed).expr;
            SqlResult::Ok(self.with_parameter_values(count))
        };
        let limit = tail.limit.map(|e| bind(e, "LIMIT")).transpose()?;
        let offset = tail.offset.map(|e| bind(e, "OFFSET")).transpose()?;
        match (order_of(&rel), limit) {
            (Some(keys), Some(limit)) if tail.ties => {
                Ok(Rel::LimitWithTies { keys: keys.to_vec(), input: Box::new(rel), limit, offset })
            }
            (_, limit) => Ok(Rel::Limit { input: Box::new(rel), limit, offset }),
        }
    }
}

/// Returns the sort keys of a relation, if it is sorted.
fn order_of(rel: &Rel) -> Option<&[SortKey]> {
    match rel {
        Rel::Sort(_, keys) => Some(keys),
        Rel::DistinctOn(input, _) | Rel::Lock(input) => order_of(input),
        _ => None,
    }
}

/// Returns the type in which an ORDER BY item is sorted. `USING ~<~` and `USING ~>~` sort bytewise.
pub(super) fn ordered_by(item: &SortBy, ty: SqlType) -> SqlType {
    match item.using.as_ref().map(symbol_of) {
        Some(Ok("~<~" | "~>~")) => ty.with_collation(Collation::C),
        _ => ty,
    }
}

/// Returns the sort direction and NULL ordering of an ORDER BY item.
pub(super) fn key_order(item: &SortBy) -> SqlResult<KeyOrder> {
    let descending = match item.using.as_ref().map(symbol_of).transpose()? {
        None => item.descending,
        Some("<" | "~<~") => false,
        Some(">" | "~>~") => true,
        Some(symbol) => {
            let message = format!("operator {symbol} is not a valid ordering operator");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .hint("Ordering operators must be \"<\" or \">\" members of btree operator families."));
        }
    };
    Ok(KeyOrder { descending, nulls_first: item.nulls_first.unwrap_or(descending) })
}

pub(super) fn sort_key(n: usize, ty: SqlType, order: KeyOrder) -> SortKey {
    SortKey { expr: Expr::Column(n), ty, order }
}

fn exprs_of(outputs: &mut [Output]) -> impl Iterator<Item = &mut Expr> {
    outputs.iter_mut().map(|output| &mut output.typed.expr)
}

/// Returns the position of an expression in the select list, appending it if necessary.
pub(super) fn find_or_add_output(typed: TypedExpr, outputs: &mut Vec<Output>) -> usize {
    outputs.iter().position(|o| o.typed.expr == typed.expr).unwrap_or_else(|| {
        outputs.push(Output { typed, name: String::new() });
        outputs.len() - 1
    })
}

pub(super) fn all_columns(scope: &Scope, table: Option<&str>, outputs: &mut Vec<Output>) {
    let of_table = |table: &str| {
        // Dropped columns have no name.
        let is_its = |c: &ScopeColumn| c.table_alias == table && c.is_named() && !is_hidden(c);
        (0..scope.columns.len()).filter(|n| is_its(&scope.columns[*n])).collect()
    };
    for n in table.map_or_else(|| scope.star_columns(), of_table) {
        outputs.push(Output { typed: scope.column_ref(n), name: scope.columns[n].name.clone() });
    }
}

/// Describes the result columns. A plain column reference reports its source table and column.
pub(super) fn result_columns(outputs: &[Output], scope: &Scope) -> Vec<Column> {
    let describe = |output: &Output| {
        let origin = match output.typed.expr {
            Expr::Column(n) => scope.columns.get(n).map(|c| (c.table_oid, c.attnum)),
            _ => None,
        };
        let (table_oid, attnum) = origin.unwrap_or((0, 0));
        Column { table_oid, attnum, ..Column::new(output.name.clone(), output.typed.ty) }
    };
    outputs.iter().map(describe).collect()
}

fn reject_select_into(select: &ast::Select) -> SqlResult<()> {
    match select.into {
        Some(_) => Err(SqlError::unsupported("SELECT INTO")),
        None => Ok(()),
    }
}

/// Projects a select list. As in PostgreSQL, the columns that repeat a volatile sort key use the value by which the row was sorted.
fn project_for_sort(input: Rel, exprs: Vec<Expr>, order: &[SortKey]) -> Rel {
    let is_key = |n: usize| order.iter().any(|key| key.expr == Expr::Column(n));
    let is_repeated = |key: &Expr| {
        exprs.iter().enumerate().any(|(n, expr)| !is_key(n) && expr.any_subexpr(&mut |part| part == key))
    };
    let keys: Vec<usize> = (0..exprs.len()).filter(|n| is_key(*n) && exprs[*n].is_volatile()).collect();
    if !keys.iter().any(|n| is_repeated(&exprs[*n])) {
        return Rel::Project(Box::new(input), exprs);
    }
    let (mut exprs, mut columns) = (exprs, (0..input.width()).map(Expr::Column).collect::<Vec<_>>());
    for n in keys {
        columns.push(std::mem::replace(&mut exprs[n], Expr::Column(columns.len())));
    }
    exprs.iter_mut().for_each(|expr| expr.reuse_volatile_columns(&columns));
    Rel::Project(Box::new(Rel::Project(Box::new(input), columns)), exprs)
}
