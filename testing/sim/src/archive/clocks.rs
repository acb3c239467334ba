//! The processes' wall clocks, of which at most one is wrong, and the time on which they agree.

use std::cell::Cell;
use std::rc::Rc;

use sextant_history::archive::LocalFuture;
use sextant_meta::clock::{Vote, majority_time};
use sextant_redo::NodeId;
use sextant_segment_store::history::AgreedClock;
use sextant_segment_store::host::Host;

use super::SimArchive;
use crate::meta::MEMBERS;
use crate::mutant::Mutant;
use crate::node::agenda::SimHost;

const MICROS: u64 = 1_000_000;

/// The owner of a wall clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WallClock {
    Node(NodeId),
    Member(usize),
    /// The host on which all writers run.
    Writer,
}

/// Each reading takes the true Unix time in seconds, and returns Unix time in microseconds.
pub(crate) struct WallClocks {
    /// The wrong clock, and its error in seconds.
    pub(crate) wrong: Cell<Option<(WallClock, i64)>>,
    pub(super) mutant: Option<Mutant>,
}

impl WallClocks {
    pub(crate) fn own(&self, clock: WallClock, second: u64) -> u64 {
        let shift = self.wrong.get().filter(|(wrong, _)| *wrong == clock).map_or(0, |(_, shift)| shift);
        second.saturating_add_signed(shift) * MICROS
    }

    fn trusts_itself(&self, clock: WallClock) -> bool {
        let bug = if clock == WallClock::Writer {
            Mutant::CommitTimeByOwnClock
        } else {
            Mutant::RetentionByOwnClock
        };
        self.mutant == Some(bug)
    }

    pub(crate) fn agreed(&self, clock: WallClock, second: u64) -> Option<u64> {
        let own = self.own(clock, second);
        let vote = |member| Vote::exact(self.own(WallClock::Member(member), second));
        let votes: Vec<Vote> = (0..MEMBERS).map(vote).collect();
        if self.trusts_itself(clock) { Some(own) } else { majority_time(own, &votes, MEMBERS) }
    }
}

/// A storage node's access to the agreed time.
pub(crate) struct NodeClock {
    pub(crate) archive: Rc<SimArchive>,
    pub(crate) host: Rc<SimHost>,
    pub(crate) clock: WallClock,
}

impl AgreedClock for NodeClock {
    fn now_micros(&self) -> LocalFuture<'_, Option<u64>> {
        Box::pin(async { self.archive.clocks.agreed(self.clock, self.archive.second(self.host.now())) })
    }

    fn expiry_second(&self) -> LocalFuture<'_, Option<u64>> {
        Box::pin(async { self.now_micros().await.map(|micros| micros / MICROS) })
    }
}
