//! Privilege inquiry functions, such as `has_table_privilege`, and the functions of `aclitem`, which Sextant represents as text.

use sextant_catalog::{
    Acl, AclItem, AclObjectKind, BOOTSTRAP_SUPERUSER_OID, CatalogSnapshot, ForeignKind, ObjectAddress,
    PUBLIC_GRANTEE, PrivilegeSet, Relation,
};
use sextant_expr::EvalCx;
use sextant_session::database::sessions::undefined_database;
use sextant_session::{SessionContext, SessionState};
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, function, sqlstate};

use super::SessionFunction;
use super::attributes::{SYSTEM_COLUMNS, column_names, has_system_columns};

fn text(datum: &Datum) -> &str {
    datum.as_str().unwrap_or_default()
}

fn oid(datum: &Datum) -> u32 {
    datum.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

fn undefined(what: &str, name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("{what} \"{name}\" does not exist"))
}

/// Resolves the role argument, given by name or OID. Defaults to the current role.
fn role(cx: &EvalCx<'_>, view: &CatalogSnapshot, given: Option<&Datum>) -> SqlResult<u32> {
    match given {
        None => Ok(cx.ctx.role()),
        Some(Datum::Text(name)) if &**name == "public" => Ok(PUBLIC_GRANTEE),
        Some(Datum::Text(name)) => cx.ctx.role_oid_by_name(view, name),
        Some(number) => Ok(oid(number)),
    }
}

/// Parses a comma-separated privilege list into the plain privileges and those WITH GRANT OPTION.
fn parse_privilege_list(list: &str, all: PrivilegeSet) -> SqlResult<(PrivilegeSet, PrivilegeSet)> {
    let (mut plain, mut options) = (PrivilegeSet::NONE, PrivilegeSet::NONE);
    for word in list.split(',').map(str::trim) {
        let upper = word.to_ascii_uppercase();
        let (name, option) = match upper.strip_suffix(" WITH GRANT OPTION") {
            Some(name) => (name, true),
            None => (upper.as_str(), false),
        };
        let right =
            PrivilegeSet::from_keyword(name).filter(|right| all.contains(*right)).ok_or_else(|| {
                let message = format!("unrecognized privilege type: \"{word}\"");
                SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
            })?;
        match option {
            true => options = options | right,
            false => plain = plain | right,
        }
    }
    Ok((plain, options))
}

/// The built-in functions that only superusers may call.
const SUPERUSER_FUNCTIONS: [&str; 4] =
    ["pg_reload_conf", "pg_stat_reset", "pg_stat_reset_single_table_counters", "pg_stat_statements_reset"];

fn may_execute_builtin(view: &CatalogSnapshot, role: u32, function: &str) -> bool {
    !SUPERUSER_FUNCTIONS.contains(&function) || view.is_superuser(role)
}

/// Fails with 42501 unless the current role may call a built-in function.
pub(super) fn require_execute(cx: &EvalCx<'_>, function: &str) -> SqlResult<()> {
    if may_execute_builtin(&*cx.catalog_snapshot()?, cx.ctx.role(), function) {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("permission denied for function {function}")))
}

/// Whether a role has any of these privileges or grant options on an object.
fn has(
    view: &CatalogSnapshot,
    role: u32,
    on: ObjectAddress,
    (plain, options): (PrivilegeSet, PrivilegeSet),
) -> bool {
    if let ObjectAddress::Routine(oid) = on
        && crate::procedures::by_oid(oid).is_some_and(|one| !may_execute_builtin(view, role, &one.name))
    {
        return false;
    }
    !(view.privileges_on(role, on) & plain).is_empty()
        || !(view.grantable_privileges(role, on) & options).is_empty()
}

/// Looks up an object by name or OID. An unknown name is an error, and an unknown OID returns `None`.
type Find = fn(&EvalCx<'_>, &CatalogSnapshot, &Datum) -> SqlResult<Option<ObjectAddress>>;

fn has_privilege(
    cx: &EvalCx<'_>,
    (of, kind, find): (Option<&Datum>, AclObjectKind, Find),
    object: &Datum,
    privileges: &Datum,
) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let role = role(cx, &view, of)?;
    let found = find(cx, &view, object)?;
    let wanted = parse_privilege_list(text(privileges), kind.known_privileges())?;
    Ok(found.map_or(Datum::Null, |on| Datum::Bool(has(&view, role, on, wanted))))
}

fn named(cx: &EvalCx<'_>, ty: SqlType, object: &Datum) -> SqlResult<u32> {
    match object {
        Datum::Text(name) => cx.format_context().catalog.object_named(ty, name),
        number => Ok(oid(number)),
    }
}

fn relation(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let oid = named(cx, SqlType::REGCLASS, object)?;
    let is_there = view.relation(oid).is_some() || column_names(view, oid)?.is_some();
    Ok(is_there.then_some(ObjectAddress::Relation(oid, 0)))
}

fn sequence(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let Some(on) = relation(cx, view, object)? else { return Ok(None) };
    match view.relation(on.object_key().1) {
        Some(Relation::Sequence(_)) => Ok(Some(on)),
        _ => {
            let message = format!("\"{}\" is not a sequence", view.kind_and_name(on).1);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
    }
}

fn schema(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let oid = match object {
        Datum::Text(name) => view.namespace(cx.ctx.resolve_schema_alias(name)).ok_or_else(|| {
            SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{name}\" does not exist"))
        })?,
        number => oid(number),
    };
    Ok(view.namespace_name(oid).map(|_| ObjectAddress::Schema(oid)))
}

fn routine(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let oid = named(cx, SqlType::REGPROCEDURE, object)?;
    let is_there = view.routine(oid).is_some() || crate::procedures::by_oid(oid).is_some();
    Ok(is_there.then_some(ObjectAddress::Routine(oid)))
}

fn of_type(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let oid = named(cx, SqlType::REGTYPE, object)?;
    let is_there = view.type_info(oid).is_some() || SqlType::from_stored_oid(oid).is_some();
    // An array type has the privileges of its element type.
    let element = SqlType::from_oid_unchecked(oid).element().map(|element| view.type_oid(element));
    Ok(is_there.then_some(ObjectAddress::Type(element.unwrap_or(oid))))
}

fn language(_: &EvalCx<'_>, _: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    let mut all = LANGUAGES.into_iter();
    let found = match object {
        Datum::Text(name) => {
            Some(all.find(|(_, own)| *own == &**name).ok_or_else(|| undefined("language", name))?)
        }
        number => all.find(|(own, _)| *own == oid(number)),
    };
    Ok(found.map(|(oid, _)| ObjectAddress::Language(oid)))
}

fn database(cx: &EvalCx<'_>, view: &CatalogSnapshot, object: &Datum) -> SqlResult<Option<ObjectAddress>> {
    match object {
        Datum::Text(name) => {
            let found = cx.ctx.database_oid_by_name(view, name).ok_or_else(|| undefined_database(name))?;
            Ok(Some(ObjectAddress::Database(found)))
        }
        number => {
            let number = oid(number);
            let is_there = number == view.current_database_oid() || view.database(number).is_some();
            Ok(is_there.then_some(ObjectAddress::Database(number)))
        }
    }
}

/// Implements `has_tablespace_privilege`. Only the two built-in tablespaces exist, and nothing can be granted on them.
fn has_on_tablespace(
    cx: &EvalCx<'_>,
    of: Option<&Datum>,
    object: &Datum,
    privileges: &Datum,
) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let role = role(cx, &view, of)?;
    let is_there = tablespace_oid(object)?.is_some();
    parse_privilege_list(text(privileges), PrivilegeSet::CREATE)?;
    Ok(if is_there {
        Datum::Bool(view.inherits_privileges(role, BOOTSTRAP_SUPERUSER_OID))
    } else {
        Datum::Null
    })
}

/// Finds a tablespace by name or OID. Only an unknown name is an error.
pub(super) fn tablespace_oid(object: &Datum) -> SqlResult<Option<u32>> {
    let mut all = TABLESPACES.into_iter();
    let found = match object {
        Datum::Text(name) => {
            Some(all.find(|(_, own)| *own == &**name).ok_or_else(|| undefined("tablespace", name))?)
        }
        number => all.find(|(own, _)| *own == oid(number)),
    };
    Ok(found.map(|(oid, _)| oid))
}

fn foreign_object(
    kind: ForeignKind,
    view: &CatalogSnapshot,
    object: &Datum,
) -> SqlResult<Option<ObjectAddress>> {
    match object {
        Datum::Text(name) => view.foreign_object_named(kind, name).map(|found| Some(found.address())),
        _ => Ok(view.foreign_object(kind, oid(object)).map(|found| found.address())),
    }
}

/// Whether a role has a privilege on a column or on its whole table.
fn has_on_column(
    cx: &EvalCx<'_>,
    of: Option<&Datum>,
    (table, column): (&Datum, &Datum),
    privileges: &Datum,
) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let role = role(cx, &view, of)?;
    let Some(on) = relation(cx, &view, table)? else { return Ok(Datum::Null) };
    let oid = on.object_key().1;
    let columns = column_names(&view, oid)?.unwrap_or_default();
    let system = if has_system_columns(&view, oid) { &SYSTEM_COLUMNS[..] } else { &[] };
    let own = (1_i32..).zip(&columns).filter_map(|(number, name)| Some((number, name.as_deref()?)));
    let mut numbered = own.chain((1_i32..).zip(system).map(|(number, name)| (-number, *name)));
    let found = match column {
        Datum::Text(name) => Some(numbered.find(|(_, own)| *own == &**name).ok_or_else(|| {
            let of = view.type_info(oid).map_or_else(|| view.kind_and_name(on).1, |info| info.name.clone());
            let message = format!("column \"{name}\" of relation \"{of}\" does not exist");
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        })?),
        number => numbered.find(|(own, _)| Some(i64::from(*own)) == number.as_i64()),
    };
    let wanted = parse_privilege_list(text(privileges), AclObjectKind::Column.all_privileges())?;
    let Some((number, _)) = found else { return Ok(Datum::Null) };
    let own = ObjectAddress::Relation(oid, number);
    Ok(Datum::Bool(has(&view, role, on, wanted) || number > 0 && has(&view, role, own, wanted)))
}

/// Whether a role has a privilege on a table or on any of its columns.
fn has_on_any(cx: &EvalCx<'_>, of: Option<&Datum>, table: &Datum, privileges: &Datum) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let role = role(cx, &view, of)?;
    let found = relation(cx, &view, table)?;
    let wanted = parse_privilege_list(text(privileges), AclObjectKind::Column.all_privileges())?;
    let Some(on) = found else { return Ok(Datum::Null) };
    let oid = on.object_key().1;
    let mut columns = view.columns_with_acl(oid).map(|column| ObjectAddress::Relation(oid, column));
    Ok(Datum::Bool(has(&view, role, on, wanted) || columns.any(|on| has(&view, role, on, wanted))))
}

/// Implements `has_parameter_privilege`.
fn has_on_setting(
    cx: &EvalCx<'_>,
    of: Option<&Datum>,
    setting: &Datum,
    privileges: &Datum,
) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let (role, setting) = (role(cx, &view, of)?, text(setting));
    let (plain, options) = parse_privilege_list(text(privileges), PrivilegeSet::PARAMETER_PRIVILEGES)?;
    let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
    let grantable = view.parameter_acl(setting).grant_options_of(role, BOOTSTRAP_SUPERUSER_OID, &inherits);
    let is_held = plain.iter().any(|one| view.has_parameter_privilege(role, setting, one));
    Ok(Datum::Bool(is_held || !(grantable & options).is_empty()))
}

/// Implements `pg_has_role`. SET means that the role may SET ROLE to the other, and USAGE that it inherits the other's privileges.
fn has_role(cx: &EvalCx<'_>, of: Option<&Datum>, other: &Datum, how: &Datum) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let (role, other) = (role(cx, &view, of)?, role_of(cx, &view, other)?);
    let mut is_any = false;
    for word in text(how).split(',').map(str::trim) {
        is_any |= match word.to_ascii_uppercase().as_str() {
            "USAGE" => view.inherits_privileges(role, other),
            "MEMBER" => view.is_member(role, other),
            "SET" => view.can_set_role(role, other),
            "USAGE WITH GRANT OPTION"
            | "USAGE WITH ADMIN OPTION"
            | "MEMBER WITH GRANT OPTION"
            | "MEMBER WITH ADMIN OPTION" => view.is_superuser(role) || view.has_admin_option(role, other),
            _ => {
                let message = format!("unrecognized privilege type: \"{word}\"");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        };
    }
    Ok(Datum::Bool(is_any))
}

fn role_of(cx: &EvalCx<'_>, view: &CatalogSnapshot, given: &Datum) -> SqlResult<u32> {
    match given {
        Datum::Text(name) => cx.ctx.role_oid_by_name(view, name),
        number => Ok(oid(number)),
    }
}

/// Checks that the current role may cancel or terminate the backend `pid`. Fails with 42501 unless it has the privileges of that
/// session's role or of `pg_signal_backend`.
pub(super) fn may_signal(cx: &EvalCx<'_>, pid: i32, verb: &str) -> SqlResult<()> {
    let sessions = cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default();
    match sessions.iter().find(|session| session.pid == pid) {
        Some(session) => check_may_signal_session(cx.ctx, &*cx.catalog_snapshot()?, session, verb),
        None => Ok(()),
    }
}

/// Checks that the current role may cancel or terminate `session`, and fails with 42501 otherwise.
pub fn check_may_signal_session(
    ctx: &SessionContext,
    view: &CatalogSnapshot,
    session: &SessionState,
    verb: &str,
) -> SqlResult<()> {
    const SIGNAL_BACKEND: u32 = 4200;
    let own = ctx.role();
    if view.is_superuser(own) {
        return Ok(());
    }
    let other = ctx.role_of_session(view, session);
    let (what, done) = if verb == "cancel" { ("query", "canceled") } else { ("process", "terminated") };
    let message = match () {
        () if view.is_superuser(other) => format!("must be a superuser to {verb} superuser {what}"),
        () if view.inherits_privileges(own, other) || view.inherits_privileges(own, SIGNAL_BACKEND) => {
            return Ok(());
        }
        () => format!(
            "must be a member of the role whose {what} is being {done} or member of pg_signal_backend"
        ),
    };
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
}

/// Formats an [`Acl`] as a text array, using the role names that the session sees.
pub fn format_acl(cx: &EvalCx<'_>, view: &CatalogSnapshot, acl: &Acl) -> Datum {
    let name = |role: u32| match view.role(role).is_some() {
        true => cx.ctx.role_display_name(view, role).into_owned(),
        false => role.to_string(),
    };
    let shows_maintain = cx.ctx.reported_version() >= sextant_values::PostgresVersion::V17;
    let acl = if shows_maintain { &acl.clone().with_owner_maintain(true) } else { acl };
    let items = acl.0.iter().map(|given| Datum::text(given.to_text(name))).collect();
    Datum::array(Array::from_items(SqlType::ACLITEM, items))
}

fn acl_default(cx: &EvalCx<'_>, kind: &Datum, owner: &Datum) -> SqlResult<Datum> {
    let kind = text(kind);
    let view = cx.catalog_snapshot()?;
    match (AclObjectKind::from_letter(kind), kind) {
        // Unlike in `pg_default_acl`, the capital letter stands for a server.
        (_, "F" | "S") => Ok(format_acl(cx, &view, &Acl::default_for(AclObjectKind::Foreign, oid(owner)))),
        (Some(kind), _) => Ok(format_acl(cx, &view, &Acl::default_for(kind, oid(owner)))),
        (None, "p") => Ok(format_acl(cx, &view, &Acl::default_for_parameter(oid(owner)))),
        // Tablespaces have no ACLs in Sextant.
        (None, "t") => Ok(format_acl(cx, &view, &Acl::default())),
        (None, _) => Err(SqlError::internal(format!("unrecognized object type abbreviation: {kind}"))),
    }
}

fn make_item(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (privileges, _) = parse_privilege_list(text(&a[2]), !PrivilegeSet::NONE)?;
    let options = if a[3].is_true() { privileges } else { PrivilegeSet::NONE };
    let given = AclItem { grantee: oid(&a[0]), grantor: oid(&a[1]), privileges, grant_options: options };
    let view = cx.catalog_snapshot()?;
    Ok(Datum::text(given.to_text(|role| cx.ctx.role_display_name(&view, role).into_owned())))
}

/// Declares all overloads of a `has_*_privilege` function: an optional role and an object, each by name or OID.
macro_rules! about {
    ($name:literal, $ask:expr) => {
        [
            function!(stable $name, [NAME, TEXT, TEXT] -> BOOL, |cx, a| $ask(cx, Some(&a[0]), &a[1], &a[2])),
            function!(stable $name, [NAME, OID, TEXT] -> BOOL, |cx, a| $ask(cx, Some(&a[0]), &a[1], &a[2])),
            function!(stable $name, [OID, TEXT, TEXT] -> BOOL, |cx, a| $ask(cx, Some(&a[0]), &a[1], &a[2])),
            function!(stable $name, [OID, OID, TEXT] -> BOOL, |cx, a| $ask(cx, Some(&a[0]), &a[1], &a[2])),
            function!(stable $name, [TEXT, TEXT] -> BOOL, |cx, a| $ask(cx, None, &a[0], &a[1])),
            function!(stable $name, [OID, TEXT] -> BOOL, |cx, a| $ask(cx, None, &a[0], &a[1])),
        ]
    };
    ($name:literal, $kind:ident, $find:expr) => {
        about!($name, |cx, of, object, privileges| has_privilege(cx, (of, AclObjectKind::$kind, $find), object, privileges))
    };
}

pub(super) static HAS_OBJECT_PRIVILEGE: &[[SessionFunction; 6]] = &[
    about!("has_table_privilege", Table, relation),
    about!("has_sequence_privilege", Sequence, sequence),
    about!("has_schema_privilege", Schema, schema),
    about!("has_function_privilege", Routine, routine),
    about!("has_type_privilege", Type, of_type),
    about!("has_language_privilege", Language, language),
    about!("has_database_privilege", Database, database),
    about!("has_server_privilege", Foreign, |_, view, object| foreign_object(
        ForeignKind::Server,
        view,
        object
    )),
    about!("has_foreign_data_wrapper_privilege", Foreign, |_, view, object| {
        foreign_object(ForeignKind::Wrapper, view, object)
    }),
    about!("has_any_column_privilege", has_on_any),
    about!("has_tablespace_privilege", has_on_tablespace),
];

/// Declares the overloads of `has_column_privilege` for a column given by name or by number.
macro_rules! about_column {
    ($column:ident) => {
        [
            function!(stable "has_column_privilege", [NAME, TEXT, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, Some(&a[0]), (&a[1], &a[2]), &a[3])
            }),
            function!(stable "has_column_privilege", [NAME, OID, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, Some(&a[0]), (&a[1], &a[2]), &a[3])
            }),
            function!(stable "has_column_privilege", [OID, TEXT, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, Some(&a[0]), (&a[1], &a[2]), &a[3])
            }),
            function!(stable "has_column_privilege", [OID, OID, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, Some(&a[0]), (&a[1], &a[2]), &a[3])
            }),
            function!(stable "has_column_privilege", [TEXT, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, None, (&a[0], &a[1]), &a[2])
            }),
            function!(stable "has_column_privilege", [OID, $column, TEXT] -> BOOL, |cx, a| {
                has_on_column(cx, None, (&a[0], &a[1]), &a[2])
            }),
        ]
    };
}

pub(super) static HAS_COLUMN_PRIVILEGE: &[[SessionFunction; 6]] = &[about_column!(TEXT), about_column!(INT2)];

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "has_parameter_privilege", [NAME, TEXT, TEXT] -> BOOL, |cx, a| {
        has_on_setting(cx, Some(&a[0]), &a[1], &a[2])
    }),
    function!(stable "has_parameter_privilege", [OID, TEXT, TEXT] -> BOOL, |cx, a| {
        has_on_setting(cx, Some(&a[0]), &a[1], &a[2])
    }),
    function!(stable "has_parameter_privilege", [TEXT, TEXT] -> BOOL, |cx, a| has_on_setting(cx, None, &a[0], &a[1])),
    function!(stable "pg_has_role", [NAME, NAME, TEXT] -> BOOL, |cx, a| has_role(cx, Some(&a[0]), &a[1], &a[2])),
    function!(stable "pg_has_role", [NAME, OID, TEXT] -> BOOL, |cx, a| has_role(cx, Some(&a[0]), &a[1], &a[2])),
    function!(stable "pg_has_role", [OID, NAME, TEXT] -> BOOL, |cx, a| has_role(cx, Some(&a[0]), &a[1], &a[2])),
    function!(stable "pg_has_role", [OID, OID, TEXT] -> BOOL, |cx, a| has_role(cx, Some(&a[0]), &a[1], &a[2])),
    function!(stable "pg_has_role", [NAME, TEXT] -> BOOL, |cx, a| has_role(cx, None, &a[0], &a[1])),
    function!(stable "pg_has_role", [OID, TEXT] -> BOOL, |cx, a| has_role(cx, None, &a[0], &a[1])),
    function!(stable "acldefault", [CHAR, OID] -> ACLITEM_ARRAY, |cx, a| acl_default(cx, &a[0], &a[1])),
    function!(stable "_membership_option", [OID, OID, TEXT] -> BOOL, |cx, a| {
        let view = cx.catalog_snapshot()?;
        let Some((membership, member)) = view.membership(oid(&a[0]), oid(&a[1])).zip(view.role(oid(&a[1]))) else { return Ok(Datum::Null) };
        Ok(Datum::Bool(if text(&a[2]) == "set" { membership.may_set } else { membership.inherit.unwrap_or(member.inherit) }))
    }),
    function!(stable "makeaclitem", [OID, OID, TEXT, BOOL] -> ACLITEM, make_item),
];

pub const DEFAULT_TABLESPACE: u32 = 1663;

/// The OID and name of each language in `pg_language`. No routine can be written in C.
pub const LANGUAGES: [(u32, &str); 4] = [(12, "internal"), (13, "c"), (14, "sql"), (13_500, "plpgsql")];

/// The OID and name of each tablespace.
pub const TABLESPACES: [(u32, &str); 2] = [(DEFAULT_TABLESPACE, "pg_default"), (1664, "pg_global")];
