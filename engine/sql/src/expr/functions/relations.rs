//! What psql and drivers ask about relations beside their definitions.

use sextant_values::{Datum, SqlResult, SqlType, TypeCatalog, function};

use super::SessionFunction;
use super::partition_condition::of_partition;
use crate::catalog::{AccessMethod, IndexInfo, Relation};
use crate::deparse::{self, Style};
use crate::expr::EvalCx;
use crate::quoted;

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

/// The table that a partition belongs to in the end.
fn partition_root(cx: &EvalCx<'_>, relation: u32) -> SqlResult<Datum> {
    Ok(cx.view()?.line_of(relation).last().map_or(Datum::Null, |root| Datum::Oid(*root)))
}

/// A rule's definition. That which makes a view has the view's OID.
fn rule(cx: &EvalCx<'_>, rule: u32, pretty: bool) -> SqlResult<Datum> {
    let view = cx.view()?;
    if let Some(routine) = view.routine(rule)
        && let Some(of) = routine.rule()
    {
        return deparse::rule(cx, &view, of, routine.rule_name(), pretty).map(Datum::text);
    }
    let Some(relation @ Relation::View(of)) = view.relation(rule) else { return Ok(Datum::Null) };
    let Some(query) = deparse::view_query(cx, &view, relation, Style { pretty, wrap: 0 })? else {
        return Ok(Datum::Null);
    };
    let schema = view.namespace_name(of.namespace).unwrap_or_default();
    let name = match pretty {
        true => cx.names.object_name(SqlType::REGCLASS, of.oid).unwrap_or_default(),
        false => format!("{}.{}", quoted(schema), quoted(&of.name)),
    };
    Ok(Datum::text(format!("CREATE RULE \"_RETURN\" AS\n    ON SELECT TO {name} DO INSTEAD {query}")))
}

/// What an index can do with one of its columns, from 1; `None` for what cannot be said of it.
fn column_property(index: &IndexInfo, column: i64, property: &str) -> Option<bool> {
    let n = usize::try_from(column - 1).ok().filter(|n| *n < index.columns.len() + index.include.len())?;
    let (method, order) = (index.shown_method(), index.columns.get(n).map(|part| part.order));
    let is_btree = method == AccessMethod::Btree;
    match property.to_ascii_lowercase().as_str() {
        "asc" => order.map(|order| is_btree && !order.descending),
        "desc" => order.map(|order| is_btree && order.descending),
        "nulls_first" => order.map(|order| is_btree && order.nulls_first),
        "nulls_last" => order.map(|order| is_btree && !order.nulls_first),
        "orderable" => Some(is_btree && order.is_some()),
        "distance_orderable" => Some(false),
        "returnable" => Some(is_btree),
        "search_array" => order.map(|_| is_btree),
        "search_nulls" => order.map(|_| !matches!(method, AccessMethod::Hash | AccessMethod::Gin)),
        _ => None,
    }
}

/// An encoding's number, of those that a server can have; -1 for a name that none has.
fn encoding(name: &str) -> i32 {
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    match plain.to_ascii_lowercase().as_str() {
        "sqlascii" => 0,
        "utf8" | "unicode" => 6,
        "latin1" | "iso88591" => 8,
        _ => -1,
    }
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_partition_root", [REGCLASS] -> REGCLASS, |cx, a| partition_root(cx, oid(&a[0]))),
    function!(stable "pg_get_ruledef", [OID] -> TEXT, |cx, a| rule(cx, oid(&a[0]), false)),
    function!(stable "pg_get_ruledef", [OID, BOOL] -> TEXT, |cx, a| {
        rule(cx, oid(&a[0]), a[1].is_true())
    }),
    function!(stable "pg_get_partition_constraintdef", [OID] -> TEXT, |cx, a| {
        let view = cx.view()?;
        let Some(table) = view.table(oid(&a[0])) else { return Ok(Datum::Null) };
        Ok(of_partition(cx, &view, table)?.map_or(Datum::Null, Datum::text))
    }),
    function!(stable "pg_index_column_has_property", [REGCLASS, INT4, TEXT] -> BOOL, |cx, a| {
        let view = cx.view()?;
        let Some(Relation::Index(index)) = view.relation(oid(&a[0])) else { return Ok(Datum::Null) };
        let has = column_property(index, a[1].as_i64().unwrap_or_default(), a[2].as_str().unwrap_or_default());
        Ok(has.map_or(Datum::Null, Datum::Bool))
    }),
    function!(stable "pg_char_to_encoding", [NAME] -> INT4, |_, a| {
        Ok(Datum::Int4(encoding(a[0].as_str().unwrap_or_default())))
    }),
    // What there is of these is the system's own.
    function!(stable "pg_statistics_obj_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_ts_config_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_ts_dict_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_ts_parser_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_ts_template_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
];
