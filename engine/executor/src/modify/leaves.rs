//! The tables that store the rows of a statement's target (the table itself, or its partitions or child tables), and the routing
//! of rows to them.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use sextant_catalog::{PartitionColumnMap, Partitions, RowBatch, TableInfo, is_identity_mapping, stored};
use sextant_expr::foreign::ForeignRelation;
use sextant_query::bind;
use sextant_query::bind::{ForeignKeyGraph, PartitionConstraint, PolicyCheck, RowConstraints, Triggers};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::{EnforceConstraints, check_bound, outside_bound};
use super::hierarchy::Hierarchy;
use super::moving::trigger_moved_row_error;
use super::write_checks::{PolicyRowKind, check_policies};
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
    /// The OIDs of the arbiter indexes of ON CONFLICT, once a row has needed them.
    pub(super) arbiters: OnceLock<SqlResult<Vec<u32>>>,
    /// The server's table, if this is a foreign partition.
    pub foreign: Option<Arc<ForeignRelation>>,
}

/// All tables that store rows of a statement's target.
#[derive(Debug)]
pub struct TargetLeafTables {
    partitions: Option<Arc<Partitions>>,
    /// The partition bounds of the target, if it is itself a partition.
    above: Option<PartitionConstraint>,
    /// The tables that were bound with the statement. Empty if there is a `hierarchy`.
    all: Vec<LeafTable>,
    hierarchy: Option<Box<Hierarchy>>,
}

/// What an INSERT must know about partitions before it has bound any.
#[derive(Debug)]
pub struct HierarchyTraits {
    pub has_before_insert_triggers: bool,
    /// Whether a CHECK constraint or a trigger's condition may read the session's state, as `currval` does.
    pub may_use_session_state: bool,
}

impl LeafTable {
    pub(super) fn new(
        (table, constraints, columns): (Arc<TableInfo>, RowConstraints, PartitionColumnMap),
    ) -> LeafTable {
        let is_in_key =
            |n| table.indexes.iter().any(|index| index.can_be_referenced() && index.has_column(n));
        LeafTable {
            has_more: columns.iter().flatten().count() < table.columns.len(),
            unique_key_columns: (0..columns.len()).filter(|n| columns[*n].is_some_and(is_in_key)).collect(),
            columns: (!is_identity_mapping(&columns, table.columns.len())).then_some(columns),
            table,
            constraints,
            arbiters: OnceLock::new(),
            foreign: None,
        }
    }

    /// Like [`LeafTable::to_leaf_layout`], for a row that the caller owns.
    pub fn owned_in_leaf_layout(&self, row: Vec<Datum>) -> Vec<Datum> {
        if self.columns.is_none() { row } else { self.to_leaf_layout(&row).into_owned() }
    }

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

    /// Like [`LeafTable::to_target_layout`], but appends the values to `out`.
    pub(super) fn append_in_target_layout(&self, own: &[Datum], out: &mut Vec<Datum>) {
        match &self.columns {
            None => out.extend_from_slice(own),
            Some(columns) => {
                out.extend(columns.iter().map(|at| at.map_or(Datum::Null, |at| own[at].clone())))
            }
        }
    }

    /// Whether an update changes a column of a unique key. `old` has the target's layout, and `new` this table's.
    pub(super) fn changes_unique_key(&self, old: &[Datum], new: &[Datum]) -> bool {
        let place = |n: usize| self.columns.as_ref().map_or(Some(n), |columns| columns[n]);
        self.unique_key_columns.iter().any(|n| place(*n).is_some_and(|at| old[*n] != new[at]))
    }
}

impl TargetLeafTables {
    pub fn new(mut bound: bind::LeafTables) -> TargetLeafTables {
        let hierarchy = match (&bound.partitions, &bound.tables[..]) {
            (Some(of), [(table, constraints, _)]) if table.oid == of.parent_table.oid => {
                Some(Box::new(Hierarchy::new(of.clone(), constraints)))
            }
            _ => None,
        };
        if hierarchy.is_some() {
            bound.tables.clear();
        }
        TargetLeafTables {
            hierarchy,
            partitions: bound.partitions,
            above: bound.partition_constraint,
            all: bound.tables.into_iter().map(LeafTable::new).collect(),
        }
    }

    /// Makes all foreign partitions use the user mapping of `one` of them. Without this, they use that of the current role.
    pub(super) fn with_foreign_role(mut self, one: Option<&ForeignRelation>) -> TargetLeafTables {
        self.hierarchy.iter_mut().for_each(|hierarchy| hierarchy.foreign_role = one.map(|one| one.role));
        self
    }

    pub(super) fn has_row_triggers_in_partitions(&self) -> bool {
        self.partitions.as_ref().is_some_and(|partitions| !partitions.row_triggers().is_empty())
    }

    /// Whether the target of a planned statement has foreign partitions.
    pub(super) fn has_foreign_partitions(&self) -> bool {
        self.hierarchy.as_ref().is_some_and(|hierarchy| hierarchy.foreign_role.is_some())
    }

    /// Returns the tables that were bound with the statement.
    pub fn as_slice(&self) -> &[LeafTable] {
        &self.all
    }

    #[inline]
    pub fn get(&self, n: usize) -> &LeafTable {
        match &self.hierarchy {
            Some(hierarchy) => &hierarchy.member(n).leaf,
            None => &self.all[n],
        }
    }

    /// Returns the foreign keys and triggers of leaf `n`, given those of the target.
    #[inline]
    pub fn graph_of<'a>(&'a self, n: usize, of_target: &'a ForeignKeyGraph) -> &'a ForeignKeyGraph {
        self.hierarchy.as_ref().map_or(of_target, |hierarchy| &hierarchy.member(n).foreign_key_graph)
    }

    pub fn hierarchy_traits(&self) -> Option<&HierarchyTraits> {
        self.hierarchy.as_ref().map(|hierarchy| &hierarchy.traits)
    }

    /// Returns the statement's target table.
    fn table(&self) -> &TableInfo {
        match &self.partitions {
            Some(partitions) => &partitions.parent_table,
            None => &self.all[0].table,
        }
    }

    /// Whether the table with this OID stores rows of the target.
    pub(super) fn contains(&self, oid: u32) -> bool {
        self.partitions.as_ref().map_or(self.table().oid == oid, |partitions| partitions.leaf(oid).is_some())
    }

    /// Returns the index of the leaf table with this OID, and locks and binds it if necessary.
    pub(super) async fn open(&self, oid: u32, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        match &self.hierarchy {
            Some(hierarchy) => hierarchy.open(oid, cx).await,
            None => self.index_of(oid.into()),
        }
    }

    /// Routes a row of the target to a leaf table, which is locked and bound if necessary, and returns its index. Fails with 23514
    /// if no partition accepts the row. `cx` must have the same subplan cache for all rows of a statement.
    #[inline]
    pub async fn route(&self, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        let Some(hierarchy) = &self.hierarchy else { return self.route_row(row) };
        if let Some(above) = &self.above {
            check_bound(above, self.table(), row)?;
        }
        hierarchy.route(row, cx).await
    }

    /// Counts changed rows for automatic ANALYZE. They are spread evenly over the tables that the statement has opened.
    pub(super) fn record_changes(&self, count: u64, cx: &ExecCx<'_>) {
        let Some(hierarchy) = &self.hierarchy else { return self.table().activity.record_changes(count) };
        let leaves = hierarchy.opened_leaves(cx);
        leaves.iter().for_each(|leaf| leaf.activity.record_changes(count.div_ceil(leaves.len() as u64)));
    }

    /// Whether the target has partitions or child tables, so that each row carries the OID of its table.
    pub fn has_child_tables(&self) -> bool {
        self.partitions.is_some()
    }

    /// Returns the index of a table that was bound with the statement.
    pub fn index_of(&self, oid: i64) -> SqlResult<usize> {
        let found = self.all.iter().position(|leaf| i64::from(leaf.table.oid) == oid);
        found.ok_or_else(|| {
            SqlError::internal("row belongs to a partition that is not among the statement's target tables")
        })
    }

    /// Like [`TargetLeafTables::route`], for tables that were bound with the statement.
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
        if let Some(hierarchy) = &self.hierarchy {
            return hierarchy.member(at).accepts(own);
        }
        if !self.has_child_tables() {
            return self.get(at).constraints.satisfies_partition_bounds(own);
        }
        match self.route_row(&self.get(at).to_target_layout(own.to_vec())) {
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
        let leaf = self.get(at);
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
                (from, self.get(from).to_leaf_layout_with_stored_columns(id, &row, cx).await?.into_owned())
            }
            _ if !self.has_child_tables() => (0, row),
            Some((from, _)) if self.is_row_in_partition(from, &self.get(from).to_leaf_layout(&row))? => {
                (from, self.get(from).owned_in_leaf_layout(row))
            }
            _ => {
                let at = self.route(&row, cx).await?;
                (at, self.get(at).owned_in_leaf_layout(row))
            }
        };
        if from.is_none_or(|(from, _)| from == at) {
            return self.validate_in_leaf((at, from.map(|(_, id)| id)), own, policies, cx).await;
        }
        // A row that moves is checked after the BEFORE INSERT triggers of its new partition.
        self.get(at).constraints.compute_generated_columns(&mut own, cx).await?;
        Ok((at, own))
    }

    /// Computes generated columns and checks policies and constraints for a row that is already in the layout of leaf `at`.
    pub async fn validate_in_leaf(
        &self,
        (at, updated): (usize, Option<RowId>),
        mut own: Vec<Datum>,
        policies: &[PolicyCheck],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<(usize, Vec<Datum>)> {
        let leaf = self.get(at);
        leaf.constraints.compute_generated_columns(&mut own, cx).await?;
        if !policies.is_empty() {
            self.check_policies_in_leaf(at, &own, policies, cx).await?;
        }
        // The constraints of a foreign table are left to its server.
        if leaf.table.is_foreign {
            return Ok((at, own));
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
        let shared = self.get(at).to_target_layout(own.to_vec());
        check_policies(self.table(), policies, (&shared, PolicyRowKind::New), cx).await
    }

    /// Routes and validates a batch of new rows, and appends those before the first error to `parts`. Consecutive
    /// rows for the same leaf table form one batch. Stops at a partition for which `takes_single_rows` holds, and returns the
    /// remaining rows.
    pub(crate) async fn route_and_validate_all(
        &self,
        mut rows: RowBatch,
        policies: &[PolicyCheck],
        takes_single_rows: &(dyn Fn(usize) -> bool + Sync),
        parts: &mut Vec<(usize, RowBatch)>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<RowBatch>> {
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
            return result.map(|()| None);
        }
        let mut rows = rows.into_rows();
        while let Some(row) = rows.next() {
            let at = self.route(&row, cx).await?;
            let is_other_leaf = parts.last().is_none_or(|(last, _)| *last != at);
            if is_other_leaf && takes_single_rows(at) {
                let mut rest = RowBatch::from_row(row);
                rows.for_each(|row| rest.push(row));
                return Ok(Some(rest));
            }
            let own = self.get(at).owned_in_leaf_layout(row);
            let (_, own) = self.validate_in_leaf((at, None), own, policies, cx).await?;
            match parts.last_mut() {
                Some((_, batch)) if !is_other_leaf => batch.push(own),
                _ => parts.push((at, RowBatch::from_row(own))),
            }
        }
        Ok(None)
    }
}
