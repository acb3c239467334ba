//! Parses PL/pgSQL statements.

use std::collections::BTreeMap;

use super::fragment::Reader;
use super::{CursorSource, Direction, Into, SqlFragment, Statement, StatementKind};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Parse, Sign, TokenKind};

/// The keywords that start a loop, which can have a label.
const LOOPS: [&str; 4] = ["loop", "while", "for", "foreach"];
/// The keywords that start a statement over whose rows a FOR loop can iterate.
const QUERIES: [&str; 10] =
    ["select", "with", "values", "table", "insert", "update", "delete", "explain", "show", "fetch"];

impl Reader<'_> {
    pub(super) fn statement(&mut self) -> Parse<Statement> {
        let beside = self.p.enter(4)?;
        let label = self.label()?;
        let (line, start) = (self.line(), self.p.next_token_position());
        let word = self.word();
        let kind = match word.as_str() {
            "declare" | "begin" => {
                let block = self.block(label)?;
                self.semicolon()?;
                StatementKind::Block(Box::new(block))
            }
            word if LOOPS.contains(&word) => self.looping(word, label)?,
            _ if label.is_some() => return Err(self.p.unexpected()),
            _ if self.is_assignment() => self.assignment()?,
            word => self.other(word)?,
        };
        self.p.leave(beside);
        let length = self.p.text_from(start).trim_end_matches(';').trim_end().len();
        Ok(Statement { line, span: start.0 as usize..start.0 as usize + length, kind })
    }

    /// Whether the statement is an assignment: a name followed by `:=`, `=`, a dot or a bracket.
    fn is_assignment(&self) -> bool {
        if !matches!(
            self.p.kind(),
            TokenKind::Identifier
                | TokenKind::QuotedIdentifier
                | TokenKind::Keyword(_)
                | TokenKind::Parameter
        ) {
            return false;
        }
        let signs = [Sign::ColonEquals, Sign::Equal, Sign::Dot, Sign::LeftBracket];
        signs.iter().any(|sign| self.p.is_sign_at(1, *sign))
    }

    fn assignment(&mut self) -> Parse<StatementKind> {
        let target = self.target()?;
        if !self.p.eat_sign(Sign::Equal) {
            self.p.expect_sign(Sign::ColonEquals)?;
        }
        let value = self.expression_to_end()?;
        self.semicolon()?;
        Ok(StatementKind::Assign { target, value })
    }

    fn other(&mut self, word: &str) -> Parse<StatementKind> {
        let own = matches!(
            word,
            "if" | "case"
                | "exit"
                | "continue"
                | "return"
                | "raise"
                | "assert"
                | "get"
                | "perform"
                | "execute"
                | "open"
                | "fetch"
                | "move"
                | "close"
                | "null"
                | "commit"
                | "rollback"
        );
        if !own {
            return self.sql();
        }
        self.p.advance();
        match word {
            "if" => self.branches(),
            "case" => self.case(),
            "exit" | "continue" => self.leaving(word == "exit"),
            "return" => self.returning(),
            "raise" => self.raise(),
            "assert" => self.assert(),
            "get" => self.diagnostics(),
            "perform" => {
                let query = self.text_until(|r| r.p.is_sign(Sign::Semicolon))?;
                let query = self.expression(query)?;
                self.semicolon()?;
                Ok(StatementKind::Perform(query))
            }
            "execute" => self.execute(),
            "open" => self.open(),
            "fetch" | "move" => self.fetch(word == "move"),
            "close" => {
                let cursor = self.variable_name()?;
                self.semicolon()?;
                Ok(StatementKind::Close(cursor))
            }
            "null" => self.semicolon().map(|()| StatementKind::Null),
            word => {
                let mut chain = false;
                if self.eat("and") {
                    chain = !self.eat("no");
                    self.expect("chain")?;
                }
                self.semicolon()?;
                Ok(if word == "commit" {
                    StatementKind::Commit { chain }
                } else {
                    StatementKind::Rollback { chain }
                })
            }
        }
    }

    fn branches(&mut self) -> Parse<StatementKind> {
        let (mut branches, mut otherwise) = (Vec::new(), Vec::new());
        loop {
            let condition = self.expression_before("then")?;
            branches.push((condition, self.statements(&["elsif", "elseif", "else", "end"])?));
            if self.eat("elsif") || self.eat("elseif") {
                continue;
            }
            if self.eat("else") {
                otherwise = self.statements(&["end"])?;
            }
            self.expect("end")?;
            self.expect("if")?;
            self.semicolon()?;
            return Ok(StatementKind::If { branches, otherwise });
        }
    }

    fn case(&mut self) -> Parse<StatementKind> {
        let operand = match self.is("when") {
            true => None,
            false => {
                let text = self.text_until(|r| r.is("when"))?;
                Some(self.expression(text)?)
            }
        };
        let mut whens = Vec::new();
        while self.eat("when") {
            let condition = match operand {
                None => self.expression_before("then")?,
                // In a CASE with an operand, WHEN is followed by a comma-separated list of values to compare with the operand.
                Some(_) => {
                    let text = self.text_until(|r| r.is("then"))?;
                    let list = format!("({text})");
                    crate::parse_query(&format!("SELECT 1 IN {list}"))
                        .map_err(|error| Box::new(SyntaxError { at: None, ..error }))?;
                    self.p.advance();
                    self.numbered(list)
                }
            };
            whens.push((condition, self.statements(&["when", "else", "end"])?));
        }
        let otherwise = if self.eat("else") { Some(self.statements(&["end"])?) } else { None };
        self.expect("end")?;
        self.expect("case")?;
        self.semicolon()?;
        Ok(StatementKind::Case { operand, whens, otherwise })
    }

    fn leaving(&mut self, is_exit: bool) -> Parse<StatementKind> {
        let label =
            if self.is("when") || self.p.is_sign(Sign::Semicolon) { None } else { Some(self.name()?) };
        let condition = if self.eat("when") { Some(self.expression_to_end()?) } else { None };
        self.semicolon()?;
        Ok(match is_exit {
            true => StatementKind::Exit { label, condition },
            false => StatementKind::Continue { label, condition },
        })
    }

    fn returning(&mut self) -> Parse<StatementKind> {
        if self.p.eat_sign(Sign::Semicolon) {
            return Ok(StatementKind::Return(None));
        }
        if self.eat("next") {
            let value = if self.p.is_sign(Sign::Semicolon) { None } else { Some(self.expression_to_end()?) };
            self.semicolon()?;
            return Ok(StatementKind::ReturnNext(value));
        }
        if self.eat("query") {
            if self.eat("execute") {
                let (query, using) = self.dynamic(|r| r.p.is_sign(Sign::Semicolon))?;
                self.semicolon()?;
                return Ok(StatementKind::ReturnDynamic { query, using });
            }
            let query = self.text_until(|r| r.p.is_sign(Sign::Semicolon))?.to_owned();
            let query = self.statement_text(query)?;
            self.semicolon()?;
            return Ok(StatementKind::ReturnQuery(query));
        }
        let value = self.expression_to_end()?;
        self.semicolon()?;
        Ok(StatementKind::Return(Some(value)))
    }

    /// Parses the command string of a dynamic EXECUTE and its USING arguments.
    fn dynamic(&mut self, ends: impl Fn(&Self) -> bool) -> Parse<(SqlFragment, Vec<SqlFragment>)> {
        let text = self.text_until(|r| r.is("using") || r.is("into") || ends(r))?;
        let query = self.expression(text)?;
        let using =
            if self.eat("using") { self.expressions(|r| r.is("into") || ends(r))? } else { Vec::new() };
        Ok((query, using))
    }

    fn execute(&mut self) -> Parse<StatementKind> {
        let (query, mut using) = self.dynamic(|r| r.p.is_sign(Sign::Semicolon))?;
        let into = self.destination()?;
        if self.eat("using") {
            using = self.expressions(|r| r.p.is_sign(Sign::Semicolon))?;
        }
        self.semicolon()?;
        Ok(StatementKind::Execute { query, into, using })
    }

    fn destination(&mut self) -> Parse<Option<Into>> {
        if !self.eat("into") {
            return Ok(None);
        }
        let strict = self.eat("strict");
        Ok(Some(Into { strict, targets: self.targets()? }))
    }

    /// Parses an embedded SQL statement and extracts its INTO clause.
    fn sql(&mut self) -> Parse<StatementKind> {
        let first = self.word();
        // An SQL statement must start with a keyword or a parenthesis.
        if crate::lexer::keywords::Keyword::find(&first).is_none() && !self.p.is_sign(Sign::LeftParen) {
            return Err(self.p.unexpected());
        }
        if self.is_routine_definition() {
            let text = self.routine_definition()?;
            let text = self.statement_text(text)?;
            self.semicolon()?;
            return Ok(StatementKind::Sql { text, into: None });
        }
        let (mut into, mut text, start) = (None, String::new(), self.offset());
        // In these utility statements, INTO is part of the SQL syntax and does not name variables.
        let takes_into = !matches!(first.as_str(), "create" | "import" | "alter" | "grant");
        loop {
            let mut previous = String::new();
            text.push_str(self.text_until(|r| {
                let is_into = takes_into && r.is("into") && !matches!(previous.as_str(), "insert" | "merge");
                previous = r.word();
                is_into || r.p.is_sign(Sign::Semicolon)
            })?);
            if self.p.is_sign(Sign::Semicolon) {
                break;
            }
            if into.is_some() {
                return Err(self.p.error_at("INTO specified more than once", self.p.next_token_position()));
            }
            text.push_str(&self.p.text[start + text.len()..self.offset()]);
            into = self.destination()?;
            // As in PostgreSQL, spaces replace the clause, so that positions in the rest stay the same.
            text.push_str(&" ".repeat(self.offset() - start - text.len()));
        }
        let text = self.statement_text(text.trim_end().to_owned())?;
        self.semicolon()?;
        Ok(StatementKind::Sql { text, into })
    }

    fn is_routine_definition(&self) -> bool {
        let kind = if self.is_at(1, "or") { 3 } else { 1 };
        self.is("create") && (self.is_at(kind, "function") || self.is_at(kind, "procedure"))
    }

    /// Reads CREATE FUNCTION or CREATE PROCEDURE, whose BEGIN ATOMIC body contains semicolons.
    fn routine_definition(&mut self) -> Parse<String> {
        let (start, mut depth) = (self.p.next_token_position(), 0_usize);
        loop {
            self.text_until(|r| {
                if r.is("begin") && r.is_at(1, "atomic") || r.is("case") {
                    depth += 1;
                } else if r.is("end") {
                    depth = depth.saturating_sub(1);
                }
                r.p.is_sign(Sign::Semicolon)
            })?;
            if depth == 0 {
                return Ok(self.p.text_from(start).to_owned());
            }
            self.p.advance();
        }
    }

    fn looping(&mut self, word: &str, label: Option<String>) -> Parse<StatementKind> {
        self.p.advance();
        match word {
            "loop" => Ok(StatementKind::Loop { body: self.loop_body(label.as_deref())?, label }),
            "while" => {
                let condition = self.expression_before("loop")?;
                Ok(StatementKind::While { condition, body: self.loop_body(label.as_deref())?, label })
            }
            "foreach" => {
                let targets = self.targets()?;
                let slice = match self.eat("slice") {
                    true => {
                        let slice = self.p.text_at(0).parse().map_err(|_| self.p.unexpected())?;
                        self.p.advance();
                        slice
                    }
                    false => 0,
                };
                self.expect("in")?;
                self.expect("array")?;
                let array = self.expression_before("loop")?;
                let body = self.loop_body(label.as_deref())?;
                Ok(StatementKind::ForEach { label, targets, slice, array, body })
            }
            _ => self.for_loop(label),
        }
    }

    /// Parses a loop body, including END LOOP and its label.
    fn loop_body(&mut self, label: Option<&str>) -> Parse<Vec<Statement>> {
        let body = self.statements(&["end"])?;
        self.expect("end")?;
        self.expect("loop")?;
        self.end_label(label)?;
        self.semicolon()?;
        Ok(body)
    }

    fn for_loop(&mut self, label: Option<String>) -> Parse<StatementKind> {
        if self.p.is_sign_at(1, Sign::LeftBracket) {
            self.p.advance();
            return Err(self.p.unexpected());
        }
        let at = self.p.next_token_position();
        let targets = self.targets()?;
        self.expect("in")?;
        if self.eat("execute") {
            let (query, using) = self.dynamic(|r| r.is("loop"))?;
            self.expect("loop")?;
            let body = self.loop_body(label.as_deref())?;
            return Ok(StatementKind::ForDynamic { label, targets, query, using, body });
        }
        let reverse = self.eat("reverse");
        let is_query = self.is_loop_query();
        let first = self.text_until(|r| r.p.is_sign(Sign::DotDot) || r.is("loop"))?.to_owned();
        if self.p.eat_sign(Sign::DotDot) {
            let [variable] = &targets[..] else {
                return Err(SyntaxError::at(
                    "integer FOR loop must have only one target variable",
                    at.0 as usize,
                ));
            };
            let variable = variable.name.clone();
            let from = self.expression(&first)?;
            let to = self.text_until(|r| r.is("by") || r.is("loop"))?;
            let to = self.expression(to)?;
            let by = match self.eat("by") {
                true => {
                    let by = self.text_until(|r| r.is("loop"))?;
                    Some(self.expression(by)?)
                }
                false => None,
            };
            self.expect("loop")?;
            let body = self.loop_body(label.as_deref())?;
            return Ok(StatementKind::ForRange { label, variable, reverse, from, to, by, body });
        }
        if reverse {
            return Err(SyntaxError::at("cannot specify REVERSE in query FOR loop", at.0 as usize));
        }
        self.expect("loop")?;
        if let ([variable], false) = (&targets[..], is_query) {
            let (variable, (cursor, args)) = (variable.name.clone(), self.cursor_call(&first)?);
            let body = self.loop_body(label.as_deref())?;
            return Ok(StatementKind::ForCursor { label, variable, cursor, args, body });
        }
        let query = self.statement_text(first)?;
        let body = self.loop_body(label.as_deref())?;
        Ok(StatementKind::ForQuery { label, targets, query, body })
    }

    /// Whether the next token starts the query of a FOR loop, as opposed to naming a cursor.
    fn is_loop_query(&self) -> bool {
        let word = self.word();
        self.p.is_sign(Sign::LeftParen)
            || QUERIES.contains(&word.as_str()) && !self.cursors.iter().any(|(name, _)| *name == word)
    }

    /// Parses `text`, such as `c` or `c(1, b => 2)`, into a cursor name and its arguments.
    fn cursor_call(&mut self, text: &str) -> Parse<(String, Vec<SqlFragment>)> {
        let mut inner = Reader::new(text);
        let cursor = inner.name().map_err(|_| self.p.unexpected())?;
        let args = match inner.p.eat_sign(Sign::LeftParen) {
            true => inner.cursor_args()?,
            false => Vec::new(),
        };
        if !inner.p.is_end() {
            return Err(self.p.unexpected());
        }
        let args = self.in_parameter_order(&cursor, args)?.into_iter().map(|arg| self.numbered(arg.text));
        Ok((cursor, args.collect()))
    }

    /// Parses a cursor's arguments, each with its name if it has one, and the closing parenthesis.
    fn cursor_args(&mut self) -> Parse<Vec<(Option<String>, SqlFragment)>> {
        let mut args = Vec::new();
        while !self.p.eat_sign(Sign::RightParen) {
            let mut name = None;
            if self.p.is_sign_at(1, Sign::ColonEquals) || self.p.is_sign_at(1, Sign::EqualsGreater) {
                name = Some(self.name()?);
                self.p.advance();
            }
            let text = self.text_until(|r| r.p.is_sign(Sign::Comma) || r.p.is_sign(Sign::RightParen))?;
            args.push((name, self.expression(text)?));
            self.p.eat_sign(Sign::Comma);
        }
        Ok(args)
    }

    /// Sorts a cursor's arguments into the order of its parameters.
    fn in_parameter_order(
        &self,
        cursor: &str,
        args: Vec<(Option<String>, SqlFragment)>,
    ) -> Parse<Vec<SqlFragment>> {
        let parameters =
            self.cursors.iter().rfind(|(name, _)| name == cursor).map_or(&[][..], |(_, names)| names);
        let error = |message: String| SyntaxError::at(message, self.p.next_token_position().0 as usize);
        let mut sorted = BTreeMap::new();
        for (written, (name, value)) in args.into_iter().enumerate() {
            let position = match name {
                Some(name) => {
                    let unknown = || error(format!("cursor \"{cursor}\" has no argument named \"{name}\""));
                    parameters.iter().position(|known| *known == name).ok_or_else(unknown)?
                }
                None => written,
            };
            if sorted.insert(position, value).is_some() {
                let name = &parameters[position];
                return Err(error(format!(
                    "value for parameter \"{name}\" of cursor \"{cursor}\" specified more than once"
                )));
            }
        }
        Ok(sorted.into_values().collect())
    }

    fn open(&mut self) -> Parse<StatementKind> {
        let (cursor, scroll) = (self.variable_name()?, self.scroll()?);
        let query = if self.eat("for") {
            if self.eat("execute") {
                let (query, using) = self.dynamic(|r| r.p.is_sign(Sign::Semicolon))?;
                CursorSource::Dynamic(query, using)
            } else {
                let text = self.text_until(|r| r.p.is_sign(Sign::Semicolon))?.to_owned();
                CursorSource::Query(self.statement_text(text)?)
            }
        } else if self.p.eat_sign(Sign::LeftParen) {
            let args = self.cursor_args()?;
            CursorSource::Bound(self.in_parameter_order(&cursor, args)?)
        } else {
            CursorSource::Bound(Vec::new())
        };
        self.semicolon()?;
        Ok(StatementKind::Open { cursor, scroll, query })
    }

    /// Parses the direction of FETCH or MOVE, which defaults to NEXT.
    fn direction(&mut self) -> Parse<Direction> {
        let is_name = self.p.is_sign_at(1, Sign::Semicolon) || self.is_at(1, "into");
        if is_name || self.is_from() {
            return Ok(Direction::Next);
        }
        let word = self.word();
        let words = ["next", "prior", "first", "last", "absolute", "relative", "all", "forward", "backward"];
        if words.contains(&word.as_str()) {
            self.p.advance();
        }
        Ok(match word.as_str() {
            "next" => Direction::Next,
            "prior" => Direction::Prior,
            "first" => Direction::First,
            "last" => Direction::Last,
            "absolute" => Direction::Absolute(self.row_count()?),
            "relative" => Direction::Relative(self.row_count()?),
            "forward" if self.is_from() => Direction::Next,
            "backward" if self.is_from() => Direction::Prior,
            "all" => Direction::Forward(None),
            "forward" if self.eat("all") => Direction::Forward(None),
            "backward" if self.eat("all") => Direction::Backward(None),
            "backward" => Direction::Backward(Some(self.row_count()?)),
            _ => Direction::Forward(Some(self.row_count()?)),
        })
    }

    fn is_from(&self) -> bool {
        self.is("from") || self.is("in")
    }

    /// Parses the row count before FROM or IN.
    fn row_count(&mut self) -> Parse<SqlFragment> {
        let text = self.text_until(Self::is_from)?;
        self.expression(text)
    }

    fn fetch(&mut self, is_move: bool) -> Parse<StatementKind> {
        let at = self.p.next_token_position();
        let direction = self.direction()?;
        if !is_move && matches!(direction, Direction::Forward(_) | Direction::Backward(_)) {
            let mut error = SyntaxError::at("FETCH statement cannot return multiple rows", at.0 as usize);
            error.code = SyntaxErrorCode::Other("0A000");
            return Err(error);
        }
        if !self.eat("from") {
            self.eat("in");
        }
        let cursor = self.variable_name()?;
        let targets = match is_move {
            true => Vec::new(),
            false => {
                self.expect("into")?;
                self.targets()?
            }
        };
        self.semicolon()?;
        Ok(StatementKind::Fetch { cursor, direction, is_move, targets })
    }
}
