//! Putting a table's rules to a new row: what is generated is computed, then NOT NULL and CHECK are asked.

use sextant_values::{Datum, Formatting, SqlError, SqlResult, sqlstate, text_of};

use super::Cx;
use crate::RowBatch;
use crate::bind::{Above, Check, Membership, Rules};
use crate::catalog::{ColumnInfo, TableInfo};

impl Rules {
    /// Makes a row whole.
    pub(crate) async fn complete(&self, row: &mut [Datum], cx: &mut Cx<'_>) -> SqlResult<()> {
        if self.generated.is_empty() {
            return Ok(());
        }
        cx.compute(&mut |eval| {
            for (column, value) in &self.generated {
                let value = value.eval(row, eval)?.into_owned();
                row[*column] = value;
            }
            Ok(())
        })
        .await
    }

    /// Makes rows whole.
    pub(crate) async fn complete_all(&self, rows: RowBatch, cx: &mut Cx<'_>) -> SqlResult<RowBatch> {
        if self.generated.is_empty() {
            return Ok(rows);
        }
        let mut whole = RowBatch::new(rows.width());
        for mut row in rows.into_rows() {
            self.complete(&mut row, cx).await?;
            whole.push(row);
        }
        Ok(whole)
    }

    /// Asks what domains want of values in some columns: 23502 or 23514.
    pub(crate) async fn ask_domains(
        &self,
        columns: &[usize],
        row: &[Datum],
        cx: &mut Cx<'_>,
    ) -> SqlResult<()> {
        if self.domains.is_empty() {
            return Ok(());
        }
        cx.compute(&mut |eval| {
            let mut asked = self.domains.iter().filter(|(n, _)| columns.contains(n));
            asked.try_for_each(|(n, rules)| rules.ask(&row[*n], eval))
        })
        .await
    }

    /// Asks a row that is whole: 23502 for a NULL where none may be, 23514 for what a CHECK forbids.
    pub(crate) async fn ask(&self, table: &TableInfo, row: &[Datum], cx: &mut Cx<'_>) -> SqlResult<()> {
        if let Some(error) = &self.broken {
            return Err(error.clone());
        }
        if let Some(membership) = &self.partition {
            membership.check(table, row)?;
        }
        check_not_null(table, row)?;
        check_row(table, &self.checks, row, cx).await
    }

    /// Whether a row belongs to the partition that these rules are of.
    pub(crate) fn has_place(&self, row: &[Datum]) -> SqlResult<bool> {
        self.partition.as_ref().map_or(Ok(true), |membership| membership.admits(row))
    }

    /// The topmost table above for which `counts` holds.
    pub(crate) fn top(&self, counts: impl Fn(&TableInfo) -> bool) -> Option<&Above> {
        let Membership(levels) = self.partition.as_ref()?;
        levels.iter().rfind(|level| counts(&level.0.table))
    }

    /// The partition of such a table that a row belongs to now, and the row as that has it.
    pub(crate) fn place(
        &self,
        row: &[Datum],
        counts: impl Fn(&TableInfo) -> bool,
    ) -> SqlResult<Option<(u32, Vec<Datum>)>> {
        let Some((top, _, places)) = self.top(counts) else { return Ok(None) };
        let shared = above(places, row);
        let leaf = top.leaf(&shared)?;
        let columns = top.leaves().into_iter().find(|(table, _)| table.oid == leaf.oid);
        let mut own = vec![Datum::Null; leaf.columns.len()];
        for (value, at) in shared.into_iter().zip(columns.iter().flat_map(|(_, columns)| columns.iter())) {
            if let Some(at) = at {
                own[*at] = value;
            }
        }
        Ok(Some((leaf.oid, own)))
    }
}

/// A partition's row as a table above it has it.
fn above(places: &[Option<usize>], row: &[Datum]) -> Vec<Datum> {
    places.iter().map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect()
}

impl Membership {
    /// Whether a row is within the bounds at every level.
    pub(crate) fn admits(&self, row: &[Datum]) -> SqlResult<bool> {
        for (partitions, own, places) in &self.0 {
            let (part, _) = partitions.route(&above(places, row))?;
            if part.is_none_or(|part| part.table.oid != *own) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// `23514` for a row that belongs to another partition.
    pub(super) fn check(&self, table: &TableInfo, row: &[Datum]) -> SqlResult<()> {
        if self.admits(row)? { Ok(()) } else { Err(outside_bound(table, row)) }
    }
}

pub(super) fn outside_bound(table: &TableInfo, row: &[Datum]) -> SqlError {
    let message = format!("new row for relation \"{}\" violates partition constraint", table.name);
    SqlError::new(sqlstate::CHECK_VIOLATION, message)
        .detail(failing(table, row))
        .schema(table.schema.clone())
        .table(table.name.clone())
}

pub(crate) fn check_not_null(table: &TableInfo, row: &[Datum]) -> SqlResult<()> {
    let missing =
        |(n, column): &(usize, &ColumnInfo)| column.not_null && !column.dropped && row[*n].is_null();
    let Some((_, column)) = table.columns.iter().enumerate().find(missing) else { return Ok(()) };
    Err(SqlError::new(
        sqlstate::NOT_NULL_VIOLATION,
        format!(
            "null value in column \"{}\" of relation \"{}\" violates not-null constraint",
            column.name, table.name
        ),
    )
    .detail(failing(table, row))
    .schema(table.schema.clone())
    .table(table.name.clone())
    .column(column.name.clone()))
}

/// `23514` for a row that a CHECK constraint forbids; what is neither true nor false forbids nothing.
pub(crate) async fn check_row(
    table: &TableInfo,
    checks: &[Check],
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> SqlResult<()> {
    if checks.is_empty() {
        return Ok(());
    }
    cx.compute(&mut |eval| {
        for check in checks {
            if matches!(*check.condition.eval(row, eval)?, Datum::Bool(false)) {
                return Err(forbidden(table, &check.name, row));
            }
        }
        Ok(())
    })
    .await
}

/// `44000` for a new row that a view with a check option, through which it came, does not show.
pub(super) async fn check_views(
    table: &TableInfo,
    checks: &[Check],
    row: &[Datum],
    cx: &mut Cx<'_>,
) -> SqlResult<()> {
    for Check { name, condition } in checks {
        if !cx.compute(&mut |eval| condition.is_true(row, eval)).await? {
            let message = format!("new row violates check option for view \"{name}\"");
            return Err(SqlError::new(sqlstate::CHECK_OPTION_VIOLATION, message).detail(failing(table, row)));
        }
    }
    Ok(())
}

fn forbidden(table: &TableInfo, check: &str, row: &[Datum]) -> SqlError {
    SqlError::new(
        sqlstate::CHECK_VIOLATION,
        format!("new row for relation \"{}\" violates check constraint \"{check}\"", table.name),
    )
    .detail(failing(table, row))
    .schema(table.schema.clone())
    .table(table.name.clone())
    .constraint(check.to_owned())
}

fn failing(table: &TableInfo, row: &[Datum]) -> String {
    let values: Vec<String> = table
        .live_columns()
        .map(|(n, c)| match &row[n] {
            Datum::Null => "null".to_owned(),
            value => text_of(value, c.ty, &Formatting::default()),
        })
        .collect();
    format!("Failing row contains ({}).", values.join(", "))
}
