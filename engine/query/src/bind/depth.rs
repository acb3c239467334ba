//! Bounds the depth of a bound statement, so that evaluating, cloning and dropping it cannot overflow the stack.
//!
//! Each kind of nesting has its own limit, but together they multiply: an operator chain can be the first operand of another, and
//! the planner substitutes the columns of a subquery into the conditions of the query above it. So the depth of a query is that of
//! its deepest input plus that of its deepest expression.

use sextant_catalog::limits::{TREE_DEPTH_MAX, check_limit};
use sextant_values::SqlResult;

use super::Binder;

/// The levels that a query adds apart from its joins, set operations and windows.
const LEVELS_PER_QUERY: usize = 2;

/// An upper estimate of the depth of what has been bound within the current query and expression.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TreeDepth {
    relations: usize,
    expressions: usize,
}

impl TreeDepth {
    pub(super) fn total(self) -> usize {
        self.relations + self.expressions
    }

    fn check(self) -> SqlResult<()> {
        check_limit(self.total(), TREE_DEPTH_MAX, "queries and expressions are nested too deeply")
    }

    /// Records a relation that was bound elsewhere, such as a CTE, as an input of the current query.
    pub(super) fn include_relation(&mut self, depth: usize) -> SqlResult<()> {
        self.relations = self.relations.max(depth);
        self.check()
    }

    /// Records an expression that was bound elsewhere, such as a function body, as an operand of the current expression.
    pub(super) fn include_expression(&mut self, depth: usize) -> SqlResult<()> {
        self.expressions = self.expressions.max(depth);
        self.check()
    }

    /// Records nodes above the inputs of the current query.
    pub(super) fn add_relation_levels(&mut self, levels: usize) -> SqlResult<()> {
        self.include_relation(self.relations + levels)
    }

    /// Records nodes above the operands of the current expression.
    pub(super) fn add_expression_levels(&mut self, levels: usize) -> SqlResult<()> {
        self.include_expression(self.expressions + levels)
    }
}

impl Binder<'_> {
    /// Starts to bind an expression. The result goes to [`Binder::leave_expression`].
    pub(super) fn enter_expression(&mut self) -> SqlResult<usize> {
        sextant_resources::check_stack()?;
        Ok(std::mem::take(&mut self.tree_depth.expressions))
    }

    pub(super) fn leave_expression(&mut self, depth_of_siblings: usize) -> SqlResult<()> {
        self.tree_depth.expressions += 1;
        self.tree_depth.include_expression(depth_of_siblings)
    }

    /// Runs `f` to bind an input of the current query, and also returns the depth of that input.
    pub(super) fn with_depth<T>(
        &mut self,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<(T, usize)> {
        sextant_resources::check_stack()?;
        let outer = std::mem::take(&mut self.tree_depth);
        let bound = f(self);
        let depth = std::mem::replace(&mut self.tree_depth, outer).total() + LEVELS_PER_QUERY;
        let bound = bound?;
        self.tree_depth.include_relation(depth)?;
        Ok((bound, depth))
    }
}
