//! Bound subqueries in expressions.

use std::sync::Arc;

use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::SqlType;

use super::{PlanSlot, Rel, WorkingTable};
use crate::Expr;

/// A subquery in an expression.
#[derive(Debug, Clone)]
pub struct Subquery {
    pub rel: Rel,
    pub kind: SubqueryKind,
    /// The type of the subquery's output column.
    pub ty: SqlType,
}

/// How an expression uses the result of a subquery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubqueryKind {
    /// A single value. More than one row is error 21000.
    Scalar,
    /// EXISTS: whether the subquery returns any row.
    Exists,
    /// The set of values in the output column, for membership tests.
    List,
    /// The values of the output column, as the elements of an array.
    Elements,
    /// `ARRAY(subquery)`: an array built from the rows.
    Array,
}

/// A subquery that runs on demand, with the expressions for its outer references.
#[derive(Debug, Clone)]
pub struct SubPlan {
    pub query: Arc<CorrelatedSubquery>,
    pub outer_refs: Vec<Expr>,
}

/// The query of a `SubPlan`, which is planned on first use.
#[derive(Debug)]
pub struct CorrelatedSubquery {
    pub bound_subquery: Subquery,
    /// Whether the subquery may return a different result each time.
    pub is_volatile: bool,
    /// The working tables of enclosing recursive CTEs that the subquery reads. Its results are valid for only one of their
    /// iterations.
    pub outer_working_tables: Vec<Arc<WorkingTable>>,
    pub rewrites: RewriteMode,
    pub plans: PlanSlot,
}

impl CorrelatedSubquery {
    pub fn new(bound: Subquery, rewrites: RewriteMode) -> CorrelatedSubquery {
        let (is_volatile, working) = (bound.rel.is_volatile(), bound.rel.working_tables());
        CorrelatedSubquery {
            is_volatile,
            outer_working_tables: working,
            bound_subquery: bound,
            rewrites,
            plans: PlanSlot::default(),
        }
    }
}
