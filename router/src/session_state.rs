//! Tracks a session's state (settings and prepared statements) and builds the messages that restore it on another engine. This
//! module is pure.
//!
//! An engine that finds the setting [`ROUTER_SETTING`] in a startup packet reports state changes in ParameterStatus messages before
//! ReadyForQuery:
//!
//! | name | value |
//! | --- | --- |
//! | `sextant.set.NAME` | the committed value of a setting, unless the ordinary ParameterStatus messages give it |
//! | `sextant.prepared.NAME` | the parameter types and text of a prepared statement, `23,25;select ...`; empty if deallocated |
//! | `sextant.result.NAME` | the type OIDs and names of a prepared statement's result columns, if it has any |
//! | `sextant.described` | the parameter types and result columns with which the unnamed statement was described |
//! | `sextant.kept` | a description of session state that cannot be moved; empty if there is none |
//! | `sextant.commit` | the LSN of the last commit |
//! | `sextant.roles` | the OIDs of the login role, the session user and the current user |
//! | `sextant.pool`, `sextant.sequences` | on a pooled connection: the secret for switching clients; `currval` and `lastval` |
//! | any other `sextant.NAME` | state that the router cannot restore, so a new session must report the same value by itself |
//! | `sextant.login`, `sextant.grant` | the encrypted keys for re-authentication; see [`crate::login`] |
//! | `sextant.outcomes`, `sextant.receipt`, `sextant.block`, `sextant.idle_limit` | see [`sextant_node::router_protocol`] |
//!
//! These messages are always in UTF-8, and are not forwarded to the client. An engine that does not send `sextant.kept` is too old for its sessions to be
//! moved.
//!
//! Invariant: a session continues on another engine only if that engine reports the same state after the restore.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use sextant_node::client_switch::{self, ClientSwitch, SwitchedStatement};
use sextant_node::router_protocol::{
    BLOCK, BlockReport, GRANT, IDLE_LIMIT, OUTCOMES, RECEIPT, RESUME, ReceiptReport,
};
use sextant_values::password::{Key, hmac_sha256};

use crate::packet;
use crate::packet::{message, put_text};

/// The startup setting that tells an engine that its client is a router.
pub(crate) const ROUTER_SETTING: &str = "sextant.router";
/// The setting that passes the newest acknowledged commit LSN to a replica; see [`await_commit`].
const ACKNOWLEDGED: &str = "sextant.acknowledged";
const AUTHORIZATION: &str = "session_authorization";
const STANDBY: &str = "in_hot_standby";
const AS_OF: &str = "sextant.as_of";
/// The setting with which a statement of a restore could wait for a safe snapshot.
const DEFERRABLE: &str = "default_transaction_deferrable";
const ENCODING: &str = "client_encoding";
/// Settings whose initial values come from the engine's configuration, which may differ between engines.
const CONFIGURED: [&str; 2] = ["log_min_duration_statement", "ssl"];
const OURS: &str = "sextant.";

/// Parameters that are reported to clients but that no session can set.
const FIXED: [&str; 6] =
    [STANDBY, "integer_datetimes", "is_superuser", "server_encoding", "server_version", "server_version_num"];

/// A prepared statement.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Prepared {
    /// The parameter types and the text, as the engine has reported them.
    definition: String,
}

impl Prepared {
    fn types(&self) -> Vec<u32> {
        let types = self.definition.split(';').next().unwrap_or_default();
        types.split(',').filter_map(|oid| oid.parse().ok()).collect()
    }

    fn text(&self) -> &str {
        self.definition.split_once(';').map_or("", |(_, text)| text)
    }
}

/// Hashes of a session's state, by which a pooled connection is compared with its next client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Digests {
    /// Covers the settings and the roles.
    pub(crate) settings: Key,
    pub(crate) statements: Key,
}

/// The state needed to recreate a session on another engine.
#[derive(Debug, Clone, Default)]
pub(crate) struct SessionState {
    /// The parameters reported to the client in ParameterStatus, with the values that it last received.
    told: BTreeMap<String, String>,
    set: BTreeMap<String, String>,
    prepared: BTreeMap<String, Prepared>,
    /// The result columns of the prepared statements, which the client may have cached.
    results: BTreeMap<String, String>,
    /// The Parse message of the unnamed statement.
    unnamed: Option<Bytes>,
    /// Whether the unnamed statement was too long to keep, so that only its connection has it.
    has_long_unnamed: bool,
    /// The value of `sextant.described`, or nothing if the unnamed statement has not been described.
    described: String,
    unmovable_state: Option<String>,
    /// The OIDs of the session's roles. Engines of release 0.2.0 do not report them.
    pub(crate) roles: Option<String>,
    /// The reported state that the router does not interpret, by name.
    opaque: BTreeMap<String, String>,
    /// The settings that the engine rejected while the session was being restored on it.
    refused: Vec<String>,
    /// The SCRAM client key for re-authentication, as encrypted by the engine.
    login: Option<String>,
    /// The text of the login's grant, and its encrypted key.
    grant: Option<String>,
    /// The LSN of the session's last commit, or 0.
    pub(crate) commit: u64,
    /// The value of `idle_session_timeout`, if the engine leaves it to the router.
    pub(crate) idle_limit: Option<Duration>,
    /// Whether a value in `told` has changed since the last transaction ended.
    has_new_parameters: bool,
    /// The secret with which a connection can be switched to another client.
    pub(crate) pool_secret: Option<String>,
    sequences: String,
    /// `None` after a change.
    digests: Option<Digests>,
}

/// The kind of a ParameterStatus message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ParameterKind {
    /// An ordinary parameter, to be forwarded to the client.
    ForClient,
    /// Session state for the router only.
    ForRouter,
    /// The LSN of a commit, for the router only.
    Commit(u64),
    /// The ID of the engine's volume.
    Volume(u64),
    Receipt(ReceiptReport),
    Block(BlockReport),
}

impl SessionState {
    /// Records the body of a ParameterStatus message and returns its kind.
    pub(crate) fn record_parameter_status(&mut self, body: &[u8]) -> ParameterKind {
        let (name, rest) = packet::text(body);
        let (value, _) = packet::text(rest);
        match name {
            RECEIPT => return ParameterKind::Receipt(ReceiptReport::parse(value)),
            BLOCK => return value.parse().map_or(ParameterKind::ForRouter, ParameterKind::Block),
            OUTCOMES => return value.parse().map_or(ParameterKind::ForRouter, ParameterKind::Volume),
            "sextant.commit" | "sextant.sequences" | "sextant.described" => {}
            _ => self.digests = None,
        }
        let Some(ours) = name.strip_prefix(OURS) else {
            // The value before is the committed one, which a pooled connection may have reported to another client.
            if let Some(before) = self.told.insert(name.to_owned(), value.to_owned()) {
                self.set.entry(name.to_owned()).or_insert(before);
            }
            self.has_new_parameters = true;
            return ParameterKind::ForClient;
        };
        match ours.split_once('.') {
            None if ours == "kept" => self.unmovable_state = Some(value.to_owned()),
            None if ours == "roles" => self.roles = Some(value.to_owned()),
            None if ours == "login" => self.login = Some(value.to_owned()),
            None if ours == "pool" => self.pool_secret = Some(value.to_owned()),
            None if ours == "sequences" => value.clone_into(&mut self.sequences),
            None if ours == "described" => value.clone_into(&mut self.described),
            None if ours == "commit" => {
                self.commit = value.parse().unwrap_or(self.commit);
                return ParameterKind::Commit(self.commit);
            }
            None if name == GRANT => self.grant = Some(value.to_owned()),
            None if name == IDLE_LIMIT => {
                self.idle_limit = value.parse().ok().filter(|ms| *ms > 0).map(Duration::from_millis);
            }
            // This startup parameter belongs to one connection, not to the session.
            Some(("set", RESUME)) => {}
            Some(("set", name)) => _ = self.set.insert(name.to_owned(), value.to_owned()),
            Some(("prepared" | "result", SETTER)) => {}
            Some(("result", name)) => _ = self.results.insert(name.to_owned(), value.to_owned()),
            Some(("prepared", name)) => self.define(name, value),
            _ if value.is_empty() => _ = self.opaque.remove(ours),
            _ => _ = self.opaque.insert(ours.to_owned(), value.to_owned()),
        }
        ParameterKind::ForRouter
    }

    /// Follows the prepared statements through a client message that has been answered. An engine reports a
    /// named statement too, but may be lost before it does.
    pub(crate) fn record_success(&mut self, message: &[u8]) {
        match (message[0], &message[packet::HEADER..]) {
            (b'P', [0, ..]) => self.set_unnamed(Some(message)),
            (b'Q', _) | (b'C', b"S\0") => self.set_unnamed(None),
            (b'P', body) if packet::is_whole(message) => {
                if let Some((types, text)) = self.decode_parse(message) {
                    self.define(packet::text(body).0, &format!("{types};{text}"));
                }
            }
            (b'C', [b'S', name @ ..]) => self.define(packet::text(name).0, ""),
            _ => {}
        }
    }

    /// Returns the list of parameter types and the text of a Parse message, if that is in UTF-8.
    fn decode_parse<'a>(&self, message: &'a [u8]) -> Option<(String, &'a str)> {
        let (text, types) = packet::c_string(packet::c_string(&message[packet::HEADER..])?.1)?;
        let is_utf8 = text.is_ascii() || self.told.get(ENCODING).is_some_and(|name| name == "UTF8");
        let types = types.get(2..)?.as_chunks().0.iter().map(|oid| u32::from_be_bytes(*oid).to_string());
        Some((types.collect::<Vec<_>>().join(","), std::str::from_utf8(text).ok().filter(|_| is_utf8)?))
    }

    /// Follows a client message that has failed. The unnamed statement that it would have replaced is gone.
    pub(crate) fn record_failure(&mut self, message: &[u8]) {
        if replaces_unnamed(message) {
            self.set_unnamed(None);
        }
    }

    fn set_unnamed(&mut self, parse: Option<&[u8]>) {
        self.unnamed = parse.filter(|parse| packet::is_whole(parse)).map(Bytes::copy_from_slice);
        self.described.clear();
        self.has_long_unnamed = parse.is_some() && self.unnamed.is_none();
    }

    /// Records a prepared statement, or removes it if `definition` is empty.
    fn define(&mut self, name: &str, definition: &str) {
        self.digests = None;
        self.results.remove(name);
        match definition {
            "" => self.prepared.remove(name),
            _ => self.prepared.insert(name.to_owned(), Prepared { definition: definition.to_owned() }),
        };
    }

    /// Records that no transaction is open, so that the values that the client knows are the committed ones.
    /// Only the connection that has reported a committed value keeps that report up to date.
    pub(crate) fn end_transaction(&mut self) {
        if std::mem::take(&mut self.has_new_parameters) {
            self.digests = None;
            for (name, value) in &self.told {
                self.set.get_mut(name).into_iter().for_each(|committed| committed.clone_from(value));
            }
        }
    }

    /// Returns the client's parameters to their committed values, for a transaction that was lost with its
    /// engine. Returns the ParameterStatus messages that say so.
    pub(crate) fn roll_back_parameters(&mut self) -> Vec<Bytes> {
        let mut news = Vec::new();
        for (name, value) in &mut self.told {
            if let Some(committed) = self.set.get(name).filter(|committed| *committed != value) {
                value.clone_from(committed);
                news.push(packet::parameter_status(name, value));
                self.digests = None;
            }
        }
        news
    }

    /// Describes the state that prevents the session from being moved, if any.
    pub(crate) fn unmovable_state(&self) -> Option<&str> {
        match &self.unmovable_state {
            Some(kept) if kept.is_empty() => None,
            Some(kept) => Some(kept),
            None => Some("a session on an engine of an older build"),
        }
    }

    /// Returns the encrypted SCRAM client key for re-authentication.
    pub(crate) fn login(&self) -> Option<&str> {
        self.login.as_deref()
    }

    /// Returns the text of the login's grant, and its encrypted key.
    pub(crate) fn grant(&self) -> Option<(&str, &str)> {
        self.grant.as_ref()?.rsplit_once(' ')
    }

    /// Returns the value of a setting that the engine reports only to the router.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        self.set.get(name).map(String::as_str)
    }

    /// Returns the text of a prepared statement, if it is known.
    pub(crate) fn statement_text(&self, name: &[u8]) -> Option<&[u8]> {
        match std::str::from_utf8(name).ok()? {
            "" => Some(packet::c_string(&self.unnamed.as_ref()?[packet::HEADER + 1..])?.0),
            name => Some(self.prepared.get(name)?.text().as_bytes()),
        }
    }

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

    pub(crate) fn digests(&mut self) -> Digests {
        fn digest<'a>(texts: impl Iterator<Item = &'a str>) -> Key {
            hmac_sha256(&[0; 32], &texts.flat_map(|text| [text.as_bytes(), &[0]]).collect::<Vec<_>>())
        }
        if let Some(digests) = self.digests {
            return digests;
        }
        // A value that is reported in both ways counts once, so that equal settings have equal digests.
        let set = self.set.iter().filter(|(name, value)| self.told.get(*name) != Some(*value));
        let values =
            self.told.iter().chain(set).filter(|(name, _)| *name != ACKNOWLEDGED && *name != STANDBY);
        let settings =
            digest(values.flat_map(|(name, value)| [name, value]).chain(&self.roles).map(String::as_str));
        let statements = digest(self.statements().flat_map(|one| [one.name, one.definition, one.result]));
        *self.digests.insert(Digests { settings, statements })
    }

    fn statements(&self) -> impl Iterator<Item = SwitchedStatement<'_>> {
        self.prepared.iter().map(|(name, prepared)| SwitchedStatement {
            name,
            definition: &prepared.definition,
            result: self.results.get(name).map_or("", String::as_str),
        })
    }

    /// Builds the message that switches a connection to this session. `held` describes the state that the connection has.
    pub(crate) fn switch_message(
        &mut self,
        secret: &str,
        address: Option<SocketAddr>,
        held: Digests,
    ) -> Bytes {
        let own = self.digests();
        let switch = ClientSwitch {
            secret,
            address,
            resets_settings: own.settings != held.settings,
            sequences: &self.sequences,
            statements: (own.statements != held.statements).then(|| self.statements().collect()),
        };
        message(client_switch::TAG, |out| switch.encode(|text| put_text(out, text)))
    }

    /// Builds the message that hands the named statements to a new session, which prepares each at its first use.
    /// `fresh` is that session's state, which has them afterwards.
    pub(crate) fn hand_over_statements(&self, fresh: &mut SessionState) -> Bytes {
        (fresh.prepared, fresh.results) = (self.prepared.clone(), self.results.clone());
        handover(self.statements().collect())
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

    /// Whether the session must keep its connection, because another one could not be given its state.
    pub(crate) fn is_pinned(&self) -> bool {
        self.unmovable_state().is_some() || !self.opaque.is_empty() || self.is_past() || self.has_long_unnamed
    }

    /// Returns this session's settings that have another value in the session `other`.
    fn differing_settings<'a>(&'a self, other: &'a SessionState) -> impl Iterator<Item = (&'a str, &'a str)> {
        let told = self.told.iter().filter(|(name, _)| !self.set.contains_key(*name));
        let differs = |(name, value): &(&String, &String)| {
            other.committed(name) != Some(value) && !is_exempt(name, Some(value))
        };
        told.chain(&self.set).filter(differs).map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the value that a setting has once the open transaction, if any, is rolled back.
    fn committed(&self, name: &str) -> Option<&str> {
        self.set.get(name).or_else(|| self.told.get(name)).map(String::as_str)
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

    /// Whether the session reads the data of a past time.
    pub(crate) fn is_past(&self) -> bool {
        self.setting(AS_OF).is_some_and(|time| !time.is_empty())
    }

    /// Whether the engine has reported that it accepts no writes.
    pub(crate) fn is_standby(&self) -> bool {
        self.told.get(STANDBY).is_some_and(|value| value == "on")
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

/// Builds a switch without a secret, which changes only the statements.
fn handover(statements: Vec<SwitchedStatement<'_>>) -> Bytes {
    let statements = Some(statements);
    let switch =
        ClientSwitch { secret: "", address: None, resets_settings: false, sequences: "", statements };
    message(client_switch::TAG, |out| switch.encode(|text| put_text(out, text)))
}

fn replaces_unnamed(message: &[u8]) -> bool {
    message[0] == b'Q' || message[0] == b'P' && message.get(packet::HEADER) == Some(&0)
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
const SETTER: &str = "sextant.set";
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

fn parse(out: &mut BytesMut, name: &str, text: &str, types: &[u32]) {
    out.extend_from_slice(&message(b'P', |out| {
        [name, text].into_iter().for_each(|text| put_text(out, text));
        out.put_u16(types.len() as u16);
        types.iter().for_each(|oid| out.put_u32(*oid));
    }));
}

fn sync(out: &mut BytesMut) {
    out.extend_from_slice(&message(b'S', |_| ()));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn made(notes: &[(&str, &str)]) -> SessionState {
        let mut session_state = SessionState::default();
        for (name, value) in notes {
            session_state.record_parameter_status(format!("{name}\0{value}\0").as_bytes());
        }
        session_state
    }

    /// Formats the messages' types and the strings in them.
    fn shown(mut bytes: &[u8]) -> String {
        let mut shown = String::new();
        while let Ok(Some((tag, len))) = packet::head(bytes) {
            let body = String::from_utf8_lossy(&bytes[packet::HEADER..len]);
            let words = body.split(|c: char| c.is_control()).filter(|word| !word.is_empty());
            shown += &format!("{}({}) ", tag as char, words.collect::<Vec<_>>().join("|"));
            bytes = &bytes[len..];
        }
        shown
    }

    #[test]
    fn a_session_is_made_anew_of_what_was_told() {
        let mut session = made(&[
            ("server_version", "15.0"),
            ("TimeZone", "Asia/Tokyo"),
            ("sextant.kept", ""),
            ("sextant.set.work_mem", "8MB"),
            ("sextant.set.role", "a"),
            ("sextant.prepared.one", "23,25;select $1, $2"),
            ("sextant.prepared.two", ";select 2"),
            ("sextant.prepared.two", ""),
        ]);
        session.record_success(b"P\0\0\0\x0e\0select\0\0\0");
        assert_eq!(session.unmovable_state(), None);
        let fresh = made(&[("server_version", "16"), ("TimeZone", "UTC"), ("sextant.kept", "")]);
        let (messages, answers) = session.restore(&fresh);
        let reported = shown(&[messages, session.unnamed_statement_for(b"B").expect("kept")].concat());
        assert_eq!(answers.len(), 4, "{reported}");
        let order = ["Asia/Tokyo", "8MB", "role", "select $1, $2", "P(select)"];
        let places: Vec<_> = order.iter().map(|word| reported.find(word).expect(word)).collect();
        assert!(places.is_sorted(), "{reported}");
        assert!(!reported.contains("server_version") && !reported.contains("select 2"), "{reported}");
        let news = session.replace(made(&[("server_version", "16"), ("TimeZone", "Asia/Tokyo")]));
        assert_eq!(news.iter().map(|one| shown(one)).collect::<String>(), "S(server_version|16) ");
        assert!(session.unnamed.is_some());
        // A truncated Parse must not be replayed: the engine would read the following messages as its remainder.
        session.record_success(b"P\0\x10\0\0\0select");
        assert!(session.unnamed.is_none() && session.has_long_unnamed);
    }

    #[test]
    fn the_identity_is_restored_last_and_any_difference_ends_the_move() {
        let state = [
            ("session_authorization", "ann"),
            ("sextant.set.role", "app"),
            ("sextant.set.work_mem", "8MB"),
            ("sextant.roles", "10,1,2"),
        ];
        let fresh = [
            ("session_authorization", "postgres"),
            ("sextant.set.role", "app"),
            ("sextant.set.search_path", "new"),
        ];
        let session = made(&state);
        let (_, answers) = session.restore(&made(&fresh));
        let order: Vec<String> = answers.into_iter().flatten().collect();
        assert_eq!(order, ["search_path", "work_mem", "session_authorization", "role"]);
        let lost = |changes: &[(&str, &str)]| {
            let mut restored = made(&[&state[..], changes].concat());
            restored.end_transaction();
            session.lost_in(&restored)
        };
        assert_eq!(lost(&[]), None);
        assert!(
            lost(&[("session_authorization", "postgres")])
                .is_some_and(|what| what.contains("session_authorization"))
        );
        assert_eq!(lost(&[("sextant.roles", "10,1,3")]).as_deref(), Some("its role"));
        assert!(lost(&[("sextant.set.sextant.as_of", "2026-01-01")]).is_some());
        let mut refusing = made(&[state[0], state[1], state[3]]);
        assert_eq!(session.lost_in(&refusing), None, "8MB may be the default");
        refusing.record_refusal("work_mem");
        assert!(session.lost_in(&refusing).is_some());
        let newer = made(&[&state[..], &[("sextant.unknown", "1")]].concat());
        assert!(newer.lost_in(&session).is_some_and(|what| what.contains("sextant.unknown")));
    }

    #[test]
    fn committed_values_are_restored_in_utf8() {
        let latin = ("client_encoding", "LATIN1");
        let session = made(&[
            latin,
            ("TimeZone", "CET"),
            ("sextant.set.TimeZone", "EET"),
            ("sextant.prepared.p", ";select 'é'"),
        ]);
        let reported = shown(&session.restore(&made(&[latin, ("TimeZone", "UTC")])).0);
        let places = ["UTF8", "EET", "é", "LATIN1"].map(|word| reported.find(word).expect(word));
        assert!(places.is_sorted() && !reported.contains("CET"), "{reported}");
        assert_eq!(session.lost_in(&made(&[latin, ("TimeZone", "EET")])), None);
    }

    #[test]
    fn what_cannot_be_moved_is_known() {
        assert!(SessionState::default().unmovable_state().is_some_and(|why| why.contains("older")));
        assert_eq!(made(&[("sextant.kept", "temporary tables")]).unmovable_state(), Some("temporary tables"));
        assert_eq!(
            SessionState::default().record_parameter_status(b"sextant.commit\x0077\0"),
            ParameterKind::Commit(77)
        );
    }

    #[test]
    fn statements_follow_the_answered_messages() {
        let mut session = made(&[("sextant.prepared.c", ";commit")]);
        let mut messages = [BytesMut::new(), BytesMut::new()];
        parse(&mut messages[0], "", "begin", &[]);
        parse(&mut messages[1], "d", "select $1", &[23]);
        messages.iter().for_each(|message| session.record_success(message));
        assert_eq!(session.statement_text(b"c"), Some(&b"commit"[..]));
        assert_eq!(session.statement_text(b""), Some(&b"begin"[..]));
        assert_eq!(session.prepared["d"].definition, "23;select $1");
        session.record_failure(&messages[0]);
        session.record_success(b"C\0\0\0\x07Sc\0");
        assert_eq!([session.statement_text(b""), session.statement_text(b"c")], [None, None]);
    }

    #[test]
    fn a_committed_value_follows_a_change_on_another_connection() {
        let mut session = made(&[("TimeZone", "EET"), ("TimeZone", "CET")]);
        assert_eq!(shown(&session.clone().roll_back_parameters().concat()), "S(TimeZone|EET) ");
        session.end_transaction();
        assert_eq!(session.committed("TimeZone"), Some("CET"));
        assert_eq!(session.digests(), made(&[("TimeZone", "CET")]).digests());
    }
}
