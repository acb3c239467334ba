//! The errors for foreign key violations.

use sextant_catalog::{CatalogSnapshot, TableInfo};
use sextant_query::bind::ForeignKeyLink;
use sextant_values::{Datum, FormatContext, PostgresVersion, SqlError, sqlstate, to_text};

const RESTRICT_VIOLATION: &str = "23001";

/// Formats a key as `(a, b)=(1, 2)`.
fn shown(table: &TableInfo, columns: &[usize], key: &[Datum]) -> String {
    let names: Vec<&str> = columns.iter().map(|n| table.columns[*n].name.as_str()).collect();
    let plain = FormatContext::default();
    let text = |(value, n): (&Datum, &usize)| to_text(value, table.columns[*n].ty, &plain);
    let values: Vec<String> = key.iter().zip(columns).map(text).collect();
    format!("({})=({})", names.join(", "), values.join(", "))
}

fn shown_as_referencing(link: &ForeignKeyLink, key: &[Datum]) -> String {
    shown(
        &link.referencing_table,
        &link.foreign_key.columns,
        link.search_values(key).as_deref().unwrap_or(key),
    )
}

pub(super) fn refers_to_nothing(link: &ForeignKeyLink) -> SqlError {
    let (table, name) = (&link.referencing_table.name, &link.foreign_key.name);
    let message = format!("insert or update on table \"{table}\" violates foreign key constraint \"{name}\"");
    violation(link, name.clone(), message)
}

pub(super) fn not_there(link: &ForeignKeyLink, key: &[Datum]) -> SqlError {
    let key = shown_as_referencing(link, key);
    let parent = &link.referenced_table.name;
    refers_to_nothing(link)
        .detail(format!("Key is not present in table \"{parent}\"."))
        .row_detail(link.referencing_table.oid, format!("Key {key} is not present in table \"{parent}\"."))
}

pub(super) fn still_needed(link: &ForeignKeyLink, key: &[Datum], view: &CatalogSnapshot) -> SqlError {
    let (parent, child) = (&link.referenced_table.name, &link.referencing_table.name);
    let name = link.name_on_referenced_side(view);
    let message = format!(
        "update or delete on table \"{parent}\" violates foreign key constraint \"{name}\" on table \"{child}\""
    );
    let key = shown(&link.referenced_table, &link.foreign_key.parent_columns, key);
    with_referenced_key(violation(link, name, message), link, &key)
}

/// Like [`still_needed`], for the action RESTRICT, which has an error of its own from version 18 on.
pub(super) fn restricted(link: &ForeignKeyLink, key: &[Datum], view: &CatalogSnapshot) -> SqlError {
    if !view.follows(PostgresVersion::V18) {
        return still_needed(link, key, view);
    }
    let (parent, child) = (&link.referenced_table.name, &link.referencing_table.name);
    let name = link.name_on_referenced_side(view);
    let message = format!(
        "update or delete on table \"{parent}\" violates RESTRICT setting of foreign key constraint \"{name}\" on table \"{child}\""
    );
    let key = shown(&link.referenced_table, &link.foreign_key.parent_columns, key);
    of_constraint(SqlError::new(RESTRICT_VIOLATION, message), link, name)
        .detail(format!("Key is referenced from table \"{child}\"."))
        .row_detail(link.referenced_table.oid, format!("Key {key} is referenced from table \"{child}\"."))
}

pub(super) fn partition_still_needed(
    link: &ForeignKeyLink,
    key: &[Datum],
    view: &CatalogSnapshot,
) -> SqlError {
    let (partition, name) = (&link.referenced_table.name, link.name_on_referenced_side(view));
    let message = format!("removing partition \"{partition}\" violates foreign key constraint \"{name}\"");
    with_referenced_key(violation(link, name, message), link, &shown_as_referencing(link, key))
}

fn with_referenced_key(error: SqlError, link: &ForeignKeyLink, key: &str) -> SqlError {
    let child = &link.referencing_table.name;
    error.detail(format!("Key is still referenced from table \"{child}\".")).row_detail(
        link.referenced_table.oid,
        format!("Key {key} is still referenced from table \"{child}\"."),
    )
}

fn violation(link: &ForeignKeyLink, constraint: String, message: String) -> SqlError {
    of_constraint(SqlError::new(sqlstate::FOREIGN_KEY_VIOLATION, message), link, constraint)
}

fn of_constraint(error: SqlError, link: &ForeignKeyLink, constraint: String) -> SqlError {
    error
        .schema(link.referencing_table.schema.clone())
        .table(link.referencing_table.name.clone())
        .constraint(constraint)
}
