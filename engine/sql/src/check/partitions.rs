//! Checks that a row lies within the bound of its partition, and builds the statement that moves it.

use std::sync::Arc;

use sextant_catalog::{Partitions, TableInfo, TriggerFiringTime, quote_if_needed, should_fire, stored};
use sextant_executor::{ExecCx, check_not_null, enforce_check_constraints};
use sextant_query::bind::{Binder, RowConstraints};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult, sqlstate};

use super::rows::{CheckedTable, Row, RowAddress, row_name, shown, violation, without_triggers};
use super::{Finding, indexes};

const KIND: &str = "wrong_partition";
/// The maximum number of rows that one repair moves together.
const MOVED_MAX: usize = 100;

/// Where a row belongs.
enum Placement {
    /// The row is in its partition, or a bound is unreadable.
    Stays,
    /// No partition accepts the row. The text continues a sentence about the row.
    Rejected(String),
    /// The right partition, and the row in its column order.
    Moves(Arc<TableInfo>, Vec<Datum>),
}

/// Reports a row that lies outside the bound of its partition.
pub(super) async fn check(
    of: &CheckedTable,
    row: Row<'_>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Finding>> {
    let Some((root, ..)) = of.rules.topmost_ancestor(|_| true) else { return Ok(None) };
    let problem = |rest: &str| {
        let values = of.table.live_columns().map(|(n, column)| shown(&row.values[n], column));
        format!("row ({}) {rest}", values.collect::<Vec<_>>().join(", "))
    };
    let (target, values) = match placement(of, &of.rules, row.values, cx).await? {
        Placement::Stays => return Ok(None),
        Placement::Rejected(reason) => return Ok(Some(of.bad_row(KIND, row.at, problem(&reason)))),
        Placement::Moves(target, values) => (target, values),
    };
    let belongs = problem(&format!("belongs in partition {}", target.qualified_name()));
    // A row that has the same key in the right partition may be misplaced itself. It then moves in the same statement.
    let (mut moved, mut arrivals) = (vec![(of.table.oid, row.at)], vec![(target.clone(), values)]);
    let mut first_index = None;
    while let Some((table, values)) = arrivals.pop() {
        for (index, id) in indexes::duplicates(&table, &values, cx).await? {
            let index = first_index.get_or_insert_with(|| quote_if_needed(index).to_string());
            if moved.iter().any(|(oid, at)| (*oid, at.id) == (table.oid, id)) {
                continue;
            }
            match stored_placement(of, &table, id, cx).await? {
                Placement::Moves(next, values) if moved.len() < MOVED_MAX => arrivals.push((next, values)),
                _ => {
                    let problem =
                        format!("{belongs}, which already has a row with the same key in index {index}");
                    let rests_on = Some(row_name(table.oid, id));
                    return Ok(Some(Finding { rests_on, ..of.bad_row(KIND, row.at, problem) }));
                }
            }
            moved.push((table.oid, RowAddress::of(&table, id, cx.snapshot).await?));
        }
    }
    let mut repair = repair(of, root, target.oid, &moved);
    if has_replica_trigger(of, root) {
        repair.insert_str(
            0,
            "-- First disable the ENABLE ALWAYS and ENABLE REPLICA triggers, which could skip the row: ",
        );
    }
    Ok(Some(of.finding(KIND, row.at, belongs, repair)))
}

/// Whether a partition has a BEFORE ROW trigger that fires although a repair turns triggers off.
fn has_replica_trigger(of: &CheckedTable, root: &Partitions) -> bool {
    let view = &of.view;
    view.table_and_descendants(root.parent_table.oid).into_iter().any(|table| {
        let mut all = view.triggers_on(table).iter().chain(view.inherited_triggers(table));
        all.any(|one| {
            one.each_row
                && one.time == TriggerFiringTime::Before
                && should_fire(view.trigger_state(one, table), true)
        })
    })
}

async fn placement(
    of: &CheckedTable,
    rules: &RowConstraints,
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Placement> {
    if rules.satisfies_partition_bounds(row) == Ok(true) {
        return Ok(Placement::Stays);
    }
    let (target, values) = match rules.route_from_ancestor(row, |_| true) {
        Ok(Some((oid, values))) if let Some(target) = of.view.table(oid) => (target, values),
        Err(error) if error.sqlstate != sqlstate::OBJECT_NOT_IN_STATE => {
            return Ok(Placement::Rejected(format!("is outside the partition bound: {}", error.message)));
        }
        _ => return Ok(Placement::Stays),
    };
    let rules = Binder::new(cx.db, cx.ctx, of.view.clone(), &[])?.bind_row_constraints(target);
    if let Ok(rules) = rules
        && let Err(error) = violation(check_values(target, &rules, &values, cx).await)?
    {
        let name = target.qualified_name();
        return Ok(Placement::Rejected(format!(
            "belongs in partition {name}, which rejects it: {}",
            error.message
        )));
    }
    Ok(Placement::Moves(target.clone(), values))
}

async fn check_values(
    table: &TableInfo,
    rules: &RowConstraints,
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    check_not_null(table, row)?;
    enforce_check_constraints(table, &rules.checks, row, cx).await
}

/// Returns where a row of another partition belongs.
async fn stored_placement(
    of: &CheckedTable,
    table: &TableInfo,
    id: RowId,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Placement> {
    let mut bytes = Vec::new();
    if !table.store.get(cx.snapshot, id, &mut bytes).await? {
        return Ok(Placement::Stays);
    }
    let row = stored::decode(table, id, &bytes, |_| true).await?;
    let rules = Binder::new(cx.db, cx.ctx, of.view.clone(), &[])?.constraints_to_verify(table);
    placement(of, &rules, &row, cx).await
}

/// Returns the statement that moves rows, given by table and address, to their partitions. The first belongs in `target`.
fn repair(of: &CheckedTable, root: &Partitions, target: u32, moved: &[(u32, RowAddress)]) -> String {
    let (table, name) = (&root.parent_table, root.parent_table.qualified_name());
    let rows = moved.iter().map(|(oid, at)| format!("tableoid = {oid} AND {}", at.condition()));
    let rows = rows.collect::<Vec<_>>().join(" OR ");
    let stored = || table.live_columns().filter(|(_, column)| !column.generated);
    let is_key = |n: usize| root.partitioning.keys.iter().any(|key| key.column() == Some(n));
    let settable =
        stored().filter(|(_, column)| column.identity != Some('a')).max_by_key(|(n, _)| is_key(*n));
    let (Some((_, column)), [_]) = (settable, moved) else {
        // An UPDATE needs a column to assign, and would check the key of one row before the next has left.
        let names = stored().map(|(_, column)| quote_if_needed(&column.name)).collect::<Vec<_>>().join(", ");
        return without_triggers(&format!(
            "WITH moved AS (DELETE FROM {name} WHERE {rows} RETURNING {names}) \
             INSERT INTO {name} ({names}) OVERRIDING SYSTEM VALUE TABLE moved;"
        ));
    };
    // An UPDATE of the root table moves the row without running ON DELETE actions.
    let column = quote_if_needed(&column.name);
    let update = format!("UPDATE {name} SET {column} = {column} WHERE {rows};");
    // A trigger or rule could suppress or alter the row, and a foreign key that references a partition treats the move as a deletion.
    let reacts = |oid: u32| {
        let is_referenced = || of.view.referencing_foreign_keys(oid).iter().any(|(_, key)| key.parent == oid);
        !of.view.triggers_on(oid).is_empty()
            || !of.view.rules_on(oid).is_empty()
            || oid != table.oid && is_referenced()
    };
    let mut tables = [of.table.oid, target].into_iter().flat_map(|oid| of.view.partition_ancestors(oid));
    if tables.any(reacts) { without_triggers(&update) } else { update }
}
