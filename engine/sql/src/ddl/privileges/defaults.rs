//! ALTER DEFAULT PRIVILEGES, which sets the privileges on objects that a role creates in the future.

use sextant_catalog::{Acl, AclChange, AclObjectKind, INVALID_GRANT_OPERATION, PrivilegeSet};
use sextant_parser::ast::{AlterDefaultPrivileges, GrantTarget, ObjectKind};
use sextant_values::{SqlError, SqlResult};

use super::grant::parse_privilege;
use crate::ddl::{Ddl, undefined_schema};

impl Ddl<'_> {
    pub(crate) async fn alter_default_privileges(&mut self, alter: &AlterDefaultPrivileges) -> SqlResult<()> {
        let grant = &alter.grant;
        let GrantTarget::Later(kind) = &grant.on else {
            return Err(SqlError::internal(
                "ALTER DEFAULT PRIVILEGES expected an object kind, not named objects",
            ));
        };
        let (kind, word) = match kind {
            ObjectKind::Table => (AclObjectKind::Table, "relation"),
            ObjectKind::Sequence => (AclObjectKind::Sequence, "sequence"),
            ObjectKind::Type => (AclObjectKind::Type, "type"),
            ObjectKind::Schema => (AclObjectKind::Schema, "schema"),
            _ => (AclObjectKind::Routine, "function"),
        };
        let to = self.grantees(&grant.roles)?;
        let mut privileges =
            if grant.privileges.is_empty() { self.meaning_of_all(grant, kind) } else { PrivilegeSet::NONE };
        for privilege in &grant.privileges {
            if !privilege.columns.is_empty() {
                let message = "default privileges cannot be set for columns";
                return Err(SqlError::new(INVALID_GRANT_OPERATION, message));
            }
            privileges = privileges | parse_privilege(&privilege.name, kind.known_privileges(), word)?;
        }
        self.allow_maintain(grant, privileges).await?;
        let mut owners = vec![self.ctx.role()];
        if !alter.roles.is_empty() {
            owners = self.resolve_roles(&alter.roles)?;
        }
        let view = self.view();
        let mut schemas = Vec::new();
        for schema in &alter.schemas {
            if kind == AclObjectKind::Schema {
                let message = "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS";
                return Err(SqlError::new(INVALID_GRANT_OPERATION, message));
            }
            schemas.push(
                view.namespace(self.ctx.resolve_schema_alias(schema))
                    .ok_or_else(|| undefined_schema(schema))?,
            );
        }
        if schemas.is_empty() {
            schemas.push(0);
        }
        for owner in owners {
            self.must_be_member(owner)?;
            for schema in &schemas {
                let place = (owner, *schema, kind);
                // Per-schema defaults are added to the global ones, so they start empty.
                let usual = if *schema == 0 { Acl::default_for(kind, owner) } else { Acl::default() };
                let before = view.default_acl(place).map_or_else(|| usual.clone(), |acl| Acl::clone(acl));
                let (option, cascade) = (grant.grant_option, grant.cascade);
                let what = AclChange {
                    is_grant: grant.grant,
                    has_grant_option: option,
                    cascade,
                    grantees: &to,
                    privileges,
                    grantor: owner,
                };
                let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
                let after = before.with_change(&what, owner, &inherits)?.sorted();
                let after = Some(after).filter(|after| *after != usual.clone().sorted());
                self.db.catalog.set_default_acl(self.txn, place, after).await?;
            }
        }
        Ok(())
    }
}
