//! A task-local statement ID, for correlating log lines across processes.
//!
//! Code that sends storage requests reads the ID here instead of receiving it as an argument. IDs are allocated lazily, so a
//! statement that only hits the cache uses none.

use std::cell::Cell;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::{SystemTime, UNIX_EPOCH};

pub use sextant_redo::StatementId;

/// The next ID. It starts at a time-dependent value, so that it is unlikely to repeat IDs from earlier logs.
static NEXT: LazyLock<AtomicU32> = LazyLock::new(|| {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    AtomicU32::new((since.as_millis() as u32).wrapping_mul(0x9E37_79B1))
});

tokio::task_local! {
    static CURRENT: Cell<Option<StatementId>>;
}

/// Runs a session with statement ID tracking enabled.
pub async fn with_statement_ids<T>(session: impl Future<Output = T>) -> T {
    CURRENT.scope(Cell::default(), session).await
}

/// Runs `work` under a statement's ID, outside that statement's session.
pub async fn with_statement_id<T>(statement: Option<StatementId>, work: impl Future<Output = T>) -> T {
    match statement {
        Some(_) => CURRENT.scope(Cell::new(statement), work).await,
        None => work.await,
    }
}

/// Returns the ID of this task's statement, allocating it on first use. Returns `None` outside a session.
#[must_use]
pub fn current_id() -> Option<StatementId> {
    let name = |current: &Cell<Option<StatementId>>| {
        let id = current.get().or_else(|| StatementId::new(NEXT.fetch_add(1, Relaxed)));
        current.set(id);
        id
    };
    CURRENT.try_with(name).ok().flatten()
}

/// Clears the ID at the start of the session's next statement.
pub fn reset_id() {
    let _ = CURRENT.try_with(|current| current.set(None));
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `current_id`")]
pub use self::current_id as current;
#[deprecated(since = "0.3.0", note = "renamed to `reset_id`")]
pub use self::reset_id as next;
#[deprecated(since = "0.3.0", note = "renamed to `with_statement_id`")]
pub use self::with_statement_id as on_behalf_of;
#[deprecated(since = "0.3.0", note = "renamed to `with_statement_ids`")]
pub use self::with_statement_ids as named;

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn each_statement_of_a_session_has_an_id() {
        assert_eq!(current_id(), None, "no session");
        let (first, again, second) = with_statement_ids(async {
            let first = current_id();
            tokio::task::yield_now().await;
            let again = current_id();
            reset_id();
            (first, again, current_id())
        })
        .await;
        assert!(first.is_some() && first == again && first != second, "{first:?} {again:?} {second:?}");
        assert_eq!(with_statement_id(first, async { current_id() }).await, first);
        assert_eq!(with_statement_id(None, async { current_id() }).await, None);
    }
}
