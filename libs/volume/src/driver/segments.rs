//! Creates, opens and truncates segments in batches, by storage node.
//!
//! One task sends all requests of a batch before it reads the first reply. The node therefore makes them durable in a few log
//! writes, and the metadata service records all created segments in one command.

use sextant_redo::TruncationRange;
use sextant_redo::wire::{Reply, Request, SegmentError, SegmentState};

use super::Driver;
use super::join::state_of;
use super::state::Core;
use crate::calls::CallError;
use crate::directory::from_meta;
use crate::recovery::SegmentIndex;

/// The maximum number of segments in a batch.
const BATCH_MAX: usize = 4096;

/// The result for each segment of a batch, in the batch's order.
pub(super) type States = Vec<Result<SegmentState, CallError>>;

impl Core {
    /// Records whether a segment went back to an old state. Its earlier acknowledgements are then void.
    fn set_stale(&mut self, at: SegmentIndex, is_stale: bool) {
        self.member(at).is_stale = is_stale;
        if is_stale && let Some(tracker) = &mut self.tracker {
            tracker.reset_member(at.group, at.member);
        }
    }

    /// Splits segments into batches, and returns each batch with its node.
    pub(super) fn batches(&self, places: Vec<SegmentIndex>) -> Vec<(usize, Vec<SegmentIndex>)> {
        let mut by_node = vec![Vec::new(); self.nodes.len()];
        places.into_iter().for_each(|at| by_node[self.node_of(at)].push(at));
        let mut batches = Vec::new();
        for (node, places) in by_node.iter().enumerate() {
            batches.extend(places.chunks(BATCH_MAX).map(|batch| (node, batch.to_vec())));
        }
        batches
    }
}

impl Driver {
    /// Like [`Driver::open_segments`] for one segment.
    pub(crate) async fn open_segment(&self, at: SegmentIndex) -> Result<SegmentState, CallError> {
        let node = self.core.borrow().node_of(at);
        self.open_segments(node, &[at]).await.remove(0)
    }

    /// Records the volume and membership epochs on segments of one node, and creates those that never existed.
    pub(super) async fn open_segments(&self, node: usize, places: &[SegmentIndex]) -> States {
        let (mut new, connection) = (Vec::new(), self.core.borrow().nodes[node].generation);
        let request = |(index, at): (usize, &SegmentIndex)| {
            let core = self.core.borrow();
            let (group, epochs) = (&core.groups[at.group], core.epochs(at.group, self.epoch.get()));
            let (segment, member) = (group.segment, &group.members[at.member]);
            if member.created {
                return Request::OpenSegment { segment, epochs };
            }
            new.push((index, (segment.pg, epochs.membership)));
            // This request opens the segment if it already exists.
            Request::CreateSegment { segment, epochs, kind: member.kind }
        };
        let mut states = self.call_each(node, places.iter().enumerate().map(request), state_of).await;
        let (new, groups): (Vec<usize>, Vec<_>) =
            new.into_iter().filter(|(index, _)| states[*index].is_ok()).unzip();
        if !new.is_empty() {
            // A new segment counts toward quorums only after the metadata service has recorded its creation.
            // That record keeps it from ever being recreated empty.
            let (id, epoch) = (self.core.borrow().nodes[node].id, self.epoch.get());
            match self.directory.mark_copies(self.setup.volume, epoch, &groups, id).await {
                Ok(()) => {
                    new.iter().for_each(|index| self.core.borrow_mut().member(places[*index]).created = true)
                }
                Err(error) => {
                    let error = from_meta(&error, epoch);
                    new.iter()
                        .for_each(|index| states[*index] = Err(CallError::Unexpected(error.to_string())));
                    if !error.is_retryable() {
                        self.lose(error);
                    }
                }
            }
        }
        for (at, state) in places.iter().zip(&states) {
            let is_stale = matches!(state, Err(CallError::Refused(SegmentError::NotComplete { .. })));
            self.core.borrow_mut().set_stale(*at, is_stale);
            if let Ok(state) = state {
                self.core.borrow_mut().member(*at).opened_on = connection;
                self.core.borrow_mut().on_recorded(*at, node, state.epochs.membership);
            }
        }
        states
    }

    /// Sends the list of truncation ranges to segments of one node.
    pub(super) async fn truncate_segments(
        &self,
        node: usize,
        places: &[SegmentIndex],
        ranges: &[TruncationRange],
    ) -> States {
        let request = |at: &SegmentIndex| {
            let core = self.core.borrow();
            let (segment, epochs) = (core.groups[at.group].segment, core.epochs(at.group, self.epoch.get()));
            Request::Truncate { segment, epochs, ranges: ranges.to_vec() }
        };
        let check = |state: SegmentState| {
            if state.truncations == ranges {
                return Ok(state);
            }
            let (known, sent) = (state.truncations.len(), ranges.len());
            Err(CallError::Unexpected(format!(
                "the segment reports {known} truncation ranges, but {sent} were sent"
            )))
        };
        let states = self.call_each(node, places.iter().map(request), state_of).await;
        states.into_iter().map(|state| state.and_then(check)).collect()
    }

    /// Opens segments of one node while the volume is already in service, and sends the truncation ranges to
    /// those that lack them.
    pub(super) async fn prepare_segments(&self, node: usize, places: &[SegmentIndex]) -> States {
        let mut states = self.open_segments(node, places).await;
        let ranges = self.core.borrow().ranges.clone();
        let (outdated, places): (Vec<_>, Vec<SegmentIndex>) = states
            .iter_mut()
            .zip(places.iter().copied())
            .filter(|(state, _)| matches!(state, Ok(state) if state.truncations != ranges))
            .unzip();
        for (state, truncated) in
            outdated.into_iter().zip(self.truncate_segments(node, &places, &ranges).await)
        {
            *state = truncated;
        }
        states
    }

    /// Sends all requests and then collects the replies. After one timeout, the remaining replies are not awaited.
    pub(super) async fn call_each<T>(
        &self,
        node: usize,
        requests: impl Iterator<Item = Request>,
        decode: impl Fn(Reply) -> Result<T, CallError>,
    ) -> Vec<Result<T, CallError>> {
        let calls: Vec<_> = requests.map(|request| self.start_call(node, &request)).collect();
        let mut results = Vec::with_capacity(calls.len());
        for call in calls {
            let result = match call {
                _ if matches!(results.last(), Some(Err(CallError::TimedOut))) => Err(CallError::TimedOut),
                Ok(reply) => self.await_reply(reply).await.and_then(&decode),
                Err(error) => Err(error),
            };
            results.push(result);
        }
        results
    }
}
