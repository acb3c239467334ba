//! Session identity: login, SET ROLE and SET SESSION AUTHORIZATION.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{
    BOOTSTRAP_SUPERUSER_OID, CatalogSnapshot, ROLE_PG_READ_ALL_SETTINGS, RoleSettingsKey, search_path,
};
use sextant_parser::ast::RoleName;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::changed_settings::{PATH, routine_search_path};
use crate::{OpenDatabase, SessionContext, SettingSource};

/// The setting that turns triggers, rules and foreign keys off.
pub(super) const REPLICATION_ROLE: &str = "session_replication_role";

/// The settings that only superusers and members of pg_read_all_settings may read, sorted by name.
const HIDDEN_SETTINGS: [&str; 21] = [
    "config_file",
    "data_directory",
    "dynamic_library_path",
    "extension_destdir",
    "external_pid_file",
    "hba_file",
    "ident_file",
    "jit_provider",
    "krb_server_keyfile",
    "log_directory",
    "log_filename",
    "primary_conninfo",
    "session_preload_libraries",
    "shared_preload_libraries",
    "ssl_ciphers",
    "ssl_dh_params_file",
    "ssl_ecdh_curve",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "ssl_passphrase_command",
    "unix_socket_directories",
];

/// The role attributes that authentication needs for a client's user name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginInfo {
    /// The role's OID, or that of the bootstrap superuser if no role has this name.
    pub role: u32,
    /// The user name that the client sent.
    pub name: String,
    /// False if no role has this name. If no authentication rules are configured, such a client becomes a superuser under that
    /// name.
    pub is_role: bool,
    pub superuser: bool,
    /// Whether the role has the LOGIN attribute.
    pub can_login: bool,
    /// The role's CONNECTION LIMIT, or `None` for no limit.
    pub connection_limit: Option<u32>,
    /// The stored password: a SCRAM verifier in PostgreSQL's format, or an `md5` hash.
    pub password: Option<String>,
    /// The password's expiry time, in microseconds since 2000-01-01 UTC.
    pub valid_until: Option<i64>,
    /// The session's initial settings, in the order in which they are applied.
    pub settings: Vec<(String, String)>,
}

/// Looks up the role and initial settings for a connection request. The caller must authenticate the client, and then call
/// [`LoginInfo::check_can_login`].
///
/// # Errors
/// None at present. The result type allows for a catalog that cannot be read.
pub fn lookup_login(db: &OpenDatabase, name: &str, database: &str) -> SqlResult<LoginInfo> {
    let view = db.catalog.view(None);
    let database = view.database_named(database).map_or(view.current_database_oid(), |database| database.oid);
    let role = view.role_named(name);
    let oid = role.map_or(BOOTSTRAP_SUPERUSER_OID, |role| role.oid);
    let places = settings_places(database, oid).into_iter().filter(|(_, of)| *of == 0 || role.is_some());
    let settings = places.flat_map(|place| view.role_settings(place));
    let settings = settings.filter_map(|setting| setting.split_once('='));
    Ok(LoginInfo {
        role: oid,
        name: name.to_owned(),
        is_role: role.is_some(),
        superuser: role.is_none_or(|role| role.superuser),
        can_login: role.is_none_or(|role| role.can_login),
        connection_limit: role.and_then(|role| u32::try_from(role.connection_limit).ok()),
        password: role.and_then(|role| role.password.clone()),
        valid_until: role.and_then(|role| role.valid_until),
        settings: settings.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
    })
}

impl SessionContext {
    /// Switches to a search path in which no user's object can capture a name.
    pub fn use_system_search_path(&mut self) {
        super::changed_settings::set_path_for(self, "pg_catalog, pg_temp", "");
    }

    /// Switches to the search path that a new session of `role` would have.
    pub fn use_login_search_path(&mut self, view: &CatalogSnapshot, role: u32) {
        let settings = settings_places(view.current_database_oid(), role)
            .into_iter()
            .flat_map(|place| view.role_settings(place));
        let stored = settings.filter_map(|setting| setting.strip_prefix("search_path=")).next_back();
        let user = view.role(role).map_or("", |role| &role.name);
        super::changed_settings::set_path_for(self, stored.unwrap_or("\"$user\", public"), user);
    }
}

/// Returns the scopes of a session's initial settings, in increasing precedence: global, per database, per role, and per role in
/// the database.
fn settings_places(database: u32, role: u32) -> [RoleSettingsKey; 4] {
    [(0, 0), (database, 0), (0, role), (database, role)]
}

/// A role that a session can switch to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// The role's OID.
    pub role: u32,
    pub superuser: bool,
}

/// Checks and returns the identity that results from setting `role` or `session_authorization`. Returns `None` for other settings
/// and for the value `none`.
///
/// # Errors
/// 22023 if the role does not exist. 42501 if the session may not switch to it, or if the setting is restricted to superusers.
pub fn resolve_identity(
    db: &OpenDatabase,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    setting: &str,
    value: &str,
) -> SqlResult<Option<Identity>> {
    if !is_identity_setting(setting) && !ctx.is_superuser_only(setting) {
        return Ok(None);
    }
    ctx.identity(&db.catalog.view(txn), setting, value)
}

fn is_identity_setting(setting: &str) -> bool {
    ["role", "session_authorization"].iter().any(|one| setting.eq_ignore_ascii_case(one))
}

impl LoginInfo {
    /// Returns the initial identity of the session.
    #[must_use]
    pub fn identity(&self) -> Identity {
        Identity { role: self.role, superuser: self.superuser }
    }

    /// Returns the scope that gives a new session in the database of `view` its value of a setting.
    #[must_use]
    pub fn setting_source(&self, view: &CatalogSnapshot, name: &str) -> SettingSource {
        use SettingSource::{Database, DatabaseUser, Global, User};
        let places = settings_places(view.current_database_oid(), self.role);
        let is_it = |stored: &String| stored.split_once('=').is_some_and(|(known, _)| known == name);
        let scopes = places.into_iter().zip([Global, Database, User, DatabaseUser]);
        let mut scopes = scopes.filter(|((_, role), _)| *role == 0 || self.is_role);
        // A session that a router has moved keeps settings that may no longer be stored.
        scopes.rfind(|(place, _)| view.role_settings(*place).iter().any(is_it)).map_or(User, |(_, of)| of)
    }

    /// Checks that the role is allowed to log in.
    ///
    /// # Errors
    /// 28000 if the role lacks the LOGIN attribute.
    pub fn check_can_login(&self) -> SqlResult<()> {
        if self.can_login {
            return Ok(());
        }
        let message = format!("role \"{}\" is not permitted to log in", self.name);
        Err(SqlError::new(sqlstate::INVALID_AUTHORIZATION, message))
    }
}

impl SessionContext {
    /// Sets the session's user and roles from a successful login.
    pub fn apply_login(&mut self, login: &LoginInfo) {
        self.update_session_info(|session| {
            session.user.clone_from(&login.name);
            session.is_unlisted = !login.is_role;
            session.login_role = login.role;
            session.session_role = login.role;
            session.role = login.role;
        });
    }

    /// Implements [`resolve_identity`] for a given catalog snapshot.
    fn identity(&self, view: &CatalogSnapshot, setting: &str, name: &str) -> SqlResult<Option<Identity>> {
        self.check_set_privilege(view, setting)?;
        let is_role = setting.eq_ignore_ascii_case("role");
        if is_role && name == "none" || !is_identity_setting(setting) {
            return Ok(None);
        }
        let session = self.session();
        let role = self
            .role_oid_by_name(view, name)
            .map_err(|error| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, error.message.as_str()))?;
        let refused = match is_role {
            true if !view.can_set_role(session.session_role, role) => {
                Some(format!("permission denied to set role \"{name}\""))
            }
            false if role != session.login_role && !view.is_superuser(session.login_role) => {
                Some("permission denied to set session authorization".to_owned())
            }
            _ => None,
        };
        match refused {
            Some(message) => Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)),
            None => Ok(Some(Identity { role, superuser: view.is_superuser(role) })),
        }
    }

    /// Whether only superusers may change a setting.
    pub fn is_superuser_only(&self, setting: &str) -> bool {
        self.settings()
            .map_or(setting.eq_ignore_ascii_case(REPLICATION_ROLE), |all| all.is_superuser_only(setting))
    }

    /// Fails with 42501 if a role without the privilege SET changes or resets a superuser-only setting.
    pub fn check_set_privilege(&self, view: &CatalogSnapshot, setting: &str) -> SqlResult<()> {
        if !self.is_superuser_only(setting)
            || view.has_parameter_privilege(self.role(), setting, sextant_catalog::PrivilegeSet::SET)
        {
            return Ok(());
        }
        let message = format!("permission denied to set parameter \"{}\"", setting.to_ascii_lowercase());
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
    }

    /// Fails with 42501 if code that runs as its owner sets or stores `role` or `session_authorization`. Their values are checked
    /// against the session's user, who may have more privileges than the owner.
    pub fn refuse_identity_change_as_owner(&self, setting: &str) -> SqlResult<()> {
        if !self.session().lends_rights || !is_identity_setting(setting) {
            return Ok(());
        }
        self.refuse_if_restricted(&format!("set parameter \"{setting}\""))?;
        let message = format!("cannot set parameter \"{setting}\" within security-definer function");
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
    }

    /// Fails with 42501 if the current role may not store a value in a routine's SET clause. `None` stands for RESET.
    pub fn check_routine_setting(
        &self,
        view: &CatalogSnapshot,
        setting: &str,
        value: Option<&str>,
    ) -> SqlResult<()> {
        self.refuse_identity_change_as_owner(setting)?;
        self.check_stored_setting_value(view, setting, value)?;
        // As in PostgreSQL, a role that does not exist yet is accepted, and is checked at each call.
        match value.filter(|role| view.role_named(role).is_some()) {
            Some(value) => self.identity(view, setting, value).map(drop),
            None => self.check_set_privilege(view, setting),
        }
    }

    /// Fails with 42501 if the current role may not read a setting.
    pub fn check_show_privilege(&self, view: &CatalogSnapshot, setting: &str) -> SqlResult<()> {
        if !HIDDEN_SETTINGS.iter().any(|hidden| hidden.eq_ignore_ascii_case(setting))
            || view.has_privs_of(self.role(), ROLE_PG_READ_ALL_SETTINGS)
        {
            return Ok(());
        }
        let message =
            format!("must be superuser or have privileges of pg_read_all_settings to examine \"{setting}\"");
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
    }

    /// Returns a setting's current value, including changes that a routine made within this statement.
    pub fn setting(&self, name: &str) -> Option<String> {
        if let Some(value) = self.routine_style(name) {
            return Some(value.to_owned());
        }
        match self.settings() {
            Some(settings) => settings.show(name).ok(),
            None => self.session().settings.get(name).cloned(),
        }
    }

    /// Whether `sextant.postgres_version` is 17.
    #[deprecated(since = "0.5.0", note = "use `reported_version`")]
    pub fn reports_version_17(&self) -> bool {
        self.reported_version() == sextant_values::PostgresVersion::V17
    }

    /// Whether `session_replication_role` is `replica`.
    pub fn has_replica_replication_role(&self) -> bool {
        match self.settings() {
            Some(settings) => settings.has_replica_replication_role(),
            None => self.setting(REPLICATION_ROLE).is_some_and(|role| role == "replica"),
        }
    }

    /// Applies a change of the `role` setting that was made within the current statement.
    pub(crate) fn apply_role_change(&mut self, view: &CatalogSnapshot, name: &str) -> SqlResult<()> {
        if self.session().lends_rights {
            return Ok(());
        }
        // The name may be an earlier value that is restored, and may have passed to another role since.
        let role = match self.settings().and_then(|settings| settings.known_role(name)) {
            Some((role, _)) if view.can_set_role(self.session().session_role, role) => Some(role),
            _ if name.is_empty() => None,
            _ => self.identity(view, "role", name)?.map(|identity| identity.role),
        };
        self.switch_role(view, role.unwrap_or(self.session().session_role));
        Ok(())
    }

    /// Changes the current role within a statement. `"$user"` in the search path then means the new role.
    pub fn switch_role(&mut self, view: &CatalogSnapshot, role: u32) {
        if role == self.role() {
            return;
        }
        let name: Arc<str> = self.role_display_name(view, role).into();
        let written = routine_search_path(self, PATH).map(str::to_owned).or_else(|| self.setting(PATH));
        let path = written.filter(|path| path.contains("$user")).map(|path| search_path(&path, &name));
        self.switched_role_name = Some(name);
        self.update_session_info(|session| {
            session.role = role;
            if let Some(path) = path {
                session.search_path = path;
            }
        });
    }

    /// Returns the name of the current role, for `"$user"` in a search path.
    pub(super) fn current_user_name(&self) -> String {
        let switched = self.switched_role_name.as_deref().map(str::to_owned);
        let set = || self.setting("role").filter(|role| role != "none");
        let present = |name: String| {
            self.settings().and_then(|all| all.known_role(&name)).map_or(name, |known| known.1)
        };
        switched
            .or_else(|| set().or_else(|| self.setting("session_authorization")).map(present))
            .unwrap_or_else(|| self.session().user.clone())
    }

    /// Runs SET within a statement and returns the new value. A role change takes effect immediately. A `value` of `None` means
    /// the default.
    pub fn apply_set(
        &mut self,
        view: &CatalogSnapshot,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<String> {
        let (new, identity) = self.set_known(view, name, value, local)?;
        if is_identity_setting(name) {
            let is_role = name.eq_ignore_ascii_case("role");
            if !is_role {
                self.update_session_info(|session| {
                    session.session_role = identity.map_or(session.login_role, |identity| identity.role);
                });
            }
            let role =
                identity.filter(|_| is_role).map_or(self.session().session_role, |identity| identity.role);
            self.switch_role(view, role);
        }
        Ok(new)
    }

    /// Like `apply_set`, but a role change takes effect only with the next statement.
    pub fn set_for_next_statement(
        &self,
        view: &CatalogSnapshot,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<String> {
        let value = self.resolve_setting_value(view, name, value)?;
        self.set_known(view, name, value.as_deref(), local).map(|(new, _)| new)
    }

    /// Changes a setting. Returns the new value and, for `role` or `session_authorization`, the new identity.
    fn set_known(
        &self,
        view: &CatalogSnapshot,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<(String, Option<Identity>)> {
        self.refuse_identity_change_as_owner(name)?;
        self.check_set_privilege(view, name)?;
        let identity = value.map(|value| self.identity(view, name, value)).transpose()?.flatten();
        if let (Some(settings), Some(value), Some(identity)) = (self.settings(), value, identity) {
            settings.know_role(value, identity);
        }
        let new = match self.settings() {
            Some(settings) => {
                let before = settings.show(name).unwrap_or_default();
                let new = settings.set(name, value, local)?;
                if let Some(message) = crate::transaction_modes::late_mode_change_error(name, &before, &new) {
                    settings.set(name, Some(&before), local)?;
                    return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message));
                }
                new
            }
            None => value.unwrap_or_default().to_owned(),
        };
        self.changed_settings().record_change(name, &new);
        self.apply_seed_setting(name, value);
        Ok((new, identity))
    }

    /// Seeds `random()` if a successful SET has assigned `value` to the setting `seed`.
    pub fn apply_seed_setting(&self, name: &str, value: Option<&str>) {
        if name.eq_ignore_ascii_case("seed")
            && let Some(seed) = value.and_then(|value| value.trim().parse().ok())
        {
            self.set_seed(seed);
        }
    }

    /// Whether `row_security` is on. If it is off, a statement that policies would filter fails instead.
    pub fn row_security_enabled(&self) -> bool {
        self.session().settings.get("row_security").is_none_or(|on| on != "off")
    }

    /// Returns the OID of the current role, whose privileges apply.
    #[must_use]
    pub fn role(&self) -> u32 {
        self.session().role
    }

    /// Returns a role's name as this session sees it. If the client's user name is not a role, the bootstrap superuser appears
    /// under that name.
    pub fn role_name<'a>(&'a self, view: &'a CatalogSnapshot, oid: u32) -> Option<&'a str> {
        let session = self.session();
        if oid == BOOTSTRAP_SUPERUSER_OID && session.is_unlisted && view.role_named(&session.user).is_none() {
            return Some(&session.user);
        }
        view.role(oid).map(|role| role.name.as_str())
    }

    /// Returns a role's name for messages and `pg_get_userbyid`, or `unknown (OID=n)` if the role does not exist.
    pub fn role_display_name<'a>(&'a self, view: &'a CatalogSnapshot, oid: u32) -> Cow<'a, str> {
        let name = self.role_name(view, oid).map(Cow::Borrowed);
        name.unwrap_or_else(|| format!("unknown (OID={oid})").into())
    }

    /// Returns the OID of a role, given its name as this session sees it.
    pub fn role_oid_by_name(&self, view: &CatalogSnapshot, name: &str) -> SqlResult<u32> {
        let session = self.session();
        match view.role_named(name) {
            Some(role) => Ok(role.oid),
            None if session.is_unlisted && session.user == name => Ok(BOOTSTRAP_SUPERUSER_OID),
            None => {
                let message = format!("role \"{name}\" does not exist");
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
            }
        }
    }

    /// Returns the OID of a session's role. Its name may have passed to another role since the login.
    pub fn role_of_session(&self, view: &CatalogSnapshot, session: &crate::SessionState) -> u32 {
        let known = self.sessions().and_then(|sessions| sessions.login_role(session.pid));
        known.or_else(|| Some(view.role_named(&session.user)?.oid)).unwrap_or(BOOTSTRAP_SUPERUSER_OID)
    }

    /// Resolves a role specification such as CURRENT_USER to an OID. PUBLIC is an error.
    pub fn resolve_role(&self, view: &CatalogSnapshot, role: &RoleName) -> SqlResult<u32> {
        match role {
            RoleName::Name(name, _) => self.role_oid_by_name(view, name),
            RoleName::CurrentRole | RoleName::CurrentUser => Ok(self.session().role),
            RoleName::SessionUser => Ok(self.session().session_role),
            RoleName::Public => {
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, "role \"public\" does not exist"))
            }
        }
    }
}
