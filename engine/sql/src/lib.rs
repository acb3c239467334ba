//! The SQL engine's public interface, and the statements that drive the executor: DDL, COPY, VACUUM and routines.
//!
//! | job | module |
//! | --- | --- |
//! | opening a database and connecting to it | `handle` |
//! | preparing and executing a statement | `prepare`; deferred checks before COMMIT: `commit` |
//! | catalog changes | `ddl` |
//! | functions, procedures and triggers | `routines`; the cursors that they open: `cursors` |
//! | the functions for replication slots | `replication_functions` |
//! | the tables and functions of `pg_cron` | `cron` |
//! | the connections of `postgres_fdw` | `foreign` |
//! | row values whose type has been altered | `row_layouts` |
//! | COPY FROM, VACUUM and ANALYZE | `copy`, `vacuum` |
//! | consistency checks of definitions, rows and indexes | `check` |
//!
//! The layers below are the crates from `sextant-executor` down to `sextant-catalog`. This crate re-exports the part of
//! them that a server needs; their other public items are internal to the SQL engine.
//!
//! Invariants: a prepared plan is immutable and shared. It records the catalog version that it was planned for and is replanned
//! when that version changes. A statement sees one snapshot, and either all of it takes effect or its transaction fails.

mod check;
mod commit;
mod copy;
pub mod cron;
mod cursors;
mod ddl;
mod deprecated;
mod foreign;
mod function_call;
mod handle;
mod password;
mod prepare;
mod replication_functions;
mod routines;
mod row_details;
mod row_layouts;
mod vacuum;

/// The catalog: definitions of tables, indexes and the other objects of a database.
pub mod catalog {
    pub use sextant_catalog::*;
    pub use sextant_query::BoundCatalog as Catalog;
}

pub use commit::{commit_within_statement, run_local_pre_commit, run_pre_commit, set_constraints};
pub use copy::{CopyErrorLocation, CopyIn};
pub use cursors::{
    RoutineCursor, close_cursors, cursor_query, forward_only_error, has_cursor, lend_cursor,
    may_have_cursors, reclaim_cursors, routine_cursors, take_cursor, undefined_cursor,
};
pub use ddl::{
    connect_to_publisher, drop_temporary_tables, has_temporary_objects, has_temporary_relations, reindex,
    reindex_all, reindex_concurrently, reindexes_partitions, subscription_target,
};
pub use foreign::{commit_foreign_transactions, has_foreign_transactions};
pub use function_call::function_call_query;
pub use handle::{Database, DatabaseConnection};
pub use password::set_initial_superuser_password;
pub use prepare::{
    Execution, GeneralStatement, PreparedPlan, SharedPlan, Template, create_database,
    create_or_drop_database, execute, prepare, prepare_again, rename_database, run_concurrent_index_ddl,
    type_oids,
};
pub use sextant_catalog::{
    FollowerState, IndexExpr, ReceiverState, Replication, RowBatch, STACK_BYTES, search_path,
};
pub use sextant_executor::analyze::save_change_counts;
pub use sextant_executor::{CursorRetention, CursorRows, set_max_processors};
pub use sextant_session::database::statement_stats::without_constants;
pub use sextant_session::load_history;
pub use sextant_session::session::cancel_trap::CancelTrap;
pub use sextant_session::session::changed_settings::{
    COMPRESSION_SETTING, STATEMENT_SETTINGS, statement_settings,
};
pub use sextant_session::session::date_style::date_style;
pub use sextant_session::session::fast_paths::{FastPath, SKIP_FAST_PATHS_SETTING};
pub use sextant_session::session::planner_switches::Rewrite;
pub use sextant_session::{
    AuditTrail, AuditedChange, ChangeClass, Column, ConstraintSettings, CopyEncoding, CopyErrorSkipping,
    CopyFormat, CopySpec, CursorInfo, CursorOptions, HostRule, HostRuleColumns, Identity, IsolationLevel,
    LoginIdentity, LoginInfo, NEEDS_WRITER_ROUTINE, NameMapping, NestedExecute, Notice, NotifyChannels,
    OfferMode, OpenDatabase, ParsedStatement, PreparedInfo, PreparedStatements, ReindexObjectKind,
    ReindexSpec, RowLocation, SessionContext, SessionInfo, SessionSettings, SessionState, Sessions,
    SettingInfo, StatementKind, StatementStatsTable, TlsInfo, TransactionModes, TransactionTimer,
    VacuumOptions, VacuumSpec, audited_failure, check_connect_privilege, checkpoint, lookup_login,
    needs_writer, parse, parse_with_backslashes, resolve_identity,
};
pub use sextant_session::{ServerLog, SessionTimes, SettingSource, StoredSetting};
pub use vacuum::{vacuum, vacuum_with_options};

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
#[deprecated(since = "0.3.0", note = "renamed to `LoginInfo`")]
pub use self::LoginInfo as Login;
#[deprecated(since = "0.3.0", note = "renamed to `NestedExecute`")]
pub use self::NestedExecute as ExecutedWithin;
#[deprecated(since = "0.3.0", note = "renamed to `NotifyChannels`")]
pub use self::NotifyChannels as Channels;
#[deprecated(since = "0.3.0", note = "renamed to `PreparedPlan`")]
pub use self::PreparedPlan as Prepared;
#[deprecated(since = "0.3.0", note = "renamed to `ReindexObjectKind`")]
pub use self::ReindexObjectKind as Reindexed;
#[deprecated(since = "0.3.0", note = "renamed to `RowLocation`")]
pub use self::RowLocation as RowPlace;
#[deprecated(since = "0.3.0", note = "renamed to `StatementStatsTable`")]
pub use self::StatementStatsTable as Statements;
#[deprecated(since = "0.3.0", note = "renamed to `TlsInfo`")]
pub use self::TlsInfo as Encryption;
#[deprecated(since = "0.3.0", note = "renamed to `check_connect_privilege`")]
pub use self::check_connect_privilege as may_connect;
#[deprecated(since = "0.3.0", note = "renamed to `create_or_drop_database`")]
pub use self::create_or_drop_database as change_databases;
#[deprecated(since = "0.3.0", note = "renamed to `drop_temporary_tables`")]
pub use self::drop_temporary_tables as drop_temporary;
#[deprecated(since = "0.3.0", note = "renamed to `forward_only_error`")]
pub use self::forward_only_error as only_forward;
#[deprecated(since = "0.3.0", note = "renamed to `function_call_query`")]
pub use self::function_call_query as call_of;
#[deprecated(since = "0.3.0", note = "renamed to `has_temporary_relations`")]
pub use self::has_temporary_relations as has_temporary;
#[deprecated(since = "0.3.0", note = "renamed to `lookup_login`")]
pub use self::lookup_login as login;
#[deprecated(since = "0.3.0", note = "renamed to `resolve_identity`")]
pub use self::resolve_identity as identity;
#[deprecated(since = "0.3.0", note = "renamed to `run_concurrent_index_ddl`")]
pub use self::run_concurrent_index_ddl as index_concurrently;
#[deprecated(since = "0.3.0", note = "renamed to `run_pre_commit`")]
pub use self::run_pre_commit as settle;
#[deprecated(since = "0.3.0", note = "renamed to `set_initial_superuser_password`")]
pub use self::set_initial_superuser_password as set_first_password;
#[deprecated(since = "0.3.0", note = "renamed to `set_max_processors`")]
pub use self::set_max_processors as allow_processors;
