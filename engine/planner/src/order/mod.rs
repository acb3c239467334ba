//! Join ordering. All relations connected by inner joins, even across projections and filters, form one group. Conditions on a
//! single relation are pushed down to it, and conditions on several determine the order.
//!
//! | module | job |
//! | --- | --- |
//! | `group` | flattens nested joins into relations and conditions |
//! | `nesting` | splits a group that is too large for one search |
//! | `equivalence` | equivalence classes of columns |
//! | `graph` | row count estimates for joins |
//! | `search` | finds the cheapest order |
//! | `catalog` | the order for queries that read system relations |

mod catalog;
mod equivalence;
mod graph;
mod group;
mod nesting;
mod search;

use std::sync::Arc;

use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Expr, has_leakproof_comparisons};
use sextant_values::{Comparison, Datum};

use self::equivalence::{Column, EquivalenceClasses};
use self::graph::{Edge, Graph, Leaf, Lookup, Set};
pub(super) use self::group::{JoinGroup, can_flatten};
use self::search::{Tree, search, starting_with};
use super::apply::parameterize_condition;
use super::remapped::{RemappedPlan, narrowed_columns, with_columns};
use super::selectivity::TableColumn;
use super::{
    Join, Plan, PlannerContext, Request, estimate, filtered, foreign_scan, join, lookup, selectivity,
    system_join,
};

/// A relation of the join group with its plan.
struct Planned {
    rel: Rel,
    /// The position of the relation's first column among the group's columns.
    first: usize,
    /// The conditions on this relation alone, over its own columns.
    filters: Vec<Expr>,
    needed: Vec<bool>,
    plan: Plan,
    /// The number of columns in the plan's output.
    width: usize,
    /// The mapping from the relation's columns to the plan's output.
    columns: Option<Vec<Expr>>,
    /// Whether the relation is a query that a join may look up ([`lookup::is_query`]).
    is_query: bool,
}

/// A partial join, with the group columns that its rows contain.
struct Part {
    plan: Plan,
    columns: Vec<usize>,
    set: Set,
    /// The relation's index, if this part is a single relation.
    leaf: Option<usize>,
}

pub(super) fn build(
    cx: &PlannerContext,
    left: Rel,
    right: Rel,
    on: Option<Expr>,
    mut request: Request,
) -> RemappedPlan {
    let (mut group, mut outputs) = JoinGroup::of(left, right, on);
    for mut filter in std::mem::take(&mut request.filters) {
        filter.substitute_columns(&outputs);
        filter.collect_conjuncts(&mut group.conditions);
    }
    let shared: Vec<Expr> = group.conditions.iter().flat_map(shared).collect();
    group.conditions.extend(shared);
    group.nest_excess(&mut outputs);
    let (above, conditions): (Vec<Expr>, Vec<Expr>) =
        group.conditions.into_iter().partition(crate::placement::runs_last);
    let order = request.order.if_required().below_projection(&outputs);
    let outputs: Vec<Option<Expr>> =
        outputs.into_iter().enumerate().map(|(n, expr)| request.needs(n).then_some(expr)).collect();

    let mut classes = EquivalenceClasses::default();
    let leaf_of = |column: usize| group.leaves.partition_point(|(first, _)| *first <= column) - 1;
    let set_of = |expr: &Expr| {
        let mut columns = Vec::new();
        expr.collect_columns(&mut columns);
        columns.into_iter().fold(0, |set: Set, column| set | 1 << leaf_of(column))
    };
    // The relation that the first sort key reads is joined first, and its rows stay in order.
    let sorted_set = order.keys.first().map(|key| set_of(&key.expr)).filter(|set| set.count_ones() == 1);
    let sorted_leaf = sorted_set.map(|set| set.trailing_zeros() as usize);
    let order = order.translated(|key| (Some(set_of(&key.expr)) == sorted_set).then(|| key.expr.clone()));
    let alternatives: Vec<Expr> = conditions.iter().flat_map(|of| alternatives(of, &set_of)).collect();
    let mut alone = vec![Vec::new(); group.leaves.len()];
    let mut several = Vec::new();
    for condition in conditions.into_iter().chain(alternatives) {
        let set = set_of(&condition);
        if set.count_ones() == 1 && !condition.is_volatile() {
            alone[set.trailing_zeros() as usize].push(condition);
        } else if !classes.take(&condition, &leaf_of) {
            match crate::partitions::fixed_keys::with_constant_columns(&condition, &group.leaves) {
                Some((leaf, own)) => alone[leaf].push(own),
                None => several.push((set, condition)),
            }
        }
    }
    let implied = classes.implied(&group.leaves, &alone);
    for (leaf, condition) in classes.within().into_iter().chain(implied) {
        alone[leaf].push(condition);
    }
    let mut needed = vec![false; group.width];
    {
        let mut mark = |expr: &Expr| {
            let mut columns = Vec::new();
            expr.collect_columns(&mut columns);
            columns.into_iter().for_each(|n| needed[n] = true);
        };
        outputs.iter().flatten().chain(&above).chain(several.iter().map(|(_, on)| on)).for_each(&mut mark);
        classes.columns().for_each(|n| mark(&Expr::Column(n)));
    }
    let leaves =
        group.leaves.into_iter().zip(alone).enumerate().map(|(leaf, ((first, rel), mut filters))| {
            let width = rel.width();
            filters.iter_mut().for_each(|filter| filter.shift_columns(&|n| n - first));
            let needed = needed[first..first + width].to_vec();
            let mut request = Request::new(filters.clone(), &needed);
            if sorted_leaf == Some(leaf) {
                request.order = order.clone();
                request.order.keys.iter_mut().for_each(|key| key.expr.shift_columns(&|n| n - first));
            }
            let RemappedPlan { plan, width, columns } = super::build_restricted(cx, rel.clone(), request);
            // A key lookup returns exactly the needed columns. Give such a relation a column mapping, so that
            // its full scan returns the same columns.
            let is_query = lookup::is_query(&rel);
            let columns = columns.or_else(|| is_query.then(|| (0..width).map(Expr::Column).collect()));
            Planned { rel, first, filters, needed, plan, width, columns, is_query }
        });
    let leaves: Vec<Planned> = leaves.collect();
    let graph = graph(cx, &leaves, &classes, &several);
    let is_of_catalog = leaves.iter().any(|leaf| system_join::is_catalog(&leaf.rel));
    let endless =
        leaves.iter().position(|leaf| matches!(&leaf.rel, Rel::CteScan(cte, _) if cte.may_be_endless()));
    let tree = match endless.or(sorted_leaf) {
        Some(first) => starting_with(&graph, first),
        None if is_of_catalog => catalog::order(&graph),
        None => search(&graph),
    };
    let width = needed.len();
    let leaves = leaves.into_iter().map(Some).collect();
    let keeps_order = sorted_leaf.is_some();
    let mut assembly = Assembly { cx: *cx, leaves, classes, several, places: vec![0; width], keeps_order };
    let part = assembly.part(&tree);
    assembly.place(&part.columns, 0);
    let places = assembly.places;
    let moved = |mut expr: Expr| {
        expr.shift_columns(&|n| places[n]);
        expr
    };
    let plan = filtered(part.plan, above.into_iter().map(moved).collect());
    let columns = outputs.into_iter().map(|output| output.map_or(Expr::Const(Datum::Null), moved)).collect();
    RemappedPlan { plan, width: part.columns.len(), columns: Some(columns) }
}

/// Returns the conjuncts common to all branches of an OR. For example, `a = b AND c OR a = b AND d` implies `a = b`.
fn shared(condition: &Expr) -> Vec<Expr> {
    let Expr::Or(ways) = condition else { return Vec::new() };
    let mut parts = ways.iter().map(|way| {
        let mut parts = Vec::new();
        way.clone().collect_conjuncts(&mut parts);
        parts
    });
    let mut shared = parts.next().unwrap_or_default();
    parts.for_each(|others| shared.retain(|part| others.contains(part)));
    shared.retain(|part| !part.is_volatile());
    shared
}

/// Derives single-relation conditions from an OR. For example, `a.x = 1 AND b.y = 2 OR a.x = 3 AND b.y = 4` implies `a.x = 1 OR
/// a.x = 3` and `b.y = 2 OR b.y = 4`.
fn alternatives(condition: &Expr, set_of: &dyn Fn(&Expr) -> Set) -> Vec<Expr> {
    let Expr::Or(ways) = condition else { return Vec::new() };
    let set = set_of(condition);
    if set.count_ones() < 2 {
        return Vec::new();
    }
    let shared = shared(condition);
    let ways = ways.iter().map(|way| {
        let mut parts = Vec::new();
        way.clone().collect_conjuncts(&mut parts);
        parts.retain(|part| !part.is_volatile() && !shared.contains(part));
        parts
    });
    let ways: Vec<Vec<Expr>> = ways.collect();
    let of_leaf = |leaf: usize| {
        let asked = |parts: &Vec<Expr>| {
            Expr::from_conjuncts(parts.iter().filter(|part| set_of(part) == 1 << leaf).cloned().collect())
        };
        ways.iter().map(asked).collect::<Option<Vec<Expr>>>().map(Expr::Or)
    };
    graph::members(set).filter_map(of_leaf).collect()
}

/// Builds the join graph with its row count and selectivity estimates.
fn graph(
    cx: &PlannerContext,
    leaves: &[Planned],
    classes: &EquivalenceClasses,
    several: &[(Set, Expr)],
) -> Graph {
    let known = |column: usize| {
        let leaf = &leaves[leaves.partition_point(|leaf| leaf.first <= column) - 1];
        let own = column - leaf.first;
        let place = match &leaf.columns {
            None => Some(own),
            Some(columns) => selectivity::column_of(&columns[own]),
        };
        place.and_then(|n| estimate::origin(&leaf.plan, n))
    };
    let set = |expr: &Expr| {
        let mut columns = Vec::new();
        expr.collect_columns(&mut columns);
        let leaf = |column| leaves.partition_point(|leaf| leaf.first <= column) - 1;
        columns.into_iter().fold(0, |set: Set, column| set | 1 << leaf(column))
    };
    let share = |condition: &Expr| selectivity::combined_selectivity(std::slice::from_ref(condition), &known);
    let edge = |(on, condition): &(Set, Expr)| {
        let sides = match condition {
            Expr::Compare(Comparison::Eq, _, pair) => {
                let (a, b) = (set(&pair.0), set(&pair.1));
                (a != 0 && b != 0 && a & b == 0).then_some((a, b))
            }
            _ => None,
        };
        // The single-relation conditions derived from this condition were already applied, so do not count their selectivity
        // twice.
        let before =
            shared(condition).iter().chain(&alternatives(condition, &set)).map(share).product::<f64>();
        Edge { on: *on, share: (share(condition) / before).min(1.0), sides }
    };
    let distinct = |column: &Column| known(column.place).map_or(200.0, TableColumn::distinct);
    let class = |columns: &Vec<Column>| graph::Class {
        members: columns.iter().map(|column| (column.leaf, distinct(column))).collect(),
    };
    let leaf = |(n, planned): (usize, &Planned)| {
        let known = estimate(&planned.plan);
        let mut table_rows = table_of(&planned.rel).map(|table| estimate::rows_of(table));
        let (unique, mut lookups) = keys_and_lookups(n, planned, classes, &distinct);
        if planned.is_query && system_join::is_catalog(&planned.rel) {
            lookups = catalog_lookups(n, planned, classes, several);
        } else if planned.is_query || table_rows.is_some() {
            lookups.extend(traced_lookups(cx, n, planned, classes, several));
            table_rows.get_or_insert(known.rows);
        }
        Leaf { rows: known.rows, cost: known.total, table_rows, unique, lookups }
    };
    Graph {
        leaves: leaves.iter().enumerate().map(leaf).collect(),
        classes: classes.all().iter().map(class).collect(),
        edges: several.iter().map(edge).collect(),
    }
}

pub(super) fn table_of(rel: &Rel) -> Option<&Arc<sextant_catalog::TableInfo>> {
    match rel {
        Rel::SecurityBarrier(rows, _) => table_of(rows),
        Rel::Table { table, locking: None, .. } => Some(table),
        _ => None,
    }
}

/// Returns a table's unique keys that are equated with other relations' columns, and the index lookups that those columns allow.
fn keys_and_lookups(
    leaf: usize,
    planned: &Planned,
    classes: &EquivalenceClasses,
    distinct: &dyn Fn(&Column) -> f64,
) -> (Vec<Vec<usize>>, Vec<Lookup>) {
    let (mut unique, mut lookups) = (Vec::new(), Vec::new());
    let Some(table) = table_of(&planned.rel) else { return (unique, lookups) };
    let is_fixed = |column: usize| {
        planned.filters.iter().any(|filter| match filter {
            Expr::Compare(Comparison::Eq, _, pair) => {
                let is_it = |expr: &Expr| *expr == Expr::Column(column);
                (is_it(&pair.0) && pair.1.is_runtime_constant())
                    || (is_it(&pair.1) && pair.0.is_runtime_constant())
            }
            _ => false,
        })
    };
    for index in table.indexes.iter().filter(|index| index.supports_key_lookup() && index.predicate.is_none())
    {
        let class = |column: usize| classes.of(planned.first + column);
        let (mut key, mut shares) = (Vec::new(), 1.0);
        // The sets of relations that can supply the key values, with one relation for each column.
        let mut from: Vec<Set> = vec![0];
        let (mut is_whole, mut is_usable) = (true, true);
        for part in &index.columns {
            let Some(column) = part.column() else {
                is_whole = false;
                break;
            };
            is_usable &=
                !matches!(planned.rel, Rel::SecurityBarrier(..)) || has_leakproof_comparisons(part.ty);
            if is_fixed(column) {
                continue;
            }
            let Some(n) = class(column) else {
                is_whole = false;
                break;
            };
            key.push(n);
            let others = classes.all()[n].iter().filter(|other| other.leaf != leaf);
            let others: Vec<Set> = others.map(|other| 1 << other.leaf).collect();
            from = from.iter().flat_map(|set| others.iter().map(move |other| set | other)).take(16).collect();
            shares /= distinct(&Column { leaf, place: planned.first + column }).max(1.0);
            lookups
                .extend(from.iter().filter(|_| is_usable).map(|from| Lookup { from: *from, share: shares }));
        }
        if is_whole && !key.is_empty() && index.is_always_unique() {
            unique.push(key);
        }
    }
    (unique, lookups)
}

/// Returns the index lookups that [`keys_and_lookups`] does not find: those into a query, and those by other conditions than equal
/// columns.
fn traced_lookups(
    cx: &PlannerContext,
    leaf: usize,
    planned: &Planned,
    classes: &EquivalenceClasses,
    several: &[(Set, Expr)],
) -> Vec<Lookup> {
    let own: Set = 1 << leaf;
    let edges = || several.iter().filter(|(on, _)| on & own != 0 && *on != own);
    let mut sources: Vec<Set> = edges().map(|(on, _)| on & !own).collect();
    for class in classes.all().iter().filter(|class| class.iter().any(|column| column.leaf == leaf)) {
        let is_traced =
            |column: &&Column| column.leaf != leaf && (planned.is_query || has_row_id(class, planned));
        sources.extend(class.iter().filter(is_traced).map(|column| -> Set { 1 << column.leaf }));
    }
    sources.sort_unstable();
    sources.dedup();
    let columns = planned.first..planned.first + planned.needed.len();
    let lookup = |from: Set| {
        let mut conditions = classes.between(from, own);
        conditions.extend(edges().filter(|(on, _)| on & !(from | own) == 0).map(|(_, on)| on.clone()));
        conditions.iter_mut().for_each(|condition| parameterize_others(condition, &columns));
        conditions.extend(planned.filters.iter().cloned());
        Some(Lookup { from, share: lookup::indexed_share(cx, &planned.rel, &conditions)? })
    };
    sources.into_iter().filter_map(lookup).collect()
}

/// Whether an equivalence class contains the `ctid` of a table.
fn has_row_id(class: &[Column], planned: &Planned) -> bool {
    let place = table_of(&planned.rel).map(|table| planned.first + table.columns.len());
    let own = planned.first..planned.first + planned.needed.len();
    class.iter().any(|column| own.contains(&column.place) && Some(column.place) == place)
}

/// Rewrites a condition over the group's columns into one over the relation with the columns `own`, for estimates. All other columns
/// become one outer reference.
fn parameterize_others(condition: &mut Expr, own: &std::ops::Range<usize>) {
    condition.shift_columns(&|n| if own.contains(&n) { n - own.start + 1 } else { 0 });
    parameterize_condition(condition, 1, &mut Vec::new());
}

/// Returns the key lookups into a query over system relations that the join conditions allow.
fn catalog_lookups(
    leaf: usize,
    planned: &Planned,
    classes: &EquivalenceClasses,
    several: &[(Set, Expr)],
) -> Vec<Lookup> {
    let Planned { rel, first, needed, .. } = planned;
    let mut lookups = Vec::new();
    for class in classes.all() {
        let own = class.iter().filter(|column| column.leaf == leaf);
        let share =
            own.filter_map(|column| system_join::column_share(rel, column.place - first)).fold(1.0, f64::min);
        let others = class.iter().filter(|other| other.leaf != leaf);
        lookups.extend(others.map(|other| Lookup { from: 1 << other.leaf, share }));
    }
    for (on, condition) in several.iter().filter(|(on, _)| on & 1 << leaf != 0) {
        let mut condition = condition.clone();
        parameterize_others(&mut condition, &(*first..first + needed.len()));
        lookups.extend(
            system_join::condition_share(rel, &condition)
                .map(|share| Lookup { from: on & !(1 << leaf), share }),
        );
    }
    lookups.retain(|lookup| lookup.share < 1.0);
    lookups
}

/// The state for building the plan of a chosen join tree.
struct Assembly {
    cx: PlannerContext,
    leaves: Vec<Option<Planned>>,
    classes: EquivalenceClasses,
    several: Vec<(Set, Expr)>,
    /// The position of each group column in the rows of the parts being joined.
    places: Vec<usize>,
    /// Whether the rows of the first relation must stay in order.
    keeps_order: bool,
}

impl Assembly {
    fn place(&mut self, columns: &[usize], before: usize) {
        columns.iter().enumerate().for_each(|(n, column)| self.places[*column] = before + n);
    }

    fn part(&mut self, tree: &Tree) -> Part {
        let (left, right) = match tree {
            Tree::Leaf(n) => return self.leaf(*n),
            Tree::Join(left, right) => (self.part(left), self.part(right)),
        };
        let set = left.set | right.set;
        let is_last = set.count_ones() as usize == self.leaves.len();
        // Select the conditions whose relations have all become available with this join.
        let (now, later): (Vec<_>, Vec<_>) = std::mem::take(&mut self.several)
            .into_iter()
            .partition(|(on, _)| on & !set == 0 && (is_last || *on != 0));
        self.several = later;
        let mut here: Vec<Expr> = self.classes.between(left.set, right.set);
        here.extend(now.into_iter().map(|(_, condition)| condition));
        let left_width = left.columns.len();
        self.place(&left.columns, 0);
        let lookup = right.leaf.and_then(|leaf| self.lookup((leaf, &right.plan), &here, left_width));
        let lookup = lookup.and_then(|lookup| lookup.adapted(&self.cx, self.keeps_order));
        self.place(&right.columns, left_width);
        here.iter_mut().for_each(|condition| condition.shift_columns(&|n| self.places[n]));
        let (keys, rest) = join::keys(here, left_width);
        let right_width = right.columns.len();
        let join = Join {
            kind: JoinKind::Inner,
            hash_keys: keys,
            filter: Expr::from_conjuncts(rest),
            left_width,
            right_width,
            index_lookup: lookup,
        };
        let plan = Plan::Join(Box::new(left.plan), Box::new(right.plan), Arc::new(join));
        let plan = foreign_scan::with_remote_join(&self.cx, plan);
        Part { plan, columns: [left.columns, right.columns].concat(), set, leaf: None }
    }

    /// Plans the lookup into the relation `leaf`, which replaces the plan `whole` when there are few left rows.
    fn lookup(
        &mut self,
        (leaf, whole): (usize, &Plan),
        here: &[Expr],
        left_width: usize,
    ) -> Option<super::IndexLookupJoin> {
        let Planned { rel, first, filters, needed, is_query, .. } = self.leaves[leaf].take()?;
        (first..first + rel.width()).for_each(|n| self.places[n] = left_width + n - first);
        let mut conditions = here.to_vec();
        conditions.iter_mut().for_each(|condition| condition.shift_columns(&|n| self.places[n]));
        conditions.extend(filters.into_iter().map(|mut filter| {
            filter.shift_columns(&|n| n + left_width);
            filter
        }));
        if is_query {
            return lookup::of_query(
                &self.cx,
                JoinKind::Inner,
                (&rel, whole),
                conditions,
                (left_width, &needed),
            );
        }
        lookup::of_table(&self.cx, JoinKind::Inner, (&rel, whole), &conditions, (left_width, &needed))
    }

    /// Returns the plan of one relation, reduced to its needed columns.
    fn leaf(&mut self, n: usize) -> Part {
        let set = 1 << n;
        let none = Part { plan: Plan::One, columns: Vec::new(), set, leaf: None };
        let Some(planned) = &mut self.leaves[n] else { return none };
        let plan = std::mem::replace(&mut planned.plan, Plan::One);
        let first = planned.first;
        let (plan, columns) = match planned.columns.take() {
            // The plan must produce the same columns as the one that `lookup` builds for this relation.
            None => match narrowed_columns(&planned.needed) {
                Some(kept) => (with_columns(plan, &kept), kept),
                None => (plan, (0..planned.width).collect()),
            },
            Some(mut exprs) => {
                let kept: Vec<usize> = (0..exprs.len()).filter(|n| planned.needed[*n]).collect();
                let exprs = kept.iter().map(|n| std::mem::replace(&mut exprs[*n], Expr::Const(Datum::Null)));
                (Plan::Project(Box::new(plan), Arc::new(exprs.collect())), kept)
            }
        };
        Part { plan, columns: columns.iter().map(|n| first + n).collect(), set, leaf: Some(n) }
    }
}
