//! Builds the messages that give another connection a session's state, and checks that it has that state.

use std::collections::VecDeque;
use std::net::SocketAddr;

use bytes::{BufMut, Bytes, BytesMut};
use sextant_node::client_switch::{self, ClientSwitch, SwitchedStatement};
use sextant_node::router_protocol::LISTINGS_TAG;
use sextant_pgwire::packet::{self, message, put_text};

use super::{ACKNOWLEDGED, AS_OF, Digests, ENCODING, OURS, STANDBY, SessionState, replaces_unnamed};
use crate::conversation::Link;

const AUTHORIZATION: &str = "session_authorization";
/// The setting with which a statement of a restore could wait for a safe snapshot.
const DEFERRABLE: &str = "default_transaction_deferrable";
/// Settings whose initial values come from the engine's configuration, which may differ between engines.
const CONFIGURED: [&str; 2] = ["log_min_duration_statement", "ssl"];
/// Parameters that are reported to clients but that no session can set.
const FIXED: [&str; 6] =
    [STANDBY, "integer_datetimes", "is_superuser", "server_encoding", "server_version", "server_version_num"];

impl SessionState {
    /// Builds the messages that turn a new session with the state `fresh` into this one. Also returns an entry for each ReadyForQuery
    /// reply to expect, with the name of the setting that it answers, if any. Each item has its own Sync, so one failure does not
    /// affect the others.
    pub(crate) fn restore(&self, fresh: &SessionState) -> (Bytes, VecDeque<Option<String>>) {
        let (mut out, mut answers) = (BytesMut::new(), VecDeque::new());
        // A role's default settings may have been added since the session began.
        let is_added = |name: &&String| self.committed(name).is_none() && !is_exempt(name, None);
        let added = fresh.set.keys().filter(is_added).map(|name| (name.as_str(), None));
        let changed = self.differing_settings(fresh).filter(|(name, _)| *name != ENCODING);
        let changed = changed.map(|(name, value)| (name, Some(value)));
        let mut settings: Vec<(&str, Option<&str>)> = added.chain(changed).collect();
        // SET SESSION AUTHORIZATION resets the role, so the role must be set again even if it is equal.
        if settings.iter().any(|(name, _)| *name == AUTHORIZATION)
            && settings.iter().all(|(name, _)| *name != "role")
        {
            settings.extend(self.setting("role").map(|role| ("role", Some(role))));
        }
        // Change the identity last, because the new one may lack the privileges to change the other settings.
        // Only the settings that make later statements wait follow it.
        let last = [AUTHORIZATION, "role", "sextant.read_consistency", "sextant.read_after"];
        settings.sort_by_key(|(name, _)| last.iter().position(|last| last == name));
        // The reported values and statements are in UTF-8.
        let is_other = |encoding: &&str| *encoding != "UTF8";
        if fresh.committed(ENCODING).filter(is_other).is_some() {
            settings.insert(0, (ENCODING, Some("UTF8")));
        }
        let is_deferrable = [self, fresh].iter().any(|state| state.setting(DEFERRABLE) == Some("on"));
        for (name, value) in settings {
            if is_deferrable {
                execute(&mut out, "set transaction not deferrable", &[]);
            }
            match value {
                Some(value) => set(&mut out, name, value),
                None if name == "role" => set(&mut out, name, "none"),
                None => run(&mut out, SET_TO_DEFAULT, &[name]),
            }
            answers.push_back(Some(name.to_owned()));
        }
        for (name, prepared) in self.prepared.iter().filter(|(name, _)| !fresh.prepared.contains_key(*name)) {
            parse(&mut out, name, prepared.text(), &prepared.types());
            sync(&mut out);
            answers.push_back(None);
        }
        if let Some(encoding) = self.committed(ENCODING).filter(is_other) {
            set(&mut out, ENCODING, encoding);
            answers.push_back(Some(ENCODING.to_owned()));
        }
        (out.freeze(), answers)
    }

    /// Builds the messages that switch a connection to this session. `held` describes the state that the connection has.
    pub(crate) fn switch_message(
        &mut self,
        secret: &str,
        address: Option<SocketAddr>,
        held: Digests,
        link: Link,
    ) -> Bytes {
        let own = self.digests();
        let switch = ClientSwitch {
            secret,
            address,
            resets_settings: own.settings != held.settings,
            sequences: &self.sequences,
            statements: (own.statements != held.statements).then(|| self.statements().collect()),
        };
        let first = message(client_switch::TAG, |out| switch.encode(|text| put_text(out, text)));
        if switch.statements.is_some() { self.with_listings(first, link) } else { first }
    }

    /// Appends the statements' listings to a message that replaces the named statements, if the engine knows them.
    fn with_listings(&self, first: Bytes, link: Link) -> Bytes {
        let listed = || self.prepared.iter().filter(|(_, one)| !one.listing.is_empty());
        if !link.has_extensions || listed().next().is_none() {
            return first;
        }
        let listings = message(LISTINGS_TAG, |out| {
            listed().flat_map(|(name, one)| [name, &one.listing]).for_each(|text| put_text(out, text));
        });
        [first, listings].concat().into()
    }

    /// Builds the messages that hand the named statements to a new session, which prepares each at its first use.
    /// `fresh` is that session's state, which has them afterwards.
    pub(crate) fn hand_over_statements(&self, fresh: &mut SessionState, link: Link) -> Bytes {
        (fresh.prepared, fresh.results) = (self.prepared.clone(), self.results.clone());
        self.with_listings(handover(self.statements().collect()), link)
    }

    /// Builds the message that hands the unnamed statement over in the same way. Returns `None` if the client's
    /// `next` message replaces it, or its text is not in UTF-8.
    pub(crate) fn hand_over_unnamed(&self, next: &[u8]) -> Option<Bytes> {
        let (declared, text) =
            self.decode_parse(self.unnamed.as_ref().filter(|_| !replaces_unnamed(next))?)?;
        let (types, result) = self.described.split_once(';').unwrap_or((&declared, ""));
        Some(handover(vec![SwitchedStatement { name: "", definition: &format!("{types};{text}"), result }]))
    }

    /// Returns a copy without what a switch restores.
    pub(crate) fn settings_only(&self) -> SessionState {
        SessionState {
            told: self.told.clone(),
            set: self.set.clone(),
            roles: self.roles.clone(),
            ..SessionState::default()
        }
    }

    /// Returns the Parse message of the unnamed statement and a Sync, unless the client's `next` message replaces that statement.
    pub(crate) fn unnamed_statement_for(&self, next: &[u8]) -> Option<Bytes> {
        let mut out = BytesMut::from(&self.unnamed.as_ref().filter(|_| !replaces_unnamed(next))?[..]);
        sync(&mut out);
        Some(out.freeze())
    }

    /// Returns this session's settings that have another value in the session `other`.
    fn differing_settings<'a>(&'a self, other: &'a SessionState) -> impl Iterator<Item = (&'a str, &'a str)> {
        let told = self.told.iter().filter(|(name, _)| !self.set.contains_key(*name));
        let differs = |(name, value): &(&String, &String)| {
            other.committed(name) != Some(value) && !is_exempt(name, Some(value))
        };
        told.chain(&self.set).filter(differs).map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Describes the state that [`SessionState::restore`] could not recreate in the session `restored`, if any.
    pub(crate) fn lost_in(&self, restored: &SessionState) -> Option<String> {
        // An engine does not report a setting that has had its default value all along.
        let is_lost = |(name, _): &(&str, &str)| {
            let is_reported = restored.committed(name).is_some();
            !CONFIGURED.contains(name)
                && (is_reported || restored.refused.iter().any(|refused| refused == name))
        };
        if let Some((name, _)) = self.differing_settings(restored).find(is_lost) {
            return Some(format!("its setting \"{name}\""));
        }
        if restored.identity.is_some() && self.identity != restored.identity {
            return Some("its identity".to_owned());
        }
        if self.roles.as_ref().zip(restored.roles.as_ref()).is_some_and(|(before, after)| before != after) {
            return Some("its role".to_owned());
        }
        let has_changed = |(name, columns): &(&String, &String)| {
            restored.results.get(*name).is_some_and(|now| now != *columns)
        };
        if let Some((name, _)) = self.results.iter().find(has_changed) {
            return Some(format!("its prepared statement \"{name}\", whose result columns have changed,"));
        }
        let differs = |(name, value): &(&String, &String)| restored.opaque.get(*name) != Some(*value);
        match self.opaque.iter().find(differs) {
            Some((name, _)) => Some(format!("its state \"{OURS}{name}\"")),
            None => (self.is_past() != restored.is_past()).then(|| format!("its setting \"{AS_OF}\"")),
        }
    }

    /// Records that the engine rejected the value of a setting during a restore.
    pub(crate) fn record_refusal(&mut self, setting: &str) {
        self.refused.push(setting.to_owned());
    }

    /// Adopts the state that the new engine reported after [`SessionState::restore`]. Returns ParameterStatus messages for the client,
    /// for values that changed.
    pub(crate) fn replace(&mut self, restored: SessionState) -> Vec<Bytes> {
        let (unnamed, sequences) = (self.unnamed.take(), std::mem::take(&mut self.sequences));
        // An engine that has accepted the grant sends no new keys.
        let (login, grant) = (restored.login.or(self.login.take()), restored.grant.or(self.grant.take()));
        let described = std::mem::take(&mut self.described);
        let restored =
            SessionState { unnamed, described, sequences, login, grant, commit: self.commit, ..restored };
        let before = std::mem::replace(self, restored);
        for name in before.prepared.keys().filter(|name| !self.prepared.contains_key(*name)) {
            tracing::warn!(name, "a prepared statement could not be recreated on the new engine");
        }
        let news = self.told.iter().filter(|(name, value)| before.told.get(*name) != Some(*value));
        news.map(|(name, value)| packet::parameter_status(name, value)).collect()
    }
}

/// Builds the messages that make a replica's later statements see the commit at `lsn`. One ReadyForQuery answers them. They use a
/// named statement, so the client's unnamed statement is preserved.
pub(crate) fn await_commit(lsn: u64) -> Bytes {
    let mut out = BytesMut::new();
    set(&mut out, ACKNOWLEDGED, &lsn.to_string());
    out.freeze()
}

/// Builds a request that runs a statement, and preserves the client's unnamed statement.
pub(crate) fn run_quietly(statement: &str) -> Bytes {
    let mut out = BytesMut::new();
    run(&mut out, statement, &[]);
    out.freeze()
}

/// Builds a switch without a secret, which changes only the statements.
fn handover(statements: Vec<SwitchedStatement<'_>>) -> Bytes {
    let statements = Some(statements);
    let switch =
        ClientSwitch { secret: "", address: None, resets_settings: false, sequences: "", statements };
    message(client_switch::TAG, |out| switch.encode(|text| put_text(out, text)))
}

/// Whether a setting is neither restored nor compared. `value` is the moving session's value, if it has one.
fn is_exempt(name: &str, value: Option<&String>) -> bool {
    let is_present = name == AS_OF && value.is_none_or(String::is_empty);
    FIXED.contains(&name)
        || name == ACKNOWLEDGED
        || is_present
        || value.is_none() && CONFIGURED.contains(&name)
}

/// The name of the router's own prepared statement, which [`run`] creates and closes again.
pub(super) const SETTER: &str = "sextant.set";
/// Gives the setting `$1` its built-in default, which is empty for a custom setting.
const SET_TO_DEFAULT: &str = "select pg_catalog.set_config($1, coalesce((select boot_val from pg_catalog.pg_settings \
                              where name operator(pg_catalog.=) $1), ''), false)";

fn set(out: &mut BytesMut, name: &str, value: &str) {
    run(out, "select pg_catalog.set_config($1, $2, false)", &[name, value]);
}

/// Builds a request that runs a statement with text parameters.
fn run(out: &mut BytesMut, statement: &str, parameters: &[&str]) {
    execute(out, statement, parameters);
    sync(out);
}

fn execute(out: &mut BytesMut, statement: &str, parameters: &[&str]) {
    // After an error, the engine skips the Close that follows Execute.
    close_setter(out);
    parse(out, SETTER, statement, &vec![25; parameters.len()]);
    out.extend_from_slice(&message(b'B', |out| {
        ["", SETTER].into_iter().for_each(|text| put_text(out, text));
        out.put_u16(0);
        out.put_u16(parameters.len() as u16);
        for text in parameters {
            out.put_u32(text.len() as u32);
            out.put_slice(text.as_bytes());
        }
        out.put_u16(0);
    }));
    out.extend_from_slice(&message(b'E', |out| {
        put_text(out, "");
        out.put_u32(0);
    }));
    close_setter(out);
}

fn close_setter(out: &mut BytesMut) {
    out.extend_from_slice(&message(b'C', |out| {
        out.put_u8(b'S');
        put_text(out, SETTER);
    }));
}

pub(super) fn parse(out: &mut BytesMut, name: &str, text: &str, types: &[u32]) {
    out.extend_from_slice(&message(b'P', |out| {
        [name, text].into_iter().for_each(|text| put_text(out, text));
        out.put_u16(types.len() as u16);
        types.iter().for_each(|oid| out.put_u32(*oid));
    }));
}

fn sync(out: &mut BytesMut) {
    out.extend_from_slice(&message(b'S', |_| ()));
}
