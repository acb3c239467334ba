//! Chooses names for output columns that have no alias, like PostgreSQL's `FigureColname`.

use sextant_catalog::CatalogSnapshot;
use sextant_parser::ast::{Expr, ExprKind, Literal, Query, QueryBody, SqlValueFunction};

/// Returns the name of an output column that has no alias.
pub fn output_name(catalog: &CatalogSnapshot, expr: &Expr) -> String {
    bound_column_name(catalog, expr).unwrap_or_else(|| UNNAMED.to_owned())
}

/// Like [`implied_column_name`], but also for stored text, which names routines and types by OID.
pub fn bound_column_name(catalog: &CatalogSnapshot, expr: &Expr) -> Option<String> {
    let name = implied_column_name(expr)?;
    let oid =
        name.parse().ok().filter(|_| !matches!(expr.kind, ExprKind::Column(_) | ExprKind::Field { .. }));
    let of_routine = oid.and_then(|oid| catalog.routine(oid)).map(|routine| routine.name.clone());
    let of_type = || oid.and_then(|oid| catalog.type_info(oid)).map(|info| info.name.clone());
    Some(of_routine.or_else(of_type).unwrap_or(name))
}

/// Returns the column name that an expression implies, if any.
pub fn implied_column_name(expr: &Expr) -> Option<String> {
    figure(expr).map(|(name, _)| name)
}

const UNNAMED: &str = "?column?";

/// Returns the name that an expression implies, and whether the name is strong. An enclosing cast or CASE keeps a strong name, but
/// replaces a weak one, such as a type name, with its own.
fn figure(expr: &Expr) -> Option<(String, bool)> {
    let good = |name: &str| Some((name.to_owned(), true));
    let weak = |name: &str| Some((name.to_owned(), false));
    match &expr.kind {
        ExprKind::Column(names) => names.last().and_then(|name| good(name)),
        ExprKind::Field { field, .. } => good(field),
        ExprKind::Subscript { arg, .. } | ExprKind::Collate { arg, .. } => figure(arg),
        ExprKind::Call(call) if call.name.name() == "xml_is_document" && call.spelled.is_some() => None,
        ExprKind::Call(call) => good(call.name.name()),
        ExprKind::Cast { arg, .. } if let ExprKind::Star(names) = &arg.kind => {
            names.last().and_then(|name| good(name))
        }
        ExprKind::Cast { arg, ty } => match figure(arg) {
            Some((name, true)) => Some((name, true)),
            _ => weak(ty.name.name()),
        },
        ExprKind::Case { otherwise, .. } => match otherwise.as_deref().and_then(figure) {
            Some((name, true)) => Some((name, true)),
            _ => weak("case"),
        },
        ExprKind::Literal(Literal::Bool(_)) => weak("bool"),
        ExprKind::Json(call) => call.function.name().and_then(good),
        ExprKind::Xml(function) => good(function.name()),
        ExprKind::Exists(_) => good("exists"),
        ExprKind::Array(_) | ExprKind::ArrayQuery(_) => good("array"),
        ExprKind::Row { .. } => good("row"),
        ExprKind::Coalesce(_) => good("coalesce"),
        ExprKind::NullIf(..) => good("nullif"),
        ExprKind::Greatest(_) => good("greatest"),
        ExprKind::Least(_) => good("least"),
        ExprKind::Grouping(_) => good("grouping"),
        ExprKind::Keyword(value) => good(keyword(*value)),
        ExprKind::Subquery(query) => first_column(query).map(|name| (name, true)),
        _ => None,
    }
}

/// Returns the name of a query's first column, or `None` if that column is `*`.
fn first_column(query: &Query) -> Option<String> {
    match &query.body {
        QueryBody::Select(select) => {
            let target = select.targets.first()?;
            match &target.value.kind {
                ExprKind::Star(_) => None,
                _ => Some(
                    target
                        .alias
                        .clone()
                        .or_else(|| implied_column_name(&target.value))
                        .unwrap_or_else(|| UNNAMED.to_owned()),
                ),
            }
        }
        QueryBody::Values(_) => Some("column1".to_owned()),
        QueryBody::SetOperations { first, .. } => first_column(first),
    }
}

fn keyword(value: SqlValueFunction) -> &'static str {
    match value {
        SqlValueFunction::CurrentDate => "current_date",
        SqlValueFunction::CurrentTime(_) => "current_time",
        SqlValueFunction::CurrentTimestamp(_) => "current_timestamp",
        SqlValueFunction::LocalTime(_) => "localtime",
        SqlValueFunction::LocalTimestamp(_) => "localtimestamp",
        SqlValueFunction::CurrentRole => "current_role",
        SqlValueFunction::CurrentUser => "current_user",
        SqlValueFunction::SessionUser => "session_user",
        SqlValueFunction::User => "user",
        SqlValueFunction::CurrentCatalog => "current_catalog",
        SqlValueFunction::CurrentSchema => "current_schema",
    }
}

#[cfg(test)]
mod tests {
    use super::output_name;

    #[test]
    fn columns_are_named_as_postgresql_names_them() {
        for (text, name) in [
            ("a.b", "b"),
            ("1", "?column?"),
            ("1 + a", "?column?"),
            ("1::int", "int4"),
            ("a::int", "a"),
            ("date '2026-01-01'", "date"),
            ("true", "bool"),
            ("f(x)", "f"),
            ("substring(x from 1)", "substring"),
            ("trim(x)", "btrim"),
            ("ceil(x)::int", "ceil"),
            ("case when a then 1 end", "case"),
            ("case when a then 1 else b end", "b"),
            ("(select b)", "b"),
            ("(select 1)::int", "?column?"),
            ("(values (1))", "column1"),
            ("coalesce(a, b)", "coalesce"),
            ("current_timestamp", "current_timestamp"),
            ("user", "user"),
            ("not exists (select 1)", "?column?"),
        ] {
            assert_eq!(
                output_name(
                    &sextant_catalog::CatalogSnapshot::default(),
                    &sextant_parser::parse_expression(text).unwrap()
                ),
                name,
                "{text}"
            );
        }
    }
}
