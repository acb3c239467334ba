//! The SQL functions that implement `sextant check`, which looks for logical corruption in a running database.
//!
//! | module | checks |
//! | --- | --- |
//! | `definitions` | that every stored definition can be loaded and bound |
//! | `rows` | a table's rows against its generated columns and constraints |
//! | `partitions` | a row against the table's partition bound |
//! | `indexes` | a row against the table's indexes |
//!
//! Invariants: a check changes nothing, blocks no reader or writer, and reports nothing that concurrent transactions could
//! explain. Code written by the table's owner runs with the owner's privileges, never with those of the superuser who runs the
//! check.

mod definitions;
mod indexes;
mod partitions;
mod rows;

use serde_json::{Value, json};
use sextant_catalog::{CHECK_DEFINITIONS_OID, CHECK_ROWS_OID, RoutineInfo, RowBatch};
use sextant_executor::{ExecCx, ReturnedRows, ReturnedRowsBuilder};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

/// One problem that a check found.
#[derive(Default)]
struct Finding {
    /// A machine-readable problem code, such as `missing_index_entry`.
    kind: &'static str,
    /// The kind and the qualified name of the object.
    object: String,
    /// The `ctid` of the affected row, if the problem concerns a single row.
    row: Option<String>,
    problem: String,
    /// The SQL statement that repairs the problem.
    repair: String,
    /// Whether the repair does nothing but add the row to an index.
    only_indexes_row: bool,
    /// Whether the repair is commented out, because the row may be right.
    is_doubtful: bool,
    /// What the repair changes: the row and, if it moves or recomputes the row, the keys of its partition tree.
    changes: Vec<String>,
    /// What the problem rests on. If another finding `changes` that, its repair may end this problem too.
    rests_on: Option<String>,
}

/// Rewrites the quoted identifiers that contain control characters with Unicode escapes, so that a statement can be printed on one
/// line and still names the same object.
fn with_escaped_names(statement: &str) -> String {
    let (mut result, mut rest) = (String::new(), statement);
    while let Some(start) = rest.find(['"', '\'']) {
        let quote = &rest[start..=start];
        // A doubled quote does not end the token.
        let mut end = start;
        while rest[end..].starts_with(quote) {
            end = rest[end + 1..].find(quote).map_or(rest.len(), |n| end + n + 2);
        }
        let token = &rest[start..end];
        result += &rest[..start];
        if quote == "\"" && token.contains(char::is_control) {
            result += "U&";
            result.extend(token.chars().map(|c| match c {
                _ if c.is_control() || c == '\\' => format!("\\{:04X}", u32::from(c)),
                _ => c.to_string(),
            }));
        } else {
            result += token;
        }
        rest = &rest[end..];
    }
    result + rest
}

fn as_json(findings: Vec<Finding>) -> Datum {
    let one = |Finding { kind, object, row, problem, repair, changes, rests_on, .. }| {
        let repair = with_escaped_names(&repair);
        json!({
            "kind": kind, "object": object, "row": row, "problem": problem, "repair": repair, "changes": changes, "rests_on": rests_on,
        })
    };
    Datum::text(findings.into_iter().map(one).collect::<Value>().to_string())
}

/// Whether a routine is one of the functions of this module.
pub(crate) fn implements(routine: &RoutineInfo) -> bool {
    matches!(routine.oid, CHECK_DEFINITIONS_OID | CHECK_ROWS_OID)
}

/// Runs one of the check functions and returns its single result row.
pub(crate) async fn run(
    routine: &RoutineInfo,
    args: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<ReturnedRows> {
    if !cx.db.catalog.view(Some(cx.txn)).is_superuser(cx.ctx.role()) {
        let message = format!("must be superuser to call {}", routine.name);
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    let calling_statement = cx.txn.suspend();
    let row = match args {
        [Datum::Oid(table), Datum::Int8(first), Datum::Int8(limit)] => {
            rows::check(*table, *first, *limit, cx).await
        }
        _ => definitions::check(cx).await,
    };
    cx.txn.resume(calling_statement);
    let row = row?;
    let (mut batch, mut result) = (RowBatch::new(row.len()), ReturnedRowsBuilder::new(row.len()));
    batch.push(row);
    result.push_batch(batch, cx).await?;
    result.finish().await
}

/// Returns an error's message and detail as one string.
fn describe(error: &SqlError) -> String {
    match error.withheld_detail().or(error.detail.as_deref()) {
        Some(detail) => format!("{}. {detail}", error.message),
        None => error.message.clone(),
    }
}
