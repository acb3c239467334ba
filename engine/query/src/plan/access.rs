//! Access path selection: an index scan when conditions constrain the index's leading columns, otherwise a sequential scan.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_values::functions::Volatility;
use sextant_values::key::KeyOrder;

use super::inverted::GinIndexAccess;
use super::term::{Term, TermKind, has_all_rows, terms};
use super::{OrderedBy, Ordering, estimate, inverted};
use crate::expr::{Comparison, Expr};

/// An access path.
#[derive(Debug)]
pub enum AccessPath {
    /// A sequential scan.
    Table,
    /// A scan of index ranges.
    Index(IndexAccess),
    /// An adaptive choice made at run time: the index scan if there are few values to look up, otherwise the fallback path.
    Adaptive(IndexAccess, Box<AccessPath>),
    /// An inverted (GIN) index scan. It falls back to a sequential scan if too many rows match.
    Inverted(GinIndexAccess),
}

impl AccessPath {
    /// Returns the B-tree index scan, which for an adaptive path is the one used for few values.
    pub(super) fn index(&self) -> Option<&IndexAccess> {
        match self {
            AccessPath::Table | AccessPath::Inverted(_) => None,
            AccessPath::Index(access) | AccessPath::Adaptive(access, _) => Some(access),
        }
    }

    /// Returns all B-tree index scans that the path may use.
    pub(super) fn indexes(&self) -> Vec<&IndexAccess> {
        match self {
            AccessPath::Table | AccessPath::Inverted(_) => Vec::new(),
            AccessPath::Index(access) => vec![access],
            AccessPath::Adaptive(access, otherwise) => [vec![access], otherwise.indexes()].concat(),
        }
    }

    /// Whether the index keys alone enforce all of `filters`, so that no recheck is needed.
    pub(super) fn enforces_all(&self, filters: &[Expr]) -> bool {
        match self {
            AccessPath::Index(access) => filters.iter().all(|filter| access.enforces(filter)),
            AccessPath::Table | AccessPath::Adaptive(..) | AccessPath::Inverted(_) => false,
        }
    }

    /// Returns the order in which the path produces rows.
    pub(super) fn ordering(&self) -> Ordering {
        match self {
            AccessPath::Table | AccessPath::Inverted(_) => Vec::new(),
            AccessPath::Index(access) => access.ordering(),
            AccessPath::Adaptive(access, otherwise) => {
                let both = access.ordering().into_iter().zip(otherwise.ordering());
                both.map_while(|(a, b)| (a == b).then_some(a)).collect()
            }
        }
    }
}

/// The set of values that an index column must equal.
#[derive(Debug)]
pub enum KeyValues {
    /// Any of these expressions.
    Values(Vec<Expr>),
    /// Any element of an array.
    Elements(Expr),
    /// Any value of the uncorrelated subquery with this index.
    Subquery(usize),
}

/// Lists of up to this many values always use the index, regardless of the table's size.
const VALUES_FEW: usize = 1000;

/// One end of a range: the value, and whether it is inclusive.
pub(crate) type Bound = Option<(Expr, bool)>;

/// A range of values of one column.
#[derive(Debug, Clone, Default)]
pub struct Bounds {
    pub lower: Bound,
    pub upper: Bound,
}

impl Bounds {
    /// Narrows the range by a comparison. Only the first bound on each side is used, and the scan's filter enforces the rest.
    pub(super) fn narrow(&mut self, op: Comparison, value: &Expr) {
        let included = matches!(op, Comparison::Eq | Comparison::Le | Comparison::Ge);
        if matches!(op, Comparison::Eq | Comparison::Gt | Comparison::Ge) {
            self.lower.get_or_insert_with(|| (value.clone(), included));
        }
        if matches!(op, Comparison::Eq | Comparison::Lt | Comparison::Le) {
            self.upper.get_or_insert_with(|| (value.clone(), included));
        }
    }

    /// Returns the number of bounded ends: 0, 1 or 2.
    pub(super) fn ends(&self) -> u32 {
        u32::from(self.lower.is_some()) + u32::from(self.upper.is_some())
    }
}

/// The key conditions and direction of a B-tree index scan.
#[derive(Debug)]
pub struct IndexAccess {
    pub index: Arc<IndexInfo>,
    /// The equality values of the leading columns: `fixed[n]` is for column `n`. Only the last one may have several values.
    pub equality_prefix: Vec<KeyValues>,
    /// The ranges of the first column after `equality_prefix`. They may overlap. An empty list means no restriction.
    pub next_column_ranges: Vec<Bounds>,
    /// Whether the index is scanned backward.
    pub is_backward: bool,
}

impl IndexAccess {
    /// Whether every column of a unique index is fixed, so that each key normally finds one row. A snapshot may see several rows
    /// with one key if it is older than the index, or if another transaction deleted the key after the snapshot was taken and the
    /// snapshot's own transaction then inserted the key again.
    pub(crate) fn is_point(&self) -> bool {
        self.index.is_always_unique() && self.equality_prefix.len() == self.index.columns.len()
    }

    /// Whether `filter` refers only to the index columns that the scan's keys constrain.
    pub(super) fn constrains_key_columns(&self, filter: &Expr) -> bool {
        let looked_up = self.equality_prefix.len() + usize::from(!self.next_column_ranges.is_empty());
        let parts = || self.index.columns.iter().take(looked_up).filter_map(|part| part.column());
        let mut asked = Vec::new();
        filter.collect_columns(&mut asked);
        !asked.is_empty() && asked.iter().all(|n| parts().any(|column| column == *n))
    }

    /// Whether every row in the scanned ranges satisfies `filter`. Comparisons qualify only for integers of any width, whose keys
    /// compare exactly like their values.
    fn enforces(&self, filter: &Expr) -> bool {
        let terms = terms(filter);
        let [term] = terms.as_slice() else { return false };
        let Some(at) = self.index.columns.iter().position(|part| term.matches_index_column(part)) else {
            return false;
        };
        if matches!(term.kind, TermKind::NotNull) {
            // A range of values never contains NULL, but a composite value may have NULL fields.
            if self.index.columns[at].ty.is_row() {
                return false;
            }
            return at < self.equality_prefix.len()
                || (at == self.equality_prefix.len() && !self.next_column_ranges.is_empty());
        }
        let TermKind::Compare(op, value) = term.kind else { return false };
        if !term.is_of_integers(&self.index.columns[at]) {
            return false;
        }
        let bound = |included| Some((value.clone(), included));
        match (self.equality_prefix.get(at), self.next_column_ranges.as_slice()) {
            (Some(KeyValues::Values(values)), _) => {
                op == Comparison::Eq && values.as_slice() == std::slice::from_ref(value)
            }
            (None, [bounds]) if at == self.equality_prefix.len() => match op {
                Comparison::Gt => bounds.lower == bound(false),
                Comparison::Ge => bounds.lower == bound(true),
                Comparison::Lt => bounds.upper == bound(false),
                Comparison::Le => bounds.upper == bound(true),
                Comparison::Eq | Comparison::Ne => false,
            },
            _ => false,
        }
    }

    /// Returns the index of the subquery that supplies the values of the last fixed column, if any.
    pub fn key_subquery_index(&self) -> Option<usize> {
        match self.equality_prefix.last() {
            Some(KeyValues::Subquery(n)) => Some(*n),
            _ => None,
        }
    }

    fn ordering(&self) -> Ordering {
        let several = self.equality_prefix.last().is_some_and(KeyValues::may_be_several);
        // The last fixed column may have several values. It is then not constant, but still sorted, because the values are looked
        // up in index order.
        let constant = self.equality_prefix.len() - usize::from(several);
        let order = |o: KeyOrder| KeyOrder {
            descending: o.descending != self.is_backward,
            nulls_first: o.nulls_first != self.is_backward,
        };
        let parts = self.index.columns.iter().skip(constant);
        parts.map_while(|part| Some((part.column()?, order(part.order), part.ty.text_order()))).collect()
    }
}

impl KeyValues {
    fn may_be_several(&self) -> bool {
        match self {
            KeyValues::Values(values) => values.len() > 1,
            KeyValues::Elements(_) | KeyValues::Subquery(_) => true,
        }
    }

    /// Whether there may be so many values that a sequential scan is cheaper.
    fn may_be_many(&self) -> bool {
        match self {
            KeyValues::Values(values) => values.len() > VALUES_FEW,
            KeyValues::Elements(_) | KeyValues::Subquery(_) => true,
        }
    }
}

/// Chooses the access path for `filters`, preferring one that produces `order`.
pub(super) fn choose(table: &TableInfo, filters: &[Expr], order: &[OrderedBy]) -> AccessPath {
    let ordered = match choose_ordered(table, filters, order) {
        AccessPath::Index(access) if order.is_empty() && is_unselective(table, filters, &access) => {
            AccessPath::Table
        }
        access => access,
    };
    // Prefer a B-tree scan with an equality, which is assumed to be more selective than a GIN condition. Otherwise prefer a GIN
    // index, because a range or ordered scan may return every row.
    match ordered.index() {
        Some(access) if !access.equality_prefix.is_empty() => ordered,
        _ => inverted::choose(table, filters).map_or(ordered, AccessPath::Inverted),
    }
}

/// Whether the index ranges cover so many rows that a sequential scan is cheaper. This applies only to constants, because a
/// parameter's value may be selective.
fn is_unselective(table: &TableInfo, filters: &[Expr], access: &IndexAccess) -> bool {
    if access.is_point() || access.index.predicate.is_some() || table.table_statistics().is_none() {
        return false;
    }
    let is_open = |part: &Expr| match part {
        Expr::Param(_) | Expr::Outer(_) | Expr::Subquery(_) | Expr::InSubquery(..) => true,
        Expr::Call(call) => call.function.volatility != Volatility::Immutable,
        _ => false,
    };
    let mut led = filters.iter().filter(|filter| access.constrains_key_columns(filter)).peekable();
    led.peek().is_some()
        && led.all(|filter| !filter.any_subexpr(&mut |part| is_open(part)))
        && estimate::index_scan_cost(table, filters, access) > estimate::rows_of(table) * estimate::ROW
}

fn choose_ordered(table: &TableInfo, filters: &[Expr], order: &[OrderedBy]) -> AccessPath {
    let mut terms: Vec<Term<'_>> = filters.iter().flat_map(terms).collect();
    let best = best(table, filters, order, &terms);
    let may_be_many =
        |access: &IndexAccess| access.equality_prefix.last().is_some_and(KeyValues::may_be_many);
    if !best.as_ref().is_some_and(may_be_many) {
        return best.map_or(AccessPath::Table, AccessPath::Index);
    }
    terms.retain(|term| match term.kind {
        TermKind::InSubquery(_) | TermKind::AnyOf(_) => false,
        TermKind::In(list) => list.len() <= VALUES_FEW,
        _ => true,
    });
    let otherwise = self::best(table, filters, order, &terms).map_or(AccessPath::Table, AccessPath::Index);
    best.map_or(AccessPath::Table, |few| AccessPath::Adaptive(few, Box::new(otherwise)))
}

fn best(table: &TableInfo, filters: &[Expr], order: &[OrderedBy], terms: &[Term<'_>]) -> Option<IndexAccess> {
    let mut best: Option<(u32, IndexAccess)> = None;
    for index in
        table.indexes.iter().filter(|index| index.supports_key_lookup() && has_all_rows(index, filters))
    {
        let has_all = index.predicate.is_none();
        let mut access = fit(index, terms);
        let gives_order = orient_for_order(&mut access, order);
        // A partial index gets a bonus, because it covers fewer rows than the table has.
        let score = score(&access) + if has_all { 0 } else { 10 } + u32::from(gives_order);
        let is_better = |(other, found): &(u32, IndexAccess)| {
            // Between two indexes with equality keys, prefer the more selective one if statistics are available.
            let are_alike = score.max(*other) < POINT
                && !access.equality_prefix.is_empty()
                && !found.equality_prefix.is_empty();
            if are_alike && !gives_order && table.table_statistics().is_some() {
                let left = |of: &IndexAccess| estimate::index_selectivity(table, filters, of);
                return left(&access) < left(found);
            }
            score > *other
        };
        if score > 0 && best.as_ref().is_none_or(is_better) {
            best = Some((score, access));
        }
    }
    best.map(|(_, access)| access)
}

fn fit(index: &Arc<IndexInfo>, terms: &[Term<'_>]) -> IndexAccess {
    let mut access = IndexAccess {
        index: index.clone(),
        equality_prefix: Vec::new(),
        next_column_ranges: Vec::new(),
        is_backward: false,
    };
    for part in &index.columns {
        let of_column = terms.iter().filter(|t| t.matches_index_column(part));
        let fixed = of_column.clone().find_map(|t| match t.kind {
            TermKind::Compare(Comparison::Eq, value) => Some(KeyValues::Values(vec![value.clone()])),
            _ => None,
        });
        let alternatives = fixed.or_else(|| {
            of_column.clone().find_map(|t| match t.kind {
                TermKind::In(list) => Some(KeyValues::Values(list.to_vec())),
                TermKind::AnyOf(array) => Some(KeyValues::Elements(array.clone())),
                _ => None,
            })
        });
        if let Some(alternatives) = alternatives {
            let are_several = alternatives.may_be_several();
            access.equality_prefix.push(alternatives);
            if are_several {
                break;
            }
            continue;
        }
        access.next_column_ranges = bounds(of_column.clone());
        if access.next_column_ranges.iter().all(|bounds| bounds.ends() == 0) {
            let subquery = of_column.clone().find_map(|t| match t.kind {
                TermKind::InSubquery(n) => Some(KeyValues::Subquery(n)),
                _ => None,
            });
            if subquery.is_some() {
                access.next_column_ranges.clear();
            }
            access.equality_prefix.extend(subquery);
        }
        break;
    }
    access
}

/// Returns the ranges that the conditions on one column allow, or an empty list if they do not restrict it. A range without ends
/// excludes only NULL.
fn bounds<'t>(of_column: impl Iterator<Item = &'t Term<'t>>) -> Vec<Bounds> {
    let (mut one, mut is_not_null) = (Bounds::default(), false);
    for term in of_column {
        match &term.kind {
            TermKind::Ranges(several) => return several.clone(),
            TermKind::Compare(op, value) => one.narrow(*op, value),
            TermKind::NotNull => is_not_null = true,
            TermKind::In(_) | TermKind::AnyOf(_) | TermKind::InSubquery(_) => {}
        }
    }
    if one.ends() > 0 || is_not_null { vec![one] } else { Vec::new() }
}

/// Sets the scan direction that produces `order`. Returns false if neither direction does.
fn orient_for_order(access: &mut IndexAccess, order: &[OrderedBy]) -> bool {
    if order.is_empty() {
        return false;
    }
    for backward in [false, true] {
        access.is_backward = backward;
        if access.ordering().starts_with(order) {
            return true;
        }
    }
    access.is_backward = false;
    false
}

/// The score of a unique key lookup.
const POINT: u32 = 10_000;

/// Scores an index scan: more selective scans score higher, and a useless index scores 0.
fn score(access: &IndexAccess) -> u32 {
    if access.is_point() && access.key_subquery_index().is_none() {
        return POINT;
    }
    // The number of values from a subquery is unknown, so it scores below an equality and above a range.
    let unknown = if access.key_subquery_index().is_some() { 50 } else { 0 };
    let fixed = access.equality_prefix.len() as u32 * 100 - unknown;
    let ends = access.next_column_ranges.iter().map(Bounds::ends).min().unwrap_or(0);
    fixed + ends * 20
}
