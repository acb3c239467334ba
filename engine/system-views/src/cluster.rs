//! System relations for databases, sessions, settings and access methods.

use std::collections::HashMap;

use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_catalog::{AccessMethod, DatabaseInfo, ObjectAddress, ROLE_PG_READ_ALL_SETTINGS};
use sextant_functions::{FIRST_MULTIXACT_ID, frozen_id};
use sextant_session::{
    CursorInfo, PreparedInfo, SYSTEM_SETTINGS_FILE, SessionState, SessionTimes, SettingInfo, SettingSource,
};
use sextant_values::{
    Array, Datum, FormatContext, Interval, SqlResult, SqlType, TimeZone, decode_text, now_micros,
};

use super::{Definition, SystemRelation, SystemScanContext, char};

pub(super) const PG_CURSORS: u32 = 12_077;

pub(super) const ALL: &[Definition] = &[
    (
        1262,
        "pg_database",
        "oid oid, datname name, datdba oid, encoding int4, datlocprovider char, datistemplate bool, datallowconn bool, \
         dathasloginevt bool 17.., datconnlimit int4, datfrozenxid xid, datminmxid xid, dattablespace oid, datcollate text, datctype text, \
         daticulocale text ..15, datlocale text 17.., daticurules text 17.., datcollversion text, datacl _aclitem",
        databases,
    ),
    (
        1213,
        "pg_tablespace",
        "oid oid, spcname name, spcowner oid, spcacl _aclitem, spcoptions _text",
        |relation, _| {
            let row = |(oid, name): (u32, &str)| {
                relation.row(&[
                    ("oid", Datum::Oid(oid)),
                    ("spcname", Datum::text(name)),
                    ("spcowner", Datum::Oid(BOOTSTRAP_OWNER)),
                ])
            };
            Ok(sextant_functions::TABLESPACES.map(row).to_vec())
        },
    ),
    (2601, "pg_am", "oid oid, amname name, amhandler regproc, amtype char", |relation, seen| {
        let row = |(oid, name, kind): (u32, &str, &str)| {
            relation.row(&[("oid", Datum::Oid(oid)), ("amname", Datum::text(name)), ("amtype", char(kind))])
        };
        let of_indexes = AccessMethod::with_extensions()
            .filter(|method| method.is_available(&seen.view))
            .map(|method| (method.oid(), method.name(), "i"));
        Ok([(2, "heap", "t")].into_iter().chain(of_indexes).map(row).collect())
    }),
    (
        2612,
        "pg_language",
        "oid oid, lanname name, lanowner oid, lanispl bool, lanpltrusted bool, lanplcallfoid oid, laninline oid, \
         lanvalidator oid, lanacl _aclitem",
        |relation, seen| {
            let row = |(oid, name): (u32, &str)| {
                let is_own = name == "plpgsql";
                let function = |role: &str| {
                    let named = super::procedures::named(&format!("{name}_{role}"));
                    Datum::Oid(named.first().map_or(0, |found| found.oid))
                };
                relation.row(&[
                    ("oid", Datum::Oid(oid)),
                    ("lanname", Datum::text(name)),
                    ("lanowner", Datum::Oid(BOOTSTRAP_OWNER)),
                    ("lanispl", Datum::Bool(is_own)),
                    ("lanpltrusted", Datum::Bool(is_own || name == "sql")),
                    ("lanplcallfoid", function("call_handler")),
                    ("laninline", function("inline_handler")),
                    ("lanvalidator", function("validator")),
                    ("lanacl", seen.acl(ObjectAddress::Language(oid))),
                ])
            };
            Ok(sextant_functions::LANGUAGES.map(row).to_vec())
        },
    ),
    (
        12_211,
        "pg_stat_activity",
        "datid oid, datname name, pid int4, leader_pid int4, usesysid oid, usename name, application_name text, \
         client_addr inet, client_hostname text, client_port int4, backend_start timestamptz, xact_start timestamptz, \
         query_start timestamptz, state_change timestamptz, wait_event_type text, wait_event text, state text, \
         backend_xid xid, backend_xmin xid, query_id int8, query text, backend_type text",
        sessions,
    ),
    (
        PG_CURSORS,
        "pg_cursors",
        "name text, statement text, is_holdable bool, is_binary bool, is_scrollable bool, creation_time timestamptz",
        |relation, seen| {
            let row = |cursor: &CursorInfo| {
                relation.row(&[
                    ("name", Datum::text(cursor.name.as_str())),
                    ("statement", Datum::text(&*cursor.statement)),
                    ("is_holdable", Datum::Bool(cursor.options.hold)),
                    ("is_binary", Datum::Bool(cursor.options.binary)),
                    ("is_scrollable", Datum::Bool(cursor.options.scroll != Some(false))),
                    ("creation_time", Datum::TimestampTz(cursor.created)),
                ])
            };
            Ok(seen.cx.ctx.cursors().iter().map(row).collect())
        },
    ),
    (
        12_403,
        "pg_prepared_statements",
        "name text, statement text, prepare_time timestamptz, parameter_types _regtype, result_types _regtype 17.., \
         from_sql bool, generic_plans int8, custom_plans int8",
        |relation, seen| {
            let row = |(name, of): (Box<str>, PreparedInfo)| {
                let array = |types: Vec<u32>| {
                    Datum::array(Array::from_items(
                        SqlType::REGTYPE,
                        types.into_iter().map(Datum::Oid).collect(),
                    ))
                };
                relation.row(&[
                    ("name", Datum::text(&*name)),
                    ("statement", Datum::text(&*of.statement)),
                    ("prepare_time", Datum::TimestampTz(of.created)),
                    ("parameter_types", array(of.types)),
                    (
                        "result_types",
                        seen.cx.ctx.prepared_statements().result_types(&name).map_or(Datum::Null, array),
                    ),
                    ("from_sql", Datum::Bool(of.from_sql)),
                    ("generic_plans", Datum::Null),
                    ("custom_plans", Datum::Null),
                ])
            };
            Ok(seen.cx.ctx.prepared_statements().all().into_iter().map(row).collect())
        },
    ),
    (12_126, "pg_timezone_names", "name text, abbrev text, utc_offset interval, is_dst bool", |_, _| {
        let now = now_micros();
        let row = |zone: TimeZone| {
            vec![
                Datum::text(zone.name()),
                Datum::text(zone.abbreviation_at(now)),
                seconds(zone.offset_at(now)),
                Datum::Bool(zone.is_dst_at(now)),
            ]
        };
        Ok(TimeZone::all().map(row).collect())
    }),
    (12_122, "pg_timezone_abbrevs", "abbrev text, utc_offset interval, is_dst bool", |_, _| {
        let now = now_micros();
        let row = |zone: TimeZone| {
            vec![Datum::text(zone.name()), seconds(zone.offset_at(now)), Datum::Bool(zone.is_dst_at(now))]
        };
        Ok(TimeZone::abbreviations().map(row).collect())
    }),
    (
        12_104,
        "pg_settings",
        "name text, setting text, unit text, category text, short_desc text, extra_desc text, context text, vartype text, \
         source text, min_val text, max_val text, enumvals _text, boot_val text, reset_val text, sourcefile text, \
         sourceline int4, pending_restart bool",
        settings,
    ),
];

fn seconds(offset: i32) -> Datum {
    Datum::Interval(Interval { months: 0, days: 0, micros: i64::from(offset) * 1_000_000 })
}

/// The text shown instead of a query that the role may not see.
pub(super) const INSUFFICIENT_PRIVILEGE_TEXT: &str = "<insufficient privilege>";

fn databases(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let frozen = frozen_id(seen.cx)?;
    let row = |oid: u32| {
        let listed: Option<&DatabaseInfo> = seen.view.database(oid).map(AsRef::as_ref);
        let on = ObjectAddress::Database(oid);
        let locale = seen.view.database_locale(oid);
        let text = |text: Option<String>| text.map_or(Datum::Null, Datum::text);
        relation.row(&[
            ("oid", Datum::Oid(oid)),
            ("datname", Datum::text(seen.cx.ctx.database_name(&seen.view, oid))),
            ("datdba", Datum::Oid(seen.view.owner_of(on))),
            ("datacl", seen.acl(on)),
            ("encoding", Datum::Int4(6)),
            ("datlocprovider", Datum::text(locale.provider.to_string())),
            ("datistemplate", Datum::Bool(listed.is_some_and(|database| database.is_template))),
            ("datallowconn", Datum::Bool(listed.is_none_or(|database| database.allows_connections))),
            ("datconnlimit", Datum::Int4(listed.map_or(-1, |database| database.connection_limit))),
            ("datfrozenxid", Datum::Oid(frozen)),
            ("datminmxid", Datum::Oid(FIRST_MULTIXACT_ID)),
            ("dattablespace", Datum::Oid(sextant_functions::DEFAULT_TABLESPACE)),
            ("datcollate", Datum::text(locale.lc_collate)),
            ("datctype", Datum::text(locale.lc_ctype)),
            ("daticulocale", text(locale.icu_locale_option.clone())),
            ("datlocale", text(locale.icu_locale_option)),
            ("datcollversion", text(locale.collation_version)),
        ])
    };
    Ok(seen.view.database_oids().map(row).collect())
}

fn sessions(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let txns = &seen.cx.db()?.txns;
    let (awaited, writing) = (txns.awaited_objects(), txns.writing_sessions());
    // A replica assigns no transaction IDs.
    let xmins = if seen.cx.db()?.is_replica() { HashMap::new() } else { txns.xmin_of_sessions() };
    let row = |(session, times): (SessionState, SessionTimes)| {
        let role = seen.cx.ctx.role_of_session(&seen.view, &session);
        let (address, port) = match session.client {
            Some(addr) => {
                let ip = addr.ip().to_canonical().to_string();
                (decode_text(&ip, SqlType::INET, &FormatContext::default())?, i32::from(addr.port()))
            }
            None => (Datum::Null, -1),
        };
        let transaction = session.owner.and_then(|owner| writing.get(&owner));
        let xmin = session.owner.and_then(|owner| xmins.get(&owner));
        let mut known = vec![
            ("backend_xmin", xmin.map_or(Datum::Null, |id| Datum::Oid(id.0 as u32))),
            ("backend_xid", transaction.map_or(Datum::Null, |id| Datum::Oid(id.0 as u32))),
            (
                "datid",
                seen.cx
                    .ctx
                    .database_oid_by_name(&seen.view, &session.database)
                    .map_or(Datum::Null, Datum::Oid),
            ),
            ("datname", Datum::text(session.database)),
            ("pid", Datum::Int4(session.pid)),
            ("leader_pid", Datum::Null),
            ("usesysid", Datum::Oid(role)),
            ("usename", seen.login_name(role, &session.user)),
            ("application_name", Datum::text(session.application)),
        ];
        if !seen.may_see_activity_of(role) {
            known.extend([
                ("client_port", Datum::Null),
                ("query_id", Datum::Null),
                ("query", Datum::text(INSUFFICIENT_PRIVILEGE_TEXT)),
            ]);
            return Ok(relation.row(&known));
        }
        let is_active = session.state == "active";
        let wait = match (session.owner, session.owner.and_then(|owner| awaited.get(&owner))) {
            (_, Some(object)) => Some(("Lock", object.type_name())),
            _ if !is_active => Some(("Client", "ClientRead")),
            (Some(owner), _) if !txns.safe_snapshot_blockers(owner).is_empty() => {
                Some(("IPC", "SafeSnapshot"))
            }
            _ => seen.cx.ctx.sessions().and_then(|sessions| sessions.wait_event(session.pid)),
        };
        known.extend([
            ("client_addr", address),
            ("client_port", Datum::Int4(port)),
            ("backend_start", Datum::TimestampTz(times.backend_start)),
            ("xact_start", times.xact_start.map_or(Datum::Null, Datum::TimestampTz)),
            ("query_start", times.query_start.map_or(Datum::Null, Datum::TimestampTz)),
            ("state_change", Datum::TimestampTz(times.state_change)),
            ("wait_event_type", wait.map_or(Datum::Null, |(kind, _)| Datum::text(kind))),
            ("wait_event", wait.map_or(Datum::Null, |(_, event)| Datum::text(event))),
            ("state", Datum::text(session.state)),
            ("query_id", Datum::Null),
            ("query", session.query.map_or(Datum::text(""), Datum::text)),
            ("backend_type", Datum::text("client backend")),
        ]);
        Ok(relation.row(&known))
    };
    let all = seen.cx.ctx.sessions().map(|sessions| sessions.all_with_times()).unwrap_or_default();
    all.into_iter().map(row).collect()
}

fn settings(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let text = |text: Option<&str>| text.map_or(Datum::Null, Datum::text);
    let ctx = seen.cx.ctx;
    let shows_files = seen.view.has_privs_of(ctx.role(), ROLE_PG_READ_ALL_SETTINGS);
    let row = |info: SettingInfo| {
        let source = ctx.settings().map(|settings| settings.source(info.name)).unwrap_or_default();
        let (file, line) = match source {
            SettingSource::System(line) if shows_files => {
                (Datum::text(SYSTEM_SETTINGS_FILE), Datum::Int4(line))
            }
            _ => (Datum::Null, Datum::Null),
        };
        let words = info.words.iter().map(|word| Datum::text(*word)).collect();
        relation.row(&[
            ("name", Datum::text(info.name)),
            ("setting", Datum::text(info.value.as_str())),
            ("unit", text(info.unit)),
            ("category", Datum::text(info.category)),
            ("short_desc", Datum::text(info.about)),
            ("context", Datum::text(info.context)),
            ("vartype", Datum::text(info.kind)),
            ("source", Datum::text(source.name())),
            ("sourcefile", file),
            ("sourceline", line),
            ("min_val", text(info.min.as_deref())),
            ("max_val", text(info.max.as_deref())),
            (
                "enumvals",
                if info.words.is_empty() {
                    Datum::Null
                } else {
                    Datum::array(Array::from_items(SqlType::TEXT, words))
                },
            ),
            ("boot_val", Datum::text(info.default.as_str())),
            ("reset_val", Datum::text(info.reset_value.as_str())),
        ])
    };
    let all = ctx.settings().map(|settings| settings.all()).unwrap_or_default();
    Ok(all
        .into_iter()
        .filter(|info| ctx.check_show_privilege(&seen.view, info.name).is_ok())
        .map(row)
        .collect())
}
