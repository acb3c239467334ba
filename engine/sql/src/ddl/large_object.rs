//! ALTER, GRANT ON and COMMENT ON LARGE OBJECT.

use sextant_catalog::{Acl, AclChange, AclObjectKind, ObjectAddress, PUBLIC_GRANTEE};
use sextant_executor::large_objects;
use sextant_executor::large_objects::LargeObjectMetadata;
use sextant_parser::ast::{Grant, ObjectReference, SetOwner};
use sextant_values::{SqlError, SqlResult};

use super::Ddl;
use super::privileges::grant::RequestedPrivileges;

impl Ddl<'_> {
    /// Locks a large object, so that its owner and privileges stay as they are returned.
    async fn large_object(&mut self, object: &ObjectReference) -> SqlResult<LargeObjectMetadata> {
        let ObjectReference::LargeObject(oid) = object else {
            return Err(SqlError::internal("expected a large object OID"));
        };
        large_objects::lock_metadata(&self.view(), self.txn, *oid).await
    }

    pub(super) async fn alter_large_object_owner(&mut self, set: &SetOwner) -> SqlResult<()> {
        let object = self.large_object(&set.object).await?;
        let view = self.view();
        large_objects::check_owner(&view, self.ctx, &object)?;
        let owner = self.role(&set.owner)?;
        self.check_new_owner(owner, None)?;
        self.store_large_object_owner(object, owner).await
    }

    pub(super) async fn store_large_object_owner(
        &mut self,
        object: LargeObjectMetadata,
        owner: u32,
    ) -> SqlResult<()> {
        self.db.catalog.pin_role(self.txn, owner).await?;
        let acl = object.acl.as_ref().map(|acl| acl.with_new_owner(object.owner_oid, owner));
        large_objects::put_metadata(
            &self.view(),
            self.txn,
            &LargeObjectMetadata { owner_oid: owner, acl, ..object },
        )
        .await
    }

    /// Executes GRANT or REVOKE on large objects.
    pub(super) async fn grant_on_large_objects(
        &mut self,
        grant: &Grant,
        objects: &[ObjectReference],
        to: &[u32],
    ) -> SqlResult<()> {
        let wanted = RequestedPrivileges::of_large_objects(&grant.privileges)?;
        for role in to.iter().filter(|role| **role != PUBLIC_GRANTEE) {
            self.db.catalog.pin_role(self.txn, *role).await?;
        }
        for object in objects {
            let object = self.large_object(object).await?;
            let view = self.view();
            let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
            let acl = object.effective_acl();
            let roles = view.roles().map(|role| role.oid);
            let whose = (self.ctx.role(), object.owner_oid);
            let (by, may) = acl.select_best_grantor(whose, wanted, roles, &inherits);
            if may.is_empty() {
                large_objects::check_owner(&view, self.ctx, &object)?;
            }
            let Grant { grant, grant_option: option, cascade, .. } = *grant;
            let what = AclChange {
                is_grant: grant,
                has_grant_option: option,
                cascade,
                grantees: to,
                privileges: wanted & may,
                grantor: by,
            };
            let after = acl.with_change(&what, object.owner_oid, &inherits)?;
            let usual = after == Acl::default_for(AclObjectKind::LargeObject, object.owner_oid)
                && object.acl.is_none();
            if !usual {
                large_objects::put_metadata(
                    &view,
                    self.txn,
                    &LargeObjectMetadata { acl: Some(after), ..object },
                )
                .await?;
            }
        }
        Ok(())
    }

    /// Resolves the target of COMMENT ON LARGE OBJECT and checks ownership.
    pub(super) async fn large_object_commented(
        &mut self,
        object: &ObjectReference,
    ) -> SqlResult<ObjectAddress> {
        let object = self.large_object(object).await?;
        large_objects::check_owner(&self.view(), self.ctx, &object)?;
        self.db.catalog.enable_large_objects().await?;
        Ok(ObjectAddress::LargeObject(object.oid))
    }
}
