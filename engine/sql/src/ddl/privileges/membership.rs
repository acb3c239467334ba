//! GRANT and REVOKE of role membership.

use sextant_catalog::{INVALID_GRANT_OPERATION, Membership, ROLE_PG_DATABASE_OWNER, RoleInfo};
use sextant_parser::ast::{GrantRole, RoleName};
use sextant_query::Notice;
use sextant_values::{SqlError, SqlResult};

use super::role::denied;
use crate::ddl::Ddl;

impl Ddl<'_> {
    pub(crate) fn resolve_roles(&mut self, roles: &[RoleName]) -> SqlResult<Vec<u32>> {
        let view = self.view();
        roles.iter().map(|role| self.ctx.resolve_role(&view, role)).collect()
    }

    pub(crate) async fn grant_role(&mut self, grant: &GrantRole) -> SqlResult<()> {
        let view = self.view();
        let by = grant.granted_by.as_ref().map(|by| self.ctx.resolve_role(&view, by)).transpose()?;
        let members = self.resolve_roles(&grant.roles)?;
        for name in &grant.granted {
            let view = self.view();
            let oid = self.ctx.role_oid_by_name(&view, name)?;
            let Some(role) = view.role(oid) else { continue };
            match grant.grant {
                true => self.add_members(role, &members, grant.admin_option, by).await?,
                false => self.remove_members(role, &members, grant.admin_option).await?,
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
        admin: bool,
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
            if view.membership(role.oid, *member).is_some_and(|known| known.admin || !admin) {
                let message = format!("role \"{shown}\" is already a member of role \"{}\"", role.name);
                self.notices.push(Notice::new(message));
                continue;
            }
            let new = Membership { role: role.oid, member: *member, grantor, admin };
            self.db.catalog.grant_membership(self.txn, new).await?;
        }
        Ok(())
    }

    /// Removes `members` from `role`, or with `admin_only` revokes only their ADMIN OPTION.
    pub(crate) async fn remove_members(
        &mut self,
        role: &RoleInfo,
        members: &[u32],
        admin_only: bool,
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
            match admin_only {
                true => {
                    self.db.catalog.grant_membership(self.txn, Membership { admin: false, ..*known }).await?;
                }
                false => self.db.catalog.revoke_membership(self.txn, role.oid, *member).await?,
            }
        }
        Ok(())
    }
}
