//! The `pg_stat_ssl` and `pg_stat_gssapi` views, which show how connections are encrypted.

use sextant_session::SessionState;
use sextant_values::Datum;

use super::statistics::null_padded_row;
use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        12_249,
        "pg_stat_ssl",
        "pid int4, ssl bool, version text, cipher text, bits int4, client_dn text, client_serial numeric, issuer_dn text",
        |relation, seen| Ok(of_sessions(relation, seen, tls)),
    ),
    (
        12_253,
        "pg_stat_gssapi",
        "pid int4, gss_authenticated bool, principal text, encrypted bool, credentials_delegated bool 17..",
        |relation, seen| {
            Ok(of_sessions(relation, seen, |_| {
                vec![Datum::Bool(false), Datum::Null, Datum::Bool(false), Datum::Bool(false)]
            }))
        },
    ),
];

/// Returns one row for each session that the role may see: its process ID followed by the columns that the callback `said`
/// computes.
fn of_sessions(
    relation: &SystemRelation,
    seen: &SystemScanContext<'_>,
    said: fn(&SessionState) -> Vec<Datum>,
) -> Vec<Vec<Datum>> {
    let sessions = seen.cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default();
    let is_shown =
        |session: &&SessionState| seen.may_see_activity_of(seen.cx.ctx.role_of_session(&seen.view, session));
    let row = |session: &SessionState| {
        null_padded_row(relation, [vec![Datum::Int4(session.pid)], said(session)].concat())
    };
    sessions.iter().filter(is_shown).map(row).collect()
}

fn tls(session: &SessionState) -> Vec<Datum> {
    let Some(tls) = &session.encryption else { return vec![Datum::Bool(false)] };
    let name = |n: usize| tls.names.as_ref().map_or(Datum::Null, |names| Datum::text(names[n].as_str()));
    let (version, cipher) = (Datum::text(tls.version.as_str()), Datum::text(tls.cipher.as_str()));
    vec![Datum::Bool(true), version, cipher, Datum::Int4(tls.bits), name(0), Datum::Null, name(1)]
}
