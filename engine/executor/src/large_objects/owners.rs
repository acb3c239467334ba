//! Ownership and privileges of large objects.

use std::sync::Arc;

use sextant_catalog::large_objects;
use sextant_catalog::{Acl, CatalogView, Kind, Rights, TableInfo, relation};
use sextant_query::SessionContext;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::missing;

/// The metadata of a large object.
#[derive(Debug, Clone)]
pub struct Object {
    pub oid: u32,
    pub owner: u32,
    /// The granted privileges, or `None` if the defaults apply.
    pub acl: Option<Acl>,
    /// The id of the metadata row, if the object was looked up by OID.
    pub row: Option<RowId>,
}

impl Object {
    pub(super) fn new(oid: u32, owner: u32) -> Object {
        Object { oid, owner, acl: None, row: None }
    }

    fn read(row: RowId, values: &[Datum]) -> SqlResult<Object> {
        let [Datum::Oid(oid), Datum::Oid(owner), acl] = values else {
            return Err(SqlError::corrupt("a large object without an owner"));
        };
        let damaged =
            || SqlError::corrupt(format!("the stored privileges of large object {oid} are corrupt"));
        let acl = acl.as_str().map(|text| Acl::of_stored(text).ok_or_else(damaged)).transpose()?;
        Ok(Object { oid: *oid, owner: *owner, acl, row: Some(row) })
    }

    fn values(&self) -> [Datum; 3] {
        let acl = self.acl.as_ref().map_or(Datum::Null, |acl| Datum::text(acl.stored()));
        [Datum::Oid(self.oid), Datum::Oid(self.owner), acl]
    }

    /// Returns the effective ACL, which is the default ACL if none is stored.
    pub fn whole_acl(&self) -> Acl {
        self.acl.clone().unwrap_or_else(|| Acl::usual(Kind::LargeObject, self.owner))
    }

    /// Fails with 42501 unless the session's role has the given privilege on the object.
    pub(super) fn must_let(&self, view: &CatalogView, ctx: &SessionContext, right: Rights) -> SqlResult<()> {
        let held = self.whole_acl().held(ctx.role(), &|role, of| view.inherits(role, of));
        match held.has(right) || view.is_superuser(ctx.role()) {
            true => Ok(()),
            false => Err(denied(format!("permission denied for large object {}", self.oid))),
        }
    }
}

fn denied(message: String) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
}

/// Fails with 42501 unless the session's role owns the object, inherits from its owner or is a superuser.
pub fn refuse_owner(view: &CatalogView, ctx: &SessionContext, object: &Object) -> SqlResult<()> {
    match view.inherits(ctx.role(), object.owner) || view.is_superuser(ctx.role()) {
        true => Ok(()),
        false => Err(denied(format!("must be owner of large object {}", object.oid))),
    }
}

fn table(view: &CatalogView) -> SqlResult<&Arc<TableInfo>> {
    large_objects(view).map(|(_, table)| table)
}

/// Returns the metadata of a large object. Fails with 42704 if the object does not exist.
pub async fn find(view: &CatalogView, snapshot: &Snapshot, oid: u32) -> SqlResult<Object> {
    look_up(view, snapshot, oid).await?.ok_or_else(|| missing(oid))
}

pub(super) async fn look_up(view: &CatalogView, snapshot: &Snapshot, oid: u32) -> SqlResult<Option<Object>> {
    let table = table(view)?;
    let index = table.indexes.first().ok_or_else(|| missing(oid))?;
    let found = relation::find(snapshot, table, index, &[Datum::Oid(oid)]).await?;
    found.first().map(|(row, values)| Object::read(*row, values)).transpose()
}

/// Inserts the metadata of a new large object, or updates that of an existing one.
pub async fn put(view: &CatalogView, txn: &mut Transaction, object: &Object) -> SqlResult<()> {
    let table = table(view)?;
    match object.row {
        Some(row) => {
            if !relation::lock(txn, table, row).await? {
                return Err(missing(object.oid));
            }
            let newest = txn.newest();
            let old = find(view, &newest, object.oid).await?;
            relation::update(txn, table, row, &old.values(), &object.values()).await?;
        }
        None => _ = relation::insert(txn, table, &object.values()).await?,
    }
    txn.begin_statement();
    Ok(())
}

pub(super) async fn remove(view: &CatalogView, txn: &mut Transaction, object: &Object) -> SqlResult<()> {
    let table = table(view)?;
    if let Some(row) = object.row
        && relation::lock(txn, table, row).await?
    {
        table.store.delete(txn, row).await?;
        txn.begin_statement();
        return Ok(());
    }
    Err(missing(object.oid))
}

/// Returns the large objects that a role owns or that name the role in their ACL.
pub async fn owned(view: &CatalogView, snapshot: Snapshot, role: u32) -> SqlResult<Vec<Object>> {
    let table = table(view)?;
    let mut found = Vec::new();
    for values in relation::scan(snapshot, table).await? {
        let object = Object::read(RowId(0), &values)?;
        if object.owner == role || object.acl.as_ref().is_some_and(|acl| acl.names(role)) {
            found.push(Object { row: None, ..object });
        }
    }
    Ok(found)
}
