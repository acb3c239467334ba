//! RAISE and GET DIAGNOSTICS.

use sextant_parser::ast::ColumnTarget;
use sextant_parser::plpgsql::{Condition, Level, Raise, RaiseOption};
use sextant_session::Notice;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::conditions::code_of;
use super::runner::Runner;

impl Runner<'_> {
    pub(super) async fn raise(&mut self, raise: &Raise, line: u32) -> SqlResult<()> {
        let is_bare = raise.condition.is_none() && raise.format.is_none() && raise.options.is_empty();
        if is_bare {
            return Err(self.caught.last().cloned().unwrap_or_else(|| {
                let message = "RAISE without parameters cannot be used outside an exception handler";
                SqlError::new("0Z002", message)
            }));
        }
        let mut code = match &raise.condition {
            Some(condition) => Some(code_of(condition)?),
            None => None,
        };
        let mut message = match &raise.format {
            Some(format) => Some(self.formatted(format, raise).await?),
            None => None,
        };
        let mut fields = Vec::new();
        for (option, value) in &raise.options {
            let text = self.text(value).await?.ok_or_else(|| {
                let message = "RAISE statement option cannot be null";
                SqlError::new(sqlstate::NULL_NOT_ALLOWED, message)
            })?;
            let twice = |name: &str| SqlError::syntax(format!("RAISE option already specified: {name}"));
            match option {
                RaiseOption::ErrCode if code.is_some() => return Err(twice("ERRCODE")),
                RaiseOption::ErrCode => code = Some(code_of(&Condition::from_text(&text))?),
                RaiseOption::Message if message.is_some() => return Err(twice("MESSAGE")),
                RaiseOption::Message => message = Some(text),
                other => fields.push((*other, text)),
            }
        }
        let is_error = raise.level == Level::Exception;
        let message = message.unwrap_or_else(|| match &raise.condition {
            Some(Condition::Name(name)) => name.clone(),
            _ => code.unwrap_or(sqlstate::RAISE_EXCEPTION).to_owned(),
        });
        let quiet = if raise.level == Level::Warning { sqlstate::WARNING } else { "00000" };
        let code = code.unwrap_or(if is_error { sqlstate::RAISE_EXCEPTION } else { quiet });
        // Clients tell the messages of RAISE from those of the server by this name.
        let mut error = SqlError::new(code, message).routine("exec_stmt_raise");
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
        let severity = match raise.level {
            Level::Exception => return Err(error),
            Level::Warning => "WARNING",
            Level::Notice => "NOTICE",
            Level::Info => "INFO",
            // By default these levels are not sent to the client, so they are discarded.
            Level::Log | Level::Debug => return Ok(()),
        };
        let fields = error.with_context_line(format!("PL/pgSQL function {} line {line} at RAISE", self.name));
        self.ctx.queue_notice(Notice { severity, fields });
        self.ctx.wait_for_notice_room().await;
        Ok(())
    }

    /// Returns the message with each `%` replaced by the next argument.
    async fn formatted(&mut self, format: &str, raise: &Raise) -> SqlResult<String> {
        let (mut message, mut args) = (String::with_capacity(format.len()), raise.args.iter());
        let mut parts = format.chars().peekable();
        while let Some(c) = parts.next() {
            if c != '%' {
                message.push(c);
            } else if parts.next_if_eq(&'%').is_some() {
                message.push('%');
            } else if let Some(arg) = args.next() {
                let text = self.text(arg).await?;
                message.push_str(text.as_deref().unwrap_or("<NULL>"));
            }
        }
        Ok(message)
    }

    pub(super) async fn diagnostics(&mut self, items: &[(ColumnTarget, String)]) -> SqlResult<()> {
        for (target, item) in items {
            if item == "row_count" {
                let count = i64::try_from(self.count).unwrap_or(i64::MAX);
                self.put(target, Datum::Int8(count), SqlType::INT8).await?;
                continue;
            }
            let text = match (item.as_str(), self.caught.last()) {
                ("pg_context", _) => format!("PL/pgSQL function {} at GET DIAGNOSTICS", self.name),
                (_, None) => {
                    let message = "GET STACKED DIAGNOSTICS cannot be used outside an exception handler";
                    return Err(SqlError::new("0Z002", message));
                }
                ("returned_sqlstate", Some(error)) => error.sqlstate.to_owned(),
                (item, Some(error)) => {
                    let field = match item {
                        "message_text" => Some(&error.message),
                        "pg_exception_detail" => error.detail.as_ref(),
                        "pg_exception_hint" => error.hint.as_ref(),
                        "pg_exception_context" => error.context.as_ref(),
                        "column_name" => error.column.as_ref(),
                        "constraint_name" => error.constraint.as_ref(),
                        "pg_datatype_name" => error.data_type.as_ref(),
                        "table_name" => error.table.as_ref(),
                        _ => error.schema.as_ref(),
                    };
                    field.cloned().unwrap_or_default()
                }
            };
            self.put(target, Datum::text(text), SqlType::TEXT).await?;
        }
        Ok(())
    }
}
