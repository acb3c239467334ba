//! Decides where a join can look up system relations by key. The right side may be a whole query over them, such as a view of
//! `information_schema`: `lookup` plans it a second time with the left row's values as parameters, which its scans use as keys.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

use super::system_scan::{conjuncts, key_column, tested_column};

/// The maximum number of nested joins in a relation that is looked up. Each level may double the planning time.
const JOIN_DEPTH_MAX: usize = 12;

/// Whether `rel` reads system relations and no ordinary tables.
pub(super) fn is_catalog(rel: &Rel) -> bool {
    fn reads_nothing_else(rel: &Rel, has_system: &mut bool) -> bool {
        sextant_resources::checkpoint();
        match rel {
            Rel::System(..) => {
                *has_system = true;
                true
            }
            Rel::Table { .. } | Rel::WorkTableScan(_) | Rel::Lock(..) | Rel::RowCopy(..) => false,
            Rel::CteScan(query, _) => query.inlined().is_some_and(|rel| reads_nothing_else(rel, has_system)),
            _ => {
                let mut all = true;
                rel.each_input(&mut |input| all = all && reads_nothing_else(input, has_system));
                all
            }
        }
    }
    let mut has_system = false;
    reads_nothing_else(rel, &mut has_system) && has_system
}

fn join_depth(rel: &Rel) -> usize {
    let mut deepest = match rel {
        Rel::CteScan(query, _) => query.inlined().map_or(0, join_depth),
        _ => 0,
    };
    rel.each_input(&mut |input| deepest = deepest.max(join_depth(input)));
    deepest + usize::from(matches!(rel, Rel::Join { .. }))
}

/// Whether a join may run `rel` once for each left row.
pub(super) fn can_look_up(rel: &Rel) -> bool {
    is_catalog(rel) && join_depth(rel) <= JOIN_DEPTH_MAX && !rel.is_volatile()
}

/// Estimates the fraction of a relation that must be computed to find one value of `column`, which is 1 if the column is not a
/// key. Returns `None` if a condition on the column does not reach the scan of a system relation.
pub(super) fn column_share(rel: &Rel, column: usize) -> Option<f64> {
    match rel {
        Rel::System(relation, size) => {
            Some(relation.key(column).map_or(1.0, |key| (key.rows(*size, false) / size.rows).min(1.0)))
        }
        Rel::Filter(input, _) | Rel::Sort(input, _) | Rel::Distinct(input, _) => column_share(input, column),
        Rel::Project(input, exprs) => column_share(input, key_column(&exprs[column])?),
        Rel::Aggregate { input, keys, always, .. } if always.is_empty() => {
            column_share(input, key_column(&keys.get(column)?.0)?)
        }
        Rel::Join { kind: JoinKind::Full, .. } => None,
        Rel::Join { left, .. } | Rel::Apply { left, .. } | Rel::ProjectSet(left, _)
            if column < left.width() =>
        {
            column_share(left, column)
        }
        Rel::Join { left, right, .. } => column_share(right, column - left.width()),
        Rel::Append(inputs) => {
            inputs.iter().try_fold(0.0, |most: f64, input| Some(most.max(column_share(input, column)?)))
        }
        Rel::CteScan(query, args) if args.is_empty() => column_share(query.inlined()?, column),
        _ => None,
    }
}

/// Like [`column_share`], for a condition over the relation's columns.
pub(super) fn condition_share(rel: &Rel, condition: &Expr) -> Option<f64> {
    let of_way =
        |way: &Expr| conjuncts(way).iter().filter_map(|part| condition_share(rel, part)).reduce(f64::min);
    match condition {
        Expr::Or(ways) => ways.iter().map(of_way).sum(),
        _ => column_share(rel, tested_column(condition)?),
    }
}
