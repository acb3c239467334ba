//! Checks individual rows against row-level security policies.

use sextant_catalog::TableInfo;
use sextant_query::bind::PolicyCheck;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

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
