//! Finds the partitions that a key can be in, and names a foreign key for a referenced partition.

use std::cmp::Ordering;
use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, PartitionBound, PartitionEntry, Partitions, Strategy, TableInfo, compare_to_range_bound,
    identifiers,
};
use sextant_values::{Datum, compare};

use super::ForeignKeyLink;

/// The known values of a row, each with its column.
type KnownValues<'a> = [(usize, &'a Datum)];

impl ForeignKeyLink {
    /// Returns the partitions that lead to the referenced row with this key, each after its parent. A row in a partition that is
    /// being detached cannot be referenced.
    pub fn referenced_partitions(&self, view: &CatalogSnapshot, key: &[Datum]) -> Vec<Arc<TableInfo>> {
        let Some(key) = self.key_in_referenced_types(key) else { return Vec::new() };
        let known: Vec<_> = self.foreign_key.parent_columns.iter().copied().zip(&key).collect();
        let mut found = Vec::new();
        if let Some(root) = current_partitions(view, &self.referenced_table) {
            collect(&root, &known, &|oid| !view.is_detach_pending(oid), &mut found);
        }
        found
    }

    /// Returns the partitions that may hold rows that reference this key, each after its parent.
    pub fn referencing_partitions(&self, view: &CatalogSnapshot, key: &[Datum]) -> Vec<Arc<TableInfo>> {
        let Some(values) = self.search_values(key) else { return Vec::new() };
        let all = self.foreign_key.columns.iter().copied().zip(&values).zip(self.column_pairs());
        // A referencing period overlaps the key's period, and need not equal it.
        let all = all.take(values.len() - usize::from(self.has_period()));
        let known: Vec<_> = all.filter(|(_, pair)| pair.has_own_equality()).map(|(known, _)| known).collect();
        let mut found = Vec::new();
        if let Some(root) = current_partitions(view, &self.referencing_table) {
            collect(&root, &known, &|_| true, &mut found);
        }
        found
    }

    /// Returns the constraint's name for errors about the referenced table. PostgreSQL creates a constraint with the next default
    /// name for each referenced partition: in the order of their bounds at first, and later as partitions are added.
    pub fn name_on_referenced_side(&self, view: &CatalogSnapshot) -> String {
        let (key, table) = (&self.foreign_key, &self.referencing_table);
        let root = self.to_root.as_ref().and_then(|root| current_partitions(view, &root.referenced_table));
        let Some(root) = root else { return key.name.clone() };
        let mut partitions = Vec::new();
        collect_in_bound_order(&root, &mut partitions);
        partitions.sort_by_key(|oid| key.oid.max(*oid));
        let position = partitions.iter().position(|oid| *oid == self.referenced_table.oid);
        let columns: Vec<&str> = key.columns.iter().map(|n| table.columns[*n].name.as_str()).collect();
        let columns = columns.join("_");
        let mut names = identifiers::default_name_candidates(&table.name, &columns, "fkey")
            .filter(|name| !table.has_constraint(name));
        position.and_then(|n| names.nth(n)).unwrap_or_else(|| key.name.clone())
    }
}

fn current_partitions(view: &CatalogSnapshot, table: &TableInfo) -> Option<Arc<Partitions>> {
    view.partitions_with_pending(view.table(table.oid)?)
}

fn collect(
    level: &Partitions,
    known: &KnownValues<'_>,
    counts: &dyn Fn(u32) -> bool,
    found: &mut Vec<Arc<TableInfo>>,
) {
    for part in candidates(level, known).into_iter().filter(|part| counts(part.table.oid)) {
        found.push(part.table.clone());
        if let Some(below) = &part.subpartitions {
            let known: Vec<_> =
                known.iter().filter_map(|(n, value)| Some((part.column_map[*n]?, *value))).collect();
            collect(below, &known, counts, found);
        }
    }
}

/// Returns the direct partitions that may hold a row with the known values.
fn candidates<'p>(level: &'p Partitions, known: &KnownValues<'_>) -> Vec<&'p PartitionEntry> {
    let (keys, all) = (&level.partitioning.keys, &level.children);
    let leading = keys.iter().map_while(|key| known.iter().find(|(n, _)| key.column() == Some(*n)));
    let prefix: Vec<Datum> = leading.map(|(_, value)| Datum::clone(value)).collect();
    if level.can_prune() && prefix.len() == keys.len() {
        return level.partition_for_key(&prefix).into_iter().collect();
    }
    if !level.can_prune() || level.partitioning.strategy != Strategy::Range {
        return all.iter().collect();
    }
    let first = all.partition_point(|part| match &part.bound {
        PartitionBound::Range(_, to) => compare_to_range_bound(&prefix, to, keys).is_gt(),
        _ => false,
    });
    let ranges = all[first..].iter().take_while(|part| match &part.bound {
        PartitionBound::Range(from, _) => compare_to_range_bound(&prefix, from, keys).is_ge(),
        _ => false,
    });
    ranges.chain(all.last().filter(|part| part.bound == PartitionBound::Default)).collect()
}

fn collect_in_bound_order(level: &Partitions, found: &mut Vec<u32>) {
    let order = |a: &&Datum, b: &&Datum| {
        let by_value = level.partitioning.keys.first().and_then(|key| compare(a, b, key.ty));
        by_value.unwrap_or_else(|| a.is_null().cmp(&b.is_null()))
    };
    let is_unbounded =
        |part: &PartitionEntry| matches!(part.bound, PartitionBound::Default | PartitionBound::Unreadable(_));
    let mut parts: Vec<&PartitionEntry> = level.children.iter().collect();
    parts.sort_by(|a, b| match (&a.bound, &b.bound) {
        (PartitionBound::In(a), PartitionBound::In(b)) => {
            let least = a.iter().min_by(order).zip(b.iter().min_by(order));
            least.map_or(Ordering::Equal, |(a, b)| order(&a, &b))
        }
        (PartitionBound::Hash { modulus, remainder }, PartitionBound::Hash { modulus: m, remainder: r }) => {
            (modulus, remainder).cmp(&(m, r))
        }
        _ => is_unbounded(a).cmp(&is_unbounded(b)),
    });
    for part in parts {
        found.push(part.table.oid);
        part.subpartitions.iter().for_each(|below| collect_in_bound_order(below, found));
    }
}
