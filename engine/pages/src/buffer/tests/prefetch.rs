//! Tests prefetching and bulk reads.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use sextant_redo::PageId;
use sextant_testkit::eventually;
use sextant_volume_interface::VolumeError;

use super::{byte, small, step};
use crate::buffer::BufferPool;
use crate::space;
use crate::testing::{ReadFailureMode, TestStore};

fn pages(numbers: std::ops::Range<u64>) -> Vec<PageId> {
    numbers.map(PageId).collect()
}

/// Creates a cache that allows eight prefetches in flight.
async fn cache() -> (Arc<TestStore>, Arc<BufferPool>) {
    let store = TestStore::new();
    let pool = BufferPool::new(store.clone(), 64 * 8192).expect("a mapping");
    space::format_if_new(&pool).await.expect("formatted");
    (store, pool)
}

/// Waits until no prefetch is in flight.
async fn settled(pool: &BufferPool) {
    eventually("all prefetches end", async || (pool.prefetches_in_flight.load(Relaxed) == 0).then_some(()))
        .await;
}

#[tokio::test]
async fn pages_are_fetched_ahead_while_there_is_room_and_push_nobody_out() {
    let (_, pool) = small().await;
    let before = pool.stats();
    let room = before.frames - before.frames_used;
    assert_eq!(pool.prewarm(&pages(100..103)).await, Ok(3));
    assert!(pool.has_free_frame());
    assert_eq!(pool.prewarm(&pages(101..500)).await, Ok(room as usize - 3));
    assert!(!pool.has_free_frame());
    assert_eq!(pool.prewarm(&pages(100..999)).await, Ok(0));
    assert!((100..100 + room).all(|page| pool.read(PageId(page)).is_ok()));
    let after = pool.stats();
    assert_eq!((after.misses, after.evictions, after.hits), (before.misses, 0, before.hits + room));
    let uses: Vec<_> =
        pool.page_hit_counts().filter(|(page, _)| page.is_some_and(|page| page.0 >= 100)).collect();
    assert!(uses.len() as u64 == room && uses.iter().all(|(_, found)| *found > 0), "{uses:?}");
}

#[tokio::test]
async fn who_waits_for_a_page_that_fails_to_come_ahead_asks_again() {
    let (store, pool) = small().await;
    store.gives_several.store(false, Relaxed);
    let permits = store.gate.forget_permits(usize::MAX);
    *store.next_read.lock() = Some(Err(VolumeError::Closed));
    let (ahead, asked) = (pool.clone(), pool.clone());
    let ahead = tokio::spawn(async move { ahead.prewarm(&[PageId(7)]).await });
    tokio::time::sleep(Duration::from_millis(20)).await;
    assert_eq!(pool.prewarm(&[PageId(7)]).await, Ok(0));
    let asked = tokio::spawn(async move { asked.fetch(PageId(7)).await.map(drop) });
    tokio::time::sleep(Duration::from_millis(20)).await;
    store.gate.add_permits(permits);
    assert!(ahead.await.expect("no panic").is_err());
    asked.await.expect("no panic").expect("read");
}

#[tokio::test]
async fn pages_read_ahead_come_by_one_request_and_who_wants_one_waits_for_it() {
    let (store, pool) = cache().await;
    pool.write(step(105, 5)).await.expect("written");
    let (single, together) = (store.reads.load(Relaxed), store.reads_of_several.load(Relaxed));
    pool.prefetch(&pages(100..106), 0);
    for page in 100..106 {
        assert_eq!(byte(&pool, page).await, if page == 105 { 5 } else { 0 });
    }
    assert_eq!(store.reads_of_several.load(Relaxed), together + 1);
    assert_eq!(store.reads.load(Relaxed), single + 5, "each page once, and none that is there");
    settled(&pool).await;
}

#[tokio::test]
async fn no_more_than_a_share_of_the_cache_is_on_its_way() {
    let (store, pool) = cache().await;
    let permits = store.gate.forget_permits(usize::MAX);
    let before = store.reads_of_several.load(Relaxed);
    pool.prefetch(&pages(100..105), 0);
    pool.prefetch(&pages(100..200), 0);
    pool.prefetch(&pages(300..400), 0);
    assert_eq!(pool.prefetches_in_flight.load(Relaxed), 64 / crate::buffer::prefetch::SHARE);
    store.gate.add_permits(permits);
    settled(&pool).await;
    assert_eq!(store.reads_of_several.load(Relaxed), before + 2);
    assert!(pool.read(PageId(107)).is_ok() && pool.read(PageId(108)).is_err());
}

#[tokio::test]
async fn a_page_that_storage_does_not_give_with_others_comes_by_itself() {
    let (store, pool) = cache().await;
    for gives_several in [true, false] {
        store.gives_several.store(gives_several, Relaxed);
        *store.failing.lock() = ReadFailureMode::After(2);
        let first = if gives_several { 100 } else { 110 };
        pool.prefetch(&pages(first..first + 6), 0);
        settled(&pool).await;
        let there = (first..first + 6).filter(|page| pool.read(PageId(*page)).is_ok()).count();
        assert_eq!(there, if gives_several { 6 } else { 5 }, "what fails by itself is left to who asks");
    }
}

/// Simulates a table scan, which prefetches, reads each page once and then releases it.
async fn scan(pool: &Arc<BufferPool>, table: std::ops::Range<u64>) {
    let in_all = (table.end - table.start) as usize;
    for page in table.clone() {
        if page % 4 == 0 {
            pool.prefetch(&pages(page..table.end.min(page + 4)), in_all);
        }
        let frame = pool.run(|| Ok(pool.read(PageId(page))?.bulk_read_location())).await.expect("read");
        frame.into_iter().for_each(|spot| pool.release_bulk_read_frame(spot));
    }
    settled(pool).await;
}

#[tokio::test]
async fn a_scan_that_is_too_large_for_the_cache_leaves_in_it_what_is_there() {
    let (store, pool) = cache().await;
    let table = 1000..1090;
    scan(&pool, table.clone()).await;
    // In the first scan, half of the pages get frames that were idle for a whole pass of the eviction clock. Later scans mark
    // those pages as used, so they stay cached.
    scan(&pool, table.clone()).await;
    let before = store.reads.load(Relaxed);
    scan(&pool, table.clone()).await;
    let read = store.reads.load(Relaxed) - before;
    assert!(read <= 45, "{read} of 90 pages were read, though the cache has 64 frames");
}

#[tokio::test]
async fn a_bulk_read_page_that_another_reader_uses_stays() {
    let (_, pool) = cache().await;
    scan(&pool, 1000..1090).await;
    pool.prefetch(&pages(2000..2004), 90);
    settled(&pool).await;
    let frames = (2000..2004)
        .filter_map(|page| pool.read(PageId(page)).ok()?.bulk_read_location())
        .collect::<Vec<_>>();
    assert!(!frames.is_empty());
    for _ in 0..3 {
        assert!(pool.read(frames[0].page).is_ok());
    }
    frames.iter().for_each(|frame| pool.release_bulk_read_frame(*frame));
    let there: Vec<bool> = frames.iter().map(|frame| pool.read(frame.page).is_ok()).collect();
    assert!(there[0] && !there[1..].contains(&true), "{there:?}");
}
