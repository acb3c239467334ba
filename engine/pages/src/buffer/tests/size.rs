//! Tests growing and shrinking the cache.

use sextant_redo::PageId;

use super::{byte, small, step};

const FRAMES: usize = super::FRAMES as usize;

#[tokio::test]
async fn a_smaller_cache_keeps_the_pages_that_are_used() {
    let (store, pool) = small().await;
    for n in 1..FRAMES as u64 {
        pool.write(step(n, n as u8)).await.unwrap();
    }
    pool.take_referenced_page_count();
    // The last pages are in the frames that will be removed.
    for n in [3, 30, 31] {
        assert_eq!(byte(&pool, n).await, n as u8);
    }
    assert_eq!(pool.take_referenced_page_count(), 3);
    for n in [3, 30, 31] {
        assert_eq!(byte(&pool, n).await, n as u8);
    }
    assert_eq!(pool.resize_to(8), 0);
    let stats = pool.stats();
    assert_eq!(stats.frames, 8);
    assert!(stats.frames_used <= 8, "{stats:?}");
    let reads = store.reads.load(std::sync::atomic::Ordering::Relaxed);
    for n in [3, 30, 31] {
        assert_eq!(byte(&pool, n).await, n as u8);
    }
    assert_eq!(store.reads.load(std::sync::atomic::Ordering::Relaxed), reads, "they were there");
    for n in 1..FRAMES as u64 {
        assert_eq!(byte(&pool, n).await, n as u8, "page {n}");
    }
    assert_eq!(pool.resize_to(1000), 0, "it has no more than it was made with");
    assert_eq!(pool.stats().frames, FRAMES as u64);
    for n in 1..FRAMES as u64 {
        assert_eq!(byte(&pool, n).await, n as u8, "page {n}");
    }
    let misses = pool.stats().misses;
    for n in 1..FRAMES as u64 {
        assert_eq!(byte(&pool, n).await, n as u8, "page {n}");
    }
    assert_eq!(pool.stats().misses, misses, "all have room again");
}

#[tokio::test]
async fn what_is_pinned_or_not_durable_goes_later_and_nothing_is_lost() {
    let (store, pool) = small().await;
    let pinned = pool.fetch(PageId(1)).await.unwrap();
    store.memory.hold_vdl(true);
    for n in 2..20 {
        pool.write(step(n, n as u8)).await.unwrap();
    }
    // Eighteen pages that cannot be evicted do not fit in four frames.
    assert!(pool.resize_to(4) > 0);
    for n in 2..20 {
        assert!(
            pool.read(PageId(n)).is_ok_and(|page| page[100] == n as u8),
            "page {n} has left with its change"
        );
    }
    store.memory.hold_vdl(false);
    drop(pinned);
    assert_eq!(pool.resize_to(4), 0);
    for n in 2..20 {
        assert_eq!(byte(&pool, n).await, n as u8, "page {n}");
    }
}

#[tokio::test]
async fn pages_that_come_back_are_counted() {
    let (_, pool) = small().await;
    pool.resize_to(8);
    for _ in 0..2 {
        for n in 100..120 {
            byte(&pool, n).await;
        }
    }
    let came_back = pool.stats().came_back;
    assert!((10..=20).contains(&came_back), "{came_back}");
    // A scan that reads each page once would not benefit from a larger cache.
    for n in 1000..1200 {
        byte(&pool, n).await;
    }
    assert!(pool.stats().came_back <= came_back + 1);
}
