//! The SQL engine's public interface, and the statements that drive the executor: DDL, COPY, VACUUM and routines.
//!
//! | job | module |
//! | --- | --- |
//! | opening a database and connecting to it | `handle` |
//! | preparing and executing a statement | `prepare`; deferred checks before COMMIT: `commit` |
//! | catalog changes | `ddl` |
//! | functions, procedures and triggers | `routines`; the cursors that they open: `cursors` |
//! | COPY FROM, VACUUM and ANALYZE | `copy`, `vacuum` |
//! | consistency checks of definitions, rows and indexes | `check` |
//!
//! The layers below are the crates `sextant-executor`, `sextant-query` and `sextant-catalog`. This crate re-exports the part of
//! them that a server needs; their other public items are internal to the SQL engine.
//!
//! Invariants: a prepared plan is immutable and shared. It records the catalog version that it was planned for and is replanned
//! when that version changes. A statement sees one snapshot, and either all of it takes effect or its transaction fails.

mod check;
mod commit;
mod copy;
mod cursors;
mod ddl;
mod function_call;
mod handle;
mod password;
mod prepare;
mod routines;
#[cfg(test)]
mod tests;
mod vacuum;

/// The catalog: definitions of tables, indexes and the other objects of a database.
pub mod catalog {
    pub use sextant_catalog::*;
    pub use sextant_query::BoundCatalog as Catalog;
}

pub use commit::{run_pre_commit, set_constraints};
pub use copy::{CopyErrorLocation, CopyIn};
pub use cursors::{
    RoutineCursor, close_cursors, cursor_query, forward_only_error, has_cursor, routine_cursors, take_cursor,
};
pub use ddl::{drop_temporary, has_temporary, reindex, reindex_all, reindex_concurrently};
pub use function_call::call_of;
pub use handle::{Database, DatabaseConnection};
pub use password::set_first_password;
pub use prepare::{
    Execution, Prepared, change_databases, create_database, execute, index_concurrently, prepare,
    rename_database, type_oids,
};
pub use sextant_catalog::{
    FollowerState, IndexExpr, ReceiverState, Replication, RowBatch, STACK_BYTES, search_path,
};
pub use sextant_executor::{CursorRetention, CursorRows, set_max_processors};
pub use sextant_query::{
    AuditTrail, AuditedChange, ChangeClass, Channels, Column, ConstraintSettings, CopyEncoding, CopyFormat,
    CopySpec, CursorInfo, CursorOptions, Encryption, ExecutedWithin, HostRule, HostRuleColumns, Identity,
    IsolationLevel, Login, Notice, OpenDatabase, ParsedStatement, PreparedInfo, PreparedStatements,
    ReindexSpec, Reindexed, RowPlace, SessionContext, SessionInfo, SessionSettings, SessionState, Sessions,
    SettingInfo, StatementKind, Statements, TransactionModes, VacuumSpec, audited_failure, checkpoint,
    identity, login, may_connect, parse, parse_with_backslashes,
};
pub use vacuum::vacuum;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CopyErrorLocation`")]
pub use self::CopyErrorLocation as CopyPlace;
#[deprecated(since = "0.3.0", note = "renamed to `CursorRetention`")]
pub use self::CursorRetention as Keeping;
#[deprecated(since = "0.3.0", note = "renamed to `CursorRows`")]
pub use self::CursorRows as KeptRows;
#[deprecated(since = "0.3.0", note = "renamed to `DatabaseConnection`")]
pub use self::DatabaseConnection as Entered;
#[deprecated(since = "0.3.0", note = "renamed to `IndexExpr`")]
pub use self::IndexExpr as Formula;
#[deprecated(since = "0.3.0", note = "renamed to `forward_only_error`")]
pub use self::forward_only_error as only_forward;
#[deprecated(since = "0.3.0", note = "renamed to `run_pre_commit`")]
pub use self::run_pre_commit as settle;
#[deprecated(since = "0.3.0", note = "renamed to `set_max_processors`")]
pub use self::set_max_processors as allow_processors;
