//! Opens the partitions and child tables of a statement's target when a row first needs them, and routes rows through the levels.
//!
//! Invariant: an execution locks a table before it looks at the table's definition, and then keeps that definition to its end. The
//! plan caches what was bound. A definition that has changed gets a new index, because a running execution may use the old one.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, PartitionBound, Partitions, TableInfo, TriggerEventSet, TriggerFiringTime,
};
use sextant_expr::foreign::ForeignRelation;
use sextant_query::bind::{Binder, ForeignKeyGraph, LateBound, PartitionConstraint, RowConstraints};
use sextant_resources::sync::Mutex;
use sextant_session::OpenDatabase;
use sextant_tables::txn::{TableLock, Transaction};
use sextant_values::{Datum, SqlResult};

use super::append_only::AppendOnly;
use super::constraints::check_bound;
use super::leaves::{HierarchyTraits, LeafTable};
use crate::ExecCx;

/// A partition at any level, or a table of an inheritance tree.
#[derive(Debug)]
pub(super) struct Member {
    pub(super) leaf: LeafTable,
    pub(super) foreign_key_graph: ForeignKeyGraph,
    bounds: Option<PartitionConstraint>,
    partitions: Option<Arc<Partitions>>,
    /// The catalog that the table was bound with.
    view: Arc<CatalogSnapshot>,
}

impl Member {
    /// Whether a row in the table's layout lies within its bounds at every level.
    pub(super) fn accepts(&self, own: &[Datum]) -> SqlResult<bool> {
        self.bounds.as_ref().map_or(Ok(true), |bounds| bounds.is_satisfied_by(own))
    }
}

/// The partitions or child tables of a target.
#[derive(Debug)]
pub(super) struct Hierarchy {
    of: Arc<Partitions>,
    pub(super) traits: HierarchyTraits,
    /// The role whose user mapping applies to foreign partitions, such as the owner of a view.
    pub(super) foreign_role: Option<u32>,
    members: AppendOnly<Arc<Member>>,
    /// The index in `members` of each table's latest definition, by OID.
    latest: Mutex<BTreeMap<u32, Arc<LateBound<usize>>>>,
}

/// A member with its index.
type Opened = (usize, Arc<Member>);

/// The tables that one execution has opened, by the address of their hierarchy and by OID.
#[derive(Default)]
pub struct OpenedTables(Mutex<BTreeMap<(usize, u32), Opened>>);

impl OpenedTables {
    /// Fails with 55006 if a routine has restructured a table after the statement opened it.
    pub fn check_not_altered(&self, db: &OpenDatabase, txn: &mut Transaction) -> SqlResult<()> {
        self.0.lock().iter().try_for_each(|((_, oid), (_, member))| {
            db.catalog.check_not_altered_in_use(txn, &member.view, std::iter::once(*oid))
        })
    }
}

impl Hierarchy {
    pub(super) fn new(of: Arc<Partitions>, of_parent: &RowConstraints) -> Hierarchy {
        let triggers = of.row_triggers();
        let on_insert = || triggers.iter().filter(|one| one.events.contains(TriggerEventSet::INSERT));
        let traits = HierarchyTraits {
            has_before_insert_triggers: on_insert().any(|one| one.time == TriggerFiringTime::Before),
            may_use_session_state: on_insert().any(|one| one.condition.is_some())
                || !of.is_inheritance && of.has_stateful_checks() != Some(false)
                || of_parent.checks.iter().any(|check| check.condition.uses_session_state()),
        };
        Hierarchy { of, traits, foreign_role: None, members: AppendOnly::default(), latest: Mutex::default() }
    }

    pub(super) fn member(&self, index: usize) -> &Member {
        self.members.get(index)
    }

    fn key(&self, oid: u32) -> (usize, u32) {
        (std::ptr::from_ref(self).addr(), oid)
    }

    fn opened(&self, oid: u32, cx: &ExecCx<'_>) -> SqlResult<Option<usize>> {
        Ok(cx.subplan_cache()?.opened_tables().0.lock().get(&self.key(oid)).map(|(index, _)| *index))
    }

    /// Returns the tables with rows that the execution has opened.
    pub(super) fn opened_leaves(&self, cx: &ExecCx<'_>) -> Vec<Arc<TableInfo>> {
        let Some(cache) = cx.subplan_cache else { return Vec::new() };
        let opened = cache.opened_tables().0.lock();
        let own = opened.range(self.key(0)..=self.key(u32::MAX)).map(|(_, (_, member))| &member.leaf.table);
        own.filter(|table| table.partitioning.is_none() && !table.is_foreign).cloned().collect()
    }

    /// Returns the index of a table, which is locked and bound first unless the execution has opened it.
    pub(super) async fn open(&self, oid: u32, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        match self.opened(oid, cx)? {
            Some(index) => Ok(index),
            None => Box::pin(self.lock_and_bind(oid, cx)).await,
        }
    }

    async fn lock_and_bind(&self, oid: u32, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        // If a routine has altered the target, that is the error, and not what the new definition rejects.
        if let Some(view) = cx.ctx.catalog_snapshot()
            && view.version != cx.db.catalog.version(Some(&*cx.txn))
        {
            cx.db.catalog.check_not_altered_in_use(
                cx.txn,
                view,
                std::iter::once(self.of.parent_table.oid),
            )?;
        }
        let cell = self.latest.lock().entry(oid).or_default().clone();
        let index =
            *cx.lock_and_bind(&cell, (oid, TableLock::RowExclusive), |binder| self.bind(oid, binder)).await?;
        let member = self.members.get(index).clone();
        cx.subplan_cache()?.opened_tables().0.lock().insert(self.key(oid), (index, member));
        Ok(index)
    }

    fn bind(&self, oid: u32, binder: &mut Binder<'_>) -> SqlResult<usize> {
        binder.inlines_functions = true;
        let mut leaf = LeafTable::new(binder.bind_hierarchy_member(&self.of.parent_table, oid)?);
        if leaf.table.is_foreign {
            let own = binder.foreign_relation(&leaf.table)?;
            let role = self.foreign_role.unwrap_or(own.role);
            let relation = ForeignRelation::new(&binder.catalog_snapshot, leaf.table.clone(), role)?;
            leaf.foreign = Some(Arc::new(ForeignRelation { domains: own.domains.clone(), ..relation }));
        }
        let partitions = binder.catalog_snapshot.partitions(&leaf.table);
        let foreign_key_graph = match partitions {
            Some(_) => ForeignKeyGraph::default(),
            None => binder.foreign_key_graph(&leaf.table, None)?,
        };
        binder.check_privileges()?;
        let (bounds, view) = (binder.partition_constraint(&leaf.table), binder.catalog_snapshot.clone());
        Ok(self.members.push(Arc::new(Member { leaf, foreign_key_graph, bounds, partitions, view })))
    }

    /// Returns the index of the table for a new row of the target. Fails with 23514 if no partition accepts it.
    pub(super) async fn route(&self, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        loop {
            match self.descend(row, cx)? {
                ControlFlow::Break(index) => return Ok(index),
                ControlFlow::Continue(oid) => _ = Box::pin(self.lock_and_bind(oid, cx)).await?,
            }
        }
    }

    /// Routes a row through the open tables. Returns the index of its leaf, or the OID of the table to open next.
    fn descend(&self, row: &[Datum], cx: &ExecCx<'_>) -> SqlResult<ControlFlow<usize, u32>> {
        if self.of.is_inheritance {
            let parent = self.of.parent_table.oid;
            return Ok(self.opened(parent, cx)?.map_or(ControlFlow::Continue(parent), ControlFlow::Break));
        }
        let (mut level, mut routed) = (&self.of, self.of.route_row(row)?);
        loop {
            let Some(part) = routed.0 else { return Err(level.no_partition_error(&routed.1)) };
            let Some(index) = self.opened(part.table.oid, cx)? else {
                return Ok(ControlFlow::Continue(part.table.oid));
            };
            let member = self.member(index);
            // A sibling for this row may have been attached before the default partition was locked.
            if let (PartitionBound::Default, Some(bounds)) = (&part.bound, &member.bounds) {
                check_bound(bounds, &member.leaf.table, &member.leaf.to_leaf_layout(row))?;
            }
            let Some(below) = &member.partitions else { return Ok(ControlFlow::Break(index)) };
            (level, routed) = (below, below.route_row(&member.leaf.to_leaf_layout(row))?);
        }
    }
}
