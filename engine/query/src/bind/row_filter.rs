//! The conditions by which policies and views restrict the rows of a relation, in their security levels.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::Datum;

/// The conditions that a row must pass before the statement's own.
#[derive(Default)]
pub(super) struct RowFilter {
    /// The condition of each security level, lowest first. The rows that it removes are secret from all later conditions.
    levels: Vec<Expr>,
    /// The conditions of the ordinary views above the last barrier. They have the statement's level.
    unprotected: Vec<Expr>,
}

impl RowFilter {
    /// Adds a policy as a level of its own, unless the filter has it already or it admits every row.
    pub(super) fn add_policy(&mut self, condition: Expr) {
        let mut parts = Vec::new();
        condition.collect_conjuncts(&mut parts);
        let level = Expr::from_conjuncts(parts).filter(|level| !self.levels.contains(level));
        self.levels.extend(level);
    }

    /// Adds the condition of the next view. A barrier also protects the conditions of the ordinary views below it.
    pub(super) fn add_view(&mut self, condition: Option<Expr>, is_barrier: bool) {
        condition.into_iter().for_each(|condition| condition.collect_conjuncts(&mut self.unprotected));
        if is_barrier {
            self.levels.extend(Expr::from_conjuncts(std::mem::take(&mut self.unprotected)));
        }
    }

    pub(super) fn hides_rows(&self) -> bool {
        !self.levels.is_empty()
    }

    /// Returns the conditions of the security levels followed by `own`, for a test of one row in that order.
    pub(super) fn levels_and(&self, own: Option<Expr>) -> Option<Expr> {
        Expr::from_conjuncts(self.levels.iter().cloned().chain(own).collect())
    }

    /// Returns the conditions of the statement's level: those of ordinary views, followed by `own`.
    pub(super) fn unprotected_and(&self, own: Option<Expr>) -> Option<Expr> {
        Expr::from_conjuncts(self.unprotected.iter().cloned().chain(own).collect())
    }

    /// Whether one scan may evaluate the levels and `own` in any order, because all above the lowest level is leakproof.
    pub(super) fn fits_one_scan(&self, own: Option<&Expr>) -> bool {
        let Some((_, higher)) = self.levels.split_first() else { return true };
        let mut conditions = Vec::new();
        higher.iter().chain(own).for_each(|condition| condition.clone().collect_conjuncts(&mut conditions));
        conditions.iter().all(Expr::is_leakproof_condition)
    }

    /// Puts a barrier for each security level above a scan.
    pub(super) fn above_scan(&self, scan: Rel) -> Rel {
        self.levels.iter().fold(scan, |rows, level| Rel::SecurityBarrier(Box::new(rows), level.clone()))
    }

    /// Puts all conditions above a query, with the barrier of a view after each security level.
    pub(super) fn above_query(&self, query: Rel) -> Rel {
        let filtered = |rows, condition| Rel::Filter(Box::new(rows), condition);
        let rows = self.levels.iter().fold(query, |rows, level| {
            Rel::SecurityBarrier(Box::new(filtered(rows, level.clone())), Expr::Const(Datum::Bool(true)))
        });
        self.unprotected_and(None).into_iter().fold(rows, filtered)
    }
}
