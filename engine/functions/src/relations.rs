//! Catalog information functions that psql and drivers call: partitions, rules, index properties and encodings.

use sextant_catalog::{AccessMethod, IndexInfo, Relation, TextSearchKind, quote_if_needed};
use sextant_expr::EvalCx;
use sextant_values::{Datum, SqlResult, SqlType, TypeCatalog, function};

use super::definitions::definition_function;
use super::partition_condition::partition_constraint;
use super::{SessionFunction, binder_of};
use crate::Style;

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

/// Implements `pg_partition_root`, which returns the topmost ancestor of a partition.
fn partition_root(cx: &EvalCx<'_>, relation: u32) -> SqlResult<Datum> {
    Ok(cx
        .catalog_snapshot()?
        .attached_ancestors(relation)
        .last()
        .map_or(Datum::Null, |root| Datum::Oid(*root)))
}

/// Implements `pg_get_ruledef`. A view's `_RETURN` rule is stored under the view's OID.
fn rule(cx: &EvalCx<'_>, rule: u32, pretty: bool) -> SqlResult<Datum> {
    let rule = sextant_catalog::shown_oids::stored_oid(rule);
    cx.with_visible_catalog(|cx| {
        let view = cx.catalog_snapshot()?;
        if let Some(routine) = view.routine(rule)
            && let Some(of) = routine.rule()
        {
            return binder_of(&view)?
                .deparse_rule(cx, &view, of, routine.rule_name(), pretty)
                .map(Datum::text);
        }
        let Some(relation @ Relation::View(of)) = view.relation(rule) else { return Ok(Datum::Null) };
        let Some(query) =
            binder_of(&view)?.deparse_view_query(cx, &view, relation, Style { pretty, wrap: 0 })?
        else {
            return Ok(Datum::Null);
        };
        let schema = view.namespace_name(of.namespace).unwrap_or_default();
        let name = match pretty {
            true => cx.name_resolver.object_name(SqlType::REGCLASS, of.oid).unwrap_or_default(),
            false => format!("{}.{}", quote_if_needed(schema), quote_if_needed(&of.name)),
        };
        Ok(Datum::text(format!("CREATE RULE \"_RETURN\" AS\n    ON SELECT TO {name} DO INSTEAD {query}")))
    })
}

/// Implements `pg_index_column_has_property` for a 1-based column. Returns `None` if the property is unknown or does not apply.
fn column_property(index: &IndexInfo, column: i64, property: &str) -> Option<bool> {
    let n = usize::try_from(column - 1).ok().filter(|n| *n < index.columns.len() + index.include.len())?;
    let (method, order) = (index.display_method(), index.columns.get(n).map(|part| part.order));
    let is_btree = method == AccessMethod::Btree;
    match property.to_ascii_lowercase().as_str() {
        "asc" => order.map(|order| is_btree && !order.descending),
        "desc" => order.map(|order| is_btree && order.descending),
        "nulls_first" => order.map(|order| is_btree && order.nulls_first),
        "nulls_last" => order.map(|order| is_btree && !order.nulls_first),
        "orderable" => Some(is_btree && order.is_some()),
        "distance_orderable" => Some(index.store.method().is_some_and(|of| {
            ["<->", "<#>", "<=>", "<+>", "<~>", "<%>"].iter().any(|by| of.orders_by(n, by))
        })),
        "returnable" => Some(is_btree),
        "search_array" => order.map(|_| is_btree),
        "search_nulls" => order.map(|_| !matches!(method, AccessMethod::Hash | AccessMethod::Gin)),
        _ => None,
    }
}

/// Returns a property of a whole index, or of its access method if `of_method` is set. Returns `None` for an unknown property.
fn property(method: AccessMethod, property: &str, of_method: bool) -> Option<bool> {
    use AccessMethod::{Bloom, Brin, Btree, Gin, Gist, Hash, Hnsw, Ivfflat, Spgist};
    Some(match (property.to_ascii_lowercase().as_str(), of_method) {
        ("clusterable", false) => matches!(method, Btree | Gist),
        ("index_scan", false) | ("can_exclude", true) => !matches!(method, Gin | Brin | Bloom),
        ("bitmap_scan", false) => !matches!(method, Hnsw | Ivfflat),
        ("backward_scan", false) => matches!(method, Btree | Hash),
        ("can_order" | "can_unique", true) => method == Btree,
        ("can_multi_col", true) => !matches!(method, Hash | Spgist | Hnsw | Ivfflat),
        ("can_include", true) => matches!(method, Btree | Gist | Spgist),
        _ => return None,
    })
}

/// Returns the number of a server encoding, or -1 for an unknown name.
fn encoding(name: &str) -> i32 {
    let plain = name.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.to_ascii_lowercase());
    let known = [("sqlascii", 0), ("utf8", 6), ("unicode", 6), ("latin1", 8), ("iso88591", 8)];
    known.into_iter().find(|(own, _)| plain.clone().eq(own.bytes())).map_or(-1, |(_, number)| number)
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_partition_root", [REGCLASS] -> REGCLASS, |cx, a| partition_root(cx, oid(&a[0]))),
    definition_function!("pg_get_ruledef", [OID], |cx, a| rule(cx, oid(&a[0]), false)),
    definition_function!("pg_get_ruledef", [OID, BOOL], |cx, a| { rule(cx, oid(&a[0]), a[1].is_true()) }),
    definition_function!("pg_get_partition_constraintdef", [OID], |cx, a| {
        let view = cx.catalog_snapshot()?;
        let Some(table) = view.table(oid(&a[0])) else { return Ok(Datum::Null) };
        Ok(partition_constraint(cx, &view, table)?.map_or(Datum::Null, Datum::text))
    }),
    function!(stable "pg_index_column_has_property", [REGCLASS, INT4, TEXT] -> BOOL, |cx, a| {
        let view = cx.catalog_snapshot()?;
        let Some(Relation::Index(index)) = view.relation(oid(&a[0])) else { return Ok(Datum::Null) };
        let has = column_property(index, a[1].as_i64().unwrap_or_default(), a[2].as_str().unwrap_or_default());
        Ok(has.map_or(Datum::Null, Datum::Bool))
    }),
    function!(stable "pg_index_has_property", [REGCLASS, TEXT] -> BOOL, |cx, a| {
        let view = cx.catalog_snapshot()?;
        let Some(Relation::Index(index)) = view.relation(oid(&a[0])) else { return Ok(Datum::Null) };
        Ok(property(index.display_method(), a[1].as_str().unwrap_or_default(), false).map_or(Datum::Null, Datum::Bool))
    }),
    function!(stable "pg_indexam_has_property", [OID, TEXT] -> BOOL, |_, a| {
        let method = AccessMethod::with_extensions().find(|method| method.oid() == oid(&a[0]));
        let has = method.and_then(|method| property(method, a[1].as_str().unwrap_or_default(), true));
        Ok(has.map_or(Datum::Null, Datum::Bool))
    }),
    function!(stable "oidvectortypes", [OIDVECTOR] -> TEXT, |cx, a| {
        let Datum::Array(types) = &a[0] else { return Ok(Datum::Null) };
        let name = |ty: &Datum| cx.name_resolver.object_name(SqlType::REGTYPE, oid(ty)).unwrap_or_else(|| "???".to_owned());
        Ok(Datum::text(types.items.iter().map(name).collect::<Vec<_>>().join(", ")))
    }),
    // Relations are stored in the volume's pages and have no files.
    function!(stable "pg_relation_filepath", [REGCLASS] -> TEXT, |_, _| Ok(Datum::Null)),
    function!("pg_encoding_max_length", [INT4] -> INT4, |_, a| {
        Ok(match a[0].as_i64() {
            Some(6) => Datum::Int4(4),
            Some(0 | 8) => Datum::Int4(1),
            _ => Datum::Null,
        })
    }),
    function!(stable "pg_char_to_encoding", [NAME] -> INT4, |_, a| {
        Ok(Datum::Int4(encoding(a[0].as_str().unwrap_or_default())))
    }),
    // Statistics objects are always reported as visible.
    function!(stable "pg_statistics_obj_is_visible", [OID] -> BOOL, |_, _| Ok(Datum::Bool(true))),
    function!(stable "pg_ts_config_is_visible", [OID] -> BOOL, |cx, a| Ok(is_visible(cx, TextSearchKind::Configuration, &a[0]))),
    function!(stable "pg_ts_dict_is_visible", [OID] -> BOOL, |cx, a| Ok(is_visible(cx, TextSearchKind::Dictionary, &a[0]))),
    function!(stable "pg_ts_parser_is_visible", [OID] -> BOOL, |cx, a| Ok(is_visible(cx, TextSearchKind::Parser, &a[0]))),
    function!(stable "pg_ts_template_is_visible", [OID] -> BOOL, |cx, a| Ok(is_visible(cx, TextSearchKind::Template, &a[0]))),
];

/// Implements `pg_ts_config_is_visible` and its siblings.
fn is_visible(cx: &EvalCx<'_>, kind: TextSearchKind, object: &Datum) -> Datum {
    cx.name_resolver.text_search_is_visible(kind, oid(object)).map_or(Datum::Null, Datum::Bool)
}
