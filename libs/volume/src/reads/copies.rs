//! Chooses the copy of a protection group from which to read pages. A read needs no quorum, only one full segment with a high
//! enough SCL (P18 section 3.1). A lane asks the first copy of `read_order`. It sends a second (hedged) request when the
//! first is slow, and tries the next copy after an error or corruption. These decisions are made once per request, however many
//! pages it has.

use std::time::Duration;

use sextant_redo::wire::{Epochs, Reply, Request, SegmentError};
use sextant_redo::{FeatureLevel, Lsn, NodeId, PgId, SegmentId, StatementId};

use super::lane::Lane;
use super::read_order::{Candidate, read_order, slow_threshold};
use crate::calls::{CallError, InFlightRequest, next_reply};
use crate::host::{Moment, timeout};
use crate::metrics::METRICS;

/// The slow-read threshold is multiplied by this factor once [`HedgeBudget`] is used up. When all nodes are
/// slow, duplicate requests only add load.
const SPENT: u32 = 10;
/// The time after which outstanding requests are abandoned and all copies are tried again.
const ROUND: Duration = Duration::from_secs(1);

/// Limits hedged requests (duplicates of a slow read, sent to another copy) to one per ten reads, with a
/// burst allowance for when a node stops responding.
pub(crate) struct HedgeBudget(u32);

impl HedgeBudget {
    const COST: u32 = 10;
    const MOST: u32 = 20 * Self::COST;

    pub(crate) fn full() -> HedgeBudget {
        HedgeBudget(Self::MOST)
    }

    fn earn(&mut self) {
        self.0 = (self.0 + 1).min(Self::MOST);
    }

    fn spend(&mut self) {
        self.0 = self.0.saturating_sub(Self::COST);
    }

    fn spent(&self) -> bool {
        self.0 < Self::COST
    }
}

/// What decides which copies suit a read.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReadKind {
    pub(super) pages: usize,
    /// The feature level that the node needs.
    pub(super) level: FeatureLevel,
    pub(super) is_pushdown: bool,
}

impl ReadKind {
    pub(super) const PAGE: ReadKind = ReadKind { pages: 1, level: FeatureLevel(0), is_pushdown: false };
}

/// The LSN at which a page is read, for reads below the VDL.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReadPoint {
    pub(crate) lsn: Lsn,
    /// The SCL that a segment needs to serve the read: the LSN of the last record of the page's group at or
    /// below `lsn`.
    pub(crate) required_scl: Lsn,
}

/// The candidate copies and the read point for one read.
pub(super) struct Copies {
    pub(super) segment: SegmentId,
    pub(super) epochs: Epochs,
    pub(super) at: ReadPoint,
    /// The nodes to try, best first.
    pub(super) nodes: Vec<usize>,
}

/// A request for pages.
pub(super) struct PageRequest {
    pub(super) request: Request,
    /// The statement that needs the pages, if any.
    pub(super) statement: Option<StatementId>,
}

/// A node's reply, and the time since the first copy was asked.
pub(super) struct CopyResponse {
    pub(super) node: usize,
    pub(super) reply: Result<Reply, CallError>,
    pub(super) time: Duration,
}

/// The reason why a read has not succeeded so far.
pub(super) struct Failure {
    /// The error from the last copy that was tried.
    pub(super) last: String,
    /// The LSN below which storage no longer retains page versions, if a copy reported one.
    pub(super) collected: Option<Lsn>,
}

impl Failure {
    pub(super) fn none_asked() -> Failure {
        Failure { last: "no connected segment has the required log".to_owned(), collected: None }
    }

    /// Records a copy's error.
    pub(super) fn refused(&mut self, error: &SegmentError) {
        if let SegmentError::ReadPointTooOld { pgmrpl } = error {
            self.collected = Some(*pgmrpl);
        }
    }
}

impl Lane {
    /// Returns the copies of a group that can serve a read at `at`, or else at the VDL.
    pub(super) fn copies_for(
        &self,
        pg: PgId,
        at: Option<ReadPoint>,
        kind: ReadKind,
        failure: &mut Failure,
    ) -> Option<Copies> {
        let mut core = self.core.borrow_mut();
        core.reads += 1;
        core.hedges.earn();
        let routes = self.routes.read();
        let Some(group) = routes.groups.get(pg.0 as usize) else {
            failure.last = format!("its protection group, {pg}, does not exist yet");
            return None;
        };
        let at = at.or(routes.vdl.map(|lsn| ReadPoint { lsn, required_scl: group.durable_last.min(lsn) }))?;
        let candidate = |(id, scl): &(NodeId, Lsn)| {
            let index = *core.indexes.get(id)?;
            let node = &core.nodes[index];
            (*scl >= at.required_scl && node.link.as_ref()?.serves(kind.level)).then(|| Candidate {
                node: index,
                is_local: routes.zone == Some(node.route.az),
                latency: node.usual_latency(kind.pages).unwrap_or_default(),
            })
        };
        let candidates = group.copies.iter().filter_map(candidate).collect();
        let epochs = Epochs { volume: routes.epoch, membership: group.membership };
        drop(routes);
        let nodes = read_order(candidates, core.reads, kind.is_pushdown);
        Some(Copies { segment: SegmentId { volume: self.setup.volume, pg }, epochs, at, nodes })
    }

    /// Tries the copies in order, moving on when one fails or is slow, until `accept` accepts a response.
    pub(super) async fn read_from_copies<T>(
        &self,
        copies: Copies,
        question: &PageRequest,
        failure: &mut Failure,
        accept: impl Fn(CopyResponse, &mut Failure) -> Result<T, String>,
    ) -> Option<T> {
        let mut nodes = copies.nodes;
        nodes.reverse();
        let started = self.host.now();
        let mut flying: Vec<InFlightRequest> = Vec::with_capacity(2);
        let mut max_wait = ROUND;
        loop {
            if flying.is_empty() {
                let node = nodes.pop()?;
                max_wait = self.send_read(node, question, &mut flying, failure).unwrap_or(max_wait);
                continue;
            }
            let left = ROUND.saturating_sub(self.since(started));
            // However slow a copy usually is, a second one must be asked before the round ends.
            let wait = if nodes.is_empty() { left } else { max_wait.min(ROUND / 2).min(left) };
            match timeout(&*self.host, wait, next_reply(&mut flying)).await {
                Some((node, reply)) => {
                    let answer = CopyResponse { node, reply, time: self.since(started) };
                    match accept(answer, failure) {
                        Ok(accepted) => return Some(accepted),
                        Err(error) => failure.last = error,
                    }
                }
                None if self.since(started) >= ROUND => {
                    self.record_slow(&flying, ROUND, question);
                    failure.last = "no answer in time".to_owned();
                    return None;
                }
                None => {
                    let node = nodes.pop()?;
                    self.record_slow(&flying, self.since(started), question);
                    self.core.borrow_mut().hedges.spend();
                    METRICS.hedges.inc();
                    max_wait = self.send_read(node, question, &mut flying, failure).unwrap_or(max_wait);
                }
            }
        }
    }

    /// Sends the request and returns how long to wait before also trying another copy.
    fn send_read(
        &self,
        node: usize,
        question: &PageRequest,
        flying: &mut Vec<InFlightRequest>,
        failure: &mut Failure,
    ) -> Option<Duration> {
        match self.start_call_for(question.statement, node, &question.request) {
            Ok(reply) => {
                flying.push((node, reply));
                let core = self.core.borrow();
                let pages = pages_read(&question.request);
                let usual = core.nodes[node].usual_latency(pages);
                let slow = slow_threshold(usual.unwrap_or_default());
                // Filtered pages are prefetched long before they are needed and queue up at the node, so allow them more time.
                let is_early = matches!(question.request, Request::ReadPages { selection: Some(_), .. });
                Some(if is_early || core.hedges.spent() { slow * SPENT } else { slow })
            }
            Err(error) => {
                failure.last = error.to_string();
                None
            }
        }
    }

    /// Records the outstanding requests as slow, so that the next read goes elsewhere even if they never complete.
    fn record_slow(&self, slow: &[InFlightRequest], time: Duration, question: &PageRequest) {
        let mut core = self.core.borrow_mut();
        let pages = pages_read(&question.request);
        slow.iter().for_each(|(node, _)| core.nodes[*node].record_read_latency(time, pages));
    }

    pub(super) fn since(&self, started: Moment) -> Duration {
        self.host.now().saturating_sub(started)
    }
}

/// Returns the number of pages that a request reads, or zero for other requests.
pub(super) fn pages_read(request: &Request) -> usize {
    match request {
        Request::ReadPage { .. } => 1,
        Request::ReadPages { pages, .. } => pages.len(),
        _ => 0,
    }
}
