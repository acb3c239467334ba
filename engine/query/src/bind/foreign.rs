//! What foreign keys want of a change: the keys of the table that is changed and those that refer to it, and the same for
//! every table whose rows their actions change in turn.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{ForeignAction, ForeignKeyInfo, IndexInfo, Partitions, TableInfo};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, Formatting, SqlError, SqlResult, SqlType, TextOrder, oids};

use super::{Binder, Rules, Triggers};
use crate::expr::Expr;
use crate::expr::cast::cast;

/// Every table that a change may reach, by OID; without foreign keys there is none.
#[derive(Debug, Default)]
pub struct Referential {
    pub tables: BTreeMap<u32, Linked>,
    /// The triggers of these, of the table itself and of its partitions.
    pub triggers: BTreeMap<u32, Arc<Triggers>>,
}

/// A table and its place among others.
#[derive(Debug)]
pub struct Linked {
    pub table: Arc<TableInfo>,
    /// What a row goes through that an action changes.
    pub rules: Rules,
    /// The keys that refer to it.
    pub referred: Vec<Arc<Link>>,
    /// Its own keys.
    pub refers: Vec<Arc<Link>>,
}

/// A foreign key with what it takes to follow it in both directions.
#[derive(Debug)]
pub struct Link {
    pub key: Arc<ForeignKeyInfo>,
    pub child: Arc<TableInfo>,
    /// The table that the key was declared on: `child`, or a partitioned table above it.
    pub owner: Arc<TableInfo>,
    pub parent: Arc<TableInfo>,
    /// The parent's index over the key.
    pub index: Arc<IndexInfo>,
    /// One of the child's whose leading columns are the key's.
    pub child_index: Option<Arc<IndexInfo>>,
    /// The DEFAULT of each of the key's columns, for SET DEFAULT.
    pub defaults: Vec<Expr>,
    /// Of a partitioned parent.
    below: Option<Below>,
    /// The version of the catalog that describes the tables.
    pub catalog_version: u64,
}

/// Where the rows of a partitioned parent are, and the same key as it refers to each of these tables.
#[derive(Debug)]
struct Below {
    partitions: Arc<Partitions>,
    links: BTreeMap<u32, Arc<Link>>,
}

impl Link {
    /// A key as the parent has it; `row` is the child's.
    pub fn parent_key(&self, row: &[Datum]) -> SqlResult<Vec<Datum>> {
        let pairs = self.key.columns.iter().zip(&self.key.parent_columns);
        pairs
            .map(|(own, other)| {
                as_key(&row[*own], self.child.columns[*own].ty, self.parent.columns[*other].ty)
            })
            .collect()
    }

    /// Converts a key of `old`, an earlier link of the same constraint, to the types that the parent's columns have now.
    pub fn retyped_key(&self, old: &Link, key: &[Datum]) -> SqlResult<Vec<Datum>> {
        let pairs = old.key.parent_columns.iter().zip(&self.key.parent_columns).zip(key);
        pairs
            .map(|((was, is), value)| as_key(value, old.parent.columns[*was].ty, self.parent.columns[*is].ty))
            .collect()
    }

    /// The key of a row of the parent's.
    pub fn key_of(&self, row: &[Datum]) -> Vec<Datum> {
        self.key.parent_columns.iter().map(|n| row[*n].clone()).collect()
    }

    /// The same key as it refers to the table that has the parent's row with this key, if there is one.
    pub fn holder(&self, key: &[Datum]) -> Option<&Link> {
        let Some(below) = &self.below else { return Some(self) };
        let mut row = vec![Datum::Null; self.parent.columns.len()];
        for (n, value) in self.key.parent_columns.iter().zip(key) {
            row[*n] = value.clone();
        }
        // Without a partition for it there is no such row.
        let leaf = below.partitions.leaf(&row).ok()?;
        below.links.get(&leaf.oid).map(|link| &**link)
    }

    /// The same for every partition of the parent. A row may be in any of them where an earlier release lost a bound.
    pub fn all_holders(&self) -> impl Iterator<Item = &Link> + Send {
        self.below.iter().flat_map(|below| below.links.values()).map(|link| &**link)
    }

    fn actions(&self) -> [ForeignAction; 2] {
        [self.key.on_delete, self.key.on_update]
    }
}

/// Converts a value for comparison with a referenced column of type `to`.
fn as_key(value: &Datum, from: SqlType, to: SqlType) -> SqlResult<Datum> {
    if value.is_null() || same_keys(from, to) {
        return Ok(value.clone());
    }
    cast(value, from, to.plain(), false, &Formatting::default())
}

/// Whether values of two types are compared as they are, so that an index of one finds the other.
pub fn same_keys(a: SqlType, b: SqlType) -> bool {
    let integer = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
    let string = |ty: SqlType| ty.is_string() && !ty.is_loose_string();
    a.oid == b.oid || (integer(a) && integer(b)) || (string(a) && string(b))
}

/// One of the table's indexes that leads to all rows with the same values in `columns`, where `orders` say which texts are the same.
fn index_over(table: &TableInfo, columns: &[usize], orders: &[TextOrder]) -> Option<Arc<IndexInfo>> {
    let leads = |index: &&Arc<IndexInfo>| {
        let leading = index.columns.get(..columns.len());
        let has = |(n, order): (&usize, &TextOrder)| {
            let mut parts = leading.into_iter().flatten();
            parts.any(|part| part.column() == Some(*n) && part.ty.collation.order.has_equality_of(*order))
        };
        index.is_read() && index.predicate.is_none() && columns.iter().zip(orders).all(has)
    };
    table.indexes.iter().find(leads).cloned()
}

impl Binder<'_> {
    /// What a change of the table's rows has to look at. Those tables are to be locked, too.
    pub fn referential(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
    ) -> SqlResult<Referential> {
        self.linked(table, parts, |binder, key, table| binder.fires(binder.view.key_state(key, table)))
    }

    /// The same with the keys that `counts` says yes to, for changes of a table.
    pub fn linked(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
        counts: fn(&Self, &ForeignKeyInfo, u32) -> bool,
    ) -> SqlResult<Referential> {
        let mut referential = Referential::default();
        // Of a partitioned table its partitions have the rows.
        let mut todo = match parts {
            Some(partitions) => partitions.leaves().into_iter().map(|(leaf, _)| leaf).collect(),
            None => vec![table.clone()],
        };
        let mut changed = todo.clone();
        if !parts.is_some_and(|parts| parts.inherited) {
            changed.push(table.clone());
        }
        todo.retain(|table| !table.foreign_keys.is_empty() || !self.view.referring(table.oid).is_empty());
        while let Some(table) = todo.pop() {
            if referential.tables.contains_key(&table.oid) {
                continue;
            }
            let mut linked = Linked {
                rules: self.rules(&table)?,
                table: table.clone(),
                referred: Vec::new(),
                refers: Vec::new(),
            };
            for key in &table.foreign_keys {
                if !counts(self, key, table.oid) {
                    continue;
                }
                linked.refers.push(self.link(table.clone(), key)?);
                self.tables.push((key.parent, TableLock::RowShare));
            }
            for (child, key) in self.view.referring(table.oid) {
                if !counts(self, &key, table.oid) {
                    continue;
                }
                let mut link = self.link(child.clone(), &key)?;
                if let Some(own) = link.below.as_ref().and_then(|below| below.links.get(&table.oid)) {
                    link = own.clone();
                }
                let changes = link.actions().into_iter().any(ForeignAction::changes);
                let lock = if changes { TableLock::RowExclusive } else { TableLock::RowShare };
                self.tables.push((child.oid, lock));
                if changes {
                    todo.push(child);
                }
                linked.referred.push(link);
            }
            referential.tables.insert(table.oid, linked);
        }
        changed.extend(referential.tables.values().map(|linked| linked.table.clone()));
        for table in changed {
            if let Some(triggers) = self.triggers(&table)? {
                referential.triggers.insert(table.oid, triggers);
            }
        }
        Ok(referential)
    }

    pub fn link(&mut self, child: Arc<TableInfo>, key: &Arc<ForeignKeyInfo>) -> SqlResult<Arc<Link>> {
        let missing =
            || SqlError::corrupt(format!("foreign key \"{}\" refers to what is not there", key.name));
        let parent = self.view.table(key.parent).cloned().ok_or_else(missing)?;
        let index = parent.indexes.iter().find(|i| i.oid == key.index).cloned().ok_or_else(missing)?;
        let below = match self.view.partitions(&parent) {
            Some(partitions) => Some(self.below(&child, key, partitions)?),
            None => None,
        };
        let owner = self.first_with(&child, key);
        let default = |n: &usize| {
            let own = child.columns.get(*n).ok_or_else(missing)?;
            let there = owner.column(&own.name).and_then(|n| owner.columns.get(n));
            self.default_of(there.unwrap_or(own))
        };
        let defaults = key.columns.iter().map(default).collect::<SqlResult<Vec<_>>>()?;
        let pairs = key.columns.iter().zip(&key.parent_columns);
        let mut types = pairs.map(|(own, other)| (child.columns[*own].ty, parent.columns[*other].ty));
        let comparable = types.all(|(own, other)| same_keys(own, other));
        let orders: Vec<_> =
            key.parent_columns.iter().map(|n| parent.columns[*n].ty.collation.order).collect();
        let child_index = comparable.then(|| index_over(&child, &key.columns, &orders)).flatten();
        let (key, catalog_version) = (key.clone(), self.view.version);
        Ok(Arc::new(Link { key, child, owner, parent, index, child_index, defaults, below, catalog_version }))
    }

    /// Binds a foreign key again after the catalog has changed. Returns `None` if the key or one of its tables is gone.
    pub fn relink(&mut self, old: &Link) -> SqlResult<Option<Arc<Link>>> {
        let Some(child) = self.view.table(old.child.oid).cloned() else { return Ok(None) };
        let Some(key) = child.foreign_keys.iter().find(|key| key.oid == old.key.oid).cloned() else {
            return Ok(None);
        };
        let link = self.link(child, &key)?;
        Ok(match &link.below {
            Some(below) if link.parent.oid != old.parent.oid => below.links.get(&old.parent.oid).cloned(),
            _ => Some(link),
        })
    }

    /// The table that a key was made for: its partitions have it from there, and SET DEFAULT means that one's defaults.
    fn first_with(&self, child: &Arc<TableInfo>, key: &ForeignKeyInfo) -> Arc<TableInfo> {
        let above = |table: &Arc<TableInfo>| {
            let parent = self.view.table(table.partition_of.as_ref()?.parent)?;
            let gives = |above: &Arc<ForeignKeyInfo>| {
                table.key_from(parent, above).is_some_and(|own| own.name == key.name)
            };
            parent.foreign_keys.iter().any(gives).then(|| parent.clone())
        };
        std::iter::successors(Some(child.clone()), above).last().unwrap_or_else(|| child.clone())
    }

    /// The links to the tables that have the rows of a partitioned parent.
    fn below(
        &mut self,
        child: &Arc<TableInfo>,
        key: &Arc<ForeignKeyInfo>,
        partitions: Arc<Partitions>,
    ) -> SqlResult<Below> {
        let mut links = BTreeMap::new();
        for (leaf, places) in partitions.leaves() {
            let missing = || {
                let (name, leaf) = (&key.name, &leaf.name);
                SqlError::corrupt(format!("partition \"{leaf}\" has no index for foreign key \"{name}\""))
            };
            let columns = key.parent_columns.iter().map(|n| places.get(*n).copied().flatten());
            let parent_columns = columns.collect::<Option<Vec<usize>>>().ok_or_else(missing)?;
            let fits = |index: &&Arc<IndexInfo>| {
                let has_all = parent_columns.iter().all(|column| index.has_column(*column));
                index.is_key() && index.valid && index.columns.len() == parent_columns.len() && has_all
            };
            let index = leaf.indexes.iter().find(fits).ok_or_else(missing)?.oid;
            self.tables.push((leaf.oid, TableLock::RowShare));
            let own = ForeignKeyInfo { parent: leaf.oid, parent_columns, index, ..(**key).clone() };
            links.insert(leaf.oid, self.link(child.clone(), &Arc::new(own))?);
        }
        Ok(Below { partitions, links })
    }
}
