//! Tracks a session's state (settings and prepared statements), which `restore` recreates on another connection. This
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
//! | `sextant.outcomes`, `sextant.receipt`, `sextant.block`, `sextant.idle_limit`, `sextant.identity`, `sextant.listing.NAME`, `sextant.placement` | see [`sextant_node::router_protocol`] |
//!
//! These messages are always in UTF-8, and are not forwarded to the client. An engine that does not send `sextant.kept` is too old for its sessions to be
//! moved.
//!
//! Invariant: a session continues on another engine only if that engine reports the same state after the restore.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod restore;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use sextant_node::client_switch::SwitchedStatement;
use sextant_node::router_protocol::{
    BLOCK, BlockReport, EXTENSIONS, GRANT, IDENTITY, IDLE_LIMIT, LISTING, OFFERS, OUTCOMES, PLACEMENT,
    POSITION, RECEIPT, RESUME, ReceiptReport,
};
use sextant_pgwire::packet;
use sextant_pgwire::password::{Key, hmac_sha256};

use self::restore::SETTER;
pub(crate) use self::restore::{await_commit, run_quietly};

/// The startup setting that tells an engine that its client is a router.
pub(crate) const ROUTER_SETTING: &str = "sextant.router";
/// The setting that passes the newest acknowledged commit LSN to a replica; see [`await_commit`].
const ACKNOWLEDGED: &str = "sextant.acknowledged";
const STANDBY: &str = "in_hot_standby";
const AS_OF: &str = "sextant.as_of";
const ENCODING: &str = "client_encoding";
const OURS: &str = "sextant.";

/// A prepared statement.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Prepared {
    /// The parameter types and the text, as the engine has reported them.
    definition: String,
    /// The value of `sextant.listing.NAME`, or nothing if the engine has reported none.
    listing: String,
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

impl Digests {
    /// Stands for a state that the router has not followed. It differs from every client's.
    pub(crate) const UNKNOWN: Digests = Digests { settings: [0; 32], statements: [0; 32] };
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
    /// The identity that a provider has given the client.
    pub(crate) identity: Option<String>,
    /// Whether `sextant.route_reads` is on.
    pub(crate) routes_reads: bool,
    /// The last reported LSN that covers all that the session has seen.
    pub(crate) position: u64,
    /// While the session's block on a replica has done nothing, the statement that begins an equal one.
    pub(crate) unused_block: Option<String>,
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
    /// The engine knows the extensions of release 0.5.0.
    Extensions,
    /// The engine is a replica that takes offers on this connection.
    TakesOffers,
    /// An LSN that later reads must not be behind.
    Position(u64),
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
            EXTENSIONS => return ParameterKind::Extensions,
            OFFERS => return ParameterKind::TakesOffers,
            PLACEMENT => {
                let (position, begin) =
                    value.split_once(' ').map_or((value, None), |(at, begin)| (at, Some(begin)));
                (self.routes_reads, self.unused_block) = (!value.is_empty(), begin.map(str::to_owned));
                self.position = position.parse().unwrap_or(0);
                return ParameterKind::Position(self.position);
            }
            POSITION => return ParameterKind::Position(value.parse().unwrap_or(0)),
            "sextant.commit" | "sextant.sequences" | "sextant.described" => {}
            _ => self.digests = None,
        }
        if let Some(name) = name.strip_prefix(LISTING) {
            self.prepared.get_mut(name).into_iter().for_each(|one| value.clone_into(&mut one.listing));
            return ParameterKind::ForRouter;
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
            None if name == IDENTITY => self.identity = Some(value.to_owned()),
            None if name == GRANT => self.grant = Some(value.to_owned()),
            None if name == IDLE_LIMIT => {
                self.idle_limit = value.parse().ok().filter(|ms| *ms > 0).map(Duration::from_millis);
            }
            // This startup parameter belongs to one connection, not to the session.
            Some(("set", RESUME | EXTENSIONS)) => {}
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
        let prepared = Prepared { definition: definition.to_owned(), listing: String::new() };
        match definition {
            "" => self.prepared.remove(name),
            _ => self.prepared.insert(name.to_owned(), prepared),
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

    /// Returns the part of the grant that all clients of a pool's group share: the role's defaults, and whether each has an identity.
    pub(crate) fn shared_grant(&self) -> Option<&str> {
        self.grant()?.0.split_inclusive('\n').next()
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
        let definitions = self.statements().flat_map(|one| [one.name, one.definition, one.result]);
        let statements = digest(definitions.chain(self.prepared.values().map(|one| one.listing.as_str())));
        *self.digests.insert(Digests { settings, statements })
    }

    fn statements(&self) -> impl Iterator<Item = SwitchedStatement<'_>> {
        self.prepared.iter().map(|(name, prepared)| SwitchedStatement {
            name,
            definition: &prepared.definition,
            result: self.results.get(name).map_or("", String::as_str),
        })
    }

    /// Whether the session must keep its connection, because another one could not be given its state.
    pub(crate) fn is_pinned(&self) -> bool {
        self.unmovable_state().is_some() || !self.opaque.is_empty() || self.is_past() || self.has_long_unnamed
    }

    /// Returns the value that a setting has once the open transaction, if any, is rolled back.
    fn committed(&self, name: &str) -> Option<&str> {
        self.set.get(name).or_else(|| self.told.get(name)).map(String::as_str)
    }

    /// Whether the session reads the data of a past time.
    pub(crate) fn is_past(&self) -> bool {
        self.setting(AS_OF).is_some_and(|time| !time.is_empty())
    }

    /// Whether the engine has reported that it accepts no writes.
    pub(crate) fn is_standby(&self) -> bool {
        self.told.get(STANDBY).is_some_and(|value| value == "on")
    }
}

fn replaces_unnamed(message: &[u8]) -> bool {
    message[0] == b'Q' || message[0] == b'P' && message.get(packet::HEADER) == Some(&0)
}
