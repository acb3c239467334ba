//! Functions that print the definitions of routines and triggers as PostgreSQL does, such as `pg_get_functiondef()`.

use sextant_catalog::{
    CatalogSnapshot, DeclaredType, NameResolver, ParameterMode, RoutineBody, RoutineInfo, TriggerEventSet,
    TriggerFiringTime, TriggerInfo, quote_if_needed, stored_expr,
};
use sextant_expr::EvalCx;
use sextant_parser::quote_literal;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCatalog, function, sqlstate};

use super::definitions::definition_function;
use super::{SessionFunction, binder_of};
use crate::procedures::{self, BuiltinProc};

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

fn type_name(names: &NameResolver<'_>, of: DeclaredType) -> String {
    names.object_name(SqlType::REGTYPE, of.oid).unwrap_or_else(|| of.ty.name().to_owned())
}

/// Formats a routine's parameter list, without the columns of RETURNS TABLE.
fn arguments(cx: &EvalCx<'_>, routine: &RoutineInfo, defaults: bool) -> SqlResult<String> {
    let one = |parameter: &sextant_catalog::Parameter| {
        let way = match parameter.way {
            ParameterMode::In if routine.is_procedure => "IN ",
            ParameterMode::In | ParameterMode::Table => "",
            ParameterMode::Out => "OUT ",
            ParameterMode::Both => "INOUT ",
            ParameterMode::Variadic => "VARIADIC ",
        };
        let name = parameter.name.as_ref().map(|name| quote_if_needed(name) + " ").unwrap_or_default();
        let default = if defaults { parameter_default(cx, parameter)? } else { None };
        let default = default.map(|text| format!(" DEFAULT {text}")).unwrap_or_default();
        Ok(format!("{way}{name}{}{default}", type_name(&cx.name_resolver, parameter.of)))
    };
    let all = routine.parameters.iter().filter(|parameter| parameter.way != ParameterMode::Table);
    let mut all: Vec<String> = all.map(one).collect::<SqlResult<_>>()?;
    let direct = routine.aggregate().and_then(|of| of.direct);
    let Some((count, _)) = direct.filter(|(count, _)| *count <= all.len()) else { return Ok(all.join(", ")) };
    let sorted = all.split_off(count).join(", ");
    let space = if all.is_empty() { "" } else { " " };
    Ok(format!("{}{space}ORDER BY {sorted}", all.join(", ")))
}

fn parameter_default(cx: &EvalCx<'_>, parameter: &sextant_catalog::Parameter) -> SqlResult<Option<String>> {
    let view = cx.catalog_snapshot()?;
    parameter
        .default
        .as_ref()
        .map(|text| binder_of(&view)?.deparse_value(cx, &view, text, parameter.of.ty))
        .transpose()
}

pub(crate) fn result(names: &NameResolver<'_>, routine: &RoutineInfo) -> Option<String> {
    if routine.is_procedure {
        return None;
    }
    let table: Vec<_> = routine.parameters.iter().filter(|one| one.way == ParameterMode::Table).collect();
    if !table.is_empty() {
        let column = |one: &&sextant_catalog::Parameter| {
            let name = one.name.as_deref().unwrap_or_default();
            format!("{} {}", quote_if_needed(name), type_name(names, one.of))
        };
        return Some(format!("TABLE({})", table.iter().map(column).collect::<Vec<_>>().join(", ")));
    }
    let set = if routine.gives_rows { "SETOF " } else { "" };
    Some(format!("{set}{}", type_name(names, routine.result)))
}

/// Returns a routine's schema-qualified name.
fn qualified(cx: &EvalCx<'_>, routine: &RoutineInfo) -> SqlResult<String> {
    let view = cx.catalog_snapshot()?;
    let schema = view.namespace_name(routine.namespace).unwrap_or_default();
    Ok(format!("{}.{}", quote_if_needed(schema), quote_if_needed(&routine.name)))
}

fn volatility_clause(volatility: Volatility) -> &'static str {
    match volatility {
        Volatility::Immutable => " IMMUTABLE",
        Volatility::Stable => " STABLE",
        Volatility::Volatile => "",
    }
}

fn is_aggregate_error(name: &str) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is an aggregate function"))
}

fn builtin_arguments(names: &NameResolver<'_>, builtin: &BuiltinProc) -> String {
    let types = builtin.arg_types().iter().filter_map(|ty| names.object_name(SqlType::REGTYPE, ty.oid));
    types.collect::<Vec<_>>().join(", ")
}

/// Prints a built-in function as its row in `pg_proc` describes it.
fn builtin_definition(cx: &EvalCx<'_>, builtin: &BuiltinProc) -> SqlResult<String> {
    if builtin.prokind == "a" {
        return Err(is_aggregate_error(&builtin.name));
    }
    let (view, names) = (cx.catalog_snapshot()?, &cx.name_resolver);
    let schema = view.builtin_schema(builtin.extension()).and_then(|schema| view.namespace_name(schema));
    let mut words = String::from(if builtin.prokind == "w" { " WINDOW" } else { "" });
    words += volatility_clause(builtin.volatility);
    words += if builtin.is_parallel_safe() { " PARALLEL SAFE" } else { " PARALLEL RESTRICTED" };
    words += if builtin.is_strict { " STRICT" } else { "" };
    if builtin.cost != 1.0 {
        words += &format!(" COST {}", builtin.cost);
    }
    Ok(format!(
        "CREATE OR REPLACE FUNCTION {}.{}({})\n RETURNS {}\n LANGUAGE internal\n{words}\nAS $function${}$function$\n",
        quote_if_needed(schema.unwrap_or("pg_catalog")),
        quote_if_needed(&builtin.name),
        builtin_arguments(names, builtin),
        builtin.result_text(names),
        builtin.name
    ))
}

fn definition(cx: &EvalCx<'_>, routine: &RoutineInfo) -> SqlResult<String> {
    let (names, word) = (&cx.name_resolver, if routine.is_procedure { "PROCEDURE" } else { "FUNCTION" });
    let args = arguments(cx, routine, true)?;
    let mut text = format!("CREATE OR REPLACE {word} {}({args})\n", qualified(cx, routine)?);
    if let Some(result) = result(names, routine) {
        text += &format!(" RETURNS {result}\n");
    }
    text += &format!(" LANGUAGE {}\n", routine.language.name());
    let mut words = String::new();
    words += volatility_clause(routine.volatility);
    words += match routine.parallel.as_str() {
        "s" => " PARALLEL SAFE",
        "r" => " PARALLEL RESTRICTED",
        _ => "",
    };
    let flags = [
        (routine.strict, " STRICT"),
        (routine.definer, " SECURITY DEFINER"),
        (routine.leakproof, " LEAKPROOF"),
    ];
    flags.iter().filter(|(set, _)| *set).for_each(|(_, word)| words += word);
    if routine.cost != 100.0 {
        words += &format!(" COST {}", routine.cost);
    }
    if routine.gives_rows && routine.rows != 1000.0 {
        words += &format!(" ROWS {}", routine.rows);
    }
    if !words.is_empty() {
        text += &(words + "\n");
    }
    for setting in &routine.settings {
        let (name, value) = setting.split_once('=').unwrap_or((setting, ""));
        let value = match name {
            "search_path" => {
                let names = sextant_catalog::identifiers::split_identifier_list(value)
                    .into_iter()
                    .map(|name| quote_literal(&name));
                names.collect::<Vec<_>>().join(", ")
            }
            _ => quote_literal(value),
        };
        text += &format!(" SET {} TO {value}\n", quote_if_needed(name));
    }
    match &routine.body {
        RoutineBody::Text(source) => {
            let mut tag = word.to_lowercase();
            while source.contains(&format!("${tag}$")) {
                tag.push('x');
            }
            text += &format!("AS ${tag}${source}${tag}$\n");
        }
        RoutineBody::Statements(..) => {
            text += &(deparsed_body(cx, routine)?.unwrap_or_default() + "\n");
        }
        RoutineBody::Aggregate(_)
        | RoutineBody::Operator(_)
        | RoutineBody::Cast(_)
        | RoutineBody::Rule(_) => return Err(is_aggregate_error(&routine.name)),
    }
    Ok(text)
}

/// Formats a SQL-standard function body (`RETURN` or `BEGIN ATOMIC`). Returns `None` for any other body.
pub fn format_sql_body(names: &NameResolver<'_>, routine: &RoutineInfo) -> Option<String> {
    let RoutineBody::Statements(statements, is_return) = &routine.body else { return None };
    let shown = |text: &String| match stored_expr::parse_stored_query(text) {
        Ok(mut query) => {
            stored_expr::restore_query_names(&mut query, names);
            query.to_string()
        }
        Err(_) => stored_expr::split_body_statement(text).0.to_owned(),
    };
    if let (true, [one]) = (is_return, &statements[..]) {
        let text = shown(one);
        return Some(format!("RETURN {}", text.strip_prefix("SELECT ").unwrap_or(&text)));
    }
    let lines: String = statements.iter().map(|one| format!(" {};\n", shown(one))).collect();
    Some(format!("BEGIN ATOMIC\n{lines}END"))
}

fn of_routine(
    cx: &EvalCx<'_>,
    a: &[Datum],
    f: impl FnOnce(&RoutineInfo) -> SqlResult<Option<String>>,
) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    match view.routine(oid(&a[0])) {
        Some(routine) => Ok(f(routine)?.map_or(Datum::Null, Datum::text)),
        None => Ok(Datum::Null),
    }
}

fn trigger_definition(cx: &EvalCx<'_>, trigger: &TriggerInfo, pretty: bool) -> SqlResult<String> {
    let view = cx.catalog_snapshot()?;
    let constraint = if trigger.constraint.is_some() { "CONSTRAINT " } else { "" };
    let time = match trigger.time {
        TriggerFiringTime::Before => "BEFORE",
        TriggerFiringTime::After => "AFTER",
        TriggerFiringTime::Instead => "INSTEAD OF",
    };
    let relation = view.relation(trigger.relation);
    let columns = relation.map_or(&[][..], sextant_catalog::Relation::columns);
    let set: Vec<String> = trigger
        .columns
        .iter()
        .filter_map(|n| columns.get(*n))
        .map(|column| quote_if_needed(&column.name))
        .collect();
    let events = [
        TriggerEventSet::INSERT,
        TriggerEventSet::DELETE,
        TriggerEventSet::UPDATE,
        TriggerEventSet::TRUNCATE,
    ];
    let event = |event: &TriggerEventSet| match (*event, set.is_empty()) {
        (TriggerEventSet::UPDATE, false) => format!("UPDATE OF {}", set.join(", ")),
        (event, _) => event.name().to_owned(),
    };
    let events: Vec<String> = events.iter().filter(|one| trigger.events.contains(**one)).map(event).collect();
    let (namespace, name) = relation.map_or((0, ""), |relation| relation.name());
    let on = match cx.name_resolver.relation_is_visible(trigger.relation) {
        Some(true) if pretty => quote_if_needed(name),
        _ => format!(
            "{}.{}",
            quote_if_needed(view.namespace_name(namespace).unwrap_or_default()),
            quote_if_needed(name)
        ),
    };
    let timing = match trigger.constraint {
        None => String::new(),
        Some((deferrable, deferred)) => format!(
            "{}DEFERRABLE INITIALLY {} ",
            if deferrable { "" } else { "NOT " },
            if deferred { "DEFERRED" } else { "IMMEDIATE" }
        ),
    };
    let each = if trigger.each_row { "ROW" } else { "STATEMENT" };
    // The condition of a partition's clone may use the row type of the table that has the stored trigger.
    let origin =
        view.trigger_clone_origin(trigger.oid).and_then(|(stored, _)| view.relation(stored.relation));
    let condition = trigger.condition.as_ref().zip(origin.or(relation));
    let condition = condition
        .map(|(text, relation)| {
            binder_of(&view)?.deparse_trigger_condition(cx, &view, relation, text, pretty)
        })
        .transpose()?;
    let condition = condition.map(|shown| format!("WHEN ({shown}) "));
    let tables = [("OLD", &trigger.old_table), ("NEW", &trigger.new_table)];
    let tables = tables
        .iter()
        .filter_map(|(word, name)| Some(format!("{word} TABLE AS {} ", quote_if_needed(name.as_ref()?))));
    let tables: String = tables.collect();
    let referencing = if tables.is_empty() { "" } else { "REFERENCING " };
    let function = cx.name_resolver.routine_name(trigger.routine).unwrap_or_default();
    let args: Vec<String> = trigger.args.iter().map(|arg| quote_literal(arg)).collect();
    Ok(format!(
        "CREATE {constraint}TRIGGER {} {time} {} ON {on} {timing}{referencing}{tables}FOR EACH {each} {}EXECUTE FUNCTION {function}({})",
        quote_if_needed(&trigger.name),
        events.join(" OR "),
        condition.unwrap_or_default(),
        args.join(", ")
    ))
}

fn of_trigger(cx: &EvalCx<'_>, wanted: u32, pretty: bool) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    match view.trigger_or_clone(wanted) {
        Some(trigger) => trigger_definition(cx, &trigger, pretty).map(Datum::text),
        None => Ok(Datum::Null),
    }
}

/// Whether the search path finds a function by its unqualified name.
fn is_visible(cx: &EvalCx<'_>, wanted: u32) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let Some(routine) = view.routine(wanted) else {
        let is_visible =
            |builtin: &BuiltinProc| cx.name_resolver.extension_qualifier(builtin.extension()).is_none();
        return Ok(Datum::Bool(procedures::by_oid(wanted).is_some_and(is_visible)));
    };
    Ok(Datum::Bool(is_routine_visible(cx, &view, routine)))
}

/// Whether an unqualified call with a routine's parameter types finds that routine.
pub fn is_routine_visible(cx: &EvalCx<'_>, view: &CatalogSnapshot, routine: &RoutineInfo) -> bool {
    let path = &cx.ctx.session().search_path;
    let mut namespaces = path.iter().filter_map(|schema| view.namespace(schema));
    let types = routine.input_oids();
    let hides =
        |builtin: &&BuiltinProc| builtin.arg_types().iter().map(|ty| ty.oid).eq(types.iter().copied());
    if routine.is_builtin() || procedures::named(&routine.name).iter().any(hides) {
        return routine.is_builtin();
    }
    let has = |namespace: &u32| {
        let named = view.routines_named(&routine.name).iter();
        named.clone().any(|one| one.namespace == *namespace && one.input_oids() == types)
    };
    namespaces.find(has) == Some(routine.namespace)
}

fn deparsed_body(cx: &EvalCx<'_>, routine: &RoutineInfo) -> SqlResult<Option<String>> {
    let view = cx.catalog_snapshot()?;
    binder_of(&view)?.deparse_body(cx, &view, routine)
}

fn argument_list(cx: &EvalCx<'_>, a: &[Datum], defaults: bool) -> SqlResult<Datum> {
    let Some(builtin) = procedures::by_oid(oid(&a[0])) else {
        return of_routine(cx, a, |routine| arguments(cx, routine, defaults).map(Some));
    };
    Ok(Datum::text(builtin_arguments(&cx.name_resolver, builtin)))
}

fn argument_default(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let n = a[1].as_i64().unwrap_or(0);
    of_routine(cx, a, |routine| {
        let parameter = usize::try_from(n - 1).ok().and_then(|n| routine.parameters.get(n));
        parameter.map_or(Ok(None), |parameter| parameter_default(cx, parameter))
    })
}

pub(super) static ALL: &[SessionFunction] = &[
    definition_function!("pg_get_functiondef", [OID], |cx, a| {
        if let Some(builtin) = procedures::by_oid(oid(&a[0])) {
            return builtin_definition(cx, builtin).map(Datum::text);
        }
        of_routine(cx, a, |routine| definition(cx, routine).map(Some))
    }),
    definition_function!("pg_get_function_arguments", [OID], |cx, a| { argument_list(cx, a, true) }),
    function!(stable "pg_get_function_identity_arguments", [OID] -> TEXT, |cx, a| {
        argument_list(cx, a, false)
    }),
    function!(stable "pg_get_function_result", [OID] -> TEXT, |cx, a| {
        if let Some(builtin) = procedures::by_oid(oid(&a[0])) {
            return Ok(Datum::text(builtin.result_text(&cx.name_resolver)));
        }
        of_routine(cx, a, |routine| Ok(result(&cx.name_resolver, routine)))
    }),
    definition_function!("pg_get_function_arg_default", [OID, INT4], argument_default),
    definition_function!("pg_get_function_sqlbody", [OID], |cx, a| {
        of_routine(cx, a, |routine| deparsed_body(cx, routine))
    }),
    definition_function!("pg_get_triggerdef", [OID], |cx, a| of_trigger(cx, oid(&a[0]), false)),
    definition_function!("pg_get_triggerdef", [OID, BOOL], |cx, a| of_trigger(
        cx,
        oid(&a[0]),
        a[1].is_true()
    )),
    function!(stable "pg_function_is_visible", [OID] -> BOOL, |cx, a| is_visible(cx, oid(&a[0]))),
];
