//! The paths under which release 0.3.0 exported items that the crates below this one define.

pub use sextant_expr::{self as expr, aggregates};
pub use sextant_functions as functions;
pub use sextant_planner as plan;
pub use sextant_session::{
    AuditTrail, AuditedChange, ChangeClass, Column, ConstraintSettings, CopyEncoding, CopyErrorSkipping,
    CopyFormat, CopySpec, CursorInfo, CursorOptions, HostRule, HostRuleColumns, Identity, IsolationLevel,
    LoginInfo, NestedExecute, Notice, NotifyChannels, OpenDatabase, ParsedStatement, PreparedInfo,
    PreparedStatements, ReindexObjectKind, ReindexSpec, RowLocation, SessionContext, SessionInfo,
    SessionSettings, SessionSlot, SessionState, Sessions, SettingInfo, StatementKind, StatementStatsTable,
    TlsInfo, TransactionModes, TransactionTimer, VacuumSpec, audited_failure, check_connect_privilege,
    checkpoint, lookup_login, parse, parse_with_backslashes, resolve_identity, routine_body, session,
    statement,
};
pub use sextant_system_views as system;

pub mod database {
    pub use sextant_session::database::*;

    pub use crate::BoundCatalog;
}

pub mod subquery {
    pub use sextant_expr::rel::{CorrelatedSubquery, SubPlan};
    pub use sextant_planner::{PlannedSubquery, SubqueryPlans};
}
