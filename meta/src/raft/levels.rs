//! Tracks the feature levels of the other members. An older build never receives log entries, snapshots or messages that it cannot
//! fully parse:
//!
//! - [`super::Group::propose`] appends a command only once the cluster's level is high enough.
//! - A connection to a member starts with a request for its level, which every build answers ([`super::network`]).
//! - The file is marked with the required level before anything newer is written to it ([`super::disk::Disk::require_level`]).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use sextant_redo::FeatureLevel;

/// How long a member's reported feature level is trusted. After that, the member may have restarted with
/// another build.
const FRESH: Duration = Duration::from_secs(2);

/// The feature level and time of each member's last reply. Clones share state.
#[derive(Clone, Default)]
pub(super) struct PeerLevels(Arc<Mutex<BTreeMap<u64, (FeatureLevel, Instant)>>>);

impl PeerLevels {
    /// Records a reply from `member` at feature `level`.
    pub(super) fn record_reply(&self, member: u64, level: FeatureLevel) {
        self.lock().insert(member, (level, Instant::now()));
    }

    /// Returns the reason why `member` is not known to support `level`, or `None` if it is.
    pub(super) fn unsupported_reason(&self, member: u64, level: FeatureLevel) -> Option<String> {
        match self.lock().get(&member) {
            Some((known, at)) if at.elapsed() < FRESH => {
                (*known < level).then(|| format!("runs a build that supports only feature level {known}"))
            }
            _ => Some("is silent".to_owned()),
        }
    }

    /// Whether any member's last reply, however long ago, was of a build below `level`.
    pub(super) fn has_older(&self, level: FeatureLevel) -> bool {
        self.lock().values().any(|(known, _)| *known < level)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, (FeatureLevel, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
