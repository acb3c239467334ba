//! Binds the foreign keys that a data-modifying statement must enforce: those on the target table and those that reference it, and
//! recursively those of every table that referential actions modify.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{
    ForeignAction, ForeignKeyInfo, IndexInfo, LookupRecorder, Partitions, PlanValidity, TableInfo,
    TriggerEventSet,
};
use sextant_expr::Expr;
use sextant_tables::txn::TableLock;
use sextant_values::cast::cast;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::{Binder, RowConstraints, Triggers};

/// The tables that a statement may reach through foreign keys, by OID. Empty if no foreign keys are involved.
#[derive(Debug, Default)]
pub struct ForeignKeyGraph {
    pub tables: BTreeMap<u32, TableForeignKeys>,
    /// The triggers of the tables in `tables`, of the target table and of its partitions, by table OID.
    pub triggers: BTreeMap<u32, Arc<Triggers>>,
}

/// A table with its incoming and outgoing foreign keys.
#[derive(Debug)]
pub struct TableForeignKeys {
    pub table: Arc<TableInfo>,
    /// The constraints and generated columns to apply to a row that a referential action modifies.
    pub row_constraints: RowConstraints,
    /// The foreign keys that reference this table.
    pub incoming: Vec<Arc<ForeignKeyLink>>,
    /// The foreign keys defined on this table.
    pub outgoing: Vec<Arc<ForeignKeyLink>>,
}

/// A foreign key, with the tables and indexes needed to check it in both directions.
#[derive(Debug)]
pub struct ForeignKeyLink {
    pub foreign_key: Arc<ForeignKeyInfo>,
    pub referencing_table: Arc<TableInfo>,
    /// The table that the key was declared on: `referencing_table`, or a partitioned table above it.
    pub declaring_table: Arc<TableInfo>,
    /// The OID of the constraint on `declaring_table`.
    pub declared_constraint_oid: u32,
    pub referenced_table: Arc<TableInfo>,
    /// The unique index on the referenced columns.
    pub referenced_index: Arc<IndexInfo>,
    /// An index of the referencing table whose leading columns are the foreign key's, if there is one.
    pub referencing_index: Option<Arc<IndexInfo>>,
    /// The DEFAULT of each of the key's columns, for SET DEFAULT.
    pub column_defaults: Vec<Expr>,
    /// Descriptions of an ON DELETE and an ON UPDATE rule of `declaring_table`, if it has them. Referential actions
    /// cannot fire rules.
    rules: [Option<String>; 2],
    /// The partitions of the referenced table, if it is partitioned.
    below: Option<ReferencedPartitions>,
    /// Tracks whether the table definitions in this link are still current in a later catalog snapshot.
    pub validity: PlanValidity,
}

/// The partitions of a referenced table, and one link of the same foreign key for each leaf partition.
#[derive(Debug)]
struct ReferencedPartitions {
    partitions: Arc<Partitions>,
    links: BTreeMap<u32, Arc<ForeignKeyLink>>,
}

impl ForeignKeyLink {
    /// Extracts the key from a referencing row, converted to the types of the referenced columns.
    pub fn key_from_referencing_row(&self, row: &[Datum]) -> SqlResult<Vec<Datum>> {
        let pairs = self.foreign_key.columns.iter().zip(&self.foreign_key.parent_columns);
        pairs
            .map(|(own, other)| {
                as_key(
                    &row[*own],
                    self.referencing_table.columns[*own].ty,
                    self.referenced_table.columns[*other].ty,
                )
            })
            .collect()
    }

    /// Converts a key that was extracted with `old`, an earlier binding of the same foreign key, to the current types of the
    /// referenced columns.
    pub fn retyped_key(&self, old: &ForeignKeyLink, key: &[Datum]) -> SqlResult<Vec<Datum>> {
        let pairs = old.foreign_key.parent_columns.iter().zip(&self.foreign_key.parent_columns).zip(key);
        pairs
            .map(|((was, is), value)| {
                as_key(value, old.referenced_table.columns[*was].ty, self.referenced_table.columns[*is].ty)
            })
            .collect()
    }

    /// Extracts the key from a row of the referenced table.
    pub fn key_from_referenced_row(&self, row: &[Datum]) -> Vec<Datum> {
        self.foreign_key.parent_columns.iter().map(|n| row[*n].clone()).collect()
    }

    /// Returns the link to the table or leaf partition that would hold the referenced row with this key.
    pub fn link_for_key(&self, key: &[Datum]) -> Option<&ForeignKeyLink> {
        let Some(below) = &self.below else { return Some(self) };
        let mut row = vec![Datum::Null; self.referenced_table.columns.len()];
        for (n, value) in self.foreign_key.parent_columns.iter().zip(key) {
            row[*n] = value.clone();
        }
        // If no partition accepts the key, the referenced row cannot exist.
        let leaf = below.partitions.leaf_for_row(&row).ok()?;
        below.links.get(&leaf.oid).map(|link| &**link)
    }

    /// Returns the links to all partitions of the referenced table. A referenced row may be in any partition, because an earlier
    /// release could lose a partition's bound and then misroute rows.
    pub fn partition_links(&self) -> impl Iterator<Item = &ForeignKeyLink> + Send {
        self.below.iter().flat_map(|below| below.links.values()).map(|link| &**link)
    }

    /// Fails with 0A000 if the referential action would skip a rule of the referencing table.
    pub fn refuse_skipped_rule(&self, deletes: bool) -> SqlResult<()> {
        let Some(rule) = &self.rules[usize::from(!deletes)] else { return Ok(()) };
        let (key, table) = (&self.foreign_key.name, &self.declaring_table.name);
        let message = format!("the action of foreign key \"{key}\" would skip {rule} on table \"{table}\"");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .detail("Referential actions do not support rules.")
            .hint("Change the referencing rows first, or replace the rule with a trigger."))
    }

    fn actions(&self) -> [ForeignAction; 2] {
        [self.foreign_key.on_delete, self.foreign_key.on_update]
    }
}

/// Converts a value for comparison with a referenced column of type `to`.
fn as_key(value: &Datum, from: SqlType, to: SqlType) -> SqlResult<Datum> {
    if value.is_null() || are_key_compatible(from, to) {
        return Ok(value.clone());
    }
    cast(value, from, to.without_modifier(), false, &FormatContext::default())
}

/// Whether values of two types compare without conversion, so that an index on one type can be searched with the other.
pub fn are_key_compatible(a: SqlType, b: SqlType) -> bool {
    let integer = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
    let string = |ty: SqlType| ty.is_string() && !ty.is_bpchar_or_citext();
    a.oid == b.oid || (integer(a) && integer(b)) || (string(a) && string(b))
}

/// Finds an index that can look up all rows with given values in `columns`. `orders` defines text equality for each column.
fn index_over(table: &TableInfo, columns: &[usize], orders: &[TextOrder]) -> Option<Arc<IndexInfo>> {
    let leads = |index: &&Arc<IndexInfo>| {
        let leading = index.columns.get(..columns.len());
        let has = |(n, order): (&usize, &TextOrder)| {
            let mut parts = leading.into_iter().flatten();
            parts.any(|part| part.column() == Some(*n) && part.ty.collation.order.has_same_equality(*order))
        };
        index.supports_key_lookup() && index.predicate.is_none() && columns.iter().zip(orders).all(has)
    };
    table.indexes.iter().find(leads).cloned()
}

impl Binder<'_> {
    /// Collects the foreign keys and triggers that a modification of `table` involves, and records the table locks that they need.
    pub fn foreign_key_graph(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
    ) -> SqlResult<ForeignKeyGraph> {
        self.filtered_foreign_key_graph(table, parts, |binder, key, table| {
            binder.should_fire(binder.catalog_snapshot.foreign_key_state(key, table))
        })
    }

    /// Like `foreign_key_graph`, but includes only the foreign keys for which `counts` returns true.
    pub fn filtered_foreign_key_graph(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
        counts: fn(&Self, &ForeignKeyInfo, u32) -> bool,
    ) -> SqlResult<ForeignKeyGraph> {
        let mut foreign_key_graph = ForeignKeyGraph::default();
        // The rows of a partitioned table are stored in its leaf partitions.
        let mut todo = match parts {
            Some(partitions) => partitions.leaf_partitions().into_iter().map(|(leaf, _)| leaf).collect(),
            None => vec![table.clone()],
        };
        let mut changed = todo.clone();
        if !parts.is_some_and(|parts| parts.is_inheritance) {
            changed.push(table.clone());
        }
        todo.retain(|table| {
            !table.foreign_keys.is_empty()
                || !self.catalog_snapshot.referencing_foreign_keys(table.oid).is_empty()
        });
        while let Some(table) = todo.pop() {
            if foreign_key_graph.tables.contains_key(&table.oid) {
                continue;
            }
            let mut linked = TableForeignKeys {
                row_constraints: self.bind_row_constraints(&table)?,
                table: table.clone(),
                incoming: Vec::new(),
                outgoing: Vec::new(),
            };
            for key in &table.foreign_keys {
                if !counts(self, key, table.oid) {
                    continue;
                }
                linked.outgoing.push(self.bind_foreign_key(table.clone(), key)?);
                self.table_locks.push((key.parent, TableLock::RowShare));
            }
            for (child, key) in self.catalog_snapshot.referencing_foreign_keys(table.oid) {
                if !counts(self, &key, table.oid) {
                    continue;
                }
                let mut link = self.bind_foreign_key(child.clone(), &key)?;
                if let Some(own) = link.below.as_ref().and_then(|below| below.links.get(&table.oid)) {
                    link = own.clone();
                }
                let changes = link.actions().into_iter().any(ForeignAction::modifies_referencing_rows);
                let lock = if changes { TableLock::RowExclusive } else { TableLock::RowShare };
                self.table_locks.push((child.oid, lock));
                if changes {
                    todo.push(child);
                }
                linked.incoming.push(link);
            }
            // Actions run in the order in which their keys were declared, each on all of its partitions.
            linked.incoming.sort_by_key(|link| link.declared_constraint_oid);
            foreign_key_graph.tables.insert(table.oid, linked);
        }
        changed.extend(foreign_key_graph.tables.values().map(|linked| linked.table.clone()));
        for table in changed {
            if let Some(triggers) = self.bind_triggers(&table)? {
                foreign_key_graph.triggers.insert(table.oid, triggers);
            }
        }
        Ok(foreign_key_graph)
    }

    pub fn bind_foreign_key(
        &mut self,
        child: Arc<TableInfo>,
        key: &Arc<ForeignKeyInfo>,
    ) -> SqlResult<Arc<ForeignKeyLink>> {
        let missing = || {
            SqlError::corrupt(format!(
                "foreign key \"{}\" references a missing table, index or column",
                key.name
            ))
        };
        let recorder = LookupRecorder::start();
        // Repeat the caller's lookup of the referencing table, so that this recorder tracks it too.
        let _ = self.catalog_snapshot.table(child.oid);
        let parent = self.catalog_snapshot.table(key.parent).cloned().ok_or_else(missing)?;
        let index = parent.indexes.iter().find(|i| i.oid == key.index).cloned().ok_or_else(missing)?;
        let below = match self.catalog_snapshot.partitions(&parent) {
            Some(partitions) => Some(self.below(&child, key, partitions)?),
            None => None,
        };
        let (owner, declared_constraint_oid) = self.declaring_table(&child, key);
        let default = |n: &usize| {
            let own = child.columns.get(*n).ok_or_else(missing)?;
            let there = owner.column_position(&own.name).and_then(|n| owner.columns.get(n));
            self.bind_column_default(there.unwrap_or(own))
        };
        let defaults = key.columns.iter().map(default).collect::<SqlResult<Vec<_>>>()?;
        let pairs = key.columns.iter().zip(&key.parent_columns);
        let mut types = pairs.map(|(own, other)| (child.columns[*own].ty, parent.columns[*other].ty));
        let comparable = types.all(|(own, other)| are_key_compatible(own, other));
        let orders: Vec<_> =
            key.parent_columns.iter().map(|n| parent.columns[*n].ty.collation.order).collect();
        let child_index = comparable.then(|| index_over(&child, &key.columns, &orders)).flatten();
        let rules = [TriggerEventSet::DELETE, TriggerEventSet::UPDATE]
            .map(|event| self.firing_rule(owner.oid, event));
        let (key, validity) = (key.clone(), recorder.finish(self.catalog_snapshot.clone()));
        Ok(Arc::new(ForeignKeyLink {
            foreign_key: key,
            referencing_table: child,
            declaring_table: owner,
            declared_constraint_oid,
            referenced_table: parent,
            referenced_index: index,
            referencing_index: child_index,
            column_defaults: defaults,
            rules,
            below,
            validity,
        }))
    }

    /// Binds a foreign key again after the catalog has changed. Returns `None` if the key or one of its tables is gone.
    pub fn rebind_foreign_key(&mut self, old: &ForeignKeyLink) -> SqlResult<Option<Arc<ForeignKeyLink>>> {
        let Some(child) = self.catalog_snapshot.table(old.referencing_table.oid).cloned() else {
            return Ok(None);
        };
        let Some(key) = child.foreign_keys.iter().find(|key| key.oid == old.foreign_key.oid).cloned() else {
            return Ok(None);
        };
        let link = self.bind_foreign_key(child, &key)?;
        Ok(match &link.below {
            Some(below) if link.referenced_table.oid != old.referenced_table.oid => {
                below.links.get(&old.referenced_table.oid).cloned()
            }
            _ => Some(link),
        })
    }

    /// Returns the table on which a foreign key was declared, and the key's OID there. Partitions inherit the key from that table,
    /// and SET DEFAULT uses its defaults.
    fn declaring_table(&self, child: &Arc<TableInfo>, key: &ForeignKeyInfo) -> (Arc<TableInfo>, u32) {
        let above = |(table, oid): &(Arc<TableInfo>, u32)| {
            let parent = self.catalog_snapshot.table(table.partition_of.as_ref()?.parent)?;
            let gives = |above: &&Arc<ForeignKeyInfo>| {
                table.inherited_foreign_key(parent, above).is_some_and(|own| own.oid == *oid)
            };
            Some((parent.clone(), parent.foreign_keys.iter().find(gives)?.oid))
        };
        let own = (child.clone(), key.oid);
        std::iter::successors(above(&own), above).last().unwrap_or(own)
    }

    /// Builds one link for each leaf partition of a partitioned referenced table.
    fn below(
        &mut self,
        child: &Arc<TableInfo>,
        key: &Arc<ForeignKeyInfo>,
        partitions: Arc<Partitions>,
    ) -> SqlResult<ReferencedPartitions> {
        let mut links = BTreeMap::new();
        for (leaf, places) in partitions.leaf_partitions() {
            let missing = || {
                let (name, leaf) = (&key.name, &leaf.name);
                SqlError::corrupt(format!("partition \"{leaf}\" has no index for foreign key \"{name}\""))
            };
            let columns = key.parent_columns.iter().map(|n| places.get(*n).copied().flatten());
            let parent_columns = columns.collect::<Option<Vec<usize>>>().ok_or_else(missing)?;
            let fits = |index: &&Arc<IndexInfo>| {
                let has_all = parent_columns.iter().all(|column| index.has_column(*column));
                index.can_be_referenced()
                    && index.valid
                    && index.columns.len() == parent_columns.len()
                    && has_all
            };
            let index = leaf
                .indexes
                .iter()
                .filter(fits)
                .min_by_key(|index| index.rank_for_foreign_key())
                .ok_or_else(missing)?
                .oid;
            self.table_locks.push((leaf.oid, TableLock::RowShare));
            let own = ForeignKeyInfo { parent: leaf.oid, parent_columns, index, ..(**key).clone() };
            links.insert(leaf.oid, self.bind_foreign_key(child.clone(), &Arc::new(own))?);
        }
        Ok(ReferencedPartitions { partitions, links })
    }
}
