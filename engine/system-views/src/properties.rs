//! Shows the stored properties of relations and columns, and the storage parameters, in `pg_class` and `pg_attribute`.

use sextant_catalog::{CatalogSnapshot, FIRST_USER_OID, Property, Relation};
use sextant_functions::shown_default;
use sextant_values::{Array, Datum, SqlType};

use super::{SystemRelation, char, put};

/// Returns an array of `name=value` entries, or NULL if there are none.
fn options<'a>(entries: impl IntoIterator<Item = &'a String>) -> Datum {
    let entries: Vec<Datum> = entries.into_iter().map(|entry| Datum::text(entry.as_str())).collect();
    if entries.is_empty() { Datum::Null } else { Datum::array(Array::from_items(SqlType::TEXT, entries)) }
}

/// Completes the `pg_class` row of the relation `oid`.
pub(super) fn complete_class(relation: &SystemRelation, row: &mut [Datum], view: &CatalogSnapshot, oid: u32) {
    put(relation, row, "relfilenode", Datum::Oid(view.filenode(oid).unwrap_or(0)));
    // An index has the persistence of its table.
    let mut stored_in = oid;
    match view.relation(oid) {
        Some(Relation::Index(index)) => {
            stored_in = index.table;
            put(relation, row, "reloptions", options(&view.index_definition_clauses(oid).storage_parameters));
            put(relation, row, "relnatts", Datum::Int2((index.columns.len() + index.include.len()) as i16));
        }
        // Omit the `toast.` parameters. PostgreSQL shows them on the TOAST table, and rejects a dump that has
        // them here.
        Some(Relation::Table(table)) => {
            if table.is_foreign {
                put(relation, row, "relfilenode", Datum::Oid(0));
            }
            put(
                relation,
                row,
                "reloptions",
                options(table.options.iter().filter(|option| !option.starts_with("toast."))),
            );
        }
        _ => {}
    }
    if let Some(letter) = view.property(stored_in, 0, Property::Persistence) {
        put(relation, row, "relpersistence", char(letter));
    }
    if let Some(letter) =
        view.property(oid, 0, Property::ReplicaIdentity).and_then(|identity| identity.get(..1))
    {
        put(relation, row, "relreplident", char(letter));
    }
}

/// Completes a `pg_attribute` row of a table, view or index.
pub(super) fn complete_attribute(
    relation: &SystemRelation,
    row: &mut [Datum],
    view: &CatalogSnapshot,
    (oid, number): (u32, usize),
) {
    if oid < FIRST_USER_OID {
        return;
    }
    if let Some(column) = view.relation(oid).and_then(|of| of.columns().get(number.checked_sub(1)?)) {
        if column.dropped {
            return;
        }
        put(relation, row, "atthasdef", Datum::Bool(shown_default(column).is_some()));
    }
    if let Some(target) =
        view.property(oid, number, Property::StatisticsTarget).and_then(|target| target.parse().ok())
    {
        put(relation, row, "attstattarget", Datum::Int4(target));
    }
    for (property, name) in [(Property::Storage, "attstorage"), (Property::Compression, "attcompression")] {
        if let Some(letter) = view.property(oid, number, property) {
            put(relation, row, name, char(letter));
        }
    }
    if let Some(foreign) = view.foreign_table(oid)
        && let Some(own) = number.checked_sub(1).and_then(|n| foreign.column_options.get(&n))
    {
        put(relation, row, "attfdwoptions", super::foreign_data::shown_options(own));
    }
    put(relation, row, "attoptions", options(&view.property_list(oid, number, Property::Options)));
}
