//! REINDEX: rebuilds indexes into new trees. Readers go on with the old trees, which are freed when no snapshot needs them.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{CatalogSnapshot, LocalName, ObjectAddress, Relation, TableInfo};
use sextant_query::bind::lookup_relation;
use sextant_session::{Notice, OpenDatabase, ReindexObjectKind, ReindexSpec, SessionContext};
use sextant_tables::stats::progress::as_reindex;
use sextant_tables::txn::{TableLock, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::steps::begin;
use crate::ddl::{Ddl, refuse_system, reindex_concurrently, undefined_schema};
use crate::row_details::reveal_to_session;

/// Returns the lock on the table. Readers are blocked while an earlier build may take over a prepared REINDEX.
fn table_lock(db: &OpenDatabase) -> TableLock {
    if db.txns.pool().has_online_ddl_format() { TableLock::Share } else { TableLock::AccessExclusive }
}

/// Runs REINDEX and returns its notices.
pub fn reindex<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    spec: &'a ReindexSpec,
) -> BoxFuture<'a, SqlResult<Vec<Notice>>> {
    Box::pin(async move {
        as_reindex(run(db, ctx, txn, spec))
            .await
            .map_err(|error| reveal_to_session(db, ctx, Some(txn), error))
    })
}

async fn run(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    spec: &ReindexSpec,
) -> SqlResult<Vec<Notice>> {
    let mut notices = Vec::new();
    txn.begin_statement();
    let first_change = db.catalog.change_count(txn);
    let mut ddl = Ddl::new(db, ctx, txn, &mut notices);
    for (table, indexes) in ddl.lock_reindex_targets(spec, table_lock(db)).await? {
        if indexes.is_empty() {
            let message = format!("table \"{}\" has no indexes to reindex", table.name);
            ddl.notices.push(Notice::new(message));
        } else {
            ddl.lock_and_rebuild(table.oid, &indexes).await?;
        }
    }
    ddl.add_missing_partition_indexes(spec).await?;
    Box::pin(db.catalog.reload_changed_objects(txn, first_change)).await?;
    Ok(notices)
}

/// Whether REINDEX names a partitioned table or one of its indexes.
#[must_use]
pub fn reindexes_partitions(db: &OpenDatabase, ctx: &SessionContext, spec: &ReindexSpec) -> bool {
    let (view, (schema, name)) = (db.catalog.view(None), &spec.name);
    match (&spec.of, lookup_relation(&view, ctx, LocalName::new(schema.as_deref(), name))) {
        (ReindexObjectKind::Table, Ok(Some(Relation::Table(table)))) => table.partitioning.is_some(),
        (ReindexObjectKind::Index, Ok(Some(Relation::Index(index)))) => view.is_partitioned(index.table),
        _ => false,
    }
}

/// Rebuilds the indexes of one partition at a time, so that the others stay usable.
async fn run_by_partition(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    spec: &ReindexSpec,
    lock_timeout: Option<Duration>,
) -> SqlResult<Vec<Notice>> {
    let (mut txn, mut notices) = (begin(db, ctx, lock_timeout), Vec::new());
    let mut ddl = Ddl::new(db, ctx, &mut txn, &mut notices);
    let targets = ddl.lock_reindex_targets(spec, TableLock::AccessShare).await?;
    ddl.add_missing_partition_indexes(spec).await?;
    db.catalog.commit_ddl_step(txn).await?;
    for (table, indexes) in targets {
        let mut txn = begin(db, ctx, lock_timeout);
        Ddl::new(db, ctx, &mut txn, &mut notices).lock_and_rebuild(table.oid, &indexes).await?;
        db.catalog.commit_ddl_step(txn).await?;
    }
    Ok(notices)
}

/// Runs REINDEX of a schema, a database or a partitioned table, with one transaction per table. Must be called outside a transaction.
pub fn reindex_all<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    spec: &'a ReindexSpec,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<Vec<Notice>>> {
    Box::pin(run_all(db, ctx, spec, lock_timeout))
}

async fn run_all(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    spec: &ReindexSpec,
    lock_timeout: Option<Duration>,
) -> SqlResult<Vec<Notice>> {
    if matches!(spec.of, ReindexObjectKind::Table | ReindexObjectKind::Index) {
        let done = as_reindex(run_by_partition(db, ctx, spec, lock_timeout)).await;
        return done.map_err(|error| reveal_to_session(db, ctx, None, error));
    }
    let mut notices = Vec::new();
    for name in tables_of(&db.catalog.view(None), ctx, spec)? {
        let one = ReindexSpec { of: ReindexObjectKind::Table, name, ..spec.clone() };
        let told = if spec.concurrently {
            reindex_concurrently(db, ctx, &one, lock_timeout).await
        } else {
            let mut txn = begin(db, ctx, lock_timeout);
            match reindex(db, ctx, &mut txn, &one).await {
                Ok(told) => txn.commit().await.map(|_| told).map_err(SqlError::from),
                Err(error) => Err(error),
            }
        };
        match told {
            Ok(mut told) => notices.append(&mut told),
            // The table was dropped concurrently.
            Err(error) if error.sqlstate == sqlstate::UNDEFINED_TABLE => {}
            Err(error) => return Err(error),
        }
    }
    Ok(notices)
}

/// Returns the schema and name of each indexed table that the current role owns in the target schema or database.
fn tables_of(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    spec: &ReindexSpec,
) -> SqlResult<Vec<(Option<String>, String)>> {
    let (_, name) = &spec.name;
    let schema = match spec.of {
        ReindexObjectKind::Schema => {
            Some(ctx.schema_oid_by_name(view, name)?.ok_or_else(|| undefined_schema(name))?)
        }
        ReindexObjectKind::Database | ReindexObjectKind::System
            if !name.is_empty() && *name != ctx.session().database =>
        {
            let message = "can only reindex the currently open database";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        _ => None,
    };
    let (kind, on) = match schema {
        Some(schema) => ("schema", ObjectAddress::Schema(schema)),
        None => ("database", view.current_database_address()),
    };
    if !view.has_ownership(ctx.role(), on) {
        let message = format!("must be owner of {kind} {name}");
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    // System indexes share the storage of all other pages and are never corrupted on their own, so there is nothing to rebuild.
    if spec.of == ReindexObjectKind::System {
        return Ok(Vec::new());
    }
    let tables = view.relations().filter_map(|relation| match relation {
        Relation::Table(table) if !table.is_system() && !table.indexes.is_empty() => Some(table),
        _ => None,
    });
    let is_meant = |table: &&Arc<TableInfo>| {
        table.partitioning.is_none()
            && !ctx.is_others_temporary_schema(view, table.namespace)
            && schema.is_none_or(|schema| schema == table.namespace)
            && view.may_maintain(ctx.role(), ObjectAddress::Relation(table.oid, 0))
    };
    Ok(tables.filter(is_meant).map(|table| (Some(table.schema.clone()), table.name.clone())).collect())
}

impl Ddl<'_> {
    /// Rebuilds those of a table's `indexes` that still exist once they are locked.
    async fn lock_and_rebuild(&mut self, table: u32, indexes: &[u32]) -> SqlResult<()> {
        self.lock_oid(table, table_lock(self.db)).await?;
        for index in indexes {
            self.lock_oid(*index, TableLock::AccessExclusive).await?;
        }
        let Some(table) = self.view().table(table).cloned() else { return Ok(()) };
        self.db.catalog.rebuild_indexes(self.txn, &table, indexes, self.ctx.maintenance_memory()).await
    }

    /// Creates the missing partition indexes of a partitioned index that is marked valid. Release 0.2.0 left such indexes after
    /// CREATE INDEX ON ONLY. The caller has locked the target and its partitions.
    async fn add_missing_partition_indexes(&mut self, spec: &ReindexSpec) -> SqlResult<()> {
        let (view, (schema, name)) = (self.view(), &spec.name);
        let (table, indexes) =
            match lookup_relation(&view, self.ctx, LocalName::new(schema.as_deref(), name))? {
                Some(Relation::Table(table)) => (table.oid, table.indexes.clone()),
                Some(Relation::Index(index)) => (index.table, vec![index]),
                _ => return Ok(()),
            };
        let Some(table) = view.table(table) else { return Ok(()) };
        for index in indexes.iter().filter(|index| index.valid) {
            for partition in self.view().direct_partitions(table.oid) {
                if self.view().attached_index(&partition, table, index).is_none() {
                    self.lock_tree(partition.oid, TableLock::ShareRowExclusive).await?;
                    let partition = self.view().table(partition.oid).cloned().unwrap_or(partition);
                    self.copy_index_to_partition(table, index, partition).await?;
                }
            }
        }
        Ok(())
    }

    /// Locks and returns the target tables, each with the OIDs of the indexes to rebuild. A partitioned table expands to its
    /// partitions.
    pub(crate) async fn lock_reindex_targets(
        &mut self,
        spec: &ReindexSpec,
        lock: TableLock,
    ) -> SqlResult<Vec<(Arc<TableInfo>, Vec<u32>)>> {
        let (schema, name) = &spec.name;
        loop {
            let found = lookup_relation(&self.view(), self.ctx, LocalName::new(schema.as_deref(), name))?;
            let is_table = spec.of == ReindexObjectKind::Table;
            let oid = match (&found, is_table) {
                (Some(Relation::Table(table)), true) if !table.is_foreign => table.oid,
                (Some(Relation::Index(index)), false) => index.table,
                (None, _) => return Err(undefined(schema.as_deref(), name)),
                (Some(_), table) => {
                    let wanted = if table { "a table or materialized view" } else { "an index" };
                    let message = format!("\"{name}\" is not {wanted}");
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
            };
            if let Some(table) = self.view().table(oid) {
                self.refuse_others_temporary(table)?;
            }
            let named = ObjectAddress::Relation(found.as_ref().map_or(oid, Relation::oid), 0);
            self.must_maintain(named)?;
            self.lock_with_partitions(oid, lock).await?;
            // Look the relation up again now that the lock is held.
            let view = self.view();
            let again = lookup_relation(&view, self.ctx, LocalName::new(schema.as_deref(), name))?;
            let same = again.as_ref().map(Relation::oid) == found.as_ref().map(Relation::oid);
            let (true, Some(table)) = (same, view.table(oid)) else { continue };
            refuse_system(table)?;
            self.must_maintain(named)?;
            let leaves: Vec<Arc<TableInfo>> = match view.partitions(table) {
                Some(partitions) => partitions.leaf_partitions().into_iter().map(|(leaf, _)| leaf).collect(),
                None => vec![table.clone()],
            };
            leaves.iter().try_for_each(|leaf| leaf.require_key_privileges(&view, None))?;
            let is_meant = |own: &u32| match &again {
                Some(Relation::Index(index)) => {
                    *own == index.oid || view.partition_ancestors(*own).contains(&index.oid)
                }
                _ => true,
            };
            let with_indexes = |leaf: Arc<TableInfo>| {
                let indexes: Vec<u32> = leaf.indexes.iter().map(|index| index.oid).filter(is_meant).collect();
                (leaf.oid == oid || !indexes.is_empty()).then_some((leaf, indexes))
            };
            return Ok(leaves.into_iter().filter_map(with_indexes).collect());
        }
    }
}

fn undefined(schema: Option<&str>, name: &str) -> SqlError {
    let shown = schema.map_or_else(|| name.to_owned(), |schema| format!("{schema}.{name}"));
    SqlError::new(sqlstate::UNDEFINED_TABLE, format!("relation \"{shown}\" does not exist"))
}
