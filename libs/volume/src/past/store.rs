//! A read-only volume frozen at a past LSN.

use std::sync::Arc;

use super::PointInTimeReader;
use crate::LogStore;
use crate::follow::{PageSource, ReplicaStore};

/// Returns the store for a database as of a past LSN. It is a replica's store that never receives log: it is read-only, snapshots
/// see what was committed at that LSN, and transactions then in progress are invisible.
#[must_use]
pub fn point_in_time_store(past: Arc<PointInTimeReader>) -> Arc<dyn LogStore> {
    let point = past.point();
    ReplicaStore::new(past as Arc<dyn PageSource>, point, Vec::new())
}
