//! Lets a node return the rows that precede an error, and raise the error only if more rows are requested.
//!
//! PostgreSQL passes rows on one at a time. A LIMIT or a cursor therefore never meets the error of a later row,
//! and RETURN QUERY has delivered the earlier rows when a handler catches it.

use sextant_catalog::RowBatch;
use sextant_values::{SqlError, SqlResult};

use crate::ExecCx;

/// The classes of errors that concern the transaction or the server, and not one row.
const URGENT_CLASSES: [&str; 9] = ["08", "25", "40", "53", "55", "57", "58", "72", "XX"];

/// The transaction's command at the start of a batch.
#[derive(Clone, Copy)]
pub(crate) struct BatchStart(u32);

impl BatchStart {
    pub(crate) fn now(cx: &ExecCx<'_>) -> BatchStart {
        BatchStart(cx.txn.command_id())
    }

    /// Returns `error` as a value if it can wait until `rows` are consumed, and otherwise fails with it. It
    /// cannot wait if a routine has begun a command, because only the error undoes that routine's writes.
    #[cold]
    pub(crate) fn postpone(self, error: SqlError, rows: &RowBatch, cx: &ExecCx<'_>) -> SqlResult<SqlError> {
        let is_urgent = URGENT_CLASSES.iter().any(|class| error.sqlstate.starts_with(class));
        if is_urgent || rows.is_empty() || cx.txn.command_id() != self.0 { Err(error) } else { Ok(error) }
    }
}
