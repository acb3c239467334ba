//! Binds the foreign keys that a data-modifying statement must enforce: those on the target table and those that reference it.
//!
//! Binding locks nothing and visits no partitions at the other end of a key. The executor does that when a row needs the key.
//!
//! | module | purpose |
//! | --- | --- |
//! | `cache` | what checks and actions have bound while a plan ran |
//! | `partitions` | the partitions that a key can be in |
//! | `queries` | the search for referencing rows, and the joins that validate a key |

mod cache;
mod partitions;
mod queries;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

pub use cache::{ForeignKeyCache, LinkId};
use sextant_catalog::{
    ForeignAction, ForeignKeyInfo, IndexInfo, LookupRecorder, Partitions, PlanValidity, TableInfo,
    TriggerEventSet,
};
use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_tables::txn::TableLock;
use sextant_values::cast::cast;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::{Binder, RowConstraints, Triggers};

/// The foreign keys and triggers of the tables that a statement or a referential action modifies.
#[derive(Debug, Default)]
pub struct ForeignKeyGraph {
    /// The tables that have a foreign key or are referenced by one, by OID.
    pub tables: BTreeMap<u32, TableForeignKeys>,
    /// The triggers, by table OID.
    pub triggers: BTreeMap<u32, Arc<Triggers>>,
}

/// A table with its incoming and outgoing foreign keys.
#[derive(Debug)]
pub struct TableForeignKeys {
    pub table: Arc<TableInfo>,
    /// The constraints and generated columns to apply to a row that a referential action modifies.
    pub row_constraints: RowConstraints,
    /// The foreign keys that reference this table, in the order of their declaration and without the copies in partitions.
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
    /// The DEFAULT of each of the key's columns, if an action is SET DEFAULT.
    pub column_defaults: Vec<Expr>,
    /// Descriptions of an ON DELETE and an ON UPDATE rule of `declaring_table`, if it has them. Referential actions
    /// cannot fire rules.
    rules: [Option<String>; 2],
    /// The link to the table that REFERENCES names, if `referenced_table` is one of its partitions.
    pub to_root: Option<Arc<ForeignKeyLink>>,
    search: OnceLock<Arc<Plan>>,
    overlap_searches: [OnceLock<Arc<Plan>>; 2],
    /// The partitions of the referenced table, in a link from [`Binder::bind_foreign_key`].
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
    pub fn id(&self) -> LinkId {
        LinkId {
            constraint: self.foreign_key.oid,
            referencing: self.referencing_table.oid,
            referenced: self.referenced_table.oid,
        }
    }

    /// Identifies the link between the two tables that the key's declaration names.
    pub fn declared_id(&self) -> LinkId {
        LinkId {
            constraint: self.declared_constraint_oid,
            referencing: self.declaring_table.oid,
            referenced: self.to_root.as_deref().unwrap_or(self).referenced_table.oid,
        }
    }

    /// Whether the keys of another binding of this foreign key need no conversion.
    pub fn has_same_key_types(&self, other: &ForeignKeyLink) -> bool {
        let mut pairs = self.foreign_key.parent_columns.iter().zip(&other.foreign_key.parent_columns);
        std::ptr::eq(self, other)
            || pairs
                .all(|(a, b)| self.referenced_table.columns[*a].ty == other.referenced_table.columns[*b].ty)
    }

    /// Like [`ForeignKeyLink::retyped_key`], but copies the key only if a type has changed.
    pub fn adopt_key<'k>(&self, old: &ForeignKeyLink, key: &'k [Datum]) -> SqlResult<Cow<'k, [Datum]>> {
        if self.has_same_key_types(old) {
            Ok(Cow::Borrowed(key))
        } else {
            self.retyped_key(old, key).map(Cow::Owned)
        }
    }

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
}

/// Converts an integer to the column type `ty`, because a foreign key may link integer columns of different sizes. Returns `None`
/// if it is out of range; other values pass unchanged.
pub fn as_integer(value: &Datum, ty: SqlType) -> Option<Datum> {
    let Some(n) = value.as_i64() else { return Some(value.clone()) };
    match ty.oid {
        oids::INT2 => n.try_into().ok().map(Datum::Int2),
        oids::INT4 => n.try_into().ok().map(Datum::Int4),
        oids::INT8 => Some(Datum::Int8(n)),
        _ => Some(value.clone()),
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
    /// Collects the foreign keys and triggers that a modification of `table` and of the partitions `parts` involves.
    pub fn foreign_key_graph(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
    ) -> SqlResult<ForeignKeyGraph> {
        self.filtered_foreign_key_graph(table, parts, |binder, key, table| {
            let view = &binder.catalog_snapshot;
            view.is_enforced(key.oid) && binder.should_fire(view.foreign_key_state(key, table))
        })
    }

    /// Like `foreign_key_graph`, but includes only the foreign keys for which `counts` returns true.
    pub fn filtered_foreign_key_graph(
        &mut self,
        table: &Arc<TableInfo>,
        parts: Option<&Partitions>,
        counts: fn(&Self, &ForeignKeyInfo, u32) -> bool,
    ) -> SqlResult<ForeignKeyGraph> {
        let mut graph = ForeignKeyGraph::default();
        let leaves = parts.into_iter().flat_map(Partitions::leaf_partitions).map(|(leaf, _)| leaf);
        for table in leaves.filter(|leaf| leaf.oid != table.oid).chain([table.clone()]) {
            if let Some(triggers) = self.bind_triggers(&table)? {
                graph.triggers.insert(table.oid, triggers);
            }
            let referencing = self.catalog_snapshot.declared_foreign_keys_to(table.oid);
            if referencing.is_empty() && table.foreign_keys.is_empty() {
                continue;
            }
            let (mut incoming, mut outgoing) = (Vec::new(), Vec::new());
            for key in &table.foreign_keys {
                if counts(self, key, table.oid) {
                    outgoing.push(Arc::new(self.link_tables(&table, key, key.parent)?));
                }
            }
            for (child, key) in referencing {
                if counts(self, &key, table.oid) {
                    incoming.push(Arc::new(self.link_tables(&child, &key, table.oid)?));
                }
            }
            let row_constraints = self.bind_row_constraints(&table)?;
            graph.tables.insert(table.oid, TableForeignKeys { table, row_constraints, incoming, outgoing });
        }
        Ok(graph)
    }

    /// Binds a foreign key together with all referenced partitions, and records their locks. This is for finding damaged rows.
    pub fn bind_foreign_key(
        &mut self,
        child: Arc<TableInfo>,
        key: &Arc<ForeignKeyInfo>,
    ) -> SqlResult<Arc<ForeignKeyLink>> {
        let recorder = LookupRecorder::start();
        let mut link = self.link_tables(&child, key, key.parent)?;
        if let Some(partitions) = self.catalog_snapshot.partitions(&link.referenced_table) {
            let mut links = BTreeMap::new();
            for (leaf, _) in partitions.leaf_partitions() {
                self.table_locks.push((leaf.oid, TableLock::RowShare));
                links.insert(leaf.oid, Arc::new(self.link_tables(&child, key, leaf.oid)?));
            }
            link.below = Some(ReferencedPartitions { partitions, links });
        }
        link.validity = recorder.finish(self.catalog_snapshot.clone());
        Ok(Arc::new(link))
    }

    /// Binds a foreign key again after the catalog has changed. Returns `None` if the key or one of its tables is gone.
    #[deprecated(since = "0.4.0", note = "use `bind_link`")]
    pub fn rebind_foreign_key(&mut self, old: &ForeignKeyLink) -> SqlResult<Option<Arc<ForeignKeyLink>>> {
        match self.bind_link(old.id())? {
            Some(link) if old.below.is_some() => {
                self.bind_foreign_key(link.referencing_table.clone(), &link.foreign_key).map(Some)
            }
            other => Ok(other),
        }
    }

    /// Binds a foreign key between two tables or partitions. Returns `None` if the key no longer links them.
    pub fn bind_link(&mut self, id: LinkId) -> SqlResult<Option<Arc<ForeignKeyLink>>> {
        let view = self.catalog_snapshot.clone();
        let Some(child) = view.table(id.referencing) else { return Ok(None) };
        let key = child.foreign_keys.iter().find(|key| {
            (key.oid == id.constraint || view.foreign_key_declaration(child, key.oid).1 == id.constraint)
                && (key.parent == id.referenced
                    || view.partition_ancestors(id.referenced).contains(&key.parent))
        });
        key.map(|key| self.link_tables(child, key, id.referenced).map(Arc::new)).transpose()
    }

    /// Binds a key of `child` to `referenced`, which is the table that the key names or one of its partitions.
    fn link_tables(
        &mut self,
        child: &Arc<TableInfo>,
        key: &Arc<ForeignKeyInfo>,
        referenced: u32,
    ) -> SqlResult<ForeignKeyLink> {
        let missing = || {
            SqlError::corrupt(format!(
                "foreign key \"{}\" references a missing table, index or column",
                key.name
            ))
        };
        let recorder = LookupRecorder::start();
        // Repeat the caller's lookup of the referencing table, so that this recorder tracks it too.
        let _ = self.catalog_snapshot.table(child.oid);
        let parent = self.catalog_snapshot.table(referenced).cloned().ok_or_else(missing)?;
        let (key, to_root) = if referenced == key.parent {
            (key.clone(), None)
        } else {
            let root = self.link_tables(child, key, key.parent)?;
            (Arc::new(key_to_partition(&root, &parent)?), Some(Arc::new(root)))
        };
        let index = parent.indexes.iter().find(|i| i.oid == key.index).cloned().ok_or_else(missing)?;
        let (owner, declared_constraint_oid) = self.catalog_snapshot.foreign_key_declaration(child, key.oid);
        let mut column_defaults = Vec::new();
        if [key.on_delete, key.on_update].contains(&ForeignAction::SetDefault) {
            for n in &key.columns {
                let own = child.columns.get(*n).ok_or_else(missing)?;
                let declared = owner.column_position(&own.name).and_then(|n| owner.columns.get(n));
                column_defaults.push(self.bind_column_default(declared.unwrap_or(own))?);
            }
        }
        let pairs = key.columns.iter().zip(&key.parent_columns);
        let mut types = pairs.map(|(own, other)| (child.columns[*own].ty, parent.columns[*other].ty));
        let comparable = types.all(|(own, other)| are_key_compatible(own, other));
        let orders: Vec<_> =
            key.parent_columns.iter().map(|n| parent.columns[*n].ty.collation.order).collect();
        let referencing_index = comparable.then(|| index_over(child, &key.columns, &orders)).flatten();
        let rules = [TriggerEventSet::DELETE, TriggerEventSet::UPDATE]
            .map(|event| self.firing_rule(owner.oid, event));
        Ok(ForeignKeyLink {
            foreign_key: key,
            referencing_table: child.clone(),
            declaring_table: owner,
            declared_constraint_oid,
            referenced_table: parent,
            referenced_index: index,
            referencing_index,
            column_defaults,
            rules,
            to_root,
            search: OnceLock::new(),
            overlap_searches: Default::default(),
            below: None,
            validity: recorder.finish(self.catalog_snapshot.clone()),
        })
    }
}

/// Restates a foreign key with the columns and the index of a referenced partition.
fn key_to_partition(root: &ForeignKeyLink, partition: &TableInfo) -> SqlResult<ForeignKeyInfo> {
    let key = &*root.foreign_key;
    let missing = || {
        SqlError::corrupt(format!(
            "partition \"{}\" has no index for foreign key \"{}\"",
            partition.name, key.name
        ))
    };
    let names = key.parent_columns.iter().map(|n| &root.referenced_table.columns[*n].name);
    let parent_columns: Option<Vec<usize>> = names.map(|name| partition.column_position(name)).collect();
    let parent_columns = parent_columns.ok_or_else(missing)?;
    let usable = partition.indexes.iter().filter(|index| {
        let has_period =
            || index.temporal_key_columns().is_some_and(|own| own.last() == parent_columns.last());
        (if root.has_period() { has_period() } else { index.can_be_referenced() })
            && index.valid
            && index.columns.len() == parent_columns.len()
            && parent_columns.iter().all(|column| index.has_column(*column))
    });
    let index = usable.min_by_key(|index| index.rank_for_foreign_key()).ok_or_else(missing)?.oid;
    Ok(ForeignKeyInfo { parent: partition.oid, parent_columns, index, ..key.clone() })
}
