//! Plans whose rows have the columns of a relation in other places, and those alone that somebody looks at: joins make short rows in the
//! order that suits them. What stands above looks for its columns where they are.

use std::sync::Arc;

use sextant_values::Datum;

use super::Plan;
use crate::expr::Expr;

/// A plan for a relation.
pub(super) struct Moved {
    pub(super) plan: Plan,
    /// Columns of the plan's rows.
    pub(super) width: usize,
    /// The relation's columns over them; `None` where each is in its place.
    pub(super) columns: Option<Vec<Expr>>,
}

impl Moved {
    /// A plan with all columns in their places.
    pub(super) fn whole(plan: Plan, width: usize) -> Moved {
        Moved { plan, width, columns: None }
    }

    /// Makes an expression over the relation one over the plan's rows.
    pub(super) fn enter(&self, expr: &mut Expr) {
        if let Some(columns) = &self.columns {
            expr.substitute(columns);
        }
    }

    /// The relation's columns, behind `before` others.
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

    /// The same without the columns that nobody looks at, where that makes rows much shorter.
    pub(super) fn narrowed(self, needed: &[bool]) -> Moved {
        if self.columns.is_some() {
            return self;
        }
        let Some(kept) = kept(needed) else { return self };
        let mut columns = vec![Expr::Const(Datum::Null); self.width];
        kept.iter().enumerate().for_each(|(place, n)| columns[*n] = Expr::Column(place));
        Moved { width: kept.len(), plan: with_columns(self.plan, &kept), columns: Some(columns) }
    }

    /// The same with every computed column in the plan's rows. The nullable side of an outer join needs this: computed above the join, a
    /// constant or a COALESCE would not be NULL for a row without a match.
    pub(super) fn materialized(self) -> Moved {
        let is_computed = |expr: &Expr| !matches!(expr, Expr::Column(_) | Expr::Const(Datum::Null));
        let mut columns = match self.columns {
            Some(columns) if columns.iter().any(is_computed) => columns,
            _ => return self,
        };
        let mut exprs = Vec::new();
        for column in columns.iter_mut().filter(|column| !matches!(column, Expr::Const(Datum::Null))) {
            exprs.push(std::mem::replace(column, Expr::Column(exprs.len())));
        }
        Moved {
            width: exprs.len(),
            plan: Plan::Project(Box::new(self.plan), Arc::new(exprs)),
            columns: Some(columns),
        }
    }

    /// The plan with the relation's columns.
    pub(super) fn restored(self) -> Plan {
        match self.columns {
            None => self.plan,
            Some(columns) => Plan::Project(Box::new(self.plan), Arc::new(columns)),
        }
    }
}

/// The columns that rows are cut down to; `None` where that is not worth a step of its own.
pub(super) fn kept(needed: &[bool]) -> Option<Vec<usize>> {
    let kept: Vec<usize> = (0..needed.len()).filter(|n| needed[*n]).collect();
    (needed.len() - kept.len() > 2).then_some(kept)
}

/// A plan that gives these columns of another.
pub(super) fn with_columns(plan: Plan, columns: &[usize]) -> Plan {
    Plan::Project(Box::new(plan), Arc::new(columns.iter().map(|n| Expr::Column(*n)).collect()))
}
