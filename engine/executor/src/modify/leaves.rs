//! The tables that store the rows of a statement's target (the table itself, or its partitions or child tables), and the routing
//! of rows to them.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{Partitions, RowBatch, TableInfo, is_identity_mapping, stored};
use sextant_query::bind;
use sextant_query::bind::{PartitionConstraint, PolicyCheck, RowConstraints, Triggers};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::{EnforceConstraints, check_bound, outside_bound};
use super::moving::trigger_moved_row_error;
use super::policies::{PolicyRowKind, check_policies};
use crate::ExecCx;

/// A table that stores rows of a statement's target: the target itself, a leaf partition or a child table.
#[derive(Debug)]
pub struct LeafTable {
    pub table: Arc<TableInfo>,
    /// The generated columns and constraints that apply to each new row.
    pub constraints: RowConstraints,
    /// The position in this table of each target column, or `None` if the two layouts are identical.
    columns: Option<Arc<[Option<usize>]>>,
    /// Whether this table has columns that the target table lacks.
    pub(super) has_more: bool,
    /// The target's columns that belong to a unique key of this table.
    pub unique_key_columns: Vec<usize>,
}

/// All tables that store rows of a statement's target.
#[derive(Debug)]
pub struct TargetLeafTables {
    partitions: Option<Arc<Partitions>>,
    /// The partition bounds of the target, if it is itself a partition.
    above: Option<PartitionConstraint>,
    all: Vec<LeafTable>,
}

impl LeafTable {
    /// Converts a row from the target table's column layout to this table's.
    pub fn to_leaf_layout<'r>(&self, row: &'r [Datum]) -> Cow<'r, [Datum]> {
        let Some(columns) = &self.columns else { return Cow::Borrowed(row) };
        let mut own = vec![Datum::Null; self.table.columns.len()];
        for (value, at) in row.iter().zip(columns.iter()) {
            if let Some(at) = at {
                own[*at] = value.clone();
            }
        }
        Cow::Owned(own)
    }

    /// Converts new values for the existing row `id` to this table's layout. Columns that the target table lacks keep their stored
    /// values.
    pub async fn to_leaf_layout_with_stored_columns<'r>(
        &self,
        id: RowId,
        row: &'r [Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Cow<'r, [Datum]>> {
        let Some(columns) = self.columns.as_ref().filter(|_| self.has_more) else {
            return Ok(self.to_leaf_layout(row));
        };
        Box::pin(async {
            let (newest, mut bytes) = (cx.txn.unbounded_snapshot(), Vec::new());
            if !self.table.store.get(&newest, id, &mut bytes).await? {
                return Ok(self.to_leaf_layout(row));
            }
            let mut own = stored::decode(&self.table, id, &bytes, |_| true).await?;
            for (value, at) in row.iter().zip(columns.iter()) {
                if let Some(at) = at {
                    own[*at] = value.clone();
                }
            }
            Ok(Cow::Owned(own))
        })
        .await
    }

    /// Maps columns of the target to this table's columns.
    pub(crate) fn to_leaf_columns(&self, set: &[usize]) -> Arc<[usize]> {
        set.iter().filter_map(|n| self.columns.as_ref().map_or(Some(*n), |columns| columns[*n])).collect()
    }

    /// Converts a row from this table's column layout to the target table's.
    pub fn to_target_layout(&self, own: Vec<Datum>) -> Vec<Datum> {
        let Some(columns) = &self.columns else { return own };
        columns.iter().map(|at| at.map_or(Datum::Null, |at| own[at].clone())).collect()
    }
}

impl TargetLeafTables {
    pub fn new(bound: bind::LeafTables) -> TargetLeafTables {
        let is_in_key = |table: &TableInfo, n| {
            table.indexes.iter().any(|index| index.can_be_referenced() && index.has_column(n))
        };
        let leaf =
            |(table, rules, columns): (Arc<TableInfo>, RowConstraints, Arc<[Option<usize>]>)| LeafTable {
                has_more: (0..table.columns.len()).any(|n| !columns.contains(&Some(n))),
                unique_key_columns: (0..columns.len())
                    .filter(|n| columns[*n].is_some_and(|own| is_in_key(&table, own)))
                    .collect(),
                columns: (!is_identity_mapping(&columns, table.columns.len())).then_some(columns),
                table,
                constraints: rules,
            };
        TargetLeafTables {
            partitions: bound.partitions,
            above: bound.partition_constraint,
            all: bound.tables.into_iter().map(leaf).collect(),
        }
    }

    pub fn as_slice(&self) -> &[LeafTable] {
        &self.all
    }

    pub fn get(&self, n: usize) -> &LeafTable {
        &self.all[n]
    }

    /// Returns the statement's target table.
    fn table(&self) -> &TableInfo {
        self.partitions.as_ref().map_or(&self.all[0].table, |partitions| &partitions.parent_table)
    }

    /// Whether the target has partitions or child tables, so that each row carries the OID of its table.
    pub fn has_child_tables(&self) -> bool {
        self.partitions.is_some()
    }

    /// Returns the index of the leaf table with this OID.
    pub fn index_of(&self, oid: i64) -> SqlResult<usize> {
        let found = self.all.iter().position(|leaf| i64::from(leaf.table.oid) == oid);
        found.ok_or_else(|| {
            SqlError::internal("row belongs to a partition that is not among the statement's target tables")
        })
    }

    /// Routes a row of the target to a leaf table and returns its index. Fails with 23514 if no partition accepts the row.
    pub fn route_row(&self, row: &[Datum]) -> SqlResult<usize> {
        match &self.partitions {
            None => Ok(0),
            // With inheritance, new rows go to the parent table, which is the first leaf.
            Some(partitions) if partitions.is_inheritance => Ok(0),
            Some(partitions) => {
                self.above.iter().try_for_each(|above| check_bound(above, &partitions.parent_table, row))?;
                self.index_of(i64::from(partitions.leaf_for_row(row)?.oid))
            }
        }
    }

    /// Whether the target is an inheritance parent, in which case rows never move between tables.
    pub fn is_inheritance_parent(&self) -> bool {
        self.partitions.as_ref().is_some_and(|partitions| partitions.is_inheritance)
    }

    /// Whether a row that a trigger has modified still belongs to the partition at index `at`.
    pub fn is_row_in_partition(&self, at: usize, own: &[Datum]) -> SqlResult<bool> {
        if !self.has_child_tables() {
            return self.all[at].constraints.satisfies_partition_bounds(own);
        }
        match self.route_row(&self.all[at].to_target_layout(own.to_vec())) {
            Err(error) if error.sqlstate == sqlstate::CHECK_VIOLATION => Ok(false),
            place => Ok(place? == at),
        }
    }

    /// Checks that a row still belongs to partition `at` after that partition's BEFORE INSERT triggers.
    /// `proposed` is the row before the triggers, in the target's layout, and `new` is the row that they
    /// returned.
    pub fn check_partition_after_triggers(
        &self,
        triggers: &Triggers,
        at: usize,
        proposed: &[Datum],
        new: &[Datum],
    ) -> SqlResult<()> {
        let leaf = &self.all[at];
        match self.is_row_in_partition(at, new)? {
            true => Ok(()),
            false if *leaf.to_leaf_layout(proposed) == *new => Err(outside_bound(&leaf.table, new)),
            false => Err(trigger_moved_row_error(triggers, &leaf.table, new)),
        }
    }

    /// Routes a new row, computes its generated columns, and checks row-level security policies and then constraints. Returns the
    /// leaf index and the row in that leaf's layout. `from` locates the old version of an updated row; with inheritance, the row
    /// stays in that table.
    pub async fn route_and_validate(
        &self,
        row: Vec<Datum>,
        from: Option<(usize, RowId)>,
        policies: &[PolicyCheck],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<(usize, Vec<Datum>)> {
        let (at, mut own) = match from {
            Some((from, id)) if self.is_inheritance_parent() => {
                (from, self.all[from].to_leaf_layout_with_stored_columns(id, &row, cx).await?.into_owned())
            }
            _ => {
                let at = self.route_row(&row)?;
                let own = match &self.all[at].columns {
                    None => row,
                    Some(_) => self.all[at].to_leaf_layout(&row).into_owned(),
                };
                (at, own)
            }
        };
        if from.is_none_or(|(from, _)| from == at) {
            return self.validate_in_leaf((at, from.map(|(_, id)| id)), own, policies, cx).await;
        }
        // A row that moves is checked after the BEFORE INSERT triggers of its new partition.
        self.all[at].constraints.compute_generated_columns(&mut own, cx).await?;
        Ok((at, own))
    }

    /// Computes generated columns and checks policies and constraints for a row that is already in the layout of leaf `at`.
    pub(crate) async fn validate_in_leaf(
        &self,
        (at, updated): (usize, Option<RowId>),
        mut own: Vec<Datum>,
        policies: &[PolicyCheck],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<(usize, Vec<Datum>)> {
        let leaf = &self.all[at];
        leaf.constraints.compute_generated_columns(&mut own, cx).await?;
        if !policies.is_empty() {
            self.check_policies_in_leaf(at, &own, policies, cx).await?;
        }
        let validated = leaf.constraints.validate_row(&leaf.table, &own, cx).await;
        match (validated, updated) {
            (Err(error), Some(id)) => {
                Err(Box::pin(super::constraints::with_unread_values(error, &leaf.table, (id, &own), cx))
                    .await?)
            }
            (validated, _) => validated.map(|()| (at, own)),
        }
    }

    /// Checks the policies for a new row that is in the layout of leaf `at`.
    pub(crate) async fn check_policies_in_leaf(
        &self,
        at: usize,
        own: &[Datum],
        policies: &[PolicyCheck],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let shared = self.all[at].to_target_layout(own.to_vec());
        check_policies(self.table(), policies, (&shared, PolicyRowKind::New), cx).await
    }

    /// Routes and validates a batch of new rows, and appends those before the first error to `parts`. Consecutive
    /// rows for the same leaf table form one batch.
    pub(crate) async fn route_and_validate_all(
        &self,
        mut rows: RowBatch,
        policies: &[PolicyCheck],
        parts: &mut Vec<(usize, RowBatch)>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        if !self.has_child_tables() && self.all[0].constraints.generated_columns.is_empty() {
            let (leaf, mut valid) = (&self.all[0], 0);
            let result = async {
                for row in rows.rows() {
                    check_policies(&leaf.table, policies, (row, PolicyRowKind::New), cx).await?;
                    leaf.constraints.validate_row(&leaf.table, row, cx).await?;
                    valid += 1;
                }
                SqlResult::Ok(())
            }
            .await;
            rows.truncate(valid);
            parts.extend((valid > 0).then_some((0, rows)));
            return result;
        }
        for row in rows.into_rows() {
            let (at, own) = self.route_and_validate(row, None, policies, cx).await?;
            if parts.last().is_none_or(|(last, _)| *last != at) {
                parts.push((at, RowBatch::new(own.len())));
            }
            if let Some((_, batch)) = parts.last_mut() {
                batch.push(own);
            }
        }
        Ok(())
    }
}
