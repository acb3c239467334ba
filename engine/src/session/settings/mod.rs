//! A session's settings (GUCs): SET, SET LOCAL, RESET, SHOW, and ParameterStatus reports.
//!
//! | module | purpose |
//! | --- | --- |
//! | `table` | every setting with its type, range and default |
//! | `value`, `number` | validate values and format them as PostgreSQL does |
//! | `shared` | access to the settings from SQL functions |
//! | `auto_conf` | the file for the settings of `sextant serve` |
//! | `system`, `reload` | the values of ALTER SYSTEM, and how they reach the sessions |
//! | `role_names` | keeps the identity settings on the same roles when those are renamed |
//! | `routed` | reports changed settings to a router |
//!
//! Invariants: SET is undone when its transaction rolls back, and SET LOCAL when its transaction ends. Values are validated before
//! they are stored. An unknown name is an error (42704), except that setting a name with a dot creates a custom setting.

pub(super) mod auto_conf;
mod number;
mod reload;
mod role_names;
mod routed;
mod shared;
mod system;
mod table;
#[cfg(test)]
mod tests;
mod value;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use sextant_sql::{Identity, SessionInfo, SettingInfo, SettingSource, TransactionModes};
use sextant_values::{FormatSettings, PostgresVersion, SqlError, SqlResult, sqlstate};

pub use auto_conf::conf_line;
pub(crate) use reload::SettingsLoader;
pub(super) use routed::ReportedSettings;
pub(super) use shared::SharedSettings;
use system::SystemValues;
pub(crate) use system::canonical_reported;
pub use system::check_session_default;
pub use table::SERVER_VERSION;
use table::{Context, Kind, Setting, TABLE, Unit};
pub(crate) use value::printable_ascii;

use super::codes::CANT_CHANGE_PARAMETER;

type Value = Cow<'static, str>;

const VERSION: &str = "sextant.postgres_version";

/// The identifier of a setting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    /// A built-in setting, by its index in `TABLE`.
    Known(usize),
    /// A custom setting, by its lowercase name.
    Custom(Box<str>),
}

impl Key {
    fn setting(&self) -> Option<&'static Setting> {
        match self {
            Key::Known(at) => TABLE.get(*at),
            Key::Custom(_) => None,
        }
    }

    /// Whether this is a setting that applications change for each request. Only the role and the search path are derived from them.
    fn is_of_request(&self) -> bool {
        self.setting().is_none_or(|setting| matches!(setting.name, "role" | "is_superuser" | "search_path"))
    }

    /// Returns the setting's built-in default.
    fn default(&self) -> &'static str {
        self.setting().map_or("", |setting| &setting.default)
    }
}

/// A setting's value at some time.
#[derive(Debug, Clone)]
struct State {
    value: Value,
    /// Whether the value comes from SET, so that a reload leaves it alone.
    is_set: bool,
}

/// The values to restore for a setting when the transaction ends.
#[derive(Debug, Clone)]
struct Saved {
    before: State,
    /// The value from SET (not SET LOCAL), which persists after a commit.
    committed: Option<State>,
}

impl Saved {
    fn states(&mut self) -> impl Iterator<Item = &mut State> {
        std::iter::once(&mut self.before).chain(self.committed.as_mut())
    }
}

/// A change in the current transaction, with the setting's previous state.
#[derive(Debug, Clone)]
struct Change {
    key: Key,
    is_local: bool,
    before: State,
    saved: Option<Saved>,
}

/// A session's settings, with the undo state for transactions and savepoints.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The settings that have been assigned a value.
    values: BTreeMap<Key, Value>,
    /// The values that RESET restores instead of the defaults, such as those from the startup packet.
    at_start: BTreeMap<Key, Value>,
    /// Where the values in `at_start` come from.
    sources: BTreeMap<Key, SettingSource>,
    /// The settings whose current values come from SET.
    set_in_session: BTreeSet<Key>,
    /// The values for all sessions, and newer ones that this session has yet to apply.
    system: Arc<SystemValues>,
    reloaded: Option<Arc<SystemValues>>,
    saved: BTreeMap<Key, Saved>,
    /// The undo log for savepoints.
    log: Vec<Change>,
    reported: BTreeMap<usize, Value>,
    /// Whether a value has changed since the last report. `None` before the first report.
    changed: Option<bool>,
    generation: u64,
    /// The last generations between which only [request settings](Key::is_of_request) have changed.
    request_changes: (u64, u64),
    /// The transaction modes currently reflected in `values`. Cleared when any setting changes.
    modes: Option<TransactionModes>,
    /// The roles that the session is allowed to assume, by name.
    roles: BTreeMap<String, Identity>,
    /// The present names of those that have been renamed or dropped since.
    renamed_roles: BTreeMap<String, String>,
    /// The default of `sextant.postgres_version`.
    volume_version: PostgresVersion,
}

fn unrecognized(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("unrecognized configuration parameter \"{name}\""))
}

/// The prefixes of extensions whose settings are all known, so that another name with such a prefix is misspelt.
const RESERVED_PREFIXES: [&str; 2] = ["hnsw", "ivfflat"];

/// Resolves a setting's name to its key, and validates custom names.
fn key(name: &str) -> SqlResult<Key> {
    if let Some(at) = table::find(name) {
        return Ok(Key::Known(at));
    }
    if !name.contains('.') {
        return Err(unrecognized(name));
    }
    let begins = |c: char| c.is_alphabetic() || c == '_' || !c.is_ascii();
    let is_simple = |part: &str| {
        part.starts_with(begins) && part.chars().all(|c| begins(c) || c.is_ascii_digit() || c == '$')
    };
    let is_prefix =
        |prefix: &&str| name.split('.').next().is_some_and(|own| own.eq_ignore_ascii_case(prefix));
    let invalid =
        || SqlError::new(sqlstate::INVALID_NAME, format!("invalid configuration parameter name \"{name}\""));
    if let Some(prefix) = RESERVED_PREFIXES.into_iter().find(is_prefix) {
        return Err(invalid().detail(format!("\"{prefix}\" is a reserved prefix.")));
    }
    if name.split('.').all(is_simple) {
        return Ok(Key::Custom(name.to_ascii_lowercase().into()));
    }
    Err(invalid().detail("Custom parameter names must be two or more simple identifiers separated by dots."))
}

/// Returns an error if the setting's context does not allow a session to change it now.
fn check_context(setting: &Setting, name: &str, at_start: bool) -> SqlResult<()> {
    let why = match setting.context {
        Context::User | Context::Superuser => return Ok(()),
        Context::Backend | Context::SuperuserBackend if at_start => return Ok(()),
        Context::Backend | Context::SuperuserBackend => "cannot be set after connection start",
        Context::Sighup => "cannot be changed now",
        Context::Postmaster => "cannot be changed without restarting the server",
        Context::Internal => "cannot be changed",
    };
    Err(SqlError::new(CANT_CHANGE_PARAMETER, format!("parameter \"{name}\" {why}")))
}

impl Settings {
    fn value(&self, key: &Key) -> &str {
        self.values.get(key).map_or(key.default(), AsRef::as_ref)
    }

    fn value_at_start(&self, key: &Key) -> Value {
        self.at_start.get(key).cloned().unwrap_or(Cow::Borrowed(key.default()))
    }

    fn spelled(&self, key: &Key, name: &str, value: &str) -> SqlResult<Value> {
        let Some(setting) = key.setting() else { return Ok(Cow::Owned(value.to_owned())) };
        if matches!(setting.name, "role" | "session_authorization") {
            return self.user(setting.name, value);
        }
        value::canonical(setting, name, value, self.value(key)).map(Cow::Owned)
    }

    /// Validates a value for `role` or `session_authorization`. The role must have been registered with [`Settings::register_role`].
    fn user(&self, name: &str, value: &str) -> SqlResult<Value> {
        if self.roles.contains_key(value) || name == "role" && value == "none" {
            return Ok(Cow::Owned(value.to_owned()));
        }
        let message = format!("role \"{value}\" does not exist");
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
    }

    /// Returns the identities of the session user and the current user.
    #[must_use]
    pub fn identities(&self) -> Option<(Identity, Identity)> {
        let session = *self.roles.get(self.get("session_authorization"))?;
        Some((session, *self.roles.get(self.user_name())?))
    }

    /// Returns the name of the current user, whose privileges apply.
    #[must_use]
    pub fn user_name(&self) -> &str {
        match self.get("role") {
            "none" => self.get("session_authorization"),
            role => role,
        }
    }

    /// Updates `is_superuser` after a change of user. Setting `session_authorization` clears `role`, and resetting it resets `role`.
    fn follow_identity(&mut self, changed: &Key, is_reset: bool, local: bool) {
        let follows = |name: &str| table::find(name).map(Key::Known);
        let Some(setting) = changed.setting() else { return };
        match setting.name {
            "session_authorization" => {
                if let Some(role) = follows("role") {
                    let value = if is_reset { self.value_at_start(&role) } else { Cow::Borrowed("none") };
                    if self.value(&role) != value {
                        self.change(&role, State { value, is_set: !is_reset }, local);
                    }
                }
            }
            "role" => {}
            _ => return,
        }
        let superuser = self.identities().is_none_or(|(_, role)| role.superuser);
        let superuser = if superuser { "on" } else { "off" };
        // An equal value may be one that lasts only until the transaction ends.
        if let Some(key) = follows("is_superuser").filter(|key| !local || self.value(key) != superuser) {
            self.change(&key, State { value: Cow::Borrowed(superuser), is_set: false }, local);
        }
    }

    /// Checks that the setting could be set to `value`, and returns its canonical name.
    ///
    /// # Errors
    /// The same as for [`Settings::set`].
    pub fn check(&self, name: &str, value: Option<&str>) -> SqlResult<String> {
        let key = key(name)?;
        let Some(setting) = key.setting() else { return Ok(name.to_owned()) };
        check_context(setting, name, false)?;
        if let Some(value) = value.filter(|_| !matches!(setting.name, "role" | "session_authorization")) {
            self.spelled(&key, name, value)?;
        }
        Ok(setting.name.to_owned())
    }

    /// Applies a value from the startup packet. It also becomes the value that RESET restores.
    ///
    /// # Errors
    /// 42704, 42602, 22023, 55P02.
    pub fn apply_startup_setting(&mut self, name: &str, value: &str) -> SqlResult<()> {
        self.apply_initial(name, value, SettingSource::Client)
    }

    /// Like [`Settings::apply_startup_setting`], for a value from any source.
    pub(super) fn apply_initial(&mut self, name: &str, value: &str, source: SettingSource) -> SqlResult<()> {
        let key = key(name)?;
        key.setting().map_or(Ok(()), |setting| check_context(setting, name, true))?;
        let value = self.spelled(&key, name, value)?;
        self.put(&key, value.clone());
        self.sources.insert(key.clone(), source);
        self.at_start.insert(key, value);
        if let Some((_, role)) = self.identities() {
            self.set_server_setting("is_superuser", if role.superuser { "on" } else { "off" });
        }
        Ok(())
    }

    /// Sets the current and reset value of a built-in setting, such as `session_authorization`, without checking whether a client
    /// may change it.
    pub fn set_server_setting(&mut self, name: &str, value: &str) {
        if let Some(at) = table::find(name) {
            let value: Value = Cow::Owned(value.to_owned());
            self.put(&Key::Known(at), value.clone());
            self.sources.insert(Key::Known(at), SettingSource::Override);
            self.at_start.insert(Key::Known(at), value);
        }
    }

    /// Sets a built-in setting non-transactionally, so that the value survives a rollback. RESET still resets it.
    pub fn set_non_transactional(&mut self, name: &str, value: &str) {
        if let Some(at) = table::find(name) {
            let is_set = self.value_at_start(&Key::Known(at)) != value;
            self.restore(&Key::Known(at), State { value: Cow::Owned(value.to_owned()), is_set });
        }
    }

    /// Stores the transaction modes in the corresponding settings. This does not advance [`Settings::generation`], because no
    /// cached value is derived from them.
    pub fn set_transaction_modes(&mut self, modes: TransactionModes) {
        if self.modes.replace(modes) != Some(modes) {
            let known = |(name, value)| Some((Key::Known(table::find(name)?), Cow::Borrowed(value)));
            self.values.extend(modes.settings().filter_map(known));
        }
    }

    /// Executes SET, or SET LOCAL if `local` is true. A value of `None` means DEFAULT.
    ///
    /// # Errors
    /// 42704, 42602, 22023, 55P02.
    pub fn set(&mut self, name: &str, value: Option<&str>, local: bool) -> SqlResult<()> {
        let key = key(name)?;
        key.setting().map_or(Ok(()), |setting| check_context(setting, name, false))?;
        let new = match value {
            Some(value) => self.spelled(&key, name, value)?,
            None => self.value_at_start(&key),
        };
        self.change(&key, State { value: new, is_set: value.is_some() }, local);
        self.follow_identity(&key, value.is_none(), local);
        Ok(())
    }

    fn change(&mut self, key: &Key, state: State, local: bool) {
        let is_set = self.set_in_session.contains(key);
        let now = State { value: Cow::Owned(self.value(key).to_owned()), is_set };
        let saved = self.saved.get(key).cloned();
        self.log.push(Change { key: key.clone(), is_local: local, before: now.clone(), saved });
        let saved = self.saved.entry(key.clone()).or_insert(Saved { before: now, committed: None });
        if !local {
            saved.committed = Some(state.clone());
        }
        self.restore(key, state);
    }

    fn restore(&mut self, key: &Key, State { value, is_set }: State) {
        match is_set {
            true => self.set_in_session.insert(key.clone()),
            false => self.set_in_session.remove(key),
        };
        self.put(key, value);
    }

    /// Resets all settings, for RESET ALL and DISCARD ALL.
    pub fn reset_all(&mut self) {
        let kept = |key: &Key| key.setting().is_some_and(|setting| !setting.reset_by_all);
        let set: Vec<Key> = self.set_in_session.iter().filter(|key| !kept(key)).cloned().collect();
        for key in set {
            self.change(&key, State { value: self.value_at_start(&key), is_set: false }, false);
        }
    }

    /// Ends the transaction: keeps the values from SET if it committed, and restores all others.
    pub fn end_transaction(&mut self, committed: bool) {
        self.log.clear();
        if self.saved.is_empty() {
            return;
        }
        for (key, saved) in std::mem::take(&mut self.saved) {
            let state = match saved.committed {
                Some(state) if committed => state,
                _ => saved.before,
            };
            self.restore(&key, state);
        }
    }

    /// Returns where a setting has its current value from.
    fn source(&self, name: &str) -> SettingSource {
        let Ok(key) = key(name) else { return SettingSource::Default };
        match self.sources.get(&key).copied() {
            _ if self.set_in_session.contains(&key) => SettingSource::Session,
            None | Some(SettingSource::Override) if self.value(&key) == key.default() => {
                SettingSource::Default
            }
            source => source.unwrap_or(SettingSource::Override),
        }
    }

    /// Returns the current position in the undo log, for a savepoint.
    #[must_use]
    pub fn savepoint_mark(&self) -> usize {
        self.log.len()
    }

    /// Whether a setting was changed without LOCAL since [`Settings::savepoint_mark`] returned `mark`.
    fn has_session_change(&self, name: &str, mark: usize) -> bool {
        key(name)
            .is_ok_and(|key| self.log.iter().skip(mark).any(|change| change.key == key && !change.is_local))
    }

    /// Undoes the changes made since [`Settings::savepoint_mark`] returned `mark`.
    pub fn rollback_to(&mut self, mark: usize) {
        while self.log.len() > mark
            && let Some(Change { key, before, saved, .. }) = self.log.pop()
        {
            match saved {
                Some(saved) => self.saved.insert(key.clone(), saved),
                None => self.saved.remove(&key),
            };
            self.restore(&key, before);
        }
    }

    fn put(&mut self, key: &Key, value: Value) {
        let is_new = !self.values.contains_key(key);
        if is_new && key.setting().is_some() && value == key.default() {
            return;
        }
        if is_new || self.value(key) != value {
            self.values.insert(key.clone(), value);
            self.changed = self.changed.map(|_| true);
            if key.is_of_request() {
                let (first, last) = self.request_changes;
                self.request_changes =
                    (if last == self.generation { first } else { self.generation }, self.generation + 1);
            }
            self.generation += 1;
            self.modes = None;
            if key.setting().is_some_and(|setting| setting.name == VERSION) {
                self.follow_postgres_version(key);
            }
        }
    }

    fn reported_version(&self) -> PostgresVersion {
        self.get(VERSION).parse().unwrap_or_default()
    }

    /// Replaces the major version in the settings that report the server's version.
    fn follow_postgres_version(&mut self, key: &Key) {
        let major = self.value(key).to_owned();
        for name in ["server_version", "server_version_num"] {
            let Some(reported) = table::find(name).map(Key::Known) else { continue };
            self.set_server_setting(name, &reported.default().replacen("15", &major, 1));
        }
    }

    /// Returns a counter that increases with every change, so that derived values are recomputed only when needed.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Whether only the role, the search path and custom settings have changed since [`Settings::generation`] was `earlier`.
    pub(super) fn has_only_request_changes_since(&self, earlier: u64) -> bool {
        let (first, last) = self.request_changes;
        last == self.generation && (first..last).contains(&earlier)
    }

    /// Copies the roles and the search path to where statements read them.
    pub(super) fn copy_identity_to(&self, session: &mut SessionInfo) {
        session.search_path = self.search_path();
        if let Some((owner, role)) = self.identities() {
            (session.session_role, session.role) = (owner.role, role.role);
        }
    }

    /// Returns a setting's value for SHOW.
    ///
    /// # Errors
    /// 42704 if the setting does not exist.
    pub fn show(&self, name: &str) -> SqlResult<&str> {
        let key = key(name).map_err(|_| unrecognized(name))?;
        match (&key, self.values.get(&key)) {
            (_, Some(value)) => Ok(value),
            (Key::Known(_), None) => Ok(key.default()),
            (Key::Custom(_), None) => Err(unrecognized(name)),
        }
    }

    /// Returns the value of a built-in setting, or an empty string for any other name.
    #[must_use]
    pub fn get(&self, name: &str) -> &str {
        table::find(name).map_or("", |at| self.value(&Key::Known(at)))
    }

    /// Whether a setting has a value that the engine does not implement.
    pub(super) fn has_ignored_value(&self, name: &str) -> bool {
        value::is_ignored(&name.to_ascii_lowercase(), self.get(name))
    }

    /// Returns all listed settings with their current values, for SHOW ALL and pg_settings.
    pub fn all(&self) -> impl Iterator<Item = SettingInfo> {
        let version = self.reported_version();
        let listed = TABLE
            .iter()
            .enumerate()
            .filter(move |(_, setting)| setting.listed && version.is_in(setting.versions));
        listed.map(|(at, setting)| {
            let key = Key::Known(at);
            info(setting, self.value(&key), &self.value_at_start(&key))
        })
    }

    fn number(&self, name: &str, unit: Unit) -> Option<u64> {
        let number = number::read(self.get(name), unit, true).ok()?;
        (number > 0.0).then_some(number as u64)
    }

    /// Returns a setting in milliseconds as a duration, or `None` if it is disabled.
    #[must_use]
    pub fn timeout(&self, name: &str) -> Option<Duration> {
        self.number(name, Unit::Millis).map(Duration::from_millis)
    }

    /// Returns a setting in seconds as a duration, or `None` for the system default.
    #[must_use]
    pub fn get_seconds(&self, name: &str) -> Option<Duration> {
        self.number(name, Unit::Seconds).map(Duration::from_secs)
    }

    /// Returns the value of a setting such as `tcp_keepalives_count`, or `None` for the system default.
    #[must_use]
    pub fn get_count(&self, name: &str) -> Option<u32> {
        self.number(name, Unit::None).and_then(|count| u32::try_from(count).ok())
    }

    /// Returns a duration threshold such as `log_min_duration_statement`, or `None` if it is disabled (negative).
    #[must_use]
    pub fn duration_threshold(&self, name: &str) -> Option<Duration> {
        let ms = number::read(self.get(name), Unit::Millis, true).ok()?;
        (ms >= 0.0).then(|| Duration::from_millis(ms as u64))
    }

    /// Returns a limit in kilobytes, such as `temp_file_limit`, as bytes, or `None` if it is disabled (negative).
    pub(super) fn size_limit(&self, name: &str) -> Option<usize> {
        let kilobytes = number::read(self.get(name), Unit::KiloBytes, true).ok()?;
        (kilobytes >= 0.0).then_some((kilobytes as usize) << 10)
    }

    /// Returns a limit in bytes, such as `log_parameter_max_length`. A negative value means no limit.
    pub(super) fn length_limit(&self, name: &str) -> usize {
        let bytes = number::read(self.get(name), Unit::Bytes, true).unwrap_or(0.0);
        if bytes < 0.0 { usize::MAX } else { bytes as usize }
    }

    /// Returns an upper estimate of the memory that the values take.
    pub(super) fn memory_bytes(&self) -> usize {
        let name = |key: &Key| if let Key::Custom(name) = key { name.len() } else { 0 };
        self.values.iter().map(|(key, value)| 2 * (128 + name(key) + value.len())).sum()
    }

    /// Returns the settings that control input and output formats.
    #[must_use]
    pub fn format_settings(&self) -> FormatSettings {
        let mut settings = FormatSettings::default();
        FormatSettings::SETTINGS.into_iter().for_each(|name| settings.set(name, self.get(name)));
        settings
    }

    /// Returns the schemas in `search_path`.
    pub fn search_path(&self) -> Vec<String> {
        sextant_sql::search_path(self.get("search_path"), self.present_name(self.user_name()))
    }

    /// Calls `report` for each ParameterStatus setting that has changed since it was last reported.
    pub fn report_changed_parameters(&mut self, mut report: impl FnMut(&'static str, &str)) {
        if self.changed.replace(false) == Some(false) {
            return;
        }
        let version = self.reported_version();
        for (at, setting) in TABLE.iter().enumerate().filter(|(_, setting)| setting.is_reported_in(version)) {
            let value = self.value(&Key::Known(at));
            if self.reported.get(&at).map(AsRef::as_ref) != Some(value) {
                report(setting.name, value);
                let value = Cow::Owned(value.to_owned());
                self.reported.insert(at, value);
            }
        }
    }
}

/// Returns the canonical spelling of a setting's name, or `name` itself if it is not built in.
pub(super) fn canonical_name(name: &str) -> &str {
    table::find(name).map_or(name, |at| TABLE[at].name)
}

/// Whether the setting with this canonical name lasts only for a transaction.
fn is_transaction_mode(name: &str) -> bool {
    matches!(name, "transaction_isolation" | "transaction_read_only" | "transaction_deferrable")
}

/// Builds the pg_settings row for a setting.
fn info(setting: &'static Setting, value: &str, reset: &str) -> SettingInfo {
    let (kind, unit, min, max) = match &setting.kind {
        Kind::Bool => ("bool", Unit::None, None, None),
        Kind::Int { min, max, unit } => ("integer", *unit, Some(min.to_string()), Some(max.to_string())),
        Kind::Real { min, max, unit } => {
            ("real", *unit, Some(number::plain(*min)), Some(number::plain(*max)))
        }
        Kind::Word(_) => ("enum", Unit::None, None, None),
        Kind::Text => ("string", Unit::None, None, None),
    };
    let plain = |value: &str| match number::read(value, unit, kind == "integer") {
        Ok(number) if min.is_some() => number::plain(number),
        _ => value.to_owned(),
    };
    let words = match &setting.kind {
        Kind::Word(words) => words.clone(),
        _ => Vec::new(),
    };
    SettingInfo {
        name: setting.name,
        shown: value.to_owned(),
        value: plain(value),
        reset_value: plain(reset),
        default: plain(&setting.default),
        kind,
        unit: Some(unit.name()).filter(|name| !name.is_empty()),
        min,
        max,
        words,
        context: match setting.context {
            Context::Internal => "internal",
            Context::Postmaster => "postmaster",
            Context::Sighup => "sighup",
            Context::Backend => "backend",
            Context::SuperuserBackend => "superuser-backend",
            Context::Superuser => "superuser",
            Context::User => "user",
        },
        category: setting.category,
        about: setting.about,
    }
}
