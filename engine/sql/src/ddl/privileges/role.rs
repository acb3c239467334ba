//! CREATE, ALTER and DROP ROLE, and renaming of roles.

use std::mem::discriminant;

use sextant_catalog::{BOOTSTRAP_SUPERUSER_OID, DependencyTarget, Membership, ObjectAddress, RoleInfo};
use sextant_parser::ast::{AlterRole, CreateRole, DropRole, RoleName, RoleOption};
use sextant_session::Notice;
use sextant_values::password::{SALT_BYTES, Verifier};
use sextant_values::{Datum, PostgresVersion, SqlError, SqlResult, SqlType, decode_text, sqlstate};

use super::owned::refuse_role_in_use;
use crate::ddl::Ddl;

const RESERVED_NAME: &str = "42939";

pub(crate) fn denied(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}

/// Rejects role names that start with `pg_`, which are reserved for the system.
fn refuse_reserved(name: &str, detail: &str) -> SqlResult<()> {
    if name.starts_with("pg_") {
        let message = format!("role name \"{name}\" is reserved");
        return Err(SqlError::new(RESERVED_NAME, message).detail(detail));
    }
    Ok(())
}

/// Rejects an attempt to alter a reserved role.
pub(crate) fn refuse_system_role(role: &RoleName) -> SqlResult<()> {
    match role {
        RoleName::Name(name, _) => refuse_reserved(name, "Cannot alter reserved roles."),
        _ => Ok(()),
    }
}

fn refuse_new_name(name: &str) -> SqlResult<()> {
    refuse_reserved(name, "Role names starting with \"pg_\" are reserved.")
}

/// Rejects an option that is specified more than once.
fn refuse_twice(options: &[RoleOption]) -> SqlResult<()> {
    let told = |one: &&RoleOption| !matches!(one, RoleOption::SystemId(_));
    let mut seen = Vec::with_capacity(options.len());
    for kind in options.iter().filter(told).map(discriminant) {
        if seen.contains(&kind) {
            return Err(SqlError::syntax("conflicting or redundant options"));
        }
        seen.push(kind);
    }
    Ok(())
}

/// Whether a password is empty, or is the verifier of an empty password.
fn is_empty(role: &str, text: &str) -> bool {
    text.is_empty() || Verifier::parse(text).is_some_and(|verifier| verifier.verify_password(role, ""))
}

impl Ddl<'_> {
    /// Whether the current role is a superuser.
    pub(crate) fn is_superuser(&mut self) -> bool {
        self.view().is_superuser(self.ctx.role())
    }

    /// Whether the current role is a superuser or has the CREATEROLE attribute.
    pub(crate) fn has_createrole(&mut self) -> bool {
        let (view, own) = (self.view(), self.ctx.role());
        view.is_superuser(own) || view.role(own).is_some_and(|role| role.create_role)
    }

    /// Whether CREATEROLE covers only the roles that are held WITH ADMIN OPTION, as from version 16 on.
    pub(super) fn limits_createrole(&mut self) -> bool {
        self.view().follows(PostgresVersion::V17)
    }

    /// Fails with 42501 if CREATEROLE is limited, and the current role may not do `verb` to `role`.
    pub(super) fn check_administers(&mut self, role: &RoleInfo, verb: &str) -> SqlResult<()> {
        let is_admin = self.has_createrole() && self.view().has_admin_option(self.ctx.role(), role.oid);
        if !self.limits_createrole() || self.is_superuser() || is_admin && !role.superuser {
            return Ok(());
        }
        Err(denied(format!("permission denied to {verb} role")).detail(match role.superuser {
            true => format!("Only roles with the SUPERUSER attribute may {verb} roles with the SUPERUSER attribute."),
            false => format!(
                "Only roles with the CREATEROLE attribute and the ADMIN option on role \"{}\" may {verb} this role.",
                role.name
            ),
        }))
    }

    /// Returns the first attribute among `options` that the current role lacks, and so cannot pass on. A new role may be denied any.
    fn lacking_attribute(&mut self, options: &[RoleOption], is_new: bool) -> Option<&'static str> {
        let view = self.view();
        let own = view.role(self.ctx.role()).filter(|own| !own.superuser)?;
        options.iter().find_map(|option| {
            let (on, has, name) = match *option {
                RoleOption::Superuser(on) => (on, false, "SUPERUSER"),
                RoleOption::CreateDatabase(on) => (on, own.create_db, "CREATEDB"),
                RoleOption::Replication(on) => (on, own.replication, "REPLICATION"),
                RoleOption::BypassRowSecurity(on) => (on, own.bypass_rls, "BYPASSRLS"),
                _ => return None,
            };
            ((on || !is_new) && !has).then_some(name)
        })
    }

    /// Makes the current role an administrator of a role that it has created, with the options of `createrole_self_grant`.
    async fn grant_to_creator(&mut self, role: u32) -> SqlResult<()> {
        let options = self.ctx.setting("createrole_self_grant").unwrap_or_default().to_ascii_lowercase();
        let has = |option: &str| options.split(',').any(|one| one.trim() == option);
        let plain = Membership::new(role, self.ctx.role(), BOOTSTRAP_SUPERUSER_OID);
        let own = Membership { admin: true, inherit: Some(has("inherit")), may_set: has("set"), ..plain };
        self.db.catalog.grant_membership(self.txn, own).await
    }

    /// Returns the current definition of a role named in a statement, or fails if it does not exist.
    pub(crate) fn require_role(&mut self, role: &RoleName) -> SqlResult<RoleInfo> {
        let view = self.view();
        let oid = self.ctx.resolve_role(&view, role)?;
        let role = view.role(oid).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role with OID {oid} does not exist"))
        })?;
        Ok(RoleInfo::clone(role))
    }

    /// Returns the verifier to store for a password, which may be given as plain text or already as a verifier.
    fn verifier(&mut self, role: &str, text: Option<&str>) -> SqlResult<Option<String>> {
        let Some(text) = text else { return Ok(None) };
        if is_empty(role, text) {
            let message = "empty string is not a valid password, clearing password";
            self.notices.push(Notice::new(message));
            return Ok(None);
        }
        if Verifier::parse(text).is_some() {
            return Ok(Some(text.to_owned()));
        }
        let mut salt = [0; SALT_BYTES];
        getrandom::fill(&mut salt)
            .map_err(|error| SqlError::internal(format!("could not generate random salt: {error}")))?;
        Ok(Some(Verifier::new(text, salt).to_string()))
    }

    /// Applies one option to a role's attributes. Membership options are ignored here.
    fn apply_role_option(&mut self, role: &mut RoleInfo, option: &RoleOption) -> SqlResult<()> {
        match option {
            RoleOption::Superuser(on) => role.superuser = *on,
            RoleOption::CreateDatabase(on) => role.create_db = *on,
            RoleOption::CreateRole(on) => role.create_role = *on,
            RoleOption::Inherit(on) => role.inherit = *on,
            RoleOption::Login(on) => role.can_login = *on,
            RoleOption::Replication(on) => role.replication = *on,
            RoleOption::BypassRowSecurity(on) => role.bypass_rls = *on,
            RoleOption::ConnectionLimit(limit) if *limit < -1 => {
                let message = format!("invalid connection limit: {limit}");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
            RoleOption::ConnectionLimit(limit) => role.connection_limit = *limit,
            RoleOption::Password(text) => role.password = self.verifier(&role.name, text.as_deref())?,
            RoleOption::ValidUntil(text) => {
                let formatting = self.ctx.formatting(self.ctx);
                role.valid_until = match decode_text(text, SqlType::TIMESTAMPTZ, &formatting)? {
                    Datum::TimestampTz(at) => Some(at),
                    _ => None,
                };
            }
            RoleOption::SystemId(_) => {
                self.notices.push(Notice::new("SYSID can no longer be specified"));
            }
            RoleOption::InRole(_)
            | RoleOption::Members(_)
            | RoleOption::Admins(_)
            | RoleOption::RemoveMembers(_) => {}
        }
        Ok(())
    }

    pub(crate) async fn create_role(&mut self, create: &CreateRole) -> SqlResult<()> {
        refuse_twice(&create.options)?;
        let mut new = RoleInfo { can_login: create.user, ..RoleInfo::new(0, &create.name) };
        for option in &create.options {
            self.apply_role_option(&mut new, option)?;
        }
        let is_limited = self.limits_createrole() && !self.is_superuser();
        if is_limited && !self.has_createrole() {
            return Err(denied("permission denied to create role")
                .detail("Only roles with the CREATEROLE attribute may create roles."));
        }
        if let Some(name) = self.lacking_attribute(&create.options, true).filter(|_| is_limited) {
            return Err(denied("permission denied to create role").detail(format!(
                "Only roles with the {name} attribute may create roles with the {name} attribute."
            )));
        }
        let lacking = match &new {
            _ if is_limited || self.is_superuser() => None,
            new if new.superuser => Some("must be superuser to create superusers"),
            new if new.replication => Some("must be superuser to create replication users"),
            new if new.bypass_rls => Some("must be superuser to create bypassrls users"),
            _ if !self.has_createrole() => Some("permission denied to create role"),
            _ => None,
        };
        lacking.map_or(Ok(()), |message| Err(denied(message)))?;
        refuse_new_name(&create.name)?;
        self.refuse_known_role(&create.name)?;
        let new = self.db.catalog.create_role(self.txn, new).await?;
        if is_limited {
            self.grant_to_creator(new.oid).await?;
        }
        for option in &create.options {
            match option {
                RoleOption::InRole(roles) => {
                    for role in roles {
                        let role = self.require_role(role)?;
                        self.add_members(&role, &[new.oid], &[], None).await?;
                    }
                }
                RoleOption::Members(members) => {
                    let members = self.resolve_roles(members)?;
                    self.add_members(&new, &members, &[], None).await?;
                }
                RoleOption::Admins(members) => {
                    let members = self.resolve_roles(members)?;
                    self.add_members(&new, &members, &[("admin", true)], None).await?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn refuse_known_role(&mut self, name: &str) -> SqlResult<()> {
        if self.view().role_named(name).is_some() {
            let message = format!("role \"{name}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(())
    }

    /// Executes ALTER ROLE with options, and ALTER GROUP.
    pub(crate) async fn alter_role(&mut self, alter: &AlterRole) -> SqlResult<()> {
        refuse_system_role(&alter.role)?;
        refuse_twice(&alter.options)?;
        let old = self.require_role(&alter.role)?;
        self.may_alter_role(&old, &alter.options)?;
        let mut new = old.clone();
        for option in &alter.options {
            self.apply_role_option(&mut new, option)?;
        }
        if old.oid == BOOTSTRAP_SUPERUSER_OID && !new.superuser && self.limits_createrole() {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "permission denied to alter role")
                .detail("The bootstrap superuser must have the SUPERUSER attribute."));
        }
        // From version 16 on, the attribute is only the default for later grants.
        if new.inherit != old.inherit && self.limits_createrole() {
            for one in self.view().memberships().filter(|one| one.member == old.oid && one.inherit.is_none())
            {
                self.db
                    .catalog
                    .grant_membership(self.txn, Membership { inherit: Some(old.inherit), ..*one })
                    .await?;
            }
        }
        if new != old {
            self.db.catalog.alter_role(self.txn, new.clone()).await?;
        }
        for option in &alter.options {
            match option {
                RoleOption::Members(members) => {
                    let members = self.resolve_roles(members)?;
                    self.add_members(&new, &members, &[], None).await?;
                }
                RoleOption::RemoveMembers(members) => {
                    let members = self.resolve_roles(members)?;
                    self.remove_members(&new, &members, &[], false).await?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn may_alter_role(&mut self, role: &RoleInfo, options: &[RoleOption]) -> SqlResult<()> {
        if self.is_superuser() {
            return Ok(());
        }
        // Every role may change its own password.
        let is_own_password = role.oid == self.ctx.role()
            && !options.is_empty()
            && options.iter().all(|option| matches!(option, RoleOption::Password(_)));
        let says = |what: fn(&RoleOption) -> bool| options.iter().any(what);
        if self.limits_createrole() {
            if is_own_password
                || says(|option| matches!(option, RoleOption::Members(_) | RoleOption::RemoveMembers(_)))
                    && options.len() == 1
            {
                return Ok(());
            }
            self.check_administers(role, "alter")?;
            return self.lacking_attribute(options, false).map_or(Ok(()), |name| {
                Err(denied("permission denied to alter role")
                    .detail(format!("Only roles with the {name} attribute may change the {name} attribute.")))
            });
        }
        if role.superuser || says(|option| matches!(option, RoleOption::Superuser(_))) {
            let message = "must be superuser to alter superuser roles or change superuser attribute";
            return Err(denied(message));
        }
        if role.replication || says(|option| matches!(option, RoleOption::Replication(_))) {
            let message = "must be superuser to alter replication roles or change replication attribute";
            return Err(denied(message));
        }
        if says(|option| matches!(option, RoleOption::BypassRowSecurity(_))) {
            return Err(denied("must be superuser to change bypassrls attribute"));
        }
        if is_own_password || self.has_createrole() { Ok(()) } else { Err(denied("permission denied")) }
    }

    pub(crate) async fn drop_role(&mut self, drop: &DropRole) -> SqlResult<()> {
        if !self.has_createrole() {
            return Err(denied("permission denied to drop role"));
        }
        for role in &drop.roles {
            let RoleName::Name(name, _) = role else {
                let message = "cannot use special role specifier in DROP ROLE";
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            };
            let view = self.view();
            let Some(role) = view.role_named(name) else {
                let message = format!("role \"{name}\" does not exist");
                self.skip_or_fail(SqlError::new(sqlstate::UNDEFINED_OBJECT, message), drop.if_exists)?;
                continue;
            };
            let session = self.ctx.session();
            let whose = [(session.role, "current"), (session.session_role, "session")];
            if let Some((_, whose)) = whose.iter().find(|(oid, _)| *oid == role.oid) {
                let message = format!("{whose} user cannot be dropped");
                return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));
            }
            self.check_administers(role, "drop")?;
            if role.superuser && !self.is_superuser() {
                return Err(denied("must be superuser to drop superusers"));
            }
            if role.is_system() {
                let message =
                    format!("cannot drop role {name} because it is required by the database system");
                return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message));
            }
            self.lock_to_remove(DependencyTarget::Role(role.oid)).await?;
            refuse_role_in_use(self.db, self.ctx, (&view, self.txn.unbounded_snapshot()), role.oid).await?;
            self.refuse_stored_acl_items(name, "dropped").await?;
            self.db.catalog.drop_role(self.txn, role.oid).await?;
        }
        Ok(())
    }

    pub(crate) async fn rename_role(&mut self, name: &str, to: &str) -> SqlResult<()> {
        let view = self.view();
        let role = view.role_named(name).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"))
        })?;
        let session = self.ctx.session();
        let whose = [(session.session_role, "session"), (session.role, "current")];
        if let Some((_, whose)) = whose.iter().find(|(oid, _)| *oid == role.oid) {
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("{whose} user cannot be renamed"),
            ));
        }
        refuse_new_name(name)?;
        refuse_new_name(to)?;
        self.refuse_known_role(to)?;
        self.check_administers(role, "rename")?;
        if role.superuser && !self.is_superuser() {
            return Err(denied("must be superuser to rename superusers"));
        }
        if !self.has_createrole() {
            return Err(denied("permission denied to rename role"));
        }
        self.refuse_stored_acl_items(name, "renamed").await?;
        let mut new = RoleInfo { name: to.to_owned(), ..RoleInfo::clone(role) };
        // An MD5 hash is salted with the role name, so renaming invalidates it.
        if matches!(new.password.as_deref().and_then(Verifier::parse), Some(Verifier::Md5(_))) {
            new.password = None;
            self.notices.push(Notice::new("MD5 password cleared because of role rename"));
        }
        self.db.catalog.alter_role(self.txn, new).await
    }

    /// Resolves the target of COMMENT ON ROLE and checks permissions.
    pub(crate) fn role_commented(&mut self, name: &str) -> SqlResult<ObjectAddress> {
        let view = self.view();
        let role = self.ctx.role_oid_by_name(&view, name)?;
        if view.is_superuser(role) && !self.is_superuser() {
            return Err(denied("must be superuser"));
        }
        if !self.has_createrole() {
            return Err(denied("must have CREATEROLE privilege"));
        }
        view.role(role).map_or(Ok(()), |role| self.check_administers(role, "comment on"))?;
        Ok(ObjectAddress::Role(role))
    }
}
