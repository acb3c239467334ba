//! Tracks a session's state (settings and prepared statements) and builds the messages that restore it on another engine. This
//! module is pure.
//!
//! An engine that finds the setting [`ROUTER_SETTING`] in a startup packet reports state changes in ParameterStatus messages before
//! ReadyForQuery:
//!
//! | name | value |
//! | --- | --- |
//! | `sextant.set.NAME` | a setting that is not normally reported to clients |
//! | `sextant.prepared.NAME` | the parameter types and text of a prepared statement, `23,25;select ...`; empty if deallocated |
//! | `sextant.kept` | a description of session state that cannot be moved; empty if there is none |
//! | `sextant.commit` | the LSN of the last commit |
//! | `sextant.login` | the encrypted key for re-authentication; see [`crate::login`] |
//!
//! These messages are not forwarded to the client. An engine that does not send `sextant.kept` is too old for its sessions to be
//! moved.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};

use crate::packet;
use crate::packet::{message, put_text};

/// The startup setting that tells an engine that its client is a router.
pub(crate) const ROUTER_SETTING: &str = "sextant.router";
/// The setting that passes the newest acknowledged commit LSN to a replica; see [`await_commit`].
const ACKNOWLEDGED: &str = "sextant.acknowledged";
const OURS: &str = "sextant.";

/// Parameters that are reported to clients but are not restored with `set_config`.
const FIXED: [&str; 6] = [
    "in_hot_standby",
    "integer_datetimes",
    "is_superuser",
    "server_encoding",
    "server_version",
    "session_authorization",
];

/// A prepared statement.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Prepared {
    types: Vec<u32>,
    text: String,
}

/// The state needed to recreate a session on another engine.
#[derive(Debug, Default)]
pub(crate) struct SessionState {
    /// The parameters reported to the client in ParameterStatus, with the values that it last received.
    told: BTreeMap<String, String>,
    set: BTreeMap<String, String>,
    prepared: BTreeMap<String, Prepared>,
    /// The Parse message of the unnamed statement.
    unnamed: Option<Bytes>,
    unmovable_state: Option<String>,
    /// The SCRAM client key for re-authentication, as encrypted by the engine.
    login: Option<String>,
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
}

impl SessionState {
    /// Records the body of a ParameterStatus message and returns its kind.
    pub(crate) fn record_parameter_status(&mut self, body: &[u8]) -> ParameterKind {
        let (name, rest) = packet::text(body);
        let (value, _) = packet::text(rest);
        let Some(ours) = name.strip_prefix(OURS) else {
            self.told.insert(name.to_owned(), value.to_owned());
            return ParameterKind::ForClient;
        };
        match ours.split_once('.') {
            None if ours == "kept" => self.unmovable_state = Some(value.to_owned()),
            None if ours == "login" => self.login = Some(value.to_owned()),
            None if ours == "commit" => {
                return value.parse().map_or(ParameterKind::ForRouter, ParameterKind::Commit);
            }
            Some(("set", name)) => _ = self.set.insert(name.to_owned(), value.to_owned()),
            Some(("prepared", name)) => match value.split_once(';') {
                Some((types, text)) => {
                    let types = types.split(',').filter_map(|oid| oid.parse().ok()).collect();
                    self.prepared.insert(name.to_owned(), Prepared { types, text: text.to_owned() });
                }
                None => _ = self.prepared.remove(name),
            },
            _ => {}
        }
        ParameterKind::ForRouter
    }

    /// Tracks the unnamed prepared statement, which lasts until the client's next unnamed Parse or simple query.
    pub(crate) fn on_client_message(&mut self, tag: u8, message: &[u8]) {
        match tag {
            b'P' if message.get(packet::HEADER) == Some(&0) => {
                // Only the first part of a long message is available here, and that cannot be replayed.
                let is_whole = matches!(packet::head(message), Ok(Some((_, len))) if len == message.len());
                self.unnamed = is_whole.then(|| Bytes::copy_from_slice(message));
            }
            b'Q' => self.unnamed = None,
            _ => {}
        }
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

    /// Returns the value of a setting that the engine reports only to the router.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        self.set.get(name).map(String::as_str)
    }

    /// Returns the SQL text that a client message runs or prepares, if it is known.
    pub(crate) fn text_of<'a>(&'a self, tag: u8, body: &'a [u8]) -> Option<&'a str> {
        match tag {
            b'Q' => Some(packet::text(body).0),
            b'P' => Some(packet::text(packet::text(body).1).0),
            b'B' => match packet::text(packet::text(body).1).0 {
                "" => self.unnamed.as_ref().map(|parse| packet::text(&parse[packet::HEADER + 1..]).0),
                name => self.prepared.get(name).map(|prepared| prepared.text.as_str()),
            },
            _ => None,
        }
    }

    /// Builds the messages that turn a new session with the state `fresh` into this one, and counts the ReadyForQuery replies to
    /// expect. Each item has its own Sync, so one failure does not affect the others.
    pub(crate) fn restore(&self, fresh: &SessionState) -> (Bytes, usize) {
        let (mut out, mut answers) = (BytesMut::new(), 0);
        let told = self
            .told
            .iter()
            .filter(|(name, value)| !FIXED.contains(&name.as_str()) && fresh.told.get(*name) != Some(*value));
        // Set the role last, because it may lack the privileges to change the other settings.
        let (last, first): (Vec<_>, Vec<_>) = self.set.iter().partition(|(name, _)| *name == "role");
        let settings =
            told.chain(first).chain(last).filter(|(name, value)| fresh.set.get(*name) != Some(*value));
        for (name, value) in settings.filter(|(name, _)| *name != ACKNOWLEDGED) {
            set(&mut out, name, value);
            answers += 1;
        }
        for (name, prepared) in &self.prepared {
            parse(&mut out, name, &prepared.text, &prepared.types);
            sync(&mut out);
            answers += 1;
        }
        if let Some(unnamed) = &self.unnamed {
            out.extend_from_slice(unnamed);
            sync(&mut out);
            answers += 1;
        }
        (out.freeze(), answers)
    }

    /// Adopts the state that the new engine reported after [`SessionState::restore`]. Returns ParameterStatus messages for the client,
    /// for values that changed.
    pub(crate) fn replace(&mut self, restored: SessionState) -> Vec<Bytes> {
        let unnamed = self.unnamed.take();
        let before = std::mem::replace(self, SessionState { unnamed, ..restored });
        for name in before.prepared.keys().filter(|name| !self.prepared.contains_key(*name)) {
            tracing::warn!(name, "a prepared statement could not be recreated on the new engine");
        }
        let news = self.told.iter().filter(|(name, value)| before.told.get(*name) != Some(*value));
        let status = |(name, value): (&String, &String)| {
            message(b'S', |out| [name, value].into_iter().for_each(|text| put_text(out, text)))
        };
        news.map(status).collect()
    }
}

/// Builds the messages that make a replica's later statements see the commit at `lsn`. One ReadyForQuery answers them. They use a
/// named statement, so the client's unnamed statement is preserved.
pub(crate) fn await_commit(lsn: u64) -> Bytes {
    let mut out = BytesMut::new();
    set(&mut out, ACKNOWLEDGED, &lsn.to_string());
    out.freeze()
}

/// The name of the router's own prepared statement, which [`set`] creates and closes again.
const SETTER: &str = "sextant.set";

fn set(out: &mut BytesMut, name: &str, value: &str) {
    parse(out, SETTER, "select pg_catalog.set_config($1, $2, false)", &[25, 25]);
    out.extend_from_slice(&message(b'B', |out| {
        ["", SETTER].into_iter().for_each(|text| put_text(out, text));
        out.put_u16(0);
        out.put_u16(2);
        for text in [name, value] {
            out.put_u32(text.len() as u32);
            out.put_slice(text.as_bytes());
        }
        out.put_u16(0);
    }));
    out.extend_from_slice(&message(b'E', |out| {
        put_text(out, "");
        out.put_u32(0);
    }));
    out.extend_from_slice(&message(b'C', |out| {
        out.put_u8(b'S');
        put_text(out, SETTER);
    }));
    sync(out);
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
        session.on_client_message(b'P', b"P\0\0\0\x0e\0select\0\0\0");
        assert_eq!(session.unmovable_state(), None);
        let fresh = made(&[("server_version", "16"), ("TimeZone", "UTC"), ("sextant.kept", "")]);
        let (messages, answers) = session.restore(&fresh);
        let reported = shown(&messages);
        assert_eq!(answers, 5, "{reported}");
        let order = ["Asia/Tokyo", "8MB", "role", "select $1, $2", "P(select)"];
        let places: Vec<_> = order.iter().map(|word| reported.find(word).expect(word)).collect();
        assert!(places.is_sorted(), "{reported}");
        assert!(!reported.contains("server_version") && !reported.contains("select 2"), "{reported}");
        let news = session.replace(made(&[("server_version", "16"), ("TimeZone", "Asia/Tokyo")]));
        assert_eq!(news.iter().map(|one| shown(one)).collect::<String>(), "S(server_version|16) ");
        assert!(session.unnamed.is_some());
        // A truncated Parse must not be replayed: the engine would read the following messages as its remainder.
        session.on_client_message(b'P', b"P\0\x10\0\0\0select");
        assert!(session.unnamed.is_none());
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
    fn the_text_that_runs_is_found() {
        let session = made(&[("sextant.prepared.c", ";commit")]);
        assert_eq!(session.text_of(b'Q', b"select 1\0"), Some("select 1"));
        assert_eq!(session.text_of(b'P', b"name\0rollback\0\0\0"), Some("rollback"));
        assert_eq!(session.text_of(b'B', b"\0c\0\0\0"), Some("commit"));
        assert_eq!(session.text_of(b'B', b"\0d\0\0\0"), None);
    }
}
