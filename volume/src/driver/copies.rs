//! Asking the copies of a protection group for pages: no quorum, one full segment whose SCL covers the need (P18 section 3.1). The driver
//! asks the fastest by its usual time, now and then another one to keep the measure fresh, a second one when the first is slow, and the
//! next one when a copy refuses or is damaged. However many pages a request is about, all that is decided once.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use sextant_redo::wire::{Epochs, Reply, Request, SegmentError};
use sextant_redo::{Feature, Lsn, SegmentId, StatementId};
use tokio::sync::oneshot;

use super::Driver;
use super::link::CallError;
use super::state::Member;
use crate::host::{Moment, timeout};
use crate::metrics::METRICS;

/// One read in so many goes to another segment than the fastest.
const REFRESH: u64 = 64;
/// A read is slow when it takes so many times the node's usual time ...
const SLOW: u32 = 3;
/// ... but at least this long.
const SLOW_MIN: Duration = Duration::from_millis(2);
/// ... or so many times that once too many second requests were sent lately: when everything is slow, more requests
/// make it slower.
const SPENT: u32 = 10;
/// An answer that takes this long will not come: all copies are asked again.
const ROUND: Duration = Duration::from_secs(1);

/// How many second requests may be sent: one for ten reads, and a few at once when a node stops answering.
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

pub(super) type Flying = (usize, oneshot::Receiver<Reply>);

/// An earlier point than the VDL at which a page is read.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReadPoint {
    pub(crate) lsn: Lsn,
    /// The last record of the page's group at or below it.
    pub(crate) required_scl: Lsn,
}

/// Whom to ask, and as of when.
pub(super) struct Copies {
    pub(super) segment: SegmentId,
    pub(super) epochs: Epochs,
    pub(super) at: ReadPoint,
    /// The best first.
    nodes: Vec<usize>,
}

/// A request for pages.
pub(super) struct Question {
    pub(super) request: Request,
    /// The statement that needs them, if one does.
    pub(super) statement: Option<StatementId>,
}

/// Who answered what, and how long after the first copy was asked.
pub(super) struct Answer {
    pub(super) node: usize,
    pub(super) reply: Result<Reply, CallError>,
    pub(super) time: Duration,
}

/// Why no copy has answered so far.
pub(super) struct Failure {
    /// The last copy's answer.
    pub(super) last: String,
    /// Storage keeps no versions below this LSN any more.
    pub(super) collected: Option<Lsn>,
}

impl Failure {
    pub(super) fn none_asked() -> Failure {
        Failure { last: "no segment with the log that is needed is connected".to_owned(), collected: None }
    }

    /// Takes a refusal into account.
    pub(super) fn refused(&mut self, error: &SegmentError) {
        if let SegmentError::ReadPointTooOld { pgmrpl } = error {
            self.collected = Some(*pgmrpl);
        }
    }
}

impl Driver {
    /// Which copies of a group can answer for so many pages at once, by a request that `needs` a feature or not.
    pub(super) fn copies_for(
        &self,
        group: usize,
        at: Option<ReadPoint>,
        (pages, needs): (usize, Option<Feature>),
        failure: &mut Failure,
    ) -> Option<Copies> {
        let mut core = self.core.borrow_mut();
        core.reads += 1;
        core.hedges.earn();
        let refresh = core.reads.is_multiple_of(REFRESH);
        let turn = (core.reads / REFRESH) as usize;
        let Some(of) = core.groups.get(group) else {
            failure.last = format!("its protection group, {group}, is not there yet");
            return None;
        };
        let tracker = core.tracker.as_ref();
        let newest = || {
            let tracker = tracker?;
            Some(ReadPoint { lsn: tracker.vdl(), required_scl: tracker.required_scl(group) })
        };
        let at = at.or_else(newest)?;
        // Who only reads hears nothing of their log: the segments say themselves whether they have it.
        let has_log = |m: &&Member| tracker.is_none() || (m.live && m.scl >= at.required_scl);
        let understands = |m: &&Member| needs.is_none_or(|feature| core.nodes[m.node].knows(feature));
        let able = of.members.iter().filter(|m| m.kind.is_full() && core.nodes[m.node].is_ready());
        let mut nodes: Vec<usize> = able.filter(has_log).filter(understands).map(|m| m.node).collect();
        // Those never measured come first: they get their measure that way.
        nodes.sort_by_key(|n| core.nodes[*n].usual_latency(pages));
        if refresh && nodes.len() > 1 {
            let other = 1 + turn % (nodes.len() - 1);
            nodes.swap(0, other);
        } else if needs == Some(Feature::Excerpts) {
            // That is work for a processor: all that are not slow take turns.
            let usual = |n: &usize| core.nodes[*n].usual_latency(pages).unwrap_or_default();
            let quick = nodes.iter().take_while(|n| usual(n) <= usual(&nodes[0]) * SLOW).count();
            nodes[..quick].rotate_left(core.reads as usize % quick.max(1));
        }
        let epochs = core.epochs(group, self.epoch.get());
        Some(Copies { segment: of.segment, epochs, at, nodes })
    }

    /// Asks the copies, one after the other as each fails or is slow, until `accept` takes an answer.
    pub(super) async fn ask_copies<T>(
        &self,
        copies: Copies,
        question: &Question,
        failure: &mut Failure,
        accept: impl Fn(Answer, &mut Failure) -> Result<T, String>,
    ) -> Option<T> {
        let mut nodes = copies.nodes;
        nodes.reverse();
        let started = self.host.now();
        let mut flying: Vec<Flying> = Vec::with_capacity(2);
        let mut patience = ROUND;
        loop {
            if flying.is_empty() {
                let node = nodes.pop()?;
                patience = self.send_read(node, question, &mut flying, failure).unwrap_or(patience);
                continue;
            }
            let left = ROUND.saturating_sub(self.since(started));
            let wait = if nodes.is_empty() { left } else { patience.min(left) };
            match timeout(&*self.host, wait, next_reply(&mut flying)).await {
                Some((node, reply)) => {
                    let answer = Answer { node, reply, time: self.since(started) };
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
                    patience = self.send_read(node, question, &mut flying, failure).unwrap_or(patience);
                }
            }
        }
    }

    /// Sends the request; says how long to wait before another copy is asked too.
    fn send_read(
        &self,
        node: usize,
        question: &Question,
        flying: &mut Vec<Flying>,
        failure: &mut Failure,
    ) -> Option<Duration> {
        match self.start_call_for(question.statement, node, &question.request) {
            Ok(reply) => {
                flying.push((node, reply));
                let core = self.core.borrow();
                let pages = pages_read(&question.request);
                let usual = core.nodes[node].usual_latency(pages);
                let slow = usual.map_or(SLOW_MIN, |usual| (usual * SLOW).max(SLOW_MIN));
                // Excerpts are asked for long before they are needed, many at once, and wait for each other at the node.
                let is_early = matches!(question.request, Request::ReadPages { selection: Some(_), .. });
                Some(if is_early || core.hedges.spent() { slow * SPENT } else { slow })
            }
            Err(error) => {
                failure.last = error.to_string();
                None
            }
        }
    }

    /// The ones asked so far are slow: the next read goes elsewhere, even if they never answer.
    fn record_slow(&self, slow: &[Flying], time: Duration, question: &Question) {
        let mut core = self.core.borrow_mut();
        let pages = pages_read(&question.request);
        slow.iter().for_each(|(node, _)| core.nodes[*node].record_read_latency(time, pages));
    }

    pub(super) fn since(&self, started: Moment) -> Duration {
        self.host.now().saturating_sub(started)
    }
}

/// How many pages a request reads; none if it is about something else.
pub(super) fn pages_read(request: &Request) -> usize {
    match request {
        Request::ReadPage { .. } => 1,
        Request::ReadPages { pages, .. } => pages.len(),
        _ => 0,
    }
}

/// The first reply of those on their way; it is taken out of the list.
pub(super) async fn next_reply(flying: &mut Vec<Flying>) -> (usize, Result<Reply, CallError>) {
    poll_fn(|cx| {
        for at in 0..flying.len() {
            let (node, reply) = &mut flying[at];
            if let Poll::Ready(reply) = Pin::new(reply).poll(cx) {
                let node = *node;
                flying.swap_remove(at);
                return Poll::Ready((node, reply.map_err(|_| CallError::Down)));
            }
        }
        Poll::Pending
    })
    .await
}
