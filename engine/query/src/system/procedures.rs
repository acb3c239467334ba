//! The `pg_proc` and `pg_trigger` catalogs. Built-in functions get their OIDs in name order, so the OIDs may differ between
//! versions. The functions of extensions have the fixed OIDs of `extension_functions.txt`, under which their privileges are stored.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::stored_expr::list_to_stored;
use sextant_catalog::{
    Extension, NameResolver, ObjectAddress, PG_CATALOG, ParameterMode, RoutineInfo, TriggerInfo, operators,
    routines, rows,
};
use sextant_resources::Lazy;
use sextant_values::functions::Volatility;
use sextant_values::{Array, Datum, SqlResult, SqlType, TypeCategory, extensions, oids};

use super::{Definition, SystemRelation, SystemScanContext, char};
use crate::aggregates::WindowFunction;
use crate::bind::SYSTEM_TRIGGERS;
use crate::deparse::with_literal_type;
use crate::{aggregates, functions};

pub(super) const ALL: &[Definition] = &[
    (
        1255,
        "pg_proc",
        "oid oid, proname name, pronamespace oid, proowner oid, prolang oid, procost float4, prorows float4, provariadic oid, \
     prosupport regproc, prokind char, prosecdef bool, proleakproof bool, proisstrict bool, proretset bool, \
     provolatile char, proparallel char, pronargs int2, pronargdefaults int2, prorettype oid, proargtypes oidvector, \
     proallargtypes _oid, proargmodes _char, proargnames _text, proargdefaults pg_node_tree, protrftypes _oid, prosrc text, \
     probin text, prosqlbody pg_node_tree, proconfig _text, proacl _aclitem",
        procedures,
    ),
    (
        2620,
        "pg_trigger",
        "oid oid, tgrelid oid, tgparentid oid, tgname name, tgfoid oid, tgtype int2, tgenabled char, tgisinternal bool, \
     tgconstrrelid oid, tgconstrindid oid, tgconstraint oid, tgdeferrable bool, tginitdeferred bool, tgnargs int2, \
     tgattr int2vector, tgargs bytea, tgqual pg_node_tree, tgoldtable name, tgnewtable name",
        triggers,
    ),
];

/// The OID of the `internal` language in `pg_language`.
const INTERNAL: u32 = 12;

/// The first OID of a built-in function.
const FIRST: u32 = 10_000;

/// The functions that are numbered after all others, in this order, so that they do not move the OIDs of release 0.3.0.
const APPENDED: &[&str] = &["pg_isolation_test_session_is_blocked"];

/// The name prefixes of the selectivity estimators, such as `eqsel` and `eqjoinsel`. Operators can name them, but nothing calls them.
const ESTIMATORS: &str = "area arraycont cont eq iclike icnlike icregexeq icregexne like matching neq network nlike \
    position prefix regexeq regexne scalarge scalargt scalarle scalarlt tsmatch";

/// Returns the names of the estimators for an operator's JOIN option, or for its RESTRICT option.
pub fn selectivity_estimators(for_join: bool) -> impl Iterator<Item = String> {
    let (suffix, more) = if for_join { ("joinsel", &[][..]) } else { ("sel", &["multirange", "range"][..]) };
    ESTIMATORS.split(' ').chain(more.iter().copied()).map(move |prefix| format!("{prefix}{suffix}"))
}

/// A built-in function as `pg_proc` shows it.
pub struct BuiltinProc {
    pub oid: u32,
    pub name: String,
    /// The value of `prokind`.
    pub prokind: &'static str,
    args: Vec<SqlType>,
    result: SqlType,
    is_strict: bool,
    gives_rows: bool,
    volatility: Volatility,
}

/// The role of a type's I/O function: text or binary, input or output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Direction {
    In,
    Out,
    Receive,
    Send,
}

const DIRECTIONS: [Direction; 4] = [Direction::In, Direction::Out, Direction::Receive, Direction::Send];

static KNOWN: Lazy<Vec<BuiltinProc>> = Lazy::new(|| {
    let called = functions::all().chain(functions::of_extensions()).filter(|f| !f.is_operator()).map(|f| {
        BuiltinProc {
            oid: 0,
            name: f.name.to_owned(),
            prokind: "f",
            args: f.args.to_vec(),
            result: f.result,
            is_strict: f.strict,
            gives_rows: false,
            volatility: f.volatility,
        }
    });
    let rows = sextant_values::functions::all_set_returning()
        .chain(functions::set_returning_of_extensions())
        .map(|rows| BuiltinProc {
            oid: 0,
            name: rows.function.name.to_owned(),
            prokind: "f",
            args: rows.function.args.to_vec(),
            result: rows.function.result,
            is_strict: rows.function.strict,
            gives_rows: true,
            volatility: rows.function.volatility,
        });
    let kinds = SqlType::all().map(|(ty, _)| (ty, "b"));
    let kinds = kinds.chain([(SqlType::ANYENUM, "e"), (SqlType::ANY, "d"), (SqlType::RECORD, "c")]);
    let mut io: Vec<String> =
        kinds.flat_map(|(ty, kind)| DIRECTIONS.map(|direction| io_name(ty, kind, direction))).collect();
    io.sort_unstable();
    io.dedup();
    let estimators = [false, true].into_iter().flat_map(selectivity_estimators);
    let internal = io.into_iter().chain(estimators).map(|name| BuiltinProc {
        oid: 0,
        name,
        prokind: "f",
        args: vec![SqlType::ANY],
        result: SqlType::ANY,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let of_types =
        extensions::types().flat_map(|(_, ty)| DIRECTIONS.map(|direction| (ty.sql_type(), direction)));
    let internal = internal.chain(of_types.map(|(ty, direction)| BuiltinProc {
        oid: 0,
        name: io_name(ty, "b", direction),
        prokind: "f",
        args: vec![ty],
        result: SqlType::ANY,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    }));
    let mut of_operators: Vec<&operators::Operator> =
        operators::all().iter().filter(|operator| !functions::exists(operator.function_name)).collect();
    of_operators.sort_by_key(|operator| operator.function_name);
    of_operators.dedup_by_key(|operator| operator.function_name);
    let of_operators = of_operators.into_iter().map(|operator| BuiltinProc {
        oid: 0,
        name: operator.function_name.to_owned(),
        prokind: "f",
        args: operator.operand_types.clone(),
        result: operator.result_type,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let over_many = aggregates::all().map(|of| (of.name, "a", of.args, of.result, of.strict));
    let windowed = WindowFunction::all().map(|of| (of.name, "w", of.args, of.result, of.strict));
    let over_many = over_many.chain(windowed).map(|(name, kind, args, result, is_strict)| BuiltinProc {
        oid: 0,
        name: name.to_owned(),
        prokind: kind,
        args: args.to_vec(),
        result,
        is_strict,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let mut all: Vec<BuiltinProc> =
        called.chain(rows).chain(internal).chain(of_operators).chain(over_many).collect();
    let order = |procedure: &BuiltinProc| {
        let appended = APPENDED.iter().position(|name| *name == procedure.name);
        (appended, procedure.name.clone(), procedure.args.iter().map(|ty| ty.oid).collect::<Vec<_>>())
    };
    all.sort_by_cached_key(order);
    let lines = include_str!("extension_functions.txt").lines().filter_map(|line| line.split_once(' '));
    let fixed: HashMap<&str, u32> =
        lines.filter_map(|(oid, signature)| Some((signature, oid.parse().ok()?))).collect();
    for (procedure, oid) in all.iter_mut().zip(FIRST..) {
        let defined = extensions::member(&procedure.name, &procedure.args).map(|member| member.oid);
        procedure.oid = defined.or_else(|| fixed.get(procedure.signature().as_str()).copied()).unwrap_or(oid);
        debug_assert!(
            procedure.supports_grants()
                || procedure.extension().is_none_or(|extension| extension.definition().is_some())
                || procedure.name.starts_with('_'),
            "extension_functions.txt lacks {}",
            procedure.name
        );
    }
    all.sort_by_key(|procedure| procedure.oid);
    all
});

impl BuiltinProc {
    pub fn arg_types(&self) -> &[SqlType] {
        &self.args
    }

    /// Returns the extension that the function belongs to.
    pub fn extension(&self) -> Option<&'static Extension> {
        Extension::providing_function(&self.name, &self.args)
    }

    /// Whether GRANT and REVOKE apply to the function, which needs a fixed OID.
    pub fn supports_grants(&self) -> bool {
        self.oid < FIRST
    }

    /// Returns the result type as `pg_get_function_result` prints it.
    pub(crate) fn result_text(&self, names: &NameResolver<'_>) -> String {
        let name = names.qualify_builtin(Extension::providing_type(self.result.oid), self.result.name());
        if self.gives_rows { format!("SETOF {name}") } else { name }
    }
}

static BY_NAME: Lazy<HashMap<&'static str, Vec<&'static BuiltinProc>>> = Lazy::new(|| {
    let mut by_name: HashMap<_, Vec<_>> = HashMap::new();
    KNOWN.iter().for_each(|procedure| by_name.entry(procedure.name.as_str()).or_default().push(procedure));
    by_name
});

/// Returns the built-in functions with this name.
pub fn named(name: &str) -> &'static [&'static BuiltinProc] {
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// Looks up a built-in function by OID.
pub fn by_oid(oid: u32) -> Option<&'static BuiltinProc> {
    KNOWN.binary_search_by_key(&oid, |known| known.oid).ok().map(|n| &KNOWN[n])
}

/// Returns all built-in functions.
pub fn all() -> impl Iterator<Item = &'static BuiltinProc> {
    KNOWN.iter()
}

/// Returns the OIDs of the built-in functions that belong to an extension.
pub(crate) fn of_extension(extension: &Extension) -> Vec<u32> {
    static MEMBERS: Lazy<Vec<(u32, u32)>> =
        Lazy::new(|| all().filter_map(|known| Some((known.extension()?.oid, known.oid))).collect());
    MEMBERS.iter().filter(|(own, _)| *own == extension.oid).map(|(_, oid)| *oid).collect()
}

/// Returns the OID of the function that implements a built-in operator.
pub(super) fn of_operator(operator: &operators::Operator) -> u32 {
    let named = named(operator.function_name);
    let exact = named.iter().find(|known| known.args == operator.operand_types);
    exact.or(named.first()).map_or(0, |known| known.oid)
}

impl BuiltinProc {
    /// Returns the name with the argument types, as `regprocedure` prints it.
    pub fn signature(&self) -> String {
        let args: Vec<&str> = self.args.iter().map(|ty| ty.name()).collect();
        format!("{}({})", self.name, args.join(","))
    }
}

/// Returns the OID of a type's input, output, receive or send function.
pub(super) fn io_function_oid(ty: SqlType, kind: &str, direction: Direction) -> u32 {
    named(&io_name(ty, kind, direction)).first().map_or(0, |procedure| procedure.oid)
}

/// Returns PostgreSQL's name for a type's I/O function. Most older types have no underscore, as in `int4in`.
fn io_name(ty: SqlType, kind: &str, direction: Direction) -> String {
    let word = match direction {
        Direction::In => "in",
        Direction::Out => "out",
        Direction::Receive => "recv",
        Direction::Send => "send",
    };
    let stem = match (kind, ty.category()) {
        (_, TypeCategory::Array) if !matches!(ty.oid, oids::INT2VECTOR) => "array",
        ("e", _) => "enum",
        ("d", _) => "domain",
        ("c", _) => "record",
        (_, TypeCategory::Range) => "range",
        _ => ty.catalog_name(),
    };
    const APART: &[&str] = &[
        "array",
        "enum",
        "domain",
        "record",
        "range",
        "json",
        "jsonb",
        "jsonpath",
        "date",
        "time",
        "timetz",
        "timestamp",
        "timestamptz",
        "interval",
        "numeric",
        "uuid",
        "inet",
        "cidr",
        "macaddr",
        "macaddr8",
        "bit",
        "varbit",
        "void",
        "any",
        "money",
    ];
    let stem = if stem == "money" { "cash" } else { stem };
    let between =
        if APART.contains(&stem) || stem == "cash" || extensions::defining(ty).is_some() { "_" } else { "" };
    format!("{stem}{between}{word}")
}

/// Builds the `pg_proc` row of a user-defined routine.
fn of_user(
    relation: &SystemRelation,
    seen: &SystemScanContext<'_>,
    routine: &RoutineInfo,
) -> SqlResult<Vec<Datum>> {
    let (table, mut stored) = routines::pg_proc_row(routine);
    // These lists are stored in another format, so they are rebuilt below.
    for list in ["proargtypes", "proallargtypes", "proargmodes", "proargnames", "proargdefaults", "proconfig"]
    {
        stored[table.column_position(list)] = Datum::Null;
    }
    let mut row = relation.shown(table.columns, &stored)?;
    let mut put = |name: &str, value: Datum| super::put(relation, &mut row, name, value);
    let vector = |oids: Vec<u32>| {
        let mut all = Array::from_items(SqlType::OID, oids.into_iter().map(Datum::Oid).collect());
        all.dims.iter_mut().for_each(|dim| dim.lower = 0);
        Datum::array(all)
    };
    put("proargtypes", vector(routine.input_oids()));
    let list = |ty: SqlType, all: Vec<Datum>| Datum::array(Array::from_items(ty, all));
    let every = &routine.parameters;
    let has_ways = every.iter().any(|one| one.way != ParameterMode::In);
    let (mut types, mut ways) = (Datum::Null, Datum::Null);
    if has_ways {
        types = list(SqlType::OID, every.iter().map(|one| Datum::Oid(one.of.oid)).collect());
        ways = list(SqlType::CHAR, every.iter().map(|one| char(one.way.letter())).collect());
    }
    put("proallargtypes", types);
    put("proargmodes", ways);
    let names: Vec<Datum> =
        every.iter().map(|one| Datum::text(one.name.as_deref().unwrap_or_default())).collect();
    let has_names = every.iter().any(|one| one.name.is_some());
    put("proargnames", if has_names { list(SqlType::TEXT, names) } else { Datum::Null });
    let last = every.iter().rfind(|one| one.way == ParameterMode::Variadic);
    let element = last.map_or(0, |one| {
        SqlType::from_oid_unchecked(one.of.oid).element().map_or(one.of.oid, |element| element.oid)
    });
    put("provariadic", Datum::Oid(element));
    let settings: Vec<Datum> = routine.settings.iter().map(|one| Datum::text(one.as_str())).collect();
    put("proconfig", if settings.is_empty() { Datum::Null } else { list(SqlType::TEXT, settings) });
    let defaults =
        every.iter().filter_map(|one| Some(with_literal_type(&seen.view, one.default.as_ref()?, one.of.ty)));
    let defaults: Vec<String> = defaults.collect();
    put(
        "proargdefaults",
        if defaults.is_empty() { Datum::Null } else { Datum::text(list_to_stored(&defaults)) },
    );
    let body =
        seen.reads("prosqlbody").then(|| crate::functions::routine_body(&seen.cx.name_resolver, routine));
    put("prosqlbody", body.flatten().map_or(Datum::Null, Datum::text));
    if routine.aggregate().is_some() {
        put("prolang", Datum::Oid(INTERNAL));
        put("prosrc", Datum::text("aggregate_dummy"));
    }
    let on = ObjectAddress::Routine(routine.oid);
    put("proowner", Datum::Oid(seen.view.owner_of(on)));
    put("proacl", seen.acl(on));
    Ok(row)
}

fn triggers(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let one = |trigger: Arc<TriggerInfo>| {
        let (table, mut stored) = routines::pg_trigger_row(&trigger);
        // In `tgargs`, each argument is terminated by a zero byte.
        let args: Vec<u8> = trigger.args.iter().flat_map(|arg| arg.bytes().chain([0])).collect();
        stored[table.column_position("tgargs")] = Datum::Bytea(args.into());
        let mut row = relation.shown(table.columns, &stored)?;
        let parent = seen.view.parent_trigger(trigger.oid).map_or(0, |(_, parent)| parent);
        super::put(relation, &mut row, "tgparentid", Datum::Oid(parent));
        Ok(row)
    };
    seen.triggers().map(one).collect()
}

fn procedures(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = seen.builtin_rows_with_extensions(builtin_procedures, |oid| by_oid(oid)?.extension());
    for row in &mut rows {
        if let Datum::Oid(oid @ ..FIRST) = row[0] {
            super::put(relation, row, "proacl", seen.acl(ObjectAddress::Routine(oid)));
        }
    }
    for routine in seen.routines().filter(|routine| routine.is_callable()) {
        rows.push(of_user(relation, seen, routine)?);
    }
    Ok(rows)
}

fn builtin_procedures(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let row = |procedure: &BuiltinProc| {
        let mut args =
            Array::from_items(SqlType::OID, procedure.args.iter().map(|ty| Datum::Oid(ty.oid)).collect());
        args.dims.iter_mut().for_each(|dim| dim.lower = 0);
        let volatile = match procedure.volatility {
            Volatility::Immutable => "i",
            Volatility::Stable => "s",
            Volatility::Volatile => "v",
        };
        relation.row(&[
            ("oid", Datum::Oid(procedure.oid)),
            ("proname", Datum::text(procedure.name.as_str())),
            ("pronamespace", Datum::Oid(PG_CATALOG)),
            ("proowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("prolang", Datum::Oid(INTERNAL)),
            ("procost", Datum::Float4(1.0)),
            ("prokind", char(procedure.prokind)),
            ("proisstrict", Datum::Bool(procedure.is_strict)),
            ("proretset", Datum::Bool(procedure.gives_rows)),
            ("provolatile", char(volatile)),
            ("proparallel", char("s")),
            ("pronargs", Datum::Int2(procedure.args.len() as i16)),
            ("prorettype", Datum::Oid(procedure.result.oid)),
            ("proargtypes", Datum::array(args)),
            ("prosrc", Datum::text(procedure.name.as_str())),
        ])
    };
    let mut rows: Vec<Vec<Datum>> = KNOWN.iter().map(row).collect();
    for (_, oid, name) in SYSTEM_TRIGGERS {
        rows.push(relation.row(&[
            ("oid", Datum::Oid(oid)),
            ("proname", Datum::text(name)),
            ("pronamespace", Datum::Oid(PG_CATALOG)),
            ("proowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("prolang", Datum::Oid(INTERNAL)),
            ("procost", Datum::Float4(1.0)),
            ("prokind", char("f")),
            ("provolatile", char("v")),
            ("proparallel", char("s")),
            ("prorettype", Datum::Oid(oids::TRIGGER)),
            ("prosrc", Datum::text(name)),
        ]));
    }
    rows
}
