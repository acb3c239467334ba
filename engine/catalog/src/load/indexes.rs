//! Loads the indexes of all tables from the system tables.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_values::key::KeyOrder;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Loader;
use super::constraints::timing;
use crate::broken::DefinitionId;
use crate::long_names::ShortNames;
use crate::model::{CatalogSnapshot, ColumnInfo, ConstraintTiming};
use crate::objects::access_method::{AccessMethod, IndexEntryKind};
use crate::objects::exclusion::Exclusion;
use crate::objects::index::{IndexColumn, IndexInfo, KeySource};
use crate::objects::{collation, index, index_method};
use crate::stored_expr::from_stored;
use crate::system_tables::SystemRow;
use crate::{IndexClauses, IndexExpr, object_tables, system_tables};

/// Returns the indexes by table OID.
pub(super) fn indexes(
    loader: &Loader<'_>,
    columns: &HashMap<u32, Vec<ColumnInfo>>,
    view: &Arc<CatalogSnapshot>,
    names: &ShortNames,
) -> SqlResult<HashMap<u32, Vec<Arc<IndexInfo>>>> {
    let name_of = |class: &SystemRow<'_>| names.short(class.oid("relnamespace"), class.text("relname"));
    let classes: HashMap<u32, SystemRow<'_>> =
        loader.rows(&system_tables::PG_CLASS).map(|row| (row.oid("oid"), row)).collect();
    let constraints: HashMap<u32, ConstraintTiming> = loader
        .rows(&system_tables::PG_CONSTRAINT)
        .filter(|row| row.text("contype") != "f")
        .map(|row| (row.oid("conindid"), timing(&row)))
        .collect();
    let exclusions: HashMap<u32, String> = loader
        .rows(&system_tables::PG_CONSTRAINT)
        .filter(|row| row.text("contype") == "x")
        .map(|row| (row.oid("conindid"), row.text("conbin")))
        .collect();
    let mut by_table: HashMap<u32, Vec<Arc<IndexInfo>>> = HashMap::new();
    let mut stored_collations: HashMap<u32, _> = loader
        .rows(&object_tables::INDEX_COLLATIONS)
        .map(|row| (row.oid("indexrelid"), collation::index_collations_from_row(&row)))
        .collect();
    for row in loader.rows(&system_tables::PG_INDEX) {
        let (oid, table) = (row.oid("indexrelid"), row.oid("indrelid"));
        if !classes.contains_key(&table) {
            // Skip an index without a table. Earlier builds could leave one of two concurrently created
            // indexes behind when the table was dropped.
            continue;
        }
        let damaged = || {
            SqlError::corrupt(format!("index {oid} of table {table} does not match the table's definition"))
        };
        let class = classes.get(&oid).ok_or_else(damaged)?;
        let of_table = columns.get(&table).ok_or_else(damaged)?;
        let of = classes.get(&table).map(name_of).ok_or_else(damaged)?;
        let definition = DefinitionId::Index(oid);
        let bind = |text: &str| loader.bind_index_expr(definition, text, (&of, of_table), view);
        let options = row.numbers("indoption");
        let parts = key_columns((&row.numbers("indkey"), &options), &row.text("indexprs"), of_table, &bind);
        let mut parts = parts.ok_or_else(damaged)?;
        let (version, collations) = stored_collations.remove(&oid).unwrap_or_default();
        for (part, own) in parts.iter_mut().zip(collations) {
            if let Some(collation) = own.and_then(|own| loader.attempt(definition, view.collation(own))) {
                part.ty = part.ty.with_collation(collation);
                part.recollated = true;
            }
        }
        let predicate = row.get("indpred").as_str().map(bind);
        let inputs = index::inputs(&parts, predicate.as_deref());
        if let Some(n) = inputs.iter().find(|n| loader.has_failed(DefinitionId::Column(table, **n))) {
            let cause = format!("its column \"{}\" cannot be loaded", of_table[*n].name);
            loader.fail(definition, SqlError::new(sqlstate::DATA_CORRUPTED, cause));
        }
        let unique = row.flag("indisunique");
        let nulls_equal = row.flag("indnullsnotdistinct");
        let method = AccessMethod::from_oid(class.oid("relam"));
        let entries = index_method::read_options(method, &options, &mut parts);
        let exclusion = exclusions.get(&oid).map(|text| Exclusion::from_json(text, &parts, view));
        let exclusion = exclusion.and_then(|read| loader.attempt(definition, read)).map(Arc::new);
        // Neither queries nor vacuum touch the entries of an index whose keys cannot be computed.
        let entries = if loader.has_failed(definition) { IndexEntryKind::None } else { entries };
        let clauses = || IndexClauses::from_stored(super::options(class), &parts);
        let configured =
            entries.has_method().then(|| index_method::configure(method, &parts, &clauses())).flatten();
        let kind = (entries, configured, unique, nulls_equal);
        let index = IndexInfo {
            oid,
            namespace: class.oid("relnamespace"),
            name: name_of(class),
            table,
            method,
            entries,
            unique,
            nulls_equal,
            primary: row.flag("indisprimary"),
            constraint: constraints.contains_key(&oid),
            exclusion,
            timing: constraints.get(&oid).copied().unwrap_or_default(),
            clustered: row.flag("indisclustered"),
            valid: row.flag("indisvalid"),
            ready: row.flag("indisready"),
            store: index::store(oid, loader.roots[&oid], kind, &parts, predicate.as_ref(), of_table),
            inputs,
            include: included(&row, of_table),
            columns: parts,
            predicate,
            version,
        };
        by_table.entry(table).or_default().push(Arc::new(index));
    }
    Ok(by_table)
}

/// Returns the INCLUDE columns of an index.
fn included(row: &SystemRow<'_>, columns: &[ColumnInfo]) -> Vec<usize> {
    let own = usize::try_from(row.number("indnkeyatts")).unwrap_or_default();
    let others = row.numbers("indkey").into_iter().skip(own);
    others.filter_map(|n| usize::try_from(n - 1).ok()).filter(|n| *n < columns.len()).collect()
}

impl Loader<'_> {
    /// Binds a stored expression against a table's columns. On failure, records the definition as broken and returns a
    /// placeholder.
    pub(super) fn bind_index_expr(
        &self,
        definition: DefinitionId,
        stored: &str,
        (table, columns): (&str, &[ColumnInfo]),
        view: &Arc<CatalogSnapshot>,
    ) -> Arc<IndexExpr> {
        let text = from_stored(stored);
        Arc::new(IndexExpr::from_text(&text, table, columns, view).unwrap_or_else(|cause| {
            self.fail(definition, cause.clone());
            IndexExpr::broken_placeholder(&text, columns, cause)
        }))
    }
}

/// Returns one key column per entry of `options`. Attribute number 0 stands for the next expression in `texts`. Returns `None` if
/// the numbers do not match the table.
pub(super) fn key_columns(
    (attributes, options): (&[i16], &[i16]),
    texts: &str,
    columns: &[ColumnInfo],
    bind: &dyn Fn(&str) -> Arc<IndexExpr>,
) -> Option<Vec<IndexColumn>> {
    let texts: Vec<String> = serde_json::from_str(texts).unwrap_or_default();
    let mut texts = texts.iter();
    let mut parts = Vec::new();
    for (attnum, option) in attributes.iter().zip(options) {
        let order = KeyOrder { descending: option & 1 != 0, nulls_first: option & 2 != 0 };
        if *attnum == 0 {
            let formula = bind(texts.next()?);
            let (ty, source) = (formula.ty(), KeySource::Expr(formula));
            parts.push(IndexColumn { source, ty, order, class: None, recollated: false });
            continue;
        }
        let column = usize::try_from(*attnum - 1).ok().filter(|n| *n < columns.len())?;
        parts.push(IndexColumn::from_table_column(columns, column, order));
    }
    Some(parts)
}
