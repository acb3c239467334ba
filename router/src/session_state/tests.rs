//! Tests the tracking and the restoration of session state.

use bytes::BytesMut;

use super::restore::parse;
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
fn listings_go_only_to_an_engine_that_knows_them() {
    let definition = ("sextant.prepared.p", ";select 1");
    let mut session =
        made(&[("sextant.kept", ""), definition, ("sextant.listing.p", "23;prepare p as select 1")]);
    assert!(!session.is_pinned());
    assert_ne!(session.digests().statements, made(&[definition]).digests().statements);
    let handed = |has_extensions| {
        let link = crate::conversation::Link { has_extensions, ..Default::default() };
        shown(&session.hand_over_statements(&mut SessionState::default(), link))
    };
    assert_eq!(handed(false), "r(0|1|p|;select 1) ");
    assert_eq!(handed(true), "r(0|1|p|;select 1) n(p|23;prepare p as select 1) ");
}

#[test]
fn a_committed_value_follows_a_change_on_another_connection() {
    let mut session = made(&[("TimeZone", "EET"), ("TimeZone", "CET")]);
    assert_eq!(shown(&session.clone().roll_back_parameters().concat()), "S(TimeZone|EET) ");
    session.end_transaction();
    assert_eq!(session.committed("TimeZone"), Some("CET"));
    assert_eq!(session.digests(), made(&[("TimeZone", "CET")]).digests());
}
