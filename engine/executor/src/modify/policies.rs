//! Putting policies of row-level security to single rows.

use sextant_catalog::TableInfo;
use sextant_query::bind::PolicyCheck;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::Cx;

/// Which row is asked about, for the error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asked {
    /// One that is to be written.
    New,
    /// One that ON CONFLICT has found.
    Conflicting,
    /// One that MERGE has found.
    Target,
}

/// 42501 for a row that policies do not let the statement have. `row` begins with the columns of the table.
pub(crate) async fn ask_policies(
    table: &TableInfo,
    checks: &[PolicyCheck],
    (row, asked): (&[Datum], Asked),
    cx: &mut Cx<'_>,
) -> SqlResult<()> {
    for check in checks {
        if cx.compute(&mut |eval| check.condition.is_true(row, eval)).await? {
            continue;
        }
        let which = if asked == Asked::Target { "target" } else { "new" };
        let policy = check.name.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
        let using = if asked == Asked::New { "" } else { " (USING expression)" };
        let message = format!(
            "{which} row violates row-level security policy{policy}{using} for table \"{}\"",
            table.name
        );
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    Ok(())
}
