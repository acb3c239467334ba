//! The errors of a statement that exceeds a resource limit, or is interrupted in synchronous code.

use sextant_resources::{LimitScope, Stop};

use crate::{SqlError, sqlstate};

/// The message of an interrupt whose cause only the session knows.
const INTERRUPTED: &str = "canceling statement due to an interrupt";

impl SqlError {
    /// Whether the error follows from a statement's text or values, as opposed to a failure of the connection,
    /// a conflict, a lack of resources, an interruption or an internal failure.
    #[must_use]
    pub fn is_about_data(&self) -> bool {
        !["08", "40", "53", "55", "57", "58", "XX"].iter().any(|class| self.sqlstate.starts_with(class))
    }

    /// Whether this error stands for a cancel request, timeout or termination, which the session should report instead.
    #[must_use]
    pub fn is_unspecified_interrupt(&self) -> bool {
        self.sqlstate == sqlstate::QUERY_CANCELED && self.message == INTERRUPTED
    }
}

impl From<Stop> for SqlError {
    fn from(stop: Stop) -> SqlError {
        match stop {
            Stop::Interrupted => SqlError::new(sqlstate::QUERY_CANCELED, INTERRUPTED),
            Stop::TempFiles { limit } => {
                let message = format!("temporary file size exceeds temp_file_limit ({}kB)", limit >> 10);
                SqlError::new(sqlstate::CONFIGURATION_LIMIT_EXCEEDED, message)
            }
            Stop::StackDepth => SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
                .hint("Nest fewer function calls, queries and expressions, or split the statement."),
            Stop::OutOfMemory { scope, needed, limit } => out_of_memory(scope, needed >> 10, limit >> 10),
        }
    }
}

fn out_of_memory(scope: LimitScope, needed: usize, limit: usize) -> SqlError {
    let (detail, hint) = match scope {
        LimitScope::Statement => (
            format!(
                "The statement needs at least {needed} kB, but sextant.statement_memory_limit is {limit} kB."
            ),
            "Process less data in one statement, or ask an administrator to raise the limit.",
        ),
        LimitScope::Session => (
            format!(
                "The session needs at least {needed} kB, but sextant.session_memory_limit is {limit} kB."
            ),
            "Process less data at once, close prepared statements and cursors, or ask an administrator to raise the limit.",
        ),
        LimitScope::Engine => (
            format!(
                "The session needs at least {needed} kB, which would leave too little of the {limit} kB that all sessions share."
            ),
            "Process less data at once, retry when the engine is less busy, or raise the engine's memory_bytes_max.",
        ),
    };
    SqlError::new(sqlstate::OUT_OF_MEMORY, "out of memory").detail(detail).hint(hint)
}
