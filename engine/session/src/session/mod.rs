//! The session state that statements can read and change.

pub mod audit;
pub mod auto_explain;
pub mod cancel_trap;
pub mod changed_settings;
pub mod date_style;
pub mod debug_switches;
pub mod fast_paths;
pub(crate) mod host_rules;
mod interfaces;
pub(crate) mod login_identity;
mod notices;
pub mod owner;
pub(crate) mod placement;
pub mod planner_switches;
pub(crate) mod privileges;
pub mod random;
pub(crate) mod roles;
pub mod routine_context;
mod sequences;
pub(crate) mod server_interfaces;
pub mod transaction_timer;

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

use sextant_catalog::limits::CALL_DEPTH_MAX;
use sextant_catalog::{
    BOOTSTRAP_SUPERUSER_OID, CacheSlot, CatalogEvent, CatalogSnapshot, LocalName, NameResolver,
    TEMP_SCHEMA_PREFIX, limits,
};
use sextant_parser::ast::OnCommit;
use sextant_redo::Lsn;
use sextant_resources::sync::{LocalArc, Mutex};
use sextant_tables::txn::{Isolation, SessionLocks, Transaction, TransactionSystem};
use sextant_values::large::Compression;
use sextant_values::{
    EnumType, FormatContext, FormatSettings, PostgresVersion, RowShape, SqlError, SqlResult, SqlType,
    TypeCatalog, now_micros, sqlstate,
};

pub use self::interfaces::{
    CursorInfo, NotifyChannels, PreparedInfo, PreparedStatements, RowLocation, SessionSettings, SessionState,
    Sessions, SettingInfo, TlsInfo,
};
use crate::session::audit::AuditTrail;
use crate::session::changed_settings::ChangedSettings;
use crate::session::debug_switches::ExecutionPaths;
use crate::session::fast_paths::SkippedFastPaths;
use crate::session::random::Random;
use crate::session::sequences::LastValues;

/// The setting whose value names a text search configuration.
const SEARCH_CONFIGURATION: &str = "default_text_search_config";

/// PostgreSQL's default for `work_mem`, in bytes.
const WORK_MEM: usize = 4 << 20;
/// PostgreSQL's default for `hash_mem_multiplier`.
const HASH_MEM_MULTIPLIER: f64 = 2.0;
/// PostgreSQL's default for `maintenance_work_mem`, in bytes.
const MAINTENANCE_WORK_MEM: usize = 64 << 20;

/// The number of the next session's temporary schema. It starts at random, because a replica, or a query of the past, also sees the
/// temporary schemas of another process.
static SESSIONS: LazyLock<AtomicU64> =
    LazyLock::new(|| AtomicU64::new(RandomState::new().hash_one(()) >> 16));

/// A session's state for temporary tables.
#[derive(Debug)]
struct Temporary {
    /// The name of the session's temporary schema, which may not exist yet.
    schema: String,
    /// The ON COMMIT actions, by table OID.
    on_commit: Mutex<Vec<(u32, OnCommit)>>,
}

/// The session state that a statement runs with. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct SessionContext {
    session: Arc<SessionInfo>,
    own: Arc<SharedSessionState>,
    /// The catalog snapshot of the running statement.
    catalog_snapshot: Option<LocalArc<CatalogSnapshot>>,
    /// The older catalog snapshot that system relations show at REPEATABLE READ, if any.
    catalog_at_snapshot: Option<Arc<CatalogSnapshot>>,
    /// The execution paths, parsed from the session's settings.
    execution_paths: ExecutionPaths,
    skipped_fast_paths: SkippedFastPaths,
    /// The parsed values of `work_mem`, in bytes, and of `hash_mem_multiplier`.
    work_memory: (usize, f64),
    default_compression: Compression,
    reported_version: PostgresVersion,
    cursors: Arc<[CursorInfo]>,
    /// Whether the running statement may end its transaction and continue in a new one.
    may_end_transaction: bool,
    /// Whether the running statement shares its transaction with others.
    pub is_in_block: bool,
    /// Whether the session is a subscription's worker.
    pub applies_subscription: bool,
    /// Whether the running statement is part of an extension's script.
    pub runs_extension_script: bool,
    /// Whether the running code is part of an [`owner::RestrictedOperation`].
    is_restricted: bool,
    /// The routines that may be called, if the running code computes a key.
    key_routines: Option<Arc<[u32]>>,
    /// The nesting depth of routine calls.
    calls: u32,
    /// The nesting depth of trigger calls.
    triggers: u32,
    /// The event that fired the running event trigger.
    event: Option<Arc<CatalogEvent>>,
    /// The number of entries of the session's `ChangedSettings` log that the running routine has applied.
    pub applied_setting_changes: u64,
    /// The routine's own `search_path`, and the value of `applied_setting_changes` when it was set.
    pub(crate) routine_path: Option<(u64, Arc<str>)>,
    /// The styles of a routine that runs without a transaction, and so has not changed the session's settings.
    routine_styles: Option<routine_context::RoutineStyles>,
    /// The name of the current role, if it changed during the running statement.
    switched_role_name: Option<Arc<str>>,
    /// The transaction's start time for `now()`, in microseconds since 2000-01-01 UTC.
    pub transaction_start: i64,
    /// Present if the transaction has a timeout.
    pub transaction_timer: Option<Arc<transaction_timer::TransactionTimer>>,
    /// The time at which the statement arrived, for `statement_timestamp()`.
    pub statement_start: i64,
}

/// The state that lasts for the whole session and is shared by all clones of its context. Each `OnceLock` is set once.
#[derive(Debug)]
struct SharedSessionState {
    /// The values that `currval` and `lastval` return.
    sequences: Mutex<LastValues>,
    temporary: Temporary,
    /// The session's settings. Unset outside a client session.
    settings: OnceLock<Arc<dyn SessionSettings>>,
    /// Access to all sessions. Unset outside a client session.
    sessions: OnceLock<Arc<dyn Sessions>>,
    /// The generator state of `random()`.
    random: Mutex<Random>,
    is_seeded: AtomicBool,
    /// The LISTEN and NOTIFY interface. Unset outside a client session.
    channels: OnceLock<Arc<dyn NotifyChannels>>,
    login_identity: Mutex<Option<Arc<login_identity::LoginIdentity>>>,
    placement: placement::Placement,
    /// The destination of audit records for catalog changes.
    audit: OnceLock<Arc<dyn AuditTrail>>,
    log: OnceLock<Arc<dyn server_interfaces::ServerLog>>,
    /// The LSN of the session's last commit.
    last_commit: AtomicU64,
    /// The session's advisory locks. Unset outside a client session.
    locks: OnceLock<Arc<SessionLocks>>,
    /// The notices waiting to be sent to the client.
    notices: notices::NoticeQueue,
    /// The cached plans of statements in routines.
    plans: CacheSlot,
    /// The connections to foreign servers.
    foreign_connections: CacheSlot,
    cancel_trap: Arc<cancel_trap::CancelTrap>,
    changed_settings: ChangedSettings,
    prepared: Arc<PreparedStatements>,
    /// The number of cursors that were given a generated name.
    unnamed_cursors: AtomicU32,
}

/// The session attributes that rarely change.
#[derive(Debug, Clone, PartialEq)]
pub struct SessionInfo {
    /// The user name that the client connected with.
    pub user: String,
    /// Whether `user` is not the name of a role. The session then runs as the bootstrap superuser under that name.
    pub is_unlisted: bool,
    /// The OID of the role that the client logged in as.
    pub login_role: u32,
    /// The session user: the login role, or the role of SET SESSION AUTHORIZATION.
    pub session_role: u32,
    /// The current user, whose privileges apply: the session user, the role of SET ROLE, or the owner of the running code.
    pub role: u32,
    /// Whether code runs as an object's owner, and so may not change the role.
    pub lends_rights: bool,
    pub database: String,
    /// The `search_path` setting without a leading pg_catalog, and with `"$user"` resolved.
    pub search_path: Vec<String>,
    /// The settings that control the text format of values.
    pub styles: FormatSettings,
    /// The settings that affect statement execution, by lower-case name. [`SessionContext::settings`] has all settings.
    pub settings: BTreeMap<String, String>,
    /// The value of `pg_backend_pid()`.
    pub backend_pid: i32,
    /// The server address that the client connected to, for `inet_server_addr()`.
    pub server: Option<SocketAddr>,
    /// Whether this engine is a replica.
    pub in_recovery: bool,
    /// Whether writes are rejected (25006), because of `default_transaction_read_only` or READ ONLY.
    pub read_only: bool,
}

impl SessionInfo {
    /// Returns a memory setting in kilobytes.
    pub fn memory_setting_kb(&self, name: &str) -> Option<usize> {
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

    /// Returns a numeric setting.
    pub fn numeric_setting(&self, name: &str) -> Option<f64> {
        self.settings.get(name)?.parse().ok()
    }
}

impl SessionContext {
    /// Creates a session with default settings.
    #[must_use]
    pub fn new(user: &str, database: &str) -> SessionContext {
        let now = now_micros();
        let schema = format!("{TEMP_SCHEMA_PREFIX}{}", SESSIONS.fetch_add(1, Ordering::Relaxed));
        SessionContext {
            session: Arc::new(SessionInfo {
                user: user.to_owned(),
                is_unlisted: true,
                login_role: BOOTSTRAP_SUPERUSER_OID,
                session_role: BOOTSTRAP_SUPERUSER_OID,
                role: BOOTSTRAP_SUPERUSER_OID,
                lends_rights: false,
                database: database.to_owned(),
                search_path: vec![schema.clone(), "public".to_owned()],
                styles: FormatSettings::default(),
                settings: BTreeMap::new(),
                backend_pid: 0,
                server: None,
                in_recovery: false,
                read_only: false,
            }),
            own: Arc::new(SharedSessionState {
                sequences: Mutex::default(),
                temporary: Temporary { schema, on_commit: Mutex::default() },
                settings: OnceLock::new(),
                sessions: OnceLock::new(),
                random: Mutex::default(),
                is_seeded: AtomicBool::default(),
                channels: OnceLock::new(),
                login_identity: Mutex::default(),
                placement: placement::Placement::default(),
                audit: OnceLock::new(),
                log: OnceLock::new(),
                last_commit: AtomicU64::default(),
                locks: OnceLock::new(),
                notices: notices::NoticeQueue::default(),
                plans: CacheSlot::default(),
                foreign_connections: CacheSlot::default(),
                cancel_trap: Arc::default(),
                changed_settings: ChangedSettings::default(),
                prepared: Arc::default(),
                unnamed_cursors: AtomicU32::default(),
            }),
            execution_paths: ExecutionPaths::default(),
            skipped_fast_paths: SkippedFastPaths::default(),
            work_memory: (WORK_MEM, HASH_MEM_MULTIPLIER),
            default_compression: Compression::default(),
            reported_version: PostgresVersion::default(),
            catalog_snapshot: None,
            catalog_at_snapshot: None,
            // `Arc::default` would share one reference count among all sessions, and each statement clones this.
            cursors: Vec::new().into(),
            may_end_transaction: false,
            is_in_block: false,
            applies_subscription: false,
            runs_extension_script: false,
            is_restricted: false,
            key_routines: None,
            calls: 0,
            triggers: 0,
            event: None,
            applied_setting_changes: 0,
            routine_path: None,
            routine_styles: None,
            switched_role_name: None,
            transaction_start: now,
            transaction_timer: None,
            statement_start: now,
        }
    }

    /// Sets the catalog snapshot of the running statement.
    pub fn set_catalog_snapshot(&mut self, view: impl Into<LocalArc<CatalogSnapshot>>) {
        (self.catalog_snapshot, self.catalog_at_snapshot) = (Some(view.into()), None);
    }

    /// Sets the catalog that system relations show to the running statement, or `None` to show the statement's own catalog
    /// snapshot.
    pub fn set_catalog_at_snapshot(&mut self, view: Option<Arc<CatalogSnapshot>>) {
        self.catalog_at_snapshot = view;
    }

    pub fn catalog_at_snapshot(&self) -> Option<&Arc<CatalogSnapshot>> {
        self.catalog_at_snapshot.as_ref()
    }

    /// Returns a copy of this context that uses the given catalog snapshot.
    pub fn with_catalog(&self, view: Arc<CatalogSnapshot>) -> SessionContext {
        SessionContext { catalog_snapshot: Some(view.into()), catalog_at_snapshot: None, ..self.clone() }
    }

    pub fn catalog_snapshot(&self) -> Option<&Arc<CatalogSnapshot>> {
        self.catalog_snapshot.as_deref()
    }

    /// Returns a resolver for catalog object names that uses the session's search path.
    #[must_use]
    pub fn name_resolver(&self) -> NameResolver<'_> {
        self.names_in(self.catalog_snapshot().map(Arc::as_ref))
    }

    /// Returns a resolver for the names that this session uses in a catalog snapshot.
    pub fn names_in<'a>(&'a self, view: Option<&'a CatalogSnapshot>) -> NameResolver<'a> {
        NameResolver::new(view, &self.session.search_path)
            .for_role(self.role())
            .with_temporary_schema(self.temporary_schema())
            .in_database(&self.session.database)
            .reporting(self.reported_version)
    }

    /// Converts a name in a statement of this session. Fails with 0A000 if it is qualified with another database.
    pub fn local_name<'n>(&self, name: &'n sextant_parser::ast::ObjectName) -> SqlResult<LocalName<'n>> {
        self.names_in(None).local_name(&name.parts)
    }

    /// Validates a value of `default_text_search_config`, and adds the schema so that it does not depend on the search path.
    pub fn qualified_search_configuration(&self, view: &CatalogSnapshot, name: &str) -> SqlResult<String> {
        let names = self.names_in(Some(view));
        let kind = sextant_catalog::TextSearchKind::Configuration;
        let oid = names.lookup_object(SqlType::REGCONFIG, name)?;
        let found =
            oid.and_then(|oid| view.identify_object(sextant_catalog::ObjectId::TextSearch(kind, oid)));
        found.map(|found| found.identity).ok_or_else(|| {
            let message = format!("invalid value for parameter \"{SEARCH_CONFIGURATION}\": \"{name}\"");
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        })
    }

    /// Returns the value that SET or `set_config` assigns, in which the name of a text search configuration is resolved.
    pub fn resolve_setting_value<'v>(
        &self,
        view: &CatalogSnapshot,
        setting: &str,
        value: Option<&'v str>,
    ) -> SqlResult<Option<std::borrow::Cow<'v, str>>> {
        Ok(match value {
            Some(name) if setting.eq_ignore_ascii_case(SEARCH_CONFIGURATION) => {
                Some(self.qualified_search_configuration(view, name)?.into())
            }
            other => other.map(Into::into),
        })
    }

    /// Fails if a value that is stored for a routine, a role or a database has a name that can never resolve. The object need not exist
    /// yet, or in this database.
    pub fn check_stored_setting_value(
        &self,
        view: &CatalogSnapshot,
        setting: &str,
        value: Option<&str>,
    ) -> SqlResult<()> {
        let name = value.filter(|_| setting.eq_ignore_ascii_case(SEARCH_CONFIGURATION));
        name.map_or(Ok(()), |name| {
            self.names_in(Some(view)).lookup_object(SqlType::REGCONFIG, name).map(drop)
        })
    }

    /// Fails with 25006 in a read-only transaction. `what` names the rejected operation.
    pub fn refuse_if_read_only(&self, what: &str) -> SqlResult<()> {
        if !self.session.read_only {
            return Ok(());
        }
        let message = format!("cannot execute {what} in a read-only transaction");
        Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message))
    }

    /// Returns the context for converting values to and from text, with `catalog` for resolving types and names.
    #[inline]
    pub fn formatting<'a>(&'a self, catalog: &'a dyn TypeCatalog) -> FormatContext<'a> {
        FormatContext { styles: &self.session.styles, catalog, began: Some(self.transaction_start) }
    }

    /// Attaches the session's settings.
    pub fn set_settings(&mut self, settings: Arc<dyn SessionSettings>) {
        let _ = self.own.settings.set(settings);
    }

    /// Returns the session's settings, for `current_setting`, `set_config` and `pg_settings`.
    #[must_use]
    pub fn settings(&self) -> Option<&dyn SessionSettings> {
        self.own.settings.get().map(|settings| &**settings)
    }

    /// Attaches the interface to all sessions of the engine.
    pub fn set_sessions(&mut self, sessions: Arc<dyn Sessions>) {
        let _ = self.own.sessions.set(sessions);
    }

    /// Returns the interface to all sessions of the engine, including this one.
    pub fn sessions(&self) -> Option<&dyn Sessions> {
        self.own.sessions.get().map(|sessions| &**sessions)
    }

    /// Seeds the session's random number generator, for `setseed()`.
    pub fn set_seed(&self, seed: f64) {
        *self.own.random.lock() = Random::from_seed(seed);
        self.own.is_seeded.store(true, Ordering::Relaxed);
    }

    /// Whether `setseed()` or the setting `seed` has determined the values of `random()`.
    #[must_use]
    pub fn has_random_seed(&self) -> bool {
        self.own.is_seeded.load(Ordering::Relaxed)
    }

    /// Returns the next value of `random()`.
    pub fn random(&self) -> f64 {
        self.own.random.lock().next_f64()
    }

    /// Returns a random number from 0 to `most`, from the generator of `random()`.
    pub fn random_up_to(&self, most: u64) -> u64 {
        self.own.random.lock().next_up_to(most)
    }

    /// Attaches the session's LISTEN and NOTIFY interface.
    pub fn set_channels(&mut self, channels: Arc<dyn NotifyChannels>) {
        let _ = self.own.channels.set(channels);
    }

    /// Sets the destination of audit records for the session's catalog changes.
    pub fn set_audit_trail(&mut self, trail: Arc<dyn AuditTrail>) {
        let _ = self.own.audit.set(trail);
    }

    /// Returns the destination of audit records, if one is set.
    #[must_use]
    pub fn audit_trail(&self) -> Option<&Arc<dyn AuditTrail>> {
        self.own.audit.get()
    }

    /// Returns the session's LISTEN and NOTIFY interface.
    pub fn channels(&self) -> Option<&dyn NotifyChannels> {
        self.own.channels.get().map(|channels| &**channels)
    }

    /// Records a commit at `lsn`, which is zero if the transaction wrote nothing.
    pub fn record_commit(&self, lsn: Lsn) {
        self.own.last_commit.fetch_max(lsn.0, Ordering::Relaxed);
    }

    /// Replaces the LSN of the last commit with that of a client that a router has brought here.
    pub fn set_last_commit_lsn(&self, lsn: Lsn) {
        self.own.last_commit.store(lsn.0, Ordering::Relaxed);
    }

    /// Returns the LSN of the session's last commit, or zero before the first.
    #[must_use]
    pub fn last_commit_lsn(&self) -> Lsn {
        Lsn(self.own.last_commit.load(Ordering::Relaxed))
    }

    /// Sets the list of open cursors and their positions.
    pub fn set_cursors(&mut self, cursors: Vec<CursorInfo>) {
        if !(cursors.is_empty() && self.cursors.is_empty()) {
            self.cursors = cursors.into();
        }
    }

    /// Returns the session's open cursors.
    pub fn cursors(&self) -> &[CursorInfo] {
        &self.cursors
    }

    /// Returns the cursor with this name, if DECLARE opened it.
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn declared_cursor(&self, name: &str) -> Option<&CursorInfo> {
        self.cursors.iter().find(|known| !known.of_routine && known.name == name)
    }

    /// Generates a name for an unnamed cursor.
    pub fn next_cursor_name(&self) -> String {
        let before = self.own.unnamed_cursors.fetch_add(1, Ordering::Relaxed);
        format!("<unnamed portal {}>", before + 1)
    }

    /// Returns the session's list of named prepared statements.
    #[must_use]
    pub fn prepared_statements(&self) -> &Arc<PreparedStatements> {
        &self.own.prepared
    }

    /// Attaches the session's advisory locks.
    pub fn set_advisory_locks(&mut self, locks: Arc<SessionLocks>) {
        let _ = self.own.locks.set(locks);
    }

    /// Returns the session's advisory locks, to pass to a new transaction.
    #[must_use]
    pub fn advisory_locks_arc(&self) -> Option<&Arc<SessionLocks>> {
        self.own.locks.get()
    }

    pub fn advisory_locks(&self) -> Option<&SessionLocks> {
        self.own.locks.get().map(|locks| &**locks)
    }

    /// Begins a transaction that ends on its own, but whose locks and waits count as this session's.
    #[must_use]
    pub fn begin_inner(&self, txns: &Arc<TransactionSystem>, isolation: Isolation) -> Transaction {
        match self.own.locks.get() {
            Some(locks) => txns.begin_inner(locks, isolation),
            None => txns.begin(isolation),
        }
    }

    /// Returns the context for a nested routine call. Fails with 54001 if calls are nested too deeply.
    pub fn for_nested_call(&self) -> SqlResult<SessionContext> {
        let calls = self.calls + 1;
        limits::check_limit(calls as usize, CALL_DEPTH_MAX as usize, "function calls are nested too deeply")?;
        sextant_resources::check_stack_for_call()?;
        let mut nested = self.clone();
        nested.calls = calls;
        nested.apply_changes_of_caller()?;
        Ok(nested)
    }

    /// Returns the context for a nested trigger call.
    pub fn for_trigger(&self) -> SqlResult<SessionContext> {
        Ok(SessionContext {
            triggers: self.triggers + 1,
            may_end_transaction: false,
            ..self.for_nested_call()?
        })
    }

    /// Returns the context for an event trigger call.
    pub fn for_event_trigger(&self, event: Arc<CatalogEvent>) -> SqlResult<SessionContext> {
        Ok(SessionContext { event: Some(event), ..self.for_trigger()? })
    }

    /// Returns the event that fired the running event trigger.
    pub fn event(&self) -> Option<&CatalogEvent> {
        self.event.as_deref()
    }

    /// Sets whether procedures may COMMIT. They may do so only if the statement is sent alone and outside a transaction block.
    pub fn set_may_end_transaction(&mut self, may_end: bool) {
        self.may_end_transaction = may_end;
    }

    pub fn may_end_transaction(&self) -> bool {
        self.may_end_transaction
    }

    /// Whether the statement runs inside a routine.
    pub fn is_in_routine(&self) -> bool {
        self.calls > 0
    }

    /// Whether the statement applies a publisher's change. As in PostgreSQL, it may then set identity columns, fires no rules, and
    /// does not check deferrable constraints, which may be violated between the rows of one remote statement.
    pub fn applies_remote_change(&self) -> bool {
        self.applies_subscription && !self.is_in_routine()
    }

    /// Whether the statement applies a change for a superuser's subscription. It runs as the table's owner only so that the
    /// owner's code gains no privileges, and so needs none on the table or its schema, and ignores row-level security.
    pub fn applies_for_superuser(&self, view: &CatalogSnapshot) -> bool {
        self.applies_remote_change() && view.is_superuser(self.session.login_role)
    }

    /// Returns the nesting depth of trigger calls.
    pub fn trigger_depth(&self) -> u32 {
        self.triggers
    }

    #[inline]
    pub fn changed_settings(&self) -> &ChangedSettings {
        &self.own.changed_settings
    }

    /// Returns the slot in which the routine interpreter caches its plans.
    pub fn routine_plan_cache(&self) -> &CacheSlot {
        &self.own.plans
    }

    /// Returns the slot in which `postgres_fdw` keeps the session's idle connections.
    pub fn foreign_connections(&self) -> &CacheSlot {
        &self.own.foreign_connections
    }

    pub fn cancel_trap(&self) -> &Arc<cancel_trap::CancelTrap> {
        &self.own.cancel_trap
    }

    pub fn session_info_arc(&self) -> &Arc<SessionInfo> {
        &self.session
    }

    #[must_use]
    pub fn session(&self) -> &SessionInfo {
        &self.session
    }

    /// Returns the execution paths that the session's settings select.
    pub fn execution_paths(&self) -> ExecutionPaths {
        self.execution_paths
    }

    /// Returns `sextant.postgres_version`, which decides the reported numbers and the shape of the system relations. Behaviour follows
    /// [`CatalogSnapshot::postgres_version`] instead.
    #[inline]
    pub fn reported_version(&self) -> PostgresVersion {
        self.reported_version
    }

    /// Returns `default_toast_compression`.
    #[inline]
    pub fn default_compression(&self) -> Compression {
        self.default_compression
    }

    /// Returns `work_mem` in bytes, the memory limit of one operator.
    pub fn work_memory(&self) -> usize {
        self.work_memory.0
    }

    /// Returns the memory limit of one hash table in bytes.
    pub fn hash_memory(&self) -> usize {
        (self.work_memory.0 as f64 * self.work_memory.1) as usize
    }

    /// Returns `maintenance_work_mem` in bytes, the memory limit for building an index.
    pub fn maintenance_memory(&self) -> usize {
        let kilobytes = self.session.memory_setting_kb("maintenance_work_mem");
        kilobytes.map_or(MAINTENANCE_WORK_MEM, |kb| kb.saturating_mul(1024))
    }

    /// Modifies the session attributes, and updates the values derived from them.
    pub fn update_session_info(&mut self, change: impl FnOnce(&mut SessionInfo)) {
        let session = Arc::make_mut(&mut self.session);
        change(session);
        self.execution_paths = ExecutionPaths::from_settings(&session.settings);
        self.skipped_fast_paths = SkippedFastPaths::from_settings(&session.settings);
        self.default_compression = match session.settings.get(changed_settings::COMPRESSION_SETTING) {
            Some(name) if name == Compression::Lz4.sql_name() => Compression::Lz4,
            _ => Compression::default(),
        };
        let reported = session.settings.get(changed_settings::VERSION_SETTING);
        self.reported_version = reported.and_then(|number| number.parse().ok()).unwrap_or_default();
        self.work_memory = (
            session.memory_setting_kb("work_mem").map_or(WORK_MEM, |kb| kb << 10),
            session.numeric_setting("hash_mem_multiplier").unwrap_or(HASH_MEM_MULTIPLIER),
        );
        // The temporary schema is searched first, unless the path lists it explicitly.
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

    /// Whether a schema holds the temporary objects of another session.
    pub fn is_others_temporary_schema(&self, view: &CatalogSnapshot, schema: u32) -> bool {
        view.namespace_name(schema).is_some_and(|name| {
            name.starts_with(sextant_catalog::TEMP_SCHEMA_PREFIX) && name != self.temporary_schema()
        })
    }

    /// Fails with 0A000 if a schema holds the temporary objects of another session.
    pub fn refuse_others_temporary_schema(&self, view: &CatalogSnapshot, schema: u32) -> SqlResult<()> {
        match self.is_others_temporary_schema(view, schema) {
            true => Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "cannot access temporary tables of other sessions",
            )),
            false => Ok(()),
        }
    }

    /// Returns the name of the session's temporary schema, which may not exist yet.
    pub fn temporary_schema(&self) -> &str {
        &self.own.temporary.schema
    }

    /// Resolves `pg_temp` to the session's temporary schema. Other schema names are returned unchanged.
    pub fn resolve_schema_alias<'a>(&'a self, name: &'a str) -> &'a str {
        if name == "pg_temp" { &self.own.temporary.schema } else { name }
    }

    /// Registers the ON COMMIT action of a temporary table.
    pub fn register_on_commit_action(&self, table: u32, action: OnCommit) {
        self.own.temporary.on_commit.lock().push((table, action));
    }

    /// Returns the registered ON COMMIT actions.
    pub fn on_commit_actions(&self) -> Vec<(u32, OnCommit)> {
        self.own.temporary.on_commit.lock().clone()
    }

    /// Removes the ON COMMIT actions of dropped tables.
    pub fn remove_on_commit_actions(&self, is_gone: impl Fn(u32) -> bool) {
        self.own.temporary.on_commit.lock().retain(|(table, _)| !is_gone(*table));
    }

    /// Sets the transaction and statement start times to now.
    pub fn record_transaction_start_time(&mut self) {
        self.statement_start = now_micros();
        self.transaction_start = self.statement_start;
        if self.calls == 0 {
            self.changed_settings().settle();
        }
    }

    /// Sets the statement start time to now.
    pub fn record_statement_start_time(&mut self) {
        self.statement_start = now_micros();
    }
}

impl TypeCatalog for SessionContext {
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>> {
        self.name_resolver().enum_type(oid)
    }

    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
        self.name_resolver().row_shape(oid)
    }

    fn type_oid(&self, ty: SqlType) -> u32 {
        self.name_resolver().type_oid(ty)
    }

    fn value_type(&self, oid: u32) -> SqlType {
        self.name_resolver().value_type(oid)
    }

    fn declared_field_oids(&self, row: SqlType) -> Vec<u32> {
        self.name_resolver().declared_field_oids(row)
    }

    fn normalize_acl_item(&self, item: &str) -> SqlResult<String> {
        self.name_resolver().normalize_acl_item(item)
    }

    fn object_name(&self, ty: SqlType, oid: u32) -> Option<String> {
        self.name_resolver().object_name(ty, oid)
    }

    fn object_named(&self, ty: SqlType, name: &str) -> SqlResult<u32> {
        self.name_resolver().object_named(ty, name)
    }
}
