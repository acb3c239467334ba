//! Materialized views, which are stored as tables holding the result of their query as of the last refresh.

use std::sync::Arc;

use sextant_catalog::{
    IndexInfo, MaterializedViewState, Relation, TableInfo, ViewDefinition, is_temporary, system_tables,
};
use sextant_executor::{ExecCx, SubplanCache, refresh_concurrently};
use sextant_parser::ast::{CreateTableAs, Persistence, Query, RefreshMaterializedView};
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::table::create_as::{BoundSource, SourceQuery};
use super::view::refuse_locking;
use crate::routines::plain_cx;

fn unsupported(message: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

impl Ddl<'_> {
    /// Binds the query of a new materialized view. Returns it in executable form and as the definition to store.
    pub(super) async fn source_of_view(
        &mut self,
        create: &CreateTableAs,
        query: &Query,
    ) -> SqlResult<(BoundSource, MaterializedViewState)> {
        if create.persistence == Persistence::Unlogged {
            return Err(unsupported("materialized views cannot be unlogged"));
        }
        refuse_locking(query)?;
        let mut source = self.source(SourceQuery::NewView(query), create.with_data).await?;
        if !source.before.modifying_ctes.is_empty() {
            return Err(unsupported("materialized views must not use data-modifying statements in WITH"));
        }
        let view = self.view();
        if source.tables.iter().any(|(oid, _)| is_temporary(&view, *oid)) {
            return Err(unsupported("materialized views must not use temporary tables or views"));
        }
        let definition = ViewDefinition::new(
            &self.spellings.with_normalized_literals(query),
            std::mem::take(&mut source.resolved_names),
        )?;
        Ok((source, MaterializedViewState { definition: Arc::new(definition), populated: create.with_data }))
    }

    /// Executes REFRESH MATERIALIZED VIEW. With CONCURRENTLY, readers are not blocked and unchanged rows are not rewritten.
    pub(super) async fn refresh(&mut self, refresh: &RefreshMaterializedView) -> SqlResult<()> {
        if refresh.concurrently && !refresh.with_data {
            let message = "CONCURRENTLY and WITH NO DATA options cannot be used together";
            return Err(SqlError::syntax(message));
        }
        match self.find(&refresh.name)? {
            None => return Err(undefined_table(&refresh.name)),
            Some(Relation::Table(_)) => {}
            Some(other) => {
                let message = format!("\"{}\" is not a table or materialized view", other.name().1);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
        }
        let lock = if refresh.concurrently { TableLock::Exclusive } else { TableLock::AccessExclusive };
        let table = self.lock_to_maintain(&refresh.name, lock).await?;
        // Run as the view's owner, so that functions called by its query get only the owner's privileges.
        let ctx = self.ctx.for_maintenance_of(&self.view(), table.oid)?;
        let (db, source, params, alone) = (self.db, self.source, self.params, self.only);
        let (txn, notices, attempt) = (&mut *self.txn, &mut *self.notices, self.attempt);
        Ddl { source, params, only: alone, attempt, ..Ddl::new(db, &ctx, txn, notices) }
            .refresh_table(refresh, table)
            .await
    }

    async fn refresh_table(
        &mut self,
        refresh: &RefreshMaterializedView,
        table: Arc<TableInfo>,
    ) -> SqlResult<()> {
        let (Some(of), Some(view)) = (table.materialized.clone(), table.as_view()) else {
            return Err(unsupported(&format!("\"{}\" is not a materialized view", table.name)));
        };
        if refresh.concurrently {
            let key = key_to_refresh_by(&table, of.populated)?;
            let source = self.source(SourceQuery::View(&view), true).await?;
            return self.refresh_concurrently(&table, &key, source).await;
        }
        let mut changed = TableInfo::clone(&table);
        changed.materialized = Some(MaterializedViewState { populated: refresh.with_data, ..of });
        let changed = self.db.catalog.create_empty_copy(self.txn, &table, changed).await?;
        if refresh.with_data {
            let source = self.source(SourceQuery::View(&view), true).await?;
            // Insert the rows frozen, so that older snapshots see them, as in PostgreSQL.
            let classes = self.view().table(system_tables::PG_CLASS.oid).map(|classes| classes.store.clone());
            let store = changed.store.with_frozen_inserts(classes.as_ref().unwrap_or(&table.store)).await?;
            self.fill(&TableInfo { store, ..changed.clone() }, source).await?;
            self.txn.begin_statement();
            self.db.catalog.fill_indexes(self.txn, &changed, self.ctx.maintenance_memory()).await?;
        }
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }

    async fn refresh_concurrently(
        &mut self,
        table: &Arc<TableInfo>,
        key: &IndexInfo,
        source: BoundSource,
    ) -> SqlResult<()> {
        let snapshot = source.snapshot.clone();
        let remembered = SubplanCache::default();
        let plain = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let mut cx = ExecCx { subplan_cache: Some(&remembered), ..plain };
        let (answers, pending) = source.before.start(&mut cx).await?;
        let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
        refresh_concurrently(table, key, &source.plan, &mut cx).await?;
        pending.run_queued(&mut cx).await
    }
}

/// Returns the unique index that a concurrent refresh uses to match new rows with old ones.
fn key_to_refresh_by(table: &TableInfo, populated: bool) -> SqlResult<Arc<IndexInfo>> {
    if !populated {
        return Err(unsupported("CONCURRENTLY cannot be used when the materialized view is not populated"));
    }
    let fits = |index: &&Arc<IndexInfo>| {
        index.unique && index.valid && index.predicate.is_none() && index.plain_columns().is_some()
    };
    table.indexes.iter().find(fits).cloned().ok_or_else(|| {
        let name = format!(
            "{}.{}",
            sextant_catalog::quote_if_needed(&table.schema),
            sextant_catalog::quote_if_needed(&table.name)
        );
        let message = format!("cannot refresh materialized view \"{name}\" concurrently");
        SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message).hint(
            "Create a unique index with no WHERE clause on one or more columns of the materialized view.",
        )
    })
}
