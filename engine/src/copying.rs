//! Copies all pages of a restored volume from the archive in the background, so that the volume no longer depends on that archive.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space;
use sextant_redo::PageId;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The number of concurrent copy tasks, which hide the latency of a cloud object store.
const LANES: usize = 8;
/// The number of pages that a copy task handles between pauses.
const STEP: u64 = 32;
/// The delay before a failed copy is retried.
const RETRY: Duration = Duration::from_secs(1);

/// Copies the pages that exist only in the archive of the volume that this one was restored from. `copies` is
/// true while copying is in progress. Never returns.
pub(crate) async fn copy_origin(pool: Arc<BufferPool>, copies: &AtomicBool) {
    if pool.store().copies_origin() {
        copies.store(true, Relaxed);
        let began = Instant::now();
        tracing::info!("copying pages from the archive in the background");
        let next = Arc::new(AtomicU64::new(0));
        let mut lanes = JoinSet::new();
        (0..LANES).for_each(|_| _ = lanes.spawn(lane(Arc::clone(&pool), Arc::clone(&next))));
        while lanes.join_next().await.is_some() {}
        while let Err(error) = finish(&pool).await {
            tracing::warn!(%error, "could not record that all pages have been copied from the archive; retrying");
            sleep(RETRY).await;
        }
        tracing::info!(
            seconds = began.elapsed().as_secs(),
            "all pages are copied; the volume no longer depends on the archive"
        );
        copies.store(false, Relaxed);
    }
    std::future::pending().await
}

/// Copies ranges of pages until none are left. The task sleeps half of the time, to leave capacity for
/// statements.
async fn lane(pool: Arc<BufferPool>, next: Arc<AtomicU64>) {
    let mut is_said = false;
    loop {
        let from = PageId(next.fetch_add(STEP, Relaxed));
        let more = loop {
            let began = Instant::now();
            match space::copy_origin_pages(&pool, from, STEP).await {
                Ok(more) => {
                    sleep(began.elapsed()).await;
                    break more;
                }
                Err(error) => {
                    if !std::mem::replace(&mut is_said, true) {
                        tracing::warn!(%error, "could not copy pages from the archive; retrying");
                    }
                    sleep(RETRY).await;
                }
            }
        };
        if more.is_none() {
            return;
        }
    }
}

/// Waits until all copied pages are durable, then removes the volume's reference to its origin.
async fn finish(pool: &BufferPool) -> Result<(), StorageError> {
    let store = pool.store();
    store.durable(store.last()).await?;
    Ok(store.forget_origin().await?)
}
