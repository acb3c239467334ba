//! GRANT and REVOKE on settings.

use sextant_catalog::{AclChange, BOOTSTRAP_SUPERUSER_OID as OWNER, INVALID_GRANT_OPERATION, PrivilegeSet};
use sextant_parser::ast::{Grant, ObjectReference};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::grant::parse_privilege;
use super::role::denied;
use crate::ddl::Ddl;

const ALL: PrivilegeSet = PrivilegeSet::PARAMETER_PRIVILEGES;

impl Ddl<'_> {
    pub(super) async fn grant_on_parameters(
        &mut self,
        grant: &Grant,
        settings: &[ObjectReference],
    ) -> SqlResult<()> {
        let is_all = grant.privileges.is_empty();
        let mut wanted = if is_all { ALL } else { PrivilegeSet::NONE };
        for privilege in &grant.privileges {
            if !privilege.columns.is_empty() {
                return Err(SqlError::new(
                    INVALID_GRANT_OPERATION,
                    "column privileges are only valid for relations",
                ));
            }
            wanted = wanted | parse_privilege(&privilege.name, ALL, "parameter")?;
        }
        let (grantees, role) = (self.grantees(&grant.roles)?, self.ctx.role());
        for setting in settings {
            let ObjectReference::Name(name) = setting else { continue };
            let name = name.parts.join(".").to_ascii_lowercase();
            if !self.is_parameter_name(&name) {
                if grant.grant {
                    return Err(SqlError::new(
                        sqlstate::INVALID_NAME,
                        format!("invalid parameter name \"{name}\""),
                    ));
                }
                continue;
            }
            let mut given = PrivilegeSet::NONE;
            let changed = self.db.catalog.change_parameter_acl(self.txn, &name, |view, acl| {
                let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
                let roles = view.roles().map(|role| role.oid);
                let (grantor, privileges) = acl.select_best_grantor((role, OWNER), wanted, roles, &inherits);
                if privileges.is_empty() && acl.privileges_of(role, &inherits).is_empty() {
                    return Err(denied(format!("permission denied for parameter {name}")));
                }
                given = privileges;
                let (is_grant, has_grant_option, cascade) = (grant.grant, grant.grant_option, grant.cascade);
                let change = AclChange {
                    is_grant,
                    has_grant_option,
                    cascade,
                    grantees: &grantees,
                    privileges,
                    grantor,
                };
                acl.with_change(&change, OWNER, &inherits)
            });
            changed.await?;
            self.warn_if_incomplete(grant, (wanted, given), is_all, &format!("\"{name}\""));
        }
        Ok(())
    }

    /// Whether a name is that of a built-in setting, or could be that of an application's own.
    fn is_parameter_name(&self, name: &str) -> bool {
        let checked = self.ctx.settings().map(|settings| settings.check(name, None));
        !matches!(checked, Some(Err(error)) if [sqlstate::UNDEFINED_OBJECT, sqlstate::INVALID_NAME].contains(&error.sqlstate))
    }

    /// Revokes from a role the privileges on settings that the current role granted or could have granted.
    pub(super) async fn revoke_parameters_from_role(&mut self, role: u32) -> SqlResult<()> {
        let (view, current) = (self.view(), self.ctx.role());
        let held = view.parameter_acls().filter(|(_, acl)| acl.mentions_role(role));
        for name in held.map(|(name, _)| name).collect::<Vec<_>>() {
            let changed = self.db.catalog.change_parameter_acl(self.txn, name, |view, acl| {
                let is_revocable = |grantor| view.has_privs_of(current, grantor);
                acl.without_grants_to(role, &is_revocable, OWNER, &|role, of| {
                    view.inherits_privileges(role, of)
                })
            });
            changed.await?;
        }
        Ok(())
    }
}
