//! GRANT and REVOKE of role membership.

use sextant_catalog::{INVALID_GRANT_OPERATION, Membership, ROLE_PG_DATABASE_OWNER, RoleInfo};
use sextant_parser::ast::{GrantRole, RoleName};
use sextant_session::Notice;
use sextant_values::{SqlError, SqlResult};

use super::role::denied;
use crate::ddl::Ddl;

/// Applies the options `admin`, `inherit` and `set` to a membership.
fn with_options(membership: Membership, options: &[(&str, bool)]) -> Membership {
    options.iter().fold(membership, |membership, &(name, value)| match name {
        "admin" => Membership { admin: value, ..membership },
        "inherit" => Membership { inherit: Some(value), ..membership },
        _ => Membership { may_set: value, ..membership },
    })
}

impl Ddl<'_> {
    pub(crate) fn resolve_roles(&mut self, roles: &[RoleName]) -> SqlResult<Vec<u32>> {
        let view = self.view();
        roles.iter().map(|role| self.ctx.resolve_role(&view, role)).collect()
    }

    pub(crate) async fn grant_role(&mut self, grant: &GrantRole) -> SqlResult<()> {
        let view = self.view();
        let by = grant.granted_by.as_ref().map(|by| self.ctx.resolve_role(&view, by)).transpose()?;
        let members = self.resolve_roles(&grant.roles)?;
        let admin = grant.admin_option.then_some(("admin", grant.grant));
        let options: Vec<(&str, bool)> =
            grant.options.iter().map(|(name, value)| (name.as_str(), *value)).chain(admin).collect();
        for name in &grant.granted {
            let view = self.view();
            let oid = self.ctx.role_oid_by_name(&view, name)?;
            let Some(role) = view.role(oid) else { continue };
            match grant.grant {
                true => self.add_members(role, &members, &options, by).await?,
                false => self.remove_members(role, &members, &options).await?,
            }
        }
        Ok(())
    }

    /// Fails with 42501 unless the current role may grant or revoke membership in `role`.
    fn check_role_admin(&mut self, role: &RoleInfo) -> SqlResult<()> {
        let own = self.ctx.role();
        if self.is_superuser() {
            return Ok(());
        }
        if role.superuser {
            return Err(denied("must be superuser to alter superusers"));
        }
        if self.has_createrole() || self.view().has_admin_option(own, role.oid) {
            return Ok(());
        }
        Err(denied(format!("must have admin option on role \"{}\"", role.name)))
    }

    /// Adds `members` to `role`. `by` is the grantor from GRANTED BY.
    pub(crate) async fn add_members(
        &mut self,
        role: &RoleInfo,
        members: &[u32],
        options: &[(&str, bool)],
        by: Option<u32>,
    ) -> SqlResult<()> {
        if members.is_empty() {
            return Ok(());
        }
        self.check_role_admin(role)?;
        if role.oid == ROLE_PG_DATABASE_OWNER {
            return Err(SqlError::internal(format!("role \"{}\" cannot have explicit members", role.name)));
        }
        let own = self.ctx.role();
        let grantor = by.unwrap_or(own);
        if grantor != own && !self.is_superuser() {
            return Err(denied("must be superuser to set grantor"));
        }
        for member in members {
            let view = self.view();
            let shown = self.ctx.role_display_name(&view, *member);
            if *member == ROLE_PG_DATABASE_OWNER {
                return Err(SqlError::internal(format!("role \"{shown}\" cannot be a member of any role")));
            }
            if view.is_member_ignoring_superuser(role.oid, *member) {
                let message = format!("role \"{}\" is a member of role \"{shown}\"", role.name);
                return Err(SqlError::new(INVALID_GRANT_OPERATION, message));
            }
            let known = view.membership(role.oid, *member).copied();
            let new = with_options(known.unwrap_or(Membership::new(role.oid, *member, grantor)), options);
            if known == Some(new) {
                let message = format!("role \"{shown}\" is already a member of role \"{}\"", role.name);
                self.notices.push(Notice::new(message));
                continue;
            }
            self.db.catalog.grant_membership(self.txn, Membership { grantor, ..new }).await?;
        }
        Ok(())
    }

    /// Removes `members` from `role`, or only changes `options` if there are any.
    pub(crate) async fn remove_members(
        &mut self,
        role: &RoleInfo,
        members: &[u32],
        options: &[(&str, bool)],
    ) -> SqlResult<()> {
        if members.is_empty() {
            return Ok(());
        }
        self.check_role_admin(role)?;
        for member in members {
            let view = self.view();
            let Some(known) = view.membership(role.oid, *member) else {
                let shown = self.ctx.role_display_name(&view, *member);
                let message = format!("role \"{shown}\" is not a member of role \"{}\"", role.name);
                self.notices.push(Notice::warning(message));
                continue;
            };
            match options {
                [] => self.db.catalog.revoke_membership(self.txn, role.oid, *member).await?,
                _ => self.db.catalog.grant_membership(self.txn, with_options(*known, options)).await?,
            }
        }
        Ok(())
    }
}
