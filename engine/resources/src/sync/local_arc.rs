//! A reference to a shared value whose clones do not write the value's own reference count.

use std::ops::Deref;
use std::sync::Arc;

/// One session's reference to a value that all sessions use. Cloning it writes only a count of that session.
#[derive(Debug)]
#[expect(clippy::redundant_allocation, reason = "the outer count is the purpose")]
pub struct LocalArc<T>(Arc<Arc<T>>);

impl<T> LocalArc<T> {
    #[must_use]
    pub fn of(shared: &Arc<T>) -> LocalArc<T> {
        Arc::clone(shared).into()
    }
}

impl<T> From<Arc<T>> for LocalArc<T> {
    fn from(shared: Arc<T>) -> LocalArc<T> {
        LocalArc(Arc::new(shared))
    }
}

impl<T> Clone for LocalArc<T> {
    #[inline]
    fn clone(&self) -> LocalArc<T> {
        LocalArc(Arc::clone(&self.0))
    }
}

impl<T> Deref for LocalArc<T> {
    type Target = Arc<T>;

    #[inline]
    fn deref(&self) -> &Arc<T> {
        &self.0
    }
}
