//! The description of a B-tree index scan, and what follows from it for the rows that the scan returns.

use std::sync::Arc;

use sextant_catalog::IndexInfo;
use sextant_expr::{Expr, SortKey};
use sextant_values::Comparison;
use sextant_values::key::KeyOrder;

use crate::ordering::WantedOrder;
use crate::term::{TermKind, is_value_of, term};

/// The set of values that an index column must equal.
#[derive(Debug)]
pub enum KeyValues {
    /// Any of these expressions.
    Values(Vec<Expr>),
    /// Any element of an array.
    Elements(Expr),
    /// Any value of the uncorrelated subquery with this index.
    Subquery(usize),
    Null,
    /// Each value that occurs in the index's first column, which makes the scan a skip scan.
    Each,
}

/// Lists of up to this many values always use the index, regardless of the table's size.
pub(super) const VALUES_FEW: usize = 1000;

impl KeyValues {
    fn may_be_several(&self) -> bool {
        self.count() != Some(1)
    }

    /// Returns the number of values, if it is known before the statement runs.
    pub(crate) fn count(&self) -> Option<usize> {
        match self {
            KeyValues::Values(values) => Some(values.len()),
            KeyValues::Null => Some(1),
            KeyValues::Elements(_) | KeyValues::Subquery(_) | KeyValues::Each => None,
        }
    }

    /// Whether there may be so many values that a sequential scan is cheaper.
    pub(super) fn may_be_many(&self) -> bool {
        !matches!(self, KeyValues::Each) && self.count().is_none_or(|count| count > VALUES_FEW)
    }

    /// Returns the expressions that compute the values.
    pub(crate) fn exprs(&self) -> &[Expr] {
        match self {
            KeyValues::Values(values) => values,
            KeyValues::Elements(array) => std::slice::from_ref(array),
            KeyValues::Subquery(_) | KeyValues::Null | KeyValues::Each => &[],
        }
    }

    fn excludes_null(&self) -> bool {
        !matches!(self, KeyValues::Null | KeyValues::Each)
    }
}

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
    pub(crate) fn narrow(&mut self, op: Comparison, value: &Expr) {
        let included = matches!(op, Comparison::Eq | Comparison::Le | Comparison::Ge);
        if matches!(op, Comparison::Eq | Comparison::Gt | Comparison::Ge) {
            self.lower.get_or_insert_with(|| (value.clone(), included));
        }
        if matches!(op, Comparison::Eq | Comparison::Lt | Comparison::Le) {
            self.upper.get_or_insert_with(|| (value.clone(), included));
        }
    }

    /// Returns the number of bounded ends: 0, 1 or 2.
    pub(crate) fn ends(&self) -> u32 {
        u32::from(self.lower.is_some()) + u32::from(self.upper.is_some())
    }
}

/// The key conditions and direction of a B-tree index scan.
#[derive(Debug)]
pub struct IndexAccess {
    pub index: Arc<IndexInfo>,
    /// The values of the leading columns, one entry for each column. The scan looks up all combinations of them.
    pub equality_prefix: Vec<KeyValues>,
    /// The ranges of the first column after `equality_prefix`. They may overlap. An empty list means no restriction.
    pub next_column_ranges: Vec<Bounds>,
    /// The key conditions for the branches of an OR. Unless the list is empty, a key must also satisfy one of them.
    pub alternatives: Vec<IndexAccess>,
    /// Whether the index is scanned backward.
    pub is_backward: bool,
    /// Whether the index covers all columns that the scan needs.
    pub is_index_only: bool,
}

impl IndexAccess {
    /// Returns a forward scan of a whole index.
    pub(super) fn whole(index: &Arc<IndexInfo>) -> IndexAccess {
        IndexAccess {
            index: index.clone(),
            equality_prefix: Vec::new(),
            next_column_ranges: Vec::new(),
            alternatives: Vec::new(),
            is_backward: false,
            is_index_only: false,
        }
    }

    /// Whether every column of a unique index is fixed, so that each key normally finds one row. A snapshot may see several rows
    /// with one key if it is older than the index, or if another transaction deleted the key after the snapshot was taken and the
    /// snapshot's own transaction then inserted the key again.
    pub(crate) fn is_point(&self) -> bool {
        self.index.is_always_unique()
            && self.equality_prefix.len() == self.index.columns.len()
            && self.equality_prefix.iter().all(KeyValues::excludes_null)
    }

    /// Whether the scan looks up given values.
    pub(super) fn has_equality(&self) -> bool {
        self.equality_prefix.iter().any(KeyValues::excludes_null)
    }

    pub fn is_skip_scan(&self) -> bool {
        matches!(self.equality_prefix.first(), Some(KeyValues::Each))
    }

    /// Returns the list of values that may be too long for lookups. A scan has at most one.
    pub fn many_values(&self) -> Option<&KeyValues> {
        self.equality_prefix.iter().find(|values| values.may_be_many())
    }

    /// Returns the index of the subquery that supplies the values of the last fixed column, if any.
    pub fn key_subquery_index(&self) -> Option<usize> {
        match self.equality_prefix.last() {
            Some(KeyValues::Subquery(n)) => Some(*n),
            _ => None,
        }
    }

    /// Returns the number of leading index columns that the key conditions constrain.
    pub(crate) fn constrained_columns(&self) -> usize {
        let own = self.equality_prefix.len() + usize::from(!self.next_column_ranges.is_empty());
        self.alternatives.iter().map(IndexAccess::constrained_columns).fold(own, usize::max)
    }

    /// Whether `filter` refers only to the table columns that the constrained index columns read.
    pub(crate) fn constrains_key_columns(&self, filter: &Expr) -> bool {
        let parts = &self.index.columns[usize::from(self.is_skip_scan())..self.constrained_columns()];
        let mut asked = Vec::new();
        filter.collect_columns(&mut asked);
        !asked.is_empty() && asked.iter().all(|n| parts.iter().any(|part| part.input_columns().contains(n)))
    }

    /// Whether every row in the scanned ranges satisfies `filter`. Comparisons qualify only for types whose keys
    /// compare exactly like their values.
    pub(super) fn enforces(&self, filter: &Expr) -> bool {
        let Some(term) = term(filter) else { return false };
        let Some(at) = self.index.columns.iter().position(|part| term.matches_index_column(part)) else {
            return false;
        };
        let fixed = self.equality_prefix.get(at);
        let ranges = if at == self.equality_prefix.len() { &self.next_column_ranges[..] } else { &[] };
        let (op, value) = match term.kind {
            TermKind::Null => return matches!(fixed, Some(KeyValues::Null)),
            // A range of values never contains NULL.
            TermKind::NotNull => return fixed.is_some_and(KeyValues::excludes_null) || !ranges.is_empty(),
            _ if !term.is_exact_for(&self.index.columns[at]) => return false,
            TermKind::In(list) => return matches!(fixed, Some(KeyValues::Values(values)) if values == list),
            TermKind::AnyOf(array) => return matches!(fixed, Some(KeyValues::Elements(own)) if own == array),
            TermKind::Compare(op, value) => (op, value),
            _ => return false,
        };
        let bound = |included| Some((value.clone(), included));
        match (fixed, ranges) {
            (Some(KeyValues::Values(values)), _) => {
                op == Comparison::Eq && values.as_slice() == std::slice::from_ref(value)
            }
            (None, [bounds]) => match op {
                Comparison::Gt => bounds.lower == bound(false),
                Comparison::Ge => bounds.lower == bound(true),
                Comparison::Lt => bounds.upper == bound(false),
                Comparison::Le => bounds.upper == bound(true),
                Comparison::Eq | Comparison::Ne => false,
            },
            _ => false,
        }
    }

    /// Returns the number of leading `keys` by which the rows are sorted. A column with several values is still sorted, because
    /// they are looked up in index order.
    pub(super) fn sorted_prefix(&self, keys: &[SortKey]) -> usize {
        let is_constant =
            |n: usize| self.equality_prefix.get(n).is_some_and(|values| !values.may_be_several());
        let parts = || self.index.columns.iter().enumerate();
        let mut varying = parts().filter(|(n, _)| !is_constant(*n));
        let scanned = |order: KeyOrder| KeyOrder {
            descending: order.descending != self.is_backward,
            nulls_first: order.nulls_first != self.is_backward,
        };
        let is_sorted = |key: &&SortKey| {
            parts().any(|(n, part)| {
                is_constant(n) && is_value_of(part, &key.expr) && part.ty.has_same_equality(key.ty)
            }) || varying.next().is_some_and(|(_, part)| {
                is_value_of(part, &key.expr)
                    && part.ty.text_order() == key.ty.text_order()
                    && sextant_values::key::keeps_order(part.ty)
                    && scanned(part.order) == key.order
            })
        };
        keys.iter().take_while(is_sorted).count()
    }

    /// Sets the scan direction that serves `order` best. Returns the number of sorted keys, or 0 if neither direction serves it.
    pub(super) fn orient_for(&mut self, order: &WantedOrder) -> usize {
        let [forward, backward] = [false, true].map(|is_backward| {
            self.is_backward = is_backward;
            Some(self.sorted_prefix(&order.keys)).filter(|count| order.is_served_by(*count)).unwrap_or(0)
        });
        self.is_backward = backward > forward;
        forward.max(backward)
    }
}
