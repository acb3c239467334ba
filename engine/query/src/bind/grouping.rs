//! Binds GROUP BY, including GROUPING SETS, ROLLUP and CUBE, and checks that the query uses only grouped or aggregated columns.
//!
//! With several grouping sets, the input is cross-joined with the set numbers, and the set number becomes an extra key. A key is
//! NULL in each set that does not group by it. If the aggregates allow it, the input is first grouped by all keys, which can be
//! vectorized and usually leaves few rows to join.

use std::borrow::Cow;

use sextant_expr::aggregates::in_two_stages;
use sextant_expr::rel::{AggregateCall, JoinKind, Rel};
use sextant_expr::{Call, Expr};
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, GroupBy, GroupingItem};
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::select::Output;
use super::set_returning::SetReturningCalls;
use super::system_columns::is_system_column;
use super::{Binder, Scope, ScopeColumn, TypedExpr};

/// The maximum number of grouping sets, as in PostgreSQL.
const SETS_MAX: usize = 4096;
/// The maximum number of CUBE elements, as in PostgreSQL.
const CUBE_MAX: usize = 12;
/// The maximum number of arguments of GROUPING.
const ARGS_MAX: usize = 31;

/// A bound GROUP BY clause.
pub(super) struct Grouping {
    keys: Vec<(Expr, SqlType)>,
    /// The indexes into `keys` of each grouping set. A plain GROUP BY has one set with all keys.
    sets: Vec<Vec<usize>>,
    /// The keys that belong to one output column, as pairs of output and key index. In `SELECT a, a ... GROUP BY GROUPING SETS
    /// (1, 2)`, the second column is a key of its own, because each column is NULL in the other's set.
    output_keys: Vec<(usize, usize)>,
}

impl Binder<'_> {
    pub(super) fn grouping(
        &mut self,
        group_by: Option<&GroupBy>,
        outputs: &[Output],
        scope: &Scope,
    ) -> SqlResult<Grouping> {
        let mut grouping = Grouping { keys: Vec::new(), sets: vec![Vec::new()], output_keys: Vec::new() };
        let Some(group_by) = group_by else { return Ok(grouping) };
        let why = "aggregate functions are not allowed in GROUP BY";
        let outer = std::mem::replace(&mut self.no_aggregate, why);
        for item in &group_by.items {
            let ways = self.sets(item, &mut grouping, outputs, scope)?;
            check_sets(grouping.sets.len().saturating_mul(ways.len()))?;
            let with = |set: &Vec<usize>, way: &Vec<usize>| {
                let more = way.iter().filter(|n| !set.contains(n));
                set.iter().chain(more).copied().collect::<Vec<usize>>()
            };
            let sets = grouping.sets.iter().flat_map(|set| ways.iter().map(move |way| with(set, way)));
            grouping.sets = sets.collect();
        }
        self.no_aggregate = outer;
        if group_by.distinct {
            let mut seen = std::collections::HashSet::new();
            grouping.sets.retain(|set| {
                let mut sorted = set.clone();
                sorted.sort_unstable();
                seen.insert(sorted)
            });
        }
        Ok(grouping)
    }

    /// Expands a GROUP BY item into grouping sets.
    fn sets(
        &mut self,
        item: &GroupingItem,
        grouping: &mut Grouping,
        outputs: &[Output],
        scope: &Scope,
    ) -> SqlResult<Vec<Vec<usize>>> {
        let mut parts = |binder: &mut Self, exprs: &[ast::Expr]| {
            exprs
                .iter()
                .map(|expr| binder.group_keys(expr, grouping, outputs, scope))
                .collect::<SqlResult<Vec<_>>>()
        };
        Ok(match item {
            GroupingItem::Expr(expr) => vec![self.group_keys(expr, grouping, outputs, scope)?],
            GroupingItem::Empty => vec![Vec::new()],
            GroupingItem::Rollup(exprs) => {
                let parts = parts(self, exprs)?;
                (0..=parts.len()).rev().map(|n| parts[..n].concat()).collect()
            }
            GroupingItem::Cube(exprs) => {
                if exprs.len() > CUBE_MAX {
                    let message = format!("CUBE is limited to {CUBE_MAX} elements");
                    return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
                }
                let parts = parts(self, exprs)?;
                let chosen = |set: usize| {
                    let of_set = parts.iter().enumerate().filter(move |(n, _)| set & 1 << n != 0);
                    of_set.flat_map(|(_, keys)| keys.iter().copied()).collect()
                };
                (0..1 << parts.len()).rev().map(chosen).collect()
            }
            GroupingItem::Sets(items) => {
                let mut all = Vec::new();
                for item in items {
                    all.append(&mut self.sets(item, grouping, outputs, scope)?);
                    check_sets(all.len())?;
                }
                all
            }
        })
    }

    /// Adds the keys of a grouping expression to `grouping` and returns their indexes. `(a, b)` is two keys.
    fn group_keys(
        &mut self,
        expr: &ast::Expr,
        grouping: &mut Grouping,
        outputs: &[Output],
        scope: &Scope,
    ) -> SqlResult<Vec<usize>> {
        let exprs = match &expr.kind {
            ExprKind::Row { fields, explicit: false } => fields.as_slice(),
            _ => std::slice::from_ref(expr),
        };
        let mut places = Vec::with_capacity(exprs.len());
        for expr in exprs {
            let (TypedExpr { expr, ty, .. }, output) = self.group_key(expr, outputs, scope)?;
            let ty = self.sort_key_type(ty)?.for_equality_comparison();
            let repeats_earlier = |n: &usize| outputs[..*n].iter().any(|earlier| earlier.typed.expr == expr);
            let output = output.filter(repeats_earlier);
            places.push(grouping.find_or_add_key(expr, ty, output));
        }
        Ok(places)
    }

    /// Binds one key. Also returns the output column that it refers to by position or name, if any.
    fn group_key(
        &mut self,
        expr: &ast::Expr,
        outputs: &[Output],
        scope: &Scope,
    ) -> SqlResult<(TypedExpr, Option<usize>)> {
        // In GROUP BY, an input column takes precedence over an output column of the same name. Variables and
        // the columns of enclosing queries do not.
        let is_input = |name: &str| scope.resolve_column(None, name).is_ok() || is_system_column(name);
        let named = match &expr.kind {
            ExprKind::Column(names) if matches!(&names[..], [name] if !is_input(name)) => {
                self.output_reference(expr, outputs, "GROUP BY")?
            }
            _ => None,
        };
        let (bound, output) = match named {
            Some(n) => (outputs[n].typed.clone(), Some(n)),
            None => match self.expr(expr, scope) {
                Ok(typed) if !matches!(typed.expr, Expr::Const(_)) => (typed, None),
                other => match self.output_reference(expr, outputs, "GROUP BY")? {
                    Some(n) => (outputs[n].typed.clone(), Some(n)),
                    None => (other?, None),
                },
            },
        };
        if bound.expr.any_subexpr(&mut |e| matches!(e, Expr::Aggregate(_))) {
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, self.no_aggregate));
        }
        if bound.expr.any_subexpr(&mut |e| matches!(e, Expr::Window(_))) {
            return Err(self.no_window_here());
        }
        Ok((self.unknown_to_text(bound)?, output))
    }

    /// Adds the aggregation to `rel`, and rewrites `exprs` to refer to its output. `exprs` begins with the select list.
    pub(super) fn group(
        &self,
        rel: Rel,
        (mut grouping, calls): (Grouping, Vec<AggregateCall>),
        mut exprs: Vec<&mut Expr>,
        sets: &mut SetReturningCalls,
        scope: &Scope,
    ) -> SqlResult<Rel> {
        let mut looked_at = Vec::new();
        exprs
            .iter()
            .map(|expr| &**expr)
            .chain(sets.args())
            .for_each(|expr| expr.collect_columns(&mut looked_at));
        self.add_dependent(&mut grouping, &looked_at, scope);
        // Set-returning functions in the grouping keys are evaluated before grouping.
        let width = rel.width();
        let rel = sets.project_calls_in(rel, grouping.keys.iter().map(|(key, _)| key));
        grouping.keys.iter_mut().for_each(|(key, _)| sets.replace_with_columns(key));
        let mut scope = Cow::Borrowed(scope);
        for _ in width..rel.width() {
            scope.to_mut().columns.push(ScopeColumn::unnamed(SqlType::UNKNOWN));
        }
        for (n, expr) in exprs.iter_mut().enumerate() {
            sets.replace_with_columns(expr);
            match grouping.output_keys.iter().find(|(output, _)| *output == n) {
                Some((_, key)) => **expr = Expr::Column(*key),
                None => grouping.regroup(expr, &scope)?,
            }
        }
        for arg in sets.args_mut() {
            grouping.regroup(arg, &scope)?;
        }
        grouping.apply(rel, calls, &scope)
    }

    /// Returns the columns of the primary key that determines a column, if its relation has one that is checked at once.
    fn primary_key_columns(&self, column: &super::ScopeColumn) -> Option<Vec<usize>> {
        if column.table_oid < sextant_catalog::FIRST_USER_OID {
            let version = self.catalog_version().unwrap_or_default();
            return sextant_system_views::by_oid(version, column.item_oid)?.primary_key();
        }
        // A subquery's column only originates in the table. Earlier releases have stored definitions that rely on the key all the same.
        if column.item_oid != column.table_oid && self.recorded_references().is_none() {
            return None;
        }
        let key = self.catalog_snapshot.table(column.table_oid)?.primary_key()?;
        key.is_always_unique().then(|| key.plain_columns())?
    }

    /// Adds, as extra keys, the referenced columns that are functionally dependent on a grouped primary key.
    fn add_dependent(&self, grouping: &mut Grouping, columns: &[usize], scope: &Scope) {
        for n in columns.iter().copied() {
            let column = &scope.columns[n];
            let Some(key) = self.primary_key_columns(column) else { continue };
            let is_grouped = |part: &usize| {
                grouping.keys.iter().enumerate().any(|(at, (key, _))| match key {
                    Expr::Column(k) => {
                        let other = &scope.columns[*k];
                        other.table_alias == column.table_alias
                            && Some(*part) == usize::try_from(other.attnum - 1).ok()
                            && grouping.sets.iter().all(|set| set.contains(&at))
                    }
                    _ => false,
                })
            };
            let is_there = grouping.keys.iter().any(|(e, _)| *e == Expr::Column(n));
            if !is_there && key.iter().all(is_grouped) {
                if let Some(key) =
                    self.catalog_snapshot.table(column.table_oid).and_then(|table| table.primary_key())
                {
                    self.note(sextant_catalog::ViewReference::CONSTRAINT.to_owned(), key.oid);
                }
                // The column has one value per group, so its collation does not matter.
                grouping.keys.push((Expr::Column(n), column.ty.for_equality_comparison()));
                let at = grouping.keys.len() - 1;
                grouping.sets.iter_mut().for_each(|set| set.push(at));
            }
        }
    }

    /// Binds `GROUPING(a, b)`.
    pub(super) fn grouping_call(&mut self, args: &[ast::Expr], scope: &Scope) -> SqlResult<TypedExpr> {
        if args.len() > ARGS_MAX {
            let message = format!("GROUPING must have fewer than {} arguments", ARGS_MAX + 1);
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }
        let before = self.outer_argument_counts();
        let args = self.exprs(args, scope)?.into_iter().map(|typed| typed.expr).collect();
        let args = match self.assign_grouping_level(args, &before)? {
            Ok(passed) => return Ok(TypedExpr::new(passed, SqlType::INT4)),
            Err(own) => own,
        };
        if self.aggregates.is_none() {
            let message = self.no_aggregate.replace("aggregate functions", "grouping operations");
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, message));
        }
        Ok(TypedExpr::new(Expr::Grouping(args), SqlType::INT4))
    }
}

fn check_sets(count: usize) -> SqlResult<()> {
    if count <= SETS_MAX {
        return Ok(());
    }
    let message = format!("too many grouping sets present (maximum {SETS_MAX})");
    Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message))
}

/// Returns the error (42803) for a GROUPING argument that is not a grouping expression.
pub(super) fn invalid_grouping_argument() -> SqlError {
    let message = "arguments to GROUPING must be grouping expressions of the associated query level";
    SqlError::new(sqlstate::GROUPING_ERROR, message)
}

impl Grouping {
    /// Returns the index of a key, adding it if it is new. With `output`, the key belongs to that output column alone.
    fn find_or_add_key(&mut self, expr: Expr, ty: SqlType, output: Option<usize>) -> usize {
        let is_same = |n: &usize| {
            let (key, of) = &self.keys[*n];
            *key == expr && of.has_same_equality(ty) && self.output_of_key(*n) == output
        };
        (0..self.keys.len()).find(is_same).unwrap_or_else(|| {
            self.output_keys.extend(output.map(|output| (output, self.keys.len())));
            self.keys.push((expr, ty));
            self.keys.len() - 1
        })
    }

    fn output_of_key(&self, key: usize) -> Option<usize> {
        self.output_keys.iter().find(|(_, own)| *own == key).map(|(output, _)| *output)
    }

    /// Returns the index of the key that equals `expr`, preferring one that does not belong to a single output column.
    fn key_index(&self, expr: &Expr) -> Option<usize> {
        let equal = (0..self.keys.len()).filter(|n| self.keys[*n].0 == *expr);
        equal.min_by_key(|n| self.output_of_key(*n).is_some())
    }

    /// Returns the number of output columns that precede the aggregates.
    fn width(&self) -> usize {
        self.keys.len() + usize::from(self.sets.len() > 1)
    }

    /// Rewrites an expression over the input into one over the aggregation's output. Fails with 42803 for a column that is neither
    /// grouped nor aggregated.
    fn regroup(&self, expr: &mut Expr, scope: &Scope) -> SqlResult<()> {
        if let Some(n) = self.key_index(expr) {
            *expr = Expr::Column(n);
            return Ok(());
        }
        match expr {
            Expr::Aggregate(n) => *expr = Expr::Column(self.width() + *n),
            Expr::Grouping(args) => *expr = self.grouping_bitmask(args)?,
            Expr::SubPlan(plan) => {
                return plan.outer_refs.iter_mut().try_for_each(|arg| {
                    self.regroup(arg, scope).map_err(|error| {
                        let Some(column) = error.message.split('"').nth(1) else { return error };
                        let message = format!("subquery uses ungrouped column \"{column}\" from outer query");
                        SqlError::new(error.sqlstate, message)
                    })
                });
            }
            Expr::Column(n) => {
                let column = &scope.columns[*n];
                let message = format!(
                    "column \"{}.{}\" must appear in the GROUP BY clause or be used in an aggregate function",
                    column.table_alias, column.name
                );
                return Err(SqlError::new(sqlstate::GROUPING_ERROR, message));
            }
            _ => {
                let mut result = Ok(());
                expr.for_each_child_mut(&mut |part| {
                    if result.is_ok() {
                        result = self.regroup(part, scope);
                    }
                });
                return result;
            }
        }
        Ok(())
    }

    /// Builds the result of GROUPING: a bit mask of the arguments that the row's grouping set omits. The last argument is the
    /// lowest bit.
    fn grouping_bitmask(&self, args: &[Expr]) -> SqlResult<Expr> {
        let place = |arg: &Expr| self.key_index(arg).ok_or_else(invalid_grouping_argument);
        let places = args.iter().map(place).collect::<SqlResult<Vec<usize>>>()?;
        let bits = |set: &Vec<usize>| {
            Datum::Int4(places.iter().fold(0, |bits, n| bits << 1 | i32::from(!set.contains(n))))
        };
        let mut of_sets: Vec<Datum> = self.sets.iter().map(bits).collect();
        if of_sets.len() == 1 {
            return Ok(Expr::Const(of_sets.remove(0)));
        }
        let ty = SqlType::INT4.array().unwrap_or(SqlType::ANYARRAY);
        let of_sets = Expr::Const(Datum::array(Array::from_items(SqlType::INT4, of_sets)));
        Ok(Expr::Call(Box::new(Call {
            function: &sextant_functions::SUBSCRIPT,
            args: vec![of_sets, Expr::Column(self.keys.len())],
            arg_types: vec![ty, SqlType::INT4],
            result_type: SqlType::INT4,
            expands_variadic: false,
        })))
    }

    /// Builds the aggregation. Its output is the keys, then the set number if there are several sets, then the aggregates.
    fn apply(self, mut input: Rel, mut calls: Vec<AggregateCall>, scope: &Scope) -> SqlResult<Rel> {
        for direct in calls.iter_mut().flat_map(|call| &mut call.direct_args) {
            self.regroup(direct, scope).map_err(|error| {
                error.detail("Direct arguments of an ordered-set aggregate must use only grouped columns.")
            })?;
        }
        let Grouping { mut keys, sets, .. } = self;
        let mut always = Vec::new();
        let several = sets.len() > 1;
        let number = |n: usize| Datum::Int4(n as i32 + 1);
        for (n, _) in sets.iter().enumerate().filter(|(_, set)| set.is_empty()) {
            let mut group = vec![Datum::Null; keys.len()];
            group.extend(several.then(|| number(n)));
            always.push(group);
        }
        if several
            && !keys.is_empty()
            && !keys.iter().any(|(key, _)| key.is_volatile())
            && let Some([first, second]) = in_two_stages(&calls, keys.len())
        {
            let grouped = keys.iter().enumerate().map(|(n, (_, ty))| (Expr::Column(n), *ty)).collect();
            input = Rel::Aggregate { input: Box::new(input), keys, calls: first, always: Vec::new() };
            (keys, calls) = (grouped, second);
        }
        if several {
            let set = Expr::Column(input.width());
            let numbers = (0..sets.len()).map(|n| vec![Expr::Const(number(n))]).collect();
            let right = Box::new(Rel::Values { rows: numbers, width: 1 });
            input = Rel::Join { kind: JoinKind::Inner, left: Box::new(input), right, on: None };
            for (n, (key, _)) in keys.iter_mut().enumerate() {
                let with_key = sets.iter().enumerate().filter(|(_, set)| set.contains(&n));
                let with_key: Vec<Expr> = with_key.map(|(at, _)| Expr::Const(number(at))).collect();
                if with_key.len() < sets.len() {
                    let value = std::mem::replace(key, Expr::Const(Datum::Null));
                    let has_key = Expr::In(Box::new(set.clone()), with_key.into(), SqlType::INT4, false);
                    *key = Expr::Case(vec![(has_key, value)], Box::new(Expr::Const(Datum::Null)));
                }
            }
            keys.push((set, SqlType::INT4));
        }
        Ok(Rel::Aggregate { input: Box::new(input), keys, calls, always })
    }
}
