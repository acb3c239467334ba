//! Receives the publisher's transactions and applies them. Those that arrive together share one local transaction, and so one wait for
//! storage.

use std::time::{Duration, Instant};

use bytes::Bytes;
use sextant_client::pgoutput::{self, Message};
use sextant_client::{ClientError, ReplicationStream, StreamEvent, quote_identifier};
use sextant_logical::RowAction;
use sextant_pages::buffer::PageUsage;
use sextant_redo::Lsn;
use sextant_sql::catalog::Subscription;
use sextant_sql::connect_to_publisher;
use sextant_tables::yielding;
use sextant_values::lsn::format_lsn;
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};

use super::schedule::{Step, schedule};
use super::targets::Targets;
use super::{Job, is_transient};
use crate::server::WorkerSession;

/// The age at which a batch is committed although more transactions wait.
const BATCH_TIME: Duration = Duration::from_millis(50);
/// The most messages, and the most bytes, that are taken from the socket before they are applied.
const WINDOW_MESSAGES: usize = 16_384;
const WINDOW_BYTES: usize = 4 << 20;
/// The number of messages whose pages are prefetched together.
const PREFETCH_MESSAGES: usize = 512;
/// The shortest and the longest interval between reports to the publisher.
const FEEDBACK_MIN: Duration = Duration::from_millis(20);
const FEEDBACK_MAX: Duration = Duration::from_secs(5);
/// The silence after which the publisher counts as lost, which is shown as `wal_receiver_timeout`.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// The events that are taken from the socket together.
#[derive(Default)]
struct Window {
    messages: Vec<Bytes>,
    /// The position before which the publisher has sent all commits, or zero.
    position: Lsn,
    wants_reply: bool,
}

/// The local transaction, while one is open.
struct Batch {
    started: Instant,
    /// The commit positions of its first and its last remote transaction.
    first: Lsn,
    last: Lsn,
    /// Whether changes have been combined, so that an error may not name the right row.
    has_combined: bool,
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
    /// Whether the last changes needed pages from storage, so that prefetching is worth its lookups.
    misses_cache: bool,
}

fn stream_error(error: ClientError) -> SqlError {
    error.could_not("receive changes from the publisher")
}

fn silent_publisher() -> SqlError {
    SqlError::new(
        sqlstate::CONNECTION_FAILURE,
        format!("the publisher has sent nothing for {} s", RECEIVE_TIMEOUT.as_secs()),
    )
}

/// Applies changes until an error occurs. If that is in a batch of several transactions or with combined changes, this sets
/// `commits_singly_until` and returns `Ok`: the next attempt commits the transactions before the failing one, and finds the row.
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
        misses_cache: true,
    };
    job.permit.state.status.send_modify(|status| (status.is_streaming, status.applied) = (true, from));
    let Err(error) = applier.run().await;
    match applier.batch.filter(|_| !is_transient(&error)) {
        Some(batch) if batch.first < batch.last || batch.has_combined => *commits_singly_until = batch.last,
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
        let starting =
            publisher.start_replication(slot, from, &subscription.publications, subscription.is_binary);
        match tokio::time::timeout(RECEIVE_TIMEOUT, starting).await.map_err(|_| silent_publisher())? {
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
            let window = self.receive_window().await?;
            let messages: Result<Vec<_>, _> =
                window.messages.iter().map(|message| pgoutput::parse(message)).collect();
            let changes_tables =
                |message: &Message<'_>| matches!(message, Message::Relation(_) | Message::Truncate { .. });
            for messages in messages.map_err(stream_error)?.split_inclusive(changes_tables) {
                let (applied, usage) = PageUsage::of(self.apply_all(messages)).await;
                self.misses_cache = applied.map(|()| usage.reads > 0)?;
            }
            if self.current.is_none() {
                self.received = self.received.max(window.position);
            }
            if window.wants_reply {
                self.send_feedback(false).await?;
            }
        }
    }

    /// Waits for an event, and takes those that have arrived with it. A keepalive does not end the window, because a publisher that has
    /// caught up sends one after each transaction, however many of them wait in the socket.
    async fn receive_window(&mut self) -> SqlResult<Window> {
        let (mut window, mut bytes, mut event) = (Window::default(), 0, self.receive().await?);
        for count in 1.. {
            match event {
                StreamEvent::Data { sent_at, message } => {
                    (self.sent_at, bytes) = (sent_at, bytes + message.len());
                    window.messages.push(message);
                }
                StreamEvent::Keepalive { sent_at, position, wants_reply } => {
                    (self.sent_at, window.position) = (sent_at, window.position.max(position));
                    window.wants_reply |= wants_reply;
                }
            }
            if count >= WINDOW_MESSAGES || bytes >= WINDOW_BYTES {
                break;
            }
            let Some(next) = self.stream.next_if_arrived().await.map_err(stream_error)? else { break };
            event = next;
        }
        Ok(window)
    }

    /// Reads from the socket. If nothing has arrived, the batch is committed before waiting.
    async fn receive(&mut self) -> SqlResult<StreamEvent> {
        self.report_if_due(false).await?;
        if let Some(event) = self.stream.next_if_arrived().await.map_err(stream_error)? {
            return Ok(event);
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
        Err(silent_publisher())
    }

    /// Combines changes unless the worker must be able to stop between any two transactions. A hold that is requested later concerns
    /// only commits that have not been received yet.
    fn steps(&mut self, messages: &[Message<'_>]) -> Vec<Step> {
        let is_retry = self.commits_singly_until != Lsn::ZERO && self.received <= self.commits_singly_until;
        if is_retry || self.skip != Lsn::ZERO || self.job.permit.state.hold.borrow().is_some() {
            return vec![Step::Apply; messages.len()];
        }
        let (from, is_recorded) =
            (self.current.unwrap_or(self.received), self.worker.database.capture().is_recording());
        schedule(messages, |table| self.targets.combining(&self.worker.session, table, from, is_recorded))
    }

    async fn apply_all(&mut self, messages: &[Message<'_>]) -> SqlResult<()> {
        // No commit is possible before the message at `deferred_to`.
        let (mut deferred_to, mut prefetched_to) = (0, 0);
        for (at, (message, step)) in messages.iter().zip(self.steps(messages)).enumerate() {
            match message {
                Message::Begin { commit } => self.begin(*commit, at >= deferred_to).await?,
                Message::Commit { end } => self.end(*end, at >= deferred_to).await?,
                Message::Relation(relation) => self.targets.describe(relation),
                Message::Other => {}
                Message::Truncate { relations, restarts_identity } => {
                    let Some(commit) = self.commit_unless_skipped(&step)? else { continue };
                    Box::pin(self.targets.truncate(
                        &mut self.worker.session,
                        relations,
                        *restarts_identity,
                        commit,
                    ))
                    .await?;
                }
                Message::Insert(change) | Message::Update(change) | Message::Delete(change) => {
                    let Some(commit) = self.commit_unless_skipped(&step)? else { continue };
                    let session = &mut self.worker.session;
                    if self.misses_cache && at >= prefetched_to {
                        prefetched_to = messages.len().min(at + PREFETCH_MESSAGES);
                        Box::pin(self.targets.prefetch(session, &messages[at..prefetched_to])).await?;
                    }
                    let action = match message {
                        Message::Insert(_) => RowAction::Insert,
                        Message::Update(_) => RowAction::Update,
                        _ => RowAction::Delete,
                    };
                    let changes = match step {
                        Step::DeferTo(later) => {
                            deferred_to = deferred_to.max(later);
                            continue;
                        }
                        Step::InsertGroup(group) => {
                            &group.iter().filter_map(|n| messages[*n].row_change()).collect::<Vec<_>>()[..]
                        }
                        Step::Apply => &[change],
                    };
                    self.targets.change_rows(session, action, changes, commit).await?;
                    self.report_if_due(false).await?;
                    yielding::yield_if_due_amortized().await;
                }
            }
        }
        Ok(())
    }

    /// Adds the current remote transaction to the batch, and returns its commit position unless it is skipped.
    fn commit_unless_skipped(&mut self, step: &Step) -> SqlResult<Option<Lsn>> {
        let commit = self.current.ok_or_else(|| {
            stream_error(ClientError::Protocol("a change is outside any transaction".to_owned()))
        })?;
        let batch = self.batch.get_or_insert_with(|| Batch {
            started: Instant::now(),
            first: commit,
            last: commit,
            has_combined: false,
        });
        batch.last = commit;
        batch.has_combined |= *step != Step::Apply;
        Ok(Some(commit).filter(|commit| *commit != self.skip))
    }

    async fn begin(&mut self, commit: Lsn, may_commit: bool) -> SqlResult<()> {
        let is_held = |hold: &Option<Lsn>| hold.is_some_and(|from| commit >= from);
        if may_commit && is_held(&self.job.permit.state.hold.borrow()) {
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

    async fn end(&mut self, end: Lsn, may_commit: bool) -> SqlResult<()> {
        self.received = self.received.max(end);
        let commit = self.current.take().unwrap_or(end);
        let is_skip_over = self.skip != Lsn::ZERO && commit >= self.skip && self.batch.is_some();
        if is_skip_over {
            Box::pin(self.clear_skip(commit)).await?;
        }
        let is_due = self.batch.as_ref().is_none_or(|batch| batch.started.elapsed() >= BATCH_TIME);
        if may_commit && (is_skip_over || is_due || commit <= self.commits_singly_until) {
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
