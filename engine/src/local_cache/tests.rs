//! Tests the local cache on a real file, including a disk that damages and loses writes.

use std::os::unix::fs::FileExt;

use sextant_testkit::wait_until;

use super::*;

const SLOTS: u64 = *BYTES.start() / PAGE_SIZE as u64;
const TEXT: &[u8] = b"the contents of a row";

fn new_cache() -> LocalCache {
    LocalCache::create(&std::env::temp_dir(), *BYTES.start()).unwrap()
}

fn image(id: u64, lsn: u64) -> Page {
    let mut image = Page::zero();
    image.0[100..][..TEXT.len()].copy_from_slice(TEXT);
    page::set_lsn_and_id(&mut image.0, PageId(id), Lsn(lsn));
    page::set_checksum(&mut image.0);
    image
}

/// Inserts pages, and waits for each write that becomes due.
fn store(cache: &LocalCache, ids: std::ops::Range<u64>, lsn: u64) {
    for id in ids {
        cache.insert(PageId(id), &image(id, lsn).0);
        wait_until("the pages are written", || cache.0.state.lock().buffered_pages() < WRITE_PAGES);
    }
}

async fn first_slot(cache: &LocalCache) -> AlignedBuffer {
    direct_io::read(&cache.0.file.file, 0, PAGE_SIZE).await.unwrap()
}

#[tokio::test]
async fn the_newest_pages_are_read_from_the_file_and_the_write_buffer() {
    let cache = Arc::new(new_cache());
    store(&cache, 0..SLOTS + 40, 7);
    let mut reads = tokio::task::JoinSet::new();
    for id in 0..SLOTS + 40 {
        let cache = Arc::clone(&cache);
        reads
            .spawn(async move { assert_eq!(cache.read(PageId(id)).await, (id >= 40).then(|| image(id, 7))) });
    }
    reads.join_all().await;
    assert!(!first_slot(&cache).await.bytes_mut().windows(TEXT.len()).any(|bytes| bytes == TEXT));
}

#[tokio::test]
async fn an_outdated_version_is_never_returned() {
    let cache = new_cache();
    store(&cache, 0..64, 7);
    store(&cache, 0..64, 7);
    assert_eq!(cache.0.state.lock().written, 64, "unchanged pages are not written again");
    store(&cache, 0..1, 8);
    cache.remove_outdated(PageId(1), Lsn(9));
    cache.0.state.lock().failed_at = Some(Instant::now());
    store(&cache, 2..3, 10);
    cache.0.state.lock().failed_at = None;
    assert_eq!(cache.read(PageId(0)).await, Some(image(0, 8)));
    assert_eq!(cache.read(PageId(1)).await, None);
    assert_eq!(cache.read(PageId(2)).await, None);
}

#[tokio::test]
async fn a_lost_write_a_flipped_bit_and_a_truncated_file_are_misses() {
    for fault in ["lost write", "flipped bit", "truncation"] {
        let cache = new_cache();
        store(&cache, 0..SLOTS, 7);
        let mut old = first_slot(&cache).await;
        store(&cache, 0..WRITE_PAGES, 8);
        let (file, mut flipped) = (&cache.0.file.file, first_slot(&cache).await);
        flipped.bytes_mut()[5000] ^= 1;
        match fault {
            "lost write" => file.write_all_at(old.bytes_mut(), 0).unwrap(),
            "flipped bit" => file.write_all_at(flipped.bytes_mut(), 0).unwrap(),
            _ => file.set_len(0).unwrap(),
        }
        assert_eq!(cache.read(PageId(0)).await, None, "{fault}");
        assert!(cache.0.state.lock().failed_at.take().is_some(), "{fault}");
        assert!(!cache.contains(PageId(0)) && cache.contains(PageId(1)), "{fault}");
    }
}

#[tokio::test]
async fn a_file_that_fails_twice_is_filled_anew() {
    let cache = new_cache();
    store(&cache, 0..64, 7);
    cache.0.file.file.set_len(0).unwrap();
    for id in 0..2 {
        assert_eq!(cache.read(PageId(id)).await, None);
        cache.0.state.lock().failed_at = Instant::now().checked_sub(SUSPENSION);
    }
    assert!(!cache.contains(PageId(2)));
    store(&cache, 0..64, 7);
    assert_eq!(cache.read(PageId(2)).await, Some(image(2, 7)));
}
