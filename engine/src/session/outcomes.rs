//! States the facts from which a router learns what became of an interrupted request; see
//! [`sextant_node::router_protocol`].
//!
//! Invariants: everything that the session commits uses the receipt that was reported last. The router is told
//! only transaction IDs that no later engine can assign again.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::BytesMut;
use sextant_node::router_protocol::{BLOCK, BlockReport, OUTCOMES, RECEIPT, ReceiptReport};
use sextant_redo::Lsn;
use sextant_sql::StatementKind;
use sextant_tables::txn::{Receipt, Transaction, TransactionSystem};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Failure, Flow, Session, TerminationReason, codes, protocol_violation};
use crate::wire::Wire;
use crate::wire::backend::parameter_status;

/// How long a reply waits for storage so that a transaction ID can be reported. An engine needs that once for
/// every 65,280 IDs. Without the ID, the router may have to report an outcome as unknown.
const ID_TIMEOUT: Duration = Duration::from_millis(400);

/// The receipt of a router's session, and what the router has been told.
pub(super) struct Outcomes {
    /// The transaction system of the present, also while the session views the past.
    system: Arc<TransactionSystem>,
    receipt: Arc<Receipt>,
    /// Whether the router understands the reports. One of release 0.3.0 does not.
    is_reported: bool,
    /// Whether the receipt has no ID because none was ready when its predecessor was used.
    awaits_id: bool,
    block: BlockReport,
    /// Whether the write buffer may hold replies that the router could not give in a COMMIT's place.
    has_other_replies: bool,
}

async fn prepare_ids(system: &TransactionSystem) {
    // A failure of storage is reported by the next statement that needs storage.
    let _ = Box::pin(tokio::time::timeout(ID_TIMEOUT, system.prepare_durable_ids())).await;
}

fn receipt_report(receipt: &Receipt) -> ReceiptReport {
    receipt.id().map_or(ReceiptReport::Missing, |id| ReceiptReport::Id(id.0))
}

impl Session {
    /// Gives the session a receipt if its client is a router. Call this before it travels to the past.
    pub(crate) async fn start_outcome_reports(&mut self, is_reported: bool, out: &mut BytesMut) {
        if self.settings.lock().get("sextant.router") != "on" {
            return;
        }
        let system = Arc::clone(&self.db.txns);
        let mut receipt = if is_reported { Receipt::reserve(&system) } else { Receipt::without_id(&system) };
        if is_reported {
            if receipt.id().is_none() && !self.db.is_replica() {
                prepare_ids(&system).await;
                receipt = Receipt::reserve(&system);
            }
            let volume = system.pool().store().identity().map_or(0, |(_, volume)| volume.0);
            parameter_status(out, OUTCOMES, &volume.to_string());
            let report =
                if self.db.is_replica() { ReceiptReport::ReadOnly } else { receipt_report(&receipt) };
            parameter_status(out, RECEIPT, &report.to_string());
        }
        self.outcomes = Some(Box::new(Outcomes {
            system,
            receipt: Arc::new(receipt),
            is_reported,
            awaits_id: false,
            block: BlockReport::default(),
            has_other_replies: false,
        }));
    }

    pub(super) fn reports_outcomes(&self) -> bool {
        self.outcomes.as_ref().is_some_and(|outcomes| outcomes.is_reported)
    }

    /// Makes the commit of the open transaction use the session's receipt.
    pub(super) fn attach_receipt(&mut self) {
        if let (Some(outcomes), Some(txn)) = (&self.outcomes, &mut self.block.txn)
            && !self.db.is_replica()
        {
            txn.set_receipt(Arc::clone(&outcomes.receipt));
        }
    }

    /// Uses the receipt before a statement that takes effect outside the session's transaction.
    pub(super) async fn use_receipt_for(&self, kind: &StatementKind, wire: &Wire) -> SqlResult<()> {
        use StatementKind as K;
        let has_effect = match kind {
            K::PrepareTransaction(_) | K::FinishPrepared { .. } | K::RenameDatabase { .. } => true,
            // VACUUM changes nothing that a client can see, so it may run twice.
            K::Vacuum(_) => false,
            _ => kind.non_transactional_command_name().is_some(),
        };
        let Some(outcomes) = self.outcomes.as_ref().filter(|_| has_effect && !self.db.is_replica()) else {
            return Ok(());
        };
        let mut work = Box::pin(async { Ok(outcomes.receipt.use_now().await?) });
        self.guard.run(wire, work.as_mut()).await
    }

    /// Replaces a used receipt. At the end of a request, one without an ID is replaced too.
    pub(super) fn renew_receipt(&mut self, ends_request: bool, out: &mut BytesMut) {
        let Some(outcomes) = &mut self.outcomes else { return };
        let was_used = outcomes.receipt.is_used();
        let next = match (outcomes.is_reported, was_used) {
            (true, true) => Receipt::reserve(&outcomes.system),
            (true, false) if ends_request && outcomes.receipt.id().is_none() => {
                Receipt::reserve(&outcomes.system)
            }
            (false, true) if ends_request => Receipt::without_id(&outcomes.system),
            _ => return,
        };
        outcomes.awaits_id = was_used && next.id().is_none();
        if was_used || next.id().is_some() {
            if outcomes.is_reported {
                parameter_status(out, RECEIPT, &receipt_report(&next).to_string());
            }
            outcomes.receipt = Arc::new(next);
            self.attach_receipt();
        }
    }

    /// Reports the state of the transaction block, if it has changed. Returns whether it has.
    pub(super) fn report_block(&mut self, out: &mut BytesMut) -> bool {
        if !self.reports_outcomes() {
            return false;
        }
        let txn = self.block.txn.as_ref().filter(|_| self.block.is_explicit());
        let id = txn.and_then(Transaction::id).filter(|id| self.db.txns.is_id_durable(*id));
        let block = BlockReport {
            status: self.block.status() as u8,
            id: id.map(|id| id.0),
            changes_session: id.is_some() && self.commit_changes_session(),
        };
        let Some(outcomes) = self.outcomes.as_mut().filter(|outcomes| outcomes.block != block) else {
            return false;
        };
        outcomes.block = block;
        parameter_status(out, BLOCK, &block.to_string());
        true
    }

    /// Whether the open transaction's commit would leave session state of which the router knows nothing yet.
    fn commit_changes_session(&self) -> bool {
        let (catalog, txn) = (&self.db.catalog, self.block.txn.as_ref());
        let has_settings = self.settings.lock().commit_changes_values();
        has_settings
            || self.mailbox.has_pending_listen()
            || !self.portals.to_hold().is_empty()
            || catalog.version(txn) != catalog.version(None)
                && catalog.snapshot_for(txn).namespace(self.context.temporary_schema()).is_some()
    }

    /// Records that an extended-protocol message about a statement of this kind gets a reply.
    pub(super) fn record_reply_about(&mut self, kind: &StatementKind) {
        if let Some(outcomes) = &mut self.outcomes {
            outcomes.has_other_replies |= !matches!(kind, StatementKind::Commit { .. });
        }
    }

    /// Writes the reports that precede CommandComplete. If ReadyForQuery follows at once, the session's state
    /// is reported with that.
    pub(super) fn report_completion(&mut self, ends_request: bool, out: &mut BytesMut) {
        let Some(outcomes) = self.outcomes.as_mut().filter(|outcomes| outcomes.is_reported) else { return };
        outcomes.has_other_replies = true;
        if !ends_request {
            self.report_to_router(out);
        }
        self.report_block(out);
        self.renew_receipt(false, out);
    }

    /// Writes the reports that precede ReadyForQuery.
    pub(super) fn report_request_end(&mut self, out: &mut BytesMut) {
        let Some(outcomes) = &mut self.outcomes else { return };
        outcomes.has_other_replies = false;
        self.report_block(out);
        self.renew_receipt(true, out);
    }

    /// Waits briefly if a session that writes has IDs that cannot be reported yet. One that only reads never
    /// waits for the log.
    pub(super) async fn await_reportable_ids(&self) {
        let Some(outcomes) = self.outcomes.as_ref().filter(|outcomes| outcomes.is_reported) else { return };
        let is_early = |id| outcomes.receipt.id().is_none() || !outcomes.system.is_id_durable(id);
        if outcomes.awaits_id || self.block.txn.as_ref().and_then(Transaction::id).is_some_and(is_early) {
            prepare_ids(&outcomes.system).await;
        }
    }

    /// Sends the router the transaction's ID and the results of earlier statements before a COMMIT, so that it
    /// can give the rest of the answer itself. A COMMIT in a request of its own has nothing to send.
    pub(super) async fn announce_commit(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        if !self.reports_outcomes() || self.block.txn.as_ref().and_then(Transaction::id).is_none() {
            return Ok(());
        }
        self.await_reportable_ids().await;
        let has_replies = self.outcomes.as_ref().is_some_and(|outcomes| outcomes.has_other_replies);
        if self.report_block(&mut wire.out) || has_replies {
            Box::pin(self.guard.send(wire)).await?;
        }
        Ok(())
    }

    /// Returns why the engine stops, if that has caused `error` and the router can find the true outcome.
    pub(super) fn engine_end_behind(&self, error: &SqlError) -> Option<TerminationReason> {
        let store = self.outcomes.as_ref().filter(|outcomes| outcomes.is_reported)?.system.pool().store();
        // A commit can notice that the volume is lost before its session is told.
        let has_lost_volume = || {
            let poll = store.durable(store.last()).as_mut().poll(&mut Context::from_waker(Waker::noop()));
            matches!(poll, Poll::Ready(Err(_)))
        };
        match self.guard.ended().filter(|end| !end.can_finish_statement()) {
            Some(end) => end.stops_engine().then_some(end),
            None => (matches!(error.sqlstate, codes::TRANSACTION_RESOLUTION_UNKNOWN | sqlstate::IO_ERROR)
                && has_lost_volume())
            .then_some(TerminationReason::Lost),
        }
    }

    /// Gives up the receipt of a closed session, and tells the router whether it was used. Returns the failure
    /// with which the connection ends.
    pub(crate) fn report_session_end(&mut self, failure: Failure, out: &mut BytesMut) -> Failure {
        let Some(outcomes) = self.outcomes.take() else { return failure };
        let stops_engine = self.guard.ended().is_some_and(TerminationReason::stops_engine);
        match (outcomes.is_reported, outcomes.receipt.is_used()) {
            (true, false) => parameter_status(out, RECEIPT, &ReceiptReport::Unused.to_string()),
            // An older router would take the engine's usual error as a promise that nothing has committed.
            (false, true) if stops_engine => {
                let message = "terminating connection because the engine stops, and part of the request may have committed";
                let error = SqlError::new(codes::TRANSACTION_RESOLUTION_UNKNOWN, message);
                return Failure::Fatal(error.hint("Connect again, and check the data before retrying."));
            }
            _ => {}
        }
        failure
    }

    /// Handles the message with which a router brings a client's commit position along.
    pub(super) fn set_commit_position(&mut self, body: &[u8]) -> Result<Flow, Failure> {
        let bytes = body.try_into().map_err(|_| protocol_violation("invalid commit position"))?;
        let lsn = Lsn(u64::from_be_bytes(bytes));
        self.context.set_last_commit_lsn(lsn);
        self.routed.iter_mut().for_each(|routed| routed.commit = lsn);
        Ok(Flow::Continue)
    }
}
