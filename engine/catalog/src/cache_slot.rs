//! A slot in which a higher layer caches what it derives from an object of a lower layer.

use std::any::Any;
use std::sync::OnceLock;

/// Holds one value whose type the owner of the slot does not know. Every use of a slot must name the same type.
#[derive(Default)]
pub struct CacheSlot(OnceLock<Box<dyn Any + Send + Sync>>);

impl CacheSlot {
    /// Returns the cached value, and computes it on the first call.
    pub fn get_or_init<T: Any + Send + Sync>(&self, compute: impl FnOnce() -> T) -> &T {
        self.0
            .get_or_init(|| Box::new(compute()))
            .downcast_ref()
            .expect("a cache slot must always hold the same type")
    }
}

/// A clone starts empty, because the owning object is cloned only to be modified, which would make the cached value stale.
impl Clone for CacheSlot {
    fn clone(&self) -> CacheSlot {
        CacheSlot::default()
    }
}

impl std::fmt::Debug for CacheSlot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CacheSlot")
    }
}
