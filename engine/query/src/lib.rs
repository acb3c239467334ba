//! Turns SQL text into plans: parsing, binding, rewriting and planning, and the evaluation of expressions.
//!
//! | step | module |
//! | --- | --- |
//! | state that statements read | `database`, `session`; `bound_catalog` connects the catalog to the binder |
//! | text to statements | `parse`, `statement`, `routine_body` |
//! | rules (CREATE RULE) | `rewrite` |
//! | name and type resolution | `bind` |
//! | expressions | `expr`, `functions`, `aggregates`, `subquery` |
//! | plans | `plan` |
//! | `pg_catalog` and `information_schema` | `system` |
//! | definitions back to SQL text | `deparse` |
//!
//! The binder and the planner share a crate because bound trees cache the plans of their subqueries.

pub mod aggregates;
pub mod bind;
mod bound_catalog;
pub mod database;
mod deparse;
mod deprecated;
mod encoding;
pub mod expr;
pub mod functions;
pub mod parse;
pub mod plan;
pub mod rewrite;
pub mod routine_body;
pub mod session;
pub mod statement;
pub mod subquery;
pub mod system;

pub use bound_catalog::BoundCatalog;
pub use database::OpenDatabase;
pub use database::sessions::SessionSlot;
pub use database::statement_stats::StatementStatsTable;
pub use encoding::CopyEncoding;
pub use parse::{NestedExecute, parse, parse_with_backslashes};
pub use session::audit::{AuditTrail, AuditedChange, ChangeClass, failure_outcome as audited_failure};
pub use session::privileges::{check_connect_privilege, checkpoint};
pub use session::roles::{Identity, LoginInfo, lookup_login, resolve_identity};
pub use session::transaction_modes::{IsolationLevel, TransactionModes};
pub use session::{
    CursorInfo, NotifyChannels, PreparedInfo, PreparedStatements, RowLocation, SessionContext, SessionInfo,
    SessionSettings, SessionState, Sessions, SettingInfo, TlsInfo,
};
pub use statement::{
    Column, ConstraintSettings, CopyFormat, CopySpec, CursorOptions, Notice, ParsedStatement,
    ReindexObjectKind, ReindexSpec, StatementKind, VacuumSpec,
};
pub use system::{HostRule, HostRuleColumns};
