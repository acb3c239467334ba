//! Partitioned tables: partition keys, bounds, and the routing of rows to partitions.

pub(crate) mod bound;
pub(crate) mod detach;
pub(crate) mod hash;
pub(crate) mod indexes;
pub(crate) mod inherit;
pub(crate) mod search;
mod versions;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use bound::UnreadableBound;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, compare, sqlstate, to_text};

use super::broken::DefinitionId;
use super::model::{CatalogSnapshot, TableInfo};
use crate::objects::index::IndexColumn;

/// The partitioning strategy in PARTITION BY.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// Partitions by ranges of one or more keys.
    Range,
    /// Partitions by listed values of a single key.
    List,
    /// Partitions by the remainder of the key's hash divided by a modulus.
    Hash,
}

/// The strategy and key of a partitioned table.
#[derive(Debug, Clone)]
pub struct Partitioning {
    pub strategy: Strategy,
    /// The columns or expressions of the partition key.
    pub keys: Vec<IndexColumn>,
}

/// The lower or upper bound of a range partition for one key column.
#[derive(Debug, Clone, PartialEq)]
pub enum RangeLimit {
    /// The bound MINVALUE.
    Least,
    /// A finite bound.
    At(Datum),
    /// The bound MAXVALUE.
    Greatest,
}

/// The FOR VALUES clause, which defines the rows that belong to a partition.
#[derive(Debug, Clone, PartialEq)]
pub enum PartitionBound {
    /// The values of a list partition, which may include NULL.
    In(Vec<Datum>),
    /// The inclusive lower bound and exclusive upper bound of a range partition.
    Range(Vec<RangeLimit>, Vec<RangeLimit>),
    /// The modulus and remainder of a hash partition.
    Hash { modulus: u32, remainder: u32 },
    /// The default partition, which holds the rows that belong to no other.
    Default,
    /// The stored bound could not be read, so the partition may hold any row.
    Unreadable(Arc<UnreadableBound>),
}

/// A partition's link to its parent table.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionOf {
    /// The OID of the partitioned table.
    pub parent: u32,
    /// The types of the parent's partition key columns.
    pub types: Vec<SqlType>,
    pub bound: PartitionBound,
}

/// A partitioned table with its partitions, in the order of their bounds.
#[derive(Debug)]
pub struct Partitions {
    pub parent_table: Arc<TableInfo>,
    pub partitioning: Arc<Partitioning>,
    pub children: Vec<PartitionEntry>,
    /// True for table inheritance: `children` then lists the table itself and its child tables, and an UPDATE
    /// never moves a row between them.
    pub is_inheritance: bool,
    /// The error to raise when routing a row, if the key or a bound could not be loaded. No partition may be pruned in that case.
    pub load_error: Option<SqlError>,
}

/// Maps each column of a partitioned table to its position in a partition, or to `None` if it was dropped.
pub type PartitionColumnMap = Arc<[Option<usize>]>;

/// One partition of a partitioned table, with its bound and column mapping.
#[derive(Debug)]
pub struct PartitionEntry {
    pub table: Arc<TableInfo>,
    pub bound: PartitionBound,
    /// Maps the parent's column `n` to its position in this partition, or to `None` if it was dropped.
    pub column_map: Arc<[Option<usize>]>,
    /// The sub-partitions, if this partition is itself partitioned.
    pub subpartitions: Option<Arc<Partitions>>,
}

impl Strategy {
    /// Returns the letter stored in pg_partitioned_table.
    #[must_use]
    pub fn letter(self) -> &'static str {
        match self {
            Strategy::Range => "r",
            Strategy::List => "l",
            Strategy::Hash => "h",
        }
    }

    /// Returns the strategy for a letter stored in pg_partitioned_table.
    #[must_use]
    pub fn from_letter(letter: &str) -> Option<Strategy> {
        [Strategy::Range, Strategy::List, Strategy::Hash].into_iter().find(|one| one.letter() == letter)
    }
}

impl RangeLimit {
    /// Returns the order of `value` relative to this bound.
    fn against(&self, value: &Datum, key: &IndexColumn) -> Ordering {
        match self {
            RangeLimit::Least => Ordering::Greater,
            RangeLimit::Greatest => Ordering::Less,
            RangeLimit::At(limit) => compare(value, limit, key.ty).unwrap_or(Ordering::Equal),
        }
    }

    fn compare(&self, other: &RangeLimit, key: &IndexColumn) -> Ordering {
        match (self, other) {
            (RangeLimit::Least, RangeLimit::Least) | (RangeLimit::Greatest, RangeLimit::Greatest) => {
                Ordering::Equal
            }
            (RangeLimit::Least, _) | (_, RangeLimit::Greatest) => Ordering::Less,
            (_, RangeLimit::Least) | (RangeLimit::Greatest, _) => Ordering::Greater,
            (RangeLimit::At(a), RangeLimit::At(_)) => other.against(a, key),
        }
    }
}

/// Compares the leading key values of a row with a range bound. Returns `Equal` if they do not decide the order.
pub fn compare_to_range_bound(values: &[Datum], limits: &[RangeLimit], keys: &[IndexColumn]) -> Ordering {
    let pairs = values.iter().zip(limits).zip(keys);
    pairs
        .map(|((value, limit), key)| limit.against(value, key))
        .find(|o| o.is_ne())
        .unwrap_or(Ordering::Equal)
}

/// Compares two range bounds.
pub fn compare_range_bounds(a: &[RangeLimit], b: &[RangeLimit], keys: &[IndexColumn]) -> Ordering {
    for ((a, b), key) in a.iter().zip(b).zip(keys) {
        match a.compare(b, key) {
            // Columns after MINVALUE or MAXVALUE are ignored.
            Ordering::Equal if !matches!(a, RangeLimit::At(_)) => return Ordering::Equal,
            Ordering::Equal => {}
            other => return other,
        }
    }
    Ordering::Equal
}

impl Partitioning {
    /// Returns the partition key values of a row.
    pub fn key_values(&self, row: &[Datum]) -> SqlResult<Vec<Datum>> {
        self.keys.iter().map(|key| key.value(row)).collect()
    }
}

impl PartitionBound {
    /// Whether a row with this key lies within the bound. Always false for the default partition, which takes the rows that match
    /// no other.
    pub fn contains(&self, key: &[Datum], by: &Partitioning) -> bool {
        match self {
            PartitionBound::Default | PartitionBound::Unreadable(_) => false,
            PartitionBound::In(values) => values.iter().any(|value| match (value, &key[0]) {
                (Datum::Null, Datum::Null) => true,
                (value, of) => compare(value, of, by.keys[0].ty) == Some(Ordering::Equal),
            }),
            PartitionBound::Range(from, to) => {
                !key.iter().any(Datum::is_null)
                    && compare_to_range_bound(key, from, &by.keys).is_ge()
                    && compare_to_range_bound(key, to, &by.keys).is_lt()
            }
            PartitionBound::Hash { modulus, remainder } => {
                by.hash_of(key) % u64::from(*modulus) == u64::from(*remainder)
            }
        }
    }

    /// Formats the bound as pg_get_expr() does, with the settings and object names of `format`.
    pub fn to_sql(&self, by: &Partitioning, format: &FormatContext<'_>) -> String {
        let value = |(value, key): (&Datum, &IndexColumn)| match value {
            Datum::Null => "NULL".to_owned(),
            Datum::Bool(value) => value.to_string(),
            value => {
                let text = to_text(value, key.ty, format);
                let is_bare = match value {
                    Datum::Int4(n) => *n >= 0 && text == n.to_string(),
                    Datum::Numeric(_) => text.starts_with(|c: char| c.is_ascii_digit()) && text.contains('.'),
                    _ => false,
                };
                if is_bare { text } else { sextant_parser::quote_literal(&text) }
            }
        };
        let limit = |(limit, key): (&RangeLimit, &IndexColumn)| match limit {
            RangeLimit::Least => "MINVALUE".to_owned(),
            RangeLimit::Greatest => "MAXVALUE".to_owned(),
            RangeLimit::At(datum) => value((datum, key)),
        };
        let limits =
            |limits: &[RangeLimit]| limits.iter().zip(&by.keys).map(limit).collect::<Vec<_>>().join(", ");
        match self {
            PartitionBound::Default => "DEFAULT".to_owned(),
            PartitionBound::Unreadable(_) => "FOR VALUES <unreadable>".to_owned(),
            PartitionBound::In(values) => {
                let values = values.iter().map(|datum| value((datum, &by.keys[0])));
                format!("FOR VALUES IN ({})", values.collect::<Vec<_>>().join(", "))
            }
            PartitionBound::Range(from, to) => {
                format!("FOR VALUES FROM ({}) TO ({})", limits(from), limits(to))
            }
            PartitionBound::Hash { modulus, remainder } => {
                format!("FOR VALUES WITH (modulus {modulus}, remainder {remainder})")
            }
        }
    }
}

impl PartitionEntry {
    /// Converts a row of the parent table to the partition's column order.
    pub fn to_partition_layout<'r>(&self, row: &'r [Datum]) -> Cow<'r, [Datum]> {
        if is_identity_mapping(&self.column_map, self.table.columns.len()) {
            return Cow::Borrowed(row);
        }
        let mut own = vec![Datum::Null; self.table.columns.len()];
        for (n, at) in self.column_map.iter().enumerate() {
            if let Some(at) = at {
                own[*at] = row[n].clone();
            }
        }
        Cow::Owned(own)
    }
}

/// Whether a column mapping is the identity for a row of `width` columns.
pub fn is_identity_mapping(columns: &[Option<usize>], width: usize) -> bool {
    columns.len() == width && columns.iter().enumerate().all(|(n, at)| *at == Some(n))
}

impl Partitions {
    /// Returns the partition for a row with this key.
    pub fn partition_for_key(&self, key: &[Datum]) -> Option<&PartitionEntry> {
        self.position_for_key(key).map(|n| &self.children[n])
    }

    /// Returns the partition for a row, and the row's partition key. Fails if a broken definition makes the partition uncertain.
    pub fn route_row(&self, row: &[Datum]) -> SqlResult<(Option<&PartitionEntry>, Vec<Datum>)> {
        let key = self.partitioning.key_values(row);
        let part = key.as_ref().ok().and_then(|key| self.partition_for_key(key));
        match &self.load_error {
            Some(error) if part.is_none_or(|part| part.bound == PartitionBound::Default) => {
                Err(error.clone())
            }
            _ => Ok((part, key?)),
        }
    }

    /// Returns the leaf partition for a row. Fails with 23514 if there is none.
    pub fn leaf_for_row(&self, row: &[Datum]) -> SqlResult<&Arc<TableInfo>> {
        let (mut level, mut row) = (self, Cow::Borrowed(row));
        loop {
            let (part, key) = level.route_row(&row)?;
            let Some(part) = part else { return Err(level.no_partition_error(&key)) };
            match &part.subpartitions {
                None => return Ok(&part.table),
                Some(below) => {
                    row = Cow::Owned(part.to_partition_layout(&row).into_owned());
                    level = below;
                }
            }
        }
    }

    /// Returns error 23514 for a key that no partition accepts.
    pub fn no_partition_error(&self, key: &[Datum]) -> SqlError {
        let keys = &self.partitioning.keys;
        let names: Vec<String> =
            keys.iter().map(|key| key.display_text(&self.parent_table.columns)).collect();
        let value = |(value, key): (&Datum, &IndexColumn)| match value {
            Datum::Null => "null".to_owned(),
            value => to_text(value, key.ty, &FormatContext::default()),
        };
        let values: Vec<String> = key.iter().zip(keys).map(value).collect();
        let message = format!("no partition of relation \"{}\" found for row", self.parent_table.name);
        SqlError::new(sqlstate::CHECK_VIOLATION, message).row_detail(
            self.parent_table.oid,
            format!(
                "Partition key of the failing row contains ({}) = ({}).",
                names.join(", "),
                values.join(", ")
            ),
        )
    }

    /// Returns all leaf partitions, each with the positions of the parent's columns in it.
    pub fn leaf_partitions(&self) -> Vec<(Arc<TableInfo>, PartitionColumnMap)> {
        let mut leaves = Vec::new();
        for part in &self.children {
            let Some(below) = &part.subpartitions else {
                leaves.push((part.table.clone(), part.column_map.clone()));
                continue;
            };
            for (table, columns) in below.leaf_partitions() {
                let through = part.column_map.iter().map(|at| columns[(*at)?]);
                leaves.push((table, through.collect()));
            }
        }
        leaves
    }
}

impl CatalogSnapshot {
    /// Returns a table's partition hierarchy, or `None` if the table is not partitioned. It lacks the partitions that a pending
    /// detach hides.
    pub fn partitions(&self, table: &Arc<TableInfo>) -> Option<Arc<Partitions>> {
        self.cached_partitions(table, false)
    }

    /// Like [`CatalogSnapshot::partitions`], but includes the partitions whose detach is pending.
    pub fn partitions_with_pending(&self, table: &Arc<TableInfo>) -> Option<Arc<Partitions>> {
        self.cached_partitions(table, true)
    }

    pub(crate) fn build_partitions(
        &self,
        table: &Arc<TableInfo>,
        with_pending: bool,
    ) -> Option<Arc<Partitions>> {
        let partitioning = table.partitioning.clone()?;
        let mut parts: Vec<PartitionEntry> = self
            .direct_partitions(table.oid)
            .into_iter()
            .filter(|part| with_pending || !self.is_hidden_by_detach(part.oid))
            .filter_map(|part| {
                let bound = part.partition_of.as_ref()?.bound.clone();
                let columns = table.column_map_to(&part);
                Some(PartitionEntry {
                    subpartitions: self.cached_partitions(&part, with_pending),
                    table: part,
                    bound,
                    column_map: columns,
                })
            })
            .collect();
        let rank = |part: &PartitionEntry| match part.bound {
            PartitionBound::Default => 2,
            PartitionBound::Unreadable(_) => 1,
            _ => 0,
        };
        parts.sort_by(|a, b| match (&a.bound, &b.bound) {
            (PartitionBound::Range(a, _), PartitionBound::Range(b, _)) => {
                compare_range_bounds(a, b, &partitioning.keys)
            }
            _ => (rank(a), a.table.oid).cmp(&(rank(b), b.table.oid)),
        });
        let bounds = parts.iter().map(|part| DefinitionId::PartitionBound(part.table.oid));
        let broken = [DefinitionId::PartitionKey(table.oid)]
            .into_iter()
            .chain(bounds)
            .find_map(|one| self.require_loaded(one).err());
        Some(self.with_search(Partitions {
            parent_table: table.clone(),
            partitioning,
            children: parts,
            is_inheritance: false,
            load_error: broken,
        }))
    }
}
