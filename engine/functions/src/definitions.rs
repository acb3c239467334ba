//! Functions that print the definitions of relations and constraints as PostgreSQL does, such as `pg_get_indexdef()`.

use std::sync::Arc;

use sextant_catalog::shown_oids::stored_oid;
use sextant_catalog::{
    CatalogSnapshot, CheckInfo, ConstraintTiming, DomainInfo, Exclusion, ExtendedStatistics, FIRST_USER_OID,
    ForeignAction, ForeignKeyInfo, IndexColumn, IndexExpr, IndexInfo, KeyClauses, Relation, TableInfo,
    TriggerEventSet, TriggerFiringTime, operators, parse_policy_condition, quote_if_needed, stored_expr,
};
use sextant_expr::EvalCx;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCatalog, function, sqlstate};

use super::{SessionFunction, binder_of};
use crate::{DeparseScope, Style};

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

/// Returns a definition in the form that the session would read with the same meaning.
pub(super) fn in_session_syntax(cx: &EvalCx<'_>, definition: SqlResult<Datum>) -> SqlResult<Datum> {
    let definition = definition?;
    let has_escapes = || cx.ctx.setting("standard_conforming_strings").is_some_and(|value| value == "off");
    Ok(match definition.as_str() {
        Some(text) if text.contains('\\') && has_escapes() => {
            Datum::text(sextant_parser::double_backslashes(text).into_owned())
        }
        _ => definition,
    })
}

/// Declares a stable function that returns SQL text.
macro_rules! definition_function {
    ($name:literal, [$($arg:ident),*], $body:expr) => {
        function!(stable $name, [$($arg),*] -> TEXT, |cx, a| {
            let body: fn(&EvalCx<'_>, &[Datum]) -> SqlResult<Datum> = $body;
            $crate::definitions::in_session_syntax(cx, body(cx, a))
        })
    };
}
pub(super) use definition_function;

fn names(table: &TableInfo, columns: &[usize]) -> String {
    let names: Vec<String> = columns.iter().map(|n| quote_if_needed(&table.columns[*n].name)).collect();
    names.join(", ")
}

/// Returns a table's name, qualified with its schema unless the search path finds it.
fn shown_table(cx: &EvalCx<'_>, table: &TableInfo) -> String {
    cx.name_resolver.object_name(SqlType::REGCLASS, table.oid).unwrap_or_else(|| quote_if_needed(&table.name))
}

fn of_index(cx: &EvalCx<'_>, index: u32, column: i64, pretty: bool) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let Some(Relation::Index(index)) = view.relation(index) else { return Ok(Datum::Null) };
    let Some(table) = view.table(index.table) else { return Ok(Datum::Null) };
    if column > 0 {
        let (keys, n) = (index.columns_in_declared_order(), column as usize - 1);
        return Ok(Datum::text(match keys.get(n) {
            Some(part) => key(cx, &view, table, part, pretty)?,
            None => names(table, index.include.get(n - keys.len()).copied().as_slice()),
        }));
    }
    let on = match pretty {
        true => shown_table(cx, table),
        false => format!("{}.{}", quote_if_needed(&table.schema), quote_if_needed(&table.name)),
    };
    // Print ON ONLY for a partitioned table, because the index of each partition is printed separately.
    let only = if table.partitioning.is_some() { "ONLY " } else { "" };
    definition(cx, &view, index, (table, &format!("{only}{on}")), pretty).map(Datum::text)
}

/// Formats an index or partition key column as a column name, a function call or a parenthesized expression.
pub(super) fn key(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
    part: &IndexColumn,
    pretty: bool,
) -> SqlResult<String> {
    match part.expression() {
        Some(formula) => {
            binder_of(view)?.deparse_index_key(cx, view, DeparseScope::table(table), formula.text(), pretty)
        }
        None => Ok(part.display_text(&table.columns)),
    }
}

/// Formats a column of an index or partition key with its collation, operator class and sort order.
pub(super) fn key_with_clauses(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
    (part, clauses): (&IndexColumn, &KeyClauses),
    pretty: bool,
) -> SqlResult<String> {
    let mut text = key(cx, view, table, part, pretty)?;
    if let Some(name) =
        clauses.explicit_collation(part).and_then(|oid| cx.name_resolver.collation_display_name(oid))
    {
        text += &format!(" COLLATE {name}");
    }
    if let Some(class) = clauses.explicit_operator_class(part) {
        text += &format!(
            " {}{}",
            cx.name_resolver.qualify_builtin(class.extension, class.name),
            parameters("", &clauses.opclass_options)
        );
    }
    Ok(text
        + match (part.order.descending, part.order.nulls_first) {
            (false, false) => "",
            (false, true) => " NULLS FIRST",
            (true, true) => " DESC",
            (true, false) => " DESC NULLS LAST",
        })
}

/// Formats `name=value` entries as a parenthesized list after `keyword`, if there are any.
fn parameters(keyword: &str, entries: &[String]) -> String {
    let one = |entry: &String| match entry.split_once('=') {
        Some((name, value)) if quote_if_needed(value) != value => format!("{name}='{value}'"),
        _ => entry.clone(),
    };
    match entries {
        [] => String::new(),
        _ => format!("{keyword} ({})", entries.iter().map(one).collect::<Vec<_>>().join(", ")),
    }
}

/// Formats the WHERE condition of a partial index.
fn predicate(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    (index, table): (&IndexInfo, &TableInfo),
    pretty: bool,
) -> SqlResult<Option<String>> {
    let shown = |of: &Arc<IndexExpr>| {
        binder_of(view)?.deparse_expression(cx, view, DeparseScope::table(table), of.text(), pretty)
    };
    index.predicate.as_ref().map(shown).transpose()
}

/// Formats the CREATE INDEX statement of an index.
fn definition(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    index: &IndexInfo,
    (table, on): (&TableInfo, &str),
    pretty: bool,
) -> SqlResult<String> {
    let clauses = view.index_definition_clauses(index.oid);
    let part =
        |n: usize| key_with_clauses(cx, view, table, (&index.columns[n], clauses.for_key_column(n)), pretty);
    let parts = index.declared_column_order().into_iter().map(part);
    let parts: Vec<String> = parts.collect::<SqlResult<_>>()?;
    let unique = if index.unique || index.temporal_key().is_some() { "UNIQUE " } else { "" };
    let predicate = predicate(cx, view, (index, table), pretty)?;
    let predicate = predicate.map(|condition| format!(" WHERE {condition}"));
    Ok(format!(
        "CREATE {unique}INDEX {} ON {on} USING {} ({}){}{}{}{}",
        quote_if_needed(&index.name),
        index.display_method().name(),
        parts.join(", "),
        included(index, table),
        if index.nulls_equal { " NULLS NOT DISTINCT" } else { "" },
        parameters(" WITH", &clauses.storage_parameters),
        predicate.unwrap_or_default()
    ))
}

/// Formats an index's ` INCLUDE (a, b)` clause, if it has one.
fn included(index: &IndexInfo, table: &TableInfo) -> String {
    match &index.include[..] {
        [] => String::new(),
        columns => format!(" INCLUDE ({})", names(table, columns)),
    }
}

/// Implements `pg_get_constraintdef`. A constraint backed by an index is stored under the index's OID.
fn of_constraint(cx: &EvalCx<'_>, shown: u32, pretty: bool) -> SqlResult<Datum> {
    let constraint = stored_oid(shown);
    cx.with_visible_catalog(|cx| {
        let view = cx.catalog_snapshot()?;
        if let Some(Relation::Index(index)) = view.relation(constraint)
            && let Some(table) = view.table(index.table)
            && index.constraint
        {
            return Ok(Datum::text(match &index.exclusion {
                Some(of) if index.temporal_key().is_none() => {
                    exclusion_definition(cx, &view, index, (table, of), pretty)?
                }
                _ => key_definition(index, table),
            }));
        }
        let owner = view.constraint_owner(constraint).unwrap_or_default();
        if let Some(table) = view.table(owner) {
            if let Some(check) = table.checks.iter().find(|check| check.oid == constraint) {
                return check_definition(cx, &view, table, check, pretty).map(Datum::text);
            }
            if let Some(key) = table.foreign_keys.iter().find(|key| key.oid == constraint) {
                return Ok(Datum::text(foreign_definition(cx, &view, table, key)));
            }
        }
        if let Some(info) = view.type_info(owner) {
            let checks = info.domain().map_or(&[][..], |domain| &domain.checks);
            if let Some(check) = checks.iter().find(|check| check.oid == constraint) {
                let over = DeparseScope::Value(info.value_type());
                let condition =
                    binder_of(&view)?.deparse_expression(cx, &view, over, &check.condition, pretty)?;
                let valid = if check.valid { "" } else { " NOT VALID" };
                return Ok(Datum::text(format!("CHECK ({condition}){valid}")));
            }
        }
        if let Some(trigger) = view.trigger(constraint).filter(|trigger| trigger.constraint.is_some()) {
            return Ok(Datum::text(format!("TRIGGER{}", shown_timing(trigger.deferral_mode()))));
        }
        let Some(own) = view.not_null_by_oid(shown) else { return Ok(Datum::Null) };
        let column = view.table(own.owner).map(|table| format!(" {}", names(table, &[own.column])));
        let (no_inherit, valid) =
            (if own.no_inherit { " NO INHERIT" } else { "" }, if own.is_valid { "" } else { " NOT VALID" });
        Ok(Datum::text(format!("NOT NULL{}{no_inherit}{valid}", column.unwrap_or_default())))
    })
}

/// Returns the last words of a CHECK constraint or foreign key.
fn shown_validity(view: &CatalogSnapshot, constraint: u32, is_valid: bool) -> &'static str {
    match () {
        () if is_valid => "",
        () if view.is_enforced(constraint) => " NOT VALID",
        () => " NOT ENFORCED",
    }
}

/// Formats an exclusion constraint, such as `EXCLUDE USING gist (a WITH =, b WITH &&)`.
fn exclusion_definition(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    index: &IndexInfo,
    (table, of): (&TableInfo, &Exclusion),
    pretty: bool,
) -> SqlResult<String> {
    let clauses = view.index_definition_clauses(index.oid);
    let part = |n: &usize| {
        let (column, symbol) = (&index.columns[*n], &of.operators[*n]);
        let key = key_with_clauses(cx, view, table, (column, clauses.for_key_column(*n)), pretty)?;
        let extension =
            operators::resolve_in_extensions(symbol, &[column.ty; 2]).and_then(|operator| operator.extension);
        Ok(match cx.name_resolver.extension_qualifier(extension) {
            Some(schema) => format!("{key} WITH OPERATOR({schema}.{symbol})"),
            None => format!("{key} WITH {symbol}"),
        })
    };
    let parts: Vec<String> = of.written.iter().map(part).collect::<SqlResult<_>>()?;
    let predicate = predicate(cx, view, (index, table), pretty)?;
    let predicate = predicate.map(|condition| format!(" WHERE ({condition})"));
    Ok(format!(
        "EXCLUDE USING {} ({}){}{}{}{}",
        of.method.name(),
        parts.join(", "),
        included(index, table),
        parameters(" WITH", &clauses.storage_parameters),
        predicate.unwrap_or_default(),
        shown_timing(index.timing)
    ))
}

fn key_definition(index: &IndexInfo, table: &TableInfo) -> String {
    let is_primary = table.primary_constraint().is_some_and(|key| key.oid == index.oid);
    let kind = match (is_primary, index.nulls_equal) {
        (true, _) => "PRIMARY KEY",
        (false, false) => "UNIQUE",
        (false, true) => "UNIQUE NULLS NOT DISTINCT",
    };
    let columns = match index.temporal_key_columns() {
        Some(columns) => names(table, &columns) + " WITHOUT OVERLAPS",
        None => names(table, &index.plain_columns().unwrap_or_default()),
    };
    format!("{kind} ({columns}){}{}", included(index, table), shown_timing(index.timing))
}

fn check_definition(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
    check: &CheckInfo,
    pretty: bool,
) -> SqlResult<String> {
    let condition = binder_of(view)?.deparse_expression(
        cx,
        view,
        DeparseScope::table(table),
        &check.condition,
        pretty,
    )?;
    let alone = if check.alone { " NO INHERIT" } else { "" };
    Ok(format!("CHECK ({condition}){alone}{}", shown_validity(view, check.oid, check.valid)))
}

fn foreign_definition(
    cx: &EvalCx<'_>,
    view: &CatalogSnapshot,
    table: &TableInfo,
    key: &ForeignKeyInfo,
) -> String {
    let action = |on: &str, action: ForeignAction| {
        let words = match action {
            ForeignAction::NoAction => return String::new(),
            ForeignAction::Restrict => "RESTRICT",
            ForeignAction::Cascade => "CASCADE",
            ForeignAction::SetNull => "SET NULL",
            ForeignAction::SetDefault => "SET DEFAULT",
        };
        format!(" ON {on} {words}")
    };
    let has_period =
        matches!(view.relation(key.index), Some(Relation::Index(index)) if index.temporal_key().is_some());
    let key_names = |table: &TableInfo, columns: &[usize]| match columns.split_last().filter(|_| has_period) {
        Some((period, others)) => format!("{}, PERIOD {}", names(table, others), names(table, &[*period])),
        None => names(table, columns),
    };
    let parent = view.table(key.parent);
    let parent = parent.map(|p| format!("{}({})", shown_table(cx, p), key_names(p, &key.parent_columns)));
    format!(
        "FOREIGN KEY ({}) REFERENCES {}{}{}{}{}{}{}",
        key_names(table, &key.columns),
        parent.unwrap_or_default(),
        if key.full { " MATCH FULL" } else { "" },
        action("UPDATE", key.on_update),
        action("DELETE", key.on_delete),
        match &key.set_on_delete[..] {
            [] => String::new(),
            set => format!(" ({})", names(table, set)),
        },
        shown_timing(key.timing),
        shown_validity(view, key.oid, key.valid),
    )
}

fn shown_timing(timing: ConstraintTiming) -> &'static str {
    match timing {
        ConstraintTiming::Fixed => "",
        ConstraintTiming::Immediate => " DEFERRABLE",
        ConstraintTiming::Deferred => " DEFERRABLE INITIALLY DEFERRED",
    }
}

/// Implements `pg_get_expr` for the stored expressions, lists of expressions and partition bounds that the catalogs show.
fn of_expression(cx: &EvalCx<'_>, stored: &Datum, relation: u32, pretty: bool) -> SqlResult<Datum> {
    cx.with_visible_catalog(|cx| {
        let (view, stored) = (cx.catalog_snapshot()?, stored.as_str().unwrap_or_default());
        let table = view.table(relation);
        if let Some((table, condition)) = table.zip(parse_policy_condition(relation, stored)) {
            return binder_of(&view)?.deparse_policy(cx, &view, table, &condition, pretty).map(Datum::text);
        }
        let mut shown = Vec::new();
        for text in stored_expr::list_from_stored(stored) {
            let over = match table {
                Some(_) if text == "DEFAULT" || text.starts_with("FOR VALUES ") => {
                    return Ok(Datum::text(text));
                }
                Some(table) => DeparseScope::table(table),
                None if relation == 0 => domain_scope(&view, &text).unwrap_or(DeparseScope::NONE),
                // The default expressions of views, domains and parameters refer to no column, so they need no scope.
                None if relation < FIRST_USER_OID || view.relation(relation).is_some() => DeparseScope::NONE,
                None => return Ok(Datum::Null),
            };
            // Any text can be passed, so one that does not parse is no sign of damage.
            sextant_parser::parse_expression(&text).map_err(|_| {
                SqlError::new(
                    sqlstate::INVALID_PARAMETER_VALUE,
                    "the argument of pg_get_expr is not a stored expression",
                )
            })?;
            shown.push(binder_of(&view)?.deparse_expression(cx, &view, over, &text, pretty)?);
        }
        Ok(Datum::text(shown.join(", ")))
    })
}

/// Returns the deparse scope of a domain that has a CHECK constraint with this text. The scope gives VALUE its type.
fn domain_scope(view: &CatalogSnapshot, text: &str) -> Option<DeparseScope<'static>> {
    let has_it = |domain: &DomainInfo| domain.checks.iter().any(|check| check.condition == text);
    let domains = view.types().filter(|info| info.domain().is_some_and(|domain| has_it(domain)));
    domains.min_by_key(|info| info.oid).map(|info| DeparseScope::Value(info.value_type()))
}

/// Whether row security applies to a table for the current role.
fn is_secured(cx: &EvalCx<'_>, table: u32) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let table = view.table(table);
    Ok(Datum::Bool(table.is_some_and(|table| view.row_security_applies(table, cx.ctx.role()).is_some())))
}

/// Implements `pg_get_viewdef`. A query that can no longer be bound is returned as it is stored.
fn of_view(cx: &EvalCx<'_>, view: u32, style: Style) -> SqlResult<Datum> {
    cx.with_visible_catalog(|cx| {
        let state = cx.catalog_snapshot()?;
        let Some(relation) = state.relation(view) else { return Ok(Datum::Null) };
        let Some(definition) = relation.view_definition() else { return Ok(Datum::Null) };
        let shown = match definition.query() {
            Ok(_) => binder_of(&state)?.deparse_view_query(cx, &state, relation, style)?,
            Err(_) => Some(format!(" {};", definition.text())),
        };
        Ok(shown.map_or(Datum::Null, Datum::text))
    })
}

/// The style of `pg_get_viewdef(view)`.
const PLAIN: Style = Style { pretty: false, wrap: 0 };
/// The style of `pg_get_viewdef(view, true)`.
const PRETTY: Style = Style { pretty: true, wrap: 0 };

fn chosen(pretty: &Datum) -> Style {
    if pretty.is_true() { PRETTY } else { PLAIN }
}

fn wrapped(at: &Datum) -> Style {
    Style { wrap: at.as_i64().and_then(|n| usize::try_from(n).ok()).unwrap_or(0), ..PRETTY }
}

/// Formats an extended statistics object: the full CREATE STATISTICS statement if `whole`, otherwise only its columns and
/// expressions.
fn of_statistics(cx: &EvalCx<'_>, oid: u32, whole: bool) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let Some(of) = view.statistics_object(oid) else {
        return Ok(Datum::Null);
    };
    let column = |n: &i16| quote_if_needed(&of.table.columns[*n as usize - 1].name);
    let mut on: Vec<String> = of.attnums.iter().map(column).collect();
    on.extend(shown_expressions(cx, &view, &of)?);
    let on = on.join(", ");
    if !whole {
        return Ok(Datum::text(on));
    }
    let kinds: Vec<&str> = [('d', "ndistinct"), ('f', "dependencies"), ('m', "mcv")]
        .into_iter()
        .filter(|(kind, _)| of.kind_letters.contains(*kind))
        .map(|(_, name)| name)
        .collect();
    let kinds = if matches!(kinds.len(), 0 | 3) { String::new() } else { format!(" ({})", kinds.join(", ")) };
    let schema = quote_if_needed(view.namespace_name(of.namespace_oid).unwrap_or_default());
    let table = cx.name_resolver.object_name(SqlType::REGCLASS, of.table.oid).unwrap_or_default();
    Ok(Datum::text(format!(
        "CREATE STATISTICS {schema}.{}{kinds} ON {on} FROM {table}",
        quote_if_needed(&of.name)
    )))
}

fn statistics_expressions(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let Some(of) = view.statistics_object(oid(&a[0])).filter(|of| !of.expressions.is_empty()) else {
        return Ok(Datum::Null);
    };
    let (binder, over) = (binder_of(&view)?, DeparseScope::table(&of.table));
    let shown = of
        .expressions
        .iter()
        .map(|text| binder.deparse_expression(cx, &view, over, text, false).map(Datum::text));
    Ok(Datum::array(sextant_values::Array::from_items(SqlType::TEXT, shown.collect::<SqlResult<_>>()?)))
}

fn shown_expressions(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    of: &ExtendedStatistics,
) -> SqlResult<Vec<String>> {
    let over = DeparseScope::table(&of.table);
    of.expressions.iter().map(|text| binder_of(view)?.deparse_index_key(cx, view, over, text, true)).collect()
}

fn relation_named(cx: &EvalCx<'_>, name: &Datum) -> SqlResult<u32> {
    cx.format_context().catalog.object_named(SqlType::REGCLASS, name.as_str().unwrap_or_default())
}

/// Implements `pg_relation_is_updatable`. Returns a bit mask: 4 for UPDATE, 8 for INSERT and 16 for DELETE.
fn updatable_events(cx: &EvalCx<'_>, relation: u32, triggers: bool) -> SqlResult<i32> {
    events_of_columns(cx, (relation, None), triggers, &[])
}

/// Like [`updatable_events`], where INSERT and UPDATE must be possible on one of `columns`. `above` holds the views that lead here.
fn events_of_columns(
    cx: &EvalCx<'_>,
    (relation, columns): (u32, Option<&[usize]>),
    triggers: bool,
    above: &[u32],
) -> SqlResult<i32> {
    sextant_resources::check_stack_for_call()?;
    let bit = |event: TriggerEventSet| match event {
        TriggerEventSet::UPDATE => 4,
        TriggerEventSet::INSERT => 8,
        _ => 16,
    };
    let view = cx.catalog_snapshot()?;
    let mut changes = match view.relation(relation) {
        Some(Relation::Table(table)) if table.is_foreign => {
            let foreign = sextant_expr::foreign::ForeignRelation::new(&view, table.clone(), cx.ctx.role())?;
            let has_handler = view.wrapper_of(&foreign.server).is_some_and(|wrapper| wrapper.has_handler());
            if has_handler && foreign.check_allowed("updatable", "changes").is_ok() { 4 | 8 | 16 } else { 0 }
        }
        Some(Relation::Table(table)) if table.materialized.is_none() && !table.is_system() => 4 | 8 | 16,
        Some(Relation::View(of)) if !above.contains(&relation) => {
            match binder_of(&view)?.updatable_columns(cx, &view, of)? {
                Some((base, shown)) => {
                    let meant =
                        shown.iter().enumerate().filter(|(n, _)| columns.is_none_or(|all| all.contains(n)));
                    let below: Vec<usize> = meant.filter_map(|(_, column)| *column).collect();
                    let own = if below.is_empty() { 16 } else { 4 | 8 | 16 };
                    own & events_of_columns(
                        cx,
                        (base, Some(&below)),
                        triggers,
                        &[above, &[relation]].concat(),
                    )?
                }
                None => 0,
            }
        }
        _ => 0,
    };
    let rules = view.rules_on(relation).iter().filter_map(|rule| rule.rule());
    for rule in rules.filter(|rule| rule.instead && rule.condition.is_none()) {
        changes |= bit(rule.event);
    }
    if triggers {
        for trigger in view.triggers_on(relation).iter().filter(|one| one.time == TriggerFiringTime::Instead)
        {
            let all = [TriggerEventSet::INSERT, TriggerEventSet::UPDATE, TriggerEventSet::DELETE];
            all.iter()
                .filter(|event| trigger.events.contains(**event))
                .for_each(|event| changes |= bit(*event));
        }
    }
    Ok(changes)
}

/// Implements `pg_column_is_updatable`. A view's column is updatable if the view is automatically updatable or rules make it so.
fn column_is_updatable(cx: &EvalCx<'_>, relation: u32, column: i64, triggers: bool) -> SqlResult<Datum> {
    const NEEDED: i32 = 4 | 16;
    if column <= 0 {
        return Ok(Datum::Bool(false));
    }
    let events = events_of_columns(cx, (relation, Some(&[column as usize - 1])), triggers, &[])?;
    Ok(Datum::Bool(events & NEEDED == NEEDED))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "row_security_active", [OID] -> BOOL, |cx, a| is_secured(cx, oid(&a[0]))),
    function!(stable "row_security_active", [TEXT] -> BOOL, |cx, a| {
        is_secured(cx, relation_named(cx, &a[0])?)
    }),
    function!(stable "pg_relation_is_updatable", [REGCLASS, BOOL] -> INT4, |cx, a| {
        updatable_events(cx, oid(&a[0]), a[1].is_true()).map(Datum::Int4)
    }),
    function!(stable "pg_column_is_updatable", [REGCLASS, INT2, BOOL] -> BOOL, |cx, a| {
        column_is_updatable(cx, oid(&a[0]), a[1].as_i64().unwrap_or(0), a[2].is_true())
    }),
    definition_function!("pg_get_indexdef", [OID], |cx, a| of_index(cx, oid(&a[0]), 0, false)),
    definition_function!("pg_get_indexdef", [OID, INT4, BOOL], |cx, a| {
        of_index(cx, oid(&a[0]), a[1].as_i64().unwrap_or(0), a[2].is_true())
    }),
    definition_function!("pg_get_viewdef", [OID], |cx, a| of_view(cx, oid(&a[0]), PLAIN)),
    definition_function!("pg_get_viewdef", [OID, BOOL], |cx, a| of_view(cx, oid(&a[0]), chosen(&a[1]))),
    definition_function!("pg_get_viewdef", [OID, INT4], |cx, a| of_view(cx, oid(&a[0]), wrapped(&a[1]))),
    definition_function!("pg_get_viewdef", [TEXT], |cx, a| {
        of_view(cx, relation_named(cx, &a[0])?, PLAIN)
    }),
    definition_function!("pg_get_viewdef", [TEXT, BOOL], |cx, a| {
        of_view(cx, relation_named(cx, &a[0])?, chosen(&a[1]))
    }),
    definition_function!("pg_get_constraintdef", [OID], |cx, a| of_constraint(cx, oid(&a[0]), false)),
    definition_function!("pg_get_constraintdef", [OID, BOOL], |cx, a| {
        of_constraint(cx, oid(&a[0]), a[1].is_true())
    }),
    definition_function!("pg_get_statisticsobjdef", [OID], |cx, a| of_statistics(cx, oid(&a[0]), true)),
    definition_function!("pg_get_statisticsobjdef_columns", [OID], |cx, a| of_statistics(
        cx,
        oid(&a[0]),
        false
    )),
    function!(stable "pg_get_statisticsobjdef_expressions", [OID] -> TEXT_ARRAY, statistics_expressions),
    definition_function!("pg_get_expr", [TEXT, OID], |cx, a| { of_expression(cx, &a[0], oid(&a[1]), false) }),
    definition_function!("pg_get_expr", [TEXT, OID, BOOL], |cx, a| {
        of_expression(cx, &a[0], oid(&a[1]), a[2].is_true())
    }),
];
