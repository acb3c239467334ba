//! Implements the server-side large object functions, such as `lo_open`, `loread` and `lowrite`.

use sextant_catalog::{CatalogSnapshot, ObjectAddress, PrivilegeSet};
use sextant_expr::LargeObjectOp;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::owners::{LargeObjectMetadata, check_owner, look_up};
use super::pages::Pages;
use super::{find_metadata, open, owners};

/// The maximum size of a large object in bytes, as in PostgreSQL.
const BYTES_MAX: i64 = i32::MAX as i64 * 2048;
/// The maximum size of a single read in bytes, which is the size limit of a `bytea` value.
const READ_MAX: i64 = (1 << 30) - 1;

const WRITE: i32 = 0x0002_0000;
const READ: i32 = 0x0004_0000;

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Executes a large object function as part of the calling statement.
pub async fn run(
    wish: LargeObjectOp,
    db: &OpenDatabase,
    ctx: &SessionContext,
    txn: &mut Transaction,
) -> SqlResult<Datum> {
    let refuses = ctx.session().read_only || db.is_replica();
    if refuses && (wish.is_write() || matches!(wish, LargeObjectOp::Open(_, mode) if mode & WRITE != 0)) {
        let message = "cannot write large objects in a read-only transaction";
        return Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message));
    }
    let suspended = txn.suspend();
    txn.begin_statement();
    let view = db.catalog.view(Some(txn));
    let done = Calls { db, ctx, view: &view }.run(wish, txn).await;
    txn.resume(suspended);
    done
}

struct Calls<'a> {
    db: &'a OpenDatabase,
    ctx: &'a SessionContext,
    view: &'a CatalogSnapshot,
}

impl Calls<'_> {
    async fn run(&self, wish: LargeObjectOp, txn: &mut Transaction) -> SqlResult<Datum> {
        let pages = Pages::of(self.view)?;
        Ok(match wish {
            LargeObjectOp::Create(oid) => Datum::Oid(self.create(txn, oid).await?),
            LargeObjectOp::FromBytea(oid, bytes) => {
                let oid = self.create(txn, oid).await?;
                pages.write(txn, oid, (0, &bytes)).await?;
                Datum::Oid(oid)
            }
            LargeObjectOp::Unlink(oid) => {
                let object = owners::lock_metadata(self.view, txn, oid).await?;
                check_owner(self.view, self.ctx, &object)?;
                open::close_all(txn, oid);
                owners::remove(self.view, txn, &object).await?;
                pages.truncate(txn, oid, 0).await?;
                let on = ObjectAddress::LargeObject(oid);
                if self.view.comment(on.object_key()).is_some() {
                    self.db.catalog.set_comment(txn, on, None).await?;
                }
                Datum::Int4(1)
            }
            LargeObjectOp::Open(oid, mode) => Datum::Int4(self.open(txn, oid, mode).await?),
            LargeObjectOp::Close(descriptor) => {
                open::close(txn, descriptor)?;
                Datum::Int4(0)
            }
            LargeObjectOp::Read(descriptor, count) => {
                let (object, at, snapshot) = {
                    let open = open::get(txn, descriptor)?;
                    (open.object, open.at, open.snapshot.clone())
                };
                let snapshot = snapshot.unwrap_or_else(|| txn.unbounded_snapshot());
                let read = pages.read(&snapshot, object, (at, i64::from(count.max(0)))).await?;
                open::get(txn, descriptor)?.at += read.len() as i64;
                Datum::Bytea(read.into())
            }
            LargeObjectOp::Write(descriptor, bytes) => {
                let (object, at) = Self::to_write(txn, descriptor)?;
                refuse_beyond(at.saturating_add(bytes.len() as i64), "size")?;
                pages.write(txn, object, (at, &bytes)).await?;
                open::get(txn, descriptor)?.at += bytes.len() as i64;
                Datum::Int4(bytes.len() as i32)
            }
            LargeObjectOp::Seek(descriptor, offset, whence) => {
                let (object, at, snapshot) = {
                    let open = open::get(txn, descriptor)?;
                    (open.object, open.at, open.snapshot.clone())
                };
                let from = match whence {
                    0 => 0,
                    1 => at,
                    2 => {
                        let snapshot = snapshot.unwrap_or_else(|| txn.unbounded_snapshot());
                        pages.size(&snapshot, object).await?
                    }
                    _ => return Err(invalid(format!("invalid whence setting: {whence}"))),
                };
                let to = from.saturating_add(offset);
                if !(0..=BYTES_MAX).contains(&to) {
                    return Err(invalid(format!("invalid large object seek target: {to}")));
                }
                open::get(txn, descriptor)?.at = to;
                Datum::Int8(to)
            }
            LargeObjectOp::Tell(descriptor) => Datum::Int8(open::get(txn, descriptor)?.at),
            LargeObjectOp::Truncate(descriptor, length) => {
                let (object, _) = Self::to_write(txn, descriptor)?;
                if !(0..=BYTES_MAX).contains(&length) {
                    return Err(invalid(format!("invalid large object truncation target: {length}")));
                }
                pages.truncate(txn, object, length).await?;
                Datum::Int4(0)
            }
            LargeObjectOp::Get(oid, from, count) => {
                let snapshot = txn.snapshot();
                find_metadata(self.view, &snapshot, oid).await?.check_privilege(
                    self.view,
                    self.ctx,
                    PrivilegeSet::SELECT,
                )?;
                check_offset(from)?;
                let count = if count < 0 { pages.size(&snapshot, oid).await? - from } else { count };
                if count > READ_MAX {
                    let message = "large object read request is too large";
                    return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
                }
                Datum::Bytea(pages.read(&snapshot, oid, (from, count.max(0))).await?.into())
            }
            LargeObjectOp::Put(oid, at, bytes) => {
                let newest = txn.unbounded_snapshot();
                let object = find_metadata(self.view, &newest, oid).await?;
                object.check_privilege(self.view, self.ctx, PrivilegeSet::SELECT)?;
                object.check_privilege(self.view, self.ctx, PrivilegeSet::UPDATE)?;
                check_offset(at)?;
                refuse_beyond(at.saturating_add(bytes.len() as i64), "size")?;
                pages.write(txn, oid, (at, &bytes)).await?;
                Datum::text("")
            }
        })
    }

    async fn create(&self, txn: &mut Transaction, wanted: u32) -> SqlResult<u32> {
        self.db.catalog.pin_role(txn, self.ctx.role()).await?;
        self.db.catalog.enable_large_objects().await?;
        let mut oid = wanted;
        while oid == 0 {
            let fresh = self.db.catalog.allocate_oid();
            let newest = txn.unbounded_snapshot();
            if look_up(self.view, &newest, fresh).await?.is_none() {
                oid = fresh;
            }
        }
        owners::put_metadata(self.view, txn, &LargeObjectMetadata::new(oid, self.ctx.role())).await?;
        Ok(oid)
    }

    async fn open(&self, txn: &mut Transaction, oid: u32, mode: i32) -> SqlResult<i32> {
        if mode & (READ | WRITE) == 0 {
            return Err(invalid(format!("invalid flags for opening a large object: {mode}")));
        }
        let writes = mode & WRITE != 0;
        let snapshot = if writes { txn.unbounded_snapshot() } else { txn.snapshot() };
        let object = find_metadata(self.view, &snapshot, oid).await?;
        // A descriptor that is open for writing can also be read.
        object.check_privilege(self.view, self.ctx, PrivilegeSet::SELECT)?;
        if writes {
            object.check_privilege(self.view, self.ctx, PrivilegeSet::UPDATE)?;
        }
        Ok(open::open(txn, oid, (!writes).then_some(snapshot)))
    }

    /// Returns the object OID and current offset of a descriptor, which must be open for writing.
    fn to_write(txn: &mut Transaction, descriptor: i32) -> SqlResult<(u32, i64)> {
        let open = open::get(txn, descriptor)?;
        if open.snapshot.is_some() {
            let message = format!("large object descriptor {descriptor} was not opened for writing");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        Ok((open.object, open.at))
    }
}

fn refuse_beyond(end: i64, what: &str) -> SqlResult<()> {
    match end > BYTES_MAX {
        true => Err(invalid(format!("invalid large object write request {what}: {end}"))),
        false => Ok(()),
    }
}

fn check_offset(at: i64) -> SqlResult<()> {
    match (0..=BYTES_MAX).contains(&at) {
        true => Ok(()),
        false => Err(invalid(format!("invalid large object seek target: {at}"))),
    }
}
