//! Receives the publisher's transactions and applies them. Those that arrive together share one local transaction, and so one wait for
//! storage.

use std::time::{Duration, Instant};

use sextant_client::pgoutput::{self, Message};
use sextant_client::{ClientError, ReplicationStream, StreamEvent, quote_identifier};
use sextant_logical::RowAction;
use sextant_redo::Lsn;
use sextant_sql::catalog::Subscription;
use sextant_sql::connect_to_publisher;
use sextant_tables::yielding;
use sextant_values::lsn::format_lsn;
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};

use super::target::Targets;
use super::{Job, is_transient};
use crate::server::WorkerSession;

/// The age at which a batch is committed although more transactions wait.
const BATCH_TIME: Duration = Duration::from_millis(50);
/// The shortest and the longest interval between reports to the publisher.
const FEEDBACK_MIN: Duration = Duration::from_millis(20);
const FEEDBACK_MAX: Duration = Duration::from_secs(5);
/// The silence after which the publisher counts as lost, which is shown as `wal_receiver_timeout`.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// The local transaction, while one is open.
struct Batch {
    started: Instant,
    /// The commit positions of its first and its last remote transaction.
    first: Lsn,
    last: Lsn,
}

struct Applier<'a> {
    job: &'a Job,
    worker: &'a mut WorkerSession,
    stream: ReplicationStream,
    targets: Targets,
    /// The commit position of the remote transaction that is being received.
    current: Option<Lsn>,
    batch: Option<Batch>,
    /// The commit position of a transaction to skip, or zero.
    skip: Lsn,
    /// The position up to which each remote transaction is committed on its own, because a batch has failed.
    commits_singly_until: Lsn,
    /// The position before which all commits are applied, including those in `batch`.
    received: Lsn,
    /// The position before which all commits are applied and durable.
    applied: Lsn,
    /// The position and the time of the last feedback.
    reported: (Lsn, Instant),
    /// The publisher's time of its last message.
    sent_at: i64,
}

fn stream_error(error: ClientError) -> SqlError {
    error.could_not("receive changes from the publisher")
}

/// Applies changes until an error occurs. If that is in a batch of several transactions, this sets `commits_singly_until` and returns
/// `Ok`: the next attempt commits the transactions before the failing one.
pub(super) async fn apply_changes(
    job: &Job,
    worker: &mut WorkerSession,
    commits_singly_until: &mut Lsn,
) -> SqlResult<()> {
    let subscription = &job.subscription;
    let from = worker
        .database
        .catalog
        .subscription_progress(worker.session.transaction()?, subscription.oid)
        .await?;
    worker.session.commit_work().await?;
    let store = worker.database.txns.pool().store();
    store
        .durable(store.last())
        .await
        .map_err(|error| sextant_tables::txn::TxnError::Storage(error.into()))?;
    let mut applier = Applier {
        job,
        worker,
        stream: open_stream(subscription, from).await?,
        targets: Targets::new(subscription),
        current: None,
        batch: None,
        skip: subscription.skip_lsn,
        commits_singly_until: *commits_singly_until,
        received: from,
        applied: from,
        reported: (Lsn::ZERO, Instant::now()),
        sent_at: 0,
    };
    job.permit.state.status.send_modify(|status| (status.is_streaming, status.applied) = (true, from));
    let Err(error) = applier.run().await;
    match applier.batch.filter(|_| !is_transient(&error)) {
        Some(batch) if batch.first < batch.last => *commits_singly_until = batch.last,
        Some(batch) => {
            *commits_singly_until = batch.last;
            return Err(conflict(error, subscription, batch.last));
        }
        None => return Err(error),
    }
    Ok(())
}

async fn open_stream(subscription: &Subscription, from: Lsn) -> SqlResult<ReplicationStream> {
    let (slot, started) = (subscription.slot.as_deref().unwrap_or_default(), Instant::now());
    loop {
        let publisher = connect_to_publisher(subscription).await?;
        match publisher
            .start_replication(slot, from, &subscription.publications, subscription.is_binary)
            .await
        {
            // The publisher may not have noticed yet that the previous worker is gone.
            Err(error) if error.has_code(sqlstate::OBJECT_IN_USE) && started.elapsed() < FEEDBACK_MAX => {
                tokio::time::sleep(BATCH_TIME).await
            }
            opened => return opened.map_err(|error| error.could_not("start to receive changes")),
        }
    }
}

/// Adds the way out to the error with which the remote transaction at `commit` has failed.
fn conflict(error: SqlError, subscription: &Subscription, commit: Lsn) -> SqlError {
    let (name, commit) = (quote_identifier(&subscription.name), format_lsn(commit.0));
    error
        .with_context_line(format!("remote transaction finished at {commit}"))
        .hint(format!("Correct the local data or schema, or discard the whole remote transaction with ALTER SUBSCRIPTION {name} SKIP (lsn = '{commit}')."))
}

impl Applier<'_> {
    async fn run(&mut self) -> SqlResult<std::convert::Infallible> {
        loop {
            let event = match self.stream.next_buffered().map_err(stream_error)? {
                Some(event) => event,
                None => self.receive().await?,
            };
            match event {
                StreamEvent::Data { sent_at, message } => {
                    self.sent_at = sent_at;
                    self.apply(pgoutput::parse(&message).map_err(stream_error)?).await?;
                }
                StreamEvent::Keepalive { sent_at, position, wants_reply } => {
                    self.sent_at = sent_at;
                    if self.current.is_none() {
                        self.received = self.received.max(position);
                    }
                    if wants_reply {
                        self.send_feedback(false).await?;
                    }
                }
            }
            yielding::yield_if_due_amortized().await;
        }
    }

    /// Reads from the socket. If nothing has arrived, the batch is committed before waiting.
    async fn receive(&mut self) -> SqlResult<StreamEvent> {
        self.report_if_due(false).await?;
        tokio::select! {
            biased;
            event = self.stream.next() => return event.map_err(stream_error),
            () = std::future::ready(()) => {}
        }
        if self.current.is_none() {
            self.commit().await?;
            yielding::mark_idle();
        }
        let since = Instant::now();
        while since.elapsed() < RECEIVE_TIMEOUT {
            self.report_if_due(since.elapsed() >= FEEDBACK_MAX).await?;
            let patience = if self.applied > self.reported.0 { FEEDBACK_MIN } else { FEEDBACK_MAX };
            if let Ok(event) = tokio::time::timeout(patience, self.stream.next()).await {
                return event.map_err(stream_error);
            }
        }
        Err(SqlError::new(
            sqlstate::CONNECTION_FAILURE,
            format!("the publisher has sent nothing for {} s", RECEIVE_TIMEOUT.as_secs()),
        ))
    }

    async fn apply(&mut self, message: Message<'_>) -> SqlResult<()> {
        let (action, change) = match message {
            Message::Begin { commit } => return self.begin(commit).await,
            Message::Commit { end } => return self.end(end).await,
            Message::Relation(relation) => {
                self.targets.describe(relation);
                return Ok(());
            }
            Message::Other => return Ok(()),
            Message::Truncate { relations, restarts_identity } => {
                let Some(commit) = self.commit_unless_skipped()? else { return Ok(()) };
                return Box::pin(self.targets.truncate(
                    &mut self.worker.session,
                    &relations,
                    restarts_identity,
                    commit,
                ))
                .await;
            }
            Message::Insert(change) => (RowAction::Insert, change),
            Message::Update(change) => (RowAction::Update, change),
            Message::Delete(change) => (RowAction::Delete, change),
        };
        match self.commit_unless_skipped()? {
            Some(commit) => self.targets.change_row(&mut self.worker.session, action, &change, commit).await,
            None => Ok(()),
        }
    }

    /// Adds the current remote transaction to the batch, and returns its commit position unless it is skipped.
    fn commit_unless_skipped(&mut self) -> SqlResult<Option<Lsn>> {
        let commit = self.current.ok_or_else(|| {
            stream_error(ClientError::Protocol("a change is outside any transaction".to_owned()))
        })?;
        self.batch
            .get_or_insert_with(|| Batch { started: Instant::now(), first: commit, last: commit })
            .last = commit;
        Ok(Some(commit).filter(|commit| *commit != self.skip))
    }

    async fn begin(&mut self, commit: Lsn) -> SqlResult<()> {
        let is_held = |hold: &Option<Lsn>| hold.is_some_and(|from| commit >= from);
        if is_held(&self.job.permit.state.hold.borrow()) {
            self.received = self.received.max(commit);
            self.commit().await?;
            let mut hold = self.job.permit.state.hold.subscribe();
            while tokio::time::timeout(FEEDBACK_MAX, hold.wait_for(|hold| !is_held(hold)))
                .await
                .map(drop)
                .is_err()
            {
                self.send_feedback(false).await?;
            }
        }
        self.current = Some(commit);
        Ok(())
    }

    async fn end(&mut self, end: Lsn) -> SqlResult<()> {
        self.received = self.received.max(end);
        let commit = self.current.take().unwrap_or(end);
        let is_skip_over = self.skip != Lsn::ZERO && commit >= self.skip && self.batch.is_some();
        if is_skip_over {
            Box::pin(self.clear_skip(commit)).await?;
        }
        if is_skip_over
            || commit <= self.commits_singly_until
            || self.batch.as_ref().is_none_or(|batch| batch.started.elapsed() >= BATCH_TIME)
        {
            Box::pin(self.commit()).await?;
        }
        Ok(())
    }

    async fn clear_skip(&mut self, commit: Lsn) -> SqlResult<()> {
        let (subscription, skip) = (&self.job.subscription, std::mem::replace(&mut self.skip, Lsn::ZERO));
        let (name, position) = (&subscription.name, format_lsn(skip.0));
        match commit == skip {
            true => tracing::warn!(
                subscription = name,
                position,
                "skipped a remote transaction, as ALTER SUBSCRIPTION asked"
            ),
            false => tracing::warn!(
                subscription = name,
                position,
                "no remote transaction finished at the position to skip, so none was skipped"
            ),
        }
        let (cleared, txn) = (
            Subscription { skip_lsn: Lsn::ZERO, ..subscription.clone() },
            self.worker.session.transaction()?,
        );
        txn.begin_statement();
        self.worker.database.catalog.put_object(txn, cleared.to_catalog_row()).await
    }

    /// Commits the batch together with the position that it has reached. No remote transaction may be incomplete.
    async fn commit(&mut self) -> SqlResult<()> {
        if self.batch.is_some() {
            let txn = self.worker.session.transaction()?;
            txn.begin_statement();
            self.worker
                .database
                .catalog
                .set_subscription_progress(txn, self.job.subscription.oid, self.received)
                .await?;
            self.worker.session.commit_work().await?;
            self.batch = None;
        }
        let has_advanced = std::mem::replace(&mut self.applied, self.received) < self.received;
        self.job.permit.state.status.send_modify(|status| {
            (status.received, status.applied) = (self.received, self.applied);
            status.last_message = (self.sent_at != 0).then(|| (self.sent_at, now_micros()));
            // A conflict is over when the worker has passed it, and any other error when the publisher answers.
            status.last_error.take_if(|(_, error)| {
                (has_advanced && self.applied > self.commits_singly_until)
                    || (self.sent_at != 0 && is_transient(error))
            });
        });
        Ok(())
    }

    async fn report_if_due(&mut self, wants_reply: bool) -> SqlResult<()> {
        let interval = if self.applied > self.reported.0 { FEEDBACK_MIN } else { FEEDBACK_MAX };
        if self.reported.1.elapsed() >= interval { self.send_feedback(wants_reply).await } else { Ok(()) }
    }

    async fn send_feedback(&mut self, wants_reply: bool) -> SqlResult<()> {
        self.reported = (self.applied, Instant::now());
        self.stream.send_feedback(self.received, self.applied, wants_reply).await.map_err(stream_error)
    }
}
