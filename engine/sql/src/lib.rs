//! The language: text to statements, statements to plans, plans to rows.
//!
//! | step | module |
//! | --- | --- |
//! | what there is | [`catalog`]; as SQL shows it: `system` |
//! | text to statements | [`parse()`] |
//! | names and types bound | `bind` |
//! | what is computed over many rows | `aggregates` |
//! | what is known of tables' rows | `analyze` |
//! | plans: how rows are found and made | `plan` |
//! | running them | `exec` |
//! | functions, procedures and triggers | `routines`; the cursors that they open: `cursors` |
//! | changes of the catalog | `ddl`; who hears of them: `audit` |
//! | SQL that the catalog keeps | `kept`; as PostgreSQL writes it: `deparse` |
//! | what is done along with a change, or instead of it | `rules` |
//! | consistency checks of definitions, rows and indexes | `check` |
//! | values that are read and written in parts | `large_objects` |
//!
//! What must hold: a prepared plan is immutable and shared; it names the catalog version that it was made for and is
//! made again when that changed. A statement sees one snapshot, and either all of it happens or its transaction fails.

mod aggregates;
mod analyze;
mod audit;
mod bind;
pub mod catalog;
mod chance;
mod check;
mod context;
mod cursors;
mod database;
mod database_name;
mod databases;
mod ddl;
pub(crate) mod deferred;
mod deparse;
mod encoding;
mod exec;
mod explain;
mod expr;
mod formula;
mod function_call;
mod kept;
mod large_objects;
mod limits;
mod modes;
mod names;
mod operators;
mod parse;
mod password;
mod paths;
mod plan;
mod prepare;
mod reach;
mod replication;
mod roles;
mod routines;
mod rules;
mod statement;
mod statements;
mod subquery;
mod system;
#[cfg(test)]
mod tests;

pub use audit::{AuditTrail, AuditedChange, ChangeClass, failed as audited_failure};
pub use context::{
    Channels, CursorInfo, Encryption, PreparedInfo, PreparedStatements, RowPlace, SessionContext,
    SessionInfo, SessionSettings, SessionState, Sessions, SettingInfo,
};
pub use cursors::{
    RoutineCursor, close_cursors, cursor_query, has_cursor, only_forward, routine_cursors, take_cursor,
};
pub use database::Database;
pub use databases::Entered;
pub use ddl::{drop_temporary, has_temporary, reindex, reindex_all, reindex_concurrently};
pub use encoding::CopyEncoding;
pub use exec::{CopyIn, CopyPlace, Keeping, KeptRows, allow_processors, set_constraints, settle, vacuum};
pub use formula::Formula;
pub(crate) use formula::view_columns;
pub use function_call::call_of;
pub use limits::STACK_BYTES;
pub use modes::{IsolationLevel, TransactionModes};
pub(crate) use names::quoted;
pub use names::search_path;
pub use parse::{ExecutedWithin, parse, parse_with_backslashes};
pub use password::set_first_password;
pub use prepare::{
    Execution, Prepared, change_databases, create_database, execute, index_concurrently, prepare,
    rename_database, type_oids,
};
pub use reach::{checkpoint, may_connect};
pub use replication::{FollowerState, ReceiverState, Replication};
pub use roles::{Identity, Login, identity, login};
pub use statement::{
    Column, ConstraintSettings, CopyFormat, CopySpec, CursorOptions, Notice, ParsedStatement, ReindexSpec,
    Reindexed, RowBatch, StatementKind, VacuumSpec,
};
pub use statements::Statements;
pub use system::{HostRule, HostRuleColumns};
