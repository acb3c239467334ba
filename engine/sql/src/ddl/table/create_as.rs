//! CREATE TABLE AS, SELECT INTO and CREATE MATERIALIZED VIEW, which fill a new relation from a query.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;

use sextant_catalog::{
    CatalogSnapshot, FIRST_USER_OID, NewColumn, NewTable, TableInfo, TypeInfo, ViewInfo, ViewReference,
    relation,
};
use sextant_executor::subquery::InitPlans;
use sextant_executor::{ExecCx, Node, SubplanCache};
use sextant_parser::ast::{CreateTableAs, CreateTableSource, Persistence, Query};
use sextant_planner::{PartitionRecorder, Plan};
use sextant_resources::interruptible;
use sextant_session::{Column, ValueDomain};
use sextant_tables::txn::{Snapshot, TableLock};
use sextant_values::{SqlError, SqlResult, oids, sqlstate};

use super::options::{ParameterOwner, merge_storage_options};
use crate::ddl::Ddl;
use crate::ddl::collation::refuse_indeterminate;
use crate::prepare::auto_explain::PlanLog;
use crate::prepare::lock_tables;
use crate::routines::plain_cx;

/// The query that supplies a relation's rows.
#[derive(Clone, Copy)]
pub(crate) enum SourceQuery<'q> {
    /// The query of CREATE TABLE AS or SELECT INTO.
    Query(&'q Query),
    /// The query of a new materialized view, which is also stored in the catalog.
    NewView(&'q Query),
    /// The stored query of an existing view.
    View(&'q Arc<ViewInfo>),
}

/// A planned query whose tables are locked.
pub(crate) struct BoundSource {
    pub(crate) plan: Plan,
    pub(crate) columns: Vec<Column>,
    domains: Vec<ValueDomain>,
    pub(crate) before: InitPlans,
    /// The snapshot to read with. A later one might see the rebuild of an index that the plan uses.
    pub(crate) snapshot: Snapshot,
    pub(crate) tables: Vec<(u32, TableLock)>,
    /// The resolved names, if the query will be stored in the catalog.
    pub(crate) resolved_names: Vec<ViewReference>,
}

/// Returns the domain of a query's column or of its elements. A nested array cannot be stored without it.
pub(crate) fn domain_of_column(
    column: &Column,
    domain: Option<&ValueDomain>,
    view: &CatalogSnapshot,
) -> SqlResult<Option<Arc<TypeInfo>>> {
    let known = domain.and_then(|domain| domain.for_column(column.ty, view));
    if !column.ty.is_nested_array() {
        return Ok(known);
    }
    // Where the binder has lost track of the domain, the type may still allow only one.
    let only = || {
        let mut all =
            view.types().filter(|info| info.is_element_of(column.ty) && view.has_nested_arrays(info.oid));
        let first = all.next()?;
        view.type_info(first.oid).filter(|_| all.next().is_none()).cloned()
    };
    known.or_else(only).map(Some).ok_or_else(|| {
        let message = format!("could not determine the element domain of column \"{}\"", column.name);
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint("Cast the column to its array type.")
    })
}

impl Ddl<'_> {
    /// Executes CREATE TABLE AS or CREATE MATERIALIZED VIEW and returns the command tag.
    pub(crate) async fn create_table_as(&mut self, create: &CreateTableAs) -> SqlResult<Cow<'static, str>> {
        let CreateTableSource::Query(query, _) = &create.source else {
            return Err(SqlError::unsupported("CREATE TABLE AS EXECUTE"));
        };
        let tag = if create.materialized_view { "CREATE MATERIALIZED VIEW" } else { "CREATE TABLE AS" };
        super::create::refuse_storage(create.access_method.as_deref(), create.tablespace.as_ref())?;
        let options = merge_storage_options(Vec::new(), &create.options, ParameterOwner::Table)?;
        let (namespace, name) = self.creation_namespace_for(create.persistence, &create.name).await?;
        if self.is_taken(namespace, &name, create.if_not_exists)? {
            return Ok(Cow::Borrowed(tag));
        }
        self.refuse_type_name(namespace, &name)?;
        let (source, materialized) = match create.materialized_view {
            true => self.source_of_view(create, query).await.map(|(source, of)| (source, Some(of)))?,
            false => (self.source(SourceQuery::Query(query), create.with_data).await?, None),
        };
        self.check_column_type_usage(&source.columns)?;
        let mut columns = self.columns_of(&source.columns, &create.columns)?;
        for (n, column) in columns.iter_mut().enumerate() {
            let (domain, view) = (source.domains.get(n), self.view());
            if let Some(domain) = domain_of_column(&source.columns[n], domain, &view)? {
                self.lock_used_type(Some(&domain)).await?;
                column.declared = Some(domain);
            }
        }
        for column in &columns {
            self.lock_collation(column.ty).await?;
        }
        let new = NewTable { namespace, name, columns, options, materialized, of_type: 0 };
        let table = self.db.catalog.create_table(self.txn, new).await?;
        if create.persistence == Persistence::Unlogged {
            self.mark_unlogged(table.oid, true).await?;
        }
        self.note_on_commit(table.oid, create.on_commit, create.persistence)?;
        self.unfilled = create.with_data.then(|| (table.oid, Box::new(source)));
        Ok(Cow::Borrowed(tag))
    }

    /// Fills the table that the statement has created, if it has a query, and returns the command tag. This runs after the last
    /// attempt and outside its savepoint, so that the query runs once and the rows have the transaction's `xmin`.
    pub(crate) async fn fill_new_table(&mut self) -> SqlResult<Option<Cow<'static, str>>> {
        let Some((oid, source)) = self.unfilled.take() else { return Ok(None) };
        let table = self
            .view()
            .table(oid)
            .cloned()
            .ok_or_else(|| SqlError::internal("the new table is not in the catalog"))?;
        let rows = match table.materialized {
            None => self.fill(&table, *source).await?,
            // The query is restricted as in REFRESH, so that a view cannot be created that could never be refreshed.
            Some(_) => {
                let ctx = self.ctx.for_maintenance_of(&self.view(), oid)?;
                Ddl { source: self.source, ..Ddl::new(self.db, &ctx, self.txn, self.notices) }
                    .fill(&table, *source)
                    .await?
            }
        };
        Ok(Some(Cow::Owned(format!("SELECT {rows}"))))
    }

    /// Plans a query and locks its tables. Without `will_run`, the plan is empty and no partition is locked.
    pub(crate) async fn source(&mut self, asked: SourceQuery<'_>, will_run: bool) -> SqlResult<BoundSource> {
        loop {
            let (view, rewrites) = (self.view(), self.ctx.execution_paths().rewrites);
            let (tables, source) = {
                let snapshot = self.txn.snapshot();
                let (params, partitions) = (self.params, PartitionRecorder::start());
                let mut binder = self.binder()?;
                binder.inlines_functions = !matches!(asked, SourceQuery::NewView(_));
                let bound = interruptible(|| match asked {
                    SourceQuery::Query(query) => {
                        (binder.variables, binder.used_variables) =
                            (params.variables.cloned(), params.used.to_vec());
                        // The catalog does not store this query, so the binder need not record how it
                        // resolved literals.
                        binder.resolutions = None;
                        binder.bind_query(query).map(|bound| (bound, Vec::new()))
                    }
                    SourceQuery::NewView(query) => binder.bind_view_query(query),
                    SourceQuery::View(view) => binder.bind_view_scan(view).map(|bound| (bound, Vec::new())),
                })?;
                let bound =
                    bound.and_then(|bound| binder.assigned_constants.first_error(&[]).map_or(Ok(bound), Err));
                let bound = bound.and_then(|bound| binder.check_privileges().map(|()| bound));
                let of_bodies = binder.function_table_locks.iter().filter(|_| binder.inlines_functions);
                let of_user =
                    binder.table_locks.iter().chain(of_bodies).filter(|(oid, _)| *oid >= FIRST_USER_OID);
                let mut tables: Vec<_> = of_user.copied().collect();
                let observed = binder.observed_ctes();
                let source = bound.and_then(|(bound, meant)| {
                    let before = InitPlans::new(binder.subqueries, binder.modifying_ctes, rewrites)
                        .with_observed(&observed);
                    let plan = match will_run {
                        true => interruptible(|| sextant_planner::plan(bound.rel, rewrites))?,
                        false => Plan::Values(Arc::default(), bound.columns.len()),
                    };
                    Ok(BoundSource {
                        plan,
                        columns: bound.columns,
                        domains: bound.domains,
                        before,
                        snapshot,
                        tables: tables.clone(),
                        resolved_names: meant,
                    })
                });
                if let Ok(source) = &source
                    && will_run
                {
                    let scans = || {
                        let mut scans = source.before.reachable_scans();
                        scans.add_plan(&source.plan);
                        scans
                    };
                    tables.extend(interruptible(|| {
                        let locks = partitions.finish(&view, &source.tables, scans);
                        locks.map_or_else(Vec::new, |locks| locks.for_parameters(params.values))
                    })?);
                }
                (tables, source)
            };
            lock_tables(self.txn, &tables).await?;
            self.txn.begin_statement();
            self.db.catalog.wait_for_rebuilt_indexes(self.txn).await;
            // DDL that committed during the lock wait may have changed the query's meaning, even if binding failed.
            if self.view().version == view.version {
                return Ok(BoundSource { snapshot: self.txn.snapshot(), ..source? });
            }
        }
    }

    fn columns_of(&mut self, given: &[Column], names: &[String]) -> SqlResult<Vec<NewColumn>> {
        if names.len() > given.len() {
            return Err(SqlError::syntax("too many column names were specified"));
        }
        let view = self.view();
        let mut columns: Vec<NewColumn> = Vec::with_capacity(given.len());
        for (n, column) in given.iter().enumerate() {
            let name = names.get(n).unwrap_or(&column.name).clone();
            if columns.iter().any(|other| other.name == name) {
                let message = format!("column \"{name}\" specified more than once");
                return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
            }
            if matches!(column.ty.element().unwrap_or(column.ty).oid, oids::RECORD | oids::VOID)
                || column.ty.is_for_type_functions()
            {
                let message = format!("column \"{name}\" has pseudo-type {}", column.ty.name());
                return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
            }
            self.view().refuse_storing_builtin_rows(column.ty)?;
            super::create::refuse_system_column_name(&name)?;
            refuse_indeterminate(&name, column.ty)?;
            let element = column.ty.element().unwrap_or(column.ty);
            columns.push(NewColumn {
                name,
                ty: view.apply_collation(column.ty, column.ty.collation.oid)?,
                declared: view.user_type_info(element).cloned(),
                not_null: false,
                default: None,
                generated: false,
                identity: None,
            });
        }
        Ok(columns)
    }

    /// Inserts the rows of a query into a table without maintaining its indexes. Returns the row count.
    pub(crate) async fn fill(&mut self, table: &TableInfo, source: BoundSource) -> SqlResult<u64> {
        let plan = source.plan;
        let snapshot = source.snapshot.clone();
        let (log, began) = (PlanLog::begin(self.db, self.ctx), Instant::now());
        let watch = log.as_ref().and_then(|log| log.watch.as_ref());
        let remembered = watch.map_or_else(SubplanCache::default, SubplanCache::instrumented);
        let plain = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let mut cx = ExecCx { params: self.params.values, subplan_cache: Some(&remembered), ..plain };
        cx.has_modifying_cte = !source.before.modifying_ctes.is_empty();
        let (answers, pending) = source.before.start(&mut cx).await?;
        let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
        let (mut node, mut count) = (Node::instrumented(&plan, watch), 0);
        while let Some(batch) = node.next_batch(&mut cx).await? {
            relation::insert_unindexed(cx.txn, table, &batch).await?;
            cx.db.capture().inserted(cx.txn, table, batch.rows()).await?;
            count += batch.len() as u64;
        }
        pending.run_queued(&mut cx).await?;
        if let Some(log) = &log {
            log.finish(self.ctx, (self.source, began.elapsed()), &source.before, |shown| {
                shown.add_plan(&plan)
            });
        }
        Ok(count)
    }
}
