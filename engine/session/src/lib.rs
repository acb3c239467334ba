//! Parsed statements, and the state of the session and the database in which they run.
//!
//! | modules | job |
//! | --- | --- |
//! | `encoding`, `transaction_modes`, `variables`, `statement` | parsed statements |
//! | `parse`, `routine_body` | text to statements |
//! | `database`, `session` | the state that statements read and change |

pub mod database;
mod deprecated;
mod encoding;
pub mod load_history;
pub mod parse;
pub mod routine_body;
pub mod session;
pub mod statement;
mod transaction_modes;
mod variables;

pub use database::OpenDatabase;
pub use database::sessions::SessionSlot;
pub use database::statement_stats::StatementStatsTable;
pub use encoding::CopyEncoding;
pub use parse::{parse, parse_with_backslashes};
pub use session::audit::{AuditTrail, AuditedChange, ChangeClass, failure_outcome as audited_failure};
pub use session::host_rules::{HostRule, HostRuleColumns, NameMapping};
pub use session::login_identity::LoginIdentity;
pub use session::placement::{NEEDS_WRITER_ROUTINE, OfferMode, WriterNeed, needs_writer};
pub use session::privileges::{check_connect_privilege, checkpoint};
pub use session::roles::{Identity, LoginInfo, lookup_login, resolve_identity};
pub use session::server_interfaces::{
    SYSTEM_SETTINGS_FILE, ServerLog, SessionTimes, SettingSource, StoredSetting,
};
pub use session::transaction_timer::TransactionTimer;
pub use session::{
    CursorInfo, NotifyChannels, PreparedInfo, PreparedStatements, RowLocation, SessionContext, SessionInfo,
    SessionSettings, SessionState, Sessions, SettingInfo, TlsInfo,
};
pub use statement::{
    Column, ConstraintSettings, CopyErrorSkipping, CopyFormat, CopySpec, CursorOptions, NestedExecute,
    Notice, ParsedStatement, ReindexObjectKind, ReindexSpec, StatementKind, VacuumOptions, VacuumSpec,
};
pub use transaction_modes::{IsolationLevel, TransactionModes};
pub use variables::{
    ROUTINE_LABEL, TransitionTable, ValueDomain, VariableScope, VariableType, VariableUse, Variables,
    find_variable, is_polymorphic,
};
