//! GRANT and REVOKE of role membership.

use sextant_catalog::{
    BOOTSTRAP_SUPERUSER_OID, INVALID_GRANT_OPERATION, Membership, ROLE_PG_DATABASE_OWNER, RoleInfo,
};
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
                false => self.remove_members(role, &members, &options, grant.cascade).await?,
            }
        }
        Ok(())
    }

    /// Fails with 42501 unless the current role may grant or revoke membership in `role`.
    fn check_role_admin(&mut self, role: &RoleInfo, verb: &str) -> SqlResult<()> {
        let own = self.ctx.role();
        if self.is_superuser() {
            return Ok(());
        }
        if self.limits_createrole() && (role.superuser || !self.view().has_admin_option(own, role.oid)) {
            let needed = match role.superuser {
                true => "the SUPERUSER attribute".to_owned(),
                false => format!("the ADMIN option on role \"{}\"", role.name),
            };
            return Err(denied(format!("permission denied to {verb} role \"{}\"", role.name))
                .detail(format!("Only roles with {needed} may {verb} this role.")));
        }
        if role.superuser {
            return Err(denied("must be superuser to alter superusers"));
        }
        if self.has_createrole() || self.view().has_admin_option(own, role.oid) {
            return Ok(());
        }
        Err(denied(format!("must have admin option on role \"{}\"", role.name)))
    }

    /// Whether a membership has an ADMIN option from the bootstrap superuser, as a role's creator gets it, and `grantor` is not a
    /// superuser. PostgreSQL would keep that grant beside the one of `grantor`. Here one membership stands for both.
    fn is_grant_to_creator(&mut self, membership: &Membership, grantor: u32) -> bool {
        membership.admin
            && membership.grantor == BOOTSTRAP_SUPERUSER_OID
            && self.limits_createrole()
            && !self.view().is_superuser(grantor)
    }

    /// Revokes the memberships that a member has granted with the ADMIN option which it loses, or fails with 2BP01 without `cascade`.
    /// Version 15 leaves them.
    async fn revoke_dependent_grants(&mut self, lost: &Membership, cascade: bool) -> SqlResult<()> {
        let (view, mut grantors) = (self.view(), vec![lost.member]);
        let mut revoked = vec![lost.member];
        while let Some(grantor) =
            grantors.pop().filter(|_| view.follows(sextant_values::PostgresVersion::V17))
        {
            let granted = view
                .memberships()
                .filter(|own| own.role == lost.role && own.grantor == grantor && !view.is_superuser(grantor));
            for member in granted.map(|own| own.member).collect::<Vec<_>>() {
                if revoked.contains(&member) {
                    continue;
                }
                if !cascade {
                    return Err(SqlError::new("2BP01", "dependent privileges exist")
                        .hint("Use CASCADE to revoke them too."));
                }
                self.db.catalog.revoke_membership(self.txn, lost.role, member).await?;
                revoked.push(member);
                grantors.push(member);
            }
        }
        Ok(())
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
        self.check_role_admin(role, "grant")?;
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
            let fresh = Membership::new(role.oid, *member, grantor);
            // The creator of a role keeps its ADMIN option, and gains the usual options with a grant.
            let of_creator = known.filter(|known| {
                self.is_grant_to_creator(known, grantor) && known.inherit == Some(false) && !known.may_set
            });
            let base =
                of_creator.map(|known| Membership { admin: true, grantor: known.grantor, ..fresh }).or(known);
            let new = with_options(base.unwrap_or(fresh), options);
            let grantor = base
                .filter(|base| self.is_grant_to_creator(base, grantor))
                .map_or(grantor, |base| base.grantor);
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
        cascade: bool,
    ) -> SqlResult<()> {
        if members.is_empty() {
            return Ok(());
        }
        self.check_role_admin(role, "revoke")?;
        for member in members {
            let view = self.view();
            let Some(known) = view.membership(role.oid, *member) else {
                let shown = self.ctx.role_display_name(&view, *member);
                let message = format!("role \"{shown}\" is not a member of role \"{}\"", role.name);
                self.notices.push(Notice::warning(message));
                continue;
            };
            let loses_admin = known.admin && (options.is_empty() || options.contains(&("admin", false)));
            let is_of_creator = self.is_grant_to_creator(known, self.ctx.role());
            if loses_admin && !is_of_creator {
                self.revoke_dependent_grants(known, cascade).await?;
            }
            match options {
                [_, ..] if loses_admin && is_of_creator => {
                    let message = format!(
                        "only a superuser can revoke the ADMIN option that the creator of role \"{}\" has",
                        role.name
                    );
                    self.notices.push(Notice::warning(message));
                }
                [] if is_of_creator => {
                    let only_admin = Membership { inherit: Some(false), may_set: false, ..*known };
                    self.db.catalog.grant_membership(self.txn, only_admin).await?;
                }
                [] => self.db.catalog.revoke_membership(self.txn, role.oid, *member).await?,
                _ => self.db.catalog.grant_membership(self.txn, with_options(*known, options)).await?,
            }
        }
        Ok(())
    }
}
