//! Turns SQL text into plans: parsing, binding, rewriting and planning, and the evaluation of expressions.
//!
//! The modules form layers, listed from the lowest up. A module imports only the modules that are listed before it, with the
//! exceptions in the last column. Each exception creates an import cycle.
//!
//! | layer | modules | upward imports |
//! | --- | --- | --- |
//! | parsed statements | `encoding`, `transaction_modes`, `variables`, `statement` | |
//! | text to statements | `parse`, `routine_body` | |
//! | state that statements read | `database`, `session` | |
//! | expressions | `expr` | `expr` imports `subquery`, because an expression can contain a query. |
//! | built-in functions | `functions`, `aggregates` | `functions` imports `bind`, `deparse` and `system`, because its static registry includes functions that describe the catalog, such as `pg_get_viewdef`. |
//! | name and type resolution | `bind` | `bind` imports `subquery` and `plan`, because bound subqueries and CTEs cache their plans; `rewrite`, because rules apply to a data-modifying CTE; `system`, because a name can resolve to a system relation; and `deparse`, because ALTER COLUMN TYPE compares printed expressions. |
//! | rules (CREATE RULE) | `rewrite` | |
//! | `pg_catalog` and `information_schema` | `system` | |
//! | plans | `plan`, `subquery` | `plan` imports `subquery`, because a plan contains subqueries, which have plans of their own. |
//! | definitions back to SQL text | `deparse` | |
//! | the catalog's interface to the binder | `bound_catalog` | |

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
mod transaction_modes;
mod variables;

pub use bound_catalog::BuiltinQueryLayer;
pub use database::sessions::SessionSlot;
pub use database::statement_stats::StatementStatsTable;
pub use database::{BoundCatalog, OpenDatabase};
pub use encoding::CopyEncoding;
pub use parse::{parse, parse_with_backslashes};
pub use session::audit::{AuditTrail, AuditedChange, ChangeClass, failure_outcome as audited_failure};
pub use session::host_rules::{HostRule, HostRuleColumns};
pub use session::privileges::{check_connect_privilege, checkpoint};
pub use session::roles::{Identity, LoginInfo, lookup_login, resolve_identity};
pub use session::transaction_timer::TransactionTimer;
pub use session::{
    CursorInfo, NotifyChannels, PreparedInfo, PreparedStatements, RowLocation, SessionContext, SessionInfo,
    SessionSettings, SessionState, Sessions, SettingInfo, TlsInfo,
};
pub use statement::{
    Column, ConstraintSettings, CopyErrorSkipping, CopyFormat, CopySpec, CursorOptions, NestedExecute,
    Notice, ParsedStatement, ReindexObjectKind, ReindexSpec, StatementKind, VacuumSpec,
};
pub use transaction_modes::{IsolationLevel, TransactionModes};
