//! State that each thread writes in a cache line of its own, and that a reader combines.
//!
//! A value starts as one copy, and gets its stripes once threads have often taken turns at it. Each stripe is allocated
//! at its first use. The many tables and statements that are not hot therefore cost no more memory.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64};

use sextant_resources::sync::{Mutex, MutexGuard};

/// The number of stripes. Further threads share them.
pub(crate) const STRIPES: usize = 64;

/// The number of changes of the writing thread after which a value gets its stripes.
const HANDOVERS_MAX: u8 = 100;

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

/// A value of which each thread has its own copy, once threads have often taken turns at it.
#[derive(Debug, Default)]
pub struct Striped<T> {
    first: T,
    /// The stripe of the thread that wrote the first copy last.
    last_writer: AtomicU8,
    handovers: AtomicU8,
    stripes: OnceLock<Box<[Stripe<T>]>>,
}

impl<T: Default> Striped<T> {
    /// Returns the copy that the calling thread is to write.
    #[inline]
    fn own(&self) -> &T {
        let own = own_stripe();
        match self.stripes.get() {
            Some(stripes) => &stripes[own].get_or_init(Box::default).0,
            None => {
                if usize::from(self.last_writer.load(Relaxed)) != own {
                    self.hand_over(own);
                }
                &self.first
            }
        }
    }

    #[cold]
    fn hand_over(&self, writer: usize) {
        self.last_writer.store(writer as u8, Relaxed);
        if self.handovers.fetch_add(1, Relaxed) >= HANDOVERS_MAX {
            self.spread();
        }
    }

    /// Creates the stripes. Writers leave the first copy alone from then on.
    fn spread(&self) {
        self.stripes.get_or_init(|| (0..STRIPES).map(|_| OnceLock::new()).collect());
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
        self.own().lock()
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
        self.0.own().0[counter].fetch_add(count, Relaxed);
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
    fn threads_that_take_turns_leave_the_first_copy() {
        let striped = Striped::<Mutex<u32>>::default();
        let other = (own_stripe() + 1) % STRIPES;
        for _ in 0..HANDOVERS_MAX {
            striped.hand_over(other);
        }
        *striped.lock_own() += 1;
        *striped.lock_own() += 10;
        assert_eq!(striped.copies().map(|copy| *copy.lock()).collect::<Vec<_>>(), [1, 10]);
    }
}
