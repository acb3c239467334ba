//! The statements of a routine that have no plan, such as SET and NOTIFY.

use sextant_parser::{ast, build};
use sextant_session::parse::from_tree;
use sextant_session::{
    ParsedStatement, ReindexObjectKind, StatementKind, TransactionModes, checkpoint, parse,
};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::refused;
use super::runner::Runner;
use crate::{reindex, set_constraints, vacuum_with_options};

/// The settings whose names are not in lower case.
const MIXED_CASE_SETTINGS: [&str; 3] = ["DateStyle", "IntervalStyle", "TimeZone"];

/// Rewrites SHOW as an equivalent query. Returns other statements unchanged.
pub(super) fn as_query(statement: ParsedStatement) -> SqlResult<ParsedStatement> {
    match &statement.kind {
        StatementKind::Show(name) if name == "all" => Ok(parse(
            "SELECT name, pg_catalog.current_setting(name) AS setting, short_desc AS description \
             FROM pg_catalog.pg_settings",
        )?
        .remove(0)),
        StatementKind::Show(name) => {
            let value = build::builtin_call("current_setting", vec![build::string(name)]);
            let spelled = MIXED_CASE_SETTINGS.into_iter().find(|own| own.eq_ignore_ascii_case(name));
            let column = spelled.map_or_else(|| name.clone(), str::to_owned);
            let query = build::select(vec![build::target(value, Some(column))], Vec::new(), None);
            from_tree(ast::Statement::Query(Box::new(query)))
        }
        _ => Ok(statement),
    }
}

/// Returns the error for a statement that is not allowed in PL/pgSQL, or `None` if it is allowed.
pub(super) fn disallowed_statement_error(kind: &StatementKind, of_transactions: &str) -> Option<SqlError> {
    use StatementKind as K;
    let message = match kind {
        K::Commit { .. }
        | K::Rollback { .. }
        | K::PrepareTransaction(_)
        | K::FinishPrepared { .. }
        | K::Begin(..)
        | K::Savepoint(_)
        | K::Release(_)
        | K::RollbackTo(_) => of_transactions,
        K::CopyFrom(_) | K::CopyTo(_) => "cannot COPY to/from client in PL/pgSQL",
        _ => return None,
    };
    Some(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
}

impl Runner<'_> {
    /// Runs a utility statement such as SET or NOTIFY, if it is allowed in a function.
    pub(super) async fn run_utility(&mut self, statement: &ParsedStatement) -> SqlResult<()> {
        statement.check_database(&self.ctx)?;
        let is_unused = self.unused_transaction_at.take() == Some(self.address());
        if is_unused
            && matches!(statement.kind, StatementKind::SetTransaction { .. } | StatementKind::Set { .. })
        {
            self.unused_transaction_at = Some(self.address() + 1);
        }
        if matches!(
            statement.kind,
            StatementKind::Notify { .. }
                | StatementKind::Listen(_)
                | StatementKind::Vacuum(_)
                | StatementKind::Checkpoint
        ) {
            self.ctx.check_writer_need(sextant_session::WriterNeed::Always)?;
        }
        match &statement.kind {
            StatementKind::Empty => Ok(()),
            StatementKind::SetTransaction { session: false, modes } if is_unused => {
                self.restart_with_modes(modes.or(self.modes("")))
            }
            StatementKind::Reset(Some(name)) if is_unused && name == "transaction_isolation" => {
                let isolation = self.modes("default_").isolation;
                self.restart_with_modes(TransactionModes { isolation, ..self.modes("") })
            }
            StatementKind::SetTransaction { session, modes } => self.set_transaction(*session, *modes),
            StatementKind::Set { name, value, local } => {
                let view = self.db.catalog.view(Some(self.txn));
                let value = self.ctx.resolve_setting_value(&view, name, value.as_deref())?;
                self.ctx.apply_set(&view, name, value.as_deref(), *local).map(|_| ())
            }
            StatementKind::Reset(Some(name)) => {
                let view = self.db.catalog.view(Some(self.txn));
                self.ctx.apply_set(&view, name, None, false).map(|_| ())
            }
            StatementKind::Reset(None) => self.reset_all(),
            StatementKind::Prepare { name, types, statement: inner } => {
                Box::pin(self.prepare_named((name, types), inner, statement.source.clone())).await
            }
            StatementKind::Deallocate(name) => self.deallocate(name.as_deref()),
            StatementKind::Close(name) => self.close_named(name.as_deref()),
            StatementKind::Discard(what) if what == "ALL" => Err(SqlError::new(
                sqlstate::ACTIVE_TRANSACTION,
                "DISCARD ALL cannot be executed from a function",
            )),
            // DISCARD PLANS has nothing to do, because a plan is validated whenever it is used.
            StatementKind::Discard(what) => {
                self.ctx.refuse_if_restricted("execute DISCARD")?;
                if what == "SEQUENCES" {
                    self.ctx.discard_sequence_values();
                }
                Ok(())
            }
            StatementKind::SetConstraints(settings) => {
                set_constraints(self.db, &self.ctx, self.txn, settings).await
            }
            StatementKind::Notify { channel, payload } => {
                self.ctx.channels().map_or(Ok(()), |channels| channels.notify(channel, payload))
            }
            StatementKind::Listen(channel) => {
                self.ctx.refuse_if_restricted("execute LISTEN")?;
                self.ctx.channels().inspect(|channels| channels.listen(channel));
                Ok(())
            }
            StatementKind::Unlisten(channel) => {
                self.ctx.refuse_if_restricted("execute UNLISTEN")?;
                self.ctx
                    .channels()
                    .inspect(|channels| channels.unlisten((channel != "*").then_some(channel)));
                Ok(())
            }
            // ANALYZE does nothing on a replica, which uses the writer's statistics.
            StatementKind::Vacuum(spec) if !spec.vacuum && self.db.is_replica() => Ok(()),
            StatementKind::Vacuum(spec) if !spec.vacuum => {
                let (options, limit) = (statement.vacuum_options()?, self.txn.lock_timeout());
                vacuum_with_options(self.db, &self.ctx, Some(self.txn), (spec, &options), limit)
                    .await
                    .map(drop)
            }
            StatementKind::Reindex(spec)
                if matches!(spec.of, ReindexObjectKind::Index | ReindexObjectKind::Table)
                    && !spec.concurrently =>
            {
                let notices = reindex(self.db, &self.ctx, self.txn, spec).await?;
                notices.into_iter().for_each(|notice| self.ctx.queue_notice(notice));
                Ok(())
            }
            StatementKind::Load => Ok(()),
            StatementKind::Checkpoint => checkpoint(self.db, &self.ctx),
            kind => Err(match kind.non_transactional_command_name() {
                Some(what) => {
                    let message = format!("{what} cannot be executed from a function");
                    SqlError::new(sqlstate::ACTIVE_TRANSACTION, message)
                }
                None => refused(&statement.first_keyword()),
            }),
        }
    }
}
