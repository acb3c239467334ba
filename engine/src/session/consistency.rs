//! Read consistency on replicas: a statement waits until the commits named by the session's settings are visible.
//! `sextant.read_after` always applies. `sextant.acknowledged`, which a router sets, applies when `sextant.read_consistency` is
//! `session`.

use std::pin::pin;
use std::time::Duration;

use sextant_redo::Lsn;
use sextant_sql::StatementKind;
use sextant_values::{SqlError, SqlResult, sqlstate};
use tokio::time::Instant;

use super::offers::{CATCH_UP, replica_behind};
use super::{Session, Settings};
use crate::wire::Wire;

/// The wait limit when there is no `statement_timeout`, so that an LSN that is never reached cannot block a session forever.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The wait ends this long before the statement timeout, so that the error can name what it waited for.
const BEFORE_TIMEOUT: Duration = Duration::from_millis(2);

/// Which commits the statements of a session wait for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Consistency {
    /// Wait for all commits up to this LSN.
    after: Lsn,
    /// Whether to also wait for every session's commits that were acknowledged before the statement arrived.
    is_global: bool,
}

impl Consistency {
    pub(super) fn of(settings: &Settings) -> Consistency {
        let lsn = |name| Lsn(settings.get(name).parse().unwrap_or(0));
        let level = settings.get("sextant.read_consistency");
        let acknowledged = if level == "session" { lsn("sextant.acknowledged") } else { Lsn::ZERO };
        Consistency { after: lsn("sextant.read_after").max(acknowledged), is_global: level == "global" }
    }
}

fn reads(kind: &StatementKind) -> bool {
    use StatementKind as K;
    kind.needs_executor() || matches!(kind, K::Declare { .. } | K::Prepare { .. } | K::Execute { .. })
}

impl Session {
    /// Whether statements have to wait before they are planned.
    pub(super) fn waits_for_commits(&self) -> bool {
        let Consistency { after, is_global } = self.derived.consistency;
        is_global && self.db.is_replica()
            || after.max(self.unresolved_commit()).max(self.offered_position())
                > self.db.txns.pool().store().vdl()
    }

    /// Returns the LSN of a commit that ended with 08007. The session's next statement waits for it, so that the client can check
    /// the outcome.
    pub(super) fn unresolved_commit(&self) -> Lsn {
        if self.db.is_replica() { Lsn(0) } else { self.guard.unresolved_commit() }
    }

    /// Whether a commit that ended with 08007 is not durable yet.
    pub(super) fn has_unresolved_commit(&self) -> bool {
        self.unresolved_commit() > self.db.txns.pool().store().vdl()
    }

    /// Waits until the required commits are visible, if a statement of this kind reads data.
    pub(super) async fn await_commits(&self, kind: &StatementKind, wire: &Wire) -> SqlResult<()> {
        match self.waits_for_commits() && reads(kind) {
            true if self.can_move() => {
                let waited = Box::pin(tokio::time::timeout(CATCH_UP, self.wait_for_commits(wire))).await;
                waited.unwrap_or_else(|_| Err(replica_behind()))
            }
            true => Box::pin(self.wait_for_commits(wire)).await,
            false => Ok(()),
        }
    }

    async fn wait_for_commits(&self, wire: &Wire) -> SqlResult<()> {
        let ends = match self.guard.deadline() {
            Some(deadline) => deadline - BEFORE_TIMEOUT,
            None => Instant::now() + TIMEOUT,
        };
        let Consistency { after, is_global } = self.derived.consistency;
        let mut after = after.max(self.offered_position());
        if is_global {
            let newest = pin!(self.newest_commit(ends));
            after = after.max(self.guard.run(wire, newest).await?);
        }
        let store = self.db.txns.pool().store();
        let failed = |error: sextant_volume::VolumeError| {
            SqlError::from(sextant_tables::txn::TxnError::Storage(error.into()))
        };
        let visible = pin!(async {
            store.durable(self.unresolved_commit()).await.map_err(failed)?;
            match tokio::time::timeout_at(ends, store.durable(after)).await {
                Ok(visible) => visible.map_err(failed),
                Err(_) => Err(too_late(after, store.vdl())),
            }
        });
        self.guard.run(wire, visible).await
    }

    /// Asks the writer for the LSN of the latest acknowledged commit.
    async fn newest_commit(&self, ends: Instant) -> SqlResult<Lsn> {
        let Some(others) = self.db.replication() else {
            return Err(SqlError::unsupported("sextant.read_consistency = global on this engine"));
        };
        match tokio::time::timeout_at(ends, others.newest()).await {
            Ok(newest) => newest,
            Err(_) => Err(SqlError::new(
                sqlstate::QUERY_CANCELED,
                "canceling statement because the writer did not report its latest commit in time",
            )
            .hint("Read from the writer, or use a different sextant.read_consistency setting.")),
        }
    }
}

fn too_late(after: Lsn, visible: Lsn) -> SqlError {
    SqlError::new(
        sqlstate::QUERY_CANCELED,
        format!(
            "canceling statement because the commit at {after} did not become visible on this engine in time"
        ),
    )
    .detail(format!("Commits up to {visible} are visible on this engine."))
    .hint("Read from the writer, or raise statement_timeout.")
}
