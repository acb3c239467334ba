//! Runs statements in a session that has no client. All statements up to a commit share one transaction.
//!
//! With `as_owner_of`, a statement runs as the owner of that table, and cannot leave anything in the session.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use sextant_client::quote_identifier;
use sextant_sql::catalog::{CatalogSnapshot, ObjectAddress, PrivilegeSet};
use sextant_sql::{
    CopyIn, Database, OpenDatabase, ParsedStatement, PreparedPlan, SessionContext, StatementKind,
};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult};

use super::Session;
use super::copy_in::{Rows, TextRows, no_transaction};

fn parse_one(sql: &str) -> SqlResult<ParsedStatement> {
    sextant_sql::parse(sql)?.pop().ok_or_else(|| SqlError::internal("a worker's statement is empty"))
}

fn owner_context<'a>(
    context: &'a SessionContext,
    db: &Database,
    txn: Option<&Transaction>,
    table: Option<u32>,
) -> SqlResult<Option<impl Deref<Target = SessionContext> + use<'a>>> {
    table.map(|table| context.restricted_to_owner_of(&db.catalog.snapshot_for(txn), table)).transpose()
}

/// Whether a role that is no superuser can create objects in a schema. Predefined roles count only through their members.
fn is_open_to_users(view: &CatalogSnapshot, schema: u32) -> bool {
    let on = ObjectAddress::Schema(schema);
    view.roles().filter(|role| !role.superuser && !role.name.starts_with("pg_")).any(|role| {
        view.has_privs_of(role.oid, view.owner_of(on))
            || view.privileges_on(role.oid, on).contains(PrivilegeSet::CREATE)
    })
}

impl Session {
    pub(crate) fn become_subscription_worker(&mut self) {
        self.context.applies_subscription = true;
        self.refresh();
    }

    /// Returns the search path of a new session of a table's owner, on which the table's functions may rely. `pg_catalog` is
    /// implicitly first, and a superuser gets no schema in which another role could capture a name.
    pub(crate) fn search_path_of_owner(&self, view: &CatalogSnapshot, table: u32) -> String {
        let owner = view.owner_of(ObjectAddress::Relation(table, 0));
        let mut login = SessionContext::clone(&self.context);
        login.use_login_search_path(view, owner);
        let is_safe = |schema: u32| !(view.is_superuser(owner) && is_open_to_users(view, schema));
        let names = login.session().search_path.iter().map(String::as_str);
        let kept = names.filter(|name| *name != "pg_catalog" && view.namespace(name).is_some_and(is_safe));
        kept.map(quote_identifier).collect::<Vec<_>>().join(", ")
    }

    /// Sets the search path for the following statements of the transaction.
    pub(crate) fn use_search_path(&mut self, path: &str) -> SqlResult<()> {
        let is_current = self.settings.lock().get("search_path") == path;
        if !is_current {
            self.apply_server_default("search_path", path)?;
            self.refresh();
        }
        Ok(())
    }

    /// Returns what the SQL layer needs to run statements of its own in the open transaction, which is started if necessary.
    pub(crate) fn work(
        &mut self,
        lock_timeout: Duration,
    ) -> SqlResult<(&Arc<OpenDatabase>, &SessionContext, &mut Transaction)> {
        self.begin_request();
        self.begin_statement(&StatementKind::Query)?;
        let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
        txn.set_lock_timeout(Some(lock_timeout));
        Ok((&self.db, &self.context, txn))
    }

    /// Returns the open transaction, and starts one if necessary.
    pub(crate) fn transaction(&mut self) -> SqlResult<&mut Transaction> {
        self.ensure_transaction()?;
        self.block.txn.as_mut().ok_or_else(no_transaction)
    }

    pub(crate) fn catalog_version(&self) -> u64 {
        self.db.catalog.version(self.block.txn.as_ref())
    }

    /// Plans a statement whose parameters have the types `declared`, and locks its tables.
    pub(crate) async fn prepare_plan(
        &mut self,
        sql: &str,
        declared: &[u32],
        as_owner_of: Option<u32>,
    ) -> SqlResult<Arc<PreparedPlan>> {
        self.begin_request();
        self.ensure_transaction()?;
        let owner = owner_context(&self.context, &self.db, self.block.txn.as_ref(), as_owner_of)?;
        sextant_sql::prepare(
            &self.db,
            owner.as_deref().unwrap_or(&self.context),
            self.block.txn.as_mut(),
            &parse_one(sql)?,
            declared,
        )
        .await
    }

    /// Takes the locks of a plan. Returns false if it is no longer valid.
    pub(crate) async fn lock_plan(&mut self, plan: &PreparedPlan) -> SqlResult<bool> {
        self.ensure_transaction()?;
        plan.lock(&self.db, self.block.txn.as_mut().ok_or_else(no_transaction)?).await
    }

    /// Runs a locked plan, and returns the number of rows that it has changed.
    pub(crate) async fn run_plan(
        &mut self,
        plan: &Arc<PreparedPlan>,
        parameters: Vec<Datum>,
        as_owner_of: Option<u32>,
    ) -> SqlResult<u64> {
        self.begin_request();
        self.begin_statement(&plan.kind)?;
        let owner = owner_context(&self.context, &self.db, self.block.txn.as_ref(), as_owner_of)?;
        let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
        let mut execution =
            sextant_sql::execute(&self.db, owner.as_deref().unwrap_or(&self.context), txn, plan, parameters);
        while execution.next_batch(txn).await?.is_some() && !execution.is_exhausted() {}
        txn.end_statement();
        Ok(execution.count())
    }

    /// Starts the statement `COPY ... FROM STDIN` in text format.
    pub(crate) async fn start_load(&mut self, sql: &str, as_owner_of: Option<u32>) -> SqlResult<TextRows> {
        self.begin_request();
        let parsed = parse_one(sql)?;
        let StatementKind::CopyFrom(spec) = &parsed.kind else {
            return Err(SqlError::internal("a load needs COPY FROM"));
        };
        self.activity.mark_running(&parsed.text);
        self.begin_statement(&parsed.kind)?;
        let owner = owner_context(&self.context, &self.db, self.block.txn.as_ref(), as_owner_of)?;
        let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
        txn.begin_statement();
        Ok(TextRows::new(
            spec,
            CopyIn::start(&self.db, owner.as_deref().unwrap_or(&self.context), txn, spec).await?,
        ))
    }

    pub(crate) async fn load(&mut self, rows: &mut TextRows, data: &[u8]) -> SqlResult<()> {
        rows.push(data);
        rows.put(false, self.transaction()?).await
    }

    pub(crate) async fn finish_load(&mut self, mut rows: TextRows) -> SqlResult<u64> {
        let txn = self.transaction()?;
        rows.put(true, txn).await?;
        rows.into_sink().finish(txn).await
    }

    /// Commits the open transaction, if there is one, and waits until that is durable.
    pub(crate) async fn commit_work(&mut self) -> SqlResult<()> {
        // Deferred triggers run as the session's own role, so they must not get the path of another.
        self.use_search_path("")?;
        let Some(mut txn) = self.block.txn.take() else { return Ok(()) };
        let commit = async {
            sextant_sql::run_pre_commit(&self.db, &self.context, &mut txn).await?;
            self.mailbox.prepare(&mut txn).await?;
            txn.commit().await?;
            self.mailbox.committed().await;
            Ok(())
        };
        let committed = commit.await;
        self.leave(committed.is_ok());
        // No client reads the notices of triggers.
        drop(self.context.take_notices());
        self.activity.mark_idle(None);
        committed
    }
}
