//! Ownership and privileges of large objects.

use std::sync::Arc;

use sextant_catalog::{
    Acl, AclObjectKind, CatalogSnapshot, PrivilegeSet, TableInfo, large_object_tables, relation,
};
use sextant_session::SessionContext;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::missing;

/// The metadata of a large object.
#[derive(Debug, Clone)]
pub struct LargeObjectMetadata {
    pub oid: u32,
    pub owner_oid: u32,
    /// The granted privileges, or `None` if the defaults apply.
    pub acl: Option<Acl>,
    /// The id of the metadata row, if the object was looked up by OID.
    pub row_id: Option<RowId>,
}

impl LargeObjectMetadata {
    pub(super) fn new(oid: u32, owner: u32) -> LargeObjectMetadata {
        LargeObjectMetadata { oid, owner_oid: owner, acl: None, row_id: None }
    }

    fn read(row: RowId, values: &[Datum]) -> SqlResult<LargeObjectMetadata> {
        let [Datum::Oid(oid), Datum::Oid(owner), acl] = values else {
            return Err(SqlError::corrupt("the metadata of a large object has no valid owner"));
        };
        let damaged =
            || SqlError::corrupt(format!("the stored privileges of large object {oid} are corrupt"));
        let acl = acl.as_str().map(|text| Acl::from_stored(text).ok_or_else(damaged)).transpose()?;
        Ok(LargeObjectMetadata { oid: *oid, owner_oid: *owner, acl, row_id: Some(row) })
    }

    fn values(&self) -> [Datum; 3] {
        let acl = self.acl.as_ref().map_or(Datum::Null, |acl| Datum::text(acl.to_stored()));
        [Datum::Oid(self.oid), Datum::Oid(self.owner_oid), acl]
    }

    /// Returns the effective ACL, which is the default ACL if none is stored.
    pub fn effective_acl(&self) -> Acl {
        self.acl.clone().unwrap_or_else(|| Acl::default_for(AclObjectKind::LargeObject, self.owner_oid))
    }

    /// Fails with 42501 unless the session's role has the given privilege on the object.
    pub(super) fn check_privilege(
        &self,
        view: &CatalogSnapshot,
        ctx: &SessionContext,
        right: PrivilegeSet,
    ) -> SqlResult<()> {
        let held =
            self.effective_acl().privileges_of(ctx.role(), &|role, of| view.inherits_privileges(role, of));
        // The present privileges of a large object are not known in a past version of the database.
        match held.contains(right) && !view.is_past() || view.is_superuser(ctx.role()) {
            true => Ok(()),
            false => Err(denied(format!("permission denied for large object {}", self.oid))),
        }
    }
}

fn denied(message: String) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}

/// Fails with 42501 unless the session's role owns the object, inherits from its owner or is a superuser.
pub fn check_owner(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    object: &LargeObjectMetadata,
) -> SqlResult<()> {
    match view.inherits_privileges(ctx.role(), object.owner_oid) || view.is_superuser(ctx.role()) {
        true => Ok(()),
        false => Err(denied(format!("must be owner of large object {}", object.oid))),
    }
}

fn table(view: &CatalogSnapshot) -> SqlResult<&Arc<TableInfo>> {
    large_object_tables(view).map(|(_, table)| table)
}

/// Returns the metadata of a large object. Fails with 42704 if the object does not exist.
pub async fn find_metadata(
    view: &CatalogSnapshot,
    snapshot: &Snapshot,
    oid: u32,
) -> SqlResult<LargeObjectMetadata> {
    look_up(view, snapshot, oid).await?.ok_or_else(|| missing(oid))
}

/// Locks the metadata of a large object, and returns its newest version.
pub async fn lock_metadata(
    view: &CatalogSnapshot,
    txn: &mut Transaction,
    oid: u32,
) -> SqlResult<LargeObjectMetadata> {
    let found = find_metadata(view, &txn.unbounded_snapshot(), oid).await?;
    match found.row_id {
        Some(row) if relation::lock(txn, table(view)?, row).await? => {
            find_metadata(view, &txn.unbounded_snapshot(), oid).await
        }
        _ => Err(missing(oid)),
    }
}

pub(super) async fn look_up(
    view: &CatalogSnapshot,
    snapshot: &Snapshot,
    oid: u32,
) -> SqlResult<Option<LargeObjectMetadata>> {
    let table = table(view)?;
    let index = table.indexes.first().ok_or_else(|| missing(oid))?;
    let found = relation::find_by_key(snapshot, table, index, &[Datum::Oid(oid)]).await?;
    found.first().map(|(row, values)| LargeObjectMetadata::read(*row, values)).transpose()
}

/// Inserts the metadata of a new large object, or updates that of an existing one.
pub async fn put_metadata(
    view: &CatalogSnapshot,
    txn: &mut Transaction,
    object: &LargeObjectMetadata,
) -> SqlResult<()> {
    let table = table(view)?;
    match object.row_id {
        Some(row) => {
            let old = lock_metadata(view, txn, object.oid).await?;
            relation::update(txn, table, row, &old.values(), &object.values()).await?;
        }
        None => _ = relation::insert(txn, table, &object.values()).await?,
    }
    txn.begin_statement();
    Ok(())
}

/// Deletes metadata that [`lock_metadata`] has returned.
pub(super) async fn remove(
    view: &CatalogSnapshot,
    txn: &mut Transaction,
    object: &LargeObjectMetadata,
) -> SqlResult<()> {
    let row = object.row_id.ok_or_else(|| missing(object.oid))?;
    table(view)?.store.delete(txn, row).await?;
    txn.begin_statement();
    Ok(())
}

/// Returns the large objects that a role owns or that name the role in their ACL.
pub async fn find_objects_depending_on_role(
    view: &CatalogSnapshot,
    snapshot: Snapshot,
    role: u32,
) -> SqlResult<Vec<LargeObjectMetadata>> {
    let table = table(view)?;
    let mut found = Vec::new();
    for values in relation::scan(snapshot, table).await? {
        let object = LargeObjectMetadata::read(RowId(0), &values)?;
        if object.owner_oid == role || object.acl.as_ref().is_some_and(|acl| acl.mentions_role(role)) {
            found.push(LargeObjectMetadata { row_id: None, ..object });
        }
    }
    Ok(found)
}
