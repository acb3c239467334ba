//! Compiles SQL statements, CALL, EXECUTE and the statements of cursors.

use std::rc::Rc;

use sextant_parser::ast::{self, ColumnTarget, ExprKind, FetchDirection, IndirectionStep};
use sextant_parser::plpgsql::{self, CursorSource, DataType, Declaration, Direction, SqlFragment};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Compiler, expression, unknown_variable};
use crate::code::{
    Command, Destination, DynamicQuery, IntoRow, Location, Op, Query, Slot, Source, Target, Variable,
    VariableKind, WritableArgument,
};

/// A cursor that is declared with its query.
pub(super) struct BoundCursor {
    scroll: Option<bool>,
    parameters: Vec<Slot>,
    query: String,
    /// The names that the query sees, which are those at the declaration.
    names: Option<usize>,
}

/// Whether a command has a static statement that changes rows.
pub(super) fn writes(command: &Command) -> bool {
    let parsed = command.static_text().and_then(|text| sextant_parser::parse(text).ok());
    parsed.iter().flatten().any(|one| changes_rows(&one.statement))
}

fn changes_rows(statement: &ast::Statement) -> bool {
    use ast::Statement as S;
    match statement {
        S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_) | S::Truncate(_) => true,
        S::Query(query) => {
            query.with.iter().flat_map(|with| &with.queries).any(|cte| changes_rows(&cte.statement))
        }
        S::Explain(explain) => explain.has_analyze() && changes_rows(&explain.statement),
        _ => false,
    }
}

impl Compiler<'_> {
    pub(super) fn sql(&mut self, text: &str, into: Option<&plpgsql::Into>, line: u32) -> SqlResult<()> {
        let parsed = sextant_parser::parse(text).ok().and_then(|mut all| all.pop());
        match parsed.map(|one| one.statement) {
            Some(ast::Statement::Call(call)) if into.is_none() => {
                self.location = Location::Statement(line, "CALL");
                self.call(text, &call.args);
                return Ok(());
            }
            Some(ast::Statement::Do(_)) => self.location = Location::Statement(line, "DO"),
            _ => {}
        }
        self.with_into(into, |into| Command::Sql { text: text.to_owned(), into })
    }

    /// Emits a command, and the assignments of its INTO clause.
    pub(super) fn with_into(
        &mut self,
        into: Option<&plpgsql::Into>,
        command: impl FnOnce(Option<IntoRow>) -> Command,
    ) -> SqlResult<()> {
        let row = into.map(|into| IntoRow { is_strict: into.strict, slot: self.temporary() });
        self.command(command(row));
        if let Some((into, row)) = into.zip(row) {
            self.assign_row(self.targets(&into.targets)?, row.slot);
        }
        Ok(())
    }

    /// Compiles CALL. Any argument that is a variable may turn out to belong to an output parameter.
    fn call(&mut self, text: &str, written: &[ast::Argument]) {
        let (mut arguments, mut assignments) = (Vec::new(), Vec::new());
        for argument in written {
            let writable = self.argument_target(argument).map(|target| (target, self.temporary()));
            arguments.push(
                writable
                    .as_ref()
                    .map(|(target, result)| WritableArgument { variable: target.slot, result: *result }),
            );
            assignments.extend(writable);
        }
        self.command(Command::Call { text: text.to_owned(), arguments });
        for (target, result) in assignments {
            let skip = self.emit(Op::JumpUnlessReturned(result, 0));
            self.assign(target, Source::Value(result));
            self.land(skip);
        }
    }

    fn argument_target(&self, argument: &ast::Argument) -> Option<Target> {
        let (name, fields) = match &argument.value.kind {
            ExprKind::Column(names) => (names.first()?.clone(), &names[1..]),
            ExprKind::Parameter(number) => (format!("${number}"), &[][..]),
            _ => return None,
        };
        let path = fields.iter().cloned().map(IndirectionStep::Field).collect();
        self.find_target(&ColumnTarget { name, path, at: argument.at }).ok()
    }

    pub(super) fn dynamic_query(&mut self, text: &SqlFragment, using: &[SqlFragment]) -> DynamicQuery {
        DynamicQuery {
            text: self.operand(text),
            using: using.iter().map(|value| self.operand(value)).collect(),
        }
    }

    pub(super) fn return_query(&mut self, query: Query) -> SqlResult<()> {
        self.require_set("RETURN QUERY")?;
        self.command(Command::ReturnQuery(query));
        Ok(())
    }

    pub(super) fn declare_cursor(
        &mut self,
        Declaration { name, at, .. }: &Declaration,
        scroll: Option<bool>,
        declared: &[(String, DataType)],
        query: &SqlFragment,
    ) -> SqlResult<Slot> {
        let (outer, mut parameters) = (self.open_scope(Some(name)), Vec::new());
        for (parameter, ty) in declared {
            self.note_shadowing(parameter, *at);
            parameters.push(self.declare(parameter, self.declared(ty)?));
        }
        let cursor = BoundCursor { scroll, parameters, query: query.text.clone(), names: self.names };
        self.close_scope(outer);
        let variable = Variable::new(VariableKind::Scalar(SqlType::REFCURSOR));
        let slot = self.allocate(Variable { name: name.clone(), ..variable });
        self.cursors.insert(slot, Rc::new(cursor));
        self.emit(Op::Set(slot, Datum::text(name.as_str())));
        Ok(slot)
    }

    pub(super) fn cursor_variable(&self, name: &str) -> SqlResult<Slot> {
        let slot = self.find_plain(name).ok_or_else(|| unknown_variable(name))?;
        match self.code.variables[slot].kind {
            VariableKind::Scalar(ty) if ty.oid == SqlType::REFCURSOR.oid || ty.is_string() => Ok(slot),
            _ => {
                let message = format!("variable \"{name}\" must be of type cursor or refcursor");
                Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
            }
        }
    }

    pub(super) fn open(&mut self, name: &str, scroll: Option<bool>, source: &CursorSource) -> SqlResult<()> {
        let cursor = self.cursor_variable(name)?;
        let query = match source {
            CursorSource::Bound(arguments) => return self.open_bound_cursor(name, arguments, None),
            CursorSource::Query(query) => Query::Static(query.text.clone()),
            CursorSource::Dynamic(text, using) => Query::Dynamic(self.dynamic_query(text, using)),
        };
        self.command(Command::Open { cursor, scroll, query, row_loop: None });
        Ok(())
    }

    pub(super) fn open_bound_cursor(
        &mut self,
        name: &str,
        arguments: &[SqlFragment],
        row_loop: Option<usize>,
    ) -> SqlResult<()> {
        let cursor = self.cursor_variable(name)?;
        let Some(bound) = self.cursors.get(&cursor).cloned() else {
            return Err(SqlError::syntax(match row_loop {
                Some(_) => "cursor FOR loop must use a bound cursor variable",
                None => "syntax error, expected \"FOR\" at or near \";\"",
            }));
        };
        if arguments.len() != bound.parameters.len() {
            return Err(SqlError::syntax(match (arguments.len(), bound.parameters.len()) {
                (0, _) => format!("cursor \"{name}\" has arguments"),
                (_, 0) => format!("cursor \"{name}\" has no arguments"),
                (given, declared) if given < declared => {
                    format!("not enough arguments for cursor \"{name}\"")
                }
                _ => format!("too many arguments for cursor \"{name}\""),
            }));
        }
        for (parameter, argument) in bound.parameters.iter().zip(arguments) {
            self.assign_slot(*parameter, expression(&argument.text));
        }
        if !arguments.is_empty() {
            // PostgreSQL assigns the arguments with SELECT INTO, which sets FOUND and ROW_COUNT.
            self.evaluate(expression("true"), Destination::Discard);
        }
        let query = Query::Static(bound.query.clone());
        let open = self.command(Command::Open { cursor, scroll: bound.scroll, query, row_loop });
        self.code.instructions[open].names = bound.names;
        Ok(())
    }

    /// Compiles FETCH, or MOVE if there are no targets.
    pub(super) fn fetch(
        &mut self,
        name: &str,
        written: &Direction,
        targets: &[ColumnTarget],
    ) -> SqlResult<()> {
        let direction: fn(i64) -> FetchDirection = match written {
            Direction::Next | Direction::Forward(Some(_)) => |count| FetchDirection::Forward(Some(count)),
            Direction::Prior | Direction::Backward(Some(_)) => |count| FetchDirection::Backward(Some(count)),
            Direction::First | Direction::Absolute(_) => FetchDirection::Absolute,
            Direction::Last => |_| FetchDirection::Absolute(-1),
            Direction::Relative(_) => FetchDirection::Relative,
            Direction::Forward(None) => |_| FetchDirection::Forward(None),
            Direction::Backward(None) => |_| FetchDirection::Backward(None),
        };
        let count = match written {
            Direction::Absolute(count)
            | Direction::Relative(count)
            | Direction::Forward(Some(count))
            | Direction::Backward(Some(count)) => {
                let slot = self.required_integer("relative or absolute cursor position is null".to_owned());
                self.assign_slot(slot, expression(&count.text));
                Some(slot)
            }
            _ => None,
        };
        let (cursor, into) = (self.cursor_variable(name)?, (!targets.is_empty()).then(|| self.temporary()));
        self.command(Command::Fetch { cursor, direction, count, into });
        if let Some(row) = into {
            self.assign_row(self.targets(targets)?, row);
        }
        self.emit(Op::SetFound);
        Ok(())
    }
}
