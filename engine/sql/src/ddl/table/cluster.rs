//! CLUSTER: rewrites a table in the order of one of its indexes, and records that index for the next CLUSTER. Rows are copied with
//! their older versions, so existing snapshots see the same data as before. VACUUM FULL does the same in the
//! present order of the rows.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{AccessMethod, IndexInfo, KeySource, ObjectAddress, Relation, TableInfo, stored};
use sextant_executor::{ExecCx, Node, SubplanCache};
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::rel::Rel;
use sextant_expr::{Expr, SortKey};
use sextant_parser::ast::{Cluster, ObjectName};
use sextant_session::parse::boolean_option;
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::stats::rewrite::RewriteReport;
use sextant_tables::table::{RowId, RowVersionScan, RowVersions};
use sextant_tables::txn::{Isolation, TableLock, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::Ddl;
use crate::ddl::steps::begin;
use crate::routines::plain_cx;

/// Rewrites a table and its indexes in a transaction of its own, unless it has been dropped.
pub(crate) fn vacuum_full<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    oid: u32,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let (mut txn, mut notices) = (begin(db, ctx, lock_timeout), Vec::new());
        let first_change = db.catalog.change_count(&txn);
        let mut ddl = Ddl::new(db, ctx, &mut txn, &mut notices);
        let is_online = ddl.view().table(oid).is_some_and(|table| ddl.must_stay_online(table));
        ddl.lock_oid(
            oid,
            if is_online { TableLock::ShareUpdateExclusive } else { TableLock::AccessExclusive },
        )
        .await?;
        let Some(table) = ddl.view().table(oid).cloned() else { return Ok(()) };
        if is_online {
            // SKIP_LOCKED applies only to the first lock.
            ddl.txn.use_session_lock_timeout();
            ddl.vacuum_full_online(&table).await?;
        } else {
            ddl.replace_by_copy(&table, TableInfo::clone(&table), None).await?;
        }
        Box::pin(db.catalog.reload_changed_objects(&mut txn, first_change)).await?;
        txn.commit().await.map(|_| ()).map_err(SqlError::from)
    })
}

/// Appends rows of `table` to `copy`, without the values of dropped columns.
async fn copy_live_columns(
    txn: &mut Transaction,
    table: &TableInfo,
    copy: &TableInfo,
    mut rows: Vec<RowVersions>,
) -> SqlResult<()> {
    let first = copy.store.allocate_row_ids(rows.len() as u64).await?;
    for (id, versions) in (first.0..).map(RowId).zip(&mut rows) {
        let old_id = versions.row_id;
        for bytes in versions.rows_mut() {
            let is_live = |n: usize| table.columns.get(n).is_some_and(|column| !column.dropped);
            let mut row = stored::decode(table, old_id, bytes, is_live).await?;
            stored::clear_dropped_columns(table, &mut row);
            *bytes = stored::encode_new_row(txn, copy, id, &row).await?;
        }
    }
    Ok(copy.store.insert_reencoded(txn, first, rows).await?)
}

impl Ddl<'_> {
    /// Executes CLUSTER. Without a table name, reclusters all previously clustered tables that the current role owns. Outside a
    /// transaction block, each of several tables or partitions has a transaction of its own, so only one is locked at a time.
    pub(crate) async fn cluster(&mut self, cluster: &Cluster) -> SqlResult<()> {
        let (db, ctx, verbose) = (self.db, self.ctx, is_verbose(cluster)?);
        let is_one_table = match &cluster.table {
            Some(name) => {
                !matches!(self.find(name)?, Some(Relation::Table(table)) if table.partitioning.is_some())
            }
            None => false,
        };
        if is_one_table || ctx.is_in_block || ctx.is_in_routine() || self.txn.id().is_some() {
            for index in self.indexes_to_cluster_by(cluster).await? {
                self.cluster_by(&index, verbose).await?;
            }
            return Ok(());
        }
        let mut listing = self.txn.begin_inner(Isolation::ReadCommitted);
        let indexes = Ddl::new(db, ctx, &mut listing, self.notices).indexes_to_cluster_by(cluster).await?;
        listing.rollback();
        self.txn.end_statement();
        for index in indexes {
            let mut txn = self.txn.begin_inner(Isolation::ReadCommitted);
            let first_change = db.catalog.change_count(&txn);
            Ddl::new(db, ctx, &mut txn, self.notices).cluster_by(&index, verbose).await?;
            Box::pin(db.catalog.reload_changed_objects(&mut txn, first_change)).await?;
            txn.commit().await?;
        }
        Ok(())
    }

    /// Returns an index for each table that the statement rewrites. It locks only the table that the statement names.
    async fn indexes_to_cluster_by(&mut self, cluster: &Cluster) -> SqlResult<Vec<Arc<IndexInfo>>> {
        let Some(name) = &cluster.table else {
            let view = self.view();
            let indexes = view.relations().filter_map(|relation| match relation {
                Relation::Table(table) if !self.ctx.is_others_temporary_schema(&view, table.namespace) => {
                    marked(table)
                }
                _ => None,
            });
            return Ok(indexes.cloned().collect());
        };
        if let Some(Relation::Table(table)) = self.find(name)? {
            self.refuse_blocking_rewrite(&table)?;
        }
        let table = self.lock_to_maintain(name, TableLock::AccessExclusive).await?;
        let index = match &cluster.index {
            Some(index) => to_cluster_by(&table, index)?,
            None => marked(&table).cloned().ok_or_else(|| {
                let message = format!("there is no previously clustered index for table \"{}\"", table.name);
                SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
            })?,
        };
        if table.partitioning.is_some() {
            self.refuse_in_block("CLUSTER")?;
        }
        let (view, mut pending, mut leaves) = (self.view(), vec![index], Vec::new());
        while let Some(index) = pending.pop() {
            if !view.is_partitioned(index.table) {
                leaves.push(index);
                continue;
            }
            for part in view.direct_partitions(index.table).iter().rev() {
                let own = part.indexes.iter().find(|own| view.partition_parent(own.oid) == Some(index.oid));
                pending.extend(own.cloned());
            }
        }
        Ok(leaves)
    }

    /// Rewrites the table of an index, unless the index is gone or the role may not. Such a table is not awaited either.
    async fn cluster_by(&mut self, index: &IndexInfo, verbose: bool) -> SqlResult<()> {
        let (role, on) = (self.ctx.role(), ObjectAddress::Relation(index.table, 0));
        if !self.view().may_maintain(role, on) {
            return Ok(());
        }
        self.view().table(index.table).map_or(Ok(()), |table| self.refuse_blocking_rewrite(table))?;
        self.lock_oid(index.table, TableLock::AccessExclusive).await?;
        let view = self.view();
        let table = view.table(index.table).filter(|_| view.may_maintain(role, on));
        let (Some(table), Some(Relation::Index(index))) = (table, view.relation(index.oid)) else {
            return Ok(());
        };
        self.refuse_pending("CLUSTER", table).await?;
        if verbose {
            let message =
                format!("clustering \"{}.{}\" by index \"{}\"", table.schema, table.name, index.name);
            self.notices.push(Notice { severity: "INFO", fields: SqlError::new("00000", message) });
        }
        self.replace_by_copy(table, with_mark(table, Some(index.oid)), Some(&**index)).await
    }

    /// Copies a locked table into new trees with the definition `changed`, in the order of `index` if given.
    async fn replace_by_copy(
        &mut self,
        table: &Arc<TableInfo>,
        changed: TableInfo,
        index: Option<&IndexInfo>,
    ) -> SqlResult<()> {
        let mut changed = self.db.catalog.create_empty_copy(self.txn, table, changed).await?;
        let (command, index_oid) = index.map_or(("VACUUM FULL", 0), |index| ("CLUSTER", index.oid));
        let report = RewriteReport::begin(&table.store, command, index_oid);
        report.begin_scan();
        self.copy_in_order(table, index, &changed, &report).await?;
        self.txn.begin_statement();
        let build = self.db.catalog.refill_indexes(self.txn, &mut changed, self.ctx.maintenance_memory());
        report.build_indexes(table.indexes.len(), Box::pin(build)).await?;
        self.db.catalog.alter_table(self.txn, table, changed).await.map(|_| ())
    }

    async fn copy_in_order(
        &mut self,
        table: &Arc<TableInfo>,
        index: Option<&IndexInfo>,
        copy: &TableInfo,
        report: &RewriteReport,
    ) -> SqlResult<()> {
        let (alias, locking, with_id) = (table.name.clone(), None, true);
        let rows = Rel::Table { table: table.clone(), alias, locking, with_id };
        let keys = index
            .iter()
            .flat_map(|index| &index.columns)
            .map(|part| {
                let expr = match &part.source {
                    KeySource::Column(n) => Expr::Column(*n),
                    KeySource::Expr(formula) => index_expr_tree(formula).clone(),
                };
                SortKey { expr, ty: part.ty, order: part.order }
            })
            .collect();
        let sorted = if index.is_some() { Rel::Sort(Box::new(rows), keys) } else { rows };
        let plan = sextant_planner::plan(
            Rel::Project(Box::new(sorted), vec![Expr::Column(table.columns.len())]),
            self.ctx.execution_paths().rewrites,
        );
        // Use a fresh snapshot: one taken before the lock would miss rows committed since.
        let (snapshot, remembered) = (self.txn.unbounded_snapshot(), SubplanCache::default());
        let plain = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let mut cx = ExecCx { subplan_cache: Some(&remembered), ..plain };
        let (mut node, mut versions) = (Node::new(&plan), RowVersionScan::default());
        // A column of fixed size takes its space even as a NULL.
        let has_dropped = table.columns.iter().any(|column| column.dropped && !column.ty.is_fixed_length());
        while let Some(batch) = node.next_batch(&mut cx).await? {
            let ids = batch.rows().filter_map(|row| row[0].as_i64()).map(|id| RowId(id.cast_unsigned()));
            let ids: Vec<RowId> = ids.collect();
            report.count_rows(ids.len());
            if has_dropped {
                let rows = versions.look_up(&table.store, &ids).await?;
                copy_live_columns(cx.txn, table, copy, rows).await?;
            } else {
                copy.store.copy_from(cx.txn, &table.store, &ids).await?;
            }
        }
        drop(versions);
        Ok(copy.store.copy_deleted_from(cx.txn, &table.store).await?)
    }

    /// Executes ALTER TABLE ... CLUSTER ON or SET WITHOUT CLUSTER, which selects the index for the next CLUSTER.
    pub(crate) async fn mark_clustered(&mut self, name: &ObjectName, index: Option<&str>) -> SqlResult<()> {
        let table = self.lock(name, TableLock::ShareUpdateExclusive).await?;
        let index = index.map(|index| to_cluster_by(&table, index)).transpose()?;
        if index.is_some() && table.partitioning.is_some() {
            let message = "cannot mark index clustered in partitioned table";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let changed = with_mark(&table, index.map(|index| index.oid));
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }
}

fn is_verbose(cluster: &Cluster) -> SqlResult<bool> {
    cluster.options.iter().try_fold(false, |_, option| match option.name.as_str() {
        "verbose" => boolean_option(option.value.as_ref())
            .ok_or_else(|| SqlError::syntax("verbose requires a Boolean value")),
        name => Err(SqlError::syntax(format!("unrecognized CLUSTER option \"{name}\""))),
    })
}

/// Returns the index that is marked as the table's clustering index.
fn marked(table: &TableInfo) -> Option<&Arc<IndexInfo>> {
    table.indexes.iter().find(|index| index.clustered)
}

fn with_mark(table: &TableInfo, clustered_by: Option<u32>) -> TableInfo {
    let mut changed = table.clone();
    for index in &mut changed.indexes {
        let clustered = clustered_by == Some(index.oid);
        if index.clustered != clustered {
            *index = Arc::new(IndexInfo { clustered, ..IndexInfo::clone(index) });
        }
    }
    changed
}

/// Looks up an index of the table and checks that it can order all rows.
fn to_cluster_by(table: &TableInfo, name: &str) -> SqlResult<Arc<IndexInfo>> {
    let index = table.indexes.iter().find(|index| index.name == name).ok_or_else(|| {
        let message = format!("index \"{name}\" for table \"{}\" does not exist", table.name);
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })?;
    let refused = |message: String| Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    // The rows are sorted by their values, which puts near shapes side by side.
    let has_order = index.method == AccessMethod::Btree
        || index.method == AccessMethod::Gist && index.columns.iter().all(|part| part.ty.is_comparable());
    match () {
        () if !has_order => refused(format!(
            "cannot cluster on index \"{name}\" because access method does not support clustering"
        )),
        () if index.predicate.is_some() => refused(format!("cannot cluster on partial index \"{name}\"")),
        () if !index.valid => refused(format!("cannot cluster on invalid index \"{name}\"")),
        () => Ok(index.clone()),
    }
}
