//! Raises errors and notices, and finds and enters exception handlers.

use sextant_expr::EvalCx;
use sextant_parser::plpgsql::{Condition, Level, RaiseOption};
use sextant_session::Notice;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::{Frame, Machine};
use crate::code::{Address, Handlers, Op, Raise, Slot};
use crate::conditions::{catches, code_of};
use crate::options::is_logged;

impl Machine {
    /// Adds the current instruction to the CONTEXT of an error in its step.
    #[cold]
    pub(super) fn with_context(&self, mut error: SqlError) -> SqlError {
        if let Some(step) = &self.bindings[self.frame.address].step {
            error = step.with_context(error, &self.code, self.frame.address);
        }
        error.without_position().with_context_line(self.code.context_line(self.frame.address))
    }

    fn handler(&self, block: usize, sqlstate: &str) -> Option<(&Handlers, Address)> {
        let Op::Try(handlers) = &self.code.instructions[self.frame.blocks[block].0].op else { return None };
        let (_, address) = handlers.entries.iter().find(|(condition, _)| catches(*condition, sqlstate))?;
        Some((handlers, *address))
    }

    /// Returns the depth of the innermost open block that handles a SQLSTATE.
    #[must_use]
    pub fn catching_block(&self, sqlstate: &str) -> Option<usize> {
        (0..self.frame.blocks.len()).rfind(|block| self.handler(*block, sqlstate).is_some())
    }

    /// Leaves the block that [`Machine::catching_block`] has found, and continues in its handler.
    pub fn enter_handler(&mut self, block: usize, error: SqlError) {
        let Some((handlers, address)) = self.handler(block, error.sqlstate) else { return };
        let [state, message] = handlers.variables;
        let frame = &mut self.frame;
        frame.slots[state] = Datum::text(error.sqlstate);
        frame.slots[message] = Datum::text(error.message.as_str());
        frame.caught.truncate(frame.blocks[block].1);
        frame.caught.push(error);
        frame.blocks.truncate(block);
        frame.subscripts.clear();
        frame.address = address;
    }
}

impl Frame {
    /// Returns the error whose handler is running, for a statement that needs one.
    pub fn handled(&self, statement: &str) -> SqlResult<&SqlError> {
        let outside =
            || SqlError::new("0Z002", format!("{statement} cannot be used outside an exception handler"));
        self.caught.last().ok_or_else(outside)
    }

    pub(super) fn stacked_diagnostic(&self, item: &str) -> SqlResult<Datum> {
        let error = self.handled("GET STACKED DIAGNOSTICS")?;
        let field = match item {
            "returned_sqlstate" => Some(error.sqlstate),
            "message_text" => Some(error.message.as_str()),
            "pg_exception_detail" => error.detail.as_deref(),
            "pg_exception_hint" => error.hint.as_deref(),
            "column_name" => error.column.as_deref(),
            "constraint_name" => error.constraint.as_deref(),
            "pg_datatype_name" => error.data_type.as_deref(),
            "table_name" => error.table.as_deref(),
            _ => error.schema.as_deref(),
        };
        Ok(Datum::text(field.unwrap_or_default()))
    }

    pub(super) fn failed_assertion(&mut self, message: Option<Slot>, cx: &EvalCx<'_>) -> SqlError {
        let message = message.and_then(|slot| self.take_text(slot, cx));
        SqlError::new(sqlstate::ASSERT_FAILURE, message.unwrap_or_else(|| "assertion failed".to_owned()))
    }

    /// Runs RAISE, which fails at the level EXCEPTION. Returns a notice if the client or the log wants it.
    #[inline(never)]
    pub(super) fn raise(&mut self, raise: &Raise, cx: &EvalCx<'_>) -> SqlResult<Option<Notice>> {
        let (severity, usual_code) = match raise.level {
            Level::Exception => ("ERROR", sqlstate::RAISE_EXCEPTION),
            Level::Warning => ("WARNING", sqlstate::WARNING),
            Level::Notice => ("NOTICE", "00000"),
            Level::Info => ("INFO", "00000"),
            Level::Log => ("LOG", "00000"),
            Level::Debug => ("DEBUG", "00000"),
        };
        // An option may be invalid, which is an error at any level.
        if raise.level != Level::Exception
            && raise.options.is_empty()
            && !cx.ctx.wants_notice(severity)
            && !is_logged(severity, cx.ctx)
        {
            raise.arguments.iter().for_each(|slot| self.slots[*slot] = Datum::Null);
            return Ok(None);
        }

        let mut condition = raise.condition.clone();
        let mut message =
            raise.format.as_ref().map(|format| self.formatted(format, &raise.arguments, cx)).transpose()?;
        let mut fields: Vec<(RaiseOption, String)> = Vec::new();
        for (option, slot) in &raise.options {
            let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, "RAISE statement option cannot be null");
            let text = self.take_text(*slot, cx).ok_or_else(null)?;
            let is_repeated = match option {
                RaiseOption::ErrCode => {
                    condition.replace((code_of(&Condition::from_text(&text))?, text)).is_some()
                }
                RaiseOption::Message => message.replace(text).is_some(),
                _ => {
                    fields.push((*option, text));
                    fields.iter().filter(|(other, _)| other == option).count() > 1
                }
            };
            if is_repeated {
                let name = format!("{option:?}").to_ascii_uppercase();
                return Err(SqlError::syntax(format!("RAISE option already specified: {name}")));
            }
        }
        let (code, name) = condition.unzip();
        let code = code.filter(|code| *code != "00000").unwrap_or(usual_code);
        // Clients tell the messages of RAISE from those of the server by this name.
        let mut error = SqlError::new(code, message.or(name).unwrap_or_else(|| code.to_owned()))
            .routine("exec_stmt_raise");
        for (option, text) in fields {
            error = match option {
                RaiseOption::Detail => error.detail(text),
                RaiseOption::Hint => error.hint(text),
                RaiseOption::Column => error.column(text),
                RaiseOption::Constraint => error.constraint(text),
                RaiseOption::DataType => error.data_type(text),
                RaiseOption::Table => error.table(text),
                RaiseOption::Schema => error.schema(text),
                RaiseOption::ErrCode | RaiseOption::Message => error,
            };
        }
        if raise.level == Level::Exception {
            Err(error)
        } else {
            Ok(Some(Notice { severity, fields: error }))
        }
    }

    /// Returns the message with each `%` replaced by the next argument.
    fn formatted(&mut self, format: &str, arguments: &[Slot], cx: &EvalCx<'_>) -> SqlResult<String> {
        let (mut message, mut arguments) = (String::with_capacity(format.len()), arguments.iter());
        let mut characters = format.chars().peekable();
        while let Some(character) = characters.next() {
            if character != '%' || characters.next_if_eq(&'%').is_some() {
                message.push(character);
            } else if let Some(slot) = arguments.next() {
                let text = sextant_resources::interruptible(|| self.take_text(*slot, cx))?;
                message.push_str(text.as_deref().unwrap_or("<NULL>"));
            }
        }
        Ok(message)
    }
}
