//! Removes a left join whose right side is not used and matches at most one row.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::{Comparison, Datum};

use super::Rewritten;
use crate::apply::parameterize_condition;
use crate::join::{Side, side};
use crate::lookup::below_projection;
use crate::{Request, access};

pub(super) fn rewrite(join: Rel, request: &Request) -> Rewritten {
    match join {
        Rel::Join { left, right, on: Some(on), .. } if is_removable(&left, &right, &on, request) => {
            let nulls = std::iter::repeat_n(Expr::Const(Datum::Null), right.width());
            let columns = (0..left.width()).map(Expr::Column).chain(nulls).collect();
            Rewritten::Replaced(*left, columns)
        }
        join => Rewritten::Join(join),
    }
}

fn is_removable(left: &Rel, right: &Rel, on: &Expr, request: &Request) -> bool {
    let left_width = left.width();
    let reads_right = |filter: &Expr| matches!(side(filter, left_width), Side::Right | Side::Both);
    if (0..right.width()).any(|n| request.needs(left_width + n))
        || request.filters.iter().any(reads_right)
        || on.is_volatile()
        || right.is_volatile()
    {
        return false;
    }
    let mut conditions = Vec::new();
    on.clone().collect_conjuncts(&mut conditions);
    conditions
        .iter_mut()
        .for_each(|condition| parameterize_condition(condition, left_width, &mut Vec::new()));
    has_at_most_one_row(right, conditions)
}

fn has_at_most_one_row(rel: &Rel, mut conditions: Vec<Expr>) -> bool {
    match rel {
        Rel::Table { table, locking: None, .. } => access::finds_at_most_one_row(table, &conditions),
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            condition.clone().collect_conjuncts(&mut conditions);
            has_at_most_one_row(input, conditions)
        }
        Rel::Project(input, exprs) => has_at_most_one_row(input, below_projection(&conditions, exprs)),
        Rel::Aggregate { input, keys, always, .. } if always.is_empty() && !input.locks_rows() => {
            keys.iter().enumerate().all(|(n, (_, key))| {
                conditions.iter().any(|condition| match condition {
                    Expr::Compare(Comparison::Eq, ty, pair)
                        if ty.oid == key.oid && ty.has_same_equality(*key) =>
                    {
                        let fixes = |a: &Expr, b: &Expr| *a == Expr::Column(n) && b.is_runtime_constant();
                        fixes(&pair.0, &pair.1) || fixes(&pair.1, &pair.0)
                    }
                    _ => false,
                })
            })
        }
        _ => false,
    }
}
