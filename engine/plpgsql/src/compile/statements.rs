//! Dispatches on the kind of statement, and compiles IF, CASE, RAISE, ASSERT and GET DIAGNOSTICS.

use sextant_parser::ast::ColumnTarget;
use sextant_parser::plpgsql::{self, Condition, SqlFragment, Statement, StatementKind as K};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Compiler, expression};
use crate::code::{
    Address, Command, Destination, Expression, Location, Op, Query, Raise, Source, Variable, VariableKind,
};
use crate::conditions::code_of;

impl Compiler<'_> {
    pub(super) fn statements(&mut self, all: &[Statement]) -> SqlResult<()> {
        let outer = self.location;
        for statement in all {
            (self.location, self.used_temporaries) =
                (Location::Statement(statement.line, statement.kind.name()), 0);
            self.statement(statement).map_err(|error| self.at(error, statement.span.start))?;
        }
        self.location = outer;
        Ok(())
    }

    fn statement(&mut self, Statement { kind, span, line }: &Statement) -> SqlResult<()> {
        match kind {
            K::Block(block) => self.block(block)?,
            K::Assign { target, value } => {
                let assignment = Some(self.body[span.clone()].to_owned());
                let source = Source::Expression(Expression { text: value.text.clone(), assignment });
                self.assign(self.target(target)?, source);
            }
            K::If { branches, otherwise } => {
                let ends = self.branches("", branches)?;
                self.statements(otherwise)?;
                ends.into_iter().for_each(|end| self.land(end));
            }
            K::Case { operand, whens, otherwise } => {
                self.case(operand.as_ref(), whens, otherwise.as_deref())?
            }
            K::Loop { label, body } => self.while_loop(None, (label.as_deref(), body))?,
            K::While { label, condition, body } => {
                self.while_loop(Some(condition), (label.as_deref(), body))?
            }
            K::ForRange { label, variable, reverse, from, to, by, body } => {
                let limits = [Some(from), Some(to), by.as_ref()];
                self.range_loop((variable, *reverse), limits, (label.as_deref(), body))?;
            }
            K::ForQuery { label, targets, query, body } => {
                self.query_loop(targets, Query::Static(query.text.clone()), (label.as_deref(), body))?;
            }
            K::ForDynamic { label, targets, query, using, body } => {
                let query = Query::Dynamic(self.dynamic_query(query, using));
                self.query_loop(targets, query, (label.as_deref(), body))?;
            }
            K::ForCursor { label, variable, cursor, args, body } => {
                self.cursor_loop(variable, (cursor, args), (label.as_deref(), body))?;
            }
            K::ForEach { label, targets, slice, array, body } => {
                self.element_loop(targets, (*slice, array), (label.as_deref(), body))?;
            }
            K::Exit { label, condition } | K::Continue { label, condition } => {
                self.jump_out(
                    matches!(kind, K::Exit { .. }),
                    label.as_ref(),
                    condition.as_ref(),
                    span.start,
                )?;
            }
            K::Return(value) => self.return_statement(value.as_ref(), span.end)?,
            K::ReturnNext(value) => self.return_next(value.as_ref())?,
            K::ReturnQuery(query) => self.return_query(Query::Static(query.text.clone()))?,
            K::ReturnDynamic { query, using } => {
                let query = self.dynamic_query(query, using);
                self.return_query(Query::Dynamic(query))?;
            }
            K::Raise(raise) => self.raise(raise)?,
            K::Assert { condition, message } => {
                let skips = [self.emit(Op::JumpUnlessAsserting(0)), self.branch(&condition.text, true)];
                let message = message.as_ref().map(|message| self.operand(message));
                self.emit(Op::FailAssertion(message));
                skips.into_iter().for_each(|skip| self.land(skip));
            }
            K::Sql { text, into } => self.sql(&text.text, into.as_ref(), *line)?,
            K::Perform(query) => _ = self.evaluate(expression(&query.text), Destination::Discard),
            K::Execute { query, into, using } => {
                let query = self.dynamic_query(query, using);
                self.with_into(into.as_ref(), |into| Command::Execute { query, into })?;
            }
            K::Diagnostics { items, .. } => self.diagnostics(items)?,
            K::Open { cursor, scroll, query } => self.open(cursor, *scroll, query)?,
            K::Fetch { cursor, direction, targets, .. } => self.fetch(cursor, direction, targets)?,
            K::Close(cursor) => _ = self.command(Command::Close(self.cursor_variable(cursor)?)),
            K::Null => {}
            K::Commit { chain } | K::Rollback { chain } => {
                self.command(Command::EndTransaction {
                    commits: matches!(kind, K::Commit { .. }),
                    chains: *chain,
                });
            }
        }
        Ok(())
    }

    /// Compiles conditions, each after `prefix`, with their statements. Returns the jumps past the ELSE part.
    fn branches(&mut self, prefix: &str, all: &[(SqlFragment, Vec<Statement>)]) -> SqlResult<Vec<Address>> {
        let mut ends = Vec::with_capacity(all.len());
        for (condition, body) in all {
            let skip = self.branch(&format!("{prefix}{}", condition.text), false);
            self.statements(body)?;
            ends.push(self.emit(Op::Jump(0)));
            self.land(skip);
        }
        Ok(ends)
    }

    fn case(
        &mut self,
        operand: Option<&SqlFragment>,
        whens: &[(SqlFragment, Vec<Statement>)],
        otherwise: Option<&[Statement]>,
    ) -> SqlResult<()> {
        let (outer, mut prefix) = (self.open_scope(None), String::new());
        if let Some(operand) = operand {
            let name = format!("__Case__Variable_{}__", self.code.variables.len());
            let slot = self.declare(&name, Variable::new(VariableKind::Temporary));
            self.evaluate(expression(&operand.text), Destination::CaseOperand(slot));
            prefix = format!("\"{name}\" IN ");
        }
        let ends = self.branches(&prefix, whens)?;
        self.close_scope(outer);
        match otherwise {
            Some(body) => self.statements(body)?,
            None => {
                let error = SqlError::new(sqlstate::CASE_NOT_FOUND, "case not found");
                self.emit(Op::Fail(error.hint("CASE statement is missing ELSE part.")));
            }
        }
        ends.into_iter().for_each(|end| self.land(end));
        Ok(())
    }

    fn raise(&mut self, raise: &plpgsql::Raise) -> SqlResult<()> {
        if raise.condition.is_none() && raise.format.is_none() && raise.options.is_empty() {
            self.emit(Op::Reraise);
            return Ok(());
        }
        let condition = match &raise.condition {
            Some(condition @ (Condition::Name(text) | Condition::Code(text))) => {
                Some((code_of(condition)?, text.clone()))
            }
            None => None,
        };
        let arguments = raise.args.iter().map(|argument| self.operand(argument)).collect();
        let options = raise.options.iter().map(|(option, value)| (*option, self.operand(value))).collect();
        let (level, format) = (raise.level, raise.format.clone());
        self.emit(Op::Raise(Box::new(Raise { level, condition, format, arguments, options })));
        Ok(())
    }

    fn diagnostics(&mut self, items: &[(ColumnTarget, String)]) -> SqlResult<()> {
        let value = self.temporary();
        for (written, item) in items {
            let target = self.target(written)?;
            if self.is_whole_row(&target) {
                let error = SqlError::syntax(format!("\"{}\" is not a scalar variable", target.name));
                return Err(self.at(error, written.at.0 as usize));
            }
            match item.as_str() {
                "pg_context" => self.command(Command::CallStack(value)),
                "pg_exception_context" => self.command(Command::ExceptionContext(value)),
                // The item's name is followed by its value, which is known here.
                "pg_routine_oid" => {
                    let oid = self.routine.map_or(0, |routine| routine.oid);
                    self.emit(Op::Diagnostic(format!("{item} {oid}").into(), value))
                }
                item => self.emit(Op::Diagnostic(item.into(), value)),
            };
            self.assign(target, Source::Value(value));
        }
        Ok(())
    }
}
