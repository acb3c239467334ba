//! Ends a migration without moving the writes: `cancel` on both sides, and `detach` on one.

use serde::Serialize;

use super::UNRELATED;
use super::state::{Decision, Part, Phase};
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::DetachOptions;
use crate::server::Server;

const NOT_REPLICATED: &str = "The sequences of columns continue after the values in those columns. Other sequences, large objects, \
    unlogged tables, materialized views and jobs are as of the last `start` or `cutover`.";
const MOVED: &str = "the writes have moved to the target";

#[derive(Debug, Serialize)]
pub struct Cancelled {
    pub had_subscription: bool,
}

#[derive(Debug, Serialize)]
pub struct Detached {
    /// Whether the migration had made the database read-only.
    pub was_fenced: bool,
    pub notes: Vec<String>,
}

impl Migration<'_> {
    pub(crate) async fn cancel(&mut self) -> Result<Cancelled> {
        self.require_cancellable().await?;
        let name = self.name();
        let had_subscription = self.target.subscription(&name).await?.is_some();
        self.source.resume_writes().await?;
        self.end_unjournalled_pause().await?;
        if had_subscription {
            self.remove_way_back().await?;
            self.target.unsubscribe(&name).await?;
        }
        self.source.stop_publishing().await?;
        self.source.remove_own_objects().await?;
        // The target stays read-only, and keeps the notes with which `detach` opens it.
        self.target.drop_rehearsal().await?;
        self.target.restore_replica_identities().await?;
        self.target.journal_remove(Part::Target.key()).await?;
        self.target.release_event_triggers().await?;
        Ok(Cancelled { had_subscription })
    }

    async fn require_cancellable(&mut self) -> Result<()> {
        let (name, moved) = (self.name(), format!("{MOVED}. To end the way back, exchange --from and --to"));
        match self.decision().await? {
            Decision::Begin | Decision::Undo => {}
            Decision::Finish(_) => {
                return refused(format!("{MOVED}. Run `sextant migrate cutover` again to finish"));
            }
            Decision::Finished => return refused(moved),
            Decision::Unrelated => return refused(UNRELATED),
        }
        let follows = self.target.subscription(&name).await?;
        let is_followed = self.source.subscription(&self.target.replication_name()).await?.is_some();
        let is_target_open = !self.target.is_read_only_by_default().await?;
        // A source with a journal may be read-only by its owner's choice.
        let was_left = is_target_open
            && (self.has_unjournalled_cutover().await?
                || !self.source.has_own_schema().await? && self.source.is_read_only_by_default().await?);
        if was_left || is_followed && follows.is_none() {
            return refused(moved);
        }
        if follows.is_none() && (self.target.has_publication().await? || self.source.has_subscriber().await?)
        {
            return refused(
                "the target does not follow the source, and a third database follows one of them. Correct --from and --to",
            );
        }
        if follows == Some(true) && !self.source.has_publication().await? {
            return refused(format!(
                "the source has no publication {name}, so the target may follow another server. Correct --from, or disable the subscription {name} first"
            ));
        }
        self.require_same_migration().await
    }
}

impl Server {
    /// Removes what remains once the database neither publishes nor subscribes.
    async fn remove_own_objects(&mut self) -> Result<()> {
        self.release_event_triggers().await?;
        self.remove_fence().await?;
        self.restore_replica_identities().await?;
        self.drop_own_schema().await
    }

    async fn detach(&mut self, options: &DetachOptions) -> Result<Detached> {
        let subscriptions = "SELECT subname FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid
            WHERE d.datname = current_database() AND subname ~ '^sextant_migrate_[a-z0-9_]*$'";
        let subscriptions = self.column(subscriptions).await?;
        let phase = self.resume_writes_if_safe().await?;
        let publishes = self.has_publication().await?;
        if (publishes || !subscriptions.is_empty() || phase == Some(Phase::HandingOver)) && !options.force {
            return refused(
                "the migration has not ended, so use `sextant migrate cutover` or `cancel`. If the other database is lost for good, add --force",
            );
        }
        let was_fenced = match phase {
            Some(phase) => matches!(phase, Phase::HandingOver | Phase::Moved),
            None => !publishes && self.is_read_only_by_default().await?,
        };
        for name in subscriptions {
            self.unsubscribe(&name).await?;
        }
        let mut notes = Vec::new();
        if was_fenced {
            notes = self.advance_sequences().await?;
            notes.push(NOT_REPLICATED.to_owned());
        }
        if options.resume_jobs {
            self.resume_jobs().await?;
        }
        if was_fenced {
            let default = self.earlier_default().await?;
            self.query("BEGIN").await?;
            self.journal_remove(Part::Source.key()).await?;
            self.lift_fence(default.as_deref()).await?;
            self.query("COMMIT").await?;
        }
        self.end_read_only_sessions().await?;
        self.stop_publishing().await?;
        // A restored dump has the publications under the name of the database that was dumped.
        let restored = "SELECT format('DROP PUBLICATION %I', pubname) FROM pg_publication WHERE starts_with(pubname, 'sextant_migrate_')";
        for sql in self.column(restored).await? {
            self.run_with_short_locks(&sql).await?;
        }
        self.remove_own_objects().await.map(|()| Detached { was_fenced, notes })
    }
}

pub(crate) async fn detach(url: &str, options: &DetachOptions) -> Result<Detached> {
    let mut server = Server::open_locked("--database", url).await?;
    let outcome = server.detach(options).await;
    server.close().await;
    outcome
}
