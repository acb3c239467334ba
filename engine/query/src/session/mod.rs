//! What a statement may know about its session.

pub mod audit;
pub mod changed_settings;
pub mod debug_switches;
pub(crate) mod privileges;
pub mod random;
pub(crate) mod roles;
pub(crate) mod transaction_modes;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use sextant_catalog::limits::CALL_DEPTH_MAX;
use sextant_catalog::{CacheSlot, CatalogEvent, CatalogView, Names, SUPERUSER, TEMPORARY, limits};
use sextant_parser::ast::OnCommit;
use sextant_redo::Lsn;
use sextant_tables::txn::{Owner, SessionLocks};
use sextant_values::{
    EnumType, Formatting, RowShape, SqlError, SqlResult, SqlType, Styles, TypeCatalog, now_micros, sqlstate,
};
use sextant_volume::BoxFuture;

use crate::session::audit::AuditTrail;
use crate::session::changed_settings::{ChangedSettings, UndoneSettings};
use crate::session::debug_switches::Paths;
use crate::session::random::Chance;
use crate::statement::CursorOptions;
use crate::system::HostRule;
use crate::{Identity, Notice};

/// PostgreSQL's default, for sessions that say nothing.
const MAINTENANCE_WORK_MEM: usize = 64 << 20;

/// The settings of a session, for functions and relations that read or change them.
pub trait SessionSettings: std::fmt::Debug + Send + Sync {
    /// `current_setting`: a setting as SHOW spells it.
    ///
    /// # Errors
    /// 42704 for a name that is none.
    fn show(&self, name: &str) -> SqlResult<String>;

    /// `set_config`: changes a setting, for the transaction only if `local`; the new value. `None` is the default.
    ///
    /// # Errors
    /// Those of SET.
    fn set(&self, name: &str, value: Option<&str>, local: bool) -> SqlResult<String>;

    /// A setting's name as it is spelled, if it may get this value.
    ///
    /// # Errors
    /// Those of SET.
    fn check(&self, name: &str, value: Option<&str>) -> SqlResult<String>;

    /// Who the session is when `role` or `session_authorization` are set to this name from now on.
    fn know_role(&self, name: &str, identity: Identity);

    /// A procedure ends its transaction: what SET gave stays if that has committed, and the rest is taken back.
    fn end_transaction(&self, committed: bool);

    /// `pg_settings`: those that SHOW ALL lists, by name.
    fn all(&self) -> Vec<SettingInfo>;
}

/// A setting, with the columns of `pg_settings`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingInfo {
    /// `name`.
    pub name: &'static str,
    /// As SHOW spells it: `4MB`.
    pub shown: String,
    /// `setting`, in the base unit: `4096`.
    pub value: String,
    /// `reset_val`.
    pub reset_value: String,
    /// `boot_val`.
    pub default: String,
    /// `vartype`: bool, integer, real, enum, string.
    pub kind: &'static str,
    /// `unit`.
    pub unit: Option<&'static str>,
    /// `min_val`.
    pub min: Option<String>,
    /// `max_val`.
    pub max: Option<String>,
    /// `enumvals`.
    pub words: Vec<&'static str>,
    /// `context`.
    pub context: &'static str,
    /// `category`.
    pub category: &'static str,
    /// `short_desc`.
    pub about: &'static str,
}

/// The engine's sessions, for `pg_stat_activity`, `pg_hba_file_rules` and the functions that stop one.
pub trait Sessions: std::fmt::Debug + Send + Sync {
    /// What each does now.
    fn all(&self) -> Vec<SessionState>;

    /// Cancels the statement of a session; false when there is none of that number.
    fn cancel(&self, pid: i32) -> bool;

    /// Ends a session; false when there is none of that number.
    fn terminate(&self, pid: i32) -> bool;

    /// Who may begin one: the lines of the file that says so.
    fn host_rules(&self) -> Vec<HostRule>;
}

/// A session with the columns of `pg_stat_activity`; times are seconds ago.
#[derive(Debug, Clone)]
pub struct SessionState {
    /// `pid`.
    pub pid: i32,
    /// `usename`.
    pub user: String,
    /// `datname`.
    pub database: String,
    /// `application_name`.
    pub application: String,
    /// `client_addr` and `client_port`.
    pub client: Option<SocketAddr>,
    /// How the connection is encrypted, if it is.
    pub encryption: Option<Arc<Encryption>>,
    /// `backend_start`.
    pub connected_s: f64,
    /// `xact_start`.
    pub transaction_s: Option<f64>,
    /// `state`.
    pub state: &'static str,
    /// `state_change`.
    pub state_s: f64,
    /// `query`.
    pub query: Option<String>,
    /// What it is in the lock table.
    pub owner: Option<Owner>,
}

/// TLS of a connection, with the columns of `pg_stat_ssl`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Encryption {
    /// `version`: `TLSv1.3`.
    pub version: String,
    /// `cipher`, as IANA names it.
    pub cipher: String,
    /// `bits` of its key.
    pub bits: i32,
    /// `client_dn` and `issuer_dn` of the client's certificate.
    pub names: Option<[String; 2]>,
}

/// The channels of LISTEN and NOTIFY.
pub trait Channels: std::fmt::Debug + Send + Sync {
    /// Those that the session listens to.
    fn listening(&self) -> Vec<String>;

    /// How much of the room for notifications is taken, from 0 to 1.
    fn usage(&self) -> f64;

    /// Notifies who listens, when the transaction commits.
    ///
    /// # Errors
    /// 22023 for a channel or payload that is too long.
    fn notify(&self, channel: &str, payload: &str) -> SqlResult<()>;

    /// LISTEN, from the commit on.
    fn listen(&self, channel: &str);

    /// UNLISTEN; `None` for all.
    fn unlisten(&self, channel: Option<&str>);

    /// What the transaction wishes so far, for a savepoint.
    fn mark(&self) -> usize;

    /// Takes back what was wished since; all with 0.
    fn rollback_to(&self, mark: usize);

    /// Waits for a procedure's commit, and does what was wished once that has succeeded.
    fn with_commit<'a>(&'a self, commit: BoxFuture<'a, SqlResult<Lsn>>) -> BoxFuture<'a, SqlResult<Lsn>>;
}

/// A cursor with the columns of `pg_cursors`, and the row that it is on.
#[derive(Debug, Clone, PartialEq)]
pub struct CursorInfo {
    /// `name`.
    pub name: String,
    /// `statement`.
    pub statement: Arc<str>,
    /// `is_holdable`, `is_binary`, `is_scrollable`.
    pub options: CursorOptions,
    /// The tables whose rows it can tell.
    pub tables: Vec<u32>,
    /// `creation_time`, microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// Where its row is in the tables that it comes from; `None` between rows.
    pub at: Option<Vec<RowPlace>>,
    /// A routine has opened it, and may have gone on with it in this very statement.
    pub of_routine: bool,
}

/// A prepared statement with the columns of `pg_prepared_statements`.
#[derive(Debug, Clone, PartialEq)]
pub struct PreparedInfo {
    /// `statement`.
    pub statement: Arc<str>,
    /// `prepare_time`, microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// `parameter_types`, by OID.
    pub types: Vec<u32>,
    /// `from_sql`: by PREPARE, not by the protocol.
    pub from_sql: bool,
}

/// The prepared statements of a session that have names, for `pg_prepared_statements`.
#[derive(Debug, Default)]
pub struct PreparedStatements(Mutex<BTreeMap<Box<str>, PreparedInfo>>);

impl PreparedStatements {
    /// One is there now.
    pub fn put(&self, name: &str, info: PreparedInfo) {
        self.0.lock().insert(name.into(), info);
    }

    /// One is gone.
    pub fn remove(&self, name: &str) {
        self.0.lock().remove(name);
    }

    /// All are gone.
    pub fn clear(&self) {
        self.0.lock().clear();
    }

    pub fn all(&self) -> Vec<(Box<str>, PreparedInfo)> {
        self.0.lock().iter().map(|(name, info)| (name.clone(), info.clone())).collect()
    }
}

/// Where a part of a row comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowPlace {
    /// The table.
    pub table: u32,
    /// The row's id there; `None` where an outer join found none.
    pub row: Option<i64>,
}

/// Sessions that there have been.
static SESSIONS: AtomicU32 = AtomicU32::new(0);

/// What a session knows of its temporary tables.
#[derive(Debug)]
struct Temporary {
    /// The name of their schema, which may not be there.
    schema: String,
    /// What becomes of some when a transaction commits.
    on_commit: Mutex<Vec<(u32, OnCommit)>>,
}

/// The session as SQL sees it. Cheap to clone.
#[derive(Debug, Clone)]
pub struct SessionContext {
    session: Arc<SessionInfo>,
    own: Arc<Own>,
    /// The catalog as the running statement sees it.
    view: Option<Arc<CatalogView>>,
    /// Parsed from the session's settings.
    paths: Paths,
    /// Its cursors.
    cursors: Arc<[CursorInfo]>,
    /// The statement that runs may end its transaction, and go on in another one.
    may_end: bool,
    /// How many routines are around, and how many of them are triggers.
    calls: u32,
    triggers: u32,
    /// What the event trigger is called for that runs.
    event: Option<Arc<CatalogEvent>>,
    /// How many changes of settings the routine that runs has taken over; and its own `search_path`, with that number as it was then.
    pub changes_seen: u64,
    pub(crate) own_path: Option<(u64, Arc<str>)>,
    /// Of the innermost block with EXCEPTION.
    pub undone_settings: Option<Arc<UndoneSettings>>,
    /// `now()`: when the transaction started, microseconds since 2000-01-01 UTC.
    pub transaction_start: i64,
    /// `statement_timestamp()`: when the statement came.
    pub statement_start: i64,
}

/// What a session has from its beginning to its end. What it is given, it is given once.
#[derive(Debug)]
struct Own {
    /// The values that `nextval` gave this session, by sequence; and the sequence it was last called for.
    sequences: Mutex<LastValues>,
    temporary: Temporary,
    /// Its settings; none outside of a session.
    settings: OnceLock<Arc<dyn SessionSettings>>,
    /// All sessions; none outside of one.
    sessions: OnceLock<Arc<dyn Sessions>>,
    /// Where `random()` is.
    chance: Mutex<Chance>,
    /// Its channels; none outside of a session.
    channels: OnceLock<Arc<dyn Channels>>,
    /// Who hears of what it changes in the catalog.
    audit: OnceLock<Arc<dyn AuditTrail>>,
    /// The LSN of its last commit.
    last_commit: AtomicU64,
    /// Its advisory locks; none outside of a session.
    locks: OnceLock<Arc<SessionLocks>>,
    /// What routines want to be told to the client.
    told: Mutex<Vec<Notice>>,
    /// Plans of the statements in routines.
    plans: CacheSlot,
    changed_settings: ChangedSettings,
    prepared: Arc<PreparedStatements>,
    /// How many cursors got a name that nobody chose.
    unnamed_cursors: AtomicU32,
}

#[derive(Debug, Default)]
struct LastValues {
    by_sequence: BTreeMap<u32, i64>,
    last: Option<u32>,
    /// Where the newest of the blocks was logged that they came from.
    logged: Lsn,
}

/// What seldom changes in a session.
#[derive(Debug, Clone, PartialEq)]
pub struct SessionInfo {
    /// The name that the client came with.
    pub user: String,
    /// That name is no role's: the session is the first superuser's, by another name.
    pub is_unlisted: bool,
    /// The role that the client came as, by OID.
    pub login_role: u32,
    /// Whose session it is: the same, or the one of SET SESSION AUTHORIZATION.
    pub session_role: u32,
    /// Whose rights count: the same, or the one of SET ROLE, or the owner of what is running.
    pub role: u32,
    /// A SECURITY DEFINER routine runs, which may not become somebody else.
    pub lends_rights: bool,
    /// The database's name.
    pub database: String,
    /// `search_path` without pg_catalog, `"$user"` resolved.
    pub search_path: Vec<String>,
    /// How values are written and read.
    pub styles: Styles,
    /// Settings that statements are run by, by lower-case name; [`SessionContext::settings`] has all.
    pub settings: BTreeMap<String, String>,
    /// For `pg_backend_pid()`.
    pub backend_pid: i32,
    /// Where the client came to, for `inet_server_addr()`.
    pub server: Option<SocketAddr>,
    /// This engine is a replica.
    pub in_recovery: bool,
    /// `default_transaction_read_only` or READ ONLY: writes are refused (25006).
    pub read_only: bool,
}

impl SessionInfo {
    /// A setting that is an amount of memory, in kilobytes.
    pub fn memory(&self, name: &str) -> Option<usize> {
        let value = self.settings.get(name)?;
        let digits = value.find(|c: char| !c.is_ascii_digit()).unwrap_or(value.len());
        let factor = match &value[digits..] {
            "" | "kB" => 1,
            "MB" => 1 << 10,
            "GB" => 1 << 20,
            _ => return None,
        };
        value[..digits].parse::<usize>().ok()?.checked_mul(factor)
    }

    /// A setting that is a number.
    pub fn number(&self, name: &str) -> Option<f64> {
        self.settings.get(name)?.parse().ok()
    }
}

impl SessionContext {
    /// A session with default settings.
    #[must_use]
    pub fn new(user: &str, database: &str) -> SessionContext {
        let now = now_micros();
        let schema = format!("{TEMPORARY}{}", SESSIONS.fetch_add(1, Ordering::Relaxed));
        SessionContext {
            session: Arc::new(SessionInfo {
                user: user.to_owned(),
                is_unlisted: true,
                login_role: SUPERUSER,
                session_role: SUPERUSER,
                role: SUPERUSER,
                lends_rights: false,
                database: database.to_owned(),
                search_path: vec![schema.clone(), "public".to_owned()],
                styles: Styles::default(),
                settings: BTreeMap::new(),
                backend_pid: 0,
                server: None,
                in_recovery: false,
                read_only: false,
            }),
            own: Arc::new(Own {
                sequences: Mutex::default(),
                temporary: Temporary { schema, on_commit: Mutex::default() },
                settings: OnceLock::new(),
                sessions: OnceLock::new(),
                chance: Mutex::default(),
                channels: OnceLock::new(),
                audit: OnceLock::new(),
                last_commit: AtomicU64::default(),
                locks: OnceLock::new(),
                told: Mutex::default(),
                plans: CacheSlot::default(),
                changed_settings: ChangedSettings::default(),
                prepared: Arc::default(),
                unnamed_cursors: AtomicU32::default(),
            }),
            paths: Paths::default(),
            view: None,
            cursors: Arc::default(),
            may_end: false,
            calls: 0,
            triggers: 0,
            event: None,
            changes_seen: 0,
            own_path: None,
            undone_settings: None,
            transaction_start: now,
            statement_start: now,
        }
    }

    /// Says how the catalog looks to the statement that runs now.
    pub fn set_view(&mut self, view: Arc<CatalogView>) {
        self.view = Some(view);
    }

    /// The same with this state of the catalog.
    pub fn seeing(&self, view: Arc<CatalogView>) -> SessionContext {
        SessionContext { view: Some(view), ..self.clone() }
    }

    pub fn view(&self) -> Option<&Arc<CatalogView>> {
        self.view.as_ref()
    }

    /// How its values are written and read.
    #[must_use]
    pub fn names(&self) -> Names<'_> {
        Names::new(self.view.as_deref(), &self.session.search_path)
    }

    /// Refuses in a read-only transaction what others would see, too.
    pub fn refuse_if_read_only(&self, what: &str) -> SqlResult<()> {
        if !self.session.read_only {
            return Ok(());
        }
        let message = format!("cannot execute {what} in a read-only transaction");
        Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message))
    }

    /// How its values are written and read, with these names.
    pub fn formatting<'a>(&'a self, catalog: &'a dyn TypeCatalog) -> Formatting<'a> {
        Formatting { styles: &self.session.styles, catalog, began: Some(self.transaction_start) }
    }

    /// Gives the session its settings.
    pub fn set_settings(&mut self, settings: Arc<dyn SessionSettings>) {
        let _ = self.own.settings.set(settings);
    }

    /// Its settings, for `current_setting`, `set_config` and `pg_settings`.
    #[must_use]
    pub fn settings(&self) -> Option<&dyn SessionSettings> {
        self.own.settings.get().map(|settings| &**settings)
    }

    /// Gives it those that are beside it.
    pub fn set_sessions(&mut self, sessions: Arc<dyn Sessions>) {
        let _ = self.own.sessions.set(sessions);
    }

    /// All sessions, itself too.
    pub fn sessions(&self) -> Option<&dyn Sessions> {
        self.own.sessions.get().map(|sessions| &**sessions)
    }

    /// `setseed`.
    pub(crate) fn set_seed(&self, seed: f64) {
        *self.own.chance.lock() = Chance::of_seed(seed);
    }

    /// `random`.
    pub fn random(&self) -> f64 {
        self.own.chance.lock().next()
    }

    /// Gives the session its channels.
    pub fn set_channels(&mut self, channels: Arc<dyn Channels>) {
        let _ = self.own.channels.set(channels);
    }

    /// Says who hears of what the session changes in the catalog.
    pub fn set_audit(&mut self, trail: Arc<dyn AuditTrail>) {
        let _ = self.own.audit.set(trail);
    }

    /// Who does.
    #[must_use]
    pub fn audit(&self) -> Option<&Arc<dyn AuditTrail>> {
        self.own.audit.get()
    }

    /// Its channels.
    pub fn channels(&self) -> Option<&dyn Channels> {
        self.own.channels.get().map(|channels| &**channels)
    }

    /// It has committed at `lsn`; zero if it has written nothing.
    pub fn committed(&self, lsn: Lsn) {
        self.own.last_commit.fetch_max(lsn.0, Ordering::Relaxed);
    }

    /// The LSN of its last commit; zero before the first.
    #[must_use]
    pub fn last_commit(&self) -> Lsn {
        Lsn(self.own.last_commit.load(Ordering::Relaxed))
    }

    /// Says which cursors there are, and where.
    pub fn set_cursors(&mut self, cursors: Vec<CursorInfo>) {
        if !(cursors.is_empty() && self.cursors.is_empty()) {
            self.cursors = cursors.into();
        }
    }

    /// Its cursors.
    pub fn cursors(&self) -> &[CursorInfo] {
        &self.cursors
    }

    /// The one of this name that DECLARE has opened.
    pub fn declared_cursor(&self, name: &str) -> Option<&CursorInfo> {
        self.cursors.iter().find(|known| !known.of_routine && known.name == name)
    }

    /// The name of a cursor that is given none.
    pub fn cursor_name(&self) -> String {
        let before = self.own.unnamed_cursors.fetch_add(1, Ordering::Relaxed);
        format!("<unnamed portal {}>", before + 1)
    }

    /// Its prepared statements, to tell which there are.
    #[must_use]
    pub fn prepared(&self) -> &Arc<PreparedStatements> {
        &self.own.prepared
    }

    /// Gives the session its advisory locks.
    pub fn set_locks(&mut self, locks: Arc<SessionLocks>) {
        let _ = self.own.locks.set(locks);
    }

    /// Its advisory locks, to begin its transactions with.
    #[must_use]
    pub fn shared_locks(&self) -> Option<&Arc<SessionLocks>> {
        self.own.locks.get()
    }

    pub fn locks(&self) -> Option<&SessionLocks> {
        self.own.locks.get().map(|locks| &**locks)
    }

    /// The same within one more routine: 54001 when there are too many.
    pub fn deeper(&self) -> SqlResult<SessionContext> {
        let calls = self.calls + 1;
        limits::check(calls as usize, CALL_DEPTH_MAX as usize, "too many functions within functions")?;
        Ok(SessionContext { calls, changes_seen: self.own.changed_settings.count(), ..self.clone() })
    }

    /// The same within one more trigger.
    pub fn in_trigger(&self) -> SqlResult<SessionContext> {
        Ok(SessionContext { triggers: self.triggers + 1, may_end: false, ..self.deeper()? })
    }

    /// The same within an event trigger.
    pub fn in_event(&self, event: Arc<CatalogEvent>) -> SqlResult<SessionContext> {
        Ok(SessionContext { event: Some(event), ..self.in_trigger()? })
    }

    /// What the event trigger is called for that runs.
    pub fn event(&self) -> Option<&CatalogEvent> {
        self.event.as_deref()
    }

    /// Says whether procedures may COMMIT: the statement stands alone, outside of a transaction block.
    pub fn let_end(&mut self, may_end: bool) {
        self.may_end = may_end;
    }

    pub fn may_end(&self) -> bool {
        self.may_end
    }

    /// How many triggers are around.
    pub(crate) fn trigger_depth(&self) -> u32 {
        self.triggers
    }

    /// Tells the client something, once the statement gives way to it.
    pub fn tell(&self, notice: Notice) {
        self.own.told.lock().push(notice);
    }

    /// What was told since the last call.
    #[must_use]
    pub fn take_told(&self) -> Vec<Notice> {
        std::mem::take(&mut *self.own.told.lock())
    }

    pub fn changed_settings(&self) -> &ChangedSettings {
        &self.own.changed_settings
    }

    /// The slot in which the routine interpreter caches its plans.
    pub fn plans(&self) -> &CacheSlot {
        &self.own.plans
    }

    pub fn shared_session(&self) -> &Arc<SessionInfo> {
        &self.session
    }

    /// A row was evaluated to its end.
    pub fn row_done(&self) {
        if let Some(locks) = self.locks() {
            locks.row_done();
        }
    }

    /// The session.
    #[must_use]
    pub fn session(&self) -> &SessionInfo {
        &self.session
    }

    /// The paths that the planner and the executor take for this session.
    pub fn paths(&self) -> Paths {
        self.paths
    }

    /// What building an index may hold in memory, in bytes: `maintenance_work_mem`.
    pub fn maintenance_memory(&self) -> usize {
        let kilobytes = self.session.memory("maintenance_work_mem");
        kilobytes.map_or(MAINTENANCE_WORK_MEM, |kb| kb.saturating_mul(1024))
    }

    /// Changes the session's part.
    pub fn change(&mut self, change: impl FnOnce(&mut SessionInfo)) {
        let session = Arc::make_mut(&mut self.session);
        change(session);
        self.paths = Paths::of(&session.settings);
        // Temporary tables come first, unless the path says where.
        let own = &self.own.temporary.schema;
        session
            .search_path
            .iter_mut()
            .filter(|name| **name == "pg_temp")
            .for_each(|name| name.clone_from(own));
        if !session.search_path.contains(own) {
            session.search_path.insert(0, own.clone());
        }
    }

    /// The schema of the session's temporary tables, which may not be there.
    pub fn temporary_schema(&self) -> &str {
        &self.own.temporary.schema
    }

    /// A schema's own name: `pg_temp` is the session's.
    pub fn schema<'a>(&'a self, name: &'a str) -> &'a str {
        if name == "pg_temp" { &self.own.temporary.schema } else { name }
    }

    /// Where things are made that are not temporary.
    pub(crate) fn lasting_path(&self) -> impl Iterator<Item = &String> {
        self.session.search_path.iter().filter(move |name| **name != self.own.temporary.schema)
    }

    /// Says what becomes of a temporary table when a transaction commits.
    pub fn note_on_commit(&self, table: u32, action: OnCommit) {
        self.own.temporary.on_commit.lock().push((table, action));
    }

    /// What was said so.
    pub fn on_commit(&self) -> Vec<(u32, OnCommit)> {
        self.own.temporary.on_commit.lock().clone()
    }

    /// Forgets it of tables that are gone.
    pub fn forget_on_commit(&self, is_gone: impl Fn(u32) -> bool) {
        self.own.temporary.on_commit.lock().retain(|(table, _)| !is_gone(*table));
    }

    /// `nextval` gave this value, of a block that was logged there.
    pub(crate) fn remember_value(&self, sequence: u32, value: i64, logged: Lsn) {
        let mut values = self.own.sequences.lock();
        values.by_sequence.insert(sequence, value);
        values.last = Some(sequence);
        values.logged = values.logged.max(logged);
    }

    /// DISCARD SEQUENCES: `currval` and `lastval` know nothing any more.
    pub fn forget_values(&self) {
        let mut values = self.own.sequences.lock();
        *values = LastValues { logged: values.logged, ..LastValues::default() };
    }

    /// A sequence was changed by what is logged there.
    pub fn gave(&self, logged: Lsn) {
        let mut values = self.own.sequences.lock();
        values.logged = values.logged.max(logged);
    }

    /// `setval` gave the sequence this value.
    pub fn set_value(&self, sequence: u32, value: i64) {
        self.own.sequences.lock().by_sequence.insert(sequence, value);
    }

    /// What must be durable before the client can rely on the values that it was given.
    pub fn values_logged(&self) -> Lsn {
        self.own.sequences.lock().logged
    }

    /// `currval`, or `lastval` for `None`.
    pub(crate) fn last_value(&self, sequence: Option<u32>) -> Option<i64> {
        let values = self.own.sequences.lock();
        values.by_sequence.get(&sequence.or(values.last)?).copied()
    }

    /// A transaction starts now, and with it a statement.
    pub fn start_transaction(&mut self) {
        self.statement_start = now_micros();
        self.transaction_start = self.statement_start;
    }

    /// A statement starts now.
    pub fn start_statement(&mut self) {
        self.statement_start = now_micros();
    }
}

impl TypeCatalog for SessionContext {
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>> {
        self.names().enum_type(oid)
    }

    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
        self.names().row_shape(oid)
    }

    fn object_name(&self, ty: SqlType, oid: u32) -> Option<String> {
        self.names().object_name(ty, oid)
    }

    fn object_named(&self, ty: SqlType, name: &str) -> SqlResult<u32> {
        self.names().object_named(ty, name)
    }
}
