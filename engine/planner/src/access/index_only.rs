//! Finds what a scan can take from its index alone: conditions that it need not evaluate, and columns for which it needs no row.

use sextant_catalog::{EntryDecoder, TableInfo};
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::{Expr, implies, means_the_same};

use super::IndexAccess;

impl IndexAccess {
    /// Returns the conditions that follow neither from the key ranges nor from the index's predicate.
    pub(crate) fn remaining_filters<'f>(&'f self, filters: &'f [Expr]) -> impl Iterator<Item = &'f Expr> {
        let predicate = self.index.predicate.as_deref().map(index_expr_tree);
        let mut known = Vec::new();
        predicate.iter().for_each(|predicate| (*predicate).clone().collect_conjuncts(&mut known));
        filters.iter().filter(move |filter| {
            let follows =
                |stored| implies(&known, filter) && means_the_same(stored, std::slice::from_ref(*filter));
            !self.enforces(filter) && !predicate.is_some_and(follows)
        })
    }

    /// Whether the index covers the `needed` columns and those of the conditions that it does not enforce.
    pub(super) fn covers(&self, filters: &[Expr], needed: &[bool]) -> bool {
        let is_uncovered = &mut |part: &Expr| matches!(part, Expr::Column(n) if !self.index.covers(*n));
        needed.iter().enumerate().all(|(n, is_needed)| !is_needed || self.index.covers(n))
            && !self.remaining_filters(filters).any(|filter| filter.any_subexpr(is_uncovered))
    }

    /// Returns the decoder of an index-only scan, for the `needed` columns and those of its remaining filter.
    pub(crate) fn decoder(
        &self,
        table: &TableInfo,
        remaining: Option<&Expr>,
        needed: &[bool],
    ) -> EntryDecoder {
        let (mut decoded, mut columns) = (needed.to_vec(), Vec::new());
        remaining.iter().for_each(|filter| filter.collect_columns(&mut columns));
        columns.into_iter().for_each(|n| decoded[n] = true);
        EntryDecoder::new(table, &self.index, &decoded)
    }
}
