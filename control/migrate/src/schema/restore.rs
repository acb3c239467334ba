//! Runs the statements of a restore, several to a round trip.

use sextant_client::{ClientError, Row, ServerError};

use super::Definition;
use crate::error::Result;
use crate::migration::Migration;
use crate::server::Server;

pub(crate) const BATCH_STATEMENTS: usize = 32;

/// The SQLSTATEs and classes that say nothing about the statement: connections, rollbacks, resources, locks and shutdowns.
const TRANSIENT: [&str; 6] = ["08", "40", "53", "55P03", "57", "58"];

/// What happens to the effects of a statement that succeeds.
#[derive(Clone, Copy)]
pub(crate) enum Effects {
    Kept,
    Undone,
}

/// A result, or the server's refusal.
type Outcome<T> = std::result::Result<T, ServerError>;

impl Server {
    /// Starts a transaction with the settings that a dump of the given version expects.
    pub(super) async fn begin_restore(&mut self, major_version: u32) -> Result<()> {
        // The version decides whether GRANT ALL includes MAINTAIN.
        let version = if major_version >= 17 { self.major_version().clamp(17, 18) } else { 15 };
        self.query(&format!(
            "BEGIN; SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '30s'; SET LOCAL sextant.postgres_version = {version}"
        ))
        .await?;
        self.ensure_own_schema().await?;
        self.hold_event_triggers().await
    }

    /// Tries statements in the open transaction. Either each of them selects one value, which is returned, or none does.
    pub(crate) async fn attempt_each(
        &mut self,
        statements: &[impl AsRef<str>],
        effects: Effects,
    ) -> Result<Vec<Outcome<String>>> {
        let value = |rows: &[Row], n: usize| rows.get(n).map_or("", |row| row.text(0)).to_owned();
        let mut outcomes = Vec::new();
        for batch in statements.chunks(BATCH_STATEMENTS) {
            match self.attempt_batch(batch, effects).await? {
                Ok(rows) if rows.is_empty() || rows.len() == batch.len() => {
                    outcomes.extend((0..batch.len()).map(|n| Ok(value(&rows, n))))
                }
                _ => {
                    for one in batch.chunks(1) {
                        outcomes.push(self.attempt_batch(one, effects).await?.map(|rows| value(&rows, 0)));
                    }
                }
            }
        }
        Ok(outcomes)
    }

    async fn attempt_batch(
        &mut self,
        batch: &[impl AsRef<str>],
        effects: Effects,
    ) -> Result<Outcome<Vec<Row>>> {
        let end = match effects {
            Effects::Kept => "\n;",
            Effects::Undone => "\n; ROLLBACK TO batch;",
        };
        let sql: String = batch.iter().flat_map(|sql| [sql.as_ref(), end]).chain(["RELEASE batch"]).collect();
        self.query("SAVEPOINT batch").await?;
        match self.connection().query(&sql).await {
            Ok(rows) => Ok(Ok(rows)),
            Err(ClientError::Server(error))
                if !TRANSIENT.iter().any(|code| error.sqlstate.starts_with(code)) =>
            {
                self.query("ROLLBACK TO batch; RELEASE batch").await.map(|_| Err(error))
            }
            Err(error) => Err(self.failed(error)),
        }
    }
}

impl Migration<'_> {
    /// Starts the target's transaction for [`Migration::restore`].
    pub(crate) async fn begin_schema(&mut self) -> Result<()> {
        self.target.begin_restore(self.source.major_version()).await
    }

    /// Runs the definitions that the rehearsal has accepted. The event triggers stay disabled until the cutover.
    pub(crate) async fn restore(&mut self, definitions: &[Definition]) -> Result<()> {
        let mut ordered: Vec<&Definition> = definitions.iter().collect();
        ordered.sort_by_key(|definition| definition.is_of_event_trigger());
        for batch in ordered.chunks(BATCH_STATEMENTS) {
            self.progress.report(&format!("creating {}", batch[0].object));
            let sql: String = batch.iter().flat_map(|definition| [definition.sql.as_str(), "\n;"]).collect();
            self.target.query(&sql).await?;
        }
        self.target.hold_event_triggers().await
    }
}
