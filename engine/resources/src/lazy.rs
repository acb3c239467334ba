//! A static value that is computed on first use, possibly inside code that a checkpoint can stop.

use std::ops::Deref;
use std::sync::OnceLock;

/// Like `LazyLock`, but an initialization that is stopped runs again at the next use, instead of poisoning the value.
pub struct Lazy<T>(OnceLock<T>, fn() -> T);

impl<T> Lazy<T> {
    pub const fn new(initialize: fn() -> T) -> Lazy<T> {
        Lazy(OnceLock::new(), initialize)
    }
}

impl<T> Deref for Lazy<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        self.0.get_or_init(self.1)
    }
}
