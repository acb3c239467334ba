//! The VACUUM and ANALYZE statements.
//!
//! A statement first lists its tables and their partitions. It then locks and processes one at a time, so it blocks nothing on the
//! others. A table that is dropped in between is skipped.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{CatalogSnapshot, LocalName, ObjectAddress, Relation, TableInfo};
use sextant_executor::analyze::{
    analyze_columns, is_analyzable, sample_row_count, store_partitioned_row_count, store_vacuumed_row_count,
};
use sextant_query::bind::lookup_relation;
use sextant_session::{Notice, OpenDatabase, SessionContext, VacuumOptions, VacuumSpec};
use sextant_tables::txn::{Isolation, LockWait, TableLock, Transaction, TxnError};
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::vacuum_full;

/// Runs VACUUM or ANALYZE and returns the command tag. Each table is processed in its own transactions. The exception is ANALYZE
/// in a transaction that has written, which runs in that transaction so that it sees the uncommitted tables and rows.
pub fn vacuum<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: Option<&'a mut Transaction>,
    spec: &'a VacuumSpec,
) -> BoxFuture<'a, SqlResult<&'static str>> {
    let lock_timeout = txn.as_deref().and_then(Transaction::lock_timeout);
    Box::pin(async move {
        vacuum_with_options(db, ctx, txn, (spec, &VacuumOptions::default()), lock_timeout).await
    })
}

/// Like [`vacuum`], but applies further options and waits at most `lock_timeout` for each lock.
pub fn vacuum_with_options<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: Option<&'a mut Transaction>,
    (spec, options): (&'a VacuumSpec, &'a VacuumOptions),
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<&'static str>> {
    let txn = txn.filter(|txn| !spec.vacuum && txn.id().is_some());
    Box::pin(Maintenance { db, ctx, spec, options, lock_timeout, row_counts: BTreeMap::new() }.run(txn))
}

/// A running VACUUM or ANALYZE.
struct Maintenance<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    spec: &'a VacuumSpec,
    options: &'a VacuumOptions,
    lock_timeout: Option<Duration>,
    /// The number of rows in each table that the statement has sampled.
    row_counts: BTreeMap<u32, f64>,
}

/// A table to process.
#[derive(Clone, Copy)]
struct Target<'a> {
    oid: u32,
    /// The name in the statement. A table without one is skipped without a warning if it is locked or gone.
    name: Option<&'a str>,
    columns: &'a [String],
}

impl<'a> Maintenance<'a> {
    async fn run(mut self, mut outer: Option<&mut Transaction>) -> SqlResult<&'static str> {
        let targets = match outer.as_deref_mut() {
            Some(txn) => {
                txn.set_lock_timeout(self.lock_timeout);
                self.list_targets(txn).await?
            }
            None => self.list_targets(&mut self.begin()).await?,
        };
        for target in targets {
            sextant_tables::yielding::yield_if_due().await;
            if let Some(txn) = outer.as_deref_mut() {
                self.process(txn, target).await?;
            } else {
                let mut txn = self.begin();
                self.process(&mut txn, target).await?;
                txn.commit().await?;
            }
        }
        Ok(if self.spec.vacuum { "VACUUM" } else { "ANALYZE" })
    }

    fn begin(&self) -> Transaction {
        let mut txn = self.ctx.begin_inner(&self.db.txns, Isolation::ReadCommitted);
        txn.set_lock_timeout(self.lock_timeout);
        txn.exempt_from_snapshot_waits();
        txn
    }

    /// Lists the tables that the role may process. Partitioned tables follow their partitions, whose row counts they need.
    async fn list_targets(&self, txn: &mut Transaction) -> SqlResult<Vec<Target<'a>>> {
        let (spec, mut targets) = (self.spec, Vec::new());
        if spec.tables.is_empty() {
            let view = self.db.catalog.view(Some(txn));
            for relation in view.relations() {
                if let Relation::Table(table) = relation
                    && self.may_process(&view, table)
                {
                    targets.push(Target { oid: table.oid, name: None, columns: &[] });
                }
            }
        }
        for (at, (schema, name)) in spec.tables.iter().enumerate() {
            let Some(named) = self.resolve(txn, schema.as_deref(), name).await? else { continue };
            let view = self.db.catalog.view(Some(txn));
            let columns = self.options.columns.get(at).map_or(&[][..], Vec::as_slice);
            column_positions(&named, columns)?;
            let tables = match self.options.only.get(at) {
                Some(true) => vec![named.clone()],
                _ if view.follows(PostgresVersion::V18) => with_descendants(&view, &named),
                _ => with_partitions(&view, &named),
            };
            if spec.vacuum && named.partitioning.is_some() && self.options.only.get(at) == Some(&true) {
                self.warn(
                    sqlstate::WARNING,
                    format!("VACUUM ONLY of partitioned table \"{name}\" has no effect"),
                );
            }
            for table in tables
                .into_iter()
                .filter(|table| !table.is_foreign || table.oid == named.oid || named.partitioning.is_some())
            {
                if self.may_process(&view, &table) {
                    let name = (table.oid == named.oid).then_some(name.as_str());
                    targets.push(Target { oid: table.oid, name, columns });
                }
            }
        }
        let view = self.db.catalog.view(Some(txn));
        targets.sort_by_key(|target| view.is_partitioned(target.oid));
        Ok(targets)
    }

    /// Looks a table up under a brief lock, so that a name which DDL is giving to another table means the new one.
    async fn resolve(
        &self,
        txn: &mut Transaction,
        schema: Option<&str>,
        name: &str,
    ) -> SqlResult<Option<Arc<TableInfo>>> {
        // The catalogs are computed, so they need no maintenance. `vacuumdb` names every one that `pg_class` lists.
        let stored =
            lookup_relation(&self.db.catalog.view(Some(txn)), self.ctx, LocalName::new(schema, name))?;
        if stored.is_none()
            && sextant_system_views::find_in(self.ctx.reported_version(), schema, name).is_some()
        {
            return Ok(None);
        }
        let (mark, mut locked) = (txn.lock_mark(), None);
        loop {
            let found =
                lookup_relation(&self.db.catalog.view(Some(txn)), self.ctx, LocalName::new(schema, name))?;
            txn.release_locks_since(mark);
            let oid = match found {
                Some(Relation::Table(table)) if locked == Some(table.oid) => return Ok(Some(table)),
                Some(Relation::Table(table)) if !table.is_foreign => table.oid,
                Some(_) => {
                    let verb = self.verb();
                    let message =
                        format!("skipping \"{name}\" --- cannot {verb} non-tables or special system tables");
                    self.warn(sqlstate::WARNING, message);
                    return Ok(None);
                }
                None => {
                    let prefix = schema.map(|schema| format!("{schema}.")).unwrap_or_default();
                    let message = format!("relation \"{prefix}{name}\" does not exist");
                    return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
                }
            };
            if !self.lock(txn, Target { oid, name: Some(name), columns: &[] }, TableLock::AccessShare).await?
            {
                return Ok(None);
            }
            locked = Some(oid);
        }
    }

    /// Whether the session may process a table. Warns if the role lacks the right.
    fn may_process(&self, view: &CatalogSnapshot, table: &TableInfo) -> bool {
        let role = self.ctx.role();
        if view.may_maintain(role, ObjectAddress::Relation(table.oid, 0))
            || view.has_ownership(role, view.current_database_address())
        {
            return !self.ctx.is_others_temporary_schema(view, table.namespace);
        }
        if !(self.spec.tables.is_empty() && table.is_system()) {
            let (name, verb) = (&table.name, self.verb());
            self.warn(
                sqlstate::WARNING,
                format!("skipping \"{name}\" --- only table or database owner can {verb} it"),
            );
        }
        false
    }

    /// Locks a table. Returns false if SKIP_LOCKED skips it.
    async fn lock(&self, txn: &mut Transaction, target: Target<'_>, mode: TableLock) -> SqlResult<bool> {
        let wait = if self.options.skip_locked { LockWait::NoWait } else { LockWait::Block };
        match txn.lock_table(target.oid, mode, wait).await {
            Ok(()) => Ok(true),
            Err(TxnError::LockNotAvailable) => {
                self.warn_of_skip(target, sqlstate::LOCK_NOT_AVAILABLE, "lock not available");
                Ok(false)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the present definition of a table, unless it is gone or the role has lost it.
    fn current(&self, txn: &mut Transaction, target: Target<'_>) -> Option<Arc<TableInfo>> {
        let view = self.db.catalog.view(Some(txn));
        let Some(table) = view.table(target.oid) else {
            self.warn_of_skip(target, sqlstate::UNDEFINED_TABLE, "relation no longer exists");
            return None;
        };
        self.may_process(&view, table).then(|| table.clone())
    }

    async fn process(&mut self, txn: &mut Transaction, target: Target<'_>) -> SqlResult<()> {
        let Some(table) = self.current(txn, target) else { return Ok(()) };
        let is_rewritten = self.options.full && self.options.processes_tables && can_rewrite(&table);
        if is_rewritten
            && !(self.rewrite(&table, target).await?
                && self.current(txn, target).is_some()
                && self.spec.analyze)
        {
            return Ok(());
        }
        if !self.lock(txn, target, TableLock::ShareUpdateExclusive).await? {
            return Ok(());
        }
        let Some(table) = self.current(txn, target) else { return Ok(()) };
        if self.spec.vacuum && self.options.processes_tables && !is_rewritten && table.partitioning.is_none()
        {
            self.remove_garbage(txn, &table).await?;
        }
        if self.spec.analyze && table.partitioning.is_some() {
            self.analyze_partitioned(txn, &table).await?;
        } else if self.spec.analyze && is_analyzable(&table) {
            self.inform(format!("analyzing \"{}.{}\"", table.schema, table.name));
            let rows =
                analyze_columns(self.db, txn, &table, &column_positions(&table, target.columns)?).await?;
            self.inform(format!("\"{}\": {rows} estimated total rows", table.name));
            self.row_counts.insert(table.oid, rows);
        }
        Ok(())
    }

    /// Runs VACUUM FULL on one table. Returns false if SKIP_LOCKED skips it.
    async fn rewrite(&self, table: &TableInfo, target: Target<'_>) -> SqlResult<bool> {
        self.inform(format!("vacuuming \"{}.{}\"", table.schema, table.name));
        let max_wait =
            if self.options.skip_locked { Some(Duration::from_millis(1)) } else { self.lock_timeout };
        match vacuum_full(self.db, self.ctx, table.oid, max_wait).await {
            Err(error) if self.options.skip_locked && error.sqlstate == sqlstate::LOCK_NOT_AVAILABLE => {
                self.warn_of_skip(target, sqlstate::LOCK_NOT_AVAILABLE, "lock not available");
                Ok(false)
            }
            done => done.map(|()| true),
        }
    }

    async fn remove_garbage(&self, txn: &mut Transaction, table: &TableInfo) -> SqlResult<()> {
        let name = format!("{}.{}", table.schema, table.name);
        if !self.db.txns.replica_registry().wait_briefly().await {
            let why =
                "the new writer removes no rows until its replicas have reported, which takes at most 30 s";
            self.warn(sqlstate::WARNING, format!("skipping vacuum of \"{}\" --- {why}", table.name));
            return Ok(());
        }
        self.inform(format!("vacuuming \"{name}\""));
        let covering: Vec<_> = table.indexes.iter().filter_map(|index| table.covering_index(index)).collect();
        let (report, live) =
            table.store.vacuum_and_count(&table.indexes_to_vacuum(), &covering, self.options.passes).await?;
        table.store.stats.record_vacuum(false);
        self.inform(format!(
            "finished vacuuming \"{name}\"\ntuples: {} removed, {live} live, {} dead or uncommitted but not yet removable\n\
             index entries: {} removed, {} examined\nlarge values: {} removed",
            report.rows_removed,
            report.rows_seen.saturating_sub(report.rows_removed + live),
            report.entries_removed,
            report.entries_seen,
            report.values_removed,
        ));
        if !self.spec.analyze {
            store_vacuumed_row_count(self.db, txn, table, live).await?;
        }
        Ok(())
    }

    /// Counts the rows of a partitioned table. That reads the partitions which the statement has skipped, so as in PostgreSQL it
    /// waits for an ACCESS EXCLUSIVE lock on one even with SKIP_LOCKED.
    async fn analyze_partitioned(&self, txn: &mut Transaction, table: &Arc<TableInfo>) -> SqlResult<()> {
        self.inform(format!("analyzing \"{}.{}\" inheritance tree", table.schema, table.name));
        let mut rows = 0.0;
        for part in with_partitions(&self.db.catalog.view(Some(txn)), table) {
            if let Some(count) = self.row_counts.get(&part.oid) {
                rows += count;
            } else if is_analyzable(&part) {
                txn.lock_table(part.oid, TableLock::AccessShare, LockWait::Block).await?;
                let view = self.db.catalog.view(Some(txn));
                if let Some(part) = view.table(part.oid) {
                    rows += sample_row_count(txn, part).await?;
                }
            }
        }
        store_partitioned_row_count(self.db, txn, table, rows).await
    }

    fn verb(&self) -> &'static str {
        if self.spec.vacuum { "vacuum" } else { "analyze" }
    }

    fn warn_of_skip(&self, target: Target<'_>, code: &'static str, reason: &str) {
        if let Some(name) = target.name {
            self.warn(code, format!("skipping {} of \"{name}\" --- {reason}", self.verb()));
        }
    }

    fn warn(&self, code: &'static str, message: String) {
        self.ctx.queue_notice(Notice { severity: "WARNING", fields: SqlError::new(code, message) });
    }

    fn inform(&self, message: String) {
        if self.options.verbose {
            self.ctx.queue_notice(Notice { severity: "INFO", fields: SqlError::new("00000", message) });
        }
    }
}

/// Returns a table and its partitions at all levels.
fn with_partitions(view: &CatalogSnapshot, table: &Arc<TableInfo>) -> Vec<Arc<TableInfo>> {
    if table.partitioning.is_none() {
        return vec![table.clone()];
    }
    with_descendants(view, table)
}

fn with_descendants(view: &CatalogSnapshot, table: &TableInfo) -> Vec<Arc<TableInfo>> {
    view.table_and_descendants(table.oid).into_iter().filter_map(|oid| view.table(oid)).cloned().collect()
}

fn column_positions(table: &TableInfo, names: &[String]) -> SqlResult<Vec<usize>> {
    let mut positions = Vec::new();
    for name in names {
        let (code, problem) = match table.column_position(name) {
            Some(position) if positions.contains(&position) => {
                (sqlstate::DUPLICATE_COLUMN, "appears more than once")
            }
            Some(position) => {
                positions.push(position);
                continue;
            }
            None => (sqlstate::UNDEFINED_COLUMN, "does not exist"),
        };
        return Err(SqlError::new(
            code,
            format!("column \"{name}\" of relation \"{}\" {problem}", table.name),
        ));
    }
    Ok(positions)
}

/// Whether VACUUM FULL rewrites the table. A system table keeps its root page, and shrinks by page merges instead.
fn can_rewrite(table: &TableInfo) -> bool {
    !table.is_system()
        && table.partitioning.is_none()
        && table.materialized.as_ref().is_none_or(|view| view.populated)
}
