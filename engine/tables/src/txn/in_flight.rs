//! Lets the caller of a future detect that the future is waiting for a commit to become durable.
//!
//! A statement is cancelled by dropping its future. Commits happen deep inside some statements (procedures, CREATE DATABASE), and
//! a commit whose record is already in the log must not be reported as failed.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use sextant_pages::wait_events::WaitEvent;
use sextant_redo::Lsn;

thread_local! {
    /// The LSN of the commit being awaited. A commit sets it when it returns `Pending`, and the outermost poll takes it.
    static AWAITED: Cell<Option<Lsn>> = const { Cell::new(None) };
}

/// Polls `work`. If `work` is waiting for a commit whose record is already in the log, also returns the LSN of that record.
pub fn poll_with_commit_lsn<F: Future>(
    work: Pin<&mut F>,
    context: &mut Context<'_>,
) -> (Poll<F::Output>, Option<Lsn>) {
    AWAITED.set(None);
    let poll = work.poll(context);
    (poll, AWAITED.take())
}

/// Awaits `commit`, and reports its LSN to [`poll_with_commit_lsn`] while it is pending. `logged` returns that LSN once the commit
/// record is in the log.
pub(super) async fn noted<F: Future>(commit: F, logged: impl Fn() -> Option<Lsn>) -> F::Output {
    let mut commit = pin!(commit);
    let _waits = WaitEvent::Commit.begin();
    poll_fn(move |context| {
        let poll = commit.as_mut().poll(context);
        if poll.is_pending() {
            AWAITED.set(logged());
        }
        poll
    })
    .await
}
