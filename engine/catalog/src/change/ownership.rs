//! Catalog changes for object owners and privileges.

use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_tables::txn::{LockWait, RowLock, Transaction, TransactionAttachment, TxnError};
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::model::Change;
use crate::objects::comment::{ObjectAddress, ObjectKey};
use crate::privileges::acl::Acl;
use crate::privileges::ownership::{DefaultAclKey, OwnershipChange};
use crate::privileges::role::BOOTSTRAP_SUPERUSER_OID;
use crate::rows::CatalogRow;
use crate::system_tables;

/// The role that owns the objects that a transaction creates.
struct CreatingRole(u32);

impl TransactionAttachment for CreatingRole {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

fn ownership_row((class, oid, part): ObjectKey, owner: u32, acl: Option<&Acl>) -> CatalogRow {
    let row = system_tables::PG_SHDEPEND.build_row(&[
        ("classid", Datum::Oid(class)),
        ("objid", Datum::Oid(oid)),
        ("objsubid", Datum::Int4(part)),
        ("owner", Datum::Oid(owner)),
        ("acl", acl.map_or(Datum::Null, |acl| Datum::text(acl.to_stored()))),
    ]);
    (&system_tables::PG_SHDEPEND, row)
}

impl Catalog {
    /// Makes `role` the owner of the objects that the transaction creates from now on.
    pub fn set_creating_role(&self, txn: &mut Transaction, role: u32) {
        match txn.attached_mut::<CreatingRole>() {
            Some(maker) => maker.0 = role,
            None if role == BOOTSTRAP_SUPERUSER_OID => {}
            None => txn.attach(Box::new(CreatingRole(role))),
        }
    }

    /// Records the owner of a new object and applies that owner's default privileges.
    pub(crate) async fn init_owner_and_acl(
        &self,
        txn: &mut Transaction,
        on: ObjectAddress,
        namespace: u32,
    ) -> SqlResult<()> {
        let owner = txn.attached::<CreatingRole>().map_or(BOOTSTRAP_SUPERUSER_OID, |maker| maker.0);
        let view = self.view(Some(txn));
        let acl = view.acl_for_new_object(owner, namespace, view.acl_object_kind(on));
        if owner == BOOTSTRAP_SUPERUSER_OID && acl.is_none() {
            return Ok(());
        }
        self.set_owner_and_acl(txn, on.object_key(), owner, acl).await
    }

    /// Applies the default privileges of `role` to a member of an extension that was just installed in `namespace`.
    pub async fn init_member_acl(
        &self,
        txn: &mut Transaction,
        on: ObjectAddress,
        role: u32,
        namespace: u32,
    ) -> SqlResult<()> {
        let view = self.view(Some(txn));
        let Some(acl) = view.acl_for_new_object(role, namespace, view.acl_object_kind(on)) else {
            return Ok(());
        };
        self.set_acl(txn, on, Some(acl.with_new_owner(role, view.owner_of(on)))).await
    }

    /// Locks a role as a row of `pg_authid`, whose locks all databases share. The high bit keeps the key distinct from real row IDs.
    pub async fn lock_role(&self, txn: &mut Transaction, role: u32, lock: RowLock) -> SqlResult<()> {
        Ok(txn
            .lock_row_id(system_tables::PG_AUTHID.oid, 1 << 62 | u64::from(role), lock, LockWait::Block)
            .await?)
    }

    /// Keeps a role from being dropped until the transaction ends. Fails with 42704 if it has been dropped already.
    pub async fn pin_role(&self, txn: &mut Transaction, role: u32) -> SqlResult<()> {
        self.lock_role(txn, role, RowLock::KeyShare).await?;
        self.view(Some(txn)).role(role).map(drop).ok_or_else(|| crate::dropped_role(role))
    }

    /// Keeps other transactions from changing an object's owner until this one ends.
    pub async fn pin_owner(&self, txn: &mut Transaction, on: ObjectAddress) -> SqlResult<()> {
        // A column has the owner of its relation.
        let on = if let ObjectAddress::Relation(oid, _) = on { ObjectAddress::Relation(oid, 0) } else { on };
        lock_owner(txn, on, RowLock::KeyShare).await
    }

    /// Keeps other transactions from changing the owner or privileges of an object until this one ends, and from dropping it. A
    /// column has a lock of its own, which is taken in addition to its table's.
    pub async fn lock_privileges(&self, txn: &mut Transaction, on: ObjectAddress) -> SqlResult<()> {
        lock_owner(txn, on, RowLock::NoKeyUpdate).await
    }

    /// Locks a relation's row of `pg_class`, on which changes of its owner and privileges take their locks too.
    pub async fn lock_class_row(
        &self,
        txn: &mut Transaction,
        oid: u32,
        lock: RowLock,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        txn.lock_row_id(system_tables::PG_CLASS.oid, ownership_key(oid), lock, wait).await
    }

    /// Waits until a relation's row of `pg_class` may change, behind the changes that already wait. It keeps no lock.
    pub async fn wait_for_class_row(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        let held = txn.lock_mark();
        take_turn(txn, oid, LockWait::Block).await?;
        self.lock_class_row(txn, oid, RowLock::NoKeyUpdate, LockWait::Block).await?;
        txn.release_locks_since(held);
        Ok(())
    }

    /// Waits for the transactions that have pinned an object or changed its privileges, and keeps others from doing so.
    pub async fn lock_to_drop(&self, txn: &mut Transaction, on: ObjectAddress) -> SqlResult<()> {
        lock_owner(txn, on, RowLock::Update).await
    }

    /// Changes an object's owner. The new owner also replaces the old one in the ACLs of the object and its columns.
    pub async fn set_owner(&self, txn: &mut Transaction, on: ObjectAddress, owner: u32) -> SqlResult<()> {
        lock_owner(txn, on, RowLock::Update).await?;
        if let ObjectAddress::Database(oid) = on {
            self.lock_database(txn, oid).await?;
        }
        let view = self.view(Some(txn));
        let old = view.owner_of(on);
        if old == owner {
            return Ok(());
        }
        let acl = view.explicit_acl(on.object_key()).map(|acl| acl.with_new_owner(old, owner));
        self.set_owner_and_acl(txn, on.object_key(), owner, acl).await?;
        if let ObjectAddress::Relation(oid, 0) = on {
            for column in view.columns_with_acl(oid) {
                let place = ObjectAddress::Relation(oid, column).object_key();
                let acl = view.explicit_acl(place).map(|acl| acl.with_new_owner(old, owner));
                self.set_owner_and_acl(txn, place, 0, acl).await?;
            }
        }
        Ok(())
    }

    /// Sets an object's ACL. `None` means the built-in default privileges.
    pub async fn set_acl(&self, txn: &mut Transaction, on: ObjectAddress, acl: Option<Acl>) -> SqlResult<()> {
        let owner = self.view(Some(txn)).stored_owner(on.object_key());
        self.set_owner_and_acl(txn, on.object_key(), owner, acl).await
    }

    pub(crate) async fn set_owner_and_acl(
        &self,
        txn: &mut Transaction,
        place: ObjectKey,
        owner: u32,
        acl: Option<Acl>,
    ) -> SqlResult<()> {
        let (class, oid, _) = place;
        let view = self.view(Some(txn));
        let database = view.database(oid).filter(|_| class == system_tables::PG_DATABASE.oid);
        if let Some(database) = database {
            self.replace(txn, 0, &[Datum::Oid(oid)], database.to_catalog_row(owner, acl.as_ref())).await?;
        } else {
            self.delete_row(txn, ownership_row(place, 0, None)).await?;
        }
        if database.is_none() && (owner != 0 || acl.is_some()) {
            self.add_again(txn, ownership_row(place, owner, acl.as_ref())).await?;
        }
        self.change(txn, Change::Ownership(OwnershipChange::Object(place, owner, acl.map(Arc::new))));
        txn.begin_statement();
        Ok(())
    }

    /// Removes the ownership and privileges of a dropped object and of its columns.
    pub(super) async fn drop_owner_and_acl(&self, txn: &mut Transaction, on: ObjectAddress) -> SqlResult<()> {
        use ObjectAddress as A;
        // GRANT takes no other lock.
        if matches!(on, A::Relation(..) | A::Schema(_) | A::Type(_) | A::Routine(_)) {
            self.lock_to_drop(txn, on).await?;
        }
        let (class, oid, _) = on.object_key();
        let view = self.view(Some(txn));
        let mut places: Vec<ObjectKey> =
            view.columns_with_acl(oid).map(|column| (class, oid, column)).collect();
        if view.stored_owner(on.object_key()) != 0 || view.has_acl(on.object_key()) {
            places.push(on.object_key());
        }
        for place in places {
            self.delete_row(txn, ownership_row(place, 0, None)).await?;
            self.change(txn, Change::Ownership(OwnershipChange::Object(place, 0, None)));
        }
        Ok(())
    }

    /// Sets the default privileges for future objects (ALTER DEFAULT PRIVILEGES). `None` means the built-in defaults.
    pub async fn set_default_acl(
        &self,
        txn: &mut Transaction,
        place: DefaultAclKey,
        acl: Option<Acl>,
    ) -> SqlResult<()> {
        let (role, namespace, kind) = place;
        let key = [Datum::Oid(role), Datum::Oid(namespace), Datum::text(kind.letter())];
        self.delete(txn, &system_tables::PG_DEFAULT_ACL, 0, &key).await?;
        if let Some(acl) = &acl {
            let row = system_tables::PG_DEFAULT_ACL.build_row(&[
                ("defaclrole", Datum::Oid(role)),
                ("defaclnamespace", Datum::Oid(namespace)),
                ("defaclobjtype", Datum::text(kind.letter())),
                ("defaclacl", Datum::text(acl.to_stored())),
            ]);
            self.add_again(txn, (&system_tables::PG_DEFAULT_ACL, row)).await?;
        }
        self.change(txn, Change::Ownership(OwnershipChange::Default(place, acl.map(Arc::new))));
        txn.begin_statement();
        Ok(())
    }
}

/// Locks the ownership of an object, as a row of the object's catalog.
async fn lock_owner(txn: &mut Transaction, on: ObjectAddress, lock: RowLock) -> SqlResult<()> {
    let (class, oid, column) = on.object_key();
    let row = ownership_key(oid) | u64::from(column.unsigned_abs()) << 32;
    if matches!(on, ObjectAddress::Relation(_, 0)) && lock != RowLock::KeyShare {
        // A holder of the row must not wait for the turn, because the turn's holder may be waiting for the row.
        let has_row = txn.lock_row_id(class, row, lock, LockWait::NoWait).await.is_ok();
        match take_turn(txn, oid, if has_row { LockWait::NoWait } else { LockWait::Block }).await {
            Err(TxnError::LockNotAvailable) => {}
            taken => taken?,
        }
    }
    Ok(txn.lock_row_id(class, row, lock, LockWait::Block).await?)
}

/// Queues among the transactions that change a relation's row of `pg_class`, as PostgreSQL's tuple lock does.
async fn take_turn(txn: &mut Transaction, oid: u32, wait: LockWait) -> Result<(), TxnError> {
    txn.lock_row_id(system_tables::PG_CLASS.oid, ownership_key(oid) | 1 << 59, RowLock::Update, wait).await
}

/// Returns the row ID that stands for an object. The high bit keeps it distinct from real row IDs.
fn ownership_key(oid: u32) -> u64 {
    1 << 61 | u64::from(oid)
}
