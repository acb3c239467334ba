//! Plans whose output columns are reordered or reduced to the needed ones. This lets joins produce narrow rows in any column
//! order, while parent nodes remap their column references.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_values::Datum;

use super::Plan;

/// A plan together with the mapping from the relation's columns to the plan's output.
pub(super) struct RemappedPlan {
    pub(super) plan: Plan,
    /// The number of columns in the plan's output.
    pub(super) width: usize,
    /// The relation's columns as expressions over the plan's output, or `None` for the identity mapping.
    pub(super) columns: Option<Vec<Expr>>,
}

impl RemappedPlan {
    /// Wraps a plan whose columns are all in their original positions.
    pub(super) fn whole(plan: Plan, width: usize) -> RemappedPlan {
        RemappedPlan { plan, width, columns: None }
    }

    /// Rewrites an expression over the relation into one over the plan's output.
    pub(super) fn remap(&self, expr: &mut Expr) {
        if let Some(columns) = &self.columns {
            expr.substitute_columns(columns);
        }
    }

    /// Returns the relation's columns as expressions over a row in which `before` other columns precede the plan's output.
    pub(super) fn columns(&self, before: usize) -> Vec<Expr> {
        match &self.columns {
            None => (before..before + self.width).map(Expr::Column).collect(),
            Some(columns) => {
                let mut columns = columns.clone();
                columns.iter_mut().for_each(|expr| expr.shift_columns(&|n| n + before));
                columns
            }
        }
    }

    /// Drops the unused columns, if that makes the rows significantly narrower.
    pub(super) fn narrowed(self, needed: &[bool]) -> RemappedPlan {
        if self.columns.is_some() {
            return self;
        }
        let Some(kept) = narrowed_columns(needed) else { return self };
        let mut columns = vec![Expr::Const(Datum::Null); self.width];
        kept.iter().enumerate().for_each(|(place, n)| columns[*n] = Expr::Column(place));
        RemappedPlan { width: kept.len(), plan: with_columns(self.plan, &kept), columns: Some(columns) }
    }

    /// Returns exactly the needed columns, in the relation's order.
    pub(super) fn only(self, needed: &[bool]) -> RemappedPlan {
        let (mut columns, mut exprs) = (self.columns(0), Vec::new());
        for (column, is_needed) in columns.iter_mut().zip(needed) {
            let expr = std::mem::replace(column, Expr::Const(Datum::Null));
            if *is_needed {
                *column = Expr::Column(exprs.len());
                exprs.push(expr);
            }
        }
        RemappedPlan {
            width: exprs.len(),
            plan: Plan::Project(Box::new(self.plan), Arc::new(exprs)),
            columns: Some(columns),
        }
    }

    /// Evaluates every computed column inside the plan. The nullable side of an outer join needs this: if a constant or a
    /// COALESCE were computed above the join, it would not be NULL for a row without a match.
    pub(super) fn materialized(self) -> RemappedPlan {
        let is_computed = |expr: &Expr| !matches!(expr, Expr::Column(_) | Expr::Const(Datum::Null));
        let mut columns = match self.columns {
            Some(columns) if columns.iter().any(is_computed) => columns,
            _ => return self,
        };
        let mut exprs = Vec::new();
        for column in columns.iter_mut().filter(|column| !matches!(column, Expr::Const(Datum::Null))) {
            exprs.push(std::mem::replace(column, Expr::Column(exprs.len())));
        }
        RemappedPlan {
            width: exprs.len(),
            plan: Plan::Project(Box::new(self.plan), Arc::new(exprs)),
            columns: Some(columns),
        }
    }

    /// Returns the plan, with a projection that restores the relation's columns if needed.
    pub(super) fn restored(self) -> Plan {
        match self.columns {
            None => self.plan,
            Some(columns) => Plan::Project(Box::new(self.plan), Arc::new(columns)),
        }
    }
}

/// Returns the needed columns, or `None` if dropping the others is not worth an extra projection.
pub(super) fn narrowed_columns(needed: &[bool]) -> Option<Vec<usize>> {
    let kept: Vec<usize> = (0..needed.len()).filter(|n| needed[*n]).collect();
    (needed.len() - kept.len() > 2).then_some(kept)
}

/// Adds a projection that returns only `columns`.
pub(super) fn with_columns(plan: Plan, columns: &[usize]) -> Plan {
    Plan::Project(Box::new(plan), Arc::new(columns.iter().map(|n| Expr::Column(*n)).collect()))
}
