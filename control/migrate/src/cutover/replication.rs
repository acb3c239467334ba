//! Builds the way back, and removes either end of a replication.

use std::time::{Duration, Instant};

use sextant_client::quote_literal;

use super::POLL;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::CutoverOptions;
use crate::server::{self, Server};
use crate::time_limit::within;

/// The least time for the probe. PostgreSQL may start a worker only every 5 s.
const PROBE_PATIENCE: Duration = Duration::from_secs(15);
/// The time in which a stopped subscriber lets go of its slot.
const SLOT_PATIENCE: Duration = Duration::from_secs(10);
/// Selects a startup option for each timeout that the server has.
const NO_TIMEOUTS: &str = "SELECT format(' -c %s=0', name)
    FROM unnest('{statement_timeout,lock_timeout,idle_in_transaction_session_timeout,idle_session_timeout,transaction_timeout}'::text[]) name
    WHERE current_setting(name, true) IS NOT NULL";

impl Migration<'_> {
    /// Lets the source subscribe to the target, which publishes no change until it opens.
    pub(super) async fn build_way_back(&mut self, cutover: &CutoverOptions) -> Result<()> {
        let mut reached = match &cutover.target_url {
            Some(url) => server::parse("--target-url", url)?,
            None => self.target.options.clone(),
        };
        // PostgreSQL's subscriber would be subject to the timeouts of the target's database and role.
        let no_timeouts = self.target.column(NO_TIMEOUTS).await?.concat();
        let options = format!("{}{no_timeouts}", reached.get("options").unwrap_or_default());
        reached.set("options", options.trim_start());
        let (name, publications) = (self.target.replication_name(), self.target.publications());
        self.target.ensure_publications(false).await?;
        self.source.note_subscribed_layouts().await?;
        let late = "the way back needs a slot, but the open and prepared transactions of the target's server have not ended";
        let slot = self.target.new_slot_name().await?;
        within(cutover.timeout, late, self.target.ensure_slot(&slot, self.progress)).await?;

        self.progress.report("testing the way back");
        let subscribe = format!(
            "CREATE SUBSCRIPTION {name} CONNECTION {} PUBLICATION {publications} WITH (slot_name = '{slot}', create_slot = false, copy_data = false)",
            quote_literal(&reached.to_connection_string())
        );
        // The probe is a message, because a row would also reach the consumers of the user's own publications.
        let probe = async {
            self.source.query(&subscribe).await?;
            let position = self.target.mark_log().await?;
            while self.target.unconfirmed_bytes(&position).await? > 0 {
                tokio::time::sleep(POLL).await;
            }
            Ok(())
        };
        let late = "the way back does not work (see --target-url, the source's log and its max_logical_replication_workers): a probe has not arrived";
        within(cutover.timeout.max(PROBE_PATIENCE), late, probe).await?;
        // Sextant has no replication origins, so the rows of the way back would look like writes that passed the fence.
        if self.source.is_sextant().await? {
            self.source.query(&format!("ALTER SUBSCRIPTION {name} DISABLE")).await?;
        }
        Ok(())
    }

    pub(super) async fn remove_way_back(&mut self) -> Result<()> {
        self.source.unsubscribe(&self.target.replication_name()).await?;
        self.target.stop_publishing().await
    }
}

impl Server {
    /// Drops a subscription without contacting its publisher.
    pub(super) async fn unsubscribe(&mut self, name: &str) -> Result<()> {
        if self.subscription(name).await?.is_some() {
            let alter = format!("ALTER SUBSCRIPTION {name}");
            self.query(&format!("{alter} DISABLE; {alter} SET (slot_name = NONE); DROP SUBSCRIPTION {name}"))
                .await?;
        }
        Ok(())
    }

    /// Returns whether the slot stays in use for longer than a dropped subscription would use it.
    pub(super) async fn has_subscriber(&mut self) -> Result<bool> {
        let (started, is_active) =
            (Instant::now(), format!("EXISTS (SELECT {} AND active)", self.own_slot()));
        while self.is_true(&is_active).await? {
            if started.elapsed() > SLOT_PATIENCE {
                return Ok(true);
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(false)
    }

    /// Ends the slot's sender if the user may, and waits until it is gone.
    pub(super) async fn release_slot(&mut self) -> Result<()> {
        let (started, active) = (Instant::now(), format!("{} AND active", self.own_slot()));
        while let Some(process) = self.column(&format!("SELECT active_pid {active}")).await?.pop() {
            if started.elapsed() > SLOT_PATIENCE {
                let side = self.side();
                return refused(format!(
                    "{side}: process {process} still uses the slot of the migration, and must be ended"
                ));
            }
            self.try_rolled_back(&format!("SELECT pg_terminate_backend(active_pid) {active}")).await?;
            tokio::time::sleep(POLL).await;
        }
        Ok(())
    }

    /// Drops the slot and the publications.
    pub(super) async fn stop_publishing(&mut self) -> Result<()> {
        self.release_slot().await?;
        self.query(&format!("SELECT pg_drop_replication_slot(slot_name) {}", self.own_slot())).await?;
        self.drop_publications().await
    }
}
