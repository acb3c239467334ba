//! Flattens nested inner joins into one list of relations.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

/// The maximum number of nested projections whose expressions are inlined. Each level may double their size.
const COMPUTED_MAX: usize = 2;
/// The maximum depth of an inlined expression.
const DEPTH_MAX: usize = 4;

/// A flattened tree of inner joins: its relations and all of their conditions.
#[derive(Default)]
pub(crate) struct JoinGroup {
    /// The relations, each with the position of its first column.
    pub(crate) leaves: Vec<(usize, Rel)>,
    pub(crate) width: usize,
    /// The WHERE and ON conditions, over the concatenated columns of all relations.
    pub(crate) conditions: Vec<Expr>,
}

impl JoinGroup {
    /// Flattens an inner join. Also returns the join's output columns as expressions over the group's columns.
    pub(super) fn of(left: Rel, right: Rel, on: Option<Expr>) -> (JoinGroup, Vec<Expr>) {
        let mut group = JoinGroup::default();
        let mut columns = group.collect(left, 0);
        columns.extend(group.collect(right, 0));
        group.add_condition(on, &columns);
        (group, columns)
    }

    /// Like [`JoinGroup::of`], for any relation. One that is not an inner join becomes the group's only member.
    pub(crate) fn of_one(rel: Rel) -> (JoinGroup, Vec<Expr>) {
        let mut group = JoinGroup::default();
        let columns = group.collect(rel, 0);
        (group, columns)
    }

    /// Flattens `rel` into the group and returns its columns as expressions over the group's columns. `computed` is the number of
    /// projections already inlined above it.
    fn collect(&mut self, rel: Rel, computed: usize) -> Vec<Expr> {
        let is_simple = |expr: &Expr| matches!(expr, Expr::Column(_));
        match rel {
            Rel::Join { kind: JoinKind::Inner, left, right, on } => {
                let mut columns = self.collect(*left, computed);
                columns.extend(self.collect(*right, computed));
                self.add_condition(on, &columns);
                columns
            }
            Rel::Filter(input, condition) if is_movable_condition(&condition) && can_flatten(&input) => {
                let columns = self.collect(*input, computed);
                self.add_condition(Some(condition), &columns);
                columns
            }
            Rel::Project(input, mut exprs)
                if can_flatten(&input)
                    && (exprs.iter().all(is_simple)
                        || (computed < COMPUTED_MAX && exprs.iter().all(can_inline))) =>
            {
                let computed = computed + usize::from(!exprs.iter().all(is_simple));
                let columns = self.collect(*input, computed);
                exprs.iter_mut().for_each(|expr| expr.substitute_columns(&columns));
                exprs
            }
            leaf => self.leaf(leaf),
        }
    }

    fn leaf(&mut self, rel: Rel) -> Vec<Expr> {
        let first = self.width;
        self.width += rel.width();
        self.leaves.push((first, rel));
        (first..self.width).map(Expr::Column).collect()
    }

    fn add_condition(&mut self, condition: Option<Expr>, columns: &[Expr]) {
        if let Some(mut condition) = condition {
            condition.substitute_columns(columns);
            condition.collect_conjuncts(&mut self.conditions);
        }
    }
}

/// Whether `rel` can be flattened into the group.
pub(crate) fn can_flatten(rel: &Rel) -> bool {
    match rel {
        Rel::Table { locking, .. } => locking.is_none(),
        Rel::Join { kind, .. } => *kind == JoinKind::Inner,
        Rel::Filter(input, condition) => is_movable_condition(condition) && can_flatten(input),
        Rel::Project(input, exprs) => exprs.iter().all(can_inline) && can_flatten(input),
        _ => false,
    }
}

/// Whether a condition may be applied above a join. A volatile one must be evaluated once for each row of its own relation.
fn is_movable_condition(condition: &Expr) -> bool {
    !condition.has_subquery() && !condition.is_volatile()
}

/// Whether an expression can be inlined, and thus evaluated elsewhere and more than once.
fn can_inline(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.is_costly() && expr.depth() <= DEPTH_MAX
}
