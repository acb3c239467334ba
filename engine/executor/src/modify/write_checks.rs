//! Checks individual rows against the policies and the check options that the binder has chosen for a write.

use sextant_catalog::TableInfo;
use sextant_query::bind::{BoundCheck, PolicyCheck};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::failing;
use crate::ExecCx;

/// The kind of row being checked, which determines the error message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PolicyRowKind {
    /// A row that is about to be written.
    New,
    /// An existing row that ON CONFLICT has found.
    Conflicting,
    /// A target row that MERGE has matched.
    Target,
}

/// Fails with 42501 if a row violates a row-level security policy. `row` starts with the table's columns.
pub(crate) async fn check_policies(
    table: &TableInfo,
    checks: &[PolicyCheck],
    (row, asked): (&[Datum], PolicyRowKind),
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    for check in checks {
        if cx.is_true(&check.condition, row).await? {
            continue;
        }
        let which = if asked == PolicyRowKind::Target { "target" } else { "new" };
        let policy = check.name.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
        let using = if asked == PolicyRowKind::New { "" } else { " (USING expression)" };
        let message = format!(
            "{which} row violates row-level security policy{policy}{using} for table \"{}\"",
            table.name
        );
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    Ok(())
}

/// Enforces WITH CHECK OPTION. Fails with `44000` if a new row is not visible through the view by which it was written.
pub(crate) async fn check_views(
    table: &TableInfo,
    checks: &[BoundCheck],
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let violation = violated_check_option(checks, row, cx).await?;
    violation.map_or(Ok(()), |error| Err(error.row_detail(table.oid, failing(table, row))))
}

/// Returns the error for the first WITH CHECK OPTION that a row violates.
pub(super) async fn violated_check_option(
    checks: &[BoundCheck],
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<SqlError>> {
    for BoundCheck { name, condition } in checks {
        if !cx.is_true(condition, row).await? {
            let message = format!("new row violates check option for view \"{name}\"");
            return Ok(Some(SqlError::new(sqlstate::CHECK_OPTION_VIOLATION, message)));
        }
    }
    Ok(None)
}
