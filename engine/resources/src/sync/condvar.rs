//! A condition variable for the counted mutex, since that of `parking_lot` accepts only its own.

use super::MutexGuard;

#[derive(Debug, Default)]
pub struct Condvar {
    /// A waiter holds this lock from before it releases its mutex until it sleeps, so it misses no signal.
    entry: parking_lot::Mutex<()>,
    signal: parking_lot::Condvar,
}

impl Condvar {
    #[must_use]
    pub fn new() -> Condvar {
        Condvar::default()
    }

    pub fn wait<T>(&self, guard: &mut MutexGuard<'_, T>) {
        let mut entry = self.entry.lock();
        MutexGuard::unlocked(guard, move || {
            self.signal.wait(&mut entry);
            drop(entry);
        });
    }

    pub fn wait_while<T>(&self, guard: &mut MutexGuard<'_, T>, mut condition: impl FnMut(&mut T) -> bool) {
        while condition(&mut **guard) {
            self.wait(guard);
        }
    }

    pub fn notify_one(&self) -> bool {
        let _entry = self.entry.lock();
        self.signal.notify_one()
    }

    pub fn notify_all(&self) -> usize {
        let _entry = self.entry.lock();
        self.signal.notify_all()
    }
}
