//! Computes the generated columns of a new row, and checks its NOT NULL and CHECK constraints.

use sextant_catalog::{ColumnInfo, RowBatch, TableInfo};
use sextant_query::bind::{BoundCheck, PartitionConstraint, RowConstraints};
use sextant_tables::table::RowId;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate, to_text};

use super::moving::{check_misplaced_keys, may_have_misplaced_keys};
use super::target::decode_newest_columns;
use crate::ExecCx;

/// Computes the generated columns of a new row and checks the table's constraints.
#[expect(
    async_fn_in_trait,
    reason = "callers use the only implementing type, whose futures are known to be Send"
)]
pub trait EnforceConstraints {
    /// Computes the generated columns of a row.
    async fn compute_generated_columns(&self, row: &mut [Datum], cx: &mut ExecCx<'_>) -> SqlResult<()>;

    /// Computes the generated columns of every row in a batch.
    #[deprecated(since = "0.4.0", note = "call `compute_generated_columns` for each row")]
    async fn compute_generated_columns_for_batch(
        &self,
        rows: RowBatch,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<RowBatch>;

    /// Checks the domain constraints of the given columns. Fails with 23502 or 23514.
    async fn check_domain_constraints(
        &self,
        columns: &[usize],
        row: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()>;

    /// Checks a row whose generated columns are computed. Fails with 23502 for a NOT NULL violation, and with 23514 for a CHECK or
    /// partition constraint violation.
    async fn validate_row(&self, table: &TableInfo, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()>;
}

impl EnforceConstraints for RowConstraints {
    async fn compute_generated_columns(&self, row: &mut [Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        for (column, value) in &self.generated_columns {
            row[*column] = cx.value(value, row).await?;
        }
        Ok(())
    }

    async fn compute_generated_columns_for_batch(
        &self,
        rows: RowBatch,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<RowBatch> {
        if self.generated_columns.is_empty() {
            return Ok(rows);
        }
        let mut whole = RowBatch::new(rows.width());
        for mut row in rows.into_rows() {
            self.compute_generated_columns(&mut row, cx).await?;
            whole.push(row);
        }
        Ok(whole)
    }

    async fn check_domain_constraints(
        &self,
        columns: &[usize],
        row: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        for (n, rules) in &self.domain_columns {
            if columns.contains(n) {
                cx.check_domain(rules, &row[*n]).await?;
            }
        }
        Ok(())
    }

    async fn validate_row(&self, table: &TableInfo, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        if let Some(error) = &self.definition_error {
            return Err(error.clone());
        }
        if let Some(membership) = &self.partition_constraint {
            check_bound(membership, table, row)?;
        }
        check_not_null(table, row)?;
        if table.partition_of.is_some() && table.indexes.iter().any(|index| may_have_misplaced_keys(index)) {
            Box::pin(check_misplaced_keys(table, row, cx)).await?;
        }
        enforce_check_constraints(table, &self.checks, row, cx).await
    }
}

/// Fails with `23514` if the row is outside the partition's bounds.
pub(super) fn check_bound(
    membership: &PartitionConstraint,
    table: &TableInfo,
    row: &[Datum],
) -> SqlResult<()> {
    if membership.is_satisfied_by(row)? { Ok(()) } else { Err(outside_bound(table, row)) }
}

pub(crate) fn outside_bound(table: &TableInfo, row: &[Datum]) -> SqlError {
    let message = format!("new row for relation \"{}\" violates partition constraint", table.name);
    SqlError::new(sqlstate::CHECK_VIOLATION, message)
        .row_detail(table.oid, failing(table, row))
        .schema(table.schema.clone())
        .table(table.name.clone())
}

pub fn check_not_null(table: &TableInfo, row: &[Datum]) -> SqlResult<()> {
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
    .row_detail(table.oid, failing(table, row))
    .schema(table.schema.clone())
    .table(table.name.clone())
    .column(column.name.clone()))
}

/// Fails with `23514` if a CHECK constraint is false for the row. A NULL result passes.
pub async fn enforce_check_constraints(
    table: &TableInfo,
    checks: &[BoundCheck],
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    for check in checks {
        if matches!(cx.value(&check.condition, row).await?, Datum::Bool(false)) {
            return Err(forbidden(table, &check.name, row));
        }
    }
    Ok(())
}

fn forbidden(table: &TableInfo, check: &str, row: &[Datum]) -> SqlError {
    SqlError::new(
        sqlstate::CHECK_VIOLATION,
        format!("new row for relation \"{}\" violates check constraint \"{check}\"", table.name),
    )
    .row_detail(table.oid, failing(table, row))
    .schema(table.schema.clone())
    .table(table.name.clone())
    .constraint(check.to_owned())
}

/// Completes an error that shows the new version of row `id`, with the large values that the update has not read.
pub(super) async fn with_unread_values(
    error: SqlError,
    table: &TableInfo,
    (id, row): (RowId, &[Datum]),
    cx: &mut ExecCx<'_>,
) -> SqlResult<SqlError> {
    let unread: Vec<usize> = (0..row.len()).filter(|n| matches!(row[*n], Datum::Large(_))).collect();
    if unread.is_empty() || error.withheld_detail() != Some(failing(table, row).as_str()) {
        return Ok(error);
    }
    // The row derives from the visible version, or from the newest after a concurrent update.
    let mut bytes = Vec::new();
    let visible = table.store.get(cx.snapshot, id, &mut bytes).await?.then_some(bytes);
    for version in [visible, table.store.read_newest_version(id).await?] {
        let Some(bytes) = version else { continue };
        let old = decode_newest_columns(table, (id, &bytes), |_| false, cx).await?;
        if unread.iter().all(|n| old.get(*n) == row.get(*n)) {
            let old = decode_newest_columns(table, (id, &bytes), |n| unread.contains(&n), cx).await?;
            let mut row = row.to_vec();
            unread.iter().for_each(|n| row[*n] = old[*n].clone());
            return Ok(error.row_detail(table.oid, failing(table, &row)));
        }
    }
    Ok(error)
}

/// Cuts a value to the length that PostgreSQL shows of it in an error.
fn shortened(text: String) -> String {
    const SHOWN_BYTES: usize = 64;
    if text.len() <= SHOWN_BYTES {
        text
    } else {
        format!("{}...", &text[..text.floor_char_boundary(SHOWN_BYTES)])
    }
}

pub(super) fn failing(table: &TableInfo, row: &[Datum]) -> String {
    let values: Vec<String> = table
        .live_columns()
        .map(|(n, c)| match &row[n] {
            Datum::Null => "null".to_owned(),
            value => shortened(to_text(value, c.ty, &FormatContext::default())),
        })
        .collect();
    format!("Failing row contains ({}).", values.join(", "))
}
