//! Keeps the user's event triggers from firing on the side that follows, where the rows that they write would collide with
//! the replicated ones. They are disabled, and the journal has their real states by OID.
//!
//! ALTER EVENT TRIGGER fires no event trigger, but a note does. So each note is written while the triggers are disabled.

use std::collections::BTreeMap;

use crate::error::Result;
use crate::journal::note_sql;
use crate::server::Server;

const KEY: &str = "schema.event_triggers";

const TRIGGERS: &str = "SELECT oid, quote_ident(evtname), evtenabled FROM pg_event_trigger WHERE NOT starts_with(evtname, 'sextant_migrate')";

/// Returns the statement that gives an event trigger a state of `pg_event_trigger.evtenabled`.
fn set_state(name: &str, state: &str) -> String {
    let action = match state {
        "D" => "DISABLE",
        "A" => "ENABLE ALWAYS",
        "R" => "ENABLE REPLICA",
        _ => "ENABLE",
    };
    format!("ALTER EVENT TRIGGER {name} {action};")
}

impl Server {
    async fn noted_states(&mut self) -> Result<BTreeMap<String, String>> {
        let note = self.journal_get(KEY).await?.unwrap_or_default();
        let pairs = note.split(' ').filter_map(|pair| pair.split_once('='));
        Ok(pairs.map(|(oid, state)| (oid.to_owned(), state.to_owned())).collect())
    }

    /// Returns the quoted name and the real state of each event trigger that is held.
    async fn held_event_triggers(&mut self) -> Result<Vec<(String, String)>> {
        let mut states = self.noted_states().await?;
        let disabled = self.query(&format!("{TRIGGERS} AND evtenabled = 'D'")).await?;
        Ok(disabled
            .iter()
            .filter_map(|row| Some((row.text(1).to_owned(), states.remove(row.text(0))?)))
            .collect())
    }

    /// Returns the real state of each event trigger by its quoted name.
    pub(crate) async fn event_trigger_states(&mut self) -> Result<BTreeMap<String, String>> {
        let (all, held) = (self.query(TRIGGERS).await?, self.held_event_triggers().await?);
        Ok(all.iter().map(|row| (row.text(1).to_owned(), row.text(2).to_owned())).chain(held).collect())
    }

    /// Disables the event triggers that this user may alter, in the open transaction if there is one.
    pub(crate) async fn hold_event_triggers(&mut self) -> Result<()> {
        let enabled = self
            .query(&format!("{TRIGGERS} AND evtenabled <> 'D' AND pg_has_role(evtowner, 'USAGE')"))
            .await?;
        if enabled.is_empty() {
            return Ok(());
        }
        self.ensure_own_schema().await?;
        let mut states = self.noted_states().await?;
        states.extend(enabled.iter().map(|row| (row.text(0).to_owned(), row.text(2).to_owned())));
        let note: Vec<String> = states.iter().map(|(oid, state)| format!("{oid}={state}")).collect();
        let disable: String = enabled.iter().map(|row| set_state(row.text(1), "D")).collect();
        self.query(&format!("{disable} {}", note_sql(KEY, &note.join(" "))?)).await.map(drop)
    }

    /// Undoes [`Server::hold_event_triggers`], in the open transaction if there is one.
    pub(crate) async fn release_event_triggers(&mut self) -> Result<()> {
        let enable: String =
            self.held_event_triggers().await?.iter().map(|(name, state)| set_state(name, state)).collect();
        if !enable.is_empty() {
            self.query(&format!("{}; {enable}", note_sql(KEY, "")?)).await?;
        }
        Ok(())
    }

    /// Disables the event triggers that would fire in the open transaction, which must be rolled back. Returns whether it could.
    pub(crate) async fn silence_event_triggers(&mut self) -> Result<bool> {
        let mode = "CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END";
        let firing = self.query(&format!("{TRIGGERS} AND evtenabled::text IN ('A', {mode})")).await?;
        let disable: String = firing.iter().map(|row| set_state(row.text(1), "D")).collect();
        Ok(disable.is_empty() || self.attempt(&disable).await?.is_ok())
    }
}
