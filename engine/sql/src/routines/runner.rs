//! Drives a routine's machine within a transaction: serves its exits, keeps its savepoints, and follows
//! changes of the catalog and the settings.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use sextant_executor::ReturnedRowsBuilder;
use sextant_executor::modify::bulk_insert::flush_pending_keys;
use sextant_expr::EvalCx;
use sextant_plpgsql::code::{Address, Code, Command, Op};
use sextant_plpgsql::{Exit, Frame};
use sextant_query::bind::passes_transition_rows;
use sextant_session::session::changed_settings::SettingsSavepoint;
use sextant_session::{NotifyChannels, OpenDatabase, SessionContext, TransitionTable};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::altered_rows::RowCatalogs;
use super::cache::{Activation, Instance};
use super::call::Outcome;
use super::open_set::OpenQuery;
use super::plans::PlanVariants;

/// One running call with its transaction.
pub(super) struct Runner<'a> {
    pub(super) db: &'a Arc<OpenDatabase>,
    pub(super) ctx: SessionContext,
    pub(super) txn: &'a mut Transaction,
    pub(super) instance: &'a Instance,
    pub(super) code: &'a Code,
    pub(super) call: &'a mut Activation,
    /// The calling statement's snapshot, if the routine is not volatile.
    pub(super) caller_snapshot: Option<Snapshot>,
    pub(super) transition_tables: Vec<TransitionTable>,
    pub(super) statement_plans: Option<Arc<PlanVariants>>,
    pub(super) row_catalogs: RowCatalogs,
    pub(super) rows: Option<Box<ReturnedRowsBuilder>>,
    /// The only columns of the result that the caller reads, if they are known.
    pub(super) used_columns: Option<&'a Arc<[usize]>>,
    /// Where an SQL function keeps its last query between batches, if it runs on demand.
    pub(super) open_query: Option<&'a mut Option<Box<OpenQuery>>>,
    /// The instruction at which the routine's new transaction has done nothing yet except SET.
    pub(super) unused_transaction_at: Option<Address>,
    /// Whether the routine is an AFTER ROW trigger, whose caller writes the rows that it leaves buffered.
    pub(super) is_after_row_trigger: bool,
    savepoints: Vec<Savepoint>,
}

/// The state to which a block with an EXCEPTION clause returns.
struct Savepoint {
    transaction: usize,
    settings: SettingsSavepoint,
    notifications: usize,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        (db, ctx, txn): (&'a Arc<OpenDatabase>, SessionContext, &'a mut Transaction),
        instance: &'a Instance,
        code: &'a Code,
        call: &'a mut Activation,
    ) -> Runner<'a> {
        Runner {
            db,
            row_catalogs: RowCatalogs::new(ctx.catalog_snapshot().cloned()),
            ctx,
            txn,
            instance,
            code,
            call,
            caller_snapshot: None,
            transition_tables: Vec::new(),
            statement_plans: None,
            rows: None,
            used_columns: None,
            open_query: None,
            unused_transaction_at: None,
            is_after_row_trigger: false,
            savepoints: Vec::new(),
        }
    }

    pub(super) fn frame(&mut self) -> &mut Frame {
        &mut self.call.machine.frame
    }

    pub(super) fn address(&self) -> Address {
        self.call.machine.frame.address
    }

    pub(super) fn set_found(&mut self, is_found: bool) {
        self.call.machine.frame.set_found(self.code, is_found);
    }

    /// Ends the call, and drops the plans that apply to no other.
    pub(super) fn into_context(self) -> SessionContext {
        if !passes_transition_rows(&self.transition_tables) || self.row_catalogs.has_altered_rows() {
            self.call.forget_plans();
        } else if !self.transition_tables.is_empty() {
            self.call.dynamic_plans.clear();
        }
        self.ctx
    }

    /// Runs the routine to its end.
    pub(super) async fn run(&mut self, wants_rows: bool) -> SqlResult<Outcome> {
        let instance = self.instance;
        let _entry = instance.progress.call_stack.enter(&self.call.position);
        if let Some(name) = instance.routine.as_deref().and_then(super::internal::implementation) {
            let args = self.call.machine.frame.slots[..self.code.inputs.len()].to_vec();
            flush_pending_keys(self.txn).await?;
            Box::pin(self.run_internal(name, &args)).await?;
        }
        loop {
            let exit = self.call.pending.take().unwrap_or_else(|| self.run_machine());
            let address = self.address();
            self.call.position.set(address);
            let is_command = matches!(exit, Exit::Command);
            let insert = if is_command { self.ready_insert() } else { None };
            if self.needs_flush(&exit, insert.is_some()) {
                // No handler may catch a failure, because the rows may be older than its block.
                let flushed = flush_pending_keys(self.txn).await;
                flushed.inspect_err(|_| self.release_savepoints(0))?;
            }
            let served = match exit {
                Exit::Command if let Some(plan) = &insert => {
                    self.set_savepoints();
                    Box::pin(self.run_insert(plan)).await
                }
                Exit::Returned => break,
                Exit::Failed(error) => {
                    self.catch(error)?;
                    continue;
                }
                Exit::ReleaseSavepoint => {
                    self.release_savepoints(self.savepoints.len().saturating_sub(1));
                    continue;
                }
                exit if self.call.machine.catching_block(sqlstate::QUERY_CANCELED).is_some() => {
                    let trap = self.ctx.cancel_trap().clone();
                    Box::pin(trap.catch(self.serve(exit))).await
                }
                exit => self.serve(exit).await,
            };
            if let Err(error) = served {
                self.catch(error.without_position().with_context_line(self.code.context_line(address)))?;
            } else if is_command {
                self.frame().address += 1;
            }
        }
        match wants_rows {
            true => Ok(Outcome { value: Datum::Null, rows: Some(self.finish_rows().await?) }),
            false => Ok(Outcome { value: self.call.machine.take_result()?, rows: None }),
        }
    }

    fn run_machine(&mut self) -> Exit {
        if let Err(error) = self.follow_settings() {
            return Exit::Failed(error);
        }
        self.follow_catalog();
        if self.ctx.may_end_transaction() {
            // A procedure that this one has called may have begun another transaction.
            let latest = self.instance.progress.transaction_start.load(Relaxed);
            self.ctx.transaction_start = self.ctx.transaction_start.max(latest);
        }
        self.call.machine.run(&EvalCx::new(self.db, &self.ctx, &[]))
    }

    /// Moves the call to the catalog that its transaction sees now. Returns whether its plans were dropped.
    pub(super) fn follow_catalog(&mut self) -> bool {
        let mut version = self.db.catalog.version(Some(self.txn));
        if self.ctx.catalog_snapshot().is_none_or(|view| view.version != version) {
            let view = self.db.catalog.view(Some(self.txn));
            version = view.version;
            if self.row_catalogs.adopt(&view, self.code, &mut self.call.machine.frame) {
                self.call.forget_plans();
            }
            self.ctx.set_catalog_snapshot(view);
        }
        self.instance.progress.catalog_version.store(version, Relaxed);
        let is_new = std::mem::replace(&mut self.call.catalog_version, version) != version;
        if is_new {
            self.call.forget_plans();
        }
        is_new
    }

    fn serve(&mut self, exit: Exit) -> BoxFuture<'_, SqlResult<()>> {
        match exit {
            Exit::Notice(notice) => {
                self.call.position.set(self.address() - 1);
                return Box::pin(self.report(notice));
            }
            Exit::OutputFull => return Box::pin(self.flush_output()),
            Exit::Yield => {
                return Box::pin(async {
                    yielding::yield_if_due().await;
                    Ok(())
                });
            }
            _ => self.set_savepoints(),
        }
        let code = self.code;
        match (exit, &code.instructions[self.address()].op) {
            (Exit::Waiting(suspended), _) => Box::pin(self.continue_step(suspended)),
            (Exit::NoRows(row_loop), _) => Box::pin(self.fetch_for_loop(row_loop)),
            (_, Op::Evaluate(evaluation)) => Box::pin(self.evaluate(evaluation)),
            (Exit::Command, Op::Command(command)) => self.command(command),
            _ => Box::pin(async { Err(SqlError::internal("a routine stopped for no known reason")) }),
        }
    }

    fn command<'s>(&'s mut self, command: &'s Command) -> BoxFuture<'s, SqlResult<()>> {
        let done = match command {
            Command::Sql { text, into } => return Box::pin(self.sql(text, *into)),
            Command::Call { text, arguments } => return Box::pin(self.call_procedure(text, arguments)),
            Command::Execute { query, into } => return Box::pin(self.execute_dynamic(query, *into)),
            Command::ReturnQuery(query) => return Box::pin(self.return_query(query)),
            Command::Open { cursor, scroll, query, row_loop } => {
                return Box::pin(self.open_cursor(Some(*cursor), *scroll, query, *row_loop));
            }
            Command::OpenLoop { row_loop, query } => {
                return Box::pin(self.open_cursor(None, Some(false), query, Some(*row_loop)));
            }
            Command::Fetch { cursor, direction, count, into } => {
                let count = count.and_then(|slot| self.frame().slots[slot].as_i64()).unwrap_or(1);
                return Box::pin(self.fetch(*cursor, direction(count), *into));
            }
            Command::EndTransaction { commits, chains } => {
                return Box::pin(self.end_transaction(*commits, *chains));
            }
            Command::SqlFunction(number) => return Box::pin(self.sql_function_statement(*number)),
            Command::Close(cursor) => self.close_cursor(*cursor),
            Command::CloseLoop(row_loop) => {
                self.close_loop(*row_loop);
                Ok(())
            }
            Command::ExceptionContext(slot) => {
                let caught = self.call.machine.frame.handled("GET STACKED DIAGNOSTICS");
                let stack = caught.map(|error| self.instance.progress.call_stack.describe_caught(error));
                stack.map(|stack| self.frame().set_temporary(*slot, Datum::text(stack), SqlType::TEXT))
            }
            Command::CallStack(slot) => {
                let stack = Datum::text(self.instance.progress.call_stack.describe());
                self.frame().set_temporary(*slot, stack, SqlType::TEXT);
                Ok(())
            }
        };
        Box::pin(std::future::ready(done))
    }

    /// Gives each open block its savepoint, before the first thing that a rollback would undo.
    fn set_savepoints(&mut self) {
        while self.savepoints.len() < self.call.machine.frame.block_count() {
            self.savepoints.push(Savepoint {
                transaction: self.txn.set_savepoint(),
                settings: SettingsSavepoint::new(&self.ctx),
                notifications: self.ctx.channels().map_or(0, NotifyChannels::mark),
            });
        }
        self.call.machine.frame.savepoint_count = self.savepoints.len();
    }

    /// Releases all but the outermost `kept` savepoints.
    fn release_savepoints(&mut self, kept: usize) {
        if let Some(first) = self.savepoints.get(kept) {
            self.txn.release_savepoint(first.transaction);
        }
        self.savepoints.truncate(kept);
        self.call.machine.frame.savepoint_count = self.savepoints.len();
    }

    /// Rolls back and continues in the handler for an error, or returns the error if there is none.
    fn catch(&mut self, error: SqlError) -> SqlResult<()> {
        let Some(block) =
            self.call.machine.catching_block(error.sqlstate).filter(|_| !self.ctx.declines_offer(&error))
        else {
            // The calling query may end before the row that this error belongs to.
            self.release_savepoints(0);
            return Err(error);
        };
        if let Some(savepoint) = self.savepoints.get(block) {
            savepoint.settings.rollback(&self.ctx);
            self.txn.rollback_to_savepoint(savepoint.transaction);
            self.ctx.channels().inspect(|channels| channels.rollback_to(savepoint.notifications));
        }
        self.release_savepoints(block);
        self.call.machine.enter_handler(block, error);
        Ok(())
    }
}
