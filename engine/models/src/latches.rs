//! Concurrency models of latches and mini-transactions: what other threads see of pages that are being modified.

use sextant_redo::PageId;
use shuttle::future::block_on;

use crate::buffer::Step;
use crate::cache::World;
use crate::mtr::{MiniTxn, PageHandle};
use crate::sync::scheduling_point;

const MARK: usize = 100;

fn latch(mtr: &mut MiniTxn<'_>, page: u64) -> Step<PageHandle> {
    mtr.pool().check_ensured(PageId(page))?;
    mtr.latch(PageId(page))
}

/// Increments the counters of both pages in one mini-transaction, latching them in the given order.
fn count_both(world: &World, pages: [u64; 2]) {
    world.write(|mtr| {
        for page in pages {
            let h = latch(mtr, page)?;
            let before = mtr.bytes(h)[MARK];
            scheduling_point();
            mtr.set(h, MARK, &[before + 1]);
        }
        Ok(())
    });
}

/// Reads the markers of pages 1 and 2, holding the latch of page 1 while it reads page 2.
fn both(world: &World) -> [u8; 2] {
    let step = || {
        let first = world.pool.read(PageId(1))?;
        scheduling_point();
        let second = world.pool.read_with_timeout(PageId(2))?;
        let marks = [first[MARK], second[MARK]];
        scheduling_point();
        assert_eq!(marks, [first[MARK], second[MARK]], "a page changed under a shared latch");
        Ok(marks)
    };
    block_on(world.pool.run(step)).expect("storage does not fail here")
}

/// Checks that a mini-transaction's changes to two pages become visible atomically.
pub fn mini_transaction_atomicity() {
    let world = World::new(4, 0);
    count_both(&world, [1, 2]);
    let writers = [(); 2].map(|()| world.spawn(|world| count_both(&world, [1, 2])));
    let reader = world.spawn(|world| {
        let mut last = 0;
        for _ in 0..3 {
            let [one, two] = both(&world);
            assert_eq!(one, two, "a reader saw only part of a mini-transaction's changes");
            assert!(one >= last, "a page's counter must not decrease, but it went back from {last} to {one}");
            last = one;
        }
    });
    let after = world.clone();
    world.ended(writers.into_iter().chain([reader]));
    assert_eq!(both(&after), [3, 3]);
}

/// Checks that latching pages in opposite orders cannot deadlock, because a thread that holds a latch waits only briefly for
/// another.
pub fn latches_in_opposite_order() {
    let world = World::new(4, 0);
    count_both(&world, [1, 2]);
    let threads = [[1, 2], [2, 1], [1, 2]].map(|pages| world.spawn(move |world| count_both(&world, pages)));
    let after = world.clone();
    world.ended(threads);
    assert_eq!(both(&after), [4, 4]);
}

/// Allocates pages (from the free list, or by extending the volume without a storage read) while another thread fetches the same
/// pages. The old image from storage must never overwrite a new page's contents.
pub fn allocation_during_fetch() {
    let world = World::new(4, 0);
    let allocate = |mark: u8| {
        world.spawn(move |world| {
            let page = world.write(|mtr| {
                let h = mtr.allocate()?;
                mtr.set_image(h, &[mark; 4000]);
                Ok(mtr.page(h))
            });
            let seen = || Ok(world.pool.read(page)?[MARK]);
            let read = || block_on(world.pool.run(seen)).expect("storage does not fail here");
            assert_eq!(
                read(),
                mark,
                "{page:?} lost its first contents, which were written when it was allocated"
            );
            // The other thread may now reuse the page from the free list.
            world.write(|mtr| mtr.free(page));
        })
    };
    let ask = world.spawn(|world| {
        for page in [1, 2, 1] {
            drop(block_on(world.pool.fetch(PageId(page))).expect("fetched"));
        }
    });
    let threads = [allocate(7), allocate(9), ask];
    let after = world.clone();
    world.ended(threads);
    let usage = block_on(after.pool.run(|| crate::space::usage(&after.pool))).expect("read");
    // The second allocation either reused the page that the first one freed or got a new page.
    assert!((2..=3).contains(&usage.pages) && usage.free == usage.pages - 1, "{usage:?}");
}
