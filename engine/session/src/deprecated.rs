//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver};
use sextant_redo::Lsn;
use sextant_tables::txn::SessionLocks;
use sextant_values::SqlResult;

use crate::database::statement_stats::StatementStatsEntry;
use crate::{
    AuditTrail, IsolationLevel, LoginInfo, NestedExecute, Notice, ParsedStatement, PreparedStatements,
    ReindexSpec, SessionContext, SessionInfo, StatementKind, StatementStatsTable, TransactionModes,
};

#[rustfmt::skip]
impl crate::CopyEncoding {
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str) -> Option<Self> { Self::from_name(name) }
}

#[rustfmt::skip]
impl IsolationLevel {
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str) -> Option<IsolationLevel> { Self::from_name(name) }
}

#[rustfmt::skip]
impl LoginInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `check_can_login`")]
    pub fn admit(&self) -> SqlResult<()> { self.check_can_login() }
}

#[rustfmt::skip]
impl NestedExecute {
    #[deprecated(since = "0.3.0", note = "renamed to `substitute_prepared`")]
    pub fn with(&self, prepared: &ParsedStatement) -> SqlResult<ParsedStatement> { self.substitute_prepared(prepared) }
}

#[rustfmt::skip]
impl ReindexSpec {
    #[deprecated(since = "0.3.0", note = "renamed to `non_transactional_command_name`")]
    pub fn own_transactions(&self) -> Option<&'static str> { self.non_transactional_command_name() }
}

#[rustfmt::skip]
impl SessionContext {
    #[deprecated(since = "0.4.0", note = "does nothing, because a row is evaluated only once")]
    pub fn finish_row(&self) {}
    #[deprecated(since = "0.3.0", note = "renamed to `record_statement_start_time`")]
    pub fn start_statement(&mut self) { self.record_statement_start_time() }
    #[deprecated(since = "0.3.0", note = "renamed to `record_transaction_start_time`")]
    pub fn start_transaction(&mut self) { self.record_transaction_start_time() }
    #[deprecated(since = "0.3.0", note = "renamed to `audit_trail`")]
    pub fn audit(&self) -> Option<&Arc<dyn AuditTrail>> { self.audit_trail() }
    #[deprecated(since = "0.3.0", note = "renamed to `apply_login`")]
    pub fn belong_to(&mut self, login: &LoginInfo) { self.apply_login(login) }
    #[deprecated(since = "0.3.0", note = "renamed to `update_session_info`")]
    pub fn change(&mut self, change: impl FnOnce(&mut SessionInfo)) { self.update_session_info(change) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_commit`")]
    pub fn committed(&self, lsn: Lsn) { self.record_commit(lsn) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_sequence_values`")]
    pub fn forget_values(&self) { self.discard_sequence_values() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_replica_replication_role`")]
    pub fn is_replica(&self) -> bool { self.has_replica_replication_role() }
    #[deprecated(since = "0.3.0", note = "renamed to `last_commit_lsn`")]
    pub fn last_commit(&self) -> Lsn { self.last_commit_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_may_end_transaction`")]
    pub fn let_end(&mut self, may_end: bool) { self.set_may_end_transaction(may_end) }
    #[deprecated(since = "0.3.0", note = "renamed to `name_resolver`")]
    pub fn names(&self) -> NameResolver<'_> { self.name_resolver() }
    #[deprecated(since = "0.3.0", note = "renamed to `prepared_statements`")]
    pub fn prepared(&self) -> &Arc<PreparedStatements> { self.prepared_statements() }
    #[deprecated(since = "0.3.0", note = "renamed to `resolve_schema_alias`")]
    pub fn schema<'a>(&'a self, name: &'a str) -> &'a str { self.resolve_schema_alias(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_audit_trail`")]
    pub fn set_audit(&mut self, trail: Arc<dyn AuditTrail>) { self.set_audit_trail(trail) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_advisory_locks`")]
    pub fn set_locks(&mut self, locks: Arc<SessionLocks>) { self.set_advisory_locks(locks) }
    #[deprecated(since = "0.3.0", note = "renamed to `advisory_locks_arc`")]
    pub fn shared_locks(&self) -> Option<&Arc<SessionLocks>> { self.advisory_locks_arc() }
    #[deprecated(since = "0.3.0", note = "renamed to `take_notices`")]
    pub fn take_told(&self) -> Vec<Notice> { self.take_notices() }
    #[deprecated(since = "0.3.0", note = "renamed to `catalog_snapshot`")]
    pub fn view(&self) -> Option<&Arc<CatalogSnapshot>> { self.catalog_snapshot() }
}

#[rustfmt::skip]
impl StatementKind {
    #[deprecated(since = "0.3.0", note = "renamed to `is_transaction_exit`")]
    pub fn ends_transaction(&self) -> bool { self.is_transaction_exit() }
    #[deprecated(since = "0.3.0", note = "renamed to `needs_executor`")]
    pub fn is_executed(&self) -> bool { self.needs_executor() }
    #[deprecated(since = "0.3.0", note = "renamed to `non_transactional_command_name`")]
    pub fn own_transactions(&self) -> Option<&'static str> { self.non_transactional_command_name() }
    #[deprecated(since = "0.3.0", note = "renamed to `write_command_name`")]
    pub fn writing(&self) -> Option<&'static str> { self.write_command_name() }
}

#[rustfmt::skip]
impl StatementStatsTable {
    #[deprecated(since = "0.3.0", note = "renamed to `get_or_create`")]
    pub fn of(&self, text: &str) -> Arc<StatementStatsEntry> { self.get_or_create(text) }
}

#[rustfmt::skip]
impl TransactionModes {
    #[deprecated(since = "0.3.0", note = "renamed to `from_settings`")]
    pub fn of_settings<T: AsRef<str>>(value: impl Fn(&str) -> Option<T>) -> TransactionModes { Self::from_settings(value) }
}

#[rustfmt::skip]
impl crate::OpenDatabase {
    #[deprecated(since = "0.3.0", note = "renamed to `reload_catalog_at`")]
    pub fn read_catalog<'a>(&'a self, at: Lsn, show: impl FnOnce() + Send + 'a) -> sextant_volume_interface::BoxFuture<'a, SqlResult<()>> { self.reload_catalog_at(at, show) }
}
