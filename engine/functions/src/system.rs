//! System information functions about the server, the catalog and the session.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::shown_oids::{shown_key, stored_oid};
use sextant_catalog::{
    CatalogSnapshot, EXTENSIONS, Extension, NameResolver, ObjectAddress, OperatorClass, PUBLIC_NAMESPACE,
    Strategy, operators,
};
use sextant_expr::{EvalCx, SESSION_ARGUMENT_BYTES};
use sextant_session::SessionContext;
use sextant_values::functions::Function;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, function, oids, sqlstate};

use super::SessionFunction;
use super::definitions::{definition_function, key_with_clauses};

/// The result of `version()`. It starts like PostgreSQL 15's, because clients parse it, and then names Sextant.
pub(crate) const VERSION: &str = concat!("PostgreSQL 15.0 (Sextant ", env!("CARGO_PKG_VERSION"), ")");

/// The comment of the schema `public`, unless another is stored.
pub const PUBLIC_SCHEMA_COMMENT: &str = "standard public schema";

fn text(d: &Datum) -> &str {
    d.as_str().unwrap_or_default()
}

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

fn view(cx: &EvalCx<'_>) -> SqlResult<Arc<CatalogSnapshot>> {
    cx.catalog_snapshot()
}

fn setting(cx: &EvalCx<'_>, name: &str, missing_ok: bool) -> SqlResult<Datum> {
    if let Some(path) = sextant_session::session::changed_settings::routine_search_path(cx.ctx, name) {
        return Ok(Datum::text(path));
    }
    if let Some(value) = cx.ctx.routine_style(name) {
        return Ok(Datum::text(value));
    }
    if !name.contains('.') {
        cx.ctx.check_show_privilege(&*view(cx)?, name)?;
    }
    // The built-in views ask for the version, also in a context that has no settings.
    if name == "server_version_num" && cx.ctx.settings().is_none() {
        return Ok(Datum::text(format!("{}0000", cx.ctx.reported_version())));
    }
    let settings = cx
        .ctx
        .settings()
        .ok_or_else(|| SqlError::unsupported("reading a setting in an index or partition key"))?;
    match settings.show(name) {
        Ok(value) => Ok(Datum::text(value)),
        Err(_) if missing_ok => Ok(Datum::Null),
        Err(error) => Err(error),
    }
}

/// Implements `set_config` and returns the new value. A NULL value resets the setting to its default.
fn set_config(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Datum::Text(name) = &a[0] else {
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "SET requires parameter name"));
    };
    if name.len() > SESSION_ARGUMENT_BYTES {
        let message = format!("the name of a setting is longer than {SESSION_ARGUMENT_BYTES} bytes");
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    cx.ctx.set_for_next_statement(&*view(cx)?, name, a[1].as_str(), a[2].is_true()).map(Datum::text)
}

/// Implements `pg_get_partkeydef`, which formats the partition key of a table.
fn partition_key(cx: &EvalCx<'_>, table: u32) -> SqlResult<Datum> {
    let view = view(cx)?;
    let Some((table, by)) = view.table(table).and_then(|table| Some((table, table.partitioning.as_ref()?)))
    else {
        return Ok(Datum::Null);
    };
    let way = match by.strategy {
        Strategy::Range => "RANGE",
        Strategy::List => "LIST",
        Strategy::Hash => "HASH",
    };
    let clauses = view.partition_key_clauses(table);
    let keys = by.keys.iter().enumerate().map(|(n, part)| {
        let unordered = sextant_catalog::IndexColumn { order: Default::default(), ..part.clone() };
        key_with_clauses(cx, &view, table, (&unordered, clauses.for_key_column(n)), false)
    });
    let keys: Vec<String> = keys.collect::<SqlResult<_>>()?;
    Ok(Datum::text(format!("{way} ({})", keys.join(", "))))
}

/// Returns the first schema in the search path that exists and that the current role may use.
/// Returns the context with the role and search path that the running statement has set so far.
fn latest(ctx: &SessionContext) -> SqlResult<Cow<'_, SessionContext>> {
    Ok(if ctx.has_pending_setting_changes() {
        Cow::Owned(ctx.for_nested_call()?)
    } else {
        Cow::Borrowed(ctx)
    })
}

fn current_schema(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let (view, ctx) = (view(cx)?, latest(cx.ctx)?);
    let path = ctx.named_search_path(&view);
    Ok(path.first().copied().map_or(Datum::Null, Datum::text))
}

fn found(found: Option<bool>) -> Datum {
    found.map_or(Datum::Null, Datum::Bool)
}

fn comment(text: Option<&Arc<str>>) -> Datum {
    text.map_or(Datum::Null, |text| Datum::text(&**text))
}

/// Implements `obj_description`: returns the comment on an object, given its OID and the name of its system catalog.
fn described(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let oid = oid(&a[0]);
    let on = match text(&a[1]) {
        "pg_class" => ObjectAddress::Relation(oid, 0),
        "pg_namespace" => {
            let (view, on) = (cx.visible_catalog()?, ObjectAddress::Schema(oid));
            if oid == PUBLIC_NAMESPACE
                && view.namespace_name(oid).is_some()
                && view.comment(on.object_key()).is_none()
            {
                return Ok(Datum::text(PUBLIC_SCHEMA_COMMENT));
            }
            on
        }
        "pg_type" => ObjectAddress::Type(oid),
        "pg_collation" => ObjectAddress::Collation(oid),
        "pg_constraint" => ObjectAddress::Constraint(stored_oid(oid)),
        "pg_database" => ObjectAddress::Database(oid),
        "pg_authid" => ObjectAddress::Role(oid),
        "pg_policy" => ObjectAddress::Policy(oid),
        "pg_proc" | "pg_operator" | "pg_cast" => ObjectAddress::Routine(oid),
        "pg_rewrite" => ObjectAddress::Routine(stored_oid(oid)),
        "pg_trigger" => ObjectAddress::Trigger(oid),
        "pg_statistic_ext" => ObjectAddress::Statistics(oid),
        "pg_foreign_data_wrapper" => ObjectAddress::Foreign(sextant_catalog::ForeignKind::Wrapper, oid),
        "pg_foreign_server" => ObjectAddress::Foreign(sextant_catalog::ForeignKind::Server, oid),
        "pg_extension" if let Some(installed) = cx.visible_catalog()?.installed_extension(oid) => {
            return Ok(Some(installed.comment)
                .filter(|text| !text.is_empty())
                .map_or(Datum::Null, Datum::text));
        }
        "pg_publication" => ObjectAddress::Publication(oid),
        "pg_subscription" => ObjectAddress::Subscription(oid),
        "pg_largeobject" => ObjectAddress::LargeObject(oid),
        "pg_ts_config" | "pg_ts_dict" | "pg_ts_parser" | "pg_ts_template" => {
            let Some(object) = cx.visible_catalog()?.text_search_object(oid) else { return Ok(Datum::Null) };
            match object.builtin_comment() {
                Some(text) => return Ok(Datum::text(text)),
                None => object.address(),
            }
        }
        "pg_extension" => {
            let view = cx.visible_catalog()?;
            let text = EXTENSIONS.iter().find(|of| of.oid == oid).and_then(|of| view.extension_comment(of));
            return Ok(text.map_or(Datum::Null, Datum::text));
        }
        _ => return Ok(Datum::Null),
    };
    Ok(comment(cx.visible_catalog()?.comment(on.object_key())))
}

/// Implements `obj_description` without the name of a catalog.
fn described_in_any_catalog(cx: &EvalCx<'_>, oid: u32) -> SqlResult<Datum> {
    let (view, stored) = (cx.visible_catalog()?, stored_oid(oid));
    // The comment on a rule is stored like that on a routine.
    let is_rule = view.routine(stored).is_some_and(|routine| routine.rule().is_some());
    let found =
        view.comments_on(stored).find(|(key, _)| key.2 == 0 && (is_rule || shown_key(**key).1 == oid));
    Ok(comment(found.map(|(_, text)| text)))
}

/// Returns a role's name as the session sees it.
fn role_name(cx: &EvalCx<'_>, role: u32) -> SqlResult<Datum> {
    Ok(Datum::text(cx.ctx.role_display_name(&*view(cx)?, role)))
}

fn format_type(cx: &EvalCx<'_>, ty: &Datum, typmod: &Datum) -> SqlResult<Datum> {
    if ty.is_null() {
        return Ok(Datum::Null);
    }
    if oid(ty) == 0 {
        return Ok(Datum::text("-"));
    }
    let Some(known) = SqlType::from_oid(oid(ty)) else {
        let name = cx.format_context().catalog.object_name(SqlType::REGTYPE, oid(ty));
        return Ok(Datum::text(name.unwrap_or_else(|| "???".to_owned())));
    };
    Ok(Datum::text(match typmod.as_i64() {
        Some(typmod) => builtin_type_name(&cx.name_resolver, SqlType { typmod: typmod as i32, ..known }),
        None => cx.name_resolver.qualify_builtin(Extension::providing_type(known.oid), known.name()),
    }))
}

/// Whether the search path finds a built-in object that belongs to `extension`.
fn is_builtin_visible(cx: &EvalCx<'_>, extension: Option<&Extension>) -> bool {
    cx.name_resolver.extension_qualifier(extension).is_none()
}

fn is_operator_visible(cx: &EvalCx<'_>, oid: u32) -> SqlResult<Datum> {
    let view = view(cx)?;
    Ok(found(match view.routine(oid) {
        Some(operator) => Some(super::is_routine_visible(cx, &view, operator)),
        None => operators::by_oid(oid).map(|operator| is_builtin_visible(cx, operator.extension)),
    }))
}

/// Looks up an object's OID by name. Returns NULL if the object does not exist.
fn to_oid(cx: &EvalCx<'_>, ty: SqlType, name: &Datum) -> SqlResult<Datum> {
    match cx.name_resolver.lookup_object(ty, text(name)) {
        Err(error)
            if error.sqlstate == sextant_values::sqlstate::INVALID_NAME
                && view(cx)?.follows(sextant_values::PostgresVersion::V17) =>
        {
            Ok(Datum::Null)
        }
        found => Ok(found?.map_or(Datum::Null, Datum::Oid)),
    }
}

/// Returns the schemas in the search path that exist and that the current role may use.
fn current_schemas(cx: &EvalCx<'_>, implicit: bool) -> SqlResult<Datum> {
    let (view, ctx) = (view(cx)?, latest(cx.ctx)?);
    let (path, own) = (ctx.named_search_path(&view), ctx.temporary_schema());
    let temporary = (implicit && !path.contains(&own) && view.namespace(own).is_some()).then_some(own);
    let system = (implicit && !path.contains(&"pg_catalog")).then_some("pg_catalog");
    Ok(Datum::array(Array::from_items(
        SqlType::NAME,
        temporary.into_iter().chain(system).chain(path).map(Datum::text).collect(),
    )))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "to_regclass", [TEXT] -> REGCLASS, |cx, a| to_oid(cx, SqlType::REGCLASS, &a[0])),
    function!(stable "to_regtype", [TEXT] -> REGTYPE, |cx, a| to_oid(cx, SqlType::REGTYPE, &a[0])),
    function!(stable "to_regrole", [TEXT] -> REGROLE, |cx, a| to_oid(cx, SqlType::REGROLE, &a[0])),
    function!(stable "to_regproc", [TEXT] -> REGPROC, |cx, a| to_oid(cx, SqlType::REGPROC, &a[0])),
    function!(stable "to_regprocedure", [TEXT] -> REGPROCEDURE, |cx, a| to_oid(cx, SqlType::REGPROCEDURE, &a[0])),
    function!(stable "to_regoper", [TEXT] -> REGOPER, |cx, a| to_oid(cx, SqlType::REGOPER, &a[0])),
    function!(stable "to_regoperator", [TEXT] -> REGOPERATOR, |cx, a| to_oid(cx, SqlType::REGOPERATOR, &a[0])),
    function!(stable "to_regnamespace", [TEXT] -> REGNAMESPACE, |cx, a| to_oid(cx, SqlType::REGNAMESPACE, &a[0])),
    Function {
        result: SqlType::from_oid_unchecked(1003),
        ..function!(stable "current_schemas", [BOOL] -> ANYARRAY, |cx, a| current_schemas(cx, a[0].is_true()))
    },
    function!(stable "pg_my_temp_schema", [] -> OID, |cx, _| {
        Ok(Datum::Oid(view(cx)?.namespace(cx.ctx.temporary_schema()).unwrap_or_default()))
    }),
    function!(stable "pg_is_other_temp_schema", [OID] -> BOOL, |cx, a| {
        Ok(Datum::Bool(cx.ctx.is_others_temporary_schema(&*view(cx)?, oid(&a[0]))))
    }),
    function!(stable "getdatabaseencoding", [] -> NAME, |_, _| Ok(Datum::text("UTF8"))),
    function!(stable "pg_client_encoding", [] -> NAME, |cx, _| setting(cx, "client_encoding", false)),
    function!(stable "pg_relation_is_publishable", [REGCLASS] -> BOOL, |cx, a| {
        let view = view(cx)?;
        Ok(Datum::Bool(view.table(oid(&a[0])).is_some_and(|table| view.is_publishable(table))))
    }),
    function!(stable "pg_get_replica_identity_index", [REGCLASS] -> REGCLASS, |cx, a| {
        let view = view(cx)?;
        Ok(view.table(oid(&a[0])).and_then(|table| view.replica_identity_key(table)).map_or(Datum::Null, |index| Datum::Oid(index.oid)))
    }),
    definition_function!("pg_get_partkeydef", [OID], |cx, a| partition_key(cx, oid(&a[0]))),
    function!(stable "version", [] -> TEXT, |cx, _| {
        Ok(Datum::text(VERSION.replacen("15", &cx.ctx.reported_version().to_string(), 1)))
    }),
    function!(stable "current_schema", [] -> NAME, |cx, _| current_schema(cx)),
    function!(stable "current_database", [] -> NAME, |cx, _| Ok(Datum::text(cx.ctx.session().database.as_str()))),
    function!(stable "current_catalog", [] -> NAME, |cx, _| Ok(Datum::text(cx.ctx.session().database.as_str()))),
    function!(stable "current_user", [] -> NAME, |cx, _| role_name(cx, latest(cx.ctx)?.session().role)),
    function!(stable "system_user", [] -> TEXT, |cx, _| {
        Ok(cx.ctx.login_identity().map_or(Datum::Null, |identity| Datum::text(identity.system_user.as_str())))
    }),
    function!(stable "sextant_jwt_claims", [] -> JSONB, |cx, _| {
        match cx.ctx.login_identity().as_ref().and_then(|identity| identity.claims.as_deref()) {
            Some(claims) => sextant_values::decode_text(claims, SqlType::JSONB, &cx.ctx.formatting(cx.ctx)),
            None => Ok(Datum::Null),
        }
    }),
    function!(stable "sextant_postgres_version", [] -> INT4, |cx, _| {
        Ok(Datum::Int4(cx.catalog_snapshot()?.postgres_version().number().into()))
    }),
    function!(stable "session_user", [] -> NAME, |cx, _| role_name(cx, cx.ctx.session().session_role)),
    function!(stable "user", [] -> NAME, |cx, _| role_name(cx, latest(cx.ctx)?.session().role)),
    function!(stable "pg_backend_pid", [] -> INT4, |cx, _| Ok(Datum::Int4(cx.ctx.session().backend_pid))),
    function!(stable "pg_is_in_recovery", [] -> BOOL, |cx, _| Ok(Datum::Bool(cx.ctx.session().in_recovery))),
    function!(stable "current_setting", [TEXT] -> TEXT, |cx, a| setting(cx, text(&a[0]), false)),
    function!(stable "current_setting", [TEXT, BOOL] -> TEXT, |cx, a| setting(cx, text(&a[0]), a[1].is_true())),
    Function {
        strict: false,
        ..function!(volatile "set_config", [TEXT, TEXT, BOOL] -> TEXT, |cx, a| set_config(cx, a))
    },
    function!(stable "pg_table_is_visible", [OID] -> BOOL, |cx, a| Ok(found(cx.name_resolver.relation_is_visible(oid(&a[0]))))),
    function!(stable "pg_collation_is_visible", [OID] -> BOOL, |cx, a| {
        Ok(found(cx.name_resolver.collation_is_visible(oid(&a[0]))))
    }),
    // These objects are always reported as visible, as if they were all in `pg_catalog`.
    function!(stable "pg_conversion_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_opfamily_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_operator_is_visible", [OID] -> BOOL, |cx, a| is_operator_visible(cx, oid(&a[0]))),
    function!(stable "pg_opclass_is_visible", [OID] -> BOOL, |cx, a| {
        Ok(found(OperatorClass::by_oid(oid(&a[0])).map(|class| is_builtin_visible(cx, class.extension))))
    }),
    function!(stable "pg_type_is_visible", [OID] -> BOOL, |cx, a| {
        let ty = oid(&a[0]);
        let builtin = SqlType::from_oid(ty).map(|_| is_builtin_visible(cx, Extension::providing_type(ty)));
        Ok(found(builtin.or_else(|| cx.name_resolver.type_is_visible(ty))))
    }),
    function!(stable "pg_tablespace_location", [OID] -> TEXT, |_, _| Ok(Datum::text(""))),
    function!(stable "obj_description", [OID] -> TEXT, |cx, a| described_in_any_catalog(cx, oid(&a[0]))),
    function!(stable "obj_description", [OID, NAME] -> TEXT, |cx, a| described(cx, a)),
    function!(stable "shobj_description", [OID, NAME] -> TEXT, |cx, a| described(cx, a)),
    function!(stable "col_description", [OID, INT4] -> TEXT, |cx, a| {
        let column = a[1].as_i64().map_or(0, |n| n as i32);
        Ok(comment(cx.visible_catalog()?.comment(ObjectAddress::Relation(oid(&a[0]), column).object_key())))
    }),
    function!(stable "pg_get_userbyid", [OID] -> NAME, |cx, a| role_name(cx, oid(&a[0]))),
    function!(stable "pg_encoding_to_char", [INT4] -> NAME, |_, a| {
        Ok(Datum::text(if a[0].as_i64() == Some(6) { "UTF8" } else { "" }))
    }),
    Function {
        strict: false,
        ..function!(stable "format_type", [OID, INT4] -> TEXT, |cx, a| format_type(cx, &a[0], &a[1]))
    },
];

/// Returns the name of a built-in type with its modifier, in a form that is parsed as the same type.
pub fn builtin_type_name(names: &NameResolver<'_>, ty: SqlType) -> String {
    let brackets = if ty.is_array() { "[]" } else { "" };
    // Avoid the keywords CHARACTER and BIT for a type without a length, because they imply a length of 1.
    match ty.element().unwrap_or(ty).oid {
        oids::BPCHAR if ty.typmod < 0 => format!("bpchar{brackets}"),
        oids::BIT if ty.typmod < 0 => format!("\"bit\"{brackets}"),
        _ => names.qualify_builtin(Extension::providing_type(ty.oid), &ty.name_with_modifier()),
    }
}
