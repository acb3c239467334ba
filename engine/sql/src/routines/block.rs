//! PL/pgSQL blocks: declarations, statements and exception handlers.
//!
//! A block with an EXCEPTION clause sets a savepoint, and its changes are rolled back before a handler runs.

use std::sync::Arc;

use sextant_parser::plpgsql::{Block, Declaration, DeclarationKind, Handler, Statement};
use sextant_session::NotifyChannels;
use sextant_session::session::changed_settings::SettingsSavepoint;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::conditions::catches;
use super::frame::{BoundCursor, Slot, SlotType};
use super::runner::Runner;
use super::statement::Flow;

impl Runner<'_> {
    /// Runs a block. An EXIT with the block's label ends it.
    pub(super) fn block<'s>(&'s mut self, block: &'s Block) -> BoxFuture<'s, SqlResult<Flow>> {
        Box::pin(async move {
            let before = self.frame.open(block.label.as_deref());
            let flow = self.run_block(block).await;
            self.frame.close(before);
            match flow? {
                Flow::Exit(Some(label)) if block.label.as_ref() == Some(&label) => Ok(Flow::Next),
                other => Ok(other),
            }
        })
    }

    async fn run_block(&mut self, block: &Block) -> SqlResult<Flow> {
        for one in &block.declarations {
            sextant_tables::yielding::yield_if_due_amortized().await;
            if let Err(error) = self.declare(one).await {
                let place =
                    format!(" line {} during statement block local variable initialization", one.line);
                return Err(self.with_error_context(error, &place));
            }
        }
        if block.handlers.is_empty() {
            return self.statements(&block.body).await;
        }
        let here = (self.frame.scopes.len(), self.frame.slots.len());
        let savepoint = self.txn.set_savepoint();
        let settings = SettingsSavepoint::new(&self.ctx);
        let wishes = self.ctx.channels().map_or(0, NotifyChannels::mark);
        let result = self.statements(&block.body).await;
        if result.is_err() {
            settings.rollback(&self.ctx);
        }
        let error = match result {
            Ok(flow) => {
                self.txn.release_savepoint(savepoint);
                return Ok(flow);
            }
            Err(error) => error,
        };
        let handler = block.handlers.iter().find(|handler| catches(handler, &error));
        let Some(handler) = handler else { return Err(error) };
        self.txn.rollback_to_savepoint(savepoint);
        self.txn.release_savepoint(savepoint);
        self.ctx.channels().inspect(|channels| channels.rollback_to(wishes));
        self.has_error_context = false;
        // Discard the scopes that the failed statements had opened.
        self.frame.close(here);
        self.handle(handler, error).await
    }

    async fn handle(&mut self, handler: &Handler, error: SqlError) -> SqlResult<Flow> {
        let before = self.frame.open(None);
        let ty = self.input_collation.apply_to(SqlType::TEXT);
        let text = |name: &str, value: &str| {
            Slot::new(name, SlotType::Value(ty, None), Datum::text(value)).constant()
        };
        self.frame.declare(text("sqlstate", error.sqlstate));
        self.frame.declare(text("sqlerrm", &error.message));
        self.caught.push(error);
        let flow = self.statements(&handler.body).await;
        self.caught.pop();
        self.frame.close(before);
        flow
    }

    async fn declare(&mut self, one: &Declaration) -> SqlResult<()> {
        match &one.what {
            DeclarationKind::Variable { constant, ty, not_null, default } => {
                let holds = self.variable_type(one.id, ty)?;
                let slot = Slot { not_null: *not_null, ..Slot::new(&one.name, holds, Datum::Null) };
                let place = self.frame.slots.len();
                // Add the variable's name to the scope only after evaluating its default, so that the same name in the default
                // refers to an outer variable.
                self.frame.slots.push(Slot { not_null: false, ..slot.clone() });
                if let Some(default) = default {
                    match &slot.holds {
                        SlotType::Value(ty, _) => {
                            let value = self.value_as(default, *ty).await?;
                            self.set(place, value).await?;
                        }
                        _ => {
                            let (value, ty) = self.value(default).await?;
                            self.assign_slot(place, value, ty).await?;
                        }
                    }
                }
                if *not_null && self.frame.slots[place].value.is_null() {
                    let message = match default {
                        Some(_) => format!(
                            "null value cannot be assigned to variable \"{}\" declared NOT NULL",
                            one.name
                        ),
                        None => format!(
                            "variable \"{}\" must have a default value, since it's declared NOT NULL",
                            one.name
                        ),
                    };
                    return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
                }
                let made = &mut self.frame.slots[place];
                (made.constant, made.not_null) = (*constant, *not_null);
                self.frame.name(&one.name, place);
            }
            DeclarationKind::Alias(of) => {
                let argument = of.strip_prefix('$').and_then(|number| number.parse::<usize>().ok());
                let place = match argument.and_then(|number| number.checked_sub(1)) {
                    Some(n) => self.frame.arguments.get(n).copied(),
                    None => self.frame.find(of),
                };
                let undefined = || {
                    let message = format!("variable \"{of}\" does not exist");
                    SqlError::new(sqlstate::SYNTAX_ERROR, message)
                };
                self.frame.name(&one.name, place.ok_or_else(undefined)?);
            }
            DeclarationKind::Cursor { scroll, parameters, query } => {
                let bound = BoundCursor {
                    scroll: *scroll,
                    parameters: parameters.clone(),
                    query: query.clone(),
                    scopes: self.frame.scopes.len(),
                };
                let holds = SlotType::Value(SqlType::REFCURSOR, None);
                let variable = Slot::new(&one.name, holds, Datum::text(&*one.name));
                self.frame.declare(Slot { cursor: Some(Arc::new(bound)), ..variable });
                let arguments =
                    parameters.iter().map(|(name, _)| Slot::new(name, SlotType::Record, Datum::Null));
                self.frame.slots.extend(arguments);
            }
        }
        Ok(())
    }

    /// Runs statements in order until one transfers control, as EXIT, CONTINUE and RETURN do.
    pub(super) async fn statements(&mut self, all: &[Statement]) -> SqlResult<Flow> {
        for statement in all {
            let flow = match self.statement(statement).await {
                Ok(flow) => flow,
                Err(error) => {
                    let place = format!(" line {} at {}", statement.line, statement.kind.name());
                    return Err(self.with_error_context(error, &place));
                }
            };
            if !matches!(flow, Flow::Next) {
                return Ok(flow);
            }
        }
        Ok(Flow::Next)
    }
}
