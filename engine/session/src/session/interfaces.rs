//! The interfaces through which statements reach the engine's sessions, and the rows that system views get from them.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{LockOwner, PurgeHolder, Transaction};
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

use crate::load_history::{LoadPeriod, Wait};
use crate::session::host_rules::{HostRule, NameMapping};
use crate::session::roles;
use crate::statement::CursorOptions;
use crate::{Identity, SessionTimes, SettingSource, StoredSetting};

/// The settings of a session, for functions and relations that read or change them.
pub trait SessionSettings: std::fmt::Debug + Send + Sync {
    /// Returns a setting's value as SHOW displays it, for `current_setting`.
    ///
    /// # Errors
    /// 42704 for an unknown setting.
    fn show(&self, name: &str) -> SqlResult<String>;

    /// Changes a setting and returns its new value, for `set_config`. With `local`, the change lasts until the transaction ends. A
    /// `value` of `None` means the default.
    ///
    /// # Errors
    /// The same as for SET.
    fn set(&self, name: &str, value: Option<&str>, local: bool) -> SqlResult<String>;

    /// Validates a value without applying it, and returns the setting's canonical name.
    ///
    /// # Errors
    /// The same as for SET.
    fn check(&self, name: &str, value: Option<&str>) -> SqlResult<String>;

    /// Registers the identity that the session takes when `role` or `session_authorization` is later set to `name`.
    fn know_role(&self, name: &str, identity: Identity);
    /// Returns the OID and the present name of the role that `name` stands for in these settings, which outlasts a rename.
    fn known_role(&self, _name: &str) -> Option<(u32, String)> {
        None
    }

    /// Handles COMMIT or ROLLBACK in a procedure. Changes made by SET persist if the transaction committed, and all others are
    /// undone.
    fn end_transaction(&self, committed: bool);

    /// Executes RESET ALL.
    ///
    /// # Errors
    /// 0A000 if that would change a setting that cannot change while a statement runs.
    fn reset_all(&self) -> SqlResult<()>;

    /// Returns the settings that SHOW ALL and `pg_settings` list, sorted by name.
    fn all(&self) -> Vec<SettingInfo>;

    /// Returns where a setting has its current value from.
    fn source(&self, _name: &str) -> SettingSource {
        SettingSource::Default
    }

    /// Whether only superusers may change a setting.
    fn is_superuser_only(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(roles::REPLICATION_ROLE)
    }

    /// Whether `session_replication_role` is `replica`. Statements on tables with triggers ask each time.
    fn has_replica_replication_role(&self) -> bool {
        self.show(roles::REPLICATION_ROLE).is_ok_and(|role| role == "replica")
    }

    /// Returns the current position in the transaction's log of changes.
    fn mark(&self) -> usize {
        0
    }

    /// Undoes the changes since [`SessionSettings::mark`] returned `mark`.
    fn rollback_to(&self, _mark: usize) {}

    /// Whether a setting was changed without LOCAL since [`SessionSettings::mark`] returned `mark`.
    fn has_session_change(&self, _name: &str, _mark: usize) -> bool {
        false
    }
}

/// A setting, with the columns of `pg_settings`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingInfo {
    pub name: &'static str,
    /// The value as SHOW displays it, such as `4MB`.
    pub shown: String,
    /// The `setting` column: the value in its base unit, such as `4096`.
    pub value: String,
    /// The value that RESET restores (`reset_val`).
    pub reset_value: String,
    /// The built-in default (`boot_val`).
    pub default: String,
    /// The `vartype` column: bool, integer, real, enum or string.
    pub kind: &'static str,
    pub unit: Option<&'static str>,
    /// The smallest allowed value (`min_val`).
    pub min: Option<String>,
    /// The largest allowed value (`max_val`).
    pub max: Option<String>,
    /// The allowed values of an enum setting (`enumvals`).
    pub words: Vec<&'static str>,
    /// The `context` column, which says when the setting can be changed.
    pub context: &'static str,
    pub category: &'static str,
    /// A short description (`short_desc`).
    pub about: &'static str,
}

/// Access to all sessions of the engine, for `pg_stat_activity`, `pg_hba_file_rules` and the functions that cancel or terminate a
/// session.
pub trait Sessions: std::fmt::Debug + Send + Sync {
    /// Returns the current state of every session.
    fn all(&self) -> Vec<SessionState>;

    /// Returns each session's identity in the lock table and its process ID.
    fn lock_owners(&self) -> Vec<(LockOwner, i32)> {
        self.all().iter().filter_map(|session| Some((session.owner?, session.pid))).collect()
    }

    /// Returns a session's query string, which [`Sessions::all`] may shorten.
    fn query(&self, pid: i32) -> Option<Arc<str>> {
        self.all().into_iter().find(|session| session.pid == pid)?.query.map(Arc::from)
    }

    /// Returns the OID of the role with which a session logged in.
    fn login_role(&self, _pid: i32) -> Option<u32> {
        None
    }

    /// Returns what a session is waiting for, unless that is a lock.
    fn wait_event(&self, _pid: i32) -> Wait {
        None
    }

    /// Returns the periods of the engine's load history, oldest first.
    fn load_history(&self) -> Vec<LoadPeriod> {
        Vec::new()
    }

    /// Returns what holds purge back on this engine, oldest first.
    fn purge_holders(&self) -> Vec<PurgeHolder> {
        Vec::new()
    }

    /// Cancels a session's running statement. Returns false if no session has this process ID.
    fn cancel(&self, pid: i32) -> bool;

    /// Terminates a session. Returns false if no session has this process ID.
    fn terminate(&self, pid: i32) -> bool;

    /// Returns the host-based authentication rules.
    fn host_rules(&self) -> Vec<HostRule>;

    /// Returns the user name maps.
    fn name_mappings(&self) -> Vec<NameMapping> {
        Vec::new()
    }

    /// Makes the engine apply the settings of ALTER SYSTEM, and asks it to reload its authentication rules
    /// and certificates.
    fn request_reload(&self);

    /// Returns when the engine last applied the settings of ALTER SYSTEM, unless that was at its start.
    fn last_reload(&self) -> Option<i64> {
        None
    }

    /// Returns the settings that ALTER SYSTEM has stored, whether or not they have been applied yet.
    fn stored_settings(&self) -> Vec<StoredSetting> {
        Vec::new()
    }

    /// Like [`Sessions::all`], with times that stay the same from one call to the next.
    fn all_with_times(&self) -> Vec<(SessionState, SessionTimes)> {
        let now = sextant_values::now_micros();
        let ago = |seconds: f64| now - (seconds * 1e6) as i64;
        let with_times = |session: SessionState| {
            let times = SessionTimes {
                backend_start: ago(session.connected_s),
                xact_start: session.transaction_s.map(ago),
                query_start: (session.state == "active").then(|| ago(session.state_s)),
                state_change: ago(session.state_s),
            };
            (session, times)
        };
        self.all().into_iter().map(with_times).collect()
    }
}

/// A session's row in `pg_stat_activity`. Times are in seconds before now.
#[derive(Debug, Clone)]
pub struct SessionState {
    pub pid: i32,
    /// The `usename` column.
    pub user: String,
    /// The `datname` column.
    pub database: String,
    /// The `application_name` column.
    pub application: String,
    /// The `client_addr` and `client_port` columns.
    pub client: Option<SocketAddr>,
    /// The TLS parameters, if the connection is encrypted.
    pub encryption: Option<Arc<TlsInfo>>,
    /// Seconds since the session connected (`backend_start`).
    pub connected_s: f64,
    /// Seconds since the current transaction started (`xact_start`).
    pub transaction_s: Option<f64>,
    pub state: &'static str,
    /// Seconds since the state last changed (`state_change`).
    pub state_s: f64,
    pub query: Option<String>,
    /// The session's identity in the lock table.
    pub owner: Option<LockOwner>,
    /// The progress of a running COPY, CREATE INDEX or VACUUM.
    pub progress: Option<sextant_tables::stats::progress::Progress>,
}

/// The TLS parameters of a connection, as shown in `pg_stat_ssl`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsInfo {
    /// The protocol version, such as `TLSv1.3`.
    pub version: String,
    /// The IANA name of the cipher suite.
    pub cipher: String,
    /// The cipher's key length in bits.
    pub bits: i32,
    /// The subject (`client_dn`) and issuer (`issuer_dn`) of the client's certificate.
    pub names: Option<[String; 2]>,
}

/// A session's interface to LISTEN and NOTIFY.
pub trait NotifyChannels: std::fmt::Debug + Send + Sync {
    /// Returns the channels that the session listens on.
    fn listening(&self) -> Vec<String>;

    /// Returns the fraction of the notification queue that is in use, from 0 to 1.
    fn usage(&self) -> f64;

    /// Queues a notification, which is sent when the transaction commits.
    ///
    /// # Errors
    /// 22023 for a channel or payload that is too long.
    fn notify(&self, channel: &str, payload: &str) -> SqlResult<()>;

    /// Starts listening on a channel when the transaction commits.
    fn listen(&self, channel: &str);

    /// Stops listening on a channel, or on all channels for `None`.
    fn unlisten(&self, channel: Option<&str>);

    /// Returns a savepoint mark for the transaction's pending LISTEN, UNLISTEN and NOTIFY actions.
    fn mark(&self) -> usize;

    /// Discards the actions queued since `mark`. A mark of 0 discards all of them.
    fn rollback_to(&self, mark: usize);

    /// Ties the pending notifications to a transaction, whose commit must then be passed to [`NotifyChannels::with_commit`].
    fn before_commit<'a>(&'a self, _txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Awaits a procedure's commit, and applies the pending actions if it succeeds.
    fn with_commit<'a>(&'a self, commit: BoxFuture<'a, SqlResult<Lsn>>) -> BoxFuture<'a, SqlResult<Lsn>>;
}

/// A cursor's row in `pg_cursors`, and its current position.
#[derive(Debug, Clone, PartialEq)]
pub struct CursorInfo {
    pub name: String,
    pub statement: Arc<str>,
    /// The `is_holdable`, `is_binary` and `is_scrollable` columns.
    pub options: CursorOptions,
    /// The tables in which the cursor can locate its current row, for WHERE CURRENT OF.
    pub tables: Vec<u32>,
    /// The `creation_time` column, in microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// The location of the current row in each source table, or `None` if the cursor is not on a row.
    pub at: Option<Vec<RowLocation>>,
    /// Whether a routine opened the cursor, and so may have moved it during the current statement.
    pub of_routine: bool,
}

/// A prepared statement's row in `pg_prepared_statements`.
#[derive(Debug, Clone, PartialEq)]
pub struct PreparedInfo {
    pub statement: Arc<str>,
    /// The `prepare_time` column, in microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// The OIDs of the parameter types.
    pub types: Vec<u32>,
    /// True if created by PREPARE, false if by the wire protocol.
    pub from_sql: bool,
}

/// The plan of a prepared statement, whose type belongs to the SQL layer.
type SharedPlan = Arc<dyn Any + Send + Sync>;

/// The named prepared statements of a session, for `pg_prepared_statements` and for routines.
#[derive(Debug, Default)]
pub struct PreparedStatements {
    listed: Mutex<BTreeMap<Box<str>, PreparedInfo>>,
    plans: Mutex<BTreeMap<Box<str>, SharedPlan>>,
    /// The OIDs of the result's types, for the statements that return rows.
    result_types: Mutex<BTreeMap<Box<str>, Vec<u32>>>,
    /// The text without `PREPARE ... AS`, for the statements that PREPARE has created on another connection.
    inner_texts: Mutex<BTreeMap<Box<str>, Arc<str>>>,
    /// The names that routines have prepared or deallocated since the session last asked.
    changed_by_routines: Mutex<BTreeSet<Box<str>>>,
}

impl PreparedStatements {
    /// Adds or replaces a statement.
    pub fn put(&self, name: &str, info: PreparedInfo) {
        self.listed.lock().insert(name.into(), info);
        self.result_types.lock().remove(name);
        self.inner_texts.lock().remove(name);
    }

    /// Records the columns of a statement that has just been added.
    pub fn set_result_columns(&self, name: &str, columns: &[crate::Column]) {
        if !columns.is_empty() {
            self.result_types
                .lock()
                .insert(name.into(), columns.iter().map(|column| column.type_oid).collect());
        }
    }

    /// Completes the row of a statement that was prepared on another connection. `source` is the query string of its PREPARE, or
    /// empty if it was prepared by the wire protocol.
    pub fn restore_listing(&self, name: &str, result_types: Vec<u32>, source: &str) {
        let mut listed = self.listed.lock();
        let Some(info) = listed.get_mut(name) else { return };
        if !result_types.is_empty() {
            self.result_types.lock().insert(name.into(), result_types);
        }
        if !source.is_empty() && !info.from_sql {
            info.from_sql = true;
            let inner = std::mem::replace(&mut info.statement, source.into());
            self.inner_texts.lock().insert(name.into(), inner);
        }
    }

    /// Returns the text and the parameter types from which a statement that has no [plan](Self::plan) is prepared.
    pub fn definition(&self, name: &str) -> Option<(Arc<str>, Vec<u32>)> {
        let info = self.get(name)?;
        Some((self.inner_texts.lock().get(name).cloned().unwrap_or(info.statement), info.types))
    }

    pub fn result_types(&self, name: &str) -> Option<Vec<u32>> {
        self.result_types.lock().get(name).cloned()
    }

    pub fn get(&self, name: &str) -> Option<PreparedInfo> {
        self.listed.lock().get(name).cloned()
    }

    pub fn set_plan(&self, name: &str, plan: SharedPlan) {
        self.plans.lock().insert(name.into(), plan);
    }

    /// Returns a statement's plan. There is none for a utility statement, or for one that was prepared on another connection.
    pub fn plan<T: Any + Send + Sync>(&self, name: &str) -> Option<Arc<T>> {
        self.plans.lock().get(name)?.clone().downcast().ok()
    }

    pub fn remove(&self, name: &str) {
        self.listed.lock().remove(name);
        self.plans.lock().remove(name);
        self.inner_texts.lock().remove(name);
        self.result_types.lock().remove(name);
    }

    pub fn clear(&self) {
        self.listed.lock().clear();
        self.plans.lock().clear();
        self.inner_texts.lock().clear();
        self.result_types.lock().clear();
    }

    /// Records that a routine has prepared or deallocated a statement.
    pub fn record_routine_change(&self, name: &str) {
        self.changed_by_routines.lock().insert(name.into());
    }

    pub fn has_routine_changes(&self) -> bool {
        !self.changed_by_routines.lock().is_empty()
    }

    pub fn take_routine_changes(&self) -> BTreeSet<Box<str>> {
        std::mem::take(&mut self.changed_by_routines.lock())
    }

    /// Returns the number of statements and the total length of their names and texts.
    pub fn count_and_bytes(&self) -> (usize, usize) {
        let all = self.listed.lock();
        (all.len(), all.iter().map(|(name, info)| name.len() + info.statement.len()).sum())
    }

    pub fn all(&self) -> Vec<(Box<str>, PreparedInfo)> {
        self.listed.lock().iter().map(|(name, info)| (name.clone(), info.clone())).collect()
    }
}

/// The table row that a cursor's current row is built from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowLocation {
    /// The table's OID.
    pub table: u32,
    /// The row ID, or `None` if an outer join found no row.
    pub row: Option<i64>,
}
