//! Keeps state that went backwards from taking effect: in proposals, in elections and between generations.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use openraft::raft::{VoteRequest, VoteResponse};
use sextant_redo::NodeId;
use tokio::sync::Notify;

use super::wire::Refusal;
use super::{Group, Types};
use crate::backup::TERMS_PER_GENERATION;
use crate::state::Command;
use crate::witness::Witnesses;
use crate::{MetaError, Result};

/// How long a proposal waits for the verdicts of storage nodes.
const VERDICT_WAIT: Duration = Duration::from_secs(1);

pub(super) struct RollbackGuard {
    started: Instant,
    /// The newest term in which this member has led, with its verdicts.
    witnesses: Mutex<(u64, Witnesses)>,
    verdict_arrived: Notify,
    /// A log index that another member knew to be committed when this one started.
    committed_elsewhere: AtomicU64,
    /// Notified when a member of a later generation makes contact.
    pub(super) superseded: Notify,
}

impl Default for RollbackGuard {
    fn default() -> RollbackGuard {
        RollbackGuard {
            started: Instant::now(),
            witnesses: Mutex::default(),
            verdict_arrived: Notify::new(),
            committed_elsewhere: AtomicU64::new(0),
            superseded: Notify::new(),
        }
    }
}

impl Group {
    fn with_witnesses<T>(&self, term: u64, work: impl FnOnce(&mut Witnesses) -> T) -> T {
        let mut known = self.guard.witnesses.lock().unwrap_or_else(PoisonError::into_inner);
        if known.0 < term {
            *known = (term, Witnesses::new(self.guard.started.elapsed()));
        }
        work(&mut known.1)
    }

    pub(crate) fn record_verdict(&self, term: u64, node: NodeId, objection: Option<String>) {
        let registered = self.store.read(|state| state.nodes.len());
        self.with_witnesses(term, |witnesses| {
            witnesses.record(node, objection);
            witnesses.pass_time(registered, self.guard.started.elapsed());
        });
        self.guard.verdict_arrived.notify_waiters();
    }

    /// Returns the message for the operator if this member leads and a storage node objects to its state.
    pub(crate) fn objection(&self) -> Option<String> {
        let now = self.leadership();
        now.leads.then(|| self.with_witnesses(now.term, |witnesses| witnesses.objection())).flatten()
    }

    /// Waits until the storage nodes' verdicts permit `command`.
    pub(super) async fn await_witnesses(&self, command: &Command) -> Result<()> {
        if self.store.read(|state| state.is_bookkeeping(command)) {
            return Ok(());
        }
        let deadline = tokio::time::Instant::now() + VERDICT_WAIT;
        loop {
            let (arrived, now) = (self.guard.verdict_arrived.notified(), self.leadership());
            if !now.leads {
                return Err(self.led_by(now.leader, None));
            }
            let time = self.guard.started.elapsed();
            let permitted = self.store.read(|state| {
                self.with_witnesses(now.term, |witnesses| witnesses.permit(state, command, time))
            });
            let Err(reason) = permitted else { return Ok(()) };
            if tokio::time::timeout_at(deadline, arrived).await.is_err() {
                return Err(MetaError::unavailable(reason));
            }
        }
    }

    /// Makes this member elect only candidates whose log reaches `index`. Every rightful leader's does, but
    /// a member that was restored from an old copy could not tell that from its own log.
    pub(crate) fn require_log_up_to(&self, index: u64) {
        self.guard.committed_elsewhere.store(index, Ordering::Relaxed);
    }

    pub(super) fn is_electable(&self, last_index: Option<u64>) -> bool {
        last_index.unwrap_or(0) >= self.guard.committed_elsewhere.load(Ordering::Relaxed)
    }

    pub(super) async fn vote(
        &self,
        rpc: VoteRequest<Types>,
        is_pre_vote: bool,
    ) -> Result<VoteResponse<Types>, String> {
        if !self.is_electable(rpc.last_log_id.map(|id| id.index)) {
            return Ok(VoteResponse::new(self.metrics().vote, None, false));
        }
        match is_pre_vote {
            true => self.raft.pre_vote(rpc).await.map_err(|error| error.to_string()),
            false => self.raft.vote(rpc).await.map_err(|error| error.to_string()),
        }
    }

    /// Refuses a message from another generation. A member with an empty folder joins the first that asks.
    pub(super) fn check_generation(&self, theirs: u64) -> Result<(), Refusal> {
        let term = self.store.log.term();
        let ours = term / TERMS_PER_GENERATION;
        if term == 0 || ours == theirs {
            return Ok(());
        }
        if ours < theirs {
            self.guard.superseded.notify_one();
        }
        Err(Refusal::WrongGeneration { ours, theirs })
    }
}
