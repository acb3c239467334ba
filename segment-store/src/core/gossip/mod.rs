//! Gossip: a segment compares its state with a peer's and fetches what it is missing, without involving the writer.
//!
//! Gossip makes only changes that the engine that opens or writes the volume could have made at the same
//! moment:
//! - **Epochs.** A peer's higher epoch came, directly or through other peers, from an engine that was opening
//!   the volume. Recording it has the same effect as that engine's `OpenSegment`, which only fences older
//!   writers.
//! - **Truncation list.** A list is adopted only under the epoch of the opening that wrote it, that is, when
//!   its last range has the volume epoch recorded here. An opening chooses its list once, so adopting the
//!   list is equivalent to receiving that opening's own `Truncate`, whether or not its engine is still alive.
//!   An older list is never adopted under a newer epoch: the recovery in progress relies on the records that
//!   this segment has reported, and will send its own list. A range that is missing from the newest list
//!   belongs to an opening that never completed, and is dropped when that list is adopted.
//! - **Log.** Log is fetched only between segments with equal epochs and equal lists that include the current
//!   opening's range. Both then regard the same records as live, and everything below the peer's SCL is
//!   either at or below the VDL that the opening found, or was written by the current writer for all six
//!   segments. Fetched log is admitted as if it came from the writer, under the epochs of the request, so it
//!   is fenced if another engine has opened the volume meanwhile.
//! - **Pages.** Pages are copied only if no peer's log reaches back far enough ([`super::copying`]), and only from full segments.
//!   A tail segment has no pages, and skips ahead instead ([`super::tail`]).

pub(crate) mod schedule;
pub(crate) mod turns;

use std::time::Duration;

use sextant_redo::wire::{Epochs, SegmentState};
use sextant_redo::{Lsn, PageId, SegmentKind, TruncationRange, VolumeEpoch};

use super::{PageCopyState, Segment};

/// The gossip interval for a segment that is, or appears to be, missing data.
pub const CATCH_UP_INTERVAL: Duration = Duration::from_millis(100);
/// The gossip interval for an up-to-date full segment.
pub const HEALTHY_INTERVAL: Duration = Duration::from_secs(2);

/// The number of peers that must report the same state as this segment to prove it up to date. Together with
/// it, they form a read quorum.
const AGREEING_PEERS: usize = 2;

/// The gossip interval for an up-to-date log-only (tail) segment. Its peers' replies determine how much log
/// it may discard.
pub const TAIL_HEALTHY_INTERVAL: Duration = Duration::from_millis(500);

/// The local segment's state, as gossip compares it with a peer's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalState {
    /// Whether the segment stores log and pages (full) or only log (tail).
    pub kind: SegmentKind,
    /// The state that this segment reports to peers.
    pub state: SegmentState,
    /// Whether the segment knows the truncation ranges that apply in its current epoch, and so can tell which
    /// records are void.
    pub cleared: bool,
    /// The page copy in progress, if any.
    pub copying: Option<PageCopyState>,
    /// The LSN up to which the log has no hole, starting from the SCL, or from the copy point during a page copy.
    pub reach: Lsn,
    /// The number of holes in the log below the highest LSN.
    pub holes: usize,
}

impl LocalState {
    /// Captures the current state of `segment`.
    #[must_use]
    pub fn from_segment(segment: &Segment) -> LocalState {
        let (state, copying) = (segment.state(), segment.copy_in_progress());
        let reach =
            copying.map_or(state.scl, |copying| segment.chain().coverage().contiguous_end(copying.point));
        let holes = segment.chain().coverage().hole_count();
        LocalState {
            kind: segment.kind(),
            state,
            cleared: segment.has_current_truncations(),
            copying,
            reach,
            holes,
        }
    }

    /// Whether the segment is known to be missing log, pages or the current truncation range.
    #[must_use]
    pub fn is_missing_data(&self) -> bool {
        self.holes > 0 || self.copying.is_some() || !self.cleared
    }
}

/// The next gossip action for a segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Do nothing: the peer has nothing that this segment needs and may fetch now.
    Rest,
    /// Record these epochs, then compare again.
    Record(Epochs),
    /// Adopt this truncation list, then compare again.
    TakeList(Vec<TruncationRange>),
    /// Fetch the log in `(after, up_to]` from the peer.
    Fetch {
        /// The exclusive lower bound.
        after: Lsn,
        /// The inclusive upper bound.
        up_to: Lsn,
    },
    /// Fetch page images as of `at`, starting at page `from`.
    Copy {
        /// The LSN up to which the images must include all records. Zero lets the peer choose it.
        at: Lsn,
        /// The first page to fetch.
        from: PageId,
    },
    /// For a log-only (tail) segment: skip ahead to an LSN up to which all full segments are complete, if one
    /// is known.
    Begin,
}

/// The result of comparing this segment with a single peer.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Comparison {
    Step(Step),
    /// The peer is ahead, but has already discarded the log that this segment needs.
    LogGone,
}

fn newest(list: &[TruncationRange]) -> VolumeEpoch {
    list.last().map_or(VolumeEpoch::default(), |range| range.epoch)
}

fn compare(mine: &LocalState, theirs: &SegmentState) -> Comparison {
    let (ours, peers) = (mine.state.epochs, theirs.epochs);
    let both =
        Epochs { volume: ours.volume.max(peers.volume), membership: ours.membership.max(peers.membership) };
    let step = if both != ours {
        Step::Record(both)
    } else if peers != ours {
        Step::Rest
    } else if mine.state.truncations != theirs.truncations {
        let list = &theirs.truncations;
        let is_newest = newest(list) == ours.volume && newest(list) > newest(&mine.state.truncations);
        if is_newest { Step::TakeList(list.clone()) } else { Step::Rest }
    } else if !mine.cleared || theirs.scl <= mine.reach {
        Step::Rest
    } else if theirs.log_start > mine.reach {
        return Comparison::LogGone;
    } else {
        Step::Fetch { after: mine.reach, up_to: theirs.scl }
    };
    Comparison::Step(step)
}

/// The gossip state of one segment: which peer to contact next, and what earlier replies showed.
#[derive(Debug, Clone, Default)]
pub struct Gossip {
    /// When a peer was last contacted.
    asked: Option<Duration>,
    /// The minimum delay before the next request, even if data is missing. It limits the copy rate.
    pause: Duration,
    turn: usize,
    /// The epochs under which the values of the following fields were observed.
    under: Epochs,
    /// The highest SCL seen on a peer that was ahead of this segment.
    ahead: Lsn,
    /// The number of consecutive replies that offered no log while some peer is known to be ahead.
    in_vain: usize,
    /// Whether a peer counted in `in_vain` is ahead of this segment but has already discarded the log that it
    /// needs.
    log_gone: bool,
    /// Whether the last step requested log or started a page copy. If the data then arrives, `in_vain` is reset.
    asks_anew: bool,
    /// Whether to fetch pages next. A page copy alternates between pages and log, because peers discard log over time.
    pages_next: bool,
    /// How many consecutive peers had the same epochs and SCL as this segment, and those values.
    agreed: (usize, Epochs, Lsn),
}

impl Gossip {
    /// Creates the gossip state. `seed` selects the first peer, so that segments do not all contact the same one.
    #[must_use]
    pub fn new(seed: usize) -> Gossip {
        Gossip { turn: seed, ..Gossip::default() }
    }

    /// Whether it is time to contact a peer. The interval is shorter while data is, or appears to be, missing.
    #[must_use]
    pub fn is_due(&self, now: Duration, mine: &LocalState) -> bool {
        // An empty successor has no hole to show that it lacks data.
        let is_new = mine.reach == Lsn::ZERO && mine.state.epochs.membership.0 > 1 && self.agreed.0 == 0;
        let wanting = is_new || mine.is_missing_data() || self.ahead > mine.reach;
        let well = if mine.kind.is_full() { HEALTHY_INTERVAL } else { TAIL_HEALTHY_INTERVAL };
        let interval = self.pause.max(if wanting { CATCH_UP_INTERVAL } else { well });
        self.asked.is_none_or(|asked| now >= asked + interval)
    }

    /// Whether the segment has not changed since a read quorum had the same state, and so need not poll by
    /// itself. A tail segment polls until it has discarded its log.
    pub(crate) fn is_quiet(&self, mine: &LocalState) -> bool {
        let (peers, epochs, scl) = self.agreed;
        peers >= AGREEING_PEERS
            && (epochs, scl) == (mine.state.epochs, mine.state.scl)
            && (mine.kind.is_full() || mine.state.log_start >= scl)
            && !mine.is_missing_data()
            && self.ahead <= mine.reach
    }

    /// Forgets that peers have agreed, because they may have advanced since.
    pub(crate) fn forget_agreement(&mut self) {
        self.agreed.0 = 0;
    }

    /// Whether the segment is copying pages, or has found that it may have to.
    pub(crate) fn needs_pages(&self, mine: &LocalState) -> bool {
        mine.copying.is_some() || self.log_gone
    }

    /// Makes a page copy continue with pages instead of log.
    pub(crate) fn prefer_pages(&mut self) {
        self.pages_next = true;
    }

    /// Whether a quiet segment's exchange can be postponed on a node with `copies` segments.
    #[deprecated(note = "a node polls for its quiet segments in turn, at a fixed rate")]
    #[must_use]
    pub fn can_postpone(&self, now: Duration, mine: &LocalState, copies: usize) -> bool {
        let interval = HEALTHY_INTERVAL * u32::try_from(copies / 32).unwrap_or(u32::MAX);
        self.is_quiet(mine) && self.asked.is_some_and(|asked| now < asked + interval)
    }

    /// Returns the index of the next peer to contact, below `peers`.
    #[must_use]
    pub fn next_peer(&self, peers: usize) -> usize {
        self.turn % peers.max(1)
    }

    /// Chooses the next step after a peer of kind `peer` reported the state `theirs`. `peers` is the number of peers.
    pub fn on_peer_state(
        &mut self,
        mine: &LocalState,
        theirs: &SegmentState,
        peer: SegmentKind,
        peers: usize,
    ) -> Step {
        if self.under != mine.state.epochs {
            (self.under, self.ahead) = (mine.state.epochs, Lsn::ZERO);
            self.begin_round();
        }
        let (agreeing, epochs, scl) = self.agreed;
        let ours = (mine.state.epochs, mine.state.scl);
        let before = if (epochs, scl) == ours { agreeing } else { 0 };
        let agrees = (theirs.epochs, theirs.scl) == ours && theirs.truncations == mine.state.truncations;
        self.agreed = (if agrees { before.saturating_add(1) } else { 0 }, ours.0, ours.1);
        let step = match compare(mine, theirs) {
            Comparison::LogGone => {
                (self.in_vain, self.log_gone) = (self.in_vain + 1, true);
                self.ahead = self.ahead.max(theirs.scl);
                // Ask every peer before copying pages, because another peer may still have the log, and
                // fetching log is far cheaper than copying pages. A copy that is under way runs to its end.
                match (mine.kind, peer) {
                    _ if self.in_vain < peers || mine.copying.is_some() => {
                        self.copy_on(mine, peer, Step::Rest)
                    }
                    (SegmentKind::Tail, _) => Step::Begin,
                    (SegmentKind::Full, SegmentKind::Full) => copy_anew(theirs),
                    (SegmentKind::Full, SegmentKind::Tail) => Step::Rest,
                }
            }
            Comparison::Step(step @ Step::Fetch { .. }) => {
                let known = self.ahead;
                self.ahead = known.max(theirs.scl);
                if mine.copying.is_some() {
                    self.copy_on(mine, peer, step)
                } else if mine.reach < known {
                    step
                } else {
                    // This is the first time that a peer is seen ahead of this segment. The writer's batch is
                    // most likely still in flight, so wait instead of fetching it.
                    self.begin_round();
                    Step::Rest
                }
            }
            Comparison::Step(Step::Rest) => {
                self.offered_nothing(mine, peers);
                let may_copy = mine.cleared
                    && theirs.epochs == mine.state.epochs
                    && theirs.truncations == mine.state.truncations;
                if may_copy { self.copy_on(mine, peer, Step::Rest) } else { Step::Rest }
            }
            Comparison::Step(step) => step,
        };
        self.pages_next = !matches!(step, Step::Copy { .. });
        self.asks_anew = matches!(step, Step::Fetch { .. } | Step::Copy { at: Lsn::ZERO, .. });
        step
    }

    fn begin_round(&mut self) {
        (self.in_vain, self.log_gone) = (0, false);
    }

    /// Handles a peer that is not ahead, or cannot be compared now. Such replies are counted while some other peer is known to be
    /// ahead. If all peers have been asked and none is ahead any more, the segment stops trying to catch up to that peer's SCL.
    fn offered_nothing(&mut self, mine: &LocalState, peers: usize) {
        self.in_vain += 1;
        if self.ahead <= mine.reach || (self.in_vain >= peers && !self.log_gone) {
            self.ahead = Lsn::ZERO;
            self.begin_round();
        }
    }

    /// Returns the next step of the page copy in progress, or `otherwise` if log should be fetched next or the peer has no pages.
    fn copy_on(&self, mine: &LocalState, peer: SegmentKind, otherwise: Step) -> Step {
        match mine.copying.filter(|_| peer.is_full()) {
            Some(PageCopyState { point, next }) if self.pages_next || otherwise == Step::Rest => {
                Step::Copy { at: point, from: next }
            }
            _ => otherwise,
        }
    }

    /// Records that the peer delivered the requested data. The same peer is contacted again after `pause`.
    pub fn on_progress(&mut self, now: Duration, pause: Duration) {
        (self.asked, self.pause) = (Some(now), pause);
        if std::mem::take(&mut self.asks_anew) {
            // Reset `in_vain` only when data arrives, not when it is requested. Otherwise a peer that
            // advertises log but cannot deliver it would be retried forever, and the segment would never fall
            // back to copying pages.
            self.begin_round();
        }
    }

    /// Records that the peer had nothing to offer or failed to deliver it, and moves on to the next peer.
    pub fn on_no_progress(&mut self, now: Duration) {
        (self.asked, self.pause) = (Some(now), Duration::ZERO);
        self.turn = self.turn.wrapping_add(1);
    }
}

fn copy_anew(theirs: &SegmentState) -> Step {
    debug_assert!(theirs.log_start > Lsn::ZERO);
    Step::Copy { at: Lsn::ZERO, from: PageId(0) }
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CATCH_UP_INTERVAL`")]
pub use self::CATCH_UP_INTERVAL as SOON;
#[deprecated(since = "0.3.0", note = "renamed to `HEALTHY_INTERVAL`")]
pub use self::HEALTHY_INTERVAL as WELL;
#[deprecated(since = "0.3.0", note = "renamed to `LocalState`")]
pub use self::LocalState as Standing;
#[deprecated(since = "0.3.0", note = "renamed to `TAIL_HEALTHY_INTERVAL`")]
pub use self::TAIL_HEALTHY_INTERVAL as TAIL_WELL;
