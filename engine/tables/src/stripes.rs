//! State that each thread writes in a cache line of its own, and that a reader combines.
//!
//! A value starts as one copy, and gets its stripes when two threads first collide on it. Each stripe is allocated
//! at its first use. The many tables and statements that are not hot therefore cost no more memory.

use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::{Mutex, MutexGuard};

/// The number of stripes. Further threads share them.
pub(crate) const STRIPES: usize = 64;

/// The number of live threads that use each stripe.
static USERS: Mutex<[u32; STRIPES]> = Mutex::new([0; STRIPES]);

/// A thread's use of a stripe.
struct Assignment(usize);

impl Assignment {
    fn least_used() -> Assignment {
        let mut users = USERS.lock();
        let stripe = (0..STRIPES).min_by_key(|stripe| users[*stripe]).unwrap_or(0);
        users[stripe] += 1;
        Assignment(stripe)
    }
}

impl Drop for Assignment {
    fn drop(&mut self) {
        USERS.lock()[self.0] -= 1;
    }
}

thread_local! {
    static ASSIGNMENT: Assignment = Assignment::least_used();
}

/// Returns the number of the calling thread's stripe. It only spreads the load: any thread may use any stripe.
#[inline]
pub(crate) fn own_stripe() -> usize {
    ASSIGNMENT.try_with(|assignment| assignment.0).unwrap_or(0)
}

/// Processors fetch cache lines in pairs, so the alignment is that of two.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Padded<T>(T);

type Stripe<T> = OnceLock<Box<Padded<T>>>;

/// A value of which each thread has its own copy, once threads have collided on it.
#[derive(Debug, Default)]
pub struct Striped<T> {
    first: T,
    stripes: OnceLock<Box<[Stripe<T>]>>,
}

impl<T: Default> Striped<T> {
    #[inline]
    fn is_spread(&self) -> bool {
        self.stripes.get().is_some()
    }

    /// Returns the calling thread's stripe. Writers leave the first copy alone from then on.
    #[inline]
    fn spread(&self) -> &T {
        let stripes = self.stripes.get_or_init(|| (0..STRIPES).map(|_| OnceLock::new()).collect());
        &stripes[own_stripe()].get_or_init(Box::default).0
    }

    fn allocated_stripes(&self) -> impl Iterator<Item = &T> {
        let stripes = self.stripes.get().into_iter().flat_map(|stripes| stripes.iter());
        stripes.filter_map(|stripe| stripe.get().map(|padded| &padded.0))
    }

    /// Returns all copies.
    pub fn copies(&self) -> impl Iterator<Item = &T> {
        std::iter::once(&self.first).chain(self.allocated_stripes())
    }
}

impl<T: Default> Striped<Mutex<T>> {
    /// Locks the copy that the calling thread is to write.
    #[inline]
    pub fn lock_own(&self) -> MutexGuard<'_, T> {
        let first = if self.is_spread() { None } else { self.first.try_lock() };
        first.unwrap_or_else(|| self.spread().lock())
    }
}

#[derive(Debug)]
struct Counts<const N: usize>([AtomicU64; N]);

impl<const N: usize> Default for Counts<N> {
    fn default() -> Counts<N> {
        Counts(std::array::from_fn(|_| AtomicU64::new(0)))
    }
}

/// `N` counters that are written often and read seldom. They wrap around, and order no other memory access.
#[derive(Debug, Default)]
pub struct Counters<const N: usize>(Striped<Counts<N>>);

impl<const N: usize> Counters<N> {
    #[inline]
    pub fn add(&self, counter: usize, count: u64) {
        if !self.0.is_spread() {
            let first = &self.0.first.0[counter];
            let before = first.load(Relaxed);
            if first.compare_exchange(before, before.wrapping_add(count), Relaxed, Relaxed).is_ok() {
                return;
            }
        }
        self.0.spread().0[counter].fetch_add(count, Relaxed);
    }

    #[must_use]
    pub fn get(&self, counter: usize) -> u64 {
        self.0.copies().map(|counts| counts.0[counter].load(Relaxed)).fold(0, u64::wrapping_add)
    }

    /// Sets a counter to zero and returns what it had. A concurrent addition is either returned or kept.
    #[must_use]
    pub fn take(&self, counter: usize) -> u64 {
        self.0.copies().map(|counts| counts.0[counter].swap(0, Relaxed)).fold(0, u64::wrapping_add)
    }

    pub(crate) fn set(&self, counter: usize, value: u64) {
        self.0.allocated_stripes().for_each(|counts| counts.0[counter].store(0, Relaxed));
        self.0.first.0[counter].store(value, Relaxed);
    }

    pub(crate) fn reset(&self) {
        (0..N).for_each(|counter| self.set(counter, 0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_thread_allocates_no_stripes() {
        let counters = Counters::<2>::default();
        (0..1000).for_each(|_| counters.add(1, 2));
        assert_eq!((counters.get(0), counters.get(1), counters.0.copies().count()), (0, 2000, 1));
    }

    #[test]
    fn no_count_is_lost_while_stripes_appear_and_are_taken() {
        let counters = Counters::<1>::default();
        let taken: u64 = std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..10_000).for_each(|_| counters.add(0, 1)));
            }
            counters.0.spread();
            (0..100).map(|_| counters.take(0)).sum()
        });
        assert_eq!(taken + counters.get(0), 40_000);
        counters.add(0, 1);
        counters.set(0, 7);
        assert_eq!(counters.get(0), 7);
    }

    #[test]
    fn a_collision_leaves_the_first_copy_for_good() {
        let striped = Striped::<Mutex<u32>>::default();
        let mut first = striped.lock_own();
        *first += 1;
        *striped.lock_own() += 10;
        drop(first);
        *striped.lock_own() += 100;
        assert_eq!(striped.copies().map(|copy| *copy.lock()).collect::<Vec<_>>(), [1, 110]);
    }
}
