//! Keeps trees from being freed under background work that holds no table lock.
//!
//! A visitor enters, and then checks that its trees exist. Trees are made unfindable, and then freed once all earlier visitors
//! have left.

use std::sync::Arc;

use sextant_resources::sync::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

/// A guard that lasts for one short visit.
pub(crate) type Visit = OwnedRwLockReadGuard<()>;

#[derive(Debug, Default)]
pub(crate) struct Visitors(Mutex<Arc<RwLock<()>>>);

impl Visitors {
    pub(crate) async fn enter(&self) -> Visit {
        loop {
            let generation = self.0.lock().clone();
            let visit = generation.clone().read_owned().await;
            // No task would wait again for a generation that has been replaced.
            if Arc::ptr_eq(&generation, &self.0.lock()) {
                return visit;
            }
        }
    }

    /// Waits for the present visitors, without delaying new ones. Calls must not overlap.
    pub(super) async fn wait(&self) {
        let generation = std::mem::take(&mut *self.0.lock());
        drop(generation.write().await);
    }
}
