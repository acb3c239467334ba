//! Binds window functions and the OVER and WINDOW clauses. Like aggregates, calls are collected while the select list is bound;
//! each call then adds one column to the query's relation.

use std::cmp::Ordering;

use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{Frame, FrameEdge, Rel, WindowCall, WindowGroup};
use sextant_expr::{Expr, SortKey, aggregates};
use sextant_parser::ast;
use sextant_parser::ast::{FunctionCall, OverClause};
use sextant_values::functions::resolve::ResolvedBuiltin;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::select::{key_order, ordered_by};
use super::{Binder, Scope, TypedExpr};

/// `42P20`: a window function or window definition is invalid or misplaced.
pub(super) const WINDOWING_ERROR: &str = "42P20";

/// A bound window definition, over the input columns.
#[derive(Debug, Clone, PartialEq)]
struct Window {
    partition: Vec<(Expr, SqlType)>,
    order: Vec<SortKey>,
    frame: Frame,
    /// Whether the definition has an explicit frame clause.
    has_frame: bool,
}

/// The window definitions and window calls collected for the current query.
#[derive(Debug, Default)]
pub(super) struct Windows {
    named: Vec<(String, Window)>,
    /// Each call, with the index of its window in `used`.
    calls: Vec<(WindowCall, usize)>,
    used: Vec<Window>,
}

impl Binder<'_> {
    /// Runs `f` with window functions disallowed. `why` is the error message.
    pub(super) fn without_windows<T>(
        &mut self,
        why: &'static str,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let (windows, outer) = (self.windows.take(), std::mem::replace(&mut self.no_window, why));
        let result = f(self);
        (self.windows, self.no_window) = (windows, outer);
        result
    }

    /// Returns the error for a window function in a place that does not allow one.
    pub(super) fn no_window_here(&self) -> SqlError {
        match self.no_window {
            "" => {
                let message = self.no_aggregate.replace("aggregate functions", "window functions");
                SqlError::new(WINDOWING_ERROR, message)
            }
            why if why.starts_with("aggregate") => SqlError::new(sqlstate::GROUPING_ERROR, why),
            why => SqlError::new(WINDOWING_ERROR, why),
        }
    }

    /// Binds the WINDOW clause. Each definition may extend an earlier one.
    pub(super) fn named_windows(
        &mut self,
        windows: &[(String, Box<ast::Window>)],
        scope: &Scope,
    ) -> SqlResult<Windows> {
        let mut named: Vec<(String, Window)> = Vec::with_capacity(windows.len());
        for (name, window) in windows {
            sextant_resources::checkpoint_after(size_of_val(&named[..]));
            if named.iter().any(|(other, _)| other == name) {
                let error = SqlError::new(WINDOWING_ERROR, format!("window \"{name}\" is already defined"));
                return Err(self.with_position(error, window.at));
            }
            let bound = self.window(window, &named, false, scope)?;
            named.push((name.clone(), bound));
        }
        Ok(Windows { named, ..Windows::default() })
    }

    /// Binds a call with OVER.
    pub(super) fn call_with_over(
        &mut self,
        call: &FunctionCall,
        over: &OverClause,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let Some(mut windows) = self.windows.take() else { return Err(self.no_window_here()) };
        let bound = self.without_windows("window function calls cannot be nested", |binder| {
            let why = "window function calls cannot contain set-returning function calls";
            let (windowed, result) = binder.without_sets(why, |binder| binder.window_call(call, scope))?;
            let window = match over {
                OverClause::Name(name) => find(&windows.named, name)?.clone(),
                OverClause::Window(window) => binder.window(window, &windows.named, true, scope)?,
            };
            let windowed =
                if window.frame.start == FrameEdge::Unbounded { windowed } else { windowed.moving() };
            Ok((windowed, window, result))
        });
        let typed = bound.map(|(windowed, window, result)| {
            let window = place(&mut windows.used, window);
            if windowed.exprs().into_iter().any(Expr::is_volatile) {
                windows.calls.push((windowed, window));
                return TypedExpr::new(Expr::Window(windows.calls.len() - 1), result);
            }
            TypedExpr::new(Expr::Window(place(&mut windows.calls, (windowed, window))), result)
        });
        self.windows = Some(windows);
        typed
    }

    fn window_call(&mut self, call: &FunctionCall, scope: &Scope) -> SqlResult<(WindowCall, SqlType)> {
        let name = call.name.name();
        let refused = [
            (call.distinct, "DISTINCT is not implemented for window functions".to_owned()),
            (
                !call.order_by.is_empty(),
                "aggregate ORDER BY is not implemented for window functions".to_owned(),
            ),
            (
                !call.within_group.is_empty(),
                format!("OVER is not supported for ordered-set aggregate {name}"),
            ),
        ];
        if let Some((_, message)) = refused.into_iter().find(|(there, _)| *there) {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if !WindowFunction::exists(name) {
            if aggregates::overloads(name).is_empty() && self.user_aggregate_candidates(call).is_empty() {
                return Err(self.not_for_windows(call, scope));
            }
            let call = self.aggregate_call(call, scope)?;
            let result = call.result_type;
            return Ok((WindowCall::Aggregate(call), result));
        }
        if call.filter.is_some() {
            let message = "FILTER is not implemented for non-aggregate window functions";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let mut args = Vec::with_capacity(call.args.len());
        for arg in &call.args {
            args.push(self.expr(&arg.value, scope)?);
        }
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let found = WindowFunction::find(name, &given).map_err(|why| self.unresolved(name, &given, why))?;
        let ResolvedBuiltin { function, types, result } = found;
        let result = result.with_collation(self.common_collation(&args)?.collation);
        Ok((WindowCall::Function(function.run, self.coerce_all(args, &types)?), result))
    }

    fn not_for_windows(&mut self, call: &FunctionCall, scope: &Scope) -> SqlError {
        let name = call.name.name();
        if sextant_functions::exists(name) {
            let message =
                format!("OVER specified, but {name} is not a window function nor an aggregate function");
            return SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message);
        }
        let types = call.args.iter().map(|arg| self.expr(&arg.value, scope).map(|typed| typed.ty));
        match types.collect::<SqlResult<Vec<SqlType>>>() {
            Ok(types) => self.undefined_function(name, &types),
            Err(error) => error,
        }
    }

    /// Binds a window definition. `over` is true in an OVER clause and false in the WINDOW clause.
    fn window(
        &mut self,
        window: &ast::Window,
        named: &[(String, Window)],
        over: bool,
        scope: &Scope,
    ) -> SqlResult<Window> {
        let why = "window functions are not allowed in window definitions";
        let bound = self.without_windows(why, |binder| binder.window_of(window, named, over, scope));
        bound.map_err(|error| self.with_position(error, window.at))
    }

    fn window_of(
        &mut self,
        window: &ast::Window,
        named: &[(String, Window)],
        over: bool,
        scope: &Scope,
    ) -> SqlResult<Window> {
        let (mut partition, mut order) = (Vec::new(), Vec::new());
        for item in &window.order_by {
            let typed = self.expr(&item.value, scope)?;
            let TypedExpr { expr, ty, .. } = self.unknown_to_text(typed)?;
            let ty = ordered_by(item, self.sort_key_type(ty)?);
            order.push(SortKey { expr, ty, order: key_order(item)? });
        }
        for expr in &window.partition_by {
            let typed = self.expr(expr, scope)?;
            let TypedExpr { expr, ty, .. } = self.unknown_to_text(typed)?;
            partition.push((expr, self.sort_key_type(ty)?));
        }
        if let Some(name) = &window.base {
            let base = find(named, name)?;
            let refuse = |what: &str| Err(SqlError::new(WINDOWING_ERROR, format!("cannot {what}")));
            if !partition.is_empty() {
                return refuse(&format!("override PARTITION BY clause of window \"{name}\""));
            }
            if !order.is_empty() && !base.order.is_empty() {
                return refuse(&format!("override ORDER BY clause of window \"{name}\""));
            }
            if base.has_frame {
                let refused = refuse(&format!("copy window \"{name}\" because it has a frame clause"));
                let is_bare = over && order.is_empty() && window.frame.is_none();
                let hint = "Omit the parentheses in this OVER clause.";
                return refused.map_err(|error| if is_bare { error.hint(hint) } else { error });
            }
            partition.clone_from(&base.partition);
            if order.is_empty() {
                order.clone_from(&base.order);
            }
        }
        let frame = match &window.frame {
            Some(frame) => self.frame(frame, &order)?,
            None => Frame::default(),
        };
        Ok(Window { partition, order, frame, has_frame: window.frame.is_some() })
    }
}

fn find<'w>(named: &'w [(String, Window)], name: &str) -> SqlResult<&'w Window> {
    let found = named.iter().find(|(other, _)| other == name).map(|(_, window)| window);
    found
        .ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("window \"{name}\" does not exist")))
}

/// Returns the index of `item` in `list`, appending it if necessary.
fn place<T: PartialEq>(list: &mut Vec<T>, item: T) -> usize {
    list.iter().position(|other| *other == item).unwrap_or_else(|| {
        list.push(item);
        list.len() - 1
    })
}

impl Windows {
    /// Whether the query has no window calls.
    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Mutable version of `exprs`.
    pub(super) fn exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let of_windows = self.used.iter_mut().flat_map(|window| {
            let order = window.order.iter_mut().map(|by| &mut by.expr);
            window.partition.iter_mut().map(|(expr, _)| expr).chain(order)
        });
        of_windows.chain(self.calls.iter_mut().flat_map(|(call, _)| call.exprs_mut()))
    }

    /// Returns the partition keys, sort keys and call arguments of all windows.
    pub(super) fn exprs(&self) -> impl Iterator<Item = &Expr> {
        let of_windows = self.used.iter().flat_map(|window| {
            let order = window.order.iter().map(|by| &by.expr);
            window.partition.iter().map(|(expr, _)| expr).chain(order)
        });
        of_windows.chain(self.calls.iter().flat_map(|(call, _)| call.exprs()))
    }

    /// Returns the most nodes that [`Windows::apply`] adds: a sort and a window node for each window.
    pub(super) fn levels(&self) -> usize {
        2 * self.used.len()
    }

    /// Adds the window nodes to `rel`, with one new column per call, and rewrites `exprs` to refer to these columns.
    pub(super) fn apply<'e>(self, mut rel: Rel, exprs: impl Iterator<Item = &'e mut Expr>) -> Rel {
        let width = rel.width();
        // Partition and sort keys become columns, so that each is computed once and identical sorts can be recognized.
        let mut columns: Vec<Expr> = (0..width).map(Expr::Column).collect();
        let mut steps: Vec<WindowGroup> = Vec::new();
        let mut places = Vec::with_capacity(self.calls.len());
        for (call, window) in self.calls {
            let Window { partition, order, frame, .. } = self.used[window].clone();
            let partition = partition.into_iter().map(|(expr, ty)| (place(&mut columns, expr), ty));
            let partition: Vec<(usize, SqlType)> = partition.collect();
            let order = order.into_iter().map(|by| {
                let n = place(&mut columns, by.expr.clone());
                (n, SortKey { expr: Expr::Column(n), ..by })
            });
            let wanted = WindowGroup {
                partition_by: partition,
                order_by: order.collect(),
                frames: Vec::new(),
                calls: Vec::new(),
            };
            let step = steps.iter().position(|step| step.has_rows_of(&wanted)).unwrap_or_else(|| {
                steps.push(wanted);
                steps.len() - 1
            });
            let frame = place(&mut steps[step].frames, frame);
            steps[step].calls.push((call, frame));
            places.push((step, steps[step].calls.len() - 1));
        }
        let mut end = columns.len();
        let mut exprs: Vec<&mut Expr> = exprs.collect();
        if end > width {
            exprs.iter_mut().for_each(|expr| expr.reuse_volatile_columns(&columns));
            rel = Rel::Project(Box::new(rel), columns);
        }
        let mut starts = vec![0; steps.len()];
        for n in evaluation_order(&steps) {
            let step = steps[n].clone();
            starts[n] = end;
            end += step.calls.len();
            let keys = step.sort_keys();
            if !keys.is_empty() {
                rel = Rel::Sort(Box::new(rel), keys);
            }
            rel = Rel::Window { input: Box::new(rel), windowing: step };
        }
        let column = |call: usize| {
            let (step, n) = places[call];
            starts[step] + n
        };
        exprs.into_iter().for_each(|expr| put_columns(expr, &column));
        rel
    }
}

fn put_columns(expr: &mut Expr, column: &dyn Fn(usize) -> usize) {
    if let Expr::Window(n) = expr {
        *expr = Expr::Column(column(*n));
        return;
    }
    expr.for_each_child_mut(&mut |part| put_columns(part, column));
}

/// Orders the window nodes as PostgreSQL does: the last written comes first, and each is followed by those that can reuse its sort
/// order.
fn evaluation_order(steps: &[WindowGroup]) -> Vec<usize> {
    let keys: Vec<Vec<SortKey>> = steps.iter().map(WindowGroup::sort_keys).collect();
    let mut known: Vec<usize> = Vec::new();
    for step in steps {
        let order = step.order_by.iter().map(|(n, _)| *n);
        for n in order.chain(step.partition_by.iter().map(|(n, _)| *n)) {
            if !known.contains(&n) {
                known.push(n);
            }
        }
    }
    let rank = |key: &SortKey| {
        let place = known.iter().position(|n| key.expr == Expr::Column(*n));
        (place, key.order.descending, key.order.nulls_first)
    };
    let mut turn: Vec<usize> = (0..steps.len()).collect();
    turn.sort_by(|a, b| {
        let (a, b) = (&keys[*a], &keys[*b]);
        let pairs = a.iter().zip(b).map(|(a, b)| rank(b).cmp(&rank(a)));
        pairs.fold(Ordering::Equal, Ordering::then).then(b.len().cmp(&a.len()))
    });
    turn
}
