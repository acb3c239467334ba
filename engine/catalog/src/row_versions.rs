//! Finds the transaction that wrote a row of a system catalog, for its columns `xmin` and `cmin`.
//!
//! Clients see rows that are computed from the catalog snapshot. Most of them correspond to a row of the stored system
//! table with the same OID, and take its version. Tools compare `xmin` to learn whether a definition has changed.

use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlResult};

use crate::shown_oids::stored_key;
use crate::system_tables::{self, SystemIndex, SystemTable};
use crate::{CatalogSnapshot, FIRST_USER_OID, ObjectId, object_tables, relation};

/// PostgreSQL's ID for a row that is older than every transaction, with the command number 0.
const FROZEN: (u32, u32) = (2, 0);

/// Returns the index by which the stored rows of a catalog are found.
fn index_of(catalog: u32) -> Option<&'static SystemIndex> {
    let tables = system_tables::ALL.into_iter().chain(system_tables::MULTI_DATABASE_TABLES);
    let table: &'static SystemTable = tables.chain(object_tables::ALL).find(|table| table.oid == catalog)?;
    table.indexes.iter().find(|index| index.column_names == ["oid"]).or(table.indexes.first())
}

/// Returns the names of the columns that identify a stored row of a catalog. A catalog without stored rows has none.
#[must_use]
pub fn key_columns(catalog: u32) -> &'static [&'static str] {
    index_of(catalog).map_or(&[], |index| index.column_names)
}

/// Returns the transaction ID and command number that wrote the row of `catalog` whose [`key_columns`] start with `key`.
/// A derived row, such as that of a table's row type, has those of the object that it derives from. A built-in row is frozen.
pub async fn writer(
    view: &CatalogSnapshot,
    (txn, snapshot): (&Transaction, &Snapshot),
    catalog: u32,
    mut key: Vec<Datum>,
) -> SqlResult<(u32, u32)> {
    let Some(Datum::Oid(first)) = key.first_mut() else { return Ok(FROZEN) };
    *first = stored_key((catalog, *first, 0)).1;
    let origin = ObjectId::Type(*first).base_oid();
    let mut places = vec![(catalog, key)];
    if origin >= FIRST_USER_OID && index_of(catalog).is_some() {
        let catalogs = [system_tables::PG_CLASS.oid, system_tables::PG_TYPE.oid];
        places.extend(catalogs.map(|catalog| (catalog, vec![Datum::Oid(origin)])));
    }
    for (catalog, key) in places {
        let Some((table, wanted)) = view.table(catalog).zip(index_of(catalog)) else { continue };
        let Some(index) = table.indexes.iter().find(|index| index.oid == wanted.oid) else { continue };
        let fits = |(value, column): (&Datum, &crate::IndexColumn)| {
            matches!(value, Datum::Oid(_)) == column.ty.is_oid()
        };
        if key.len() > index.columns.len() || !key.iter().zip(&index.columns).all(fits) {
            continue;
        }
        let Some((row, _)) = relation::find_by_key_limited(snapshot, table, index, &key, 1).await?.pop()
        else {
            continue;
        };
        let found = table.store.version_writer(txn, snapshot, row).await?;
        return Ok(found.filter(|(id, _)| id.0 != 0).map_or(FROZEN, |(id, command)| (id.0 as u32, command)));
    }
    Ok(FROZEN)
}
