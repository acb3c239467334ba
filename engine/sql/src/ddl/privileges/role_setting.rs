//! ALTER ROLE and ALTER DATABASE with SET and RESET, which define the initial settings of new sessions.

use sextant_catalog::{ObjectAddress, RoleSettingsKey};
use sextant_parser::ast::{AlterRoleSet, SetValue, SetVariable};
use sextant_session::SessionSettings;
use sextant_session::database::sessions::undefined_database;
use sextant_session::parse::setting_value;
use sextant_values::SqlResult;

use super::role::{denied, refuse_system_role};
use crate::ddl::Ddl;

fn setting_denied(name: &str) -> sextant_values::SqlError {
    denied(format!("permission denied to set parameter \"{name}\""))
}

impl Ddl<'_> {
    /// Returns the OID of the database with this name.
    pub(crate) fn database_named(&mut self, name: &str) -> SqlResult<u32> {
        let view = self.view();
        let is_only = !view.has_database_list() && self.db.name().is_some_and(|own| *own == *name);
        let found = if is_only {
            Some(view.current_database_oid())
        } else {
            self.ctx.database_oid_by_name(&view, name)
        };
        found.ok_or_else(|| undefined_database(name))
    }

    pub(crate) async fn alter_role_set(&mut self, alter: &AlterRoleSet) -> SqlResult<()> {
        let role = match &alter.role {
            Some(role) => {
                refuse_system_role(role)?;
                let role = self.require_role(role)?;
                if role.oid != self.ctx.role() {
                    self.check_administers(&role, "alter")?;
                }
                if role.superuser && !self.is_superuser() {
                    return Err(denied("must be superuser to alter superusers"));
                }
                if role.oid != self.ctx.role() && !self.has_createrole() {
                    return Err(denied("permission denied"));
                }
                role.oid
            }
            None => 0,
        };
        let database = match &alter.database {
            Some(name) => Some(self.database_named(name)?),
            None => None,
        };
        match database {
            Some(database) if role == 0 => self.must_own(ObjectAddress::Database(database))?,
            None if role == 0 && !self.is_superuser() => {
                return Err(denied("must be superuser to alter settings globally"));
            }
            _ => {}
        }
        self.change_settings((database.unwrap_or(0), role), alter.variable.as_ref()).await
    }

    /// Whether a name is that of an application's own setting. Policies may rely on one that is stored for a role, so only
    /// superusers can change it there.
    fn is_custom_setting(&self, name: &str) -> bool {
        let is_listed =
            |all: &dyn SessionSettings| all.all().iter().any(|one| one.name.eq_ignore_ascii_case(name));
        name.contains('.') && !self.ctx.settings().is_some_and(is_listed)
    }

    fn may_set(&mut self, name: &str) -> bool {
        let view = self.db.catalog.view(Some(self.txn));
        view.has_parameter_privilege(self.ctx.role(), name, sextant_catalog::PrivilegeSet::SET)
    }

    /// Fails with 42501 if a role without the privilege SET stores an application's own setting for a role, database or routine.
    pub(crate) fn check_custom_setting(&mut self, name: &str) -> SqlResult<()> {
        match self.is_custom_setting(name) && !self.may_set(name) {
            true => Err(setting_denied(name)),
            false => Ok(()),
        }
    }

    /// Sets or resets one setting for a combination of database and role. Resets all of its settings if `to` is `None`.
    pub(crate) async fn change_settings(
        &mut self,
        place: RoleSettingsKey,
        to: Option<&SetVariable>,
    ) -> SqlResult<()> {
        let mut all = self.view().role_settings(place).to_vec();
        match to {
            None if self.is_superuser() => all.clear(),
            // As in PostgreSQL, RESET ALL keeps what the role could not set.
            None => all.retain(|one| {
                one.split_once('=').is_some_and(|(name, _)| {
                    (self.ctx.is_superuser_only(name) || self.is_custom_setting(name)) && !self.may_set(name)
                })
            }),
            Some(SetVariable { name, value, .. }) => {
                self.ctx.check_set_privilege(&self.db.catalog.view(Some(self.txn)), name)?;
                self.check_custom_setting(name)?;
                self.ctx.refuse_identity_change_as_owner(name)?;
                let settings = self.ctx.settings();
                // A stored point in time would silently show past data to other roles, and to their dumps.
                let is_for_others = name.eq_ignore_ascii_case("sextant.as_of") && place.1 != self.ctx.role();
                if is_for_others && !self.is_superuser() {
                    return Err(setting_denied(name));
                }
                let value = match (value, settings) {
                    (SetValue::Current, Some(settings)) => {
                        self.ctx.check_show_privilege(&self.db.catalog.view(Some(self.txn)), name)?;
                        Some(settings.show(name)?)
                    }
                    (value, _) => setting_value(name, value)?,
                };
                self.ctx.check_stored_setting_value(
                    &self.db.catalog.view(Some(self.txn)),
                    name,
                    value.as_deref(),
                )?;
                let name = match settings {
                    Some(settings) => settings.check(name, value.as_deref())?,
                    None => name.clone(),
                };
                let is_it = |one: &String| {
                    one.split_once('=').is_some_and(|(known, _)| known.eq_ignore_ascii_case(&name))
                };
                match (all.iter().position(is_it), value) {
                    (Some(n), Some(value)) => all[n] = format!("{name}={value}"),
                    (None, Some(value)) => all.push(format!("{name}={value}")),
                    (Some(n), None) => _ = all.remove(n),
                    (None, None) => {}
                }
            }
        }
        self.db.catalog.set_role_settings(self.txn, place, all).await
    }
}
