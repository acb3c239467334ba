//! What the sessions of the SQL engine share data with. The locks are those of `parking_lot`. A build with debug assertions wraps them, so that a test can
//! [count](count_locks) the acquisitions that threads share.

#[cfg(debug_assertions)]
mod condvar;
#[cfg(debug_assertions)]
mod counted;
mod local_arc;
#[cfg(debug_assertions)]
mod tally;

#[cfg(debug_assertions)]
pub use condvar::Condvar;
pub use local_arc::LocalArc;
use parking_lot::lock_api;
#[cfg(not(debug_assertions))]
pub use parking_lot::{Condvar, RawMutex, RawRwLock};
#[cfg(debug_assertions)]
pub use tally::{LockUse, count_locks};

#[cfg(debug_assertions)]
pub type RawMutex = counted::Counted<parking_lot::RawMutex>;
#[cfg(debug_assertions)]
pub type RawRwLock = counted::Counted<parking_lot::RawRwLock>;

pub type Mutex<T> = lock_api::Mutex<RawMutex, T>;
pub type MutexGuard<'a, T> = lock_api::MutexGuard<'a, RawMutex, T>;
pub type RwLock<T> = lock_api::RwLock<RawRwLock, T>;
