//! Loads partition keys, partition bounds and table inheritance.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_values::{SqlError, SqlResult, SqlType, UserTypes};

use super::Loader;
use super::indexes::key_columns;
use super::value_types::ValueTypes;
use crate::broken::DefinitionId;
use crate::long_names::ShortNames;
use crate::model::{CatalogSnapshot, ColumnInfo};
use crate::partition::{PartitionBound, PartitionOf, Partitioning, bound};
use crate::system_tables;
use crate::system_tables::SystemRow;

/// Returns the partitioning scheme of each partitioned table, by OID.
pub(super) fn partitionings(
    loader: &Loader<'_>,
    columns: &HashMap<u32, Vec<ColumnInfo>>,
    view: &Arc<CatalogSnapshot>,
    names: &ShortNames,
) -> SqlResult<HashMap<u32, Arc<Partitioning>>> {
    let mut found = HashMap::new();
    let partitioned =
        loader.rows(&system_tables::PG_CLASS).filter(|class| class.get("relkind").as_str() == Some("p"));
    let classes: HashMap<u32, SystemRow<'_>> = partitioned.map(|class| (class.oid("oid"), class)).collect();
    for row in loader.rows(&system_tables::PG_PARTITIONED_TABLE) {
        let oid = row.oid("partrelid");
        let damaged = || {
            SqlError::corrupt(format!(
                "the partition key of table {oid} does not match the table's definition"
            ))
        };
        let class = classes.get(&oid).ok_or_else(damaged)?;
        let name = names.short(class.oid("relnamespace"), class.text("relname"));
        let attributes = row.numbers("partattrs");
        let plain = vec![0; attributes.len()];
        let of_table = columns.get(&oid).ok_or_else(damaged)?;
        let bind = |text: &str| {
            loader.bind_index_expr(DefinitionId::PartitionKey(oid), text, (&name, of_table), view)
        };
        let keys = key_columns((&attributes, &plain), &row.text("partexprs"), of_table, &bind);
        let by = keys.and_then(|keys| Partitioning::from_stored(&row.text("partstrat"), keys));
        found.insert(oid, Arc::new(by.ok_or_else(damaged)?));
    }
    Ok(found)
}

/// Returns the parent and bound of each partition, by OID.
pub(super) fn partitions(
    loader: &Loader<'_>,
    partitionings: &HashMap<u32, Arc<Partitioning>>,
    value_types: &ValueTypes<'_>,
) -> HashMap<u32, Arc<PartitionOf>> {
    let view = value_types.view;
    let mut found = HashMap::new();
    for row in loader.rows(&system_tables::PG_INHERITS).filter(|row| !row.get("inhbound").is_null()) {
        let (oid, parent, stored) = (row.oid("inhrelid"), row.oid("inhparent"), row.text("inhbound"));
        // A partition whose parent no longer exists is loaded as an ordinary table.
        let Some(by) = partitionings.get(&parent).or_else(|| view.table(parent)?.partitioning.as_ref())
        else {
            continue;
        };
        let types: Vec<SqlType> = by.keys.iter().map(|key| key.ty).collect();
        let user_types = UserTypes::collect_from(types.iter().copied(), value_types);
        let bound = match loader.has_failed(DefinitionId::PartitionKey(parent)) {
            // Without the partition key, the types of the bound's values are unknown.
            true => None,
            false => {
                loader.attempt(DefinitionId::PartitionBound(oid), bound::decode(&stored, &types, &user_types))
            }
        };
        let bound = bound.unwrap_or_else(|| PartitionBound::unreadable(stored));
        found.insert(oid, Arc::new(PartitionOf { parent, types, bound }));
    }
    found
}

/// Returns the parents of each child table, in the order of its INHERITS clause.
pub(super) fn inheritance_parents(loader: &Loader<'_>) -> HashMap<u32, Vec<u32>> {
    let rows = loader.rows(&system_tables::PG_INHERITS).filter(|row| row.get("inhbound").is_null());
    let mut rows: Vec<SystemRow<'_>> = rows.collect();
    rows.sort_by_key(|row| row.number("inhseqno"));
    let mut parents_by_child: HashMap<u32, Vec<u32>> = HashMap::new();
    rows.iter()
        .for_each(|row| parents_by_child.entry(row.oid("inhrelid")).or_default().push(row.oid("inhparent")));
    parents_by_child
}
