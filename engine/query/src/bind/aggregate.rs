//! Binds aggregate calls. The calls are collected while the select list is bound over the input columns; `grouping` then rewrites
//! every expression to refer to the output of the aggregation.

use std::sync::Arc;

use sextant_expr::aggregates::InputOrder;
use sextant_expr::rel::AggregateCall;
use sextant_expr::{Expr, SortKey, aggregates};
use sextant_parser::ast::{Argument, FunctionCall};
use sextant_values::cast::Context;
use sextant_values::functions::resolve::ResolvedBuiltin;
use sextant_values::key::KeyOrder;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::routine::UserAggregateCall;
use super::select::{key_order, ordered_by};
use super::{Binder, Scope, TypedExpr};

/// The parts of a WITHIN GROUP call: direct arguments, ORDER BY items and FILTER.
type WithinGroupParts = (Vec<TypedExpr>, Vec<(TypedExpr, KeyOrder)>, Option<Expr>);

fn needs_star(name: &str) -> SqlError {
    let message = format!("{name}(*) must be used to call a parameterless aggregate function");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

impl Binder<'_> {
    /// Binds an aggregate call and registers it with the query level that it belongs to.
    pub(super) fn aggregate(&mut self, function: &FunctionCall, scope: &Scope) -> SqlResult<TypedExpr> {
        // Aggregate calls cannot be nested.
        let calls = self.aggregates.take();
        let before = self.outer_argument_counts();
        let outer = std::mem::replace(&mut self.no_aggregate, "aggregate function calls cannot be nested");
        let no_sets = "aggregate function calls cannot contain set-returning function calls";
        let no_windows = "aggregate function calls cannot contain window function calls";
        let call = self.without_sets(no_sets, |binder| {
            binder.without_windows(no_windows, |binder| binder.aggregate_call(function, scope))
        });
        self.no_aggregate = outer;
        self.aggregates = calls;
        let call = call?;
        let result = call.result_type;
        let call = match self.assign_aggregate_level(call, &before)? {
            Ok(passed) => return Ok(TypedExpr::new(passed, result)),
            Err(own) => own,
        };
        let Some(calls) = &mut self.aggregates else {
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, self.no_aggregate));
        };
        // Identical calls share one result, unless they contain a volatile expression.
        let is_shared = !call.exprs().any(Expr::is_volatile);
        let n = calls.iter().position(|known| is_shared && *known == call).unwrap_or_else(|| {
            calls.push(call);
            calls.len() - 1
        });
        Ok(TypedExpr::new(Expr::Aggregate(n), result))
    }

    /// Binds an aggregate call without registering it. The caller decides whether its arguments may contain other aggregates.
    pub(super) fn aggregate_call(
        &mut self,
        function: &FunctionCall,
        scope: &Scope,
    ) -> SqlResult<AggregateCall> {
        let name = function.name.name();
        let filter = match &function.filter {
            None => None,
            Some(filter) => {
                let why = "aggregate functions are not allowed in FILTER";
                let (calls, outer) = (self.aggregates.take(), std::mem::replace(&mut self.no_aggregate, why));
                let typed = self.expr(filter, scope);
                (self.aggregates, self.no_aggregate) = (calls, outer);
                Some(self.condition(typed?, "FILTER")?)
            }
        };
        let mut args = Vec::with_capacity(function.args.len());
        for arg in &function.args {
            args.push(self.expr(&arg.value, scope)?);
        }
        let mut order = Vec::new();
        for item in function.order_by.iter().chain(&function.within_group) {
            let typed = self.expr(&item.value, scope)?;
            order.push((TypedExpr { ty: ordered_by(item, typed.ty), ..typed }, key_order(item)?));
        }
        if !function.within_group.is_empty() {
            return match self.user_ordered_set_call(function, args, order, filter)? {
                Ok(call) => Ok(call),
                Err((args, order, filter)) => self.ordered_set_call(name, args, order, filter),
            };
        }
        let written: Vec<Expr> = args.iter().map(|arg| arg.expr.clone()).collect();
        let args = match self.resolve_user_aggregate(function, args)? {
            Ok(UserAggregateCall { made, args, types, result }) => {
                if types.is_empty() && !function.star {
                    return Err(needs_star(name));
                }
                if made.direct_arg_count.is_some() {
                    let message = format!("WITHIN GROUP is required for ordered-set aggregate {name}");
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
                let order = self.aggregate_order_by(function, order, (&written, &args, &types))?;
                let (aggregate, made) = (&aggregates::USER_DEFINED_AGGREGATE, Some(Arc::new(made)));
                let (direct, distinct) = (Vec::new(), function.distinct);
                return Ok(AggregateCall {
                    aggregate,
                    user_defined: made,
                    args,
                    direct_args: direct,
                    arg_types: types,
                    distinct,
                    sort_keys: order,
                    filter,
                    result_type: result,
                });
            }
            Err(args) => args,
        };
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let has_plain_star = aggregates::overloads(name).iter().any(|of| of.args.is_empty());
        if given.is_empty() && !function.star && has_plain_star {
            return Err(needs_star(name));
        }
        let call = aggregates::find(&self.aggregate_name(&function.name, &given), &given)
            .map_err(|why| self.unresolved(name, &given, why))?;
        let ResolvedBuiltin { function: aggregate, mut types, mut result } = call;
        self.use_builtin(aggregate.name, aggregate.args);
        let collation = self.common_collation(&args)?.collation;
        let compares = function.distinct || aggregates::is_greatest(aggregate).is_some();
        for ty in &mut types {
            let own = ty.with_collation(collation);
            let collated =
                if function.distinct { self.sort_key_type(own) } else { self.comparison_type(own) };
            *ty = collated.or_else(|error| if compares { Err(error) } else { Ok(*ty) })?;
        }
        result = result.with_collation(collation);
        let args = self.coerce_all(args, &types)?;
        let order = self.aggregate_order_by(function, order, (&written, &args, &types))?;
        let (direct, distinct, made) = (Vec::new(), function.distinct, None);
        let mut call = AggregateCall {
            aggregate,
            user_defined: made,
            args,
            direct_args: direct,
            arg_types: types,
            distinct,
            sort_keys: order,
            filter,
            result_type: result,
        };
        if call.is_ordered_set() {
            let message = format!("WITHIN GROUP is required for ordered-set aggregate {name}");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if aggregate.run.input_order == InputOrder::AnyOrder {
            call.sort_keys.clear();
        }
        Ok(call)
    }

    /// Binds a WITHIN GROUP call of a user-defined aggregate, or returns the inputs unchanged if no such aggregate matches. As in
    /// PostgreSQL, the aggregate receives its rows unsorted.
    fn user_ordered_set_call(
        &mut self,
        function: &FunctionCall,
        direct: Vec<TypedExpr>,
        order: Vec<(TypedExpr, KeyOrder)>,
        filter: Option<Expr>,
    ) -> SqlResult<Result<AggregateCall, WithinGroupParts>> {
        if self
            .user_aggregate_candidates(function)
            .iter()
            .all(|one| one.aggregate().is_none_or(|of| of.direct.is_none()))
        {
            return Ok(Err((direct, order, filter)));
        }
        let mut plain = function.clone();
        let sorted = plain.within_group.drain(..).map(|by| by.value);
        plain.args.extend(sorted.map(|value| Argument { name: None, at: value.at, value }));
        let all = direct.iter().chain(order.iter().map(|(typed, _)| typed)).cloned().collect();
        let Ok(UserAggregateCall { made, mut args, types, result }) =
            self.resolve_user_aggregate(&plain, all)?
        else {
            return Ok(Err((direct, order, filter)));
        };
        let Some(count) = made.direct_arg_count else {
            let name = function.name.name();
            let message = format!("{name} is not an ordered-set aggregate, so it cannot have WITHIN GROUP");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        };
        let sorted = args.split_off(count);
        Ok(Ok(AggregateCall {
            aggregate: &aggregates::USER_DEFINED_AGGREGATE,
            user_defined: Some(Arc::new(made)),
            args: sorted,
            direct_args: args,
            arg_types: types,
            distinct: false,
            sort_keys: Vec::new(),
            filter,
            result_type: result,
        }))
    }

    /// Binds the ORDER BY of an aggregate call. A sort key that matches an argument is sorted in the type that the argument is
    /// coerced to.
    fn aggregate_order_by(
        &mut self,
        function: &FunctionCall,
        order: Vec<(TypedExpr, KeyOrder)>,
        (written, args, types): (&[Expr], &[Expr], &[SqlType]),
    ) -> SqlResult<Vec<SortKey>> {
        let mut by = Vec::with_capacity(order.len());
        for (typed, order) in order {
            let at = typed.at;
            let TypedExpr { expr, ty, .. } = self.unknown_to_text(typed)?;
            let ty = self.sort_key_type(ty)?;
            let place = written.iter().position(|arg| *arg == expr).filter(|n| *n < args.len());
            by.push(match place {
                Some(n) => {
                    SortKey { expr: args[n].clone(), ty: types[n].with_collation(ty.collation), order }
                }
                None if function.distinct => {
                    let message =
                        "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list";
                    return Err(
                        self.with_position(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message), at)
                    );
                }
                None => SortKey { expr, ty, order },
            });
        }
        Ok(by)
    }

    /// Binds a built-in ordered-set aggregate: `name(direct) WITHIN GROUP (ORDER BY ...)`.
    fn ordered_set_call(
        &mut self,
        name: &str,
        mut direct: Vec<TypedExpr>,
        order: Vec<(TypedExpr, KeyOrder)>,
        filter: Option<Expr>,
    ) -> SqlResult<AggregateCall> {
        let (mut keys, orders): (Vec<TypedExpr>, Vec<KeyOrder>) = order.into_iter().unzip();
        let types = |direct: &[TypedExpr], keys: &[TypedExpr]| -> Vec<SqlType> {
            direct.iter().chain(keys).map(|arg| arg.ty).collect()
        };
        let is_hypothetical =
            aggregates::overloads(name).iter().any(|of| of.run.input_order == InputOrder::Hypothetical);
        if is_hypothetical {
            if direct.len() != keys.len() {
                let hint = format!(
                    "To use the hypothetical-set aggregate {name}, the number of hypothetical direct arguments (here {}) must match the number of ordering columns (here {}).",
                    direct.len(),
                    keys.len()
                );
                return Err(self.undefined_function(name, &types(&direct, &keys)).hint(hint));
            }
            // Each value of the hypothetical row is coerced to a common type with its sort column.
            for (arg, key) in direct.iter_mut().zip(&mut keys) {
                let (exprs, ty) = self.unify(vec![key.clone(), arg.clone()], "WITHIN GROUP")?;
                for (typed, expr) in [key, arg].into_iter().zip(exprs) {
                    (typed.expr, typed.ty) = (expr, ty);
                }
            }
        }
        let (given, count) = (types(&direct, &keys), direct.len());
        let call = aggregates::find(name, &given).map_err(|why| self.unresolved(name, &given, why))?;
        let ResolvedBuiltin { function: aggregate, mut types, result } = call;
        let collation = self.common_collation(direct.iter().chain(&keys))?.collation;
        for ty in &mut types {
            *ty = self.comparison_type(ty.with_collation(collation))?;
        }
        let result = result.with_collation(collation);
        let fits = match aggregate.run.input_order {
            InputOrder::OrderedSet(wanted) => wanted == count,
            InputOrder::Hypothetical => true,
            InputOrder::AnyOrder | InputOrder::OrderSensitive => false,
        };
        if !fits {
            let message = format!("{name} is not an ordered-set aggregate, so it cannot have WITHIN GROUP");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        direct.append(&mut keys);
        let mut direct = self.coerce_all(direct, &types)?;
        let args = direct.split_off(count);
        let by = args.iter().zip(&types[count..]).zip(orders);
        let order = by.map(|((expr, ty), order)| SortKey { expr: expr.clone(), ty: *ty, order }).collect();
        let (made, distinct) = (None, false);
        Ok(AggregateCall {
            aggregate,
            user_defined: made,
            args,
            direct_args: direct,
            arg_types: types,
            distinct,
            sort_keys: order,
            filter,
            result_type: result,
        })
    }

    pub(super) fn coerce_all(&mut self, args: Vec<TypedExpr>, types: &[SqlType]) -> SqlResult<Vec<Expr>> {
        let args = args.into_iter().zip(types);
        args.map(|(arg, ty)| self.coerce(arg, *ty, Context::Implicit).map(|typed| typed.expr)).collect()
    }
}
