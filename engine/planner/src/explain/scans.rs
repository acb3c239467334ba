//! Describes table scans and their access paths for EXPLAIN.

use sextant_catalog::KeySource;
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_values::SqlType;

use super::{ExplainOutput, Name, Value};
use crate::folding::with_folded_operands;
use crate::{AccessPath, Bounds, IndexAccess, KeyValues, MethodAccess, NodeCounter, Scan};

/// Adds the nodes of a scan through an index method.
fn explain_method(
    scan: &Scan,
    access: &MethodAccess,
    place: usize,
    depth: usize,
    shown: &mut ExplainOutput<'_>,
) {
    let names = |n: usize| scan.table.columns[n].name.clone();
    let asked =
        Expr::from_conjuncts(access.conditions.iter().map(|(condition, _)| condition.clone()).collect());
    let asked = asked.map_or_else(String::new, |asked| asked.to_text(&names));
    if let Some((key, _)) = &access.order {
        let name = Name::new("Index Scan").with("Index Name", &access.index.name);
        shown.operator(
            depth,
            scan_name(scan, name.spelled(format!("Index Scan using {}", access.index.name))),
            place,
        );
        if !asked.is_empty() {
            shown.detail("Index Cond", Value::Text(asked.clone()));
            shown.recheck(place);
        }
        shown.detail("Order By", Value::Text(key.expr.to_text(&names)));
    } else {
        shown.operator(depth, scan_name(scan, Name::new("Bitmap Heap Scan")), place);
        shown.detail("Recheck Cond", Value::Text(asked.clone()));
        shown.recheck(place);
    }
    let mut others = Vec::new();
    scan.filter.iter().for_each(|filter| filter.clone().collect_conjuncts(&mut others));
    for (condition, _) in &access.conditions {
        let answered = with_folded_operands(condition.clone());
        others.retain(|filter| *filter != answered);
    }
    if let Some(others) = Expr::from_conjuncts(others) {
        shown.filter(others.to_text(&names), place);
    }
    shown.counter("Fallback Loops", place, NodeCounter::Fallbacks);
    if access.order.is_none() {
        explain_bitmap_index_scan(&access.index.name, asked, depth + 1, shown);
    }
}

fn explain_bitmap_index_scan(index: &str, condition: String, depth: usize, shown: &mut ExplainOutput<'_>) {
    let name = Name::new("Bitmap Index Scan").with("Index Name", index);
    shown.part(depth, name.spelled(format!("Bitmap Index Scan on {index}")));
    if !condition.is_empty() {
        shown.detail("Index Cond", Value::Text(condition));
    }
}

/// Adds the table and its alias to the name of a scan.
fn scan_name(scan: &Scan, name: Name) -> Name {
    let table = &scan.table.name;
    let alias = if scan.alias == *table { String::new() } else { format!(" {}", scan.alias) };
    let text = format!("{} on {table}{alias}", name.text);
    name.with("Relation Name", table).with("Alias", &scan.alias).spelled(text)
}

/// Formats the filter of a scan. As in PostgreSQL, a `varchar` column shows the cast with which operators take it.
fn filter_text(filter: &Expr, scan: &Scan) -> String {
    filter.to_text(&|n| match scan.table.columns.get(n) {
        Some(column) if column.ty.oid == SqlType::VARCHAR.oid => format!("({})::text", column.name),
        Some(column) => column.name.clone(),
        None => "ctid".to_owned(),
    })
}

/// Adds one node for a sequential scan and the filters above it, of which the topmost is at `place`.
pub(super) fn explain_filtered_scan(
    scan: &Scan,
    conditions: &[&Expr],
    place: usize,
    depth: usize,
    shown: &mut ExplainOutput<'_>,
) {
    shown.operator(depth, scan_name(scan, Name::new("Seq Scan")), place);
    let mut parts = Vec::new();
    conditions.iter().for_each(|condition| Expr::clone(condition).collect_conjuncts(&mut parts));
    if let Some(all) = Expr::from_conjuncts(parts) {
        shown.filter(filter_text(&all, scan), place);
    }
}

/// Adds the node of a table scan.
pub(super) fn explain_scan(scan: &Scan, place: usize, depth: usize, shown: &mut ExplainOutput<'_>) {
    let fallback = shown.used_fallback(scan, place);
    let path = fallback.unwrap_or(&scan.access);
    if let AccessPath::Method(access) = path {
        return explain_method(scan, access, place, depth, shown);
    }
    let table = &scan.table;
    let names = |n: usize| table.columns[n].name.clone();
    let name = match path.index() {
        None => Name::new(&way(path)),
        Some(access) => {
            let direction = if access.is_backward { "Backward" } else { "Forward" };
            Name::new(index_scan_kind(access))
                .with("Scan Direction", direction)
                .with("Index Name", &access.index.name)
        }
    };
    shown.operator(depth, scan_name(scan, name.spelled(way(path))), place);
    let parenthesized = |access: &IndexAccess| match condition(access, &names) {
        none if none.is_empty() => none,
        condition => format!("({condition})"),
    };
    if let Some(access) = path.index() {
        if access.is_skip_scan() {
            shown.detail("Skip Key", Value::Text(column_text(access, 0, &names)));
        }
        if access.constrained_columns() > 0 {
            shown.detail("Index Cond", Value::Text(parenthesized(access)));
            shown.recheck(place);
        }
    }
    let tid_text = |value: &Expr| value.to_text_as(SqlType::TID, &names);
    if let AccessPath::RowIds(ids) = path {
        let condition = key_values_text("ctid", ids, &tid_text).unwrap_or_default();
        shown.detail("TID Cond", Value::Text(format!("({condition})")));
    } else if let AccessPath::RowIdRange(range) = &scan.access {
        shown.detail("TID Cond", Value::Text(format!("({})", range_text("ctid", range, &tid_text))));
    }
    if let AccessPath::Adaptive(_, otherwise) = path {
        shown.detail("Fallback", Value::Text(way(otherwise)));
    }
    // A filter that the index enforces is not shown, because it is rechecked only for concurrently updated rows.
    let is_enforced = path.index().is_some() && fallback.is_none();
    if let Some(filter) = if is_enforced { &scan.remaining_filter } else { &scan.filter } {
        shown.filter(filter_text(filter, scan), place);
    }
    match fallback {
        Some(_) => shown.detail("Fallback From", Value::Text(way(&scan.access))),
        None => shown.counter("Fallback Loops", place, NodeCounter::Fallbacks),
    }
    if let Some(watch) = shown.watch.filter(|_| scan.entry_decoder.is_some() && is_enforced) {
        shown
            .detail("Heap Fetches", Value::Unquoted(watch.node_statistics(place).fetched_rows().to_string()));
    }
    if let AccessPath::Union { scans, .. } = path {
        let is_or = scans.len() > 1;
        if is_or {
            shown.part(depth + 1, Name::new("BitmapOr"));
        }
        for access in scans {
            explain_bitmap_index_scan(
                &access.index.name,
                parenthesized(access),
                depth + 1 + usize::from(is_or),
                shown,
            );
        }
    }
}

fn way(access: &AccessPath) -> String {
    match access {
        AccessPath::Table => "Seq Scan".to_owned(),
        AccessPath::Method(_) | AccessPath::Union { .. } => "Bitmap Heap Scan".to_owned(),
        AccessPath::RowIds(_) => "Tid Scan".to_owned(),
        AccessPath::RowIdRange(_) => "Tid Range Scan".to_owned(),
        AccessPath::Index(access) | AccessPath::Adaptive(access, _) => {
            let direction = if access.is_backward { " Backward" } else { "" };
            format!("{}{direction} using {}", index_scan_kind(access), access.index.name)
        }
    }
}

fn index_scan_kind(access: &IndexAccess) -> &'static str {
    if access.is_index_only { "Index Only Scan" } else { "Index Scan" }
}

fn column_text(access: &IndexAccess, n: usize, names: &dyn Fn(usize) -> String) -> String {
    match &access.index.columns[n].source {
        KeySource::Column(column) => names(*column),
        KeySource::Expr(formula) => index_expr_tree(formula).to_text(names),
    }
}

fn key_values_text(column: &str, values: &KeyValues, text: &dyn Fn(&Expr) -> String) -> Option<String> {
    Some(match values {
        KeyValues::Values(values) => {
            let values: Vec<String> = values.iter().map(text).collect();
            match &values[..] {
                [one] => format!("{column} = {one}"),
                many => format!("{column} IN ({})", many.join(", ")),
            }
        }
        KeyValues::Elements(array) => format!("{column} = ANY ({})", text(array)),
        KeyValues::Subquery(subquery) => format!("{column} IN (SubPlan {subquery})"),
        KeyValues::Null => format!("{column} IS NULL"),
        KeyValues::Each => return None,
    })
}

fn range_text(column: &str, bounds: &Bounds, text: &dyn Fn(&Expr) -> String) -> String {
    if bounds.ends() == 0 {
        return format!("{column} IS NOT NULL");
    }
    let ends = [(&bounds.lower, ">"), (&bounds.upper, "<")].into_iter();
    let shown = ends.filter_map(|(end, symbol)| {
        let (value, included) = end.as_ref()?;
        let equal = if *included { "=" } else { "" };
        Some(format!("{column} {symbol}{equal} {}", text(value)))
    });
    shown.collect::<Vec<_>>().join(" AND ")
}

fn condition(access: &IndexAccess, names: &dyn Fn(usize) -> String) -> String {
    if !access.alternatives.is_empty() {
        let ways = access.alternatives.iter().map(|way| format!("({})", condition(way, names)));
        return ways.collect::<Vec<_>>().join(" OR ");
    }
    let column = |n: usize| column_text(access, n, names);
    let text = |value: &Expr| value.to_text(names);
    let fixed = access.equality_prefix.iter().enumerate();
    let mut parts: Vec<String> =
        fixed.filter_map(|(n, values)| key_values_text(&column(n), values, &text)).collect();
    let behind = |bounds: &Bounds| range_text(&column(access.equality_prefix.len()), bounds, &text);
    match &access.next_column_ranges[..] {
        [] => {}
        [one] => parts.push(behind(one)),
        several => {
            let ways: Vec<String> = several.iter().map(|way| format!("({})", behind(way))).collect();
            let any = ways.join(" OR ");
            parts.push(if parts.is_empty() { any } else { format!("({any})") });
        }
    }
    parts.join(" AND ")
}
