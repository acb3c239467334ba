//! The columns of every kind of relation, as `pg_attribute` lists them.

use sextant_catalog::{CatalogSnapshot, ColumnInfo, IndexInfo, Relation, TableInfo, TypeKind, stored_expr};
use sextant_session::parse::implied_column_name;
use sextant_values::{SqlResult, SqlType};

/// The system columns, in the order of their numbers from -1 downwards.
pub const SYSTEM_COLUMNS: [&str; 6] = ["ctid", "xmin", "cmin", "xmax", "cmax", "tableoid"];

const SEQUENCE_COLUMNS: [(&str, SqlType); 3] =
    [("last_value", SqlType::INT8), ("log_cnt", SqlType::INT8), ("is_called", SqlType::BOOL)];

/// Returns the columns of an index or sequence, which the catalog does not store. Other relations have no such columns.
pub fn derived_columns(view: &CatalogSnapshot, relation: &Relation) -> Vec<(String, SqlType)> {
    match relation {
        Relation::Index(index) => {
            view.table(index.table).map_or_else(Vec::new, |table| index_columns(view, table, index))
        }
        Relation::Sequence(_) => SEQUENCE_COLUMNS.map(|(name, ty)| (name.to_owned(), ty)).to_vec(),
        Relation::Table(_) | Relation::View(_) => Vec::new(),
    }
}

/// Returns the domain of the table column that the zero-based column `n` of an index holds, if it has one.
pub fn index_column_domain(view: &CatalogSnapshot, relation: &Relation, n: usize) -> Option<u32> {
    let Relation::Index(index) = relation else { return None };
    let keys = index.columns_in_declared_order().into_iter().map(|key| key.column());
    let position = keys.chain(index.include.iter().copied().map(Some)).nth(n)??;
    let column = view.table(index.table)?.columns.get(position)?;
    column.domain().and(column.declared_type_oid())
}

/// Returns the column names of a relation or composite type in the order of their numbers, with `None` for a dropped
/// column. Returns `None` if the OID belongs to neither.
pub(crate) fn column_names(view: &CatalogSnapshot, oid: u32) -> SqlResult<Option<Vec<Option<String>>>> {
    if let Some(columns) = view.query_layer()?.relation_columns_in(view.postgres_version(), oid) {
        return Ok(Some(columns.iter().map(|(name, _)| Some((*name).to_owned())).collect()));
    }
    let names = |columns: &[ColumnInfo]| -> Vec<Option<String>> {
        columns.iter().map(|column| (!column.dropped).then(|| column.name.clone())).collect()
    };
    Ok(match (view.relation(oid), view.type_info(oid).map(|info| &info.kind)) {
        (Some(relation @ (Relation::Index(_) | Relation::Sequence(_))), _) => {
            Some(derived_columns(view, relation).into_iter().map(|(name, _)| Some(name)).collect())
        }
        (Some(relation), _) => Some(names(relation.columns())),
        (None, Some(TypeKind::Composite(fields))) => Some(names(fields)),
        (None, _) => None,
    })
}

/// Whether a relation has system columns, as tables and sequences do.
pub(crate) fn has_system_columns(view: &CatalogSnapshot, oid: u32) -> bool {
    match view.relation(oid) {
        Some(Relation::Table(_) | Relation::Sequence(_)) => true,
        Some(Relation::Index(_)) => false,
        _ => oid < sextant_catalog::query_layer::FIRST_SYSTEM_VIEW_OID,
    }
}

/// Returns the name of the function or type that a stored expression refers to by OID.
fn stored_object_name<'v>(view: &'v CatalogSnapshot, stored: &str) -> Option<&'v str> {
    let oid = stored.parse().ok()?;
    view.routine(oid).map(|routine| routine.name.as_str()).or_else(|| Some(&view.type_info(oid)?.name))
}

/// Returns the names and types of an index's columns. Expressions are named as they would be in a select list.
fn index_columns(view: &CatalogSnapshot, table: &TableInfo, index: &IndexInfo) -> Vec<(String, SqlType)> {
    let mut columns: Vec<(String, SqlType)> = Vec::new();
    for part in index.columns_in_declared_order() {
        let name = match part.expression() {
            Some(formula) => stored_expr::parse_stored_expression(formula.text())
                .ok()
                .and_then(|tree| implied_column_name(&tree))
                .map(|name| stored_object_name(view, &name).map_or(name.clone(), str::to_owned)),
            None => part.column().map(|n| table.columns[n].name.clone()),
        };
        let name = name.unwrap_or_else(|| "expr".to_owned());
        let numbered = (1..).map(|n| format!("{name}{n}"));
        let mut names = std::iter::once(name.clone()).chain(numbered);
        let free = names.find(|name| columns.iter().all(|(other, _)| other != name));
        columns.push((free.unwrap_or(name), part.ty));
    }
    columns.extend(index.include.iter().map(|n| (table.columns[*n].name.clone(), table.columns[*n].ty)));
    columns
}
