//! Keeps bulk writes that run beside an application from getting ahead of storage, because every commit waits for all log before it.

use sextant_pages::buffer::BufferPool;

use crate::txn::TxnError;

/// The log that may be on its way to storage before paced work waits.
const BACKLOG_BYTES_MAX: u64 = 256 << 10;

tokio::task_local! {
    static IS_PACED: ();
}

/// Runs `work`, whose bulk writes then wait whenever storage falls behind.
pub fn paced<F: Future>(work: F) -> impl Future<Output = F::Output> {
    IS_PACED.scope((), work)
}

/// Waits for storage if the current work is paced and has got ahead of it.
pub(super) async fn keep_pace(pool: &BufferPool) -> Result<(), TxnError> {
    let store = pool.store();
    if IS_PACED.try_with(|()| ()).is_ok() && store.last().0.saturating_sub(store.vdl().0) > BACKLOG_BYTES_MAX
    {
        store.durable(store.last()).await.map_err(|error| TxnError::Storage(error.into()))?;
    }
    Ok(())
}
