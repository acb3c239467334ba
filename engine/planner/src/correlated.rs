//! Estimates for correlated columns, from the extended statistics of CREATE STATISTICS.

use sextant_catalog::{JointStatistics, TableInfo};
use sextant_expr::{Expr, immutable};
use sextant_values::{Comparison, Datum};

use super::selectivity::{Columns, TableColumn, column_of, independent_selectivity};

/// A condition that reads only the columns of one statistics object.
struct Covered<'a> {
    filter: &'a Expr,
    /// The set of those columns that it reads.
    columns: u8,
}

/// Estimates the combined selectivity of `filters`, if a statistics object covers several of their columns.
pub(super) fn selectivity(filters: &[Expr], columns: Columns<'_, '_>) -> Option<f64> {
    let mut table = None;
    filters.iter().any(|filter| {
        filter.any_subexpr(&mut |part| {
            if let Expr::Column(n) = part {
                table = columns(*n).map(|of| of.table);
            }
            table.is_some()
        })
    });
    let table = table.filter(|table| !table.joint_statistics().is_empty())?;
    let mut rest: Vec<&Expr> = filters.iter().collect();
    let mut share = None;
    while let Some((joint, covered)) = best_object(table, &rest, columns) {
        let own = of_covered(table, joint, &covered, columns);
        share = Some(own * share.unwrap_or(1.0));
        rest.retain(|filter| columns_read(filter, table, joint, columns).is_none());
    }
    let rest: Vec<Expr> = rest.into_iter().cloned().collect();
    share.map(|share| (share * independent_selectivity(&rest, columns)).clamp(1e-9, 1.0))
}

/// Returns the statistics object that covers the most filtered columns, if that is at least two.
fn best_object<'t, 'f>(
    table: &'t TableInfo,
    filters: &[&'f Expr],
    columns: Columns<'_, '_>,
) -> Option<(&'t JointStatistics, Vec<Covered<'f>>)> {
    let usable =
        table.joint_statistics().iter().filter(|of| !of.common.is_empty() || !of.dependencies.is_empty());
    let candidates = usable.map(|joint| {
        sextant_resources::checkpoint();
        let covered = |filter: &&'f Expr| {
            Some(Covered { filter, columns: columns_read(filter, table, joint, columns)? })
        };
        (joint, filters.iter().filter_map(covered).collect::<Vec<_>>())
    });
    let count = |covered: &[Covered<'_>]| covered.iter().fold(0, |all, one| all | one.columns).count_ones();
    candidates.max_by_key(|(_, covered)| count(covered)).filter(|(_, covered)| count(covered) >= 2)
}

/// Returns the set of columns that a condition reads, if it has any and all belong to `joint`.
fn columns_read(
    filter: &Expr,
    table: &TableInfo,
    joint: &JointStatistics,
    columns: Columns<'_, '_>,
) -> Option<u8> {
    let mut read = Vec::new();
    filter.collect_columns(&mut read);
    let bit = |n: usize| {
        let of = columns(n).filter(|of| std::ptr::eq(of.table, table))?;
        Some(1 << joint.position_of(of.column)?)
    };
    read.into_iter().try_fold(0, |all, n| Some(all | bit(n)?)).filter(|all| *all != 0)
}

fn of_covered(
    table: &TableInfo,
    joint: &JointStatistics,
    covered: &[Covered<'_>],
    columns: Columns<'_, '_>,
) -> f64 {
    let filters: Vec<Expr> = covered.iter().map(|one| one.filter.clone()).collect();
    let independent = independent_selectivity(&filters, columns);
    let dependent = (independent * dependency_factor(joint, covered, columns)).min(1.0);
    // The conditions must not see values of rows that the role cannot read.
    let matching = (!table.has_hidden_rows()).then(|| matching_common(joint, filters, columns)).flatten();
    let uncommon = (1.0 - joint.common.iter().map(|of| of.frequency).sum::<f64>()).max(0.0);
    match matching {
        Some((frequency, base)) if frequency > 0.0 => frequency + (independent - base).clamp(0.0, uncommon),
        Some(_) => dependent.min(uncommon),
        None => dependent,
    }
}

/// Returns the frequency and the base frequency of the common combinations that satisfy `filters`, if these can be evaluated now.
fn matching_common(
    joint: &JointStatistics,
    filters: Vec<Expr>,
    columns: Columns<'_, '_>,
) -> Option<(f64, f64)> {
    let mut all = Expr::from_conjuncts(filters).filter(Expr::is_immutable)?;
    all.shift_columns(&|n| columns(n).and_then(|of| joint.position_of(of.column)).unwrap_or_default());
    let mut sums = (0.0, 0.0);
    for of in &joint.common {
        let row: &[Datum] = &of.values;
        if immutable::holds(&all, row)? {
            sums = (sums.0 + of.frequency, sums.1 + of.base_frequency);
        }
    }
    Some(sums)
}

/// Returns the factor by which functional dependencies between the columns of equalities raise the selectivity.
fn dependency_factor(joint: &JointStatistics, covered: &[Covered<'_>], columns: Columns<'_, '_>) -> f64 {
    let equalities: Vec<&Covered<'_>> = covered.iter().filter(|one| is_equality(one.filter)).collect();
    let share = |set: u8| {
        let own = equalities.iter().filter(|one| one.columns & set != 0);
        independent_selectivity(&own.map(|one| one.filter.clone()).collect::<Vec<_>>(), columns)
    };
    let (mut fixed, mut factor) = (equalities.iter().fold(0, |all, one| all | one.columns), 1.0);
    loop {
        let applies = joint.dependencies.iter().filter(|of| (of.from | 1 << of.to) & !fixed == 0);
        let Some(strongest) = applies.max_by(|a, b| a.degree.total_cmp(&b.degree)) else { return factor };
        // Where the dependency holds, the two conditions together select as many rows as the more selective one.
        let weaker = share(strongest.from).max(share(1 << strongest.to));
        factor *= strongest.degree / weaker + (1.0 - strongest.degree);
        fixed &= !(1 << strongest.to);
    }
}

fn is_equality(filter: &Expr) -> bool {
    let fixes = |column: &Expr, value: &Expr| column_of(column).is_some() && value.is_runtime_constant();
    match filter {
        Expr::Compare(Comparison::Eq, _, pair) => fixes(&pair.0, &pair.1) || fixes(&pair.1, &pair.0),
        Expr::In(needle, list, _, false) => list.iter().all(|value| fixes(needle, value)),
        Expr::Quantified(of) => {
            !of.requires_all && of.membership_test_type().is_some() && fixes(&of.left_operand, &of.array)
        }
        Expr::Not(of) => matches!(**of, Expr::Column(_)),
        _ => matches!(filter, Expr::Column(_)),
    }
}

/// Removes the grouping columns that statistics objects cover, and returns the number of their distinct combinations.
pub(super) fn take_distinct_count(columns: &mut Vec<Option<TableColumn<'_>>>) -> f64 {
    let mut count = 1.0;
    while let Some((table, joint, set, distinct)) = largest_known_set(columns) {
        let is_in_set = |of: &TableColumn<'_>| {
            std::ptr::eq(of.table, table) && joint.position_of(of.column).is_some_and(|n| set & 1 << n != 0)
        };
        columns.retain(|of| !of.as_ref().is_some_and(is_in_set));
        count *= distinct;
    }
    count
}

fn largest_known_set<'t>(
    columns: &[Option<TableColumn<'t>>],
) -> Option<(&'t TableInfo, &'t JointStatistics, u8, f64)> {
    let objects = columns
        .iter()
        .flatten()
        .flat_map(|of| of.table.joint_statistics().iter().map(|joint| (of.table, joint)));
    let sets = objects.filter_map(|(table, joint)| {
        sextant_resources::checkpoint();
        let own = columns.iter().flatten().filter(|of| std::ptr::eq(of.table, table));
        let set = own.filter_map(|of| joint.position_of(of.column)).fold(0u8, |all, n| all | 1 << n);
        joint.distinct.iter().find(|(known, _)| *known == set).map(|(_, count)| (table, joint, set, *count))
    });
    sets.max_by_key(|(_, _, set, _)| set.count_ones())
}
