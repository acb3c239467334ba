//! Concurrency models of the page cache: pinning, eviction and page fetches.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;

use sextant_redo::PageId;
use shuttle::future::block_on;
use shuttle::thread::{self, JoinHandle};

use crate::buffer::{BufferPool, Step, StorageError};
use crate::mtr::MiniTxn;
use crate::space;
use crate::store::ModelStore;
use crate::sync::{one_in, scheduling_point, sleep};

/// The offsets of two marker bytes, near the start and near the end of a page's body.
const FRONT: usize = 100;
const BACK: usize = 8000;

/// A model volume and a page cache over it.
#[derive(Clone)]
pub(crate) struct World {
    pub(crate) store: Arc<ModelStore>,
    pub(crate) pool: Arc<BufferPool>,
}

impl World {
    /// Creates a cache of `frames` frames. Pages 1 to `pages` contain their own page number as a marker.
    pub(crate) fn new(frames: usize, pages: u64) -> World {
        let store = ModelStore::new();
        let pool = BufferPool::with_frames(store.clone(), frames).expect("a mapping");
        let world = World { store, pool };
        block_on(space::format_if_new(&world.pool)).expect("formatted");
        for page in 1..=pages {
            world.write(|mtr| {
                mtr.pool().check_ensured(PageId(page))?;
                let h = mtr.latch(PageId(page))?;
                mtr.set(h, FRONT, &[page as u8]);
                mtr.set(h, BACK, &[page as u8]);
                Ok(())
            });
        }
        world
    }

    /// Runs a write step, retrying while the cache is full. The cache's timeout uses the model clock, so it can expire before
    /// other threads have run.
    pub(crate) fn write<T>(&self, mut step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send) -> T {
        loop {
            match block_on(self.pool.write(&mut step)) {
                Ok((value, _)) => return value,
                Err(StorageError::CacheFull { .. }) => thread::yield_now(),
                Err(error) => panic!("unexpected storage error: {error}"),
            }
        }
    }

    pub(crate) fn spawn(&self, run: impl FnOnce(World) + Send + 'static) -> JoinHandle<()> {
        let world = self.clone();
        thread::spawn(move || run(world))
    }

    /// Reads both markers of the page, with a scheduling point between the two reads.
    fn marks(&self, page: u64) -> Result<(u8, u8), StorageError> {
        block_on(self.pool.run(|| {
            let guard = self.pool.read(PageId(page))?;
            let front = guard[FRONT];
            scheduling_point();
            Ok((front, guard[BACK]))
        }))
    }

    fn holds_its_number(&self, page: u64) {
        assert_eq!(self.marks(page), Ok((page as u8, page as u8)), "page {page}");
    }

    /// Checks that the page to which `hint` currently points, if any, contains its own page number in both marker bytes.
    fn check_hinted_page(&self, hint: u64) {
        let Some((page, guard)) = self.pool.read_hinted(hint) else { return };
        let front = guard[FRONT];
        scheduling_point();
        assert!(page.0 == 0 || (front, guard[BACK]) == (page.0 as u8, page.0 as u8), "page {}", page.0);
    }

    /// Spawns a thread that increments the markers of each page in `order` and calls `then` after each page.
    fn count(&self, order: [u64; 3], then: fn(&World, u64)) -> JoinHandle<()> {
        self.spawn(move |world| {
            for page in order {
                world.write(|mtr| {
                    mtr.pool().check_ensured(PageId(page))?;
                    let h = mtr.latch(PageId(page))?;
                    let before = mtr.bytes(h)[FRONT];
                    scheduling_point();
                    mtr.set(h, FRONT, &[before + 1]);
                    mtr.set(h, BACK, &[before + 1]);
                    Ok(())
                });
                then(&world, page);
            }
        })
    }

    /// Joins the threads and returns the counters of pages 1 to 3.
    fn counted(self, threads: impl IntoIterator<Item = JoinHandle<()>>) -> [u8; 3] {
        let after = self.clone();
        self.ended(threads);
        [1, 2, 3].map(|page| after.marks(page).expect("read").0)
    }

    pub(crate) fn ended(self, threads: impl IntoIterator<Item = JoinHandle<()>>) {
        for thread in threads {
            thread.join().expect("a thread ends well");
        }
        self.store.check_ended();
    }
}

/// Runs three threads against a cache that is too small. A pinned page must stay cached, and an unpinned page must be either
/// intact or reported missing.
fn crowd(frames: usize, pinning: [&'static [u64]; 2], looking: &'static [u64]) {
    let pages = looking.iter().copied().max().unwrap_or(0);
    let world = World::new(frames, pages);
    let pin = |order: &'static [u64]| {
        world.spawn(move |world| {
            for &page in order {
                let pinned = block_on(world.pool.fetch(PageId(page))).expect("fetched");
                scheduling_point();
                let Ok(guard) = world.pool.read(PageId(page)) else {
                    panic!("pinned page {page} was evicted")
                };
                let front = guard[FRONT];
                scheduling_point();
                assert_eq!((front, guard[BACK]), (page as u8, page as u8), "page {page}");
                drop(guard);
                drop(pinned);
            }
        })
    };
    let look = world.spawn(|world| looking.iter().for_each(|page| world.holds_its_number(*page)));
    let threads = [pin(pinning[0]), pin(pinning[1]), look];
    world.ended(threads);
}

/// Models pinning and eviction with four pages in two frames.
pub fn pins_and_evictions() {
    crowd(2, [&[1, 2, 3, 4], &[4, 3, 1, 2]], &[2, 4, 1, 3]);
}

/// Models three pages in one frame, so that eviction always contends with readers for the same frame.
pub fn single_frame_contention() {
    crowd(1, [&[1, 2, 1, 3], &[3, 2, 3, 1]], &[2, 3, 2, 1]);
}

/// Checks that a read through a frame hint returns the page that it reports, while pages are loaded and evicted.
pub fn hinted_reads_during_eviction() {
    const PAGES: u64 = 3;
    let world = World::new(2, PAGES);
    let follow = |order: [u64; 3]| {
        world.spawn(move |world| {
            for page in order {
                let found = block_on(world.pool.run(|| {
                    let guard = world.pool.read(PageId(page))?;
                    world.pool.set_hint(page, &guard);
                    Ok(())
                }));
                assert_eq!(found, Ok(()));
                scheduling_point();
                (1..=PAGES).for_each(|hint| world.check_hinted_page(hint));
            }
        })
    };
    let look = world.spawn(|world| [2, 3, 1, 2].into_iter().for_each(|page| world.holds_its_number(page)));
    let threads = [follow([1, 2, 3]), follow([3, 1, 2]), look];
    world.ended(threads);
}

/// Checks that concurrent fetches of one page share a single storage request.
pub fn concurrent_fetches() {
    let world = World::new(2, 3);
    // Evict page 1.
    world.holds_its_number(2);
    world.holds_its_number(3);
    let before = world.store.reads.load(Ordering::Relaxed);
    let threads = [(); 3].map(|()| world.spawn(|world| world.holds_its_number(1)));
    let store = world.store.clone();
    world.ended(threads);
    assert_eq!(
        store.reads.load(Ordering::Relaxed),
        before + 1,
        "concurrent fetches of one page must share one storage request"
    );
}

/// Starts a fetch and drops it after a few polls, as a cancelled statement does.
async fn fetch_impatiently(pool: &BufferPool, page: PageId) {
    let mut fetch = pin!(pool.fetch(page));
    poll_fn(|cx| match fetch.as_mut().poll(cx) {
        Poll::Ready(_) => Poll::Ready(()),
        Poll::Pending if one_in(3) => Poll::Ready(()),
        Poll::Pending => {
            cx.waker().wake_by_ref();
            Poll::Pending
        }
    })
    .await;
}

/// Checks that when a read fails or a fetch is dropped, each waiter gets the error or takes over the fetch, and none hangs.
pub fn failed_or_dropped_fetches() {
    let world = World::new(2, 3);
    world.store.failing.store(true, Ordering::Relaxed);
    let stubborn = [1, 2].map(|first| {
        world.spawn(move |world| {
            for page in [first, 3] {
                loop {
                    match world.marks(page) {
                        Ok(marks) => break assert_eq!(marks, (page as u8, page as u8)),
                        Err(error) => assert!(matches!(error, StorageError::Volume(_)), "{error}"),
                    }
                }
            }
        })
    });
    let fickle = [1, 3].map(|page| {
        world.spawn(move |world| {
            block_on(fetch_impatiently(&world.pool, PageId(page)));
            block_on(fetch_impatiently(&world.pool, PageId(page)));
        })
    });
    world.ended(stubborn.into_iter().chain(fickle));
}

/// Increments counters in pages while the pages are evicted and the VDL lags. A stale page image would lose an increment.
pub fn updates_during_eviction() {
    let world = World::new(2, 0);
    let lag = world.spawn(|world| {
        for _ in 0..2 {
            world.store.memory.hold_vdl(true);
            (0..20).for_each(|_| scheduling_point());
            world.store.memory.hold_vdl(false);
            block_on(sleep(std::time::Duration::ZERO));
        }
    });
    let counting = [[1, 2, 3], [2, 3, 1], [3, 3, 2]].map(|order| world.count(order, |_, _| {}));
    let threads = counting.into_iter().chain([lag]);
    assert_eq!(world.counted(threads), [2, 3, 4]);
}

/// Like [`updates_during_eviction`], but with repeated batch reads of all pages, which must be as fresh as single-page reads.
pub fn batch_reads_during_eviction() {
    let world = World::new(2, 0);
    let read = world.spawn(|world| {
        let pages: Vec<PageId> = (1..=3).map(PageId).collect();
        for _ in 0..3 {
            match block_on(world.pool.fetch_together(&pages, pages.len())) {
                Ok(read) => assert!(read <= pages.len()),
                Err(error) => assert!(matches!(error, StorageError::CacheFull { .. }), "{error}"),
            }
        }
    });
    let threads = [world.count([1, 2, 3], |_, _| {}), world.count([2, 3, 1], |_, _| {}), read];
    assert_eq!(world.counted(threads), [2, 2, 2]);
}

/// Resizes the cache while pages are updated and read. A page that moves to another frame must keep its changes, and no reader may
/// see it torn.
pub fn resize_during_reads() {
    let world = World::new(3, 0);
    let whole = |world: &World, page| {
        let (front, back) = world.marks(page).expect("read");
        assert!(front > 0 && front == back, "page {page}: {front}, {back}");
    };
    let resize = world.spawn(|world| {
        for frames in [2, 3, 1, 3, 2] {
            world.pool.resize_to(frames);
            scheduling_point();
        }
    });
    let threads = [world.count([1, 2, 3], whole), world.count([3, 1, 2], whole), resize];
    assert_eq!(world.counted(threads), [2, 2, 2]);
}
