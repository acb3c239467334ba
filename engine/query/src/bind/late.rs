//! Locks a table and binds for it in the middle of a statement, when a row first needs it.

use std::sync::Arc;

use sextant_catalog::{FIRST_USER_OID, LookupRecorder, PlanValidity};
use sextant_resources::sync::Mutex;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::SqlResult;

use super::Binder;

/// A part of a plan that is bound on first use, and again when the catalog has changed for it.
#[derive(Debug)]
pub struct LateBound<T>(Mutex<Option<Arc<Binding<T>>>>);

#[derive(Debug)]
struct Binding<T> {
    value: Arc<T>,
    locks: Vec<(u32, TableLock)>,
    validity: PlanValidity,
    session: SessionState,
}

/// The role, and the two settings that decide which triggers fire.
type SessionState = (u32, bool, bool);

fn session_state(ctx: &SessionContext) -> SessionState {
    (ctx.role(), ctx.has_replica_replication_role(), ctx.applies_remote_change())
}

impl<T> Default for LateBound<T> {
    fn default() -> LateBound<T> {
        LateBound(Mutex::new(None))
    }
}

impl<T> Binding<T> {
    fn new(
        (db, ctx, txn): (&OpenDatabase, &SessionContext, &Transaction),
        bind: &dyn Fn(&mut Binder<'_>) -> SqlResult<T>,
    ) -> SqlResult<Binding<T>> {
        let (view, recorder) = (db.catalog.snapshot_for(Some(txn)), LookupRecorder::start());
        let mut binder = Binder::new(db, ctx, view.clone(), &[])?;
        let value = Arc::new(sextant_resources::interruptible(|| bind(&mut binder))??);
        let locks = binder.table_locks.iter().chain(&binder.function_table_locks);
        let locks = locks.filter(|(oid, _)| *oid >= FIRST_USER_OID).copied().collect();
        Ok(Binding { value, locks, validity: recorder.finish(view), session: session_state(ctx) })
    }

    /// Fails if the composite values of a table have lost a field since the statement was bound. The statement and its triggers
    /// would read and write their fields at the former positions.
    fn refuse_lost_fields(&self, ctx: &SessionContext, table: u32) -> SqlResult<()> {
        let version = self.validity.catalog_version();
        let Some(bound) = ctx.catalog_snapshot().filter(|bound| bound.version != version) else {
            return Ok(());
        };
        let now = self.validity.catalog_snapshot();
        let lost = bound.row_types_with_lost_fields(&now, now.field_types(table));
        lost.first().map_or(Ok(()), |oid| Err(bound.lost_field_error(*oid)))
    }
}

impl<T: Send + Sync> LateBound<T> {
    /// Locks `table`, and returns the result of `bind` for the catalog as it is after the wait. The locks that `bind` records are
    /// taken too. The table may have been dropped, or rewritten after the statement's snapshot was taken.
    pub async fn get(
        &self,
        (db, ctx, txn): (&OpenDatabase, &SessionContext, &mut Transaction),
        (table, mode): (u32, TableLock),
        bind: impl Fn(&mut Binder<'_>) -> SqlResult<T> + Send + Sync,
    ) -> SqlResult<Arc<T>> {
        txn.lock_table(table, mode, LockWait::Block).await?;
        db.catalog.wait_for_rebuilt_indexes(txn).await;
        loop {
            let binding = self.current((db, ctx, &*txn), &bind)?;
            for (oid, lock) in &binding.locks {
                txn.lock_table(*oid, *lock, LockWait::Block).await?;
            }
            if binding.locks.is_empty() || binding.validity.is_current(&db.catalog, Some(&*txn)) {
                if mode >= TableLock::RowExclusive {
                    binding.refuse_lost_fields(ctx, table)?;
                }
                db.catalog.wait_until_durable_for(txn).await?;
                return Ok(binding.value.clone());
            }
        }
    }

    fn current(
        &self,
        (db, ctx, txn): (&OpenDatabase, &SessionContext, &Transaction),
        bind: &dyn Fn(&mut Binder<'_>) -> SqlResult<T>,
    ) -> SqlResult<Arc<Binding<T>>> {
        let cached = self.0.lock().clone();
        if let Some(cached) = cached
            && cached.session == session_state(ctx)
            && cached.validity.is_current(&db.catalog, Some(txn))
        {
            return Ok(cached);
        }
        let binding = Arc::new(Binding::new((db, ctx, txn), bind)?);
        *self.0.lock() = Some(binding.clone());
        Ok(binding)
    }
}
