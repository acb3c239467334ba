//! Copies all pages of a restored volume from the archive in the background, so that the volume no longer depends on that archive.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space;
use sextant_redo::PageId;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::EngineConfig;
use crate::origin_reference::OriginReference;

/// The number of concurrent copy tasks, which hide the latency of a cloud object store.
const LANES: usize = 8;
/// The number of pages that a copy task handles between pauses.
const STEP: u64 = 32;
/// The time for which the tasks copy before they give way to statements.
const ROUND: Duration = Duration::from_secs(1);
/// The copy resumes once statements have read no page from storage for this long.
const QUIET: Duration = Duration::from_millis(100);
/// It resumes anyway after this many such intervals, so that it ends under any load.
const WAITS_MAX: usize = 40;
/// The delay before a failed copy is retried.
const RETRY: Duration = Duration::from_secs(1);

/// Copies the pages that exist only in the archive of the volume that this one was restored from, and then ends the volume's
/// reference to that archive. `copies` is true while copying is in progress. Never returns.
pub(crate) async fn copy_origin(config: &EngineConfig, pool: Arc<BufferPool>, copies: &AtomicBool) {
    let mut reference = pool.store().feed().map(|feed| OriginReference::new(config, feed.identity().1));
    if pool.store().copies_origin() {
        copies.store(true, Relaxed);
        let began = Instant::now();
        tracing::info!("copying pages from the archive in the background");
        let enter = async {
            if let Some(reference) = &mut reference {
                reference.update().await;
            }
        };
        tokio::join!(enter, copy_all(&pool));
        while let Err(error) = finish(&pool).await {
            tracing::warn!(%error, "could not record that all pages have been copied from the archive; retrying");
            sleep(RETRY).await;
        }
        // An operator who sees the next message may discard the cluster or the other archive.
        if let Some(reference) = &mut reference {
            reference.update_after_copy().await;
        }
        tracing::info!(
            seconds = began.elapsed().as_secs(),
            "all pages are copied; the volume no longer depends on the archive"
        );
        copies.store(false, Relaxed);
    }
    if let Some(reference) = reference {
        reference.end().await;
    }
    std::future::pending().await
}

async fn copy_all(pool: &Arc<BufferPool>) {
    let next = Arc::new(AtomicU64::new(0));
    while !copy_round(pool, &next).await {
        give_way(|| {
            let stats = pool.stats();
            stats.misses + stats.evictions + stats.frames_used
        })
        .await;
    }
}

/// Copies for one round. Returns true if no page is left.
async fn copy_round(pool: &Arc<BufferPool>, next: &Arc<AtomicU64>) -> bool {
    let lanes: JoinSet<bool> = (0..LANES).map(|_| lane(Arc::clone(pool), Arc::clone(next))).collect();
    lanes.join_all().await.contains(&true)
}

/// Waits while the count of `reads` changes. A statement's reads would queue behind those of the copy, in the
/// archive's reader and on storage nodes that are busy with the copy's log.
async fn give_way(mut reads: impl FnMut() -> u64) {
    let mut before = reads();
    for _ in 0..WAITS_MAX {
        sleep(QUIET).await;
        let now = reads();
        if std::mem::replace(&mut before, now) == now {
            return;
        }
    }
}

/// Copies ranges of pages for one round, and returns true if it has reached the last. The task sleeps half of
/// the time, to leave capacity for commits.
async fn lane(pool: Arc<BufferPool>, next: Arc<AtomicU64>) -> bool {
    let (mut is_said, until) = (false, Instant::now() + ROUND);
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
        if more.is_none() || Instant::now() >= until {
            return more.is_none();
        }
    }
}

/// Waits until all copied pages are durable, then records in the metadata that the volume has them all.
async fn finish(pool: &BufferPool) -> Result<(), StorageError> {
    let store = pool.store();
    store.durable(store.last()).await?;
    Ok(store.forget_origin().await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_copy_resumes_when_statements_stop_reading() {
        let mut counts = [1, 5, 9, 9, 12].into_iter();
        give_way(|| counts.next().expect("a count")).await;
        assert_eq!(counts.next(), Some(12));
    }
}
