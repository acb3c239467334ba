//! Tests of deallocation. `MemoryStore` panics if a record does not continue its page's chain.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;

use sextant_redo::page;
use sextant_volume_interface::LogStore;
use sextant_volume_interface::memory::MemoryStore;

use super::*;
use crate::space;
use crate::testing::TestStore;

/// Enough free pages for three trunks.
const PAGES: usize = 2 * TRUNK_CAPACITY + 500;
const CONTENT: &[u8] = b"content";

async fn open(store: &Arc<MemoryStore>) -> Arc<BufferPool> {
    let pool = BufferPool::new(store.clone(), 4 << 20).unwrap();
    space::format_if_new(&pool).await.unwrap();
    pool
}

async fn allocate(pool: &BufferPool, count: usize) -> Vec<PageId> {
    let mut pages = Vec::new();
    for _ in 0..count {
        let take = |mtr: &mut MiniTxn<'_>| {
            let page = mtr.allocate()?;
            mtr.set_image(page, CONTENT);
            Ok(mtr.page(page))
        };
        pages.push(pool.write(take).await.unwrap().0);
    }
    pages
}

async fn free(pool: &BufferPool, pages: &[PageId]) {
    for page in pages {
        pool.write(|mtr| mtr.free(*page)).await.unwrap();
    }
}

async fn volume_with_free_pages(count: usize) -> (Arc<MemoryStore>, Arc<BufferPool>, Vec<PageId>) {
    let store = MemoryStore::new();
    let pool = open(&store).await;
    let pages = allocate(&pool, count).await;
    free(&pool, &pages).await;
    (store, pool, pages)
}

async fn deallocate(pool: &BufferPool, depth: u64) -> usize {
    let (mut pass, mut total) = (Deallocation::plan(pool, depth).await.unwrap(), 0);
    while let Progress::Deallocated(pages) = pass.step(pool).await.unwrap() {
        total += pages;
    }
    total
}

async fn count_deallocated(store: &MemoryStore, pages: &[PageId]) -> usize {
    let mut count = 0;
    for page in pages {
        count += usize::from(store.read_page(*page).await.unwrap().is_deallocated());
    }
    count
}

async fn is_pending(mut future: Pin<&mut impl Future>) -> bool {
    poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx).is_pending())).await
}

#[tokio::test]
async fn free_pages_are_emptied_once_and_without_being_read() {
    let (store, pool, pages) = volume_with_free_pages(PAGES).await;
    let (reads, log_bytes) = (store.page_read_count(), store.log_bytes());
    assert_eq!(deallocate(&pool, u64::MAX).await, PAGES - 3);
    assert_eq!(store.page_read_count(), reads);
    assert!(store.log_bytes() - log_bytes < 20 * PAGES as u64);
    assert_eq!(count_deallocated(&store, &pages).await, PAGES - 3);
    assert_eq!(deallocate(&pool, u64::MAX).await, 0);

    let reused = allocate(&pool, 700).await;
    assert_eq!(deallocate(&pool, u64::MAX).await, 0);
    assert_eq!(count_deallocated(&store, &reused).await, 0);
    free(&pool, &reused).await;
    assert_eq!(deallocate(&pool, u64::MAX).await, 699);
    assert_eq!(count_deallocated(&store, &pages).await, PAGES - 3);
}

#[tokio::test]
async fn the_next_writer_continues_from_the_bottom() {
    let (store, pool, pages) = volume_with_free_pages(PAGES).await;
    assert_eq!(deallocate(&pool, 1500).await, 1498);
    assert_eq!(count_deallocated(&store, &pages[1500..]).await, 0);
    let store = store.crash();
    assert_eq!(deallocate(&*open(&store).await, u64::MAX).await, PAGES - 1501);
    assert_eq!(store.page_read_count(), 3, "the control page and two trunks");
}

#[tokio::test]
async fn a_page_that_is_allocated_during_a_step_keeps_its_content() {
    let (store, pool, pages) = volume_with_free_pages(10).await;
    let other = allocate(&pool, 1).await;
    let batch = Batch::hold(&pool, pages[0], 8).unwrap().unwrap();
    let taken = allocate(&pool, 1).await;
    assert_eq!(pool.write(|mtr| batch.stage(mtr, &[])).await.unwrap().0, Progress::Finished);
    free(&pool, &other).await;
    assert_eq!(pool.write(|mtr| batch.stage(mtr, &[])).await.unwrap().0, Progress::Finished);
    assert_eq!(count_deallocated(&store, &taken).await, 0);
}

#[tokio::test]
async fn a_fetch_waits_until_the_deallocation_is_durable() {
    let (store, _, pages) = volume_with_free_pages(10).await;
    let pool = open(&store).await;
    let mut pass = Deallocation::plan(&pool, u64::MAX).await.unwrap();
    store.hold_vdl(true);
    let (mut step, mut fetch) = (pin!(pass.step(&pool)), pin!(pool.fetch(pages[5])));
    assert!(is_pending(step.as_mut()).await && is_pending(fetch.as_mut()).await);
    store.hold_vdl(false);
    assert_eq!(step.await.unwrap(), Progress::Deallocated(9));
    let _pin = fetch.await.unwrap();
    assert!(page::is_deallocated(&pool.read(pages[5]).unwrap()));
}

#[tokio::test]
async fn a_branch_deallocates_only_the_pages_that_it_stores() {
    let (origin, _, pages) = volume_with_free_pages(40).await;
    let branch = origin.branch();
    let pool = open(&branch).await;
    let own = allocate(&pool, 10).await;
    free(&pool, &own).await;
    let pool = open(&branch).await;
    drop((pool.fetch(pages[3]).await.unwrap(), pool.fetch(own[3]).await.unwrap()));
    assert_eq!(deallocate(&pool, u64::MAX).await, 10);
    assert_eq!(count_deallocated(&branch, &own).await, 10);
    assert_eq!(count_deallocated(&origin, &pages).await, 0);

    let second = branch.branch();
    assert_eq!(allocate(&*open(&second).await, 10).await.len(), 10);
    assert_eq!(count_deallocated(&second, &pages).await, 0);
}

#[tokio::test]
async fn not_even_cached_pages_are_deallocated_on_storage_that_reports_no_lsns() {
    let pool = BufferPool::new(TestStore::new(), 4 << 20).unwrap();
    space::format_if_new(&pool).await.unwrap();
    free(&pool, &allocate(&pool, 10).await).await;
    let mut pass = Deallocation::plan(&pool, u64::MAX).await.unwrap();
    assert_eq!(pass.step(&pool).await.unwrap(), Progress::Postponed);
}
