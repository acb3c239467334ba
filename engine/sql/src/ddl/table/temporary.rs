//! Temporary tables and views.
//!
//! They live in their session's schema `pg_temp_N`, which other sessions do not search, and are stored like permanent relations.
//! They are dropped when the session ends or, after a crash, when the database is next opened.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{
    BOOTSTRAP_SUPERUSER_OID, ObjectId, PrivilegeSet, TEMP_SCHEMA_PREFIX, TableInfo, is_temporary,
};
use sextant_pages::buffer::using_reserve;
use sextant_parser::ast::{CreateView, ObjectName, OnCommit, Persistence, Query};
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;
use crate::handle::STARTUP_LOCK_TIMEOUT;

impl Ddl<'_> {
    /// Returns the schema and name of a new object other than a relation. Creates the session's temporary schema if the name is in `pg_temp`.
    pub(crate) async fn object_namespace(&mut self, name: &ObjectName) -> SqlResult<(u32, String)> {
        self.creation_namespace_for(Persistence::Permanent, name).await
    }

    /// Resolves the schema and name for a new relation that may be temporary. Creates the session's temporary schema if needed.
    pub(crate) async fn creation_namespace_for(
        &mut self,
        persistence: Persistence,
        name: &ObjectName,
    ) -> SqlResult<(u32, String)> {
        let own = self.ctx.temporary_schema();
        let in_own = match self.ctx.local_name(name)?.schema() {
            Some(schema) => self.ctx.resolve_schema_alias(schema) == own,
            None => self.ctx.named_search_path(&self.view()).first() == Some(&own),
        };
        if persistence != Persistence::Temporary && !in_own {
            return self.creation_namespace(name);
        }
        if name.is_qualified() && !in_own {
            let message = "cannot create temporary relation in non-temporary schema";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        self.ctx.refuse_if_restricted("create temporary table")?;
        if let Some(view) = self.view_unless_superuser()
            && !view
                .privileges_on(self.ctx.role(), view.current_database_address())
                .contains(PrivilegeSet::TEMPORARY)
        {
            let database = &self.ctx.session().database;
            let message = format!("permission denied to create temporary tables in database \"{database}\"");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        if self.view().namespace(own).is_none() {
            // The bootstrap superuser owns the schema, because the session may later switch roles.
            self.db.catalog.set_creating_role(self.txn, BOOTSTRAP_SUPERUSER_OID);
            self.db.catalog.create_namespace(self.txn, own).await?;
            self.db.catalog.set_creating_role(self.txn, self.ctx.role());
        }
        let namespace = self.view().namespace(own).unwrap_or_default();
        Ok((namespace, name.name().to_owned()))
    }

    /// Fails with 0A000 if a table is a temporary table of another session, whose rows the statement could read or change.
    pub(crate) fn refuse_others_temporary(&mut self, table: &TableInfo) -> SqlResult<()> {
        let view = self.view();
        self.ctx.refuse_others_temporary_schema(&view, table.namespace)
    }

    /// Whether a schema holds temporary objects.
    pub(crate) fn is_temporary_schema(&mut self, schema: u32) -> bool {
        self.view().namespace_name(schema).is_some_and(|name| name.starts_with(TEMP_SCHEMA_PREFIX))
    }

    /// Fails with 42939 if an extension would be installed in a temporary schema, where the session could replace its objects.
    pub(crate) fn refuse_temporary_extension(&mut self, schema: u32) -> SqlResult<()> {
        if !self.is_temporary_schema(schema) {
            return Ok(());
        }
        let name = self.view().namespace_name(schema).unwrap_or_default().to_owned();
        Err(SqlError::new("42939", format!("unacceptable extension schema name \"{name}\"")))
    }

    /// Fails with 0A000 if an object would change its schema and either one is temporary. In a temporary schema it could hide a
    /// permanent object, and permanent definitions that use it would be lost with the session.
    pub(crate) fn refuse_temporary_move(&mut self, from: u32, to: u32) -> SqlResult<()> {
        if from == to || !self.is_temporary_schema(from) && !self.is_temporary_schema(to) {
            return Ok(());
        }
        let message = "cannot move objects into or out of temporary schemas";
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// Rejects a temporary parent for a table in a permanent schema, which would be dropped with the session.
    pub(crate) fn refuse_temporary_parent(&mut self, schema: u32, parent: &TableInfo) -> SqlResult<()> {
        if self.is_temporary_schema(parent.namespace) && !self.is_temporary_schema(schema) {
            let message = format!("cannot inherit from temporary relation \"{}\"", parent.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        Ok(())
    }

    /// Rejects a foreign key between a temporary and a permanent table, which other sessions would have to enforce.
    pub(crate) fn refuse_mixed_foreign_key(
        &mut self,
        table: &TableInfo,
        parent: &TableInfo,
    ) -> SqlResult<()> {
        let kind =
            match (self.is_temporary_schema(table.namespace), self.is_temporary_schema(parent.namespace)) {
                (true, false) => "temporary",
                (false, true) => "permanent",
                _ => return Ok(()),
            };
        let message = format!("constraints on {kind} tables may reference only {kind} tables");
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }

    /// Rejects mixing temporary and permanent tables in a partition hierarchy. `part` and `of` are the schemas of the partition
    /// and its parent.
    pub(crate) fn refuse_mixed_persistence(
        &mut self,
        parent: &str,
        (part, of): (u32, u32),
        verb: &str,
    ) -> SqlResult<()> {
        let [part, of] =
            [part, of].map(|schema| if self.is_temporary_schema(schema) { "temporary" } else { "permanent" });
        if part == of {
            return Ok(());
        }
        let message = format!("cannot {verb} a {part} relation as partition of {of} relation \"{parent}\"");
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
    }

    /// Returns the persistence of a new view. A view that uses temporary relations is temporary too.
    pub(crate) fn persistence_of_view(
        &mut self,
        create: &CreateView,
        query: &Query,
    ) -> SqlResult<Persistence> {
        let view = self.view();
        if create.persistence == Persistence::Temporary
            || view.namespace(self.ctx.temporary_schema()).is_none()
        {
            return Ok(create.persistence);
        }
        let mut binder = self.binder()?;
        binder.describe_only = true;
        let (_, meant) = binder.bind_view_query(query)?;
        let used = binder.table_locks.iter().map(|(oid, _)| *oid).chain(meant.iter().map(|meant| meant.oid));
        if !used.into_iter().any(|oid| is_temporary(&view, oid)) {
            return Ok(create.persistence);
        }
        let message = format!("view \"{}\" will be a temporary view", create.name.name());
        self.notices.push(Notice::new(message));
        Ok(Persistence::Temporary)
    }

    /// Records the ON COMMIT action of a new table.
    pub(crate) fn note_on_commit(
        &mut self,
        table: u32,
        action: Option<OnCommit>,
        persistence: Persistence,
    ) -> SqlResult<()> {
        let Some(action) = action else { return Ok(()) };
        if persistence != Persistence::Temporary {
            let message = "ON COMMIT can only be used on temporary tables";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        if action != OnCommit::PreserveRows {
            self.ctx.register_on_commit_action(table, action);
        }
        Ok(())
    }

    /// Drops all temporary objects of this session.
    pub(crate) async fn drop_temporary(&mut self) -> SqlResult<()> {
        self.drop_temporary_schema(self.ctx.temporary_schema()).await
    }

    async fn drop_temporary_schema(&mut self, name: &str) -> SqlResult<()> {
        let Some(oid) = self.view().namespace(name) else { return Ok(()) };
        using_reserve(self.drop_objects(&[ObjectId::Schema(oid)], DropBehavior::Quiet)).await
    }

    /// Rejects ON COMMIT DELETE ROWS for a table that a table without that clause references by a foreign
    /// key.
    fn refuse_keeping_references(&mut self, table: &TableInfo) -> SqlResult<()> {
        let (actions, referencing) =
            (self.ctx.on_commit_actions(), self.view().referencing_foreign_keys(table.oid));
        let keeps_rows = |other: &TableInfo| actions.iter().all(|(oid, _)| *oid != other.oid);
        let Some((other, _)) = referencing.iter().find(|(other, _)| keeps_rows(other)) else { return Ok(()) };
        let detail = format!(
            "Table \"{}\" references \"{}\", but they do not have the same ON COMMIT setting.",
            other.name, table.name
        );
        Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            "unsupported ON COMMIT and foreign key combination",
        )
        .detail(detail))
    }

    /// Applies ON COMMIT DROP and ON COMMIT DELETE ROWS.
    async fn end_temporary(&mut self) -> SqlResult<()> {
        let (committed, own) = (self.db.catalog.view(None), self.view());
        // Forget tables whose drop has committed or whose creation was rolled back.
        self.ctx
            .remove_on_commit_actions(|table| committed.table(table).is_none() && own.table(table).is_none());
        for (oid, action) in self.ctx.on_commit_actions() {
            let Some(table) = self.view().table(oid).cloned() else { continue };
            if action == OnCommit::Drop {
                // Cascade to partitions and dependent objects.
                self.drop_objects(&[ObjectId::Relation(oid)], DropBehavior::Quiet).await?;
                continue;
            }
            self.refuse_keeping_references(&table)?;
            let (mut scan, mut rows) = (TableScan::new(self.txn.unbounded_snapshot()), RowBatch::new());
            while rows.is_empty() && scan.next_batch(&table.store, &mut rows).await? {}
            if !rows.is_empty() {
                self.db.catalog.truncate(self.txn, &table).await?;
            }
        }
        Ok(())
    }
}

/// Applies the ON COMMIT actions of temporary tables before a transaction commits.
pub(crate) async fn before_commit(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
) -> SqlResult<()> {
    if ctx.on_commit_actions().is_empty() {
        return Ok(());
    }
    txn.begin_statement();
    let mut notices = Vec::new();
    let mut ddl = Ddl::new(db, ctx, txn, &mut notices);
    Box::pin(ddl.end_temporary()).await
}

/// Drops a session's temporary tables, at session end and for DISCARD. Must be called outside a transaction.
pub fn drop_temporary_tables<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        if db.catalog.view(None).namespace(ctx.temporary_schema()).is_none() {
            return Ok(());
        }
        drop_schema_of(db, ctx, ctx.temporary_schema(), None).await
    })
}

/// Whether the session has temporary tables or views.
#[must_use]
pub fn has_temporary_relations(db: &OpenDatabase, ctx: &SessionContext) -> bool {
    let view = db.catalog.view(None);
    let own = view.namespace(ctx.temporary_schema());
    own.is_some_and(|own| view.relations_in(own).next().is_some())
}

/// Whether the session has temporary relations, types or routines.
#[must_use]
pub fn has_temporary_objects(db: &OpenDatabase, ctx: &SessionContext) -> bool {
    let view = db.catalog.view(None);
    let has_others = |own| view.types_in(own).next().is_some() || view.routines_in(own).next().is_some();
    has_temporary_relations(db, ctx) || view.namespace(ctx.temporary_schema()).is_some_and(has_others)
}

/// Drops the temporary schemas left by sessions that were still open when the engine stopped.
pub(crate) async fn drop_orphaned_temp_schemas(db: &Arc<OpenDatabase>) -> SqlResult<()> {
    let ctx = SessionContext::new("", "");
    let view = db.catalog.view(None);
    for (schema, _) in view.namespaces().filter(|(name, _)| name.starts_with(TEMP_SCHEMA_PREFIX)) {
        match drop_schema_of(db, &ctx, schema, Some(STARTUP_LOCK_TIMEOUT)).await {
            Err(error) if error.sqlstate == sqlstate::LOCK_NOT_AVAILABLE => {
                tracing::warn!(
                    schema,
                    "a prepared transaction blocks the removal of leftover temporary tables; the next start tries again"
                );
            }
            dropped => dropped?,
        }
    }
    Ok(())
}

async fn drop_schema_of(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    schema: &str,
    lock_timeout: Option<Duration>,
) -> SqlResult<()> {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.set_lock_timeout(lock_timeout);
    txn.begin_statement();
    let mut notices = Vec::new();
    let mut ddl = Ddl::new(db, ctx, &mut txn, &mut notices);
    ddl.drop_temporary_schema(schema).await?;
    txn.commit().await?;
    Ok(())
}
