//! Access path selection. With statistics the cheapest path wins, and without them the index whose key is most constrained.
//!
//! | module | job |
//! | --- | --- |
//! | `index` | the description of a B-tree scan and its properties |
//! | `fit` | derives the key conditions of one index from a table's conditions |
//! | `index_only` | the conditions and columns that an index provides by itself |
//! | `row_id_range` | ranges of `ctid` |
//! | `union` | scans of several indexes for the branches of an OR |

mod fit;
mod index;
mod index_only;
mod row_id_range;
mod union;

use sextant_catalog::TableInfo;
use sextant_expr::{Expr, SortKey};
use sextant_session::session::planner_switches::Method;
use sextant_values::Comparison;
use sextant_values::functions::Volatility;

pub(crate) use self::index::Bound;
use self::index::VALUES_FEW;
pub use self::index::{Bounds, IndexAccess, KeyValues};
pub(crate) use self::row_id_range::range_share;
use super::folding::with_folded_operands;
use super::index_method::MethodAccess;
use super::ordering::WantedOrder;
use super::plan_time::assumed_value;
use super::term::{Term, TermKind, has_all_rows, terms};
use super::{estimate, index_method, skew};
use crate::PlannerContext;

/// An access path.
#[derive(Debug)]
pub enum AccessPath {
    /// A sequential scan.
    Table,
    /// A scan of index ranges.
    Index(IndexAccess),
    /// An adaptive choice made at run time: the index scan if there are few values to look up, otherwise the fallback path.
    Adaptive(IndexAccess, Box<AccessPath>),
    /// A scan through an index method. Unless it is ordered, it falls back to a sequential scan if too many rows match.
    Method(Box<MethodAccess>),
    /// The rows that any of several index scans find, with their estimated cost. It falls back to a sequential scan if too many
    /// rows match.
    Union { scans: Vec<IndexAccess>, cost: f64 },
    /// The rows with these values of `ctid`.
    RowIds(KeyValues),
    /// The rows in a range of `ctid`.
    RowIdRange(Bounds),
}

impl AccessPath {
    /// Returns the B-tree index scan, which for an adaptive path is the one used for few values.
    pub(super) fn index(&self) -> Option<&IndexAccess> {
        match self {
            AccessPath::Index(access) | AccessPath::Adaptive(access, _) => Some(access),
            _ => None,
        }
    }

    /// Returns the B-tree index scans whose entries are checked against their rows.
    pub(super) fn indexes(&self) -> Vec<&IndexAccess> {
        match self {
            AccessPath::Index(access) => vec![access],
            AccessPath::Adaptive(access, otherwise) => [vec![access], otherwise.indexes()].concat(),
            _ => Vec::new(),
        }
    }

    /// Returns the conjunction of the `filters` that the scan of [`AccessPath::index`] does not enforce.
    pub(super) fn remaining_filter(&self, filters: &[Expr]) -> Option<Expr> {
        Expr::from_conjuncts(self.index()?.remaining_filters(filters).cloned().collect())
            .map(with_folded_operands)
    }

    /// Returns the number of leading `keys` by which the path's rows are sorted.
    pub(super) fn sorted_prefix(&self, keys: &[SortKey]) -> usize {
        match self {
            AccessPath::Index(access) => access.sorted_prefix(keys),
            AccessPath::Method(access) => access.sorted_prefix(keys),
            AccessPath::Adaptive(access, otherwise) => {
                access.sorted_prefix(keys).min(otherwise.sorted_prefix(keys))
            }
            _ => 0,
        }
    }

    /// Whether each key that the path looks up finds at most one row.
    pub(super) fn is_point(&self) -> bool {
        matches!(self, AccessPath::RowIds(_)) || self.index().is_some_and(IndexAccess::is_point)
    }
}

/// What a scan's parent wants besides the matching rows.
#[derive(Clone, Copy, Default)]
pub(super) struct Output<'a> {
    pub(super) order: Option<&'a WantedOrder>,
    /// The columns that it uses, or `None` if it needs the table's rows themselves.
    pub(super) columns: Option<&'a [bool]>,
}

impl Output<'_> {
    fn order(&self) -> &WantedOrder {
        static NONE: WantedOrder = WantedOrder { keys: Vec::new(), is_required: false };
        self.order.unwrap_or(&NONE)
    }

    fn mark_if_index_only(
        &self,
        cx: &PlannerContext,
        mut access: IndexAccess,
        filters: &[Expr],
    ) -> IndexAccess {
        access.is_index_only = cx.allows(Method::IndexOnlyScan)
            && self.columns.is_some_and(|needed| access.covers(filters, needed));
        access
    }
}

/// Chooses the access path for `filters`, in which the column after the table's last is `ctid`.
pub(super) fn choose(
    cx: &PlannerContext,
    table: &TableInfo,
    filters: &[Expr],
    output: Output<'_>,
) -> AccessPath {
    let order = output.order();
    let all_terms: Vec<Term<'_>> = filters.iter().flat_map(terms).collect();
    if let Some(ids) = row_ids(table, &all_terms).filter(|_| cx.allows(Method::TidScan)) {
        return AccessPath::RowIds(ids);
    }
    let path = match cx.allows(Method::IndexScan) {
        true => choose_btree(cx, table, filters, output, &all_terms),
        false => union::of_one_scan(cx, table, filters).unwrap_or(AccessPath::Table),
    };
    let is_ordered = order.is_served_by(path.sorted_prefix(&order.keys));
    if path.is_point() || is_ordered && order.is_required {
        return path;
    }
    if order.is_required
        && cx.allows(Method::IndexScan)
        && let Some(access) =
            order.keys.first().and_then(|key| index_method::choose_ordered(table, filters, key))
    {
        return AccessPath::Method(Box::new(access));
    }
    let path = match path {
        AccessPath::Index(access) if !is_ordered && is_unselective(cx, table, filters, &access) => {
            AccessPath::Table
        }
        path => path,
    };
    let path = match row_id_range::of_terms(table, &all_terms).filter(|_| cx.allows(Method::TidScan)) {
        Some(range) => {
            let (range, cost) =
                (AccessPath::RowIdRange(range), |of: &_| estimate::access_cost(table, filters, of));
            if cost(&range) <= cost(&path) { range } else { path }
        }
        None => path,
    };
    if (cx.allows(Method::BitmapScan) || !cx.allows(Method::SeqScan) && matches!(path, AccessPath::Table))
        && let Some(access) = index_method::choose(table, filters)
        && (path.index().is_none() || !access.has_only_comparisons())
    {
        let method = AccessPath::Method(Box::new(access));
        if prefers_method(table, filters, &method, &path) {
            return method;
        }
    }
    let indexes = usable_indexes(table, filters).filter(|_| cx.allows(Method::IndexScan));
    let skip_scans = indexes.filter_map(|index| fit::skip_scan(table, index, &all_terms));
    // A scan of a single index reads the branches of an OR by itself, and can stop early.
    let current =
        path.index().filter(|access| access.constrained_columns() > 0).map(|access| access.index.oid);
    let skip_scans = skip_scans.map(|access| output.mark_if_index_only(cx, access, filters));
    let others = skip_scans.map(AccessPath::Index).chain(union::choose(cx, table, filters, current));
    let cost = |path: &AccessPath| match path {
        AccessPath::Table if !cx.allows(Method::SeqScan) => f64::INFINITY,
        _ => estimate::access_cost(table, filters, path),
    };
    others.fold(path, |best, other| if cost(&other) < cost(&best) { other } else { best })
}

/// Whether a scan through an index method is better than the `other` path. Unless the statistics show a clear difference, an
/// equality is assumed to be more selective than the method's condition, and a range to be less so.
fn prefers_method(table: &TableInfo, filters: &[Expr], method: &AccessPath, other: &AccessPath) -> bool {
    let cost = |path| estimate::access_cost(table, filters, path);
    let is_clearly_cheaper = |a, b| table.table_statistics().is_some() && cost(a) < CLEAR_GAIN * cost(b);
    match other.index() {
        Some(access) if access.has_equality() => is_clearly_cheaper(method, other),
        Some(access) if access.constrained_columns() > 0 => !is_clearly_cheaper(other, method),
        _ => !matches!(other, AccessPath::RowIdRange(_)) || cost(method) < cost(other),
    }
}

/// Whether each column of a condition is read by the keys or the predicate of an index.
pub(super) fn may_use_index(table: &TableInfo, condition: &Expr) -> bool {
    let mut columns = Vec::new();
    condition.collect_columns(&mut columns);
    !columns.is_empty() && columns.iter().all(|n| table.indexes.iter().any(|index| index.inputs.contains(n)))
}

/// Whether at most one row satisfies `filters`, because they fix all columns of a unique index.
pub(super) fn finds_at_most_one_row(table: &TableInfo, filters: &[Expr]) -> bool {
    let mut equalities: Vec<Term<'_>> = filters.iter().flat_map(terms).collect();
    equalities.retain(|term| matches!(term.kind, TermKind::Compare(Comparison::Eq, _)));
    usable_indexes(table, filters).any(|index| fit::key_conditions(index, &equalities).is_point())
}

fn usable_indexes<'t>(
    table: &'t TableInfo,
    filters: &'t [Expr],
) -> impl Iterator<Item = &'t std::sync::Arc<sextant_catalog::IndexInfo>> {
    table.indexes.iter().filter(move |index| index.supports_key_lookup() && has_all_rows(index, filters))
}

/// Returns the values that the conditions allow for `ctid`, if they list them.
fn row_ids(table: &TableInfo, terms: &[Term<'_>]) -> Option<KeyValues> {
    let mut of_id = terms.iter().filter(|term| term.is_of_column(table.columns.len()));
    of_id.find_map(|term| term.key_values().filter(|values| !matches!(values, KeyValues::Null)))
}

/// Whether the index ranges cover so many rows that a sequential scan is cheaper. This applies only to known values, because a
/// parameter's value may be selective.
fn is_unselective(cx: &PlannerContext, table: &TableInfo, filters: &[Expr], access: &IndexAccess) -> bool {
    if !cx.allows(Method::SeqScan) || access.index.predicate.is_some() || table.table_statistics().is_none() {
        return false;
    }
    fn is_open(part: &Expr) -> bool {
        let mut found = match part {
            Expr::Param(_) | Expr::Outer(_) | Expr::Subquery(_) | Expr::InSubquery(..) => true,
            Expr::Call(call) if call.function.volatility != Volatility::Immutable => {
                return assumed_value(part).is_none();
            }
            Expr::Routine(_) => part.is_costly() && part.is_runtime_constant(),
            _ => false,
        };
        part.for_each_child(&mut |child| found = found || is_open(child));
        found
    }
    let mut led = filters.iter().filter(|filter| access.constrains_key_columns(filter)).peekable();
    led.peek().is_some()
        && !led.any(is_open)
        && estimate::index_scan_cost(table, filters, access) > estimate::rows_of(table) * estimate::ROW
}

/// Chooses the best scan of a single B-tree, with a fallback if it may have to look up many values.
fn choose_btree(
    cx: &PlannerContext,
    table: &TableInfo,
    filters: &[Expr],
    output: Output<'_>,
    terms: &[Term<'_>],
) -> AccessPath {
    let Some(found) = best(cx, table, filters, output, terms) else { return AccessPath::Table };
    if found.many_values().is_none() {
        return AccessPath::Index(found);
    }
    let is_few = |term: &&Term<'_>| match term.kind {
        TermKind::InSubquery(_) | TermKind::AnyOf(_) => false,
        TermKind::In(list) => list.len() <= VALUES_FEW,
        _ => true,
    };
    let few: Vec<Term<'_>> = terms.iter().filter(is_few).cloned().collect();
    let output = Output { columns: None, ..output };
    let otherwise = best(cx, table, filters, output, &few).map_or(AccessPath::Table, AccessPath::Index);
    AccessPath::Adaptive(found, Box::new(otherwise))
}

/// An index scan that is of some use.
struct Candidate {
    access: IndexAccess,
    /// The number of leading sort keys that the scan provides, or 0 if they are too few to be useful.
    sorted: usize,
    score: u32,
}

fn best(
    cx: &PlannerContext,
    table: &TableInfo,
    filters: &[Expr],
    output: Output<'_>,
    terms: &[Term<'_>],
) -> Option<IndexAccess> {
    let order = output.order();
    let candidates = usable_indexes(table, filters).filter_map(|index| {
        let mut access = fit::with_alternatives(index, filters, terms);
        let sorted = access.orient_for(order);
        // A partial index gets a bonus, because it covers fewer rows than the table has.
        let score = score(&access) + 10 * u32::from(index.predicate.is_some()) + u32::from(sorted > 0);
        (score > 0).then(|| {
            let access = output.mark_if_index_only(cx, access, filters);
            Candidate { score: score + u32::from(access.is_index_only), access, sorted }
        })
    });
    // A test for existence needs no column, and ends all the sooner for a frequent value.
    let is_test = output.columns.is_some_and(|needed| !needed.contains(&true));
    let cost = |one: &Candidate| {
        let risk = if is_test { 1.0 } else { skew::risk(table, &one.access) };
        let cost = estimate::index_scan_cost(table, filters, &one.access) * risk;
        if one.sorted == 0 && !order.keys.is_empty() { cost * SORT_FACTOR } else { cost }
    };
    let is_better = |new: &Candidate, old: &Candidate| match new.score.max(old.score) {
        _ if order.is_required && new.sorted != old.sorted => new.sorted > old.sorted,
        ..POINT if table.table_statistics().is_some() => match cost(new).total_cmp(&cost(old)) {
            std::cmp::Ordering::Equal => new.score > old.score,
            order => order.is_lt(),
        },
        _ => new.score > old.score,
    };
    candidates.reduce(|old, new| if is_better(&new, &old) { new } else { old }).map(|best| best.access)
}

/// The factor by which a sort raises the cost of an index scan.
const SORT_FACTOR: f64 = 1.2;
/// A path is clearly cheaper than another if it costs less than this fraction.
const CLEAR_GAIN: f64 = 0.5;
/// The score of a unique key lookup.
const POINT: u32 = 10_000;

/// Scores an index scan: more selective scans score higher, and a useless index scores 0.
fn score(access: &IndexAccess) -> u32 {
    if access.is_point() && access.key_subquery_index().is_none() {
        return POINT;
    }
    let fixed = access.equality_prefix.iter().map(|values| match values {
        // The number of values from a subquery is unknown, so it scores below an equality and above a range.
        KeyValues::Subquery(_) => 50,
        // Columns such as `deleted_at` are NULL in most rows.
        KeyValues::Null => 15,
        _ => 100,
    });
    let ends = access.next_column_ranges.iter().map(Bounds::ends).min().unwrap_or(0);
    let of_alternatives = access.alternatives.iter().map(|one| score(one).min(POINT / 2)).min();
    (fixed.sum::<u32>() + ends * 20).max(of_alternatives.unwrap_or(0))
}
