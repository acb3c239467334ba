//! A wrapper that reports each acquisition and release of a raw lock to the [tally](super::tally).

use parking_lot::lock_api::{RawMutex, RawRwLock, RawRwLockTimed};

use super::tally;

pub struct Counted<R>(R);

impl<R> Counted<R> {
    #[inline]
    fn tried(&self, is_acquired: bool) -> bool {
        if is_acquired && tally::is_counting() {
            tally::acquired(std::ptr::from_ref(self).addr());
        }
        is_acquired
    }

    #[inline]
    fn releasing(&self) {
        if tally::is_counting() {
            tally::released(std::ptr::from_ref(self).addr());
        }
    }
}

// SAFETY: each method has exactly the effect of the wrapped lock's.
unsafe impl<R: RawMutex> RawMutex for Counted<R> {
    const INIT: Self = Counted(R::INIT);
    type GuardMarker = R::GuardMarker;

    #[inline]
    fn lock(&self) {
        self.0.lock();
        self.tried(true);
    }

    #[inline]
    fn try_lock(&self) -> bool {
        self.tried(self.0.try_lock())
    }

    #[inline]
    unsafe fn unlock(&self) {
        self.releasing();
        // SAFETY: the caller holds the lock.
        unsafe { self.0.unlock() }
    }
}

// SAFETY: each method has exactly the effect of the wrapped lock's.
unsafe impl<R: RawRwLock> RawRwLock for Counted<R> {
    const INIT: Self = Counted(R::INIT);
    type GuardMarker = R::GuardMarker;

    #[inline]
    fn lock_shared(&self) {
        self.0.lock_shared();
        self.tried(true);
    }

    #[inline]
    fn try_lock_shared(&self) -> bool {
        self.tried(self.0.try_lock_shared())
    }

    #[inline]
    unsafe fn unlock_shared(&self) {
        self.releasing();
        // SAFETY: the caller holds the shared lock.
        unsafe { self.0.unlock_shared() }
    }

    #[inline]
    fn lock_exclusive(&self) {
        self.0.lock_exclusive();
        self.tried(true);
    }

    #[inline]
    fn try_lock_exclusive(&self) -> bool {
        self.tried(self.0.try_lock_exclusive())
    }

    #[inline]
    unsafe fn unlock_exclusive(&self) {
        self.releasing();
        // SAFETY: the caller holds the exclusive lock.
        unsafe { self.0.unlock_exclusive() }
    }
}

// SAFETY: each method has exactly the effect of the wrapped lock's.
unsafe impl<R: RawRwLockTimed> RawRwLockTimed for Counted<R> {
    type Duration = R::Duration;
    type Instant = R::Instant;

    fn try_lock_shared_for(&self, timeout: R::Duration) -> bool {
        self.tried(self.0.try_lock_shared_for(timeout))
    }

    fn try_lock_shared_until(&self, timeout: R::Instant) -> bool {
        self.tried(self.0.try_lock_shared_until(timeout))
    }

    fn try_lock_exclusive_for(&self, timeout: R::Duration) -> bool {
        self.tried(self.0.try_lock_exclusive_for(timeout))
    }

    fn try_lock_exclusive_until(&self, timeout: R::Instant) -> bool {
        self.tried(self.0.try_lock_exclusive_until(timeout))
    }
}
