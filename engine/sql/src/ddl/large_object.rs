//! ALTER, GRANT ON and COMMENT ON LARGE OBJECT.

use sextant_catalog::{Acl, Commented, Granting, Kind};
use sextant_executor::large_objects;
use sextant_executor::large_objects::Object;
use sextant_parser::ast::{Grant, ObjectReference, SetOwner};
use sextant_values::{SqlError, SqlResult};

use super::Ddl;
use super::privileges::grant::Wanted;

impl Ddl<'_> {
    async fn large_object(&mut self, object: &ObjectReference) -> SqlResult<Object> {
        let ObjectReference::LargeObject(oid) = object else {
            return Err(SqlError::internal("a large object without a number"));
        };
        let (view, newest) = (self.view(), self.txn.newest());
        large_objects::find(&view, &newest, *oid).await
    }

    pub(super) async fn give_large_object(&mut self, set: &SetOwner) -> SqlResult<()> {
        let object = self.large_object(&set.object).await?;
        let view = self.view();
        large_objects::refuse_owner(&view, self.ctx, &object)?;
        let owner = self.role(&set.owner)?;
        self.may_give_to(owner, None)?;
        self.put_owner(object, owner).await
    }

    pub(super) async fn put_owner(&mut self, object: Object, owner: u32) -> SqlResult<()> {
        let acl = object.acl.as_ref().map(|acl| acl.of_new_owner(object.owner, owner));
        large_objects::put(&self.view(), self.txn, &Object { owner, acl, ..object }).await
    }

    /// Executes GRANT or REVOKE on large objects.
    pub(super) async fn grant_on_large_objects(
        &mut self,
        grant: &Grant,
        objects: &[ObjectReference],
        to: &[u32],
    ) -> SqlResult<()> {
        let wanted = Wanted::of_large_objects(&grant.privileges)?;
        for object in objects {
            let object = self.large_object(object).await?;
            let view = self.view();
            let inherits = |role: u32, of: u32| view.inherits(role, of);
            let acl = object.whole_acl();
            let roles = view.roles().map(|role| role.oid);
            let whose = (self.ctx.role(), object.owner);
            let (by, may) = acl.grantor(whose, wanted, roles, &inherits);
            if may.is_empty() {
                large_objects::refuse_owner(&view, self.ctx, &object)?;
            }
            let Grant { grant, grant_option: option, cascade, .. } = *grant;
            let what = Granting { grant, option, cascade, to, rights: wanted & may, by };
            let after = acl.after(&what, object.owner, &inherits)?;
            let usual = after == Acl::usual(Kind::LargeObject, object.owner) && object.acl.is_none();
            if !usual {
                large_objects::put(&view, self.txn, &Object { acl: Some(after), ..object }).await?;
            }
        }
        Ok(())
    }

    /// Resolves the target of COMMENT ON LARGE OBJECT and checks ownership.
    pub(super) async fn large_object_commented(&mut self, object: &ObjectReference) -> SqlResult<Commented> {
        let object = self.large_object(object).await?;
        large_objects::refuse_owner(&self.view(), self.ctx, &object)?;
        self.db.catalog.allow_large_objects().await?;
        Ok(Commented::LargeObject(object.oid))
    }
}
