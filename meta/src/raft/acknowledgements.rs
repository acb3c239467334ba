//! Records when each member last acknowledged the leader's log. A member counts as a voter only while it does.
//! Any other reply proves nothing: a member that exits at every start also answers until it has exited.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The time of each member's last acknowledgement. Clones share state.
#[derive(Clone, Default)]
pub(super) struct Acknowledgements(Arc<Mutex<BTreeMap<u64, Instant>>>);

impl Acknowledgements {
    /// Records that `member` has stored entries or a snapshot, or has confirmed that it lacks no committed entry.
    pub(super) fn record(&self, member: u64) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(member, Instant::now());
    }

    /// Returns the time since the last acknowledgement of `member`, or `Duration::MAX` if there was none.
    pub(super) fn silence(&self, member: u64) -> Duration {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&member).copied();
        last.map_or(Duration::MAX, |at| at.elapsed())
    }
}
