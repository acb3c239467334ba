//! Utility statements that the session executes without a plan, such as transaction control, SET and PREPARE.

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;

use sextant_pages::buffer::beyond_size_limit;
use sextant_parser::ast::TypeName;
use sextant_sql::catalog::{CatalogSnapshot, NameResolver};
use sextant_sql::{
    Column, IsolationLevel, NestedExecute, NotifyChannels, ParsedStatement, PreparedPlan, ReindexObjectKind,
    StatementKind, TransactionModes,
};
use sextant_values::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, TypeCatalog, cast, decode_text, sqlstate, to_text,
};

use super::block::State;
use super::guard::Client;
use super::portal::{Portal, Statement};
use super::rows::Formats;
use super::run::{PortalOutcome, Tag};
use super::travel::AS_OF;
use super::{Failure, Session, rows};
use crate::wire::Wire;

/// Returns an error like "VACUUM cannot run inside a transaction block".
pub(super) fn not_in_block(what: &str) -> SqlError {
    SqlError::new(sqlstate::ACTIVE_TRANSACTION, format!("{what} cannot run inside a transaction block"))
}

/// Returns a result column of type text.
pub(super) fn text_column(name: &str) -> Column {
    Column::new(name, SqlType::TEXT)
}

impl Session {
    /// Runs a utility statement and returns its command tag. If `describe` is set, a RowDescription precedes any rows.
    pub(super) async fn run_utility(
        &mut self,
        portal: &Portal,
        describe: bool,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        use StatementKind as K;
        let statement = Arc::clone(&portal.statement);
        let kind = statement.kind();
        self.check_allowed(kind)?;
        // Release the locks that Parse took for another statement, because they could block this statement's own transactions.
        if std::mem::take(&mut self.block.only_planned) && !matches!(kind, K::Declare { .. }) {
            self.block.txn = None;
        }
        if self.block.state == State::Idle {
            self.block.state = State::Implicit;
        }
        match kind {
            K::Begin(..)
            | K::Commit { .. }
            | K::Rollback { .. }
            | K::SetTransaction { .. }
            | K::SetSnapshot(_) => Ok(Cow::Borrowed(self.run_transaction_control(kind, wire).await?)),
            // Boxed, so that the futures of frequent statements do not include the state of rare ones.
            _ => {
                self.block.has_run_utility = true;
                let done = Box::pin(self.run_other_utility(kind, portal, describe, wire)).await;
                self.statements.follow_routines();
                self.audit_standalone(&statement, &done);
                let tag = done?;
                self.end_statement();
                Ok(tag)
            }
        }
    }

    async fn run_other_utility(
        &mut self,
        kind: &StatementKind,
        portal: &Portal,
        describe: bool,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        use StatementKind as K;
        // These statements keep memory, but are too short to be checked while they run.
        if matches!(
            kind,
            K::Savepoint(_) | K::Prepare { .. } | K::Declare { .. } | K::Listen(_) | K::Notify { .. }
        ) || matches!(kind, K::Set { name, .. } if !name.starts_with("sextant.") && name.contains('.'))
        {
            sextant_resources::check_memory(0).map_err(SqlError::from)?;
        }
        portal.statement.parsed.iter().try_for_each(|parsed| parsed.check_database(&self.context))?;
        self.use_receipt_for(kind, wire).await?;
        match kind {
            K::PrepareTransaction(gid) => Ok(self.prepare_transaction(gid, wire).await?.into()),
            K::FinishPrepared { gid, commits } => Ok(self.finish_prepared(gid, *commits, wire).await?.into()),
            K::Savepoint(name) => Ok(self.set_savepoint(name).map(|()| "SAVEPOINT".into())?),
            K::Release(name) => Ok(self.release_savepoint(name).map(|()| "RELEASE".into())?),
            K::RollbackTo(name) => Ok(self.rollback_to_savepoint(name).map(|()| "ROLLBACK".into())?),
            K::Set { name, value, .. } if name.eq_ignore_ascii_case(AS_OF) => {
                self.set_as_of(value.as_deref(), wire).await.map(|()| "SET".into())
            }
            K::Reset(Some(name)) if name.eq_ignore_ascii_case(AS_OF) => {
                self.set_as_of(None, wire).await.map(|()| "RESET".into())
            }
            K::Set { name, value, local } => Ok(self.set(name, value.as_deref(), *local, wire)?),
            K::SetConstraints(settings) => self.set_constraints(settings, wire).await,
            K::Reset(None) => {
                self.reset_as_of(wire).await?;
                Ok(self.reset(None)?)
            }
            K::Reset(name) => Ok(self.reset(name.as_deref())?),
            K::AlterSystem { name, value } => {
                self.alter_system(name.as_deref(), value.as_deref(), wire).await
            }
            K::Show(name) => Ok(self.show(name, portal, describe, wire)?),
            K::Discard(what) => self.discard(what, wire).await,
            K::Prepare { name, types, statement } => self.prepare_named(name, types, statement, portal).await,
            K::Execute { name, parameters, within } => {
                let asked = (parameters.as_deref(), within.as_ref());
                self.execute_named(name, asked, portal, describe, wire).await
            }
            K::Deallocate(name) => Ok(self.deallocate(name.as_deref())?),
            K::Declare { name, options, query } => self.declare((name, *options), query, portal, wire).await,
            K::Fetch { name, direction, is_move } => {
                self.fetch((name, *direction, *is_move), portal, describe, wire).await
            }
            K::Close(name) => Ok(self.close_cursor(name.as_deref())?),
            K::RenameDatabase { from, to } => self.rename_database(from, to, wire).await,
            K::CreateDatabase => self.change_databases("CREATE DATABASE", portal, wire).await,
            K::DropDatabase => self.change_databases("DROP DATABASE", portal, wire).await,
            K::Vacuum(spec) => self.vacuum(spec, portal, wire).await,
            K::Reindex(spec) => self.reindex(spec, wire).await,
            K::CreateIndexConcurrently | K::DropIndexConcurrently | K::DetachConcurrently => {
                self.run_concurrently(kind, portal, wire).await
            }
            K::CopyFrom(spec) => {
                self.ensure_transaction()?;
                let lent = self.lend_cursors();
                let copied = self.copy_in(spec, wire).await;
                self.follow_routines(lent);
                copied
            }
            K::Listen(channel) => {
                self.guard.run(wire, pin!(self.mailbox.subscribe())).await?;
                self.mailbox.listen(channel);
                Ok("LISTEN".into())
            }
            K::Unlisten(channel) => {
                self.mailbox.unlisten((channel != "*").then_some(channel));
                Ok("UNLISTEN".into())
            }
            K::Load => Ok("LOAD".into()),
            K::Checkpoint => {
                sextant_sql::checkpoint(&self.db, &self.context)?;
                Ok("CHECKPOINT".into())
            }
            K::Notify { channel, payload } => {
                self.mailbox.notify(channel, payload)?;
                Ok("NOTIFY".into())
            }
            _ => Err(SqlError::unsupported("this statement").into()),
        }
    }

    async fn run_transaction_control(
        &mut self,
        kind: &StatementKind,
        wire: &mut Wire,
    ) -> Result<&'static str, Failure> {
        match kind {
            StatementKind::Begin(modes, tag) => {
                self.begin(*modes, wire)?;
                Ok(*tag)
            }
            StatementKind::Commit { chain } => {
                self.announce_commit(wire).await?;
                Ok(self.commit_block(*chain, wire).await?)
            }
            StatementKind::Rollback { chain } => {
                self.rollback_block(*chain, wire)?;
                Ok("ROLLBACK")
            }
            StatementKind::SetTransaction { session, modes } => {
                self.set_transaction(*session, *modes, wire)?;
                Ok("SET")
            }
            StatementKind::SetSnapshot(name) => {
                if !self.is_in_block() {
                    self.warn_no_block("SET TRANSACTION", wire);
                }
                self.import_snapshot(name)?;
                Ok("SET")
            }
            _ => Err(SqlError::internal("expected a transaction control statement").into()),
        }
    }

    fn set_transaction(&mut self, session: bool, modes: TransactionModes, wire: &mut Wire) -> SqlResult<()> {
        if !session {
            if !self.is_in_block() {
                self.warn_no_block("SET TRANSACTION", wire);
            }
            return self.set_modes(modes);
        }
        self.block.has_run_utility = true;
        let mut settings = self.settings.lock();
        modes
            .settings()
            .try_for_each(|(name, value)| settings.set(&format!("default_{name}"), Some(value), false))
    }

    async fn set_constraints(
        &mut self,
        settings: &sextant_sql::ConstraintSettings,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        if !self.is_in_block() {
            self.warn_no_block("SET CONSTRAINTS", wire);
        }
        self.ensure_transaction()?;
        self.publish_transaction_settings();
        let lent = self.lend_cursors();
        let Some(txn) = self.block.txn.as_mut() else { return Ok("SET CONSTRAINTS".into()) };
        let done = self
            .guard
            .run(wire, pin!(sextant_sql::set_constraints(&self.db, &self.context, txn, settings)))
            .await;
        self.follow_routines(lent);
        done?;
        Ok("SET CONSTRAINTS".into())
    }

    fn set(&mut self, name: &str, value: Option<&str>, local: bool, wire: &mut Wire) -> SqlResult<Tag> {
        if local && !self.is_in_block() {
            self.warn_no_block("SET LOCAL", wire);
        }
        match (name, value) {
            ("transaction_isolation", Some(value)) => {
                let isolation = IsolationLevel::from_name(value);
                if isolation.is_none() {
                    self.settings.lock().set(name, Some(value), true)?;
                }
                self.set_modes(TransactionModes { isolation, ..TransactionModes::default() })?;
            }
            ("transaction_read_only" | "transaction_deferrable", Some(value)) => {
                // Validate the value on a copy of the settings, because the real value is stored as a mode of the transaction
                // block.
                let mut probe = self.settings.lock().clone();
                probe.set(name, Some(value), true)?;
                let on = Some(probe.get(name) == "on");
                let mut modes = TransactionModes::default();
                if name == "transaction_read_only" {
                    modes.read_only = on;
                } else {
                    modes.deferrable = on;
                }
                self.set_modes(modes)?;
            }
            (name, value) => {
                self.refresh();
                match value {
                    Some(value) => self.check_role_setting(name, value)?,
                    None => self.context.check_set_privilege(&self.catalog_snapshot(), name)?,
                }
                let resolved = self.context.resolve_setting_value(&self.catalog_snapshot(), name, value)?;
                self.settings.lock().set(name, resolved.as_deref(), local)?;
                self.context.apply_seed_setting(name, value);
                if value.is_some() && self.settings.lock().has_ignored_value(name) {
                    let message = format!("this value of \"{name}\" is not supported and has no effect");
                    self.notify("WARNING", &SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message), wire);
                }
            }
        }
        Ok(Cow::Borrowed("SET"))
    }

    pub(crate) fn catalog_snapshot(&self) -> Arc<CatalogSnapshot> {
        self.db.catalog.snapshot_for(self.block.txn.as_ref())
    }

    fn reset(&mut self, name: Option<&str>) -> SqlResult<Tag> {
        match name {
            None => self.settings.lock().reset_all(),
            Some(name) => {
                self.refresh();
                self.context.check_set_privilege(&self.catalog_snapshot(), name)?;
                self.settings.lock().set(name, None, false)?;
            }
        }
        Ok(Cow::Borrowed("RESET"))
    }

    fn show(&mut self, name: &str, portal: &Portal, describe: bool, wire: &mut Wire) -> SqlResult<Tag> {
        let (columns, view) = (show_columns(name), self.catalog_snapshot());
        self.context.check_show_privilege(&view, name)?;
        if describe {
            rows::describe(&mut wire.out, &columns, &Formats::Text);
        }
        let (plain, encoding) = (&FormatContext::default(), self.derived.encoding);
        self.show_modes();
        let settings = self.settings.lock();
        if name == "all" {
            for setting in
                settings.all().filter(|one| self.context.check_show_privilege(&view, one.name).is_ok())
            {
                let row = [setting.name, &setting.shown, setting.about].map(Datum::text);
                rows::write(&mut wire.out, &row, &columns, &portal.formats, (plain, encoding))?;
            }
        } else {
            let value = settings.show(name)?;
            rows::write(&mut wire.out, &[Datum::text(value)], &columns, &portal.formats, (plain, encoding))?;
        }
        Ok(Cow::Borrowed("SHOW"))
    }

    async fn discard(&mut self, what: &str, wire: &mut Wire) -> Result<Tag, Failure> {
        match what {
            "ALL" if self.block.is_explicit() => return Err(not_in_block("DISCARD ALL").into()),
            "ALL" => {
                self.set_as_of(None, wire).await?;
                self.portals.clear();
                self.statements.clear();
                self.plans.clear();
                self.settings.lock().set("session_authorization", None, false)?;
                self.settings.lock().reset_all();
                if let Some(locks) = self.context.advisory_locks_arc() {
                    locks.unlock_all();
                }
                self.mailbox.unlisten(None);
                self.context.discard_sequence_values();
                sextant_sql::drop_temporary_tables(&self.db, &self.context).await?;
                return Ok(Cow::Borrowed("DISCARD ALL"));
            }
            "PLANS" => self.plans.clear(),
            "SEQUENCES" => self.context.discard_sequence_values(),
            _ => {}
        }
        Ok(format!("DISCARD {what}").into())
    }

    async fn prepare_named(
        &mut self,
        name: &str,
        types: &[TypeName],
        parsed: &Arc<ParsedStatement>,
        outer: &Portal,
    ) -> Result<Tag, Failure> {
        self.statements.check_free(name)?;
        let types = sextant_sql::type_oids(&self.db, &self.context, self.block.txn.as_mut(), types)?;
        let statement = self.statement_of(ParsedStatement::clone(parsed), types.into()).await?;
        let text = outer.statement.parsed.as_ref().unwrap_or(parsed).source();
        self.statements.list(name, text.clone(), &statement, true);
        self.statements.put(name, statement);
        Ok(Cow::Borrowed("PREPARE"))
    }

    async fn execute_named(
        &mut self,
        name: &str,
        (parameters, within): (Option<&ParsedStatement>, Option<&NestedExecute>),
        outer: &Portal,
        describe: bool,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        let statement = self.prepared_statement(name, wire).await?;
        let (Some(plan), Some(prepared)) = (&statement.plan, &statement.parsed) else {
            return Err(SqlError::unsupported("EXECUTE of this kind of statement").into());
        };
        let statement = match within {
            Some(within) => {
                let types = plan.parameter_types_for_replanning().into();
                self.statement_of(within.substitute_prepared(prepared)?, types).await?
            }
            None => self.replan_if_stale(name, statement).await?,
        };
        let values = match parameters {
            Some(select) => self.values_of(select, &statement, wire).await?,
            None => Vec::new(),
        };
        let needed = statement.parameters().len();
        if values.len() != needed {
            return Err(SqlError::syntax(format!(
                "wrong number of parameters for prepared statement \"{name}\""
            ))
            .detail(format!("Expected {needed} parameters but got {}.", values.len()))
            .into());
        }
        let mut portal = Portal::new(&statement, values, outer.formats.clone());
        if describe && !portal.columns().is_empty() {
            rows::describe(&mut wire.out, portal.columns(), &portal.formats);
        }
        match self.run_planned(&mut portal, 0, wire).await? {
            PortalOutcome::Done(tag) => Ok(tag),
            PortalOutcome::Suspended => {
                Err(SqlError::internal("a portal without a row limit was suspended").into())
            }
        }
    }

    /// Evaluates the arguments of EXECUTE, given as a SELECT without FROM, and converts them to the statement's parameter types.
    async fn values_of(
        &mut self,
        select: &ParsedStatement,
        statement: &Statement,
        wire: &Wire,
    ) -> Result<Vec<Datum>, Failure> {
        let types = statement.parameters();
        let plan = self.plan(select, &[]).await?;
        let mut values = self.only_row(&plan, Vec::new(), wire).await?;
        let mut given: Vec<SqlType> = plan.columns.iter().map(|column| column.ty).collect();
        let view = statement.plan.as_ref().map(|_| self.db.catalog.snapshot_for(self.block.txn.as_ref()));
        for ((value, from), to) in values.iter_mut().zip(&mut given).zip(types) {
            if let Some(view) = view.as_deref().filter(|view| view.has_assignment_cast(*from, *to)) {
                let name = NameResolver::new(Some(view), &[])
                    .object_name(SqlType::REGTYPE, to.oid)
                    .unwrap_or_default();
                let cast = sextant_sql::parse(&format!("SELECT $1::{name}"))?.remove(0);
                let plan = self.plan(&cast, &[view.type_oid(*from)]).await?;
                *value =
                    self.only_row(&plan, vec![std::mem::take(value)], wire).await?.pop().unwrap_or_default();
                *from = *to;
            }
        }
        let session = self.context.session();
        let names = NameResolver::new(view.as_deref(), &session.search_path).for_role(session.role);
        for ((value, from), to) in values.iter_mut().zip(given).zip(types) {
            if from.oid != to.oid && !value.is_null() {
                let formatting =
                    FormatContext { styles: &self.derived.styles, catalog: &names, began: self.began() };
                // An untyped literal arrives as text, and is read with the input function.
                let has_cast = !from.is_string()
                    && cast::context(from, *to).is_some_and(|needed| needed <= cast::Context::Assignment);
                *value = sextant_resources::interruptible(|| match has_cast {
                    true => cast::cast(value, from, *to, false, &formatting),
                    false => decode_text(&to_text(value, from, &formatting), *to, &formatting),
                })
                .map_err(SqlError::from)??;
            }
        }
        Ok(values)
    }

    /// Runs a query without FROM and returns its row.
    async fn only_row(
        &mut self,
        plan: &Arc<PreparedPlan>,
        parameters: Vec<Datum>,
        wire: &Wire,
    ) -> Result<Vec<Datum>, Failure> {
        let mut running = self.start(plan, &StatementKind::Query, parameters)?;
        let mut values = Vec::new();
        while self.pull(&mut running, wire).await? {
            if let Some(row) = running.batch.rows().next() {
                values = row.to_vec();
            }
        }
        Ok(values)
    }

    fn deallocate(&mut self, name: Option<&str>) -> SqlResult<Tag> {
        match name {
            None => {
                self.statements.clear();
                Ok(Cow::Borrowed("DEALLOCATE ALL"))
            }
            Some(name) => {
                if self.statements.unprepared(name).is_none() {
                    self.statements.get(name)?;
                }
                self.statements.remove(name);
                Ok(Cow::Borrowed("DEALLOCATE"))
            }
        }
    }

    /// Executes CREATE INDEX, DROP INDEX or DETACH PARTITION with CONCURRENTLY.
    async fn run_concurrently(
        &mut self,
        kind: &StatementKind,
        portal: &Portal,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        let tag = match kind {
            StatementKind::DropIndexConcurrently => "DROP INDEX",
            StatementKind::DetachConcurrently => "ALTER TABLE",
            _ => "CREATE INDEX",
        };
        if self.block.is_explicit() {
            return Err(not_in_block(kind.non_transactional_command_name().unwrap_or(tag)).into());
        }
        if self.read_only() {
            let message = format!("cannot execute {tag} in a read-only transaction");
            return Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message).into());
        }
        let Some(statement) = &portal.statement.parsed else { return Ok(tag.into()) };
        let limit = self.derived.lock_timeout;
        let notices = {
            let work = pin!(sextant_sql::run_concurrent_index_ddl(&self.db, &self.context, statement, limit));
            self.guard.run_to_commit(wire, work).await
        };
        // Event triggers may have raised notices, even if the statement failed, and may have queued notifications.
        for notice in self.context.take_notices().iter().chain(notices.iter().flatten()) {
            self.notify(notice.severity, &notice.fields, wire);
        }
        notices?;
        self.commit(wire).await?;
        Ok(tag.into())
    }

    /// Executes ALTER DATABASE RENAME.
    async fn rename_database(&mut self, from: &str, to: &str, wire: &Wire) -> Result<Tag, Failure> {
        self.may_change_databases("ALTER DATABASE", "ALTER DATABASE RENAME")?;
        let limit = self.derived.lock_timeout;
        let work = pin!(sextant_sql::rename_database(&self.db, &self.context, (from, to), limit));
        self.guard.run_to_commit(wire, work).await?;
        Ok("ALTER DATABASE".into())
    }

    /// Executes CREATE DATABASE or DROP DATABASE.
    async fn change_databases(
        &mut self,
        tag: &'static str,
        portal: &Portal,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        self.may_change_databases(tag, tag)?;
        let Some(statement) = &portal.statement.parsed else { return Ok(tag.into()) };
        let limit = self.derived.lock_timeout;
        let work = pin!(sextant_sql::create_or_drop_database(&self.db, &self.context, statement, limit));
        for notice in self.guard.run_to_commit(wire, work).await? {
            self.notify(notice.severity, &notice.fields, wire);
        }
        Ok(tag.into())
    }

    fn may_change_databases(&self, tag: &str, what: &str) -> SqlResult<()> {
        if self.block.is_explicit() {
            return Err(not_in_block(what));
        }
        if self.read_only() {
            let message = format!("cannot execute {tag} in a read-only transaction");
            return Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message));
        }
        Ok(())
    }

    async fn reindex(&mut self, spec: &sextant_sql::ReindexSpec, wire: &mut Wire) -> Result<Tag, Failure> {
        // Inside a transaction, where PostgreSQL refuses the statement, all partitions are locked together.
        let is_alone = self.block.txn.is_none() && !self.block.is_explicit();
        let by_partition = is_alone && sextant_sql::reindexes_partitions(&self.db, &self.context, spec);
        if let Some(what) = spec.non_transactional_command_name().or(by_partition.then_some("REINDEX")) {
            if self.block.is_explicit() {
                return Err(not_in_block(what).into());
            }
            let limit = self.derived.lock_timeout;
            let work = pin!(match spec.of {
                ReindexObjectKind::Index | ReindexObjectKind::Table if spec.concurrently => {
                    sextant_sql::reindex_concurrently(&self.db, &self.context, spec, limit)
                }
                _ => sextant_sql::reindex_all(&self.db, &self.context, spec, limit),
            });
            for notice in self.guard.run_to_commit(wire, work).await? {
                self.notify(notice.severity, &notice.fields, wire);
            }
            return Ok("REINDEX".into());
        }
        self.ensure_transaction()?;
        let Some(txn) = self.block.txn.as_mut() else { return Ok("REINDEX".into()) };
        let told = {
            let work = pin!(sextant_sql::reindex(&self.db, &self.context, txn, spec));
            self.guard.run(wire, work).await?
        };
        for notice in told {
            self.notify(notice.severity, &notice.fields, wire);
        }
        Ok("REINDEX".into())
    }

    async fn vacuum(
        &mut self,
        spec: &sextant_sql::VacuumSpec,
        portal: &Portal,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        if spec.vacuum && self.block.is_explicit() {
            return Err(not_in_block("VACUUM").into());
        }
        let options = match &portal.statement.parsed {
            Some(statement) => statement.vacuum_options()?,
            None => sextant_sql::VacuumOptions::default(),
        };
        let txn = self.block.txn.as_mut();
        let tag = {
            let limit = self.derived.lock_timeout;
            let work =
                sextant_sql::vacuum_with_options(&self.db, &self.context, txn, (spec, &options), limit);
            let work = pin!(beyond_size_limit(work));
            let (context, derived) = (&self.context, &self.derived);
            let write_notices = |wire: &mut Wire| derived.write_queued_notices(context, wire);
            self.guard.run_for(Client::Notified(wire, &write_notices), work).await
        };
        self.send_pending_notices(wire);
        Ok(Cow::Borrowed(tag?))
    }

    /// Returns the result columns of `statement`, or `None` if it returns no rows.
    pub(super) fn columns_of<'a>(&'a self, statement: &'a Statement) -> Option<Cow<'a, [Column]>> {
        match statement.kind() {
            StatementKind::CopyTo(_) => None,
            StatementKind::Show(name) => Some(Cow::Owned(show_columns(name))),
            StatementKind::Execute { within: Some(within), .. } => within.columns().map(Cow::Owned),
            StatementKind::Execute { name, .. } => {
                result_columns(self.statements.get(name).ok()?.plan.as_deref()?)
            }
            StatementKind::Fetch { is_move: true, .. } => None,
            StatementKind::Fetch { name, .. } => match self.portals.get(name) {
                Ok(portal) => result_columns(portal.plan.as_deref()?),
                Err(_) => {
                    let plan = sextant_sql::cursor_query(self.block.txn.as_ref()?, name)?;
                    let columns = result_columns(&plan)?.into_owned();
                    Some(Cow::Owned(columns))
                }
            },
            _ => result_columns(statement.plan.as_deref()?),
        }
    }

    /// Copies the settings that affect statements into the SQL layer's session context.
    pub(super) fn share_settings(&mut self) {
        let settings = self.settings.lock();
        let styles = &self.derived.styles;
        self.context.update_session_info(|session| {
            settings.copy_identity_to(session);
            session.styles = styles.clone();
            let of = |name: &str| (name.to_owned(), settings.get(name).to_owned());
            session.settings = sextant_sql::statement_settings().map(of).collect();
        });
    }
}

/// Returns a plan's columns if it returns rows, as even a SELECT without columns does.
fn result_columns(plan: &PreparedPlan) -> Option<Cow<'_, [Column]>> {
    let has_rows = !plan.columns.is_empty() || matches!(plan.kind, StatementKind::Query);
    has_rows.then_some(Cow::Borrowed(plan.columns.as_slice()))
}

fn show_columns(name: &str) -> Vec<Column> {
    if name == "all" {
        return ["name", "setting", "description"].map(text_column).into();
    }
    vec![text_column(super::settings::canonical_name(name))]
}
