//! Decides how long a node that is short of space waits for the archive: a pure core.
//!
//! The node waits for as long as the archive advances. It gives up on a group that has not advanced for
//! [`PATIENCE`], and on all groups if none has, so that an outage delays commits only once.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_redo::SegmentId;

/// This covers a takeover and a full run on a busy host.
pub(crate) const PATIENCE: Duration = Duration::from_secs(40);

#[derive(Debug, Default)]
pub(super) struct Patience {
    /// Since when each group has been awaited without advancing.
    groups: BTreeMap<SegmentId, Duration>,
    /// Since when some group has been awaited without any advancing.
    any: Option<Duration>,
    /// Whether a wait has expired, and no group has advanced since.
    has_expired: bool,
}

impl Patience {
    /// Starts to wait for a group, unless the node does already. Returns false if it has given up.
    /// `failing_since` is the start of the group's current archiving failure, which counts as waiting.
    pub(super) fn waits_for(
        &mut self,
        id: SegmentId,
        now: Duration,
        failing_since: Option<Duration>,
    ) -> bool {
        let since = *self.groups.entry(id).or_insert(failing_since.unwrap_or(now));
        let waits = now < since.min(*self.any.get_or_insert(now)) + PATIENCE;
        self.has_expired |= !waits;
        waits
    }

    /// Whether the node has given up on some group.
    pub(super) fn has_given_up(&self, now: Duration) -> bool {
        self.groups.values().any(|since| now >= *since + PATIENCE)
    }

    pub(super) fn on_progress(&mut self, id: SegmentId) {
        self.groups.remove(&id);
        (self.any, self.has_expired) = (None, false);
    }

    /// Ends all waits, unless the space came from giving up.
    pub(super) fn on_ample_space(&mut self) {
        if !self.has_expired {
            *self = Patience::default();
        }
    }

    pub(super) fn retain(&mut self, exists: impl Fn(&SegmentId) -> bool) {
        self.groups.retain(|id, _| exists(id));
        self.any = self.any.filter(|_| !self.groups.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;
    use crate::testing::SEGMENT;

    #[test]
    fn a_node_waits_once_for_an_outage_and_once_for_a_stuck_group() {
        let (mut patience, at) = (Patience::default(), Duration::from_secs);
        let [one, two, three] = [1, 2, 3].map(|pg| SegmentId { pg: PgId(pg), ..SEGMENT });
        for second in [0, 39, 78] {
            patience.on_progress(one);
            assert!(patience.waits_for(one, at(second), None));
        }
        assert!(patience.waits_for(one, at(117), None) && !patience.has_given_up(at(117)));
        assert!(!patience.waits_for(one, at(118), None) && patience.has_given_up(at(118)));
        patience.on_ample_space();
        assert!(!patience.waits_for(two, at(118), None), "no group advances");
        patience.on_progress(two);
        assert!(patience.waits_for(two, at(119), None) && !patience.waits_for(one, at(119), None));
        assert!(!patience.waits_for(three, at(119), Some(at(50))), "it has failed for long enough");
    }
}
