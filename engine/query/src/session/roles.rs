//! Who a session is: logging in, and the roles whose rights count.

use std::borrow::Cow;

use sextant_catalog::{CatalogView, SUPERUSER, SettingsPlace};
use sextant_parser::ast::RoleName;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::{OpenDatabase, SessionContext};

/// The setting that turns triggers, rules and foreign keys off.
const REPLICATION_ROLE: &str = "session_replication_role";

/// What is known of a client by the name that it gives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    /// The role's OID; the first superuser's for a name that is no role.
    pub role: u32,
    /// The name that was given.
    pub name: String,
    /// False for a name that is no role. Where no rules say who may come, such a client is a superuser of that name.
    pub is_role: bool,
    /// It has every right.
    pub superuser: bool,
    /// LOGIN.
    pub can_login: bool,
    /// CONNECTION LIMIT; `None` for no limit.
    pub connection_limit: Option<u32>,
    /// What a password is compared with: a SCRAM verifier as PostgreSQL writes it, or an `md5` hash.
    pub password: Option<String>,
    /// Until when the password is good, microseconds since 2000-01-01 UTC.
    pub valid_until: Option<i64>,
    /// Settings that the session begins with, in the order in which they are made.
    pub settings: Vec<(String, String)>,
}

/// Looks up who a client says it is that wants a database. Whether it really is, is for the caller to find out; [`Login::admit`] comes after that.
///
/// # Errors
/// None today; a catalog that cannot be read would be one.
pub fn login(db: &OpenDatabase, name: &str, database: &str) -> SqlResult<Login> {
    let view = db.catalog.view(None);
    let database = view.database_named(database).map_or(view.own_database(), |database| database.oid);
    let role = view.role_named(name);
    let oid = role.map_or(SUPERUSER, |role| role.oid);
    let places = settings_places(database, oid).into_iter().filter(|(_, of)| *of == 0 || role.is_some());
    let settings = places.flat_map(|place| view.role_settings(place));
    let settings = settings.filter_map(|setting| setting.split_once('='));
    Ok(Login {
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

/// Where a session's first settings come from. Later ones win: those for everybody, for the database, for the role, for the role in
/// the database.
fn settings_places(database: u32, role: u32) -> [SettingsPlace; 4] {
    [(0, 0), (database, 0), (0, role), (database, role)]
}

/// A role that a session may go on as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// Its OID.
    pub role: u32,
    /// It has every right.
    pub superuser: bool,
}

/// Who a session becomes when the setting `role` or `session_authorization` gets a value; `None` for other settings, and for `none`.
///
/// # Errors
/// 22023 for a name that is no role, 42501 for a role that the session may not be, or a setting that is for superusers.
pub fn identity(
    db: &OpenDatabase,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    setting: &str,
    value: &str,
) -> SqlResult<Option<Identity>> {
    if !tells_identity(setting) && !is_for_superusers(setting) {
        return Ok(None);
    }
    ctx.identity(&db.catalog.view(txn), setting, value)
}

fn tells_identity(setting: &str) -> bool {
    ["role", "session_authorization"].iter().any(|one| setting.eq_ignore_ascii_case(one))
}

fn is_for_superusers(setting: &str) -> bool {
    setting.eq_ignore_ascii_case(REPLICATION_ROLE)
}

impl Login {
    /// Who its session is.
    #[must_use]
    pub fn identity(&self) -> Identity {
        Identity { role: self.role, superuser: self.superuser }
    }

    /// Whether the role may have sessions at all.
    ///
    /// # Errors
    /// 28000.
    pub fn admit(&self) -> SqlResult<()> {
        if self.can_login {
            return Ok(());
        }
        let message = format!("role \"{}\" is not permitted to log in", self.name);
        Err(SqlError::new(sqlstate::INVALID_AUTHORIZATION, message))
    }
}

impl SessionContext {
    /// Makes it the session of who logged in.
    pub fn belong_to(&mut self, login: &Login) {
        self.change(|session| {
            session.user.clone_from(&login.name);
            session.is_unlisted = !login.is_role;
            session.login_role = login.role;
            session.session_role = login.role;
            session.role = login.role;
        });
    }

    /// See [`identity`].
    fn identity(&self, view: &CatalogView, setting: &str, name: &str) -> SqlResult<Option<Identity>> {
        if !self.begins_with(view, setting, name) {
            self.may_set(view, setting)?;
        }
        let is_role = setting.eq_ignore_ascii_case("role");
        if is_role && name == "none" || !tells_identity(setting) {
            return Ok(None);
        }
        let session = self.session();
        let role = self
            .role_named(view, name)
            .map_err(|error| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, error.message.as_str()))?;
        let refused = match is_role {
            true if !view.is_member(session.session_role, role) => {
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

    /// 42501 for a setting that only superusers may change, of those that change what statements do here.
    pub fn may_set(&self, view: &CatalogView, setting: &str) -> SqlResult<()> {
        if !is_for_superusers(setting) || view.is_superuser(self.role()) {
            return Ok(());
        }
        let message = format!("permission denied to set parameter \"{}\"", setting.to_ascii_lowercase());
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
    }

    /// Whether ALTER ROLE or ALTER DATABASE gave the session this value.
    fn begins_with(&self, view: &CatalogView, setting: &str, value: &str) -> bool {
        let places = settings_places(view.own_database(), self.session().login_role);
        let all = places.into_iter().flat_map(|place| view.role_settings(place));
        let own =
            all.filter_map(|one| one.split_once('=')).rfind(|(name, _)| name.eq_ignore_ascii_case(setting));
        own.is_some_and(|(_, given)| given == value)
    }

    /// A setting as it is now: a routine may have changed it within the statement.
    pub fn setting(&self, name: &str) -> Option<String> {
        match self.settings() {
            Some(settings) => settings.show(name).ok(),
            None => self.session().settings.get(name).cloned(),
        }
    }

    /// Whether `session_replication_role` is `replica`.
    pub fn is_replica(&self) -> bool {
        self.setting(REPLICATION_ROLE).is_some_and(|role| role == "replica")
    }

    /// The setting `role` has got a value within the statement.
    pub(crate) fn take_role(&mut self, view: &CatalogView, name: &str) -> SqlResult<()> {
        if self.session().lends_rights {
            return Ok(());
        }
        let identity = if name.is_empty() { None } else { self.identity(view, "role", name)? };
        self.change(|session| session.role = identity.map_or(session.session_role, |identity| identity.role));
        Ok(())
    }

    /// SET within a statement: the new value. Who the session is changes at once. `None` is the setting's default.
    pub fn set(
        &mut self,
        view: &CatalogView,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<String> {
        let (new, identity) = self.set_known(view, name, value, local)?;
        if tells_identity(name) {
            let is_role = name.eq_ignore_ascii_case("role");
            self.change(|session| {
                if !is_role {
                    session.session_role = identity.map_or(session.login_role, |identity| identity.role);
                }
                session.role =
                    identity.filter(|_| is_role).map_or(session.session_role, |identity| identity.role);
            });
        }
        Ok(new)
    }

    /// The same of what counts from the next statement on.
    pub(crate) fn set_for_later(
        &self,
        view: &CatalogView,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<String> {
        self.set_known(view, name, value, local).map(|(new, _)| new)
    }

    /// The new value, and whom it names if it says who the session is.
    fn set_known(
        &self,
        view: &CatalogView,
        name: &str,
        value: Option<&str>,
        local: bool,
    ) -> SqlResult<(String, Option<Identity>)> {
        if self.session().lends_rights && tells_identity(name) {
            let message = format!("cannot set parameter \"{name}\" within security-definer function");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        let identity = value.map(|value| self.identity(view, name, value)).transpose()?.flatten();
        if let (Some(settings), Some(value), Some(identity)) = (self.settings(), value, identity) {
            settings.know_role(value, identity);
        }
        if let Some(undone) = &self.undone_settings {
            undone.note(self, name, local);
        }
        let new = match self.settings() {
            Some(settings) => {
                let before = settings.show(name).unwrap_or_default();
                let new = settings.set(name, value, local)?;
                if let Some(message) = crate::session::transaction_modes::too_late(name, &before, &new) {
                    settings.set(name, Some(&before), local)?;
                    return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message));
                }
                new
            }
            None => value.unwrap_or_default().to_owned(),
        };
        self.changed_settings().note(name, &new);
        Ok((new, identity))
    }

    /// `row_security`: policies may choose the rows of tables; else a statement of which they would is an error.
    pub fn is_secured(&self) -> bool {
        self.session().settings.get("row_security").is_none_or(|on| on != "off")
    }

    /// The role whose rights count, by OID.
    #[must_use]
    pub fn role(&self) -> u32 {
        self.session().role
    }

    /// A role's name as this session sees it: the first superuser is called as who came by a name that is no role.
    pub(crate) fn role_name<'a>(&'a self, view: &'a CatalogView, oid: u32) -> Option<&'a str> {
        let session = self.session();
        if oid == SUPERUSER && session.is_unlisted && view.role_named(&session.user).is_none() {
            return Some(&session.user);
        }
        view.role(oid).map(|role| role.name.as_str())
    }

    /// The same for messages and `pg_get_userbyid`, which say something of those that are gone, too.
    pub fn role_shown<'a>(&'a self, view: &'a CatalogView, oid: u32) -> Cow<'a, str> {
        let name = self.role_name(view, oid).map(Cow::Borrowed);
        name.unwrap_or_else(|| format!("unknown (OID={oid})").into())
    }

    /// The OID of a role by the name that it has in this session.
    pub fn role_named(&self, view: &CatalogView, name: &str) -> SqlResult<u32> {
        let session = self.session();
        match view.role_named(name) {
            Some(role) => Ok(role.oid),
            None if session.is_unlisted && session.user == name => Ok(SUPERUSER),
            None => {
                let message = format!("role \"{name}\" does not exist");
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
            }
        }
    }

    /// The OID of a role as statements name it; PUBLIC is none.
    pub fn role_meant(&self, view: &CatalogView, role: &RoleName) -> SqlResult<u32> {
        match role {
            RoleName::Name(name, _) => self.role_named(view, name),
            RoleName::CurrentRole | RoleName::CurrentUser => Ok(self.session().role),
            RoleName::SessionUser => Ok(self.session().session_role),
            RoleName::Public => {
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, "role \"public\" does not exist"))
            }
        }
    }
}
