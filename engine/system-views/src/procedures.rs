//! The `pg_proc` and `pg_trigger` catalogs.

use std::sync::Arc;

use sextant_catalog::stored_expr::list_to_stored;
use sextant_catalog::{ObjectAddress, PG_CATALOG, ParameterMode, RoutineInfo, TriggerInfo, routines, rows};
pub use sextant_functions::procedures::{BuiltinProc, all, by_oid, named, selectivity_estimators};
use sextant_functions::procedures::{DIRECTIONS, FIRST_OID, io_function_oid};
use sextant_functions::{SYSTEM_TRIGGERS, with_literal_type};
use sextant_resources::Lazy;
use sextant_values::functions::Volatility;
use sextant_values::{Array, Datum, SqlResult, SqlType, oids};

use super::relations::with_shown_oids;
use super::{Definition, SystemRelation, SystemScanContext, char};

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
    let element = last.map_or(0, |one| match SqlType::from_oid_unchecked(one.of.oid) {
        array if array == SqlType::ANYARRAY => SqlType::ANYELEMENT.oid,
        array if array == SqlType::ANYCOMPATIBLEARRAY => SqlType::ANYCOMPATIBLE.oid,
        array => array.element().unwrap_or(array).oid,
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
        seen.reads("prosqlbody").then(|| sextant_functions::routine_body(&seen.cx.name_resolver, routine));
    put("prosqlbody", body.flatten().map_or(Datum::Null, Datum::text));
    if routine.aggregate().is_some() {
        put("prolang", Datum::Oid(INTERNAL));
        put("prosrc", Datum::text("aggregate_dummy"));
    } else if routine.is_range_constructor() {
        // Schema differs would try to create and drop a function in SQL apart from its type.
        let kind = if routine.result.ty.range_element().is_some() { "range" } else { "multirange" };
        let number = every.len() + usize::from(last.is_some());
        put("prolang", Datum::Oid(INTERNAL));
        put("procost", Datum::Float4(1.0));
        put("prosrc", Datum::text(format!("{kind}_constructor{number}")));
        put("prosqlbody", Datum::Null);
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
    let rows = seen.triggers().map(one).collect::<SqlResult<_>>()?;
    Ok(with_shown_oids(relation, rows, &["tgconstraint"]))
}

/// Returns the type of an input or output function of `hstore` or `citext`. These types work without their
/// extensions, and drivers find them only if their functions are shown with them.
fn converted_type(function: u32) -> Option<SqlType> {
    static FUNCTIONS: Lazy<[(SqlType, [u32; 4]); 2]> = Lazy::new(|| {
        [SqlType::HSTORE, SqlType::CITEXT].map(|ty| (ty, DIRECTIONS.map(|way| io_function_oid(ty, "b", way))))
    });
    FUNCTIONS.iter().find(|(_, own)| own.contains(&function)).map(|(ty, _)| *ty)
}

fn procedures(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = seen.builtin_rows_with_extensions(builtin_procedures, |oid| {
        by_oid(oid).filter(|_| converted_type(oid).is_none())?.extension()
    });
    rows.retain_mut(|row| {
        let Datum::Oid(oid) = row[0] else { return true };
        let Some(ty) = converted_type(oid) else { return true };
        let Some(schema) = super::extensions::type_schema(&seen.view, ty) else { return false };
        super::put(relation, row, "pronamespace", Datum::Oid(schema));
        true
    });
    for row in &mut rows {
        if let Datum::Oid(oid @ ..FIRST_OID) = row[0] {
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
        let repeated = procedure.args.last().filter(|_| procedure.is_variadic);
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
            ("procost", Datum::Float4(procedure.cost)),
            ("provariadic", Datum::Oid(repeated.map_or(0, |ty| ty.oid))),
            ("prorows", Datum::Float4(if procedure.gives_rows { 1000.0 } else { 0.0 })),
            ("prokind", char(procedure.prokind)),
            ("proleakproof", Datum::Bool(procedure.is_leakproof())),
            ("proisstrict", Datum::Bool(procedure.is_strict)),
            ("proretset", Datum::Bool(procedure.gives_rows)),
            ("provolatile", char(volatile)),
            ("proparallel", char(if procedure.is_parallel_safe() { "s" } else { "r" })),
            ("pronargs", Datum::Int2(procedure.args.len() as i16)),
            ("prorettype", Datum::Oid(procedure.result.oid)),
            ("proargtypes", Datum::array(args)),
            ("prosrc", Datum::text(procedure.name.as_str())),
        ])
    };
    let mut rows: Vec<Vec<Datum>> = all().map(row).collect();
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
            ("proparallel", char("r")),
            ("prorettype", Datum::Oid(oids::TRIGGER)),
            ("proargtypes", Datum::array(Array::from_items(SqlType::OID, Vec::new()))),
            ("prosrc", Datum::text(name)),
        ]));
    }
    rows
}
