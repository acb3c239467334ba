//! Sort order in plans: the order that a parent wants, the order that a plan provides, and the choice between sorting all rows and
//! reading only the first rows in order.

use std::sync::Arc;

use sextant_expr::rel::Rel;
use sextant_expr::{Expr, SortKey, immutable};
use sextant_session::session::planner_switches::Method;
use sextant_values::SqlType;

use super::estimate::estimate;
use super::replanning::can_plan_sort_input_again;
use super::{PartitionPruning, Plan, Request, build, index_method, skew, system_join, window};
use crate::PlannerContext;

/// The assumed value of a LIMIT that is unknown at plan time.
const UNKNOWN_LIMIT: f64 = 100.0;
/// A plan that stops early is charged for this many extra rows, because matching rows may not be evenly spread.
const EXTRA_ROWS: f64 = 10.0;
/// A plan that is expected to read a fraction of its rows is charged for that fraction to this power. It must win clearly, because a
/// wrong estimate can make it read the whole table.
const CAUTION: f64 = 0.75;

/// The row order that a parent node wants.
#[derive(Debug, Clone, Default)]
pub(super) struct WantedOrder {
    pub(super) keys: Vec<SortKey>,
    /// Whether to provide as many leading keys as possible at any cost, because the parent compares the plan with one that sorts.
    /// Otherwise only a scan provides the order, and only if its index is a good choice anyway.
    pub(super) is_required: bool,
}

impl WantedOrder {
    /// Whether rows that are sorted by the first `count` keys are of use.
    pub(super) fn is_served_by(&self, count: usize) -> bool {
        count > 0 && (self.is_required || count == self.keys.len())
    }

    /// Translates the keys for an input. `translate` returns `None` for a key that the input cannot provide.
    pub(super) fn translated(&self, translate: impl Fn(&SortKey) -> Option<Expr>) -> WantedOrder {
        let keys = translated(&self.keys, translate);
        match self.is_served_by(keys.len()) {
            true => WantedOrder { keys, is_required: self.is_required },
            false => WantedOrder::default(),
        }
    }

    /// Returns the order for the input of a projection.
    pub(super) fn below_projection(&self, exprs: &[Expr]) -> WantedOrder {
        self.translated(|key| substituted(&key.expr, exprs))
    }

    /// Returns the order for an input that supplies the first `width` columns.
    pub(super) fn of_first_columns(&self, width: usize) -> WantedOrder {
        self.translated(|key| within(&key.expr, width))
    }

    /// Returns the order for the input of a grouping by `group_keys`.
    pub(super) fn below_grouping(&self, group_keys: &[(Expr, SqlType)]) -> WantedOrder {
        self.if_required().translated(|key| group_key(key, group_keys))
    }

    /// Returns the order if it is required, and otherwise no order.
    pub(super) fn if_required(&self) -> WantedOrder {
        if self.is_required { self.clone() } else { WantedOrder::default() }
    }
}

fn translated(keys: &[SortKey], translate: impl Fn(&SortKey) -> Option<Expr>) -> Vec<SortKey> {
    keys.iter()
        .map_while(|key| Some(SortKey { expr: translate(key)?, ty: key.ty, order: key.order }))
        .collect()
}

/// Whether an index could store the values of a sort key, or find them as distances from a value that is fixed for the scan.
fn is_indexable(expr: &Expr) -> bool {
    match index_method::distance_operands(expr) {
        Some(operands) => {
            operands.iter().all(|operand| operand.is_runtime_constant() || is_indexable(operand))
        }
        None => expr.has_immutable_value(),
    }
}

/// Rewrites a sort key over the output of a projection into one over its input. Expressions are not nested in each other, because
/// each level could double their size.
pub(super) fn substituted(key: &Expr, exprs: &[Expr]) -> Option<Expr> {
    if let Expr::Column(n) = key {
        return exprs.get(*n).filter(|expr| is_indexable(expr)).cloned();
    }
    let is_computed =
        &mut |part: &Expr| matches!(part, Expr::Column(n) if !matches!(exprs.get(*n), Some(Expr::Column(_))));
    (!key.any_subexpr(is_computed)).then(|| {
        let mut key = key.clone();
        key.substitute_columns(exprs);
        key
    })
}

/// Rewrites sort keys over the output of a projection into keys over its input, if that is possible for all of them.
pub(super) fn keys_below(keys: &[SortKey], exprs: &[Expr]) -> Option<Vec<SortKey>> {
    keys.iter()
        .map(|key| Some(SortKey { expr: substituted(&key.expr, exprs)?, ty: key.ty, order: key.order }))
        .collect()
}

/// Returns the number of leading keys that are the same in two orders of `rel`. A key may repeat the expression of a column.
pub(super) fn shared_prefix(rel: &Rel, sorted: &[SortKey], wanted: &[SortKey]) -> usize {
    let below = |keys: &[SortKey]| match rel {
        Rel::Project(_, exprs) => translated(keys, |key| substituted(&key.expr, exprs)),
        _ => Vec::new(),
    };
    let width = rel.width();
    let wanted = translated(wanted, |key| within(&key.expr, width));
    common_prefix(&wanted, sorted).max(common_prefix(&below(&wanted), &below(sorted)))
}

/// Returns a sort key if it reads only the first `width` columns.
fn within(key: &Expr, width: usize) -> Option<Expr> {
    (!key.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if *n >= width))).then(|| key.clone())
}

/// Returns the group key that a sort key over the groups refers to, if all rows of a group sort together.
fn group_key(key: &SortKey, group_keys: &[(Expr, SqlType)]) -> Option<Expr> {
    let Expr::Column(n) = key.expr else { return None };
    let (expr, ty) = group_keys.get(n)?;
    (ty.oid == key.ty.oid && ty.has_same_equality(key.ty) && is_indexable(expr)).then(|| expr.clone())
}

/// Returns the number of rows that a LIMIT reads from its input.
pub(super) fn row_goal(limit: Option<&Expr>, offset: Option<&Expr>) -> Option<f64> {
    let count = |expr: &Expr| match immutable::constant(expr) {
        Some(value) => value.as_i64().map(|count| count as f64),
        None => Some(UNKNOWN_LIMIT),
    };
    Some(count(limit?)? + offset.and_then(count).unwrap_or(0.0))
}

/// Plans a sort. Below a LIMIT, it also plans to read the rows in order, and returns the plan that reaches the limit sooner.
pub(super) fn sort(cx: &PlannerContext, input: Rel, keys: Vec<SortKey>, mut request: Request) -> Plan {
    if window::provides_order(&input, &keys) {
        return build(cx, input, Request { order: WantedOrder::default(), ..request });
    }
    let width = input.width();
    keys.iter().for_each(|key| request.mark(width, &key.expr));
    let order = |is_required| {
        let all = WantedOrder { keys: keys.clone(), is_required };
        all.translated(|key| is_indexable(&key.expr).then(|| key.expr.clone()))
    };
    // A sort above compares this plan with the one that sorts, as when its keys extend those of a window.
    if request.order.is_required
        && request.row_goal.is_none()
        && shared_prefix(&input, &keys, &request.order.keys) > 0
        && !input.is_volatile()
    {
        let plan = build(cx, input, Request { order: order(true), ..request });
        return sorted_by(plan, &Arc::new(keys));
    }
    // Users turn sequential scans off to see a vector index at work. Its distances are doubles.
    let wants_nearest = request.row_goal.is_some()
        && !cx.allows(Method::SeqScan)
        && keys.first().is_some_and(|key| key.ty.oid == SqlType::FLOAT8.oid);
    let avoids_sort = !cx.allows(Method::Sort) || wants_nearest;
    let goal = request
        .row_goal
        .take()
        .or(avoids_sort.then_some(0.0))
        .filter(|_| can_plan_sort_input_again(cx, &input) && !system_join::is_catalog(&input));
    let second = goal.map(|goal| (goal, input.clone(), Request { order: order(true), ..request.clone() }));
    let plan = build(cx, input, Request { order: order(false), ..request });
    let keys = Arc::new(keys);
    if sorted_prefix(&plan, &keys) == keys.len() {
        return plan;
    }
    let sorted = Plan::Sort(Box::new(plan), keys.clone());
    let Some((goal, input, request)) = second else { return sorted };
    let whole = estimate(&sorted);
    if goal + EXTRA_ROWS >= whole.rows && !avoids_sort && !skew::may_have_many_more_rows(&sorted) {
        return sorted;
    }
    let plan = build(cx, input, request);
    let streaming = match sorted_prefix(&plan, &keys) {
        0 => return sorted,
        count if count == keys.len() => plan,
        _ if !cx.allows(Method::IncrementalSort) => return sorted,
        count => {
            let presorted = Arc::new(keys[..count].to_vec());
            Plan::Incremental(Box::new(Plan::Sort(Box::new(plan), keys.clone())), presorted)
        }
    };
    if avoids_sort || cost_of_first_rows(&streaming, goal, whole.rows) < whole.total {
        // An approximate search finds some rows too late for their order, and a filter may need them to fill the LIMIT.
        if streaming.order_source() == index_method::OrderSource::FilteredApproximate
            && cx.allows(Method::IncrementalSort)
        {
            return Plan::Incremental(Box::new(Plan::Sort(Box::new(streaming), keys.clone())), keys);
        }
        return streaming;
    }
    match skew::values_for_streaming(&sorted, &streaming, goal) {
        Some(frequent) => Plan::Choice(Box::new(streaming), Box::new(sorted), Arc::new(frequent)),
        None => sorted,
    }
}

/// Estimates the cost of the first `goal` rows of a plan that has `rows` in all.
pub(super) fn cost_of_first_rows(plan: &Plan, goal: f64, rows: f64) -> f64 {
    let whole = estimate(plan);
    whole.startup + (whole.total - whole.startup) * ((goal + EXTRA_ROWS) / rows).min(1.0).powf(CAUTION)
}

/// Makes a grouping incremental if its input is sorted by the first of `keys`.
pub(super) fn incremental_grouping(grouping: Plan, mut keys: Vec<SortKey>) -> Plan {
    keys.truncate(grouping.grouped_input().map_or(0, |input| sorted_prefix(input, &keys)));
    if keys.is_empty() { grouping } else { Plan::Incremental(Box::new(grouping), Arc::new(keys)) }
}

/// Returns the order for the inputs of an append. Only plain columns and their distances qualify, because a merge evaluates its keys
/// for rows that a later condition may remove.
pub(super) fn below_append(order: &WantedOrder) -> WantedOrder {
    let is_plain = |expr: &Expr| matches!(expr, Expr::Column(_));
    order.if_required().translated(|key| {
        let qualifies = match index_method::distance_operands(&key.expr) {
            Some(operands) => operands.iter().all(|one| is_plain(one) || one.is_runtime_constant()),
            None => is_plain(&key.expr),
        };
        qualifies.then(|| key.expr.clone())
    })
}

/// Concatenates plans, or merges them if any provides leading keys of `order`. The others are then sorted.
pub(super) fn append(inputs: Vec<Plan>, pruning: Option<Arc<PartitionPruning>>, order: &WantedOrder) -> Plan {
    let count = inputs.iter().map(|input| sorted_prefix(input, &order.keys)).max().unwrap_or(0);
    if count == 0 {
        return Plan::Append(inputs, pruning);
    }
    let keys = Arc::new(order.keys[..count].to_vec());
    Plan::MergeAppend(inputs.into_iter().map(|input| sorted_by(input, &keys)).collect(), pruning, keys)
}

/// Sorts a plan's rows unless they are in order already.
pub(super) fn sorted_by(plan: Plan, keys: &Arc<Vec<SortKey>>) -> Plan {
    match sorted_prefix(&plan, keys) == keys.len() {
        true => plan,
        false => Plan::Sort(Box::new(plan), keys.clone()),
    }
}

/// Returns the number of leading `keys` by which a plan's output is sorted.
pub(super) fn sorted_prefix(plan: &Plan, keys: &[SortKey]) -> usize {
    if keys.is_empty() {
        return 0;
    }
    let of_left = |left: &Plan, width| sorted_prefix(left, &translated(keys, |key| within(&key.expr, width)));
    match plan {
        Plan::Scan(scan) if scan.locking.is_none() && !scan.may_fetch_in_table_order => {
            scan.access.sorted_prefix(keys)
        }
        // A window node keeps its input's order and appends its own columns.
        Plan::Filter(input, _) | Plan::Limit(input, ..) | Plan::Window(input, _) => {
            sorted_prefix(input, keys)
        }
        Plan::Sort(_, sorted) | Plan::MergeAppend(_, _, sorted) => common_prefix(keys, sorted),
        Plan::Choice(first, second, _) => sorted_prefix(first, keys).min(sorted_prefix(second, keys)),
        Plan::Project(input, exprs) => {
            sorted_prefix(input, &translated(keys, |key| substituted(&key.expr, exprs)))
        }
        Plan::Apply(left, _, apply) => of_left(left, apply.left_width),
        Plan::Join(left, _, join) if join.is_nested_loop_of_lookups() => of_left(left, join.left_width),
        Plan::Incremental(operator, presorted) => match &**operator {
            Plan::Aggregate(_, of) => {
                common_prefix(&translated(keys, |key| group_key(key, &of.group_keys)), presorted)
            }
            Plan::Sort(..) => sorted_prefix(operator, keys),
            _ => common_prefix(keys, presorted),
        },
        _ => 0,
    }
}

fn common_prefix(wanted: &[SortKey], sorted: &[SortKey]) -> usize {
    let is_same = |(a, b): &(&SortKey, &SortKey)| {
        a.expr == b.expr
            && is_indexable(&a.expr)
            && a.order == b.order
            && a.ty.text_order() == b.ty.text_order()
    };
    wanted.iter().zip(sorted).take_while(is_same).count()
}
